// When the core needs its next tick [liveness.deadline].
#include <algorithm>

#include "raft/raft.h"

namespace ringfort::raft {

MonotonicTime Raft::next_wakeup() const {
  if (role_ != Role::kPrimary) return campaign_.next_at;
  return serving() || leading_.waited ? kForever : leading_.commit_from;
}

// Elections and plain replication have exact times; the rare states have not (decision 0053).
MonotonicTime Raft::NextDeadline(MonotonicTime now) const {
  if (suspect() || damaged_ || HasReady()) return now;
  if (role_ != Role::kPrimary) return campaign_.next_at;
  if (!IsSteadyPrimary() || members().index > commit_ || !MayVote()) return now;
  MonotonicTime next = QuorumHeardAt(now) + options_.election_timeout;
  for (const auto& [id, progress] : leading_.progress) {
    next = std::min(next, RetryDeadline(now, progress));
  }
  return next;
}

bool Raft::IsSteadyPrimary() const {
  return serving() && !leading_.transfer && reads_.waiting.empty() && !members().joint() &&
         members().learners.empty() && !LacksLease();
}

// Mirrors RetryReplication.
MonotonicTime Raft::RetryDeadline(MonotonicTime now, const Progress& progress) const {
  using State = Progress::State;
  if (progress.absent_as || progress.state == State::kQuarantined) return now;
  if (progress.confirmation.round != 0) return now;
  if (!progress.connected) return kForever;
  if (progress.wants_snapshot) return now;
  const MonotonicTime retry_at = progress.asked_at + options_.retry_after;
  if (progress.AwaitsProbe()) return retry_at;
  const bool awaits_room = progress.AwaitsRoom() && progress.state == State::kReplicate;
  if (!progress.WasSentAll(log_.last_index()) && !awaits_room) return now;
  if (!progress.inflights.empty()) return retry_at;
  if (progress.commit_sent < progress.Reachable(CommitToSend())) return now;
  if (progress.OwesNews(progress.Reachable(commit_))) return retry_at;
  return awaits_room ? now + options_.retry_after : kForever;  // No event tells of room.
}

}  // namespace ringfort::raft
