// Gives the space of deleted and expired entries back where no further write would (decision 0046).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include "rocks/damage_marks.h"
#include "rocks/end_times.h"
#include "rocks/rocks_options.h"
#include "rocks/rocks_shard.h"
#include "storage/disk_room.h"

namespace ringfort::rocks {

/// Of one replica's data. RocksDB merges files only when new ones come, so it never frees a shard
/// that was emptied, nor a disk that is too full to take puts. One thread at a time, and no loop.
class Reclaimer {
 public:
  /// All of it outlives the reclaimer.
  struct Place {
    rocksdb::DB* db;
    RocksShard* shard;
    const Budgets* budgets;
    WriteGate* gate;
    DamageMarks* marks;
    /// How many bytes a flush or a merge may write now. What finds no room waits for it, and keeps
    /// what it has written.
    std::function<std::uint64_t()> room_bytes;
    /// Asked between two pieces of work; true ends the run.
    std::function<bool()> is_over;
  };

  explicit Reclaimer(Place place) : place_(std::move(place)) {}

  /// Merges the files if a quarter of them is dead, or a 64th where `room` is not enough. Leaves
  /// out pieces that have no room. Returns how many expired entries still take space.
  std::uint64_t Run(storage::DiskRoom room);

 private:
  /// Bytes are those of keys and values, not compressed.
  struct Count {
    std::uint64_t live_entries = 0;
    std::uint64_t live_bytes = 0;
    std::uint64_t expired_bytes = 0;
  };
  /// What a count depends on.
  struct Moment {
    storage::Applied applied;
    std::uint64_t share = 0;

    bool operator==(const Moment&) const = default;
  };
  static constexpr std::uint64_t kAnyBytes = UINT64_MAX;
  using Files = std::vector<rocksdb::SstFileMetaData>;

  /// Reads everything. None: it has failed, or the run is over.
  std::optional<Count> CountAll(ShardTime now);
  /// False: it has no room, or has not ended in time.
  bool Flush(std::uint64_t unflushed_bytes, const Count& count);
  /// False: not all files.
  bool MergeAll(std::uint64_t live_bytes, bool has_expired);
  /// Into the next level that has files; those of the last level by themselves. It is known to
  /// write no more than `bytes_max`.
  bool Merge(int level, const Files& files, std::uint64_t bytes_max);
  /// Else it notes how much it lacks.
  bool HasRoomFor(std::uint64_t bytes);
  [[nodiscard]] std::vector<rocksdb::LevelMetaData> Levels() const;

  const Place place_;
  /// Of the last run, if another would gain nothing.
  std::optional<Moment> in_vain_at_;
  /// With so much room another would get further.
  std::uint64_t room_wanted_ = kAnyBytes;
  /// This run has met what passes: a slow flush, or files that RocksDB is merging.
  bool was_hindered_ = false;
};

}  // namespace ringfort::rocks
