// Elections: who may campaign, who is voted for, and what a new primary inherits.
#include <algorithm>

#include "base/check.h"
#include "raft/quorum.h"
#include "raft/raft.h"

namespace ringfort::raft {
namespace {

// Candidates that learn of a primary's end at the same moment are kept apart by their rank.
constexpr Duration kDownRankStep = std::chrono::milliseconds(12);
// A pre-vote costs nothing lasting, so it is tried again soon: a voter may have refused only
// because it had not yet heard that the primary is gone. A vote waits for the voters' disks.
constexpr Duration kPreVoteRound = std::chrono::milliseconds(25);
constexpr Duration kVoteRound = std::chrono::milliseconds(100);

}  // namespace

// One heartbeat tells of all shards of a node, so all followers miss a primary at the same moment.
// Their ranks keep them apart, and the first of them wins at once. Where that was in vain, chance
// decides who is next (Raft paper, section 5.2).
Duration Raft::ElectionPause() {
  const Duration half = options_.election_timeout / 2;
  const Duration apart = campaign_.attempts == 0
                             ? RankPause(options_.election_timeout / 12)
                             : Duration(random_.Below(static_cast<std::uint64_t>(half.count())));
  // Whoever is whole goes first; where only this log is long enough, it leads until another is.
  return options_.election_timeout + apart + (damaged_ ? half : Duration(0));
}

Duration Raft::RankPause(Duration step) {
  std::int64_t rank = 0;
  for (const Member& voter : members().voters) {
    if (voter.id == self_) break;
    if (voter.id != primary_) ++rank;
  }
  if (damaged_ || HasApplyBacklog()) rank += static_cast<std::int64_t>(members().voters.size());
  return step * rank + Duration(random_.Below(static_cast<std::uint64_t>(step.count() / 4)));
}

Duration Raft::RoundPause(Duration first) {
  const Duration pause =
      std::min(options_.election_timeout, first * (1 << std::min(campaign_.attempts, 8U)));
  ++campaign_.attempts;
  return pause + Duration(random_.Below(static_cast<std::uint64_t>(pause.count() / 2)));
}

void Raft::HeardOfPrimary(MonotonicTime now, ReplicaId primary) {
  role_ = Role::kFollower;
  primary_ = primary;
  following_.primary_heard_at = now;
  following_.primary_down = false;
  campaign_.own_vote_persist_id = 0;
  campaign_.attempts = 0;
  campaign_.next_at = now + ElectionPause();
}

bool Raft::HasLivePrimary(MonotonicTime now) const {
  if (role_ == Role::kPrimary) return true;  // CheckQuorum ends the role when that is no longer so.
  return primary_ != ReplicaId() && !following_.primary_down &&
         following_.primary_heard_at != kNever &&
         now - following_.primary_heard_at < options_.election_timeout;
}

void Raft::BecomeFollower(MonotonicTime now, Term term, ReplicaId primary) {
  if (term > hard_state_.term) {
    SetHardState(term, ReplicaId());
    following_.OnNewTerm();
    campaign_.transfer_from = ReplicaId();
  }
  role_ = Role::kFollower;
  campaign_.own_vote_persist_id = 0;
  campaign_.votes.clear();
  leading_ = Leading();
  reads_.waiting.clear();
  next_.snapshots.clear();
  next_.reads.clear();
  primary_ = primary;
  if (primary != ReplicaId()) following_.primary_heard_at = now;
  campaign_.next_at = now + ElectionPause();
}

void Raft::StepDown(MonotonicTime now) {
  if (role_ == Role::kPrimary) BecomeFollower(now, term(), ReplicaId());
}

void Raft::ExtendVoteLockout(MonotonicTime until, ReplicaId to, Term term) {
  lockout_.Extend(until, to, term);
}

void Raft::OnHeartbeat(MonotonicTime now, ReplicaId primary, Term term) {
  if (term != this->term() || primary != primary_ || role_ == Role::kPrimary) return;
  HeardOfPrimary(std::max(now, following_.primary_heard_at), primary);
}

void Raft::OnPrimaryDown(MonotonicTime now) {
  if (role_ == Role::kPrimary || primary_ == ReplicaId() || following_.primary_down) return;
  following_.primary_down = true;
  campaign_.attempts = 0;
  campaign_.next_at = now + RankPause(kDownRankStep);
}

void Raft::AskForVotes(MonotonicTime now, bool pre_vote) {
  campaign_.votes.clear();
  campaign_.voters_lockout = kNever;
  const Term asked = pre_vote ? term() + 1 : term();
  ForEachMember(members(), [&](const Member& member) {
    if (member.id == self_ || !IsVoter(members(), member.id)) return;
    SendIn(asked, member.id,
           VoteRequest{pre_vote, log_.last_index(), log_.last_term(), campaign_.transfer_from});
  });
  // Nobody competes with a successor, and its second round would have to wait for the old lease.
  const Duration vote_round =
      campaign_.transfer_from == ReplicaId() ? kVoteRound : options_.election_timeout;
  campaign_.next_at = now + RoundPause(pre_vote ? kPreVoteRound : vote_round);
}

void Raft::StartPreVote(MonotonicTime now) {
  role_ = Role::kPreCandidate;
  campaign_.own_vote_persist_id = 0;
  campaign_.transfer_from = ReplicaId();
  AskForVotes(now, /*pre_vote=*/true);
  campaign_.votes[self_] = {true, suspect()};
  if (ElectionWon()) StartElection(now, ReplicaId());
}

bool Raft::RepeatPreVoteAt(MonotonicTime when) {
  if (role_ != Role::kPreCandidate) return false;
  campaign_.attempts = 0;
  campaign_.next_at = when;
  return true;
}

void Raft::StartElection(MonotonicTime now, ReplicaId transfer_from) {
  campaign_.attempts = campaign_.attempts > 0
                           ? campaign_.attempts - 1
                           : 0;  // The pre-vote succeeded: it was no vain attempt.
  BecomeFollower(now, term() + 1, ReplicaId());
  SetHardState(term(), self_);
  role_ = Role::kCandidate;
  campaign_.transfer_from = transfer_from;
  AskForVotes(now, /*pre_vote=*/false);
  // The own vote is counted when it is synced: OnPersisted.
}

bool Raft::ElectionWon() const {
  // [log.amnesiac-majority]: who may have forgotten something counts only where all are heard.
  return QuorumHolds(members(),
                     [&](ReplicaId id) {
                       const Campaign::Grant grant = campaign_.GrantOf(id);
                       return grant.granted && !grant.suspect;
                     }) ||
         AllVotersHold(members(), [&](ReplicaId id) { return campaign_.GrantOf(id).granted; });
}

// Who is no voter by its own log votes all the same: it may be one by a later change, which it
// lacks and which nobody can commit without it (thesis 4.1) [lease.unknown-candidate]. What the
// vote counts for, the candidate's log says.
void Raft::OnVoteRequest(MonotonicTime now, const Message& message, const VoteRequest& request) {
  const bool up_to_date = log_.IsUpToDate(request.last_index, request.last_term);
  if (request.pre_vote) {
    const bool granted = message.term > term() && up_to_date && !HasLivePrimary(now);
    SendIn(granted ? message.term : term(), message.from,
           VoteReply{true, granted, suspect(), Duration(0)});
    return;
  }
  const bool released = request.transfer_from != ReplicaId() && request.transfer_from == primary_ &&
                        message.term == term() + 1;
  if (message.term > term() && HasLivePrimary(now) && !released) {
    SendAfterSync(message.from, VoteReply{});  // [lease.live-primary]: the term is not taken over.
    return;
  }
  if (message.term > term()) BecomeFollower(now, message.term, ReplicaId());
  const bool free = hard_state_.vote == ReplicaId() || hard_state_.vote == message.from;
  if (message.term < term() || !free || !up_to_date || primary_ != ReplicaId()) {
    SendAfterSync(message.from, VoteReply{});
    return;
  }
  SetHardState(term(), message.from);
  campaign_.transfer_from = request.transfer_from;
  campaign_.next_at = now + ElectionPause();
  SendAfterSync(message.from, VoteReply{false, true, suspect(), Duration(0)});
}

void Raft::OnVoteReply(MonotonicTime now, const Message& message, const VoteReply& reply) {
  const Role asked_as = reply.pre_vote ? Role::kPreCandidate : Role::kCandidate;
  const Term asked_in = reply.pre_vote ? term() + 1 : term();
  if (!reply.granted || role_ != asked_as || message.term != asked_in) return;
  // A round has an end: a suspect voter relies on it that a vote it may have forgotten is out of
  // use.
  if (now >= campaign_.next_at) return;
  campaign_.votes[message.from] = {true, reply.suspect};
  if (reply.pre_vote) {
    if (ElectionWon()) StartElection(now, ReplicaId());
    return;
  }
  campaign_.voters_lockout = std::max(campaign_.voters_lockout, now + reply.lockout_left);
  // Not before the own vote is on disk, even if others suffice: a crash would forget the term, and
  // be elected in it again.
  if (campaign_.votes.contains(self_) && ElectionWon()) BecomePrimary(now);
}

void Raft::BecomePrimary(MonotonicTime now) {
  role_ = Role::kPrimary;
  primary_ = self_;
  campaign_.own_vote_persist_id = 0;
  campaign_.attempts = 0;
  if (suspect()) {
    // Elected by sure voters, or by all: this log now is the one that counts.
    hard_state_.suspect = false;
    hard_state_changed_ = true;
  }
  leading_ = Leading();
  leading_.commit_from =
      std::max(campaign_.voters_lockout, lockout_.Without(campaign_.transfer_from, term() - 1));
  leading_.term_start = log_.last_index() + 1;
  ForEachMember(members(), [&](const Member& member) {
    if (member.id == self_) return;
    Progress progress = FirstProgress(now, member.node);
    // It voted while suspect, so after its start, in this very election: nobody else can have been
    // elected between.
    progress.confirmation.done = campaign_.GrantOf(member.id).suspect;
    leading_.progress.emplace(member.id, std::move(progress));
  });
  campaign_.votes.clear();
  AppendOwn({Entry{term(), leading_.term_start, EntryKind::kNoop, SharedBytes()}});
}

Progress Raft::FirstProgress(MonotonicTime now, NodeId node) const {
  Progress progress;
  if (options_.node_windows != nullptr)
    progress.inflights = Inflights(options_.node_windows->ShareOf(node));
  progress.next = log_.last_index() + 1;
  progress.heard_at = now;
  return progress;
}

MonotonicTime Raft::QuorumHeardAt(MonotonicTime now) const {
  return QuorumValue(members(), [&](ReplicaId id) {
    const auto progress = leading_.progress.find(id);
    return id == self_                           ? now
           : progress == leading_.progress.end() ? kNever
                                                 : progress->second.heard_at;
  });
}

void Raft::CheckQuorum(MonotonicTime now) {
  const MonotonicTime heard = QuorumHeardAt(now);
  if (heard == kNever || now - heard >= options_.election_timeout) StepDown(now);
}

}  // namespace ringfort::raft
