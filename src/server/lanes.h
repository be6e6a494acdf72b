// Counters that loops change without taking each other's cache lines.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <type_traits>

#include "server/loop_plan.h"

namespace ringfort::server {

/// As many as `Lanes` has; those of threads with one number share a lane.
inline std::size_t ThreadNumber() {
  static std::atomic<std::size_t> next{0};
  thread_local const std::size_t number = next.fetch_add(1, std::memory_order_relaxed);
  return number;
}

/// T is thread-safe by itself. A lane is made when a thread first needs it. Thread-safe.
template <typename T>
class Lanes {
 public:
  Lanes() = default;
  Lanes(const Lanes&) = delete;
  Lanes& operator=(const Lanes&) = delete;
  ~Lanes() {
    for (const auto& lane : lanes_) delete lane.load();
  }

  /// This thread's.
  [[nodiscard]] T& own() {
    std::atomic<Lane*>& place = lanes_[ThreadNumber() % lanes_.size()];
    Lane* lane = place.load(std::memory_order_acquire);
    if (lane != nullptr) return lane->value;
    auto made = std::make_unique<Lane>();
    return place.compare_exchange_strong(lane, made.get()) ? made.release()->value : lane->value;
  }
  /// Of all of them: what `read` gives, summed up by +=.
  template <typename Read>
  [[nodiscard]] auto Sum(Read read) const {
    std::invoke_result_t<Read, const T&> sum{};
    for (const auto& place : lanes_) {
      if (const Lane* lane = place.load(std::memory_order_acquire)) sum += read(lane->value);
    }
    return sum;
  }

 private:
  struct alignas(64) Lane {
    T value{};
  };
  /// For all loops, and as many other threads.
  std::array<std::atomic<Lane*>, 2 * kLoopsMax> lanes_{};
};

}  // namespace ringfort::server
