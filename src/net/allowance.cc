#include "net/allowance.h"

#include <algorithm>

namespace ringfort::net {
namespace {

constexpr Duration kBurst = std::chrono::seconds(1);
/// So far ahead are turns given: who has one may never come.
constexpr Duration kTurnsMax = std::chrono::seconds(1);

/// What so much takes of a second.
Duration CostOf(std::size_t amount, std::uint64_t per_second) {
  if (per_second == 0) return Duration(0);
  return Duration(static_cast<std::int64_t>(static_cast<double>(amount) * 1e9 /
                                            static_cast<double>(per_second)));
}

/// How long to wait until another one may come.
Duration WaitFor(MonotonicTime until, MonotonicTime now) {
  return until == kNever ? Duration(0) : std::max(until - now - kBurst, Duration(0));
}

}  // namespace

Duration Allowance::Take(std::size_t bytes, MonotonicTime now) {
  const std::lock_guard lock(mutex_);
  const Duration request_cost = CostOf(1, limits_.requests_per_second);
  const Duration bytes_cost = CostOf(bytes, limits_.bytes_per_second);
  const Duration wait = std::max(WaitFor(requests_until_, now), WaitFor(bytes_until_, now));
  if (wait > Duration(0)) {
    const MonotonicTime turn = std::max(next_turn_, now + wait);
    next_turn_ = std::min(turn + std::max(request_cost, bytes_cost), now + wait + kTurnsMax);
    return turn - now;
  }
  requests_until_ = std::max(requests_until_, now) + request_cost;
  bytes_until_ = std::max(bytes_until_, now) + bytes_cost;
  return Duration(0);
}

void Allowance::Charge(std::size_t bytes, MonotonicTime now) {
  const std::lock_guard lock(mutex_);
  const Duration cost = CostOf(bytes, limits_.bytes_per_second);
  bytes_until_ = std::max(bytes_until_, now) + cost;
  answers_until_ = std::max(answers_until_, now) + cost;
}

Duration Allowance::WaitOfAnswers(MonotonicTime now) const {
  const std::lock_guard lock(mutex_);
  return WaitFor(answers_until_, now);
}

Duration Allowance::WaitOfNext(MonotonicTime now) const {
  const std::lock_guard lock(mutex_);
  return std::max(WaitFor(requests_until_, now), WaitFor(bytes_until_, now));
}

bool Allowance::IsWhole(MonotonicTime now) const {
  const std::lock_guard lock(mutex_);
  return std::max(requests_until_, bytes_until_) <= now;
}

bool Allowance::BeginScan() {
  const std::uint32_t before = scans_.fetch_add(1, std::memory_order_relaxed);
  if (limits_.scans == 0 || before < limits_.scans) return true;
  EndScan();
  return false;
}

std::shared_ptr<Allowance> Allowances::Of(const std::string& client, MonotonicTime now) {
  if (!limits_.any()) return nullptr;
  const std::lock_guard lock(mutex_);
  if (now >= sweep_at_) {
    std::erase_if(by_client_, [now](const auto& one) {
      return one.second.use_count() == 1 && one.second->IsWhole(now);
    });
    sweep_at_ = now + std::chrono::seconds(1);
  }
  std::shared_ptr<Allowance>& allowance = by_client_[client];
  if (allowance == nullptr) allowance = std::make_shared<Allowance>(limits_);
  return allowance;
}

}  // namespace ringfort::net
