// What a cluster still has to serve while a fault of a disk or link lasts, or one comes to it at
// rest.
#include <algorithm>
#include <memory>

#include "tests/sim/cluster/world.h"

namespace ringfort::sim {

using namespace std::chrono_literals;  // NOLINT: durations

void World::DegradedPhase() {
  // A new primary may find the damage: that would be a second fault.
  if (std::ranges::any_of(nodes_, &SimulatedNode::has_damaged_data)) return;
  if (options_.nodes >= 3) ProveStalledStore();
  for (int i = 0; i < 3; ++i) {
    ProveExhaustedDisks();
    events_.RunUntil(events_.now() + Between(random_, 1s, 2s));
    ProveEveryShard();
    AwaitEqualReplicas();  // Who still waits for a snapshot would be one more fault.
  }
  if (options_.nodes >= 3) ProveRest();
  if (options_.nodes >= 3 && random_.OneIn(2)) ProveCutLink();
  // A slow disk is found by its syncs, and a relaxed log has too few (decision 0088).
  if (options_.nodes >= 3 && !options_.relaxed) ProveSlowDisk();
}

// [liveness.polled]
void World::ProveRest() {
  events_.RunUntil(events_.now() + 1s);
  const std::uint64_t pre_votes = watch_.pre_votes();
  const std::uint64_t redials = network_.redials();
  events_.RunUntil(events_.now() + Between(random_, 2s, 3s));
  if (watch_.pre_votes() != pre_votes) Complain("liveness", "a cluster at rest begins an election");
  if (network_.redials() != redials) Complain("liveness", "a cluster at rest doubts a link");
  constexpr Duration kFreeze = 2s;
  const MonotonicTime thaws_at = events_.now() + kFreeze;
  SimulatedNode& node = *nodes_[random_.Below(options_.nodes)];
  if (node.running()) node.Freeze(kFreeze);
  ProveEveryShard();
  events_.RunUntil(std::max(thaws_at, events_.now()) + 1s);
  AwaitEqualReplicas();
}

// [liveness.slow-disk]
void World::ProveSlowDisk() {
  constexpr Duration kSync = 200ms;
  // Nobody waits for the disk of a node that leads nothing, or only what it is about to give back.
  const auto leading = std::make_shared<std::vector<SimulatedNode*>>();
  AskEveryStatus([leading](SimulatedNode* node, const proto::NodeStatus& status) {
    const auto is_its_own = [node](const proto::ReplicaStatus& one) {
      return one.role() == proto::ReplicaStatus::PRIMARY &&
             node->node().map()->PreferredPrimary(ShardId(one.shard())) == node->id();
    };
    if (std::ranges::any_of(status.replicas(), is_its_own)) leading->push_back(node);
  });
  if (leading->empty()) leading->push_back(nodes_[random_.Below(options_.nodes)].get());
  leading->at(random_.Below(leading->size()))->SetDisk(kSync, kSync + 10ms);
  for (int round = 0; round < 20; ++round) {
    const MonotonicTime begin = events_.now();
    ProveEveryShard();
    // A blocking Sync of the simulated log cuts the wait for a sync short.
    if (events_.now() - begin < kSync / 4) return;
    events_.RunUntil(events_.now() + 300ms);
  }
  Complain("liveness", "writes go on waiting for one slow disk");
}

// [liveness.cut-link]
void World::ProveCutLink() {
  if (!AwaitEndOfMoves()) return;  // The voter that hears both ends may be about to leave.
  const auto one = static_cast<std::uint32_t>(1 + random_.Below(nodes_.size()));
  const auto other =
      static_cast<std::uint32_t>(1 + (one + random_.Below(nodes_.size() - 1)) % nodes_.size());
  network_.Cut(one, other);
  if (random_.OneIn(2)) network_.Cut(other, one);
  events_.RunUntil(events_.now() + 2s);
  ProveEveryShard();
  bool keep_up = false;
  for (int second = 0; second < 30 && !keep_up; ++second) keep_up = FollowersKeepUp();
  if (!keep_up) {
    SayWhere();
    Complain("liveness", "one cut link keeps followers behind");
  }
  ProveEveryShard();
  network_.MendAll();
  events_.RunUntil(events_.now() + 2s);
  AwaitEndOfMoves();
  AwaitEqualReplicas();
}

bool World::FollowersKeepUp() {
  const auto whole = std::make_shared<std::uint32_t>();
  AskEveryStatus([whole](SimulatedNode* /*node*/, const proto::NodeStatus& status) {
    const auto is_whole = [](const proto::ReplicaStatus& one) {
      return one.serving() && std::ranges::all_of(one.followers(), [](const auto& follower) {
               return follower.alive() && follower.lag_entries() == 0;
             });
    };
    *whole += static_cast<std::uint32_t>(std::ranges::count_if(status.replicas(), is_whole));
    *whole += is_whole(status.meta_replica());
  });
  return *whole == options_.shards + 1;
}

// Between two steps of a move all shards look whole.
bool World::AwaitEndOfMoves() {
  const auto knows_of_moves = [](const auto& node) {
    return node->running() && node->node().has_record() && !node->node().map()->moves.empty();
  };
  const auto is_at_rest = [&] { return std::ranges::none_of(nodes_, knows_of_moves); };
  if (is_at_rest()) return true;
  events_.RunUntil(events_.now() + 20s, is_at_rest);
  AwaitEqualReplicas();
  return is_at_rest();
}

// [liveness.stalled-apply]
void World::ProveStalledStore() {
  AwaitEndOfMoves();  // A primary that sends a snapshot may keep its role far longer.
  SimulatedNode& node = *nodes_[random_.Below(options_.nodes)];
  node.SetStoreStalled(true);
  for (int i = 0; i < 3; ++i) {
    ProveEveryShard();
    events_.RunUntil(events_.now() + 1s);
  }
  node.SetStoreStalled(false);
  events_.RunUntil(events_.now() + Between(random_, 0s, 3s));
}

void World::WriteEverywhere() {
  SimulatedClient& writer = *clients_.front();
  for (std::uint32_t shard = 0; shard < options_.shards; ++shard) {
    writer.Call(Operation::Kind::kPut, writer.RegisterKey(shard, 0));
  }
  for (const auto kind : {proto::Rebalance::PAUSE, proto::Rebalance::RESUME}) {
    proto::MetaRequest change;
    change.mutable_rebalance()->set_kind(kind);
    upgrader_->Ask(change, [](const proto::MetaReply& /*reply*/) {});
  }
}

// [node.disk-reserve] [node.map-without-room]. A primary hears of another's disk late, and has
// proposed by then what it cannot commit.
void World::ProveExhaustedDisks() {
  constexpr Duration kMapUnreadMax = 3s;
  const Duration within = random_.OneIn(2) ? 20ms : 2s;
  int exhausted = 0;
  for (const auto& node : nodes_) {
    if (random_.OneIn(3)) continue;
    ++exhausted;
    events_.After(Between(random_, 0ms, within), nullptr, "fill",
                  [&node] { node->SetRoom(storage::DiskRoom::kExhausted); });
  }
  const auto map_read_at = std::make_shared<MonotonicTime>(events_.now());
  Duration map_unread_for{0};
  proto::MetaRequest read_map;
  // Not the state: that also waits for the reports of nodes, and one that joins may never start.
  read_map.mutable_get_access();
  for (Duration passed{0}; passed < within + 2 * kMapUnreadMax; passed += 100ms) {
    if (passed <= within) WriteEverywhere();
    upgrader_->Ask(read_map, [this, map_read_at](const auto&) { *map_read_at = events_.now(); });
    events_.RunUntil(events_.now() + 100ms);
    map_unread_for = std::max(map_unread_for, events_.now() - *map_read_at);
  }
  if (map_unread_for > kMapUnreadMax) Complain("liveness", "on full disks the map cannot be read");
  const bool may_refuse = exhausted > (options_.nodes >= 3 ? 1 : 0);
  for (const Operation& operation : CallEveryShard()) {
    if (may_refuse && operation.writes() && operation.ended(Code::kDiskFull)) continue;
    ComplainUnserved(operation);
  }
  for (const auto& node : nodes_) node->SetRoom(storage::DiskRoom::kEnough);
}

}  // namespace ringfort::sim
