// How fast a node sends snapshots.
#include "replica/snapshot_rate_limiter.h"

#include <chrono>

namespace ringfort::replica {
namespace {

/// What was not used for at most so long may be caught up on: timers are late by some milliseconds.
constexpr Duration kBurst = std::chrono::milliseconds(50);

}  // namespace

SnapshotRateLimiter::SnapshotRateLimiter(std::uint64_t bytes_per_second)
    : rate_(bytes_per_second, kBurst) {}

Duration SnapshotRateLimiter::Take(std::size_t bytes, MonotonicTime now) {
  const std::lock_guard lock(mutex_);
  return rate_.Take(bytes, now);
}

}  // namespace ringfort::replica
