// What operators do to a cluster, beside whatever else happens to it.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <thread>

#include "ringfort/admin.h"
#include "tools/chaos/clock.h"
#include "tools/chaos/faults.h"

namespace ringfort::chaos {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kPatience{60};

Status NoEffect(const std::string& why) {
  return {kNoEffect, why};
}

/// Asks again and again until it holds. False: it did not in time, or the run ends; what then does
/// not come to rest by itself is found at the end of the run.
template <typename Holds>
bool Await(Arena& arena, const Holds& holds) {
  for (const auto end = Clock::now() + kPatience; Clock::now() < end;) {
    if (holds()) return true;
    if (!arena.Hold(milliseconds(200), milliseconds(400))) return false;
  }
  return false;
}

/// By the meta group's word: the map of a node that was cut off may be older than the question.
std::optional<NodeState> StateOf(Arena& arena, std::uint32_t node) {
  const auto state = arena.client().ClusterState();
  if (!state.ok()) return std::nullopt;
  const auto found =
      std::find_if(state->nodes.begin(), state->nodes.end(),
                   [node](const NodeSummaryView& one) { return one.node.id == node; });
  return found == state->nodes.end() ? NodeState::kRemoved : found->node.state;
}

// A refusal is an answer: the target may be down.
Status Transfer(Arena& arena) {
  const auto map = arena.client().Map();
  if (!map.ok() || map->shards.empty()) return NoEffect("no map");
  const auto shard = static_cast<std::uint32_t>(arena.random().Below(map->shards.size()));
  const std::vector<std::uint32_t>& replicas = map->shards[shard].replicas;
  if (replicas.empty()) return NoEffect("no replicas");
  const std::uint32_t node = replicas[arena.random().Below(replicas.size())];
  arena.Say("shard " + std::to_string(shard) + " to node " + std::to_string(node));
  const bool done = arena.client().TransferPrimary(shard, node, {.timeout = seconds(5)}).ok();
  return done ? Status::Ok() : NoEffect("refused");
}

/// Changes a node for some seconds, and then back: also when the run ends.
Status ChangeForAWhile(Arena& arena, const NodeChange& change, const NodeChange& back) {
  const auto order = [&arena](const NodeChange& one) {
    return arena.client().ChangeNode(one, {.timeout = seconds(20)}).ok();
  };
  const bool ordered = Await(arena, [&] { return order(change); });
  if (ordered) arena.Hold(seconds(1), seconds(10));
  for (int tries = 0; tries < 10 && !order(back); ++tries) {
    std::this_thread::sleep_for(milliseconds(200));  // Between two tries.
  }
  return ordered ? Status::Ok() : NoEffect("refused");
}

Status Drain(Arena& arena) {
  const std::uint32_t node = arena.AnyNode();
  arena.Say(NodeName(node));
  return ChangeForAWhile(arena, {.kind = NodeChange::Kind::kDrain, .node = node},
                         {.kind = NodeChange::Kind::kUndrain, .node = node});
}

Status Reweigh(Arena& arena) {
  const std::uint32_t node = arena.AnyNode();
  const auto weight = static_cast<std::uint32_t>(2 + arena.random().Below(4));
  arena.Say(NodeName(node) + ", weight " + std::to_string(weight));
  return ChangeForAWhile(arena,
                         {.kind = NodeChange::Kind::kSetWeight, .node = node, .weight = weight},
                         {.kind = NodeChange::Kind::kSetWeight, .node = node, .weight = 1});
}

// Goes on where an earlier one stopped.
Status JoinAndRemove(Arena& arena) {
  if (arena.nodes().spares() == 0) return NoEffect("no spare node");
  const std::uint32_t node =
      arena.nodes().count() + 1 +
      static_cast<std::uint32_t>(arena.random().Below(arena.nodes().spares()));
  arena.Say(NodeName(node));
  arena.nodes().Start(node);
  const bool joined = Await(arena, [&] { return StateOf(arena, node) == NodeState::kActive; });
  if (!joined) return NoEffect("it has not joined");
  arena.Hold(seconds(1), seconds(10));
  // For as long as the run lasts: a node that was removed later would refuse to start again.
  const NodeChange removal{.kind = NodeChange::Kind::kRemove, .node = node};
  bool ordered = false;
  while (StateOf(arena, node) != NodeState::kRemoved) {
    ordered = ordered || arena.client().ChangeNode(removal, {.timeout = seconds(5)}).ok();
    if (!arena.Hold(milliseconds(200), milliseconds(400))) {
      return ordered ? Status::Ok() : NoEffect("its removal was refused");
    }
  }
  arena.nodes().Kill(node);
  std::error_code error;
  std::filesystem::remove_all(arena.own_nodes().DataDir(node), error);
  return Status::Ok();
}

/// How long the node says that its certificate is good; none: it does not answer.
std::optional<seconds> LifeOfCertificate(Arena& arena, std::uint32_t node) {
  const auto status = arena.client().NodeStatus(node, {.timeout = seconds(2)});
  if (!status.ok()) return std::nullopt;
  const auto found =
      std::find_if(status->counters.begin(), status->counters.end(),
                   [](const CounterView& one) { return one.name == "certificate_expires_in_s"; });
  if (found == status->counters.end()) return std::nullopt;
  return seconds(static_cast<std::int64_t>(found->value));
}

/// Each one is good for longer than the one before, and so the node shows which it has.
Status NewCertificate(Arena& arena) {
  const std::uint32_t node = arena.AnyNode();
  arena.Say(NodeName(node));
  const std::optional<seconds> old = LifeOfCertificate(arena, node);
  if (!old) return NoEffect("no answer");
  const auto life = std::chrono::ceil<std::chrono::hours>(*old) + std::chrono::hours(48);
  if (Status renewed = arena.own_nodes().certificates()->Renew(node, life); !renewed.ok()) {
    return renewed;
  }
  std::optional<seconds> shown;
  const bool taken = Await(arena, [&] {
    shown = LifeOfCertificate(arena, node);
    return shown && *shown > *old;
  });
  // A node that is down, or a run that ends, shows nothing.
  if (taken || !shown) return Status::Ok();
  return arena.Hold(milliseconds(0), milliseconds(0))
             ? Status(Code::kInternal, "it still shows its old certificate")
             : Status::Ok();
}

}  // namespace

std::vector<Fault> OperatorActions() {
  const auto kind = FaultClass::kOperator;
  return {
      {"transfer", "another node is told to lead a shard", kind, 2, Transfer},
      {"drain", "a node is emptied, and filled again", kind, 4, Drain},
      {"reweigh", "a node gets more than its share for a while", kind, 4, Reweigh},
      {"join", "a node joins, takes its share, and is removed", kind, 2, JoinAndRemove},
      {"new-certificate", "a node gets another certificate, and takes it over while it serves",
       kind, 1, NewCertificate, NeedsOfNetwork::kTls},
  };
}

}  // namespace ringfort::chaos
