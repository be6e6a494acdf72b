// When a ShardLoop ticks a replica [liveness.deadline], and when it looks at its disk and peers.
#include <algorithm>
#include <utility>

#include "node/shard_loop.h"

namespace ringfort::node {

bool ShardLoop::Hangs(MonotonicTime now) const {
  return now - turned_at_.load(std::memory_order_relaxed) > options_.stall_max / 2;
}

void ShardLoop::Start() {
  Watch();
}

void ShardLoop::Watch() {
  if (stopped_) return;
  inbox_.Read();
  const MonotonicTime now = Now();
  turned_at_.store(now, std::memory_order_relaxed);
  const MonotonicTime stalled_at = StepDownWhenStalled(now);
  LookAtStore(now);
  HandOverWhenFull(now);
  const MonotonicTime overdue_at = LookAtPeers(now);
  for (const auto& [shard, seeding] : receiving_) seeding->Tick();
  std::erase_if(receiving_, [](const auto& one) { return one.second->idle(); });
  services_.loop->RunAt(
      std::min({NextMultiple(now, options_.watch_interval), stalled_at, overdue_at}),
      [this] { Watch(); });
}

MonotonicTime ShardLoop::StepDownWhenStalled(MonotonicTime now) {
  const Duration waited = services_.log->stalled_for();
  // Without slack: no append shall follow the heartbeat that unlists the shard.
  const MonotonicTime began = now - waited + std::chrono::microseconds(1);
  if (waited <= options_.stall_max) return began + options_.stall_max;
  // That limit may fall with any heartbeat.
  const Duration limit = services_.stall_limit();
  if (waited <= limit) return std::min(began + limit, now + options_.timer_slack);
  ForEach([now](replica::Replica& replica) {
    if (replica.raft().role() == raft::Role::kPrimary) replica.StepDown(now);
  });
  return kForever;
}

// [liveness.stalled-apply]. Else each shard would find it out by a write of its own.
void ShardLoop::LookAtStore(MonotonicTime now) {
  // One task alone may wait for its own shard's export.
  const Duration waited =
      store_watch_.Look(services_.totals->applies_done + 1, services_.totals->applies_posted, now);
  const bool was_stalled = store_stalled_for_ > Duration(0);
  const bool is_stalled = waited > options_.stall_max;
  store_stalled_for_ = is_stalled ? waited : Duration(0);
  if (is_stalled || was_stalled) ActivateAll();
  if (is_stalled != was_stalled) services_.on_store_stall(is_stalled);
}

// A primary whose disk is full would refuse what another may still take [node.disk-reserve].
void ShardLoop::HandOverWhenFull(MonotonicTime now) {
  if (OwnRoom() == storage::DiskRoom::kEnough) return;
  if (handed_over_at_ != kNever && now - handed_over_at_ < options_.stall_max) return;
  handed_over_at_ = now;
  ForEach([&](replica::Replica& replica) {
    if (replica.MajorityRoom() == storage::DiskRoom::kExhausted) return;  // Nobody could do better.
    for (const auto room : {storage::DiskRoom::kEnough, storage::DiskRoom::kFull}) {
      if (room >= OwnRoom()) return;
      const auto does_better = [this, room](NodeId node) {
        return RoomOf(node) <= room && !IsUnreachable(node) && !IsShuttingDown(node);
      };
      // Reads and deletes are served here, and would wait there.
      if (!replica.SuccessorHasBacklog(does_better) && replica.HandOver(does_better, now)) return;
    }
  });
}

// To ask for the deadline after each event would cost more than one tick for all of them.
void ShardLoop::Activate(Slot* slot) {
  NoteActivity();
  const Timer before = std::exchange(slot->timer, Timer::kAfterEvent);
  if (before == Timer::kQuiesced) ++active_;
  if (before != Timer::kAfterEvent) TickAfter(slot, Now());
}

void ShardLoop::ActivateAll() {
  for (Slot& slot : slots_) {
    if (slot.replica != nullptr) Activate(&slot);
  }
}

// Steps count from the loop's start: nodes on one machine must not campaign in step.
void ShardLoop::TickAfter(Slot* slot, MonotonicTime deadline) {
  const Duration phase = made_at_.time_since_epoch();
  const MonotonicTime when = NextMultiple(deadline - phase, options_.timer_slack) + phase;
  if (slot->tick_at <= when) return;
  slot->tick_at = when;
  const auto [due, is_first] = due_.try_emplace(when);
  due->second.push_back(slot);
  if (is_first) services_.loop->RunAt(when, [this, when] { TickDue(when); });
}

void ShardLoop::TickDue(MonotonicTime when) {
  if (stopped_) return;
  const MonotonicTime now = Now();
  turned_at_.store(now, std::memory_order_relaxed);
  const auto due = due_.extract(when);
  for (Slot* slot : due.mapped()) {
    if (slot->tick_at == when) Tick(slot, now);
  }
}

void ShardLoop::Tick(Slot* slot, MonotonicTime now) {
  NoteActivity();
  slot->tick_at = kForever;
  slot->timer = Timer::kDeadline;
  if (slot->replica != nullptr) {
    Refresh(slot);
    slot->replica->Tick(now);
  }
  if (slot->timer == Timer::kAfterEvent) return;  // It has asked for a turn.
  if (slot->replica == nullptr || CanQuiesce(*slot->replica, now)) {
    slot->timer = Timer::kQuiesced;
    --active_;
  } else {
    TickAfter(slot, std::max(now, slot->replica->NextDeadline(now)));
  }
}

void ShardLoop::WakeAt(replica::Replica* replica, MonotonicTime when, MonotonicTime now) {
  Slot* slot = SlotOf(*replica);
  if (stopped_ || slot == nullptr) return;
  Activate(slot);
  // What is later than the next tick is seen by a tick.
  if (slot->wake_at <= when || when > now + options_.timer_slack) return;
  slot->wake_at = when;
  services_.loop->RunAt(when, [this, slot, when] {
    if (slot->wake_at == when) slot->wake_at = kForever;
    if (stopped_ || slot->replica == nullptr) return;
    Refresh(slot);
    slot->replica->Tick(Now());
  });
}

}  // namespace ringfort::node
