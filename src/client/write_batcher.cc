#include "client/write_batcher.h"

#include <utility>

namespace ringfort::client {
namespace {

/// After so many calls, the earlier ones count half for the share of writes.
constexpr std::size_t kRecentCallsMax = 2048;
/// A write is held only if it has so many times BatchingTuning::hold_max left.
constexpr int kHoldShare = 20;

}  // namespace

WriteBatcher::WriteBatcher(env::Loop& loop, const BatchingTuning& tuning, Send send)
    : loop_(loop), tuning_(&tuning), send_(std::move(send)) {}

bool WriteBatcher::Hold(Call* call, MonotonicTime now) {
  const bool is_write = call->flow() == Flow::kWrites;
  NoteCall(call->is_chained, is_write);
  const bool may_wait = is_closed_loop() && trials_.batches() && is_write &&
                        call->bytes <= tuning_->bytes_most && !call->refuse_when_busy &&
                        call->deadline - now >= kHoldShare * tuning_->hold_max;
  if (!may_wait) {
    ++under_way_;
    // No write overtakes those that are held, and a call from outside ends their wait.
    if (is_write || !is_closed_loop()) SendAll();
    return false;
  }
  call->stage = Call::Stage::kHeld;
  held_.PushBack(call);
  ++held_count_;
  CheckSoon();
  return true;
}

void WriteBatcher::NoteCall(bool is_chained, bool is_write) {
  chained_ = is_chained ? chained_ + 1 : 0;
  if (is_write) ++recent_writes_;
  if (++recent_calls_ < kRecentCallsMax) return;
  recent_calls_ /= 2;
  recent_writes_ /= 2;
}

void WriteBatcher::OnEnded(const Call& call, MonotonicTime now) {
  --(call.stage == Call::Stage::kHeld ? held_count_ : under_way_);
  if (!is_closed_loop() || (recent_writes_ == 0 && held_.empty())) return;
  ended_at_ = now;
  trials_.OnEnded(call.flow() == Flow::kWrites, now - call.began(), now);
  // Also for the write that its callback may have made: a check from Hold would take another turn.
  CheckSoon();
}

void WriteBatcher::OnOverdue() {
  const bool has_stalled = loop_.Now() - ended_at_ > tuning_->hold_max / 2;
  stalls_ = has_stalled ? stalls_ + 1 : 0;
  if (stalls_ == tuning_->stalls_max) {
    stalls_ = 0;
    trials_.StopBatching();
  }
  SendAll();
}

void WriteBatcher::CheckSoon() {
  if (std::exchange(checks_soon_, true)) return;
  loop_.Defer([weak = std::weak_ptr(self_)] {
    if (const auto self = weak.lock()) (*self)->Check();
  });
}

void WriteBatcher::Check() {
  checks_soon_ = false;
  if (held_.empty()) return;
  const bool expects_writes =
      under_way_ * recent_writes_ >= tuning_->expected_writes_least * recent_calls_;
  if (expects_writes && held_count_ < tuning_->writes_most && trials_.batches()) return;
  stalls_ = 0;
  SendAll();
}

void WriteBatcher::SendAll() {
  while (!held_.empty()) {
    Call* const call = held_.front();
    call->queued.Leave();
    call->stage = Call::Stage::kNew;
    --held_count_;
    ++under_way_;
    send_(call);
  }
}

}  // namespace ringfort::client
