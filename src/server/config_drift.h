// A config describes a cluster that is to be made. Of one that is there already it may say what is
// not so.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "ring/cluster_config.h"
#include "ring/cluster_map.h"
#include "ringfort/status.h"

namespace ringfort::server {

/// What of the config of node `self` does not count, in one line each, with what would change it.
/// kInvalidArgument for another number of shards, which nothing changes: who has written it relies
/// on what will not be. `file`: as the messages name it.
Result<std::vector<std::string>> FindDrift(const std::string& file,
                                           const ring::ClusterConfig& config,
                                           const ring::ClusterMap& map, NodeId self);

/// The same of --zone and --weight of a node that has joined. Their defaults, no zone and 1, say
/// nothing.
std::vector<std::string> FindDriftOfFlags(const std::string& zone, std::uint32_t weight,
                                          const ring::NodeInfo& known);

}  // namespace ringfort::server
