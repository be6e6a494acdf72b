ringfort_test(unit_server
  SOURCES bring_back_test.cc config_drift_test.cc config_test.cc data_dir_test.cc descriptors_test.cc http_access_test.cc http_pages_test.cc join_test.cc lanes_test.cc log_lines_test.cc loop_plan_test.cc memory_test.cc request_steps_test.cc shared_look_test.cc store_presence_test.cc stores_test.cc
  LINKS ringfort_server glog::glog nlohmann_json::nlohmann_json)
target_compile_definitions(unit_server PRIVATE
  RINGFORT_CLUSTER_CONFIGS="${PROJECT_SOURCE_DIR}/cluster-configs")
