if(TARGET ringfort_local_cluster AND TARGET ringfort_test_cluster)
  ringfort_test(contract_data_api
    SOURCES data_api_contract_test.cc data_api_worlds.cc
    LINKS ringfort_local_cluster ringfort_test_cluster SCHEDULE TIMED)
endif()
