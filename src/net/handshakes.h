// TLS handshakes cost a node far more than whoever begins them.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>

#include "base/pace.h"
#include "base/time.h"
#include "net/blocking_pool.h"

namespace ringfort::net {

/// Of one node's port. Thread-safe.
class Handshakes {
 public:
  /// How long one that has just come from there waits for its turn; none: too many wait already.
  std::optional<Duration> TakeTurn(std::uint64_t address, MonotonicTime now) {
    const std::lock_guard lock(mutex_);
    const Duration wait = pace_.WaitOf(address, now);
    if (wait > kWaitMax) return std::nullopt;
    pace_.Count(address, now);
    return wait;
  }

  /// Runs a step of a handshake, or the check of a token, off the loops. One thread makes and
  /// checks all signatures, and addresses take turns at it: a flood from any number of them takes
  /// one processor at most.
  void Compute(std::uint64_t address, env::Task step) {
    pool_.PostFor(reinterpret_cast<const void*>(address), std::move(step));  // NOLINT: only a name
  }

 private:
  static constexpr Duration kWaitMax = std::chrono::seconds(1);

  std::mutex mutex_;
  /// 200 a second take about an eighth of a processor. Many clients may be behind one address.
  Pace pace_{200, std::chrono::milliseconds(5)};  // With mutex_.
  /// From the start on: later the system may have no thread left.
  BlockingPool pool_{1, "handshakes"};
};

}  // namespace ringfort::net
