// Changes of members (Raft thesis, chapter 4) [member.fenced], [member.leave-joint]: who asks for
// one, and what the primary does by itself: it leaves joint configurations, makes learners voters,
// and gives a member whose replica is lost a new one.
#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "raft/quorum.h"
#include "raft/raft.h"

namespace ringfort::raft {
namespace {

Status NotNow(const std::string& why) {
  return Status(Code::kUnavailable, "the members do not change: " + why, Effect::kNotApplied);
}

}  // namespace

Result<LogIndex> Raft::ChangeMembers(MonotonicTime now, const MembersChange& change) {
  if (role_ != Role::kPrimary) {
    return Status(Code::kNotPrimary, "this replica does not lead the shard (ask its primary)",
                  Effect::kNotApplied);
  }
  if (!serving() || leading_.transfer) return NotNow("the primary is changing (try again soon)");
  if (commit_ < members().index) return NotNow("an earlier change is under way (try again soon)");
  Result<Members> next = PlanChange(members(), change);
  if (!next.ok()) return next.status();
  for (const Member& voter : next->voters) {
    if (IsVoter(members(), voter.id)) continue;
    const Progress* progress = FindProgress(voter.id);
    if (progress == nullptr || !progress->rounds.caught_up()) {
      return NotNow("a new voter has not caught up yet (try again later)");
    }
  }
  if (!HoldsWithout(*next, ReplicaId())) return NotNow("too few of the voters keep up (try later)");
  AppendMembersEntry(now, *std::move(next));
  return log_.last_index();
}

void Raft::AppendMembersEntry(MonotonicTime now, Members next) {
  next.index = log_.last_index() + 1;
  next.format = std::max(next.format, members_format_);
  std::string data;
  AppendMembers(next, &data);
  AppendOwn({Entry{term(), next.index, EntryKind::kMembers, SharedBytes(std::move(data))}});
  UpdateProgress(now);
}

void Raft::UpdateProgress(MonotonicTime now) {
  std::erase_if(leading_.progress, [this](const auto& one) { return !IsMember(one.first); });
  ForEachMember(members(), [&](const Member& member) {
    if (member.id == self_ || leading_.progress.contains(member.id)) return;
    Progress progress = FirstProgress(now, member.node);
    progress.BecomeSnapshot(/*makes_it=*/true);
    leading_.progress.emplace(member.id, std::move(progress));
  });
}

void Raft::MaintainMembers(MonotonicTime now) {
  if (!serving() || commit_ < members().index || leading_.transfer) return;
  if (members().joint()) {
    if (HasWhole(members().voters)) AppendMembersEntry(now, Leave(members()));
    return;
  }
  if (!MayVote()) {
    StepAside(now);
    return;
  }
  if (const std::optional<MembersChange> repair = NextRepair()) StartChange(now, *repair);
}

void Raft::StartChange(MonotonicTime now, const MembersChange& change) {
  Result<Members> next = PlanChange(members(), change);
  RF_CHECK(next.ok()) << next.status().message();
  AppendMembersEntry(now, *std::move(next));
}

// One voter at a time [member.replace-lost]: the next is replaced only when the successor of the
// last is a voter, and so has caught up.
std::optional<MembersChange> Raft::NextRepair() const {
  const bool successor_learns = std::ranges::any_of(
      members().learners, [](const Member& learner) { return learner.promote; });
  for (const auto& [id, progress] : leading_.progress) {
    const bool quarantined = progress.state == Progress::State::kQuarantined;
    if (!progress.absent_as && !quarantined) continue;
    if (successor_learns && IsVoter(members(), id)) continue;
    MembersChange change = Replace(members(), id, progress.absent_as.value_or(IncarnationOf(id)));
    if (change.voters.empty()) continue;
    const Result<Members> next = PlanChange(members(), change);
    if (next.ok() && HoldsWithout(*next, id)) return change;
  }
  for (const Member& learner : members().learners) {
    const auto found = leading_.progress.find(learner.id);
    if (!learner.promote || found == leading_.progress.end() || !found->second.rounds.caught_up())
      continue;
    MembersChange change = Promote(members(), learner.id);
    const Result<Members> next = PlanChange(members(), change);
    if (next.ok() && HoldsWithout(*next, ReplicaId())) return change;
  }
  return std::nullopt;
}

Incarnation Raft::IncarnationOf(ReplicaId id) const {
  Incarnation incarnation;
  ForEachMember(members(), [&](const Member& member) {
    if (member.id == id) incarnation = member.incarnation;
  });
  return incarnation;
}

// A change is begun only when those who are there can also end it: a joint configuration that
// nobody can leave would be worse than what it was to repair.
bool Raft::HoldsWithout(const Members& next, ReplicaId lost) const {
  return HasWhole(next.voters) && QuorumHolds(next, [&](ReplicaId id) {
           if (id == self_) return true;
           if (id == lost) return false;
           const auto found = leading_.progress.find(id);
           return found != leading_.progress.end() && found->second.TakesNewEntries() &&
                  !found->second.absent_as;
         });
}

// [member.last-whole]
bool Raft::HasWhole(const std::vector<Member>& voters) const {
  return std::ranges::any_of(voters, [this](const Member& voter) {
    if (voter.id == self_) return !damaged_;
    const auto found = leading_.progress.find(voter.id);
    return found != leading_.progress.end() && found->second.KeepsUp() && !found->second.damaged;
  });
}

void Raft::CountRounds(MonotonicTime now) {
  for (const Member& learner : members().learners) {
    Progress* progress = FindProgress(learner.id);
    if (progress == nullptr) continue;
    // An answer may only be slow: the round tells how slow.
    if (!progress->KeepsUp() && !progress->IsProbedBehindInflights()) {
      progress->rounds.Reset();
    } else {
      progress->rounds.Count(now, progress->match, log_.last_index(), options_.election_timeout);
    }
  }
}

bool Raft::IsQuiesced(const std::function<bool(ReplicaId)>& is_unreachable) const {
  const LogIndex last = log_.last_index();
  if (commit_ != last || applied_ != last || durable_ != last || HasReady()) return false;
  if (role_ == Role::kFollower) {
    return !suspect() && !following_.primary_down &&
           following_.follows == std::optional<Term>(term());
  }
  if (!IsSteadyPrimary()) return false;
  return std::all_of(leading_.progress.begin(), leading_.progress.end(), [&](const auto& one) {
    const Progress& progress = one.second;
    if (!progress.connected) return true;
    if (progress.absent_as || progress.confirmation.round != 0) return false;
    const bool is_up_to_date = progress.KeepsUp() && progress.match == last &&
                               !progress.OwesNews(commit_) && !progress.wants_snapshot;
    return is_up_to_date ||
           (progress.NeedsOnlyRetries() && is_unreachable != nullptr && is_unreachable(one.first));
  });
}

}  // namespace ringfort::raft
