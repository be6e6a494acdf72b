ringfort_test(unit_ring SCHEDULE FILLS
  SOURCES cluster_map_test.cc hash_ring_test.cc meta_voters_test.cc node_address_test.cc placement_test.cc
    primary_keep_test.cc primary_load_test.cc primary_spread_test.cc replan_test.cc shares_test.cc
  LINKS ringfort_ring)
ringfort_test(unit_ring_large SCHEDULE FILLS
  SOURCES replan_growth_test.cc replan_speed_test.cc
  LINKS ringfort_ring)
