#include "replica/write_backlog.h"

#include <algorithm>
#include <cmath>

namespace ringfort::replica {
namespace {

constexpr Duration kSampleHalfLife = std::chrono::milliseconds(250);
/// With so much of the work done for nobody, writes are shed for so long.
constexpr double kLateShare = 0.1;
constexpr Duration kShedFor = std::chrono::seconds(5);
/// Of a write's time. The rest is for its way here and back, and for what the estimate misses.
constexpr double kTimeShare = 0.5;
/// A short backlog has told little of a long one: a write takes at most so many times the mean.
constexpr double kStretchMax = 4;
/// A shard that is so many times quicker than expected does not wait behind the others.
constexpr double kExemptPace = 4;
/// Probes have 1 MB a second, those of all loops together.
constexpr Duration kPauseForAProbedByte = std::chrono::microseconds(1);
/// Else each small write would take the total's cache line from all other loops.
constexpr std::size_t kUntoldBytesMax = std::size_t{16} << 10;

}  // namespace

std::size_t WriteBacklog::Enter(std::size_t bytes, MonotonicTime now, Shard* shard) {
  if (now >= shard->exempt_until && MayProbe(*shard, now)) {
    total_->next_probe.store(now + kPauseForAProbedByte * static_cast<Duration::rep>(bytes),
                             std::memory_order_relaxed);
  }
  shard->bytes += bytes;
  SetOwnBytes(own_bytes_ + bytes);
  return this->bytes();
}

void WriteBacklog::Leave(std::size_t bytes, Shard* shard) {
  shard->bytes -= bytes;
  SetOwnBytes(own_bytes_ - bytes);
}

void WriteBacklog::SetOwnBytes(std::size_t bytes) {
  own_bytes_ = bytes;
  if (std::max(bytes, told_bytes_) - std::min(bytes, told_bytes_) <= kUntoldBytesMax) return;
  // Where it has fallen, the sum wraps around.
  total_->bytes.fetch_add(bytes - std::exchange(told_bytes_, bytes), std::memory_order_relaxed);
}

void WriteBacklog::OnApplied(const Sample& write, MonotonicTime now, Shard* shard) {
  if (forgot_at_ <= now - kSampleHalfLife) Forget(now);
  samples_ += 1;
  applied_bytes_ += static_cast<double>(write.bytes);
  backlog_bytes_ += static_cast<double>(write.backlog_bytes);
  took_ += write.took;
  if (write.backlog_bytes < kBytesMin) return;
  shard->exempt_until =
      kExemptPace * write.took < Expected(write.backlog_bytes) ? now + kShedFor : kNever;
  if (!write.was_late || write.took <= kWaitMin) return;
  late_bytes_ += static_cast<double>(write.bytes);
  if (late_bytes_ > kLateShare * applied_bytes_) sheds_until_ = now + kShedFor;
}

void WriteBacklog::Forget(MonotonicTime now) {
  const bool is_old = forgot_at_ < now - 32 * kSampleHalfLife;
  const double kept =
      is_old ? 0 : std::ldexp(1, -static_cast<int>((now - forgot_at_) / kSampleHalfLife));
  samples_ *= kept;
  applied_bytes_ *= kept;
  late_bytes_ *= kept;
  backlog_bytes_ *= kept;
  took_ *= kept;
  forgot_at_ = now;
}

WriteBacklog::Seconds WriteBacklog::Expected(std::size_t backlog_bytes) const {
  return took_ *
         std::min(static_cast<double>(backlog_bytes) / backlog_bytes_, kStretchMax / samples_);
}

bool WriteBacklog::Sheds(const Shard& shard, MonotonicTime deadline, MonotonicTime now) const {
  if (now >= sheds_until_ || now < shard.exempt_until || bytes() < kBytesMin) return false;
  if (MayProbe(shard, now)) return false;
  // Nothing was applied for long. The bytes may be those of a shard that has lost its majority.
  if (forgot_at_ < now - 4 * kSampleHalfLife) return false;
  const Seconds expected = Expected(bytes());
  return expected > kWaitMin && expected > kTimeShare * (deadline - now);
}

}  // namespace ringfort::replica
