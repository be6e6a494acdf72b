// What happens in a cluster by itself, for people who read of it later: elections, nodes and links
// that fail and come back, disks that hang or are slow.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "env/transport.h"
#include "meta/reports.h"
#include "meta/slow_disks.h"
#include "ring/cluster_map.h"

namespace ringfort::meta {

/// Compares what the nodes report now with what they reported before. What changes the map, the
/// reconciler tells. Of one term of the meta group's primary.
class Chronicle {
 public:
  /// What has happened since the last call, a line each; a few lines at most. `since`: as for
  /// Reconcile.
  std::vector<std::string> Look(const ring::ClusterMap& map, const Reports& reports,
                                const SlowDisks& slow_disks, MonotonicTime since,
                                MonotonicTime now);

 private:
  /// Of something that a node counts.
  struct Told {
    std::uint64_t total = 0;
    MonotonicTime at = kNever;
    /// How long the next ones wait to be told.
    Duration pause{0};

    /// How many are to be told now that the node has counted `counted`.
    std::uint64_t TakeNews(std::uint64_t counted, MonotonicTime now);
  };
  struct Node {
    bool alive = true;
    env::Life life = {};
    MonotonicTime heard_at = kNever;
    /// How long its log has waited for the disk, in this stall.
    Duration stalled{0};
    Told denied = {};
    Told tokens = {};
  };
  using Pair = std::pair<NodeId, NodeId>;

  void LookAtNode(const ring::NodeInfo& node, const Reports& reports, MonotonicTime since,
                  MonotonicTime now);
  void LookAtDisk(NodeId id, Duration stalled, Node* node);
  void LookAtSlowDisks(const SlowDisks& slow_disks);
  void LookAtClients(const LastNodeReport& news, MonotonicTime now, Node* node);
  void LookAtLinks(const ring::ClusterMap& map, const Reports& reports, MonotonicTime now);
  void LookAtPrimaries(const ring::ClusterMap& map, const Reports& reports);

  std::map<NodeId, Node> nodes_;
  SlowDisks slow_disks_;
  std::map<ShardId, NodeId> primaries_;
  /// At the last look: since when reports were taken, and Reports::shard_reports().
  std::pair<MonotonicTime, std::uint64_t> heard_of_shards_;
  /// Since when two nodes do not hear each other; the lower id first.
  std::map<Pair, MonotonicTime> cuts_;
  std::vector<std::string> lines_;
};

}  // namespace ringfort::meta
