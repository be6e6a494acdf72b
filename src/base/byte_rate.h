// So many bytes a second.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/time.h"

namespace ringfort {

/// The generic cell rate algorithm (ITU-T I.371, annex A): who takes bytes is told when they have
/// their turn behind all that was taken before, so no queue of waiters is needed. One thread.
class ByteRate {
 public:
  /// 0 is no limit. What was not used for at most `burst` may be caught up on.
  ByteRate(std::uint64_t bytes_per_second, Duration burst)
      : bytes_per_second_(bytes_per_second), burst_(burst) {}

  /// Takes `bytes`: how long to wait before they are used.
  Duration Take(std::uint64_t bytes, MonotonicTime now) {
    if (bytes_per_second_ == 0) return Duration(0);
    const std::chrono::duration<double> cost(static_cast<double>(bytes) /
                                             static_cast<double>(bytes_per_second_));
    const MonotonicTime turn = std::max(paid_at_, now - burst_);
    paid_at_ = turn + std::chrono::duration_cast<Duration>(cost);
    return std::max(turn - now, Duration(0));
  }

 private:
  std::uint64_t bytes_per_second_;
  Duration burst_;
  /// When all that was taken is paid for.
  MonotonicTime paid_at_ = kNever;
};

}  // namespace ringfort
