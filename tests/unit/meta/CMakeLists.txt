ringfort_test(unit_meta SCHEDULE FILLS PARTS 3
  SOURCES access_changes_test.cc changes_test.cc chronicle_test.cc cut_links_test.cc entries_test.cc meta_primary_test.cc plan_test.cc pretend_cluster.cc random_moves_test.cc
          reconciler_test.cc round_speed_test.cc slow_disks_test.cc summary_test.cc upgrade_test.cc
  LINKS ringfort_meta)
