// Bounds for what may come too often, such as lines of the log.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "base/time.h"

namespace ringfort {

/// Counts what happens within each second. Thread-safe; where a second begins it may be some off.
class PerSecond {
 public:
  /// One more. Returns how many there were in the second of `now`.
  std::uint32_t Add(MonotonicTime now) {
    const std::int64_t second = SecondOf(now);
    if (second_.exchange(second) != second) count_ = 0;
    return ++count_;
  }
  /// How many there were in the second of `now`. Writes nothing.
  [[nodiscard]] std::uint32_t CountAt(MonotonicTime now) const {
    return second_ == SecondOf(now) ? count_.load() : 0;
  }

 private:
  static std::int64_t SecondOf(MonotonicTime now) {
    return std::chrono::floor<std::chrono::seconds>(now.time_since_epoch()).count();
  }

  std::atomic<std::int64_t> second_{0};
  std::atomic<std::uint32_t> count_{0};
};

}  // namespace ringfort
