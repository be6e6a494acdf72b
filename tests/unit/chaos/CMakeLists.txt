ringfort_test(unit_chaos
  SOURCES histories_test.cc machine_faults_test.cc relay_test.cc report_test.cc script_nodes_test.cc
  LINKS ringfort_chaos ringfort_sdk)
