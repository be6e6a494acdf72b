// Counts how long things take, on a hot path.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <numeric>

#include "base/time.h"

namespace ringfort {

/// Thread-safe, without a lock: two additions to count, some tens of nanoseconds where threads
/// share one. What is read is exact, but its parts are not of one moment.
class DurationHistogram {
 public:
  /// Upper bounds, inclusive: 1, 2.5 and 5 of each power of ten, as dashboards know them.
  static constexpr std::array<std::chrono::microseconds, 17> kBounds{
      std::chrono::microseconds(50),        std::chrono::microseconds(100),
      std::chrono::microseconds(250),       std::chrono::microseconds(500),
      std::chrono::microseconds(1'000),     std::chrono::microseconds(2'500),
      std::chrono::microseconds(5'000),     std::chrono::microseconds(10'000),
      std::chrono::microseconds(25'000),    std::chrono::microseconds(50'000),
      std::chrono::microseconds(100'000),   std::chrono::microseconds(250'000),
      std::chrono::microseconds(500'000),   std::chrono::microseconds(1'000'000),
      std::chrono::microseconds(2'500'000), std::chrono::microseconds(5'000'000),
      std::chrono::microseconds(10'000'000)};

  struct Counts {
    /// One for each bound, and those above the last. Not cumulative.
    std::array<std::uint64_t, kBounds.size() + 1> in_bucket{};
    /// Begins again at 0 after 292 years, which a thousand at a time take a hundred days to make.
    std::chrono::nanoseconds sum{0};

    Counts& operator+=(const Counts& more) {
      for (std::size_t i = 0; i < in_bucket.size(); ++i) in_bucket[i] += more.in_bucket[i];
      sum = Wrapped(Unsigned(sum) + Unsigned(more.sum));
      return *this;
    }
    /// `earlier` was read of the same histogram.
    Counts& operator-=(const Counts& earlier) {
      for (std::size_t i = 0; i < in_bucket.size(); ++i) in_bucket[i] -= earlier.in_bucket[i];
      sum = Wrapped(Unsigned(sum) - Unsigned(earlier.sum));
      return *this;
    }
    [[nodiscard]] std::uint64_t count() const {
      return std::accumulate(in_bucket.begin(), in_bucket.end(), std::uint64_t{0});
    }
    /// Such a part of them took no longer, as if those of a bucket were spread evenly over it. 0
    /// where there are none; what lies above the last bound counts as that.
    [[nodiscard]] Duration Quantile(double part) const {
      double left = part * static_cast<double>(count());
      Duration low{0};
      for (std::size_t i = 0; i < kBounds.size() && left > 0; ++i) {
        const auto here = static_cast<double>(in_bucket[i]);
        if (left <= here) {
          const double within = static_cast<double>((kBounds[i] - low).count()) * left / here;
          return low + Duration(static_cast<std::int64_t>(within));
        }
        left -= here;
        low = kBounds[i];
      }
      return low;
    }
  };

  void Count(Duration duration) {
    // One by one: most are short, and a processor foresees the same way again.
    const auto bound = std::find_if(kBounds.begin(), kBounds.end(),
                                    [duration](Duration most) { return duration <= most; });
    in_bucket_[static_cast<std::size_t>(bound - kBounds.begin())].fetch_add(
        1, std::memory_order_relaxed);
    sum_ns_.fetch_add(Unsigned(duration), std::memory_order_relaxed);
  }

  [[nodiscard]] Counts Read() const {
    Counts counts;
    for (std::size_t i = 0; i < in_bucket_.size(); ++i) {
      counts.in_bucket[i] = in_bucket_[i].load(std::memory_order_relaxed);
    }
    counts.sum = Wrapped(sum_ns_.load(std::memory_order_relaxed));
    return counts;
  }

 private:
  static std::uint64_t Unsigned(std::chrono::nanoseconds time) {
    return static_cast<std::uint64_t>(time.count());
  }
  static std::chrono::nanoseconds Wrapped(std::uint64_t ns) {
    return std::chrono::nanoseconds(static_cast<std::int64_t>(ns & INT64_MAX));
  }

  std::array<std::atomic<std::uint64_t>, kBounds.size() + 1> in_bucket_{};
  std::atomic<std::uint64_t> sum_ns_{0};
};

}  // namespace ringfort
