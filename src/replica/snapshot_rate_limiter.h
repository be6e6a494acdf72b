// How fast a node sends snapshots: one budget for all its transfers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>

#include "base/byte_rate.h"
#include "base/time.h"

namespace ringfort::replica {

/// Thread-safe.
class SnapshotRateLimiter {
 public:
  /// 0 is no limit.
  explicit SnapshotRateLimiter(std::uint64_t bytes_per_second);

  /// Takes `bytes`: how long to wait before they are sent.
  Duration Take(std::size_t bytes, MonotonicTime now);

 private:
  std::mutex mutex_;
  ByteRate rate_;  // Guarded by mutex_.
};

}  // namespace ringfort::replica
