ringfort_test(unit_base
  SOURCES bytes_test.cc fifo_test.cc hash_test.cc ids_test.cc io_vector_test.cc pace_test.cc random_test.cc status_test.cc text_test.cc
  LINKS ringfort_base)
