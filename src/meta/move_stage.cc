#include "meta/move_stage.h"

#include <algorithm>

#include "meta/node_sets.h"

namespace ringfort::meta {

MoveStage MoveStageOf(const ring::ClusterMap& map, ShardId shard, const LastShardReport* news) {
  if (news == nullptr) return MoveStage::kUnknown;
  const Nodes& place = map.PlaceOf(shard);
  const raft::Members& members = news->members;
  Nodes voters = NodesOf(members.voters);
  for (const raft::Member& learner : members.learners) {
    // No move has made it: the shard replaces a lost copy by itself [member.replace-lost].
    if (learner.promote) voters.push_back(learner.node);
  }
  if (members.joint() || !IsSameSet(voters, place)) return MoveStage::kVoters;
  const bool elsewhere = std::ranges::any_of(members.learners, [&](const raft::Member& learner) {
    return !Contains(place, learner.node);
  });
  return news->changing || elsewhere ? MoveStage::kCopies : MoveStage::kNone;
}

}  // namespace ringfort::meta
