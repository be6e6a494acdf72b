ringfort_test(unit_wire
  SOURCES codec_test.cc command_codec_test.cc copy_codec_test.cc fields_test.cc frame_test.cc heartbeat_codec_test.cc message_size_test.cc
          peer_parts_test.cc point_request_test.cc raft_codec_test.cc request_parts_test.cc
  LINKS ringfort_protozero ringfort_wire)
