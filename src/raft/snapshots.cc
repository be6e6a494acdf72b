// Snapshots: whom a primary sends one, and what a follower makes of one [snapshot.log-decides].
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/raft.h"

namespace ringfort::raft {
namespace {

/// A snapshot that fails again and again is ordered no more rarely than this.
constexpr Duration kSnapshotPauseMax = std::chrono::seconds(30);
// So long, after its snapshot, a follower may take to make up a quarter of what it lacks.
constexpr Duration kCatchUpMax = std::chrono::minutes(5);

}  // namespace

void Raft::OrderSnapshot(MonotonicTime now, ReplicaId follower, Progress& progress) {
  if (!progress.snapshot.MayOrder(now)) return;
  // A replica is made only for a member that will stay one [member.created-by-primary].
  if (progress.snapshot.creates && (members().joint() || commit_ < members().index)) return;
  progress.snapshot.ordered = true;
  progress.snapshot.begun = false;
  next_.snapshots.push_back({follower, progress.snapshot.creates});
}

void Raft::OnSnapshotStarted(ReplicaId follower, LogIndex index) {
  Progress* progress = FindProgress(follower);
  if (progress == nullptr || !progress->snapshot.ordered) return;
  progress->snapshot.begun = true;
  progress->snapshot.index = index;
}

void Raft::OnSnapshotSent(MonotonicTime now, ReplicaId follower, LogIndex index) {
  Progress* progress = FindProgress(follower);
  if (progress == nullptr || !progress->TakesSnapshot()) return;
  if (progress->state != Progress::State::kSnapshot) {
    progress->NoteData(/*is_damaged=*/false, /*wants=*/false);
    progress->snapshot.index.reset();
    progress->snapshot.pause = Duration(0);
    return;
  }
  progress->snapshot.creates = false;
  progress->heard_at = now;
  progress->BecomeProbe();
  progress->snapshot.ordered = false;
  progress->next = std::max(progress->next, index + 1);
  progress->snapshot.index = index;
  BeginCatchUp(now, *progress, index);
  progress->unanswered = false;
  leading_.replicate_wanted = true;
}

// [snapshot.catch-up]
void Raft::BeginCatchUp(MonotonicTime now, Progress& progress, LogIndex has) const {
  progress.snapshot.catch_up_until = now + kCatchUpMax;
  progress.snapshot.lacked = has < commit_ ? commit_ - has : 0;
}

void Raft::WatchCatchUp(MonotonicTime now, Progress& progress) const {
  SnapshotProgress& snapshot = progress.snapshot;
  if (now >= snapshot.catch_up_until) return;
  if (progress.match >= commit_) {
    snapshot.catch_up_until = kNever;
  } else if (4 * (commit_ - progress.match) <= 3 * snapshot.lacked) {
    BeginCatchUp(now, progress, progress.match);
  }
}

void Raft::OnSnapshotFailed(MonotonicTime now, ReplicaId follower) {
  Progress* progress = FindProgress(follower);
  if (progress == nullptr || !progress->TakesSnapshot()) return;
  if (progress->state == Progress::State::kSnapshot) {
    progress->BecomeSnapshot(progress->snapshot.creates, progress->snapshot.unreadable);
  }
  progress->snapshot.ordered = false;
  progress->snapshot.failed_at = now;
  progress->snapshot.pause =
      std::clamp(2 * progress->snapshot.pause, options_.retry_after, kSnapshotPauseMax);
  progress->asked_at = now;
}

std::optional<LogIndex> Raft::kept_for_snapshots(MonotonicTime now) const {
  std::optional<LogIndex> kept;
  for (const auto& [id, progress] : leading_.progress) {
    if (!progress.snapshot.index) continue;
    if (progress.state != Progress::State::kSnapshot && !progress.CatchesUp(now)) continue;
    const LogIndex has = std::max(*progress.snapshot.index, progress.match);
    kept = std::min(kept.value_or(has), has);
  }
  return kept;
}

bool Raft::OnAbsent(ReplicaId member, Incarnation incarnation) {
  Progress* progress = FindProgress(member);
  if (progress == nullptr) return false;
  // Absent is also what is still to be made: but a directory that came in place of the member's
  // will never have that replica.
  const bool is_being_made =
      progress->state == Progress::State::kSnapshot && progress->snapshot.creates;
  if (is_being_made && incarnation == IncarnationOf(member)) return false;
  progress->absent_as = incarnation;
  return true;
}

bool Raft::OnSnapshotOffered(MonotonicTime now, ReplicaId from, Term term) {
  if (term > this->term()) BecomeFollower(now, term, from);
  if (term < this->term() || role_ == Role::kPrimary) return false;
  HeardOfPrimary(now, from);
  return true;
}

bool Raft::WantsSnapshot(LogIndex index, Term term) const {
  if (log_.TermAt(index) == std::optional<Term>(term)) return damaged_;
  return index > commit_;
}

void Raft::OnDamaged(bool wants_snapshot) {
  damaged_ = true;
  wants_snapshot_ = wants_snapshot;
  TellAgain();
}

// An answer that nobody has asked for, where one was given in this term.
void Raft::TellAgain() {
  if (role_ == Role::kFollower && follows() && following_.matched > LogIndex())
    AcceptUpTo(following_.matched);
}

void Raft::OnSnapshotInstalled(const LogBase& base, std::vector<Entry> kept) {
  RF_CHECK(role_ != Role::kPrimary && WantsSnapshot(base.index, base.term))
      << "snapshot at " << base.index << ", committed " << commit_;
  const bool keeps = log_.TermAt(base.index) == std::optional<Term>(base.term);
  damaged_ = wants_snapshot_ = false;
  if (keeps) {
    RF_CHECK(kept.size() == log_.last_index() - base.index)
        << "snapshot at " << base.index << " of a log to " << log_.last_index() << " with "
        << kept.size() << " entries";
    log_.TruncatePrefix(base.index);
    commit_ = std::max(commit_, base.index);
    durable_ = std::max(durable_, base.index);
    next_.base = log_.base();
    // What was stored goes with the old base, and is stored again with the new one.
    next_.entries = std::move(kept);
    applied_ = base.index;
    TellAgain();
    return;
  }
  log_ = Log(base, base.index, {}, {});
  following_.diverged_in = Term();
  next_.base = base;
  next_.entries.clear();
  for (Storing& storing : storing_) storing.last = std::min(storing.last, base.index);
  last_at_start_ = std::min(last_at_start_, base.index);
  commit_ = base.index;
  applied_ = base.index;
  durable_ = base.index;  // What says so to others waits for the sync of the base.
  if (primary_ != ReplicaId()) AcceptUpTo(base.index);
}

}  // namespace ringfort::raft
