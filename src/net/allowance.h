// What one client may ask of a node in a second.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/time.h"

namespace ringfort::net {

/// 0: no limit.
struct RateLimits {
  std::uint64_t requests_per_second = 0;
  std::uint64_t bytes_per_second = 0;
  /// At a time.
  std::uint32_t scans = 0;
  /// At a time.
  std::uint32_t connections = 0;

  /// Whether requests are limited.
  [[nodiscard]] bool any() const {
    return requests_per_second != 0 || bytes_per_second != 0 || scans != 0;
  }
};

/// Of one client, over all its connections to the node. A second's worth may come at once. By the
/// generic cell rate algorithm (ITU-T I.371, annex A). Thread-safe.
class Allowance {
 public:
  explicit Allowance(const RateLimits& limits) : limits_(limits) {}

  /// A request of so many bytes comes. 0: it is taken; else how long to wait with it.
  Duration Take(std::size_t bytes, MonotonicTime now);
  /// An answer of so many bytes leaves: the next requests pay for it.
  void Charge(std::size_t bytes, MonotonicTime now);
  /// How long the next one would have to wait, whatever its size.
  [[nodiscard]] Duration WaitOfNext(MonotonicTime now) const;
  /// The same by what was charged alone: no request has a part in it, however large.
  [[nodiscard]] Duration WaitOfAnswers(MonotonicTime now) const;
  /// Whether a new one would allow no more than this one.
  [[nodiscard]] bool IsWhole(MonotonicTime now) const;

  /// False: so many scans as there may be are under way. Else EndScan() ends it.
  bool BeginScan();
  void EndScan() { scans_.fetch_sub(1, std::memory_order_relaxed); }

 private:
  const RateLimits limits_;
  std::atomic<std::uint32_t> scans_{0};
  mutable std::mutex mutex_;
  // With mutex_: when what was taken is paid for.
  MonotonicTime requests_until_ = kNever;
  MonotonicTime bytes_until_ = kNever;
  MonotonicTime answers_until_ = kNever;
  /// When the next one who has to wait may come: else all would come again at once, and again.
  MonotonicTime next_turn_ = kNever;
};

/// Of all clients that are connected, or were of late: to dial anew gains nothing. Thread-safe.
class Allowances {
 public:
  explicit Allowances(const RateLimits& limits) : limits_(limits) {}

  /// Equal names share one. Null: there is no limit.
  std::shared_ptr<Allowance> Of(const std::string& client, MonotonicTime now);

 private:
  const RateLimits limits_;
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Allowance>> by_client_;  // With mutex_.
  /// From when those who have left and owe nothing are forgotten again: that looks at all.
  MonotonicTime sweep_at_ = kNever;  // With mutex_.
};

}  // namespace ringfort::net
