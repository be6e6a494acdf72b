// How large a replica's base level may grow: the level that level 0 is merged into. Each such merge
// writes all of it again, so its size has to follow that of the flushes (decision 0062).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include "rocks/write_gate.h"
#include "storage/shard_store.h"

namespace ringfort::rocks {

/// RocksDB's own choice (max_bytes_for_level_base), with which every replica is opened.
inline constexpr std::uint64_t kBaseLevelBytesMax = std::uint64_t{256} << 20;

/// Of one replica.
struct LevelSizes {
  /// The limit of its base level now.
  std::uint64_t base_bytes;
  /// Of one flush, in the mean.
  std::uint64_t flush_bytes;
  std::uint64_t data_bytes;
};

/// A new limit for the base level, of 16 to 256 MiB. None: a change would not pay.
[[nodiscard]] std::optional<std::uint64_t> BetterBaseBytes(LevelSizes sizes);

/// Takes a sync of the manifest, unless that is the limit already. It lasts until the store closes.
rocksdb::Status SetBaseBytes(rocksdb::DB* db, WriteGate* gate, rocksdb::ColumnFamilyHandle* family,
                             std::uint64_t bytes);

/// Measures the flushes of each replica. Thread-safe.
class FlushSizes final : public rocksdb::EventListener {
 public:
  using Name = storage::ShardStore::Name;
  struct Sample {
    Name name;
    std::uint64_t mean_bytes;
  };

  /// Of a replica with four flushes or more since its last sample; the one that has waited longest.
  [[nodiscard]] std::optional<Sample> Take();
  /// The replica was dropped.
  void Forget(Name name);

  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;

 private:
  struct Sum {
    std::uint64_t flushes = 0;
    std::uint64_t bytes = 0;
  };

  std::mutex mutex_;
  std::map<Name, Sum> sums_;  // Guarded by mutex_.
  std::deque<Name> ready_;    // Guarded by mutex_.
};

}  // namespace ringfort::rocks
