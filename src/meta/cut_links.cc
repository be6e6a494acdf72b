#include "meta/cut_links.h"

#include <algorithm>
#include <chrono>

#include "meta/node_sets.h"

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
  const Nodes fresh = Without(map_.TargetOf(shard), NodesOf(news.members.voters));
  return primary != nullptr && CountUnheard(*primary, fresh) > 0;
}

CutLinks::Unheard CutLinks::UnheardBy(const LastNodeReport& node, ShardId shard,
                                      const LastShardReport& news) const {
  const Nodes voters = NodesOf(news.members.voters);
  const std::size_t of_voters = CountUnheard(node, voters);
  // All nodes report to the primary of the meta group.
  if (shard == map_.meta_shard()) return {of_voters, node.unheard_peers.size() - of_voters};
  return {of_voters, CountUnheard(node, Without(map_.TargetOf(shard), voters))};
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
