# The kernel's linux/tcp.h and the C library's netinet/tcp.h do not go into one translation unit.
set_source_files_properties(tcp_progress.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
ringfort_library(net
  SOURCES
    address.cc allowance.cc blocking_pool.cc boot_ledger.cc channel.cc client_responder.cc client_session.cc clocks.cc connection.cc connection_group.cc
    connection_read.cc connection_tls.cc connection_write.cc dial_ledger.cc dialer.cc event_loop.cc fair_queue.cc frame_reader.cc handshake.cc http_post.cc http_server.cc listen.cc name_lookup.cc names.cc notification.cc outbox.cc peer_dial.cc
    peer_lane.cc peer_links.cc peer_places.cc places.cc server.cc server_session.cc session_end.cc tcp_progress.cc trust.cc
  LINKS ringfort_base ringfort_env ringfort_wire ringfort_proto ringfort_asio ringfort_cares ringfort_tls)
# HTTP is a member of its own, which clients do not link.
set_target_properties(ringfort_net PROPERTIES UNITY_BUILD_MODE GROUP)
get_target_property(sources ringfort_net SOURCES)
set_source_files_properties(${sources} PROPERTIES UNITY_GROUP frames)
set_source_files_properties(http_server.cc http_post.cc PROPERTIES UNITY_GROUP http)
