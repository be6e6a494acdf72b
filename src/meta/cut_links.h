// Which voter of a shard reaches more of the others, where links are cut [liveness.cut-link].
#pragma once

#include <compare>
#include <cstddef>
#include <tuple>

#include "meta/node_sets.h"
#include "meta/reports.h"
#include "ring/cluster_map.h"

namespace ringfort::meta {

/// Compares whom nodes say that they do not hear. A dead node is heard by none, so it makes no
/// difference. For one moment; `map` and `reports` outlive it.
class CutLinks {
 public:
  CutLinks(const ring::ClusterMap& map, const Reports& reports, MonotonicTime now)
      : map_(map), reports_(reports), now_(now) {}

  /// False: StaysBetter and StaysWorse hold for no node. It looks at no shard.
  [[nodiscard]] bool AreThereAny() const;

  /// By the last reports, the node would reach fewer of the shard's nodes than its primary does.
  /// That may be so only until the next report.
  [[nodiscard]] bool IsWorse(NodeId node, ShardId shard, const LastShardReport& news) const;
  /// The same, and both have said so for some seconds.
  [[nodiscard]] bool StaysWorse(NodeId node, ShardId shard, const LastShardReport& news) const;
  /// It would reach more, and both have said so for some seconds.
  [[nodiscard]] bool StaysBetter(NodeId node, ShardId shard, const LastShardReport& news) const;
  /// The primary does not hear a node that the shard is to move to.
  [[nodiscard]] bool HoldsMoveUp(ShardId shard, const LastShardReport& news) const;
  /// The meta group's primary alone misses some node, and no other waits to be replaced. Another
  /// primary would begin that wait anew [member.repair-after]. `primary` has reported.
  [[nodiscard]] bool MayMoveMetaRole(NodeId primary) const;

 private:
  /// What a node does not hear, the worst first: a majority of the voters; how many nodes that the
  /// shard is to move to; how many voters; how many that are to report to its primary.
  using Unheard = std::tuple<bool, std::size_t, std::size_t, std::size_t>;

  [[nodiscard]] Unheard UnheardBy(const LastNodeReport& node, ShardId shard,
                                  const LastShardReport& news) const;
  /// Of what the node does not hear, with what the primary does not hear.
  [[nodiscard]] std::partial_ordering Compare(NodeId node, ShardId shard,
                                              const LastShardReport& news) const;
  [[nodiscard]] Nodes NewNodes(ShardId shard, const LastShardReport& news) const;
  [[nodiscard]] bool IsSteady(NodeId node) const;

  const ring::ClusterMap& map_;
  const Reports& reports_;
  const MonotonicTime now_;
};

}  // namespace ringfort::meta
