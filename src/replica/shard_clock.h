// The clock by which a shard's entries end [expiry.primary-clock].
#pragma once

#include <algorithm>
#include <chrono>

#include "base/ids.h"
#include "base/time.h"

namespace ringfort::replica {

/// What the clocks on the walls of a cluster's nodes show.
struct TimeOfDay {
  ShardTime time;
  /// The nodes agree on it. Else it is what the clock shows that is furthest ahead.
  bool agreed = false;
};

/// Never goes back, and jumps ahead only to a time that the nodes agree on or that the shard's log
/// shows. One thread.
class ShardClock {
 public:
  /// `day` is as of `now`. A later one would put this clock ahead for good.
  ShardTime Read(MonotonicTime now, const TimeOfDay& day) {
    GoOn(now);
    if (day.agreed || !is_set_) time_ = std::max(time_, day.time);
    is_set_ = true;
    return time_;
  }

  /// The shard's log shows that time.
  void Raise(MonotonicTime now, ShardTime to) {
    GoOn(now);
    time_ = std::max(time_, to);
    is_set_ = is_set_ || to != ShardTime();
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
