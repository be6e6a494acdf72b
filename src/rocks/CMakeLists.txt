ringfort_library(rocks
  SOURCES background_errors.cc background_limiter.cc bad_sectors.cc base_level.cc batch_writer.cc checked_iterator.cc copied_tables.cc damage_marks.cc dead_runs.cc drainer.cc dropped_families.cc durable_links.cc end_times.cc expiry_filters.cc family_name.cc flush_policy.cc flush_progress.cc info_log.cc listed_directory.cc no_options_files.cc page_cache.cc patient_writes.cc
          read_watch.cc recent_writes.cc reclaimer.cc rocks_import.cc rocks_options.cc rocks_shard.cc rocks_snapshot.cc rocks_status.cc rocks_store.cc row_cache.cc
          shard_flushes.cc shard_reads.cc shared_directories.cc snapshot_files.cc store_figures.cc store_open.cc store_snapshots.cc temporary_dirs.cc
  LINKS ringfort_base ringfort_containers ringfort_features ringfort_proto ringfort_storage RocksDB::rocksdb)
target_compile_definitions(ringfort_rocks PRIVATE ROCKSDB_FROM_SOURCE=$<STREQUAL:${RINGFORT_ROCKSDB},source>)
