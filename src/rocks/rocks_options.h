// How a node's RocksDB is set up: what Ringfort asks of it, and why.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>
#include <rocksdb/options.h>
#include <rocksdb/write_buffer_manager.h>

#include "base/ids.h"
#include "rocks/bad_sectors.h"
#include "rocks/base_level.h"
#include "rocks/expiry_filters.h"
#include "rocks/flush_policy.h"
#include "rocks/listed_directory.h"
#include "rocks/page_cache.h"
#include "rocks/patient_writes.h"
#include "rocks/trash.h"

namespace ringfort::rocks {

/// Budgets are for the whole node, whatever the number of replicas.
struct Options {
  std::string dir;
  /// Whose data this is. Written when the store is made, compared whenever it is opened.
  Incarnation incarnation;
  /// The node has stored here before: an empty directory is a loss, not a beginning.
  bool expect_existing = false;

  std::uint64_t block_cache_bytes = std::uint64_t{512} << 20;
  /// Without it, ReadDepth::kPageCache goes no further than kMemory.
  bool page_cache_reads = true;
  /// All memtables together. At this size the largest is flushed. At 1.5 times this size Apply
  /// waits or answers kOverloaded. That limit rises to twice this size as the running flush goes
  /// on, which is only known with `background_bytes_per_second`. An idle replica takes 2 KiB of it
  /// (and 66 KiB beside it), one with a few writes 10 KiB.
  std::uint64_t write_buffer_bytes = std::uint64_t{256} << 20;
  /// Data files held open at a time; the rest are opened again when needed. (A node's follows from
  /// what its process may open: server/descriptors.h.)
  int open_files_max = 512;
  /// Of a table that a compaction writes, and the first limit of a base level. Tests make them
  /// small, so that few data have many tables on many levels.
  std::uint64_t table_bytes = std::uint64_t{64} << 20;
  std::uint64_t base_level_bytes = kBaseLevelBytesMax;
  /// Flushes, compactions and imports together write no faster; 0 is no limit. The pass over its
  /// files that an export or import takes to check them counts too.
  std::uint64_t background_bytes_per_second = 0;
  /// Called before anything that was applied is made durable, on RocksDB's threads, each time and
  /// with no lock held: returns once the log lasts as far as it was applied [log.truncate-flushed].
  /// It cannot refuse: where the log failed, it must stop the node. Usable until the store is
  /// closed.
  std::function<void()> before_flush;
  /// Tests wrap it in one that is slow or fails.
  std::shared_ptr<rocksdb::FileSystem> file_system = PageCacheOnly::MakeFileSystem();
  /// Of writes that fail, or find the disk full.
  WriteFailureHooks write_failures;
  /// What imports leave free of the disk, as storage::ReserveOf has it.
  std::uint64_t disk_reserve_bytes = 0;
  /// For how long closing flushes what is in memory, so that the next start replays less of the
  /// log. What it does not get to is replayed. Zero flushes nothing: the disk is then as after kill
  /// -9.
  std::chrono::milliseconds flush_on_close_for{5000};
  /// After it is opened, compactions wait for so long for a replay to begin.
  std::chrono::milliseconds replay_within{0};
  /// A replay that makes no progress for so long no longer holds up background work.
  std::chrono::milliseconds replay_pause_max{200};
};

/// What the column families of a node share.
struct Budgets {
  explicit Budgets(const Options& options);

  /// `column_family`, with what differs from shard to shard.
  [[nodiscard]] rocksdb::ColumnFamilyOptions OptionsOf(ShardId shard) const;

  /// Counts what the memtables take.
  std::shared_ptr<rocksdb::WriteBufferManager> write_buffers;
  std::shared_ptr<FlushProgress> progress;
  std::unique_ptr<FlushPolicy> flushes;
  std::shared_ptr<BadSectors> reads;
  std::shared_ptr<ListedDirectory> names;
  std::shared_ptr<PatientWrites> writes;
  /// Of blocks and rows.
  std::shared_ptr<rocksdb::Cache> cache;
  /// Of `column_family`.
  std::shared_ptr<ExpiryFilters> filters;
  /// Of `db`, which does not own it.
  std::unique_ptr<rocksdb::Env> env;
  Trash trash;
  rocksdb::DBOptions db;
  rocksdb::ColumnFamilyOptions column_family;
};

}  // namespace ringfort::rocks
