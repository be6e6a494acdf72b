ringfort_test(unit_bench
  SOURCES gaps_test.cc histogram_test.cc ledger_test.cc load_test.cc plot_test.cc records_test.cc
  LINKS ringfort_bench ringfort_sdk ringfort_base)
