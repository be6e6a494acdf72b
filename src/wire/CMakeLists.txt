ringfort_library(wire
  SOURCES command_codec.cc copy_codec.cc envelope.cc exchange.cc frame.cc heartbeat_codec.cc id_codec.cc map_codec.cc message_size.cc peer_parts.cc
    point_request.cc raft_batch.cc raft_codec.cc request_parts.cc status_codec.cc
  LINKS ringfort_auth ringfort_base ringfort_containers ringfort_features ringfort_raft ringfort_ring ringfort_proto
  PRIVATE_LINKS ringfort_protozero)
