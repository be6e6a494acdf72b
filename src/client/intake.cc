#include "client/intake.h"

#include <algorithm>
#include <iterator>

namespace ringfort::client {

void Intake::Add(std::span<std::unique_ptr<Call>> calls) {
  const bool is_chained = loop_.on_thread();
  for (const std::unique_ptr<Call>& call : calls) call->is_chained = is_chained;
  std::unique_lock lock(mutex_);
  if (!refusal_.ok()) {
    const Status why = refusal_;
    lock.unlock();
    for (std::unique_ptr<Call>& call : calls) call->done(why);
    return;
  }
  std::ranges::move(calls, std::back_inserter(added_));
  if (std::exchange(has_turn_, true)) return;
  lock.unlock();
  loop_.Defer([this] { Turn(); });
}

void Intake::RefuseFromNowOn(Status why) {
  const std::lock_guard lock(mutex_);
  refusal_ = std::move(why);
  refuses_ = true;
}

Status Intake::refusal() {
  if (!refuses_) return {};
  const std::lock_guard lock(mutex_);
  return refusal_;
}

void Intake::Flush() {
  Collect();
  while (!waiting_.empty()) StartOldest();
}

void Intake::Turn() {
  if (!Collect()) {
    while (!waiting_.empty()) StartOldest();
    return;
  }
  const MonotonicTime now = loop_.Now();
  // Those whose time is over have a share of their own: they only fail.
  for (std::size_t i = 0;
       i < 2 * kCallsPerTurn && !waiting_.empty() && waiting_.front()->deadline <= now; ++i)
    StartOldest();
  const Duration turn = now - std::exchange(full_turn_at_, now);
  const auto turns = static_cast<Duration::rep>(1 + waiting_.size() / kCallsPerTurn);
  for (std::size_t i = 0; i < kCallsPerTurn && !waiting_.empty(); ++i) {
    const Call& oldest = *waiting_.front();
    const Duration left = oldest.deadline - now;
    left < oldest.timeout / 2 && left / turns < turn ? StartNewest() : StartOldest();
  }
  loop_.Defer([this] { Turn(); });
}

bool Intake::Collect() {
  {
    const std::lock_guard lock(mutex_);
    collected_.swap(added_);
    has_turn_ = waiting_.size() + collected_.size() > kCallsPerTurn;
  }
  std::ranges::move(collected_, std::back_inserter(waiting_));
  collected_.clear();
  return waiting_.size() > kCallsPerTurn;
}

void Intake::StartOldest() {
  start_(std::move(waiting_.front()));
  waiting_.pop_front();
}

void Intake::StartNewest() {
  start_(std::move(waiting_.back()));
  waiting_.pop_back();
}

}  // namespace ringfort::client
