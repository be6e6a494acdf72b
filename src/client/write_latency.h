// Tells writes that have become slow from writes that stand in a queue (decision 0073).
#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/time.h"
#include "client/tuning.h"

namespace ringfort::client {

/// A queue gets shorter when the window shrinks. The wait for a slow disk does not, and a narrow
/// window then only costs throughput. Of one node; lives on the client's loop.
class WriteLatency {
 public:
  explicit WriteLatency(const WindowTuning& tuning) : tuning_(&tuning) {}

  /// A write was answered so late that the window shrinks. One in each round trip counts.
  void NoteSlow(MonotonicTime sent_at, MonotonicTime now) {
    if (sent_at <= sampled_at_) return;
    const Duration took = now - sent_at;
    const bool is_next_round = std::exchange(sampled_at_, now) >= sent_at - took;
    const bool is_quicker = took <= std::exchange(sample_, took) * 4 / 5;
    if (now < expected_until_) {
      // They get slower as the window grows: a queue after all, which other clients keep long.
      if (++overshoots_ >= kOvershootsMax) expected_ = Duration(0);
      return;
    }
    rounds_in_vain_ = is_next_round ? rounds_in_vain_ + (is_quicker ? 0 : 1) : 0;
    if (rounds_in_vain_ < kRoundsInVain || took > tuning_->slow_write_max) return;
    rounds_in_vain_ = overshoots_ = 0;
    // The sample may have waited for one sync, and others wait for two.
    expected_ = std::min(2 * took + tuning_->delay_max, tuning_->slow_write_max);
    expected_until_ = now + kExpectedFor;
  }

  /// A write may take so long without a queue.
  [[nodiscard]] bool IsExpected(MonotonicTime sent_at, MonotonicTime now) const {
    return now < expected_until_ && now - sent_at <= expected_;
  }

 private:
  static constexpr int kRoundsInVain = 3;
  static constexpr int kOvershootsMax = 3;
  /// Then the window shrinks again, and so finds out whether it still holds.
  static constexpr Duration kExpectedFor = std::chrono::seconds(30);

  const WindowTuning* tuning_;
  Duration sample_{0};
  MonotonicTime sampled_at_ = kNever;
  int rounds_in_vain_ = 0;
  Duration expected_{0};
  /// Round trips in which that was passed.
  int overshoots_ = 0;
  MonotonicTime expected_until_ = kNever;
};

}  // namespace ringfort::client
