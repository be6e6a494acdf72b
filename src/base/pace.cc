#include "base/pace.h"

#include <algorithm>
#include <cstddef>

namespace ringfort {
namespace {

constexpr std::size_t kSweepAtLeast = 16;
constexpr std::size_t kDebtsMax = 4096;

}  // namespace

MonotonicTime* Pace::DebtOf(std::uint64_t who, MonotonicTime now) {
  if (who == 0) return nullptr;
  if (debts_.size() >= sweep_at_ && !debts_.contains(who)) {
    std::erase_if(debts_, [now](const auto& debt) { return debt.second <= now; });
    sweep_at_ = std::clamp(2 * debts_.size(), kSweepAtLeast, kDebtsMax);
    if (debts_.size() >= kDebtsMax) who = 0;
  }
  MonotonicTime& debt = debts_[who];
  debt = std::max(debt, now);
  return &debt;
}

Duration Pace::WaitOf(std::uint64_t who, MonotonicTime now) {
  const MonotonicTime* debt = DebtOf(who, now);
  if (debt == nullptr) return Duration(0);
  return std::max(Duration(0), *debt - now - (burst_ - 1) * pause_);
}

void Pace::Count(std::uint64_t who, MonotonicTime now) {
  if (MonotonicTime* debt = DebtOf(who, now)) *debt += pause_;
}

}  // namespace ringfort
