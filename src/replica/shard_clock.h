// The clock by which a shard's entries end [expiry.primary-clock].
#pragma once

#include <algorithm>
#include <chrono>

#include "base/ids.h"
#include "base/time.h"

namespace ringfort::replica {

/// What the clocks on the walls of a cluster's nodes show, as far as they are known.
struct TimeOfDay {
  /// Their lower median: no single clock can put it ahead. 0 while no other node's is known.
  ShardTime at_least;
  /// Their upper median: no single clock can hold it back. A shard's time begins here.
  ShardTime at_most;
};

/// Goes back only by Set, and jumps ahead only to a time that most of the known clocks have reached
/// or that the shard's log shows. One thread.
class ShardClock {
 public:
  /// `day` is as of `now`. A later one would put this clock ahead for good.
  ShardTime Read(MonotonicTime now, const TimeOfDay& day) {
    GoOn(now);
    time_ = std::max(time_, is_set_ ? day.at_least : day.at_most);
    is_set_ = true;
    return time_;
  }

  /// Begins anew at what the shard's log shows; 0: it shows no time.
  void Set(MonotonicTime now, ShardTime to) {
    time_ = to;
    looked_at_ = now;
    is_set_ = to != ShardTime();
  }

 private:
  void GoOn(MonotonicTime now) {
    if (looked_at_ == kNever) looked_at_ = now;
    const auto passed =
        std::max(std::chrono::microseconds(0),
                 std::chrono::duration_cast<std::chrono::microseconds>(now - looked_at_));
    looked_at_ += passed;
    time_ = time_ + static_cast<std::uint64_t>(passed.count());
  }

  /// As of `looked_at_`.
  ShardTime time_;
  MonotonicTime looked_at_ = kNever;
  /// By a time of day, or by the log. Until then `time_` is only how long this clock has run.
  bool is_set_ = false;
};

}  // namespace ringfort::replica
