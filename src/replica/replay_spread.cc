#include "replica/replay_spread.h"

#include <chrono>
#include <variant>

namespace ringfort::replica {
namespace {

/// With more entries left, a replay is long.
constexpr std::uint64_t kShortEntriesMax = 1024;
/// With more on a node, all of its replays are: many short ones take as long as a few long ones.
constexpr std::uint64_t kShortEntriesOfANodeMax = 64 * kShortEntriesMax;
/// The pool replays for two, while the next ones are elected.
constexpr std::int64_t kReplaysAtOnce = 4;
/// The node's own replays may never end: one of their shards may have no majority.
constexpr Duration kYieldMax = std::chrono::seconds(2);
/// Between two pre-votes of who yields; by chance up to twice that.
constexpr Duration kYieldPause = std::chrono::milliseconds(40);

}  // namespace

bool ReplaySpread::IsLong() const {
  const std::uint64_t left = raft_->entries_to_replay();
  return left > kShortEntriesMax || (left > 0 && replays_->entries() > kShortEntriesOfANodeMax);
}

bool ReplaySpread::IsPreferred(ReplicaId id) const {
  const auto& voters = raft_->members().voters;
  return !voters.empty() && voters.front().id == id;
}

bool ReplaySpread::ExpectsToLead() const {
  if (raft_->role() == raft::Role::kPrimary || raft_->role() == raft::Role::kCandidate) return true;
  return IsPreferred(raft_->self()) && !knew_primary_ && !was_refused_;
}

void ReplaySpread::Publish(bool is_stopped) {
  if (raft_->primary() != ReplicaId()) knew_primary_ = true;
  if (!IsLong() || is_stopped || !ExpectsToLead()) {
    awaited_.reset();
  } else if (awaited_ == nullptr) {
    awaited_ = replays_->Add();
  }
}

void ReplaySpread::OnVoteRequest(ReplicaId from, const raft::VoteRequest& request) {
  if (!IsPreferred(from)) return;
  preferred_is_behind_ = !raft_->log().IsUpToDate(request.last_index, request.last_term);
}

std::optional<MonotonicTime> ReplaySpread::Yield(const raft::Message& message, MonotonicTime now,
                                                 Random* random) {
  if (const auto* request = std::get_if<raft::VoteRequest>(&message.body)) {
    OnVoteRequest(message.from, *request);
  }
  if (raft_->role() != raft::Role::kPreCandidate || !IsLong()) return std::nullopt;
  const auto* reply = std::get_if<raft::VoteReply>(&message.body);
  if (reply == nullptr || !reply->pre_vote) return std::nullopt;
  if (!reply->granted) {
    was_refused_ = true;
    return std::nullopt;
  }
  if (IsPreferred(raft_->self()) || preferred_is_behind_ || knew_primary_) return std::nullopt;
  if (replays_->count() < kReplaysAtOnce) return std::nullopt;
  if (yields_until_ == kNever) yields_until_ = now + kYieldMax;
  if (now >= yields_until_) return std::nullopt;
  return now + kYieldPause + Duration(random->Below(kYieldPause.count()));
}

}  // namespace ringfort::replica
