// Which nodes have a disk that works, but far more slowly than the others' [liveness.slow-disk].
#pragma once

#include <map>

#include "meta/reports.h"
#include "ring/cluster_map.h"

namespace ringfort::meta {

/// For each such node: what a sync of its log took when it was last slow.
using SlowDisks = std::map<NodeId, Duration>;

/// A node is compared with its peers, since load makes all disks slow (Panda et al., IASO, USENIX
/// ATC 2019). Syncs below `least` are never slow; zero: none is. Pure.
SlowDisks FindSlowDisks(const ring::ClusterMap& map, const Reports& reports, Duration least,
                        MonotonicTime now);

}  // namespace ringfort::meta
