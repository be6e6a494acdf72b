// Decides which replica's memory is flushed, and when. RocksDB never does so by itself
// (rocks_options.cc), since the last batch before a flush is the store's [log.last-batch].
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <utility>

#include <rocksdb/write_buffer_manager.h>

#include "base/time.h"
#include "rocks/flush_progress.h"

namespace ringfort::rocks {

/// One budget for the memtables of all replicas. Thread-safe.
class FlushPolicy {
 public:
  class Member {
   public:
    /// Roughly what was applied since the last flush began. Thread-safe.
    [[nodiscard]] virtual std::uint64_t unflushed_bytes() const = 0;
    /// The same in log entries, or in their mutations where those are more. Thread-safe.
    [[nodiscard]] virtual std::uint64_t unflushed_writes() const = 0;
    /// Of all its data. Thread-safe.
    [[nodiscard]] virtual std::uint64_t size_bytes() const = 0;
    /// Whether a flush that memory does not ask for would do no harm now. Thread-safe.
    [[nodiscard]] virtual bool MayFlushEarly() const = 0;
    /// Has a flush begin soon. False: something is being applied. Never waits.
    virtual bool TryFlush() = 0;

   protected:
    ~Member() = default;
  };

  /// With so many memtables of one replica that wait for their flush, RocksDB stops the writes of
  /// all; with one less it slows them down. Memory runs out first: 16 full ones take all there is.
  static constexpr int kMemtablesMax = 20;

  /// `memory` counts what all memtables take; `bytes_max` is what they may.
  FlushPolicy(std::shared_ptr<const rocksdb::WriteBufferManager> memory,
              std::shared_ptr<const FlushProgress> progress, std::uint64_t bytes_max)
      : memory_(std::move(memory)), progress_(std::move(progress)), bytes_max_(bytes_max) {}

  void Add(Member* member);
  void Remove(Member* member);

  /// A member's unflushed_bytes() have changed by so many.
  void CountUnflushed(std::int64_t bytes) { unflushed_bytes_ += static_cast<std::uint64_t>(bytes); }
  /// The same of its unflushed_writes().
  void CountUnflushedWrites(std::int64_t writes) {
    unflushed_writes_ += static_cast<std::uint64_t>(writes);
  }
  /// How many bytes of RecentWrites each member may hold.
  [[nodiscard]] std::uint64_t recent_bytes_max() const { return recent_bytes_max_; }
  /// Replayed lists are beyond that. They take the room of the memtables that they will become.
  void CountReplayed(std::int64_t bytes) { replayed_bytes_ += static_cast<std::uint64_t>(bytes); }
  [[nodiscard]] bool HasRoomForReplayed() const {
    return replayed_bytes_ + Freeable(memory_->memory_usage()) < bytes_max_;
  }

  /// Something was applied to the member: whether it is to be flushed now. Where all together have
  /// too many bytes or writes, another may be, which is flushed here.
  [[nodiscard]] bool IsDue(const Member* member);
  /// Where a start would replay more than 200,000 writes, has the member with the most begin a
  /// flush [log.replay-bounded]. Returns the least pause before the next call: with it, the
  /// compactions that follow write about 4 MiB a second. Not on a loop.
  [[nodiscard]] Duration FlushEarly();
  /// Flushes do not keep up: what is applied must wait for them.
  [[nodiscard]] bool IsExhausted() const;

 private:
  /// In writes: of all members together, and of one that is flushed for that.
  struct ReplayBound {
    std::uint64_t all_max;
    std::uint64_t member_min;
  };

  [[nodiscard]] bool IsOverBudget() const;
  /// As IsDue, by the bound that holds at full load [log.replay-bounded].
  [[nodiscard]] bool IsDueByWrites(const Member* member);
  /// Beyond the bound, has the member with the most writes begin a flush, and returns it; else
  /// null. `caller` is only returned. With mutex_.
  const Member* ShortenReplay(ReplayBound bound, const Member* caller);
  /// Without what memtables take when they are empty: no flush frees that.
  [[nodiscard]] std::uint64_t Freeable(std::uint64_t bytes) const {
    return bytes - std::min(bytes, empty_bytes_.load());
  }
  /// With mutex_.
  void OnMembersChanged();

  const std::shared_ptr<const rocksdb::WriteBufferManager> memory_;
  const std::shared_ptr<const FlushProgress> progress_;
  const std::uint64_t bytes_max_;
  std::atomic<std::uint64_t> unflushed_bytes_{0};
  std::atomic<std::uint64_t> unflushed_writes_{0};
  /// Those, in thousands, when IsDueByWrites last asked the members.
  std::atomic<std::uint64_t> looked_at_{0};
  std::atomic<std::uint64_t> recent_bytes_max_{0};
  std::atomic<std::uint64_t> replayed_bytes_{0};
  std::atomic<std::uint64_t> empty_bytes_{0};
  std::mutex mutex_;
  std::set<Member*> members_;  // Guarded by mutex_.
};

}  // namespace ringfort::rocks
