// How fast flushes, compactions and snapshots use the disk. In RocksDB 7's own limiter a thread may
// wait for ever (decision 0064).
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include <rocksdb/env.h>
#include <rocksdb/rate_limiter.h>

#include "base/byte_rate.h"
#include "base/time.h"
#include "rocks/flush_progress.h"

namespace ringfort::rocks {

/// Each thread sleeps until its turn, by the steady clock: none has to wake another. Urgent work
/// (IO_HIGH and above) comes first, and leaves a tenth to others that wait. Flushes are urgent; so
/// are compactions while RocksDB slows writes down. Thread-safe.
class BackgroundLimiter final : public rocksdb::RateLimiter {
 public:
  using Priority = rocksdb::Env::IOPriority;

  /// A sync of the log waits for all that the disk was given before it (decision 0063).
  static constexpr std::int64_t kPieceBytes = 256 << 10;

  /// The rate is above 0. `progress` hears of each request that has had its turn.
  explicit BackgroundLimiter(
      std::int64_t bytes_per_second,
      std::shared_ptr<FlushProgress> progress = std::make_shared<FlushProgress>())
      : progress_(std::move(progress)), rates_(bytes_per_second) {}

  /// Takes up to kPieceBytes: how long to wait before they are used.
  Duration Take(std::int64_t bytes, Priority priority, MonotonicTime now);

  using RateLimiter::Request;
  void Request(std::int64_t bytes, Priority priority, rocksdb::Statistics* statistics) override;
  void SetBytesPerSecond(std::int64_t bytes_per_second) override;
  [[nodiscard]] std::int64_t GetBytesPerSecond() const override;
  [[nodiscard]] std::int64_t GetSingleBurstBytes() const override { return kPieceBytes; }
  [[nodiscard]] std::int64_t GetTotalBytesThrough(Priority priority) const override;
  [[nodiscard]] std::int64_t GetTotalRequests(Priority priority) const override;

 private:
  struct Rates {
    explicit Rates(std::int64_t limit);

    std::int64_t bytes_per_second;
    /// Urgent work pays at both, and waits only for its own.
    ByteRate all;
    ByteRate urgent;
    MonotonicTime others_wait_until = kNever;
  };
  struct Total {
    std::int64_t bytes = 0;
    std::int64_t requests = 0;
  };

  const std::shared_ptr<FlushProgress> progress_;
  mutable std::mutex mutex_;
  Rates rates_;                                           // Guarded by mutex_.
  std::array<Total, rocksdb::Env::IO_TOTAL + 1> totals_;  // Guarded by mutex_.
};

}  // namespace ringfort::rocks
