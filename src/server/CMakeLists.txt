ringfort_library(server
  SOURCES bring_back.cc command_line.cc config.cc config_checks.cc config_drift.cc control_group.cc data_dir.cc descriptors.cc disk_watch.cc debug_pages.cc http_access.cc http_pages.cc join.cc
    joining_listener.cc load_history.cc log_lines.cc loop_plan.cc memory.cc others_serve.cc peer_finder.cc question.cc recover.cc request_meter.cc request_steps.cc request_traces.cc server.cc server_disk.cc server_http.cc
    server_flags.cc server_requests.cc server_trust.cc signals.cc store_presence.cc stores.cc trace_exporter.cc
  LINKS ringfort_monitor ringfort_net ringfort_node ringfort_ring ringfort_rocks ringfort_wal ringfort_wire
  PRIVATE_LINKS ringfort_proto_config glog::glog gflags $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
