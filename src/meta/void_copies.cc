#include "meta/void_copies.h"

#include <algorithm>
#include <tuple>

#include "meta/plan.h"

namespace ringfort::meta {

Nodes TargetWithoutVoidCopies(const ring::ClusterMap& map, ShardId shard,
                              const LastShardReport& news, const Reports& reports,
                              MonotonicTime now) {
  Nodes target = map.TargetOf(shard);
  if (news.members.voters.size() >= target.size()) return target;
  const auto keeps_one = [&](NodeId node) {
    return reports.IsAlive(node, now) && reports.Of(node)->voids.contains(shard);
  };
  if (std::ranges::none_of(target, keeps_one)) return target;
  Nodes spares;
  for (const ring::NodeInfo& node : map.nodes) {
    const bool works = reports.IsAlive(node.id, now) && !reports.IsStalled(node.id, now) &&
                       reports.Of(node.id)->room == storage::DiskRoom::kEnough;
    if (works && TakesReplicas(node) && !keeps_one(node.id) && !Contains(target, node.id)) {
      spares.push_back(node.id);
    }
  }
  if (spares.empty()) return target;
  // So that not all shards go to the first.
  std::ranges::rotate(spares, spares.begin() + shard.value() % std::ssize(spares));
  // First who has a copy or is being filled, then who is in a zone of its own.
  const auto rank = [&](NodeId spare) {
    const auto is_beside = [&](NodeId node) {
      return !keeps_one(node) && map.FindNode(node)->zone == map.FindNode(spare)->zone;
    };
    const bool is_member = spare == news.primary || news.Find(spare) != nullptr;
    return std::tuple(!is_member, std::ranges::count_if(target, is_beside));
  };
  for (NodeId& node : target) {
    if (spares.empty() || !keeps_one(node)) continue;
    const auto best = std::ranges::min_element(spares, {}, rank);
    node = *best;
    spares.erase(best);
  }
  return target;
}

}  // namespace ringfort::meta
