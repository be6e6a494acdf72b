// Sees from outside of RocksDB whether one of its reads has failed (decision 0036).
#pragma once

#include <memory>

#include <rocksdb/cache.h>
#include <rocksdb/statistics.h>

namespace ringfort::rocks {

/// Watches what RocksDB reads on this thread as long as it lives; one at a time. A block that is
/// not found in the cache is read and put there: if it never arrives, its read has failed. So the
/// reads must have ReadOptions::fill_cache, and the database the two parts below.
class ReadWatch {
 public:
  /// For BlockBasedTableOptions::block_cache. The blocks lie in `cache`.
  static std::shared_ptr<rocksdb::Cache> MakeBlockCache(std::shared_ptr<rocksdb::Cache> cache);
  /// For DBOptions::statistics, by which RocksDB tells of a table that does not open.
  static std::shared_ptr<rocksdb::Statistics> MakeStatistics();

  /// Without `keeps_blocks`, what is read from disk leaves the cache when its reader lets go.
  explicit ReadWatch(bool keeps_blocks);
  ~ReadWatch();
  ReadWatch(const ReadWatch&) = delete;
  ReadWatch& operator=(const ReadWatch&) = delete;

  [[nodiscard]] bool saw_failure() const { return missing_ > 0; }

 private:
  class BlockCache;
  class Statistics;

  const bool keeps_blocks_;
  /// Blocks and tables.
  int missing_ = 0;
};

}  // namespace ringfort::rocks
