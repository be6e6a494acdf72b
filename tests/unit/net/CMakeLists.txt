ringfort_test(unit_net
  SOURCES
    address_test.cc allowance_test.cc blocking_pool_test.cc boot_ledger_test.cc channel_test.cc dial_ledger_test.cc event_loop_test.cc
    fair_queue_test.cc frame_reader_test.cc
    handshake_test.cc handshakes_test.cc http_server_test.cc listener_test.cc names_test.cc notification_test.cc outbox_test.cc peer_links_test.cc peer_places_test.cc slot_table_test.cc
    tcp_progress_test.cc trust_test.cc
  LINKS ringfort_net)
target_link_options(unit_net PRIVATE -Wl,--wrap=clock_gettime,--wrap=recv,--wrap=epoll_wait,--wrap=syscall)
