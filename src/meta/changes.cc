#include "meta/changes.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "features/features.h"
#include "meta/names.h"
#include "meta/node_sets.h"
#include "meta/plan.h"
#include "ring/node_address.h"
#include "wire/id_codec.h"

namespace ringfort::meta {
namespace {

using ring::NodeInfo;
using ring::NodeState;

constexpr std::size_t kZoneMax = 64;

Status Wrong(const std::string& what, const std::string& todo) {
  return {Code::kInvalidArgument, what + " (" + todo + ")"};
}

// Well said, but not as the cluster is now.
Status Refused(const std::string& what, const std::string& todo) {
  return {Code::kConditionFailed, what + " (" + todo + ")"};
}

bool IsLetterOrDigit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

// As a config's: letters, digits and -_. only.
bool IsZone(const std::string& zone) {
  return !zone.empty() && zone.size() <= kZoneMax && std::ranges::all_of(zone, [](char c) {
    return IsLetterOrDigit(c) || c == '-' || c == '_' || c == '.';
  });
}

std::string ZoneOf(const std::string& zone, NodeId node) {
  return zone.empty() ? "node-" + std::to_string(node.value()) : zone;
}

NodeInfo* Find(State* state, NodeId id) {
  const auto found = std::ranges::find(state->map.nodes, id, &NodeInfo::id);
  return found == state->map.nodes.end() ? nullptr : &*found;
}

Status CheckJoin(const State& state, const proto::JoinCluster& request) {
  if (request.node() == 0) return Wrong("a node with the id 0", "ids begin at 1");
  if (const FeatureLevel knows(request.knows_level()); knows < state.map.feature_level) {
    const std::string release =
        request.release().empty() ? features::ReleaseOf(FeatureLevel()) : request.release();
    return {Code::kUnsupported, "the node runs release " + release +
                                    ", which does not know the cluster's feature level " +
                                    std::to_string(state.map.feature_level.value()) +
                                    " (run release " + state.map.feature_release +
                                    " or newer on it)"};
  }
  if (const auto wrong = ring::WhyNotDialed(request.address())) {
    return Wrong("the node's address " + *wrong,
                 "give --address=HOST:PORT, or --listen if that is the same");
  }
  if (!request.zone().empty() && !IsZone(request.zone())) {
    return Wrong("the node's zone is none", "1 to 64 of letters, digits, - _ and .");
  }
  if (request.weight() < 1 || request.weight() > ring::kWeightMax) {
    return Wrong("the node's weight is " + std::to_string(request.weight()), "give 1 to 1000");
  }
  for (const NodeInfo& node : state.map.nodes) {
    if (node.state == NodeState::kRemoved || node.id == NodeId(request.node())) continue;
    if (node.address == request.address()) {
      const std::string other = std::to_string(node.id.value());
      return Wrong(
          request.address() + " is the address of " + Name(node.id),
          "give each node its own. If that node is gone for good: join as --node=" + other +
              " with an empty directory, which takes its place, or first ringfortctl node "
              "remove " +
              other);
    }
  }
  return Status::Ok();
}

Change Finish(const State& before, State next, std::string event) {
  CountVersion(before, &next);
  if (next == before) event.clear();
  return {std::move(next), std::move(event)};
}

// What is left to hold replicas once the node is empty.
std::size_t TakersWithout(const State& state, NodeId node, const std::set<NodeId>& unresponsive) {
  return static_cast<std::size_t>(std::ranges::count_if(state.map.nodes, [&](const NodeInfo& one) {
    return one.id != node && TakesReplicas(one) && !unresponsive.contains(one.id);
  }));
}

/// ", since nodes 2 and 4 do not answer"; empty when all do that could take its replicas.
std::string UnresponsiveText(const State& state, NodeId node,
                             const std::set<NodeId>& unresponsive) {
  std::string names;
  for (const NodeInfo& one : state.map.nodes) {
    if (one.id == node || !TakesReplicas(one) || !unresponsive.contains(one.id)) continue;
    names += (names.empty() ? ", since " : " and ") + Name(one.id);
  }
  return names.empty() ? "" : names + " cannot be heard";
}

Status CheckLeave(const State& state, NodeId node, bool accepted,
                  const std::set<NodeId>& unresponsive) {
  const std::size_t takers = TakersWithout(state, node, unresponsive);
  const std::string since = UnresponsiveText(state, node, unresponsive);
  if (takers == 0) {
    return Refused(Name(node) + " is the last node that can hold replicas" + since,
                   since.empty() ? "add another first" : "start them, or add another first");
  }
  std::size_t widest = 0;
  for (std::uint32_t shard = 0; shard < state.map.shards(); ++shard) {
    widest = std::max(widest, state.map.TargetOf(ShardId(shard)).size());
  }
  if (takers >= std::min<std::size_t>(widest, state.map.replicas) || accepted) {
    return Status::Ok();
  }
  return Refused("without " + Name(node) + " only " + std::to_string(takers) +
                     " nodes can hold replicas: shards would have fewer copies than the " +
                     std::to_string(state.map.replicas) + " that the cluster wants" + since,
                 std::string(since.empty() ? "" : "start what is down, or ") +
                     "add a node first, or say --accept-fewer-copies");
}

Result<Change> Leave(const State& state, const proto::ChangeNode& request, const MoveStages& stages,
                     const std::set<NodeId>& unresponsive) {
  State next = state;
  NodeInfo* node = Find(&next, NodeId(request.node()));
  const bool removes = request.kind() != proto::ChangeNode::DRAIN;
  if (node->removing && !removes) {
    return Refused(
        Name(node->id) + " is being removed, and would not stay a member",
        "take that back first: ringfortctl node undrain " + std::to_string(request.node()));
  }
  if (request.kind() == proto::ChangeNode::REPLACE) {
    const NodeId other(request.replacement());
    const NodeInfo* replacement = state.map.FindNode(other);
    if (replacement == nullptr || other == node->id || !TakesReplicas(*replacement)) {
      return Refused(Name(other) + " cannot take the place of " + Name(node->id),
                     "give another node of the cluster that is active");
    }
    if (unresponsive.contains(other)) {
      return Refused(Name(other) + " cannot be heard", "start it, or give another");
    }
    Substitute(&next, node->id, other, stages);
  }
  const bool accepted = request.accept_fewer_copies();
  if (node->state == NodeState::kActive) {
    if (Status status = CheckLeave(state, node->id, accepted, unresponsive); !status.ok())
      return status;
  }
  node->state = NodeState::kDraining;
  node->removing = node->removing || removes;
  Replan(&next, stages, accepted);
  std::string event = Name(NodeId(request.node()));
  switch (request.kind()) {
    case proto::ChangeNode::REPLACE:
      event += " is being replaced by " + Name(NodeId(request.replacement()));
      break;
    case proto::ChangeNode::REMOVE: event += " is being removed"; break;
    default: event += " is being drained";
  }
  return Finish(state, std::move(next), std::move(event));
}

}  // namespace

Status CheckLease(const proto::BootstrapRecord& record, Duration lease) {
  const std::chrono::milliseconds longest(record.longest_promise_ms());
  if (lease <= longest) return Status::Ok();
  const auto asked = std::chrono::duration_cast<std::chrono::milliseconds>(lease);
  return {Code::kInvalidArgument, "--lease_ms=" + std::to_string(asked.count()) +
                                      ": the cluster was created with promises of at most " +
                                      std::to_string(longest.count()) + " ms (give at most that)"};
}

Result<Change> Join(const State& state, const proto::JoinCluster& request, bool dead) {
  if (Status status = CheckJoin(state, request); !status.ok()) return status;
  const Result<Incarnation> incarnation =
      wire::DecodeId<Incarnation>(request.incarnation(), "a node's incarnation");
  if (!incarnation.ok()) return incarnation.status();
  if (incarnation->empty()) return Wrong("a node without an incarnation", "update the node");
  State next = state;
  const NodeId id(request.node());
  if (NodeInfo* node = Find(&next, id); node != nullptr && node->state != NodeState::kRemoved) {
    const bool same = node->incarnation == *incarnation;
    if (!same && !dead) {
      return Wrong(Name(id) + " is a member already, with another data directory",
                   "give another id, or stop that node and wait some seconds");
    }
    // Of a newer release it has answered at its new address; else anybody may ask in its name.
    if (!dead && request.knows_level() == 0 && node->address != request.address()) {
      return Status(Code::kUnavailable, Name(id) + " was heard a moment ago at " + node->address +
                                            " (stop it there, and wait some seconds)");
    }
    node->incarnation = *incarnation;
    node->address = request.address();
    return Finish(state, std::move(next),
                  Name(id) + (same ? " is now" : " begins anew, with an empty directory,") +
                      " at " + request.address());
  }
  NodeInfo joined;
  if (const NodeInfo* gone = state.map.FindNode(id);
      gone != nullptr && gone->incarnation == *incarnation) {
    return Wrong(Name(id) + " was removed, and its data directory with it",
                 "delete the directory: an empty one may join");
  }
  joined.id = id;
  joined.address = request.address();
  joined.zone = ZoneOf(request.zone(), id);
  joined.weight = request.weight();
  joined.state = NodeState::kJoining;
  joined.incarnation = *incarnation;
  std::erase_if(next.map.nodes, [id](const NodeInfo& node) { return node.id == id; });
  const auto place = std::ranges::lower_bound(next.map.nodes, id, {}, &NodeInfo::id);
  next.map.nodes.insert(place, joined);
  return Finish(state, std::move(next), Name(id) + " joins at " + joined.address);
}

Result<Change> ChangeNode(const State& state, const proto::ChangeNode& request,
                          const MoveStages& stages, const std::set<NodeId>& unresponsive) {
  const NodeInfo* node = state.map.FindNode(NodeId(request.node()));
  if (node == nullptr) {
    return Refused("the cluster has no " + Name(NodeId(request.node())),
                   "ringfortctl nodes lists them");
  }
  State next = state;
  if (node->state == NodeState::kRemoved) {
    if (request.kind() == proto::ChangeNode::REMOVE) return Finish(state, std::move(next), "");
    return Refused(Name(node->id) + " was removed from the cluster", "its id may join again");
  }
  NodeInfo* changed = Find(&next, node->id);
  switch (request.kind()) {
    case proto::ChangeNode::DRAIN:
    case proto::ChangeNode::REMOVE:
    case proto::ChangeNode::REPLACE: return Leave(state, request, stages, unresponsive);
    case proto::ChangeNode::UNDRAIN:
      if (node->state != NodeState::kDraining) return Finish(state, std::move(next), "");
      changed->state = NodeState::kActive;
      changed->removing = false;
      Replan(&next, stages);
      return Finish(state, std::move(next), Name(node->id) + " takes replicas again");
    case proto::ChangeNode::SET_WEIGHT:
      if (request.weight() < 1 || request.weight() > ring::kWeightMax) {
        return Wrong("a weight of " + std::to_string(request.weight()), "give 1 to 1000");
      }
      changed->weight = request.weight();
      Replan(&next, stages);
      return Finish(state, std::move(next),
                    Name(node->id) + " has weight " + std::to_string(request.weight()));
    case proto::ChangeNode::SET_ZONE:
      if (!request.zone().empty() && !IsZone(request.zone())) {
        return Wrong("the zone is none", "1 to 64 of letters, digits, - _ and .");
      }
      changed->zone = ZoneOf(request.zone(), node->id);
      Replan(&next, stages);
      return Finish(state, std::move(next), Name(node->id) + " is in zone " + changed->zone);
    default: return Wrong("a change of a node that is not known here", "update the older program");
  }
}

Result<Change> Rebalance(const State& state, proto::Rebalance::Kind kind,
                         const MoveStages& stages) {
  State next = state;
  switch (kind) {
    case proto::Rebalance::DRY_RUN:
    case proto::Rebalance::START: {
      Replan(&next, stages);
      return Finish(state, std::move(next), "rebalance");
    }
    case proto::Rebalance::PAUSE:
      next.paused = true;
      return Finish(state, std::move(next), "moves are paused");
    case proto::Rebalance::RESUME:
      next.paused = false;
      return Finish(state, std::move(next), "moves go on");
    case proto::Rebalance::CANCEL: {
      for (auto& [shard, move] : next.map.moves) {
        if (move.cause == ring::MoveCause::kBalance) move.to = state.map.PlaceOf(shard);
      }
      std::erase_if(next.map.moves, [&](const auto& one) {
        if (one.second.cause != ring::MoveCause::kBalance) return false;
        const MoveStage stage = stages(one.first);
        return stage == MoveStage::kNone || stage == MoveStage::kUnknown;
      });
      return Finish(state, std::move(next), "moves for balance are cancelled");
    }
    default: return Wrong("a rebalance that is not known here", "update the older program");
  }
}

}  // namespace ringfort::meta
