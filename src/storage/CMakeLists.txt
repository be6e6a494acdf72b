ringfort_library(storage
  SOURCES disk_room.cc encoding.cc page_builder.cc
  LINKS ringfort_base ringfort_features ringfort_raft)
