// While a node replays its log, the store's background work waits (decision 0055). Compactions
// also wait while it flushes to spare the next start a replay [log.stop-flushes].
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <thread>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

namespace ringfort::rocks {

/// A replay counts only while it makes progress. So one that waits for a compaction does not hold
/// that up, and nobody has to tell of its end. Thread-safe.
class ReplayWatch final : public rocksdb::EventListener {
 public:
  using Clock = std::chrono::steady_clock;

  /// `pause_max`: between two pieces of a replay that goes on.
  explicit ReplayWatch(Clock::duration pause_max) : pause_max_(pause_max) {}

  /// A replay counts as under way for so long from now, whatever was said before.
  void ExpectWithin(Clock::duration time) { until_ = Clock::now() + time; }
  /// A replica has replayed a piece.
  void OnProgress() { ExpectWithin(pause_max_); }
  [[nodiscard]] bool IsUnderWay() const { return Clock::now() < until_.load(); }
  /// Without a limit of time. They go on all the same while RocksDB holds writes up.
  void HoldCompactions(bool are_held) { are_held_ = are_held; }

  /// RocksDB calls it without its lock.
  void OnCompactionBegin(rocksdb::DB* db, const rocksdb::CompactionJobInfo& /*info*/) override {
    while (IsUnderWay() && !HoldsWritesUp(db) && pauses_++ < kWaitMax / kLookPause) {
      std::this_thread::sleep_for(kLookPause);
    }
    while (are_held_ && !HoldsWritesUp(db)) std::this_thread::sleep_for(kLookPause);
  }

 private:
  /// Of all compactions together: other replicas may take new writes meanwhile.
  static constexpr std::chrono::seconds kWaitMax{5};
  static constexpr std::chrono::milliseconds kLookPause{20};

  static bool HoldsWritesUp(rocksdb::DB* db) {
    std::uint64_t rate = 0;
    std::uint64_t stopped = 0;
    db->GetIntProperty(rocksdb::DB::Properties::kActualDelayedWriteRate, &rate);
    db->GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &stopped);
    return rate > 0 || stopped > 0;
  }

  std::atomic<std::int64_t> pauses_{0};
  std::atomic<bool> are_held_{false};
  const Clock::duration pause_max_;
  std::atomic<Clock::time_point> until_{Clock::time_point::min()};
};

}  // namespace ringfort::rocks
