// How a node's RocksDB is set up. Each setting that differs from RocksDB's own says why.
#include "rocks/rocks_options.h"

#include "rocks/end_times.h"

#include <algorithm>
#include <array>
#include <bit>

#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include "rocks/background_limiter.h"
#include "rocks/durable_links.h"
#include "rocks/insert_hints.h"
#include "rocks/no_options_files.h"
#include "rocks/read_watch.h"
#include "rocks/shared_directories.h"

namespace ringfort::rocks {
namespace {

constexpr std::uint64_t kKiB = 1024;
constexpr std::uint64_t kMiB = 1024 * kKiB;
/// At these sizes RocksDB would flush by itself: never. (More than 64 GiB it does not take.)
constexpr std::uint64_t kMemtableBytesNever = std::uint64_t{64} << 30;
constexpr std::size_t kMemtablesBytesNever = std::size_t{1} << 50;
/// At so many tables on level 0 a shard is compacted. RocksDB's own choice is 4. They have no
/// common factor, so that their turns seldom meet.
constexpr std::array kLevel0Triggers = {3, 4, 5, 7};

rocksdb::DBOptions NodeOptions(const Options& options,
                               std::shared_ptr<rocksdb::WriteBufferManager> write_buffers,
                               std::shared_ptr<FlushProgress> progress) {
  rocksdb::DBOptions db;
  db.write_buffer_manager = std::move(write_buffers);
  // One flush, one compaction: a node's loops come first. With more, RocksDB 7 may stop writes for
  // good (its pull request 11764). DroppedFamilies counts on it, too. Only a close has more.
  db.max_background_jobs = 2;
  db.max_open_files = options.open_files_max;
  // Files are deleted in the background: the end of a loop's read must not unlink one.
  db.avoid_unnecessary_blocking_io = true;
  db.fail_if_options_file_error = false;  // There is none: see NoOptionsFiles.
  // Closing is RocksStore's: RocksDB flushes without a limit of time.
  db.avoid_flush_during_shutdown = true;
  // What is allocated ahead of a write is no longer free when PatientWrites looks.
  db.allow_fallocate = false;
  // An error is final for the node; RocksDB must not carry on behind its back. (For a full disk
  // this is not enough: see BackgroundErrors.)
  db.max_bgerror_resume_count = 0;
  // Tables reach the disk in small pieces, at an even pace (decision 0063).
  db.bytes_per_sync = BackgroundLimiter::kPieceBytes;
  db.writable_file_max_buffer_size = db.bytes_per_sync;
  if (options.background_bytes_per_second > 0) {
    db.rate_limiter = std::make_shared<BackgroundLimiter>(
        static_cast<std::int64_t>(options.background_bytes_per_second), progress);
  }
  db.listeners.push_back(std::move(progress));
  db.compaction_readahead_size = 2 * kMiB;
  db.max_manifest_file_size = 64 * kMiB;
  db.statistics = ReadWatch::MakeStatistics();
  // Nobody reads RocksDB's statistics here: no thread and no log lines for them.
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  db.skip_stats_update_on_db_open = true;
  return db;
}

rocksdb::ColumnFamilyOptions ReplicaOptions(const Options& options,
                                            std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = ReadWatch::MakeBlockCache(std::move(cache));
  // Indexes and filters count against the budget, and leave the cache after the data.
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.block_size = 8 * kKiB;
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;

  rocksdb::ColumnFamilyOptions family;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  // A memtable takes memory in blocks of this size, once its first 2 KiB are used. RocksDB's own
  // choice (1 MiB) is more than thousands of replicas with little to do can have. For the same
  // reason there is no memtable bloom filter: it is allocated in full beforehand.
  family.arena_block_size = 8 * kKiB;
  family.write_buffer_size = kMemtableBytesNever;
  family.memtable_insert_with_hint_prefix_extractor = std::make_shared<InsertHints>();
  family.table_properties_collector_factories.push_back(std::make_shared<EndTimesCollectors>());
  family.max_write_buffer_number = FlushPolicy::kMemtablesMax;
  family.level_compaction_dynamic_level_bytes = true;
  family.target_file_size_base = options.table_bytes;
  family.max_bytes_for_level_base = options.base_level_bytes;
  // Level 0 is short-lived; it is flushed faster without.
  family.compression_per_level = {rocksdb::kNoCompression, rocksdb::kLZ4Compression};
  return family;
}

/// The cache has parts, each with a lock. A block that is larger than its part empties it, and does
/// not stay: a part has room for the largest value, and for the filter of a large table. But it has
/// less than 128 MiB, for it holds its lock while its hash table doubles (decision 0085).
int CacheShardBits(std::uint64_t cache_bytes) {
  constexpr std::uint64_t kPartsMax = 1 << 19;  // RocksDB's.
  const std::uint64_t for_locks = std::clamp<std::uint64_t>(cache_bytes / (16 * kMiB), 1, 64);
  const std::uint64_t for_size = std::min(cache_bytes / (64 * kMiB), kPartsMax);
  return std::countr_zero(std::bit_floor(std::max(for_locks, for_size)));
}

}  // namespace

Budgets::Budgets(const Options& options)
    : write_buffers(std::make_shared<rocksdb::WriteBufferManager>(kMemtablesBytesNever)),
      progress(std::make_shared<FlushProgress>()),
      flushes(std::make_unique<FlushPolicy>(write_buffers, progress, options.write_buffer_bytes)),
      reads(std::make_shared<BadSectors>(options.file_system)),
      names(std::make_shared<ListedDirectory>(reads, options.dir)),
      writes(std::make_shared<PatientWrites>(std::make_shared<NoOptionsFiles>(names), options.dir,
                                             options.write_failures)),
      cache(rocksdb::NewLRUCache(options.block_cache_bytes,
                                 CacheShardBits(options.block_cache_bytes),
                                 /*strict_capacity_limit=*/false, /*high_pri_pool_ratio=*/0.5)),
      filters(std::make_shared<ExpiryFilters>()),
      env(rocksdb::NewCompositeEnv(std::make_shared<SharedDirectories>(
          std::make_shared<DurableLinks>(writes, options.dir)))),
      trash(writes),
      db(NodeOptions(options, write_buffers, progress)),
      column_family(ReplicaOptions(options, cache)) {
  db.env = env.get();
  db.sst_file_manager = trash.manager();
  column_family.compaction_filter_factory = filters;
}

// Shards fill at the same pace. With one trigger, all would be compacted at once (decision 0045).
rocksdb::ColumnFamilyOptions Budgets::OptionsOf(ShardId shard) const {
  rocksdb::ColumnFamilyOptions family = column_family;
  family.level0_file_num_compaction_trigger =
      kLevel0Triggers.at(shard.value() % kLevel0Triggers.size());
  return family;
}

}  // namespace ringfort::rocks
