ringfort_test(unit_rocks
  SOURCES expiry_filters_test.cc info_log_test.cc rocks_damage_test.cc rocks_flushed_test.cc rocks_snapshot_test.cc rocks_store_test.cc row_cache_test.cc store_figures_test.cc
    background_limiter_test.cc base_level_test.cc checked_iterator_test.cc dead_runs_test.cc disk_trouble_test.cc drainer_test.cc early_flush_test.cc page_cache_test.cc
    drawn_log.cc random_store_test.cc recent_writes_test.cc reclaimer_test.cc scratch_dir.cc stalling_disk.cc trash_test.cc
  LINKS ringfort_rocks
  PARTS 2)

# Not a test: prints what Apply and Get cost.
ringfort_program(rocks_benchmark
  SOURCES rocks_benchmark.cc scratch_dir.cc
  LINKS ringfort_rocks benchmark::benchmark)
