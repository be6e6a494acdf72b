// Handing the role over (Raft thesis, section 3.10) [lease.transfer]: the successor campaigns at
// once, and nobody waits for the lease that this primary gave up.
#include <algorithm>
#include <utility>

#include "raft/quorum.h"
#include "raft/raft.h"

namespace ringfort::raft {
namespace {

/// Time for a successor that is only late, and for a transfer to another.
constexpr int kTimeoutsBeforeNewTerm = 5;

}  // namespace

Status Raft::TransferTo(MonotonicTime now, ReplicaId target) {
  if (role_ != Role::kPrimary) {
    return Status(Code::kNotPrimary, "this replica does not lead the shard (ask its primary)",
                  Effect::kNotApplied);
  }
  if (!IsVoter(members(), target) || target == self_) {
    return Status(Code::kInvalidArgument, "the successor must be another voter of the shard",
                  Effect::kNotApplied);
  }
  const Progress* progress = FindProgress(target);
  const bool follows = progress != nullptr && progress->TakesNewEntries();
  // [lease.transfer-not-early]: the next primary would not know of the promises to the one before.
  if (!serving() || now < leading_.commit_from || leading_.transfer || !follows) {
    return Status(Code::kUnavailable, "the role cannot be handed over now (try again soon)",
                  Effect::kNotApplied);
  }
  leading_.transfer = Leading::Transfer{target, now + options_.election_timeout};
  ContinueTransfer(now);
  return Status::Ok();
}

void Raft::ContinueTransfer(MonotonicTime now) {
  if (!leading_.transfer) return;
  Leading::Transfer& transfer = *leading_.transfer;
  if (transfer.target == self_ && now < transfer.until) return;
  Progress* const progress = FindProgress(transfer.target);
  if (now >= transfer.until || progress == nullptr || !progress->connected) {
    // It may be frozen or cut off, with all entries: it is no successor until it answers again.
    if (progress != nullptr && progress->KeepsUp()) progress->ProbeBehindInflights();
    leading_.transfer.reset();
    leading_.new_term_from = now + kTimeoutsBeforeNewTerm * options_.election_timeout;
    return;
  }
  const auto has_all = [this](ReplicaId id) {
    const Progress* other = FindProgress(id);
    return id == self_ || (other != nullptr && other->match >= log_.last_index());
  };
  // [lease.transfer-majority]
  if (!has_all(transfer.target) || !QuorumHolds(members(), has_all)) return;
  if (transfer.sent_at != kNever && now - transfer.sent_at < options_.retry_after) return;
  // The election has its own time: a write before its votes would leave the shard without anybody.
  if (transfer.sent_at == kNever) transfer.until = now + options_.election_timeout;
  transfer.sent_at = now;
  leading_.lease_given_up = true;
  Send(transfer.target, TimeoutNow{});
}

// [lease.regained]. Writes that are under way are answered first: the end of a term fails them.
void Raft::RegainLease(MonotonicTime now) {
  if (MayRegainLease(now)) {
    leading_.transfer = Leading::Transfer{self_, now + options_.election_timeout};
  }
  if (transferring_to() == self_ && applied_ == log_.last_index()) StartElection(now, self_);
}

// Only where a majority would vote for it, and no follower loses its snapshot.
bool Raft::MayRegainLease(MonotonicTime now) const {
  if (!LacksLease() || leading_.transfer || now < leading_.new_term_from) return false;
  if (damaged_ || !MayVote() || members().index > commit_ || now >= LeaseUntil(now)) return false;
  const bool sends_snapshot = std::ranges::any_of(leading_.progress, [now](const auto& one) {
    const Progress& progress = one.second;
    return (progress.TakesSnapshot() && progress.snapshot.ordered && progress.snapshot.begun) ||
           progress.CatchesUp(now);
  });
  return !sends_snapshot && QuorumHolds(members(), [&](ReplicaId id) {
    const auto progress = leading_.progress.find(id);
    return id == self_ ||
           (progress != leading_.progress.end() && progress->second.TakesNewEntries());
  });
}

ReplicaId Raft::BestSuccessor(const std::function<bool(const Member&)>& may_lead) const {
  ReplicaId best;
  std::pair<bool, LogIndex> best_rank;
  // Who is to leave a joint configuration leads only where nobody else can [member.last-whole].
  for (const auto* voters : {&members().voters, &members().outgoing}) {
    for (const Member& voter : *voters) {
      const auto found = leading_.progress.find(voter.id);
      if (found == leading_.progress.end() || (may_lead && !may_lead(voter))) continue;
      const Progress& progress = found->second;
      if (!progress.TakesNewEntries() || progress.absent_as || progress.damaged) continue;
      const bool is_close = progress.match + kBacklogEntriesMax >= commit_;
      const std::pair rank(is_close && !progress.apply_backlog, progress.match);
      if (progress.match == LogIndex() || rank <= best_rank) continue;
      best = voter.id;
      best_rank = rank;
    }
    if (best != ReplicaId()) break;
  }
  return best;
}

// The primary is no longer a voter (thesis 4.2.2).
void Raft::StepAside(MonotonicTime now) {
  // Nothing is sent before this election, so only the longest log is sure to win it.
  ReplicaId successor;
  const auto has_more = [&](const Member& voter) {
    return FindProgress(voter.id)->match > FindProgress(successor)->match;
  };
  for (ReplicaId next = BestSuccessor(); next != ReplicaId(); next = BestSuccessor(has_more)) {
    successor = next;
  }
  if (successor != ReplicaId()) Send(successor, TimeoutNow{});
  StepDown(now);
}

void Raft::OnTimeoutNow(MonotonicTime now, const Message& message) {
  if (role_ != Role::kFollower || message.from != primary_ || suspect() || !MayVote()) return;
  const ReplicaId from = primary_;
  StartElection(now, from);
}

}  // namespace ringfort::raft
