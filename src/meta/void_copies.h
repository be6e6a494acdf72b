// Where a shard that was begun anew gets its copies, when nodes of its place keep void ones.
#pragma once

#include "meta/node_sets.h"
#include "meta/reports.h"
#include "ring/cluster_map.h"

namespace ringfort::meta {

/// The shard's target, with other nodes in the place of those that keep a void copy of it, as far
/// as there are any [member.new-epoch]. Only while it lacks voters: a void copy is to be discarded
/// when the shard is whole, so no copy can be made there before. Pure.
Nodes TargetWithoutVoidCopies(const ring::ClusterMap& map, ShardId shard,
                              const LastShardReport& news, const Reports& reports,
                              MonotonicTime now);

}  // namespace ringfort::meta
