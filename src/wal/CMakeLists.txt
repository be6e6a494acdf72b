ringfort_library(wal
  SOURCES batch_builder.cc entry_reader.cc file.cc format.cc identity_file.cc log_reader.cc log_state.cc log_tail.cc recovery.cc scan.cc
          segment_pool.cc synced_note.cc wal.cc
  LINKS ringfort_containers ringfort_features ringfort_storage Threads::Threads)
