// Sums up a replica's data as of one index, so that replicas can be compared [snapshot.verify].
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/ids.h"
#include "raft/types.h"
#include "storage/shard_store.h"

namespace ringfort::replica {

/// Equal on all replicas that hold the same state at `index`.
struct ShardSum {
  LogIndex index;
  /// XXH3 over members, raw keys and raw values in the order of the store, each with the hash so
  /// far as its seed.
  std::uint64_t checksum = 0;
  /// Of the data; sessions do not count.
  std::uint64_t entries = 0;
  /// Of all keys and values that were summed up.
  std::uint64_t bytes = 0;
  /// Why there is no sum; empty when there is one.
  std::string error;

  bool operator==(const ShardSum&) const = default;
};

/// One sum on its way. One thread at a time.
class ShardChecksummer {
 public:
  /// `time` and `members` are those in force at `index`, and `cursor` is over `data` as of then.
  ShardChecksummer(LogIndex index, ShardTime time, const raft::Members& members,
                   std::shared_ptr<const storage::ShardData> data,
                   std::unique_ptr<storage::Cursor> cursor);

  /// Reads a piece of the data: little enough that other sums, and a stop, come between pieces.
  /// Not on a loop.
  void Step();
  [[nodiscard]] bool done() const { return cursor_ == nullptr; }
  /// Whole once it is done.
  [[nodiscard]] const ShardSum& sum() const { return sum_; }
  /// The sum's error is one of the data, and does not pass [member.damage-believed].
  [[nodiscard]] bool found_damage() const { return found_damage_; }

 private:
  ShardSum sum_;
  bool found_damage_ = false;
  /// What has expired by then is not summed up: some replicas have dropped it already.
  const ShardTime time_;
  /// Before the cursor, so that it ends after it.
  const std::shared_ptr<const storage::ShardData> data_;
  std::unique_ptr<storage::Cursor> cursor_;
};

}  // namespace ringfort::replica
