ringfort_test(unit_sdk
  SOURCES asio_test.cc client_test.cc one_node.cc
  LINKS ringfort_sdk ringfort_net)
