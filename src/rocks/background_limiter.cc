#include "rocks/background_limiter.h"

#include <chrono>
#include <thread>

namespace ringfort::rocks {
namespace {

/// Makes up for a thread that wakes late. More would be a burst for the log to wait behind.
constexpr Duration kCatchUp = std::chrono::milliseconds(4);

}  // namespace

BackgroundLimiter::Rates::Rates(std::int64_t limit)
    : bytes_per_second(limit), all(static_cast<std::uint64_t>(limit), kCatchUp), urgent(all) {}

Duration BackgroundLimiter::Take(std::int64_t bytes, Priority priority, MonotonicTime now) {
  const std::lock_guard lock(mutex_);
  for (const Priority counted : {priority, rocksdb::Env::IO_TOTAL}) {
    totals_.at(counted).bytes += bytes;
    ++totals_.at(counted).requests;
  }
  const auto cost = static_cast<std::uint64_t>(bytes);
  const Duration behind_all = rates_.all.Take(cost, now);
  if (priority >= rocksdb::Env::IO_HIGH) {
    return rates_.urgent.Take(now < rates_.others_wait_until ? cost * 10 / 9 : cost, now);
  }
  rates_.others_wait_until = now + behind_all;
  return behind_all;
}

void BackgroundLimiter::Request(std::int64_t bytes, Priority priority,
                                rocksdb::Statistics* /*statistics*/) {
  const MonotonicTime now(std::chrono::steady_clock::now().time_since_epoch());
  std::this_thread::sleep_for(Take(bytes, priority, now));
  progress_->Count(static_cast<std::uint64_t>(bytes));
}

void BackgroundLimiter::SetBytesPerSecond(std::int64_t bytes_per_second) {
  const std::lock_guard lock(mutex_);
  rates_ = Rates(bytes_per_second);
}

std::int64_t BackgroundLimiter::GetBytesPerSecond() const {
  const std::lock_guard lock(mutex_);
  return rates_.bytes_per_second;
}

std::int64_t BackgroundLimiter::GetTotalBytesThrough(Priority priority) const {
  const std::lock_guard lock(mutex_);
  return totals_.at(priority).bytes;
}

std::int64_t BackgroundLimiter::GetTotalRequests(Priority priority) const {
  const std::lock_guard lock(mutex_);
  return totals_.at(priority).requests;
}

}  // namespace ringfort::rocks
