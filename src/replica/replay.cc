// After a crash of several nodes, each replays its own shards before it is elected for others
// [log.replay-spread].
#include <chrono>
#include <variant>

#include "replica/replica.h"

namespace ringfort::replica {
namespace {

/// The pool replays for two, while the next ones are elected.
constexpr std::int64_t kReplaysAtOnce = 4;
/// The node's own replays may never end: one of their shards may have no majority.
constexpr Duration kYieldMax = std::chrono::seconds(2);
/// Between two pre-votes of who yields; by chance up to twice that.
constexpr Duration kYieldPause = std::chrono::milliseconds(40);

bool IsPreferred(const raft::Raft& raft) {
  const auto& voters = raft.members().voters;
  return !voters.empty() && voters.front().id == raft.self();
}

}  // namespace

bool Replica::ExpectsToLead() const {
  if (raft_.role() == raft::Role::kPrimary || raft_.role() == raft::Role::kCandidate) return true;
  return IsPreferred(raft_) && !replay_.knew_primary && !replay_.was_refused;
}

void Replica::PublishReplay() {
  if (raft_.primary() != ReplicaId()) replay_.knew_primary = true;
  if (!raft_.HasLongReplay() || stopped_ || !ExpectsToLead()) {
    replay_.awaited.reset();
  } else if (replay_.awaited == nullptr) {
    replay_.awaited = host_->awaited_replays().Add();
  }
}

bool Replica::YieldsElection(const raft::Message& message, MonotonicTime now) {
  if (raft_.role() != raft::Role::kPreCandidate || !raft_.HasLongReplay()) return false;
  const auto* reply = std::get_if<raft::VoteReply>(&message.body);
  if (reply == nullptr || !reply->pre_vote) return false;
  if (!reply->granted) {
    replay_.was_refused = true;
    return false;
  }
  if (IsPreferred(raft_) || replay_.knew_primary) return false;
  if (host_->awaited_replays().count() < kReplaysAtOnce) return false;
  if (replay_.yields_until == kNever) replay_.yields_until = now + kYieldMax;
  if (now >= replay_.yields_until) return false;
  RepeatPreVoteAt(now + kYieldPause + Duration(random_.Below(kYieldPause.count())), now);
  return true;
}

void Replica::RepeatPreVoteAt(MonotonicTime when, MonotonicTime now) {
  if (raft_.RepeatPreVoteAt(when)) host_->WakeAt(this, when, now);
}

}  // namespace ringfort::replica
