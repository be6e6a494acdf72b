// Data of its own that a replica cannot read, while its log is whole [member.repair-in-place]: it
// stays the member that it is, votes and acknowledges, and takes a snapshot in place of the data.
// As a primary it hands its role over [member.damaged-primary].
#include <algorithm>
#include <utility>

#include "replica/replica.h"

namespace ringfort::replica {

void Replica::NoteDamage(const Status& status) {
  damage_ = status.message();
  sum_ = ShardSum();
  sum_->index = raft_.applied();
  sum_->error = damage_;
  raft_.OnDamaged(/*wants_snapshot=*/false);
}

void Replica::OnDamaged(const Status& status) {
  if (stopped_ || !damage_.empty()) return;
  NoteDamage(status);
  SayDamage();
  host_->Wake(this);
}

void Replica::NoticeDamage() {
  if (!damage_.empty() || stopped_) return;
  if (const Status found = data_->damage(); !found.ok()) OnDamaged(found);
}

void Replica::SayDamage() {
  damage_said_ = true;
  host_->Say(
      *this,
      "damaged, it votes but serves no reads until it is repaired from its primary: " + damage_);
  host_->OnDamaged(*this);
  // As they are, they are kept until then, also over a restart. (Lost ones cannot be marked, and
  // where no mark can be made the damage is found again.)
  InPool(
      [store = store_, name = storage::ShardStore::Name{shard_, generation_},
       why = Status(Code::kCorruption, damage_)] { store->MarkDamaged(name, why).IgnoreError(); },
      [] {});
}

// Its log and its vote are whole, and the shard may need them. So it leads no longer than until
// another has both data and log, and then takes its turn to be repaired.
void Replica::ContinueRepair(MonotonicTime now) {
  if (damage_.empty()) return;
  if (!damage_said_) SayDamage();
  if (raft_.role() == raft::Role::kPrimary) {
    repair_slot_.Release();
    HandOver(nullptr, now);
    return;
  }
  if (!repair_slot_.Update(import_ != nullptr || IsReceiving(), now, host_)) return;
  raft_.OnDamaged(repair_slot_.is_held());
  host_->Wake(this);
}

// Another answers it, or does once it leads.
bool Replica::IsReadElsewhere(const Status& status) {
  if (status.code() != Code::kCorruption) return false;
  OnDamaged(status);
  return raft_.role() != raft::Role::kPrimary || HandOver(nullptr, host_->Now());
}

// To an exhausted disk the primary offers nothing.
bool Replica::LacksRoomForRepair() const {
  return no_room_for_repair_ || host_->OwnRoom() == storage::DiskRoom::kExhausted;
}

// A snapshot that is under way, or may be any moment, must not end below the log. One that comes
// too late after a lack of room is refused for that, and so the log waits for the next.
bool Replica::IsRepairStuck() const {
  if (import_ != nullptr || IsReceiving()) return false;
  return raft_.role() == raft::Role::kPrimary || LacksRoomForRepair() ||
         !raft_.HasLivePrimary(host_->Now());
}

std::string Replica::RepairWaitsFor() const {
  if (import_ != nullptr || IsReceiving()) return "";
  if (raft_.role() == raft::Role::kPrimary) return "a whole copy that has caught up, to lead";
  if (LacksRoomForRepair()) return "room on its disk";
  if (!repair_slot_.is_held()) return "its turn: a node repairs one copy at a time";
  return "a snapshot of a whole primary";
}

}  // namespace ringfort::replica
