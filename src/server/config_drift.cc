#include "server/config_drift.h"

#include <algorithm>

#include "auth/rights.h"

namespace ringfort::server {
namespace {

std::string DoesNotCount(const std::string& what, const std::string& is, const std::string& todo) {
  return what + " does not count: " + is + " (" + todo + ")";
}

std::string OtherZone(const std::string& what, const ring::NodeInfo& known) {
  return DoesNotCount(what, "it is in \"" + known.zone + "\"",
                      "ringfortctl node set-zone changes it");
}

std::string OtherWeight(const std::string& what, const ring::NodeInfo& known) {
  return DoesNotCount(what, "it has " + std::to_string(known.weight),
                      "ringfortctl node set-weight changes it");
}

}  // namespace

std::vector<std::string> FindDriftOfFlags(const std::string& zone, std::uint32_t weight,
                                          const ring::NodeInfo& known) {
  std::vector<std::string> lines;
  const std::string of_node = " of node " + std::to_string(known.id.value());
  if (!zone.empty() && zone != known.zone)
    lines.push_back(OtherZone("--zone=" + zone + of_node, known));
  if (weight != 1 && weight != known.weight) {
    lines.push_back(OtherWeight("--weight=" + std::to_string(weight) + of_node, known));
  }
  return lines;
}

Result<std::vector<std::string>> FindDrift(const std::string& file,
                                           const ring::ClusterConfig& config,
                                           const ring::ClusterMap& map, NodeId self) {
  if (config.shards != map.shards()) {
    return Status(Code::kInvalidArgument,
                  file + ": shards: " + std::to_string(config.shards) + ", but cluster \"" +
                      map.cluster_name + "\" is there already, and has " +
                      std::to_string(map.shards()) +
                      " for as long as it lives (put that back; for another number make another "
                      "cluster, and export and import the data)");
  }
  std::vector<std::string> lines;
  const auto says = [&](const std::string& what, const std::string& is, const std::string& todo) {
    lines.push_back(DoesNotCount(file + ": " + what, is, todo));
  };
  if (config.replicas != map.replicas) {
    says("replicas: " + std::to_string(config.replicas),
         "the cluster was made with " + std::to_string(map.replicas), "put that back");
  }
  for (const std::string& name : config.operators) {
    const auth::Identity guest{.role = auth::Role::kGuest, .name = name};
    if (auth::Check(map.access, guest, auth::Right::kOperate).ok()) continue;
    says("operators: \"" + name + "\"", "the cluster is there already",
         "ringfortctl auth grant changes it");
  }
  for (const ring::NodeInfo& node : config.nodes) {
    const std::string id = std::to_string(node.id.value());
    const ring::NodeInfo* known = map.FindNode(node.id);
    if (known == nullptr || known->state == ring::NodeState::kRemoved) {
      says("node " + id, "the cluster has no such node", "to add it, start it with --join");
    } else if (node.id == self && node.zone != known->zone) {
      lines.push_back(OtherZone(file + ": zone: \"" + node.zone + "\" of node " + id, *known));
    } else if (node.id == self && node.weight != known->weight) {
      lines.push_back(OtherWeight(
          file + ": weight: " + std::to_string(node.weight) + " of node " + id, *known));
    }
  }
  return lines;
}

}  // namespace ringfort::server
