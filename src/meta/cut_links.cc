#include "meta/cut_links.h"

#include <algorithm>
#include <chrono>
#include <set>

namespace ringfort::meta {
namespace {

/// Within this time all have reported a node that died or came back.
constexpr Duration kSteadyAfter = std::chrono::seconds(5);

std::size_t CountUnheard(const LastNodeReport& node, const Nodes& nodes) {
  const auto is_unheard = [&node](NodeId one) { return node.unheard_peers.contains(one); };
  return static_cast<std::size_t>(std::ranges::count_if(nodes, is_unheard));
}

}  // namespace

bool CutLinks::AreThereAny() const {
  const LastNodeReport* first = nullptr;
  for (const ring::NodeInfo& node : map_.nodes) {
    if (!IsSteady(node.id)) continue;
    const LastNodeReport* news = reports_.Of(node.id);
    if (first == nullptr) first = news;
    if (news->unheard_peers != first->unheard_peers) return true;
  }
  return false;
}

bool CutLinks::IsWorse(NodeId node, ShardId shard, const LastShardReport& news) const {
  return std::is_gt(Compare(node, shard, news));
}

bool CutLinks::StaysWorse(NodeId node, ShardId shard, const LastShardReport& news) const {
  return IsSteady(node) && IsSteady(news.primary) && IsWorse(node, shard, news);
}

bool CutLinks::StaysBetter(NodeId node, ShardId shard, const LastShardReport& news) const {
  return IsSteady(node) && IsSteady(news.primary) && std::is_lt(Compare(node, shard, news));
}

bool CutLinks::HoldsMoveUp(ShardId shard, const LastShardReport& news) const {
  const LastNodeReport* primary = reports_.Of(news.primary);
  return primary != nullptr && CountUnheard(*primary, NewNodes(shard, news)) > 0;
}

// A node that several miss may have no primary to follow in some shard. It is better replaced.
bool CutLinks::MayMoveMetaRole(NodeId primary) const {
  std::set<NodeId> missed_by_others;
  for (const ring::NodeInfo& node : map_.nodes) {
    if (node.id == primary || !reports_.IsAlive(node.id, now_)) continue;
    missed_by_others.insert_range(reports_.Of(node.id)->unheard_peers);
  }
  const auto awaits_repair = [&](const ring::NodeInfo& node) {
    const bool is_member =
        node.state == ring::NodeState::kActive || node.state == ring::NodeState::kDraining;
    const bool is_gone = !reports_.IsAlive(node.id, now_) && missed_by_others.contains(node.id);
    return is_member && !node.lost && (is_gone || reports_.IsStalled(node.id, now_));
  };
  return !std::ranges::includes(missed_by_others, reports_.Of(primary)->unheard_peers) &&
         std::ranges::none_of(map_.nodes, awaits_repair);
}

CutLinks::Unheard CutLinks::UnheardBy(const LastNodeReport& node, ShardId shard,
                                      const LastShardReport& news) const {
  const Nodes voters = NodesOf(news.members.voters);
  const std::size_t of_voters = CountUnheard(node, voters);
  return {2 * of_voters >= voters.size(), CountUnheard(node, NewNodes(shard, news)), of_voters,
          shard == map_.meta_shard() ? node.unheard_peers.size() : 0};
}

Nodes CutLinks::NewNodes(ShardId shard, const LastShardReport& news) const {
  return Without(map_.TargetOf(shard), NodesOf(news.members.voters));
}

std::partial_ordering CutLinks::Compare(NodeId node, ShardId shard,
                                        const LastShardReport& news) const {
  const LastNodeReport* one = reports_.Of(node);
  const LastNodeReport* primary = reports_.Of(news.primary);
  // Another release may not say whom it misses, or may give the meta group's role back at once.
  if (one == nullptr || primary == nullptr || one->release != primary->release) {
    return std::partial_ordering::unordered;
  }
  return UnheardBy(*one, shard, news) <=> UnheardBy(*primary, shard, news);
}

bool CutLinks::IsSteady(NodeId node) const {
  if (!reports_.IsAlive(node, now_)) return false;
  const LastNodeReport& news = *reports_.Of(node);
  return news.heard_at - news.unheard_peers_since >= kSteadyAfter;
}

}  // namespace ringfort::meta
