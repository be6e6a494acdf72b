// Dispatch and the Ready; each concern is in a file of its own.
#include "raft/raft.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/check.h"
#include "raft/quorum.h"

namespace ringfort::raft {
namespace {

template <typename... Visitors>
struct Overloaded : Visitors... {
  using Visitors::operator()...;
};
template <typename... Visitors>
Overloaded(Visitors...) -> Overloaded<Visitors...>;

}  // namespace

Raft::Raft(Options options, ReplicaId self, Restored restored, Random random, MonotonicTime now)
    : options_(options),
      self_(self),
      random_(random),
      hard_state_(restored.hard_state),
      log_(std::move(restored.base), restored.last, std::move(restored.terms),
           restored.members_entries),
      commit_(restored.applied),
      applied_(restored.applied),
      durable_(restored.last),
      last_at_start_(restored.last),
      replicated_to_all_(log_.base().index),
      lockout_(std::min(now, restored.silent_since) + options.longest_promise) {
  RF_CHECK(applied_ >= log_.base().index && applied_ <= log_.last_index());
  if (suspect()) {
    following_.sure_from = std::min(now, restored.silent_since) + 2 * options_.election_timeout;
  }
  // The preferred primary tries first; the others leave it time.
  campaign_.next_at = now + RankPause(std::chrono::milliseconds(100));
}

bool Raft::IsMember(ReplicaId id) const {
  bool found = false;
  ForEachMember(members(), [&](const Member& member) { found = found || member.id == id; });
  return found;
}

bool Raft::MayVote() const {
  return IsVoter(members(), self_);
}

bool Raft::IsReplaying() const {
  return applied_ < std::min(commit_, last_at_start_) && !damaged_;
}

bool Raft::HasApplyBacklog() const {
  return applies_slowly_ || IsReplaying() || commit_ - applied_ > kBacklogEntriesMax;
}

// A new primary tells a stale commit index until it has committed in its own term.
bool Raft::HasCaughtUp() const {
  if (IsReplaying()) return false;
  if (role_ == Role::kPrimary) return serving();
  return MayVote() && !suspect() && !diverged() && following_.commit_to_reach &&
         commit_ >= *following_.commit_to_reach &&
         log_.TermAt(commit_) == std::optional<Term>(term());
}

// Also who is a voter no more, by a change that may not be committed: the others may lack it, and
// need this replica's vote or its log (thesis 4.2.2). Changes before the newest are committed.
bool Raft::MayCampaign() const {
  if (MayVote()) return true;
  const LogIndex newest = members().index;
  return newest > commit_ && IsVoter(log_.MembersAt(newest - 1), self_);
}

Progress* Raft::FindProgress(ReplicaId id) {
  const auto found = leading_.progress.find(id);
  return found == leading_.progress.end() ? nullptr : &found->second;
}

void Raft::SetHardState(Term term, ReplicaId vote) {
  RF_CHECK(term >= hard_state_.term);
  hard_state_.term = term;
  hard_state_.vote = vote;
  hard_state_changed_ = true;
}

void Raft::SendIn(Term term, ReplicaId to, Body body) {
  next_.messages.push_back(Message{self_, to, term, std::move(body), epoch()});
}

void Raft::SendAfterSync(ReplicaId to, Body body) {
  next_.messages_after_sync.push_back(
      Message{self_, to, hard_state_.term, std::move(body), epoch()});
}

void Raft::Step(MonotonicTime now, const Message& message) {
  if (message.to != self_ || message.from == self_) return;
  // The shard was begun anew without one of the two: what they say to each other counts for
  // nothing.
  if (message.epoch != epoch()) return;
  if (const auto* request = std::get_if<VoteRequest>(&message.body)) {
    OnVoteRequest(now, message, *request);
    return;
  }
  if (const auto* reply = std::get_if<VoteReply>(&message.body);
      reply != nullptr && reply->pre_vote && reply->granted) {
    OnVoteReply(now, message, *reply);  // Carries the term that would come, not one that is.
    return;
  }
  const bool from_primary = std::holds_alternative<AppendRequest>(message.body) ||
                            std::holds_alternative<ReadProbe>(message.body) ||
                            std::holds_alternative<TimeoutNow>(message.body);
  if (!from_primary && !IsMember(message.from)) return;
  if (message.term > term()) {
    BecomeFollower(now, message.term, from_primary ? message.from : ReplicaId());
  } else if (message.term < term()) {
    // A primary of the past: the answer's term tells it so.
    if (from_primary) SendAfterSync(message.from, AppendReply{});
    return;
  }
  std::visit(Overloaded{
                 [](const VoteRequest&) {},
                 [&](const VoteReply& reply) { OnVoteReply(now, message, reply); },
                 [&](const AppendRequest& request) { OnAppendRequest(now, message, request); },
                 [&](const AppendReply& reply) { OnAppendReply(now, message, reply); },
                 [&](const ReadProbe& probe) { OnReadProbe(now, message, probe); },
                 [&](const ReadProbeReply& reply) { OnReadProbeReply(now, message, reply); },
                 [&](const TimeoutNow&) { OnTimeoutNow(now, message); },
             },
             message.body);
}

void Raft::Tick(MonotonicTime now) {
  if (role_ == Role::kPrimary) {
    CheckQuorum(now);
    if (role_ != Role::kPrimary) return;
    leading_.waited = leading_.waited || now >= leading_.commit_from;
    AdvanceCommit(now);
    CountRounds(now);
    ContinueTransfer(now);
    MaintainMembers(now);
    if (role_ != Role::kPrimary) return;
    RetryReplication(now);
    ConfirmToSuspect(now);
    FinishReads(now);
    RegainLease(now);
  } else if (now >= campaign_.next_at) {
    if (MayCampaign()) {
      StartPreVote(now);
    } else {
      campaign_.next_at =
          now + ElectionPause();  // A learner never campaigns, but may become a voter.
    }
  }
  BecomeSureIfCaughtUp(now);
}

void Raft::OnPersisted(MonotonicTime now, std::uint64_t persist_id) {
  while (!storing_.empty() && storing_.front().persist_id <= persist_id) {
    durable_ = std::max(durable_, storing_.pop_front().last);
  }
  if (following_.persist_id != 0 && persist_id >= following_.persist_id) {
    following_.persist_id = 0;
    following_.follows = term();
  }
  if (campaign_.own_vote_persist_id != 0 && persist_id >= campaign_.own_vote_persist_id) {
    campaign_.own_vote_persist_id = 0;
    campaign_.votes[self_] = {true, suspect()};
    if (now < campaign_.next_at && ElectionWon()) BecomePrimary(now);
  }
  BecomeSureIfCaughtUp(now);
  AdvanceCommit(now);
  BoundCache();
}

void Raft::OnApplied(LogIndex index) {
  RF_CHECK(index >= applied_ && index <= applicable());
  applied_ = index;
  EvictCache();
  if (following_.told_of_backlog && !HasApplyBacklog()) TellAgain();
}

void Raft::SetAppliesSlowly(bool slowly) {
  if (std::exchange(applies_slowly_, slowly) == slowly) return;
  if (following_.told_of_backlog != HasApplyBacklog()) TellAgain();
}

Ready Raft::TakeReady(MonotonicTime now) {
  if (leading_.replicate_wanted) Replicate(now);
  Ready ready = std::exchange(next_, Ready());
  if (hard_state_changed_ || ready.base) ready.hard_state = hard_state_;
  for (Message& message : ready.messages_after_sync) {
    if (auto* reply = std::get_if<VoteReply>(&message.body); reply != nullptr && reply->granted) {
      const MonotonicTime bound = lockout_.Without(campaign_.transfer_from, term() - 1);
      reply->lockout_left = bound == kNever ? Duration(0) : std::max(Duration(0), bound - now);
    }
  }
  if (ready.stores() || !ready.messages_after_sync.empty()) {
    ready.persist_id = next_persist_id_++;
    if (!ready.entries.empty()) storing_.push_back({ready.persist_id, ready.entries.back().index});
    if (following_.wanted && following_.persist_id == 0) following_.persist_id = ready.persist_id;
    following_.wanted = false;
    if (hard_state_changed_ && role_ == Role::kCandidate) {
      campaign_.own_vote_persist_id = ready.persist_id;
    }
    hard_state_changed_ = false;
  }
  return ready;
}

}  // namespace ringfort::raft
