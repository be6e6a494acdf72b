// One replica with its stores, driven by hand: the clock, the disk, the pool and the other members
// move only when a test says so. One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "replica/replica.h"
#include "replica/snapshot_slots.h"
#include "sim/memory_log_store.h"
#include "sim/memory_shard_store.h"

namespace ringfort::replica {

/// What became of a request.
struct Answer {
  int calls = 0;
  proto::Response response;

  [[nodiscard]] Code code() const { return static_cast<Code>(response.error().code()); }
  [[nodiscard]] Effect effect() const { return static_cast<Effect>(response.error().effect()); }
};

/// A client with limits, which the test keeps.
struct SomeRequester final : env::Requester {
  [[nodiscard]] std::uint64_t number() const override { return 1; }
  [[nodiscard]] bool has_left() const override { return left; }
  [[nodiscard]] bool has_limits() const override { return true; }
  [[nodiscard]] Duration WaitToRead(MonotonicTime) const override { return wait; }
  void Charge(std::size_t bytes, MonotonicTime) const override { charged += bytes; }

  bool left = false;
  Duration wait{0};
  mutable std::size_t charged = 0;
};

struct LoneReplicaSetup {
  /// The members' nodes are 1 to `voters`; this is the replica on `node`.
  std::uint32_t node = 1;
  std::uint32_t voters = 3;
  sim::ShardStoreWhims whims = {};
  ReplicaOptions options = {};
  std::uint64_t seed = 1;
  /// In its log from before its start, and not applied. Of term 1.
  std::vector<raft::Entry> entries = {};
};

class LoneReplica final : public Host {
 public:
  explicit LoneReplica(LoneReplicaSetup setup = {});
  /// What the pool still holds ends before the stores.
  ~LoneReplica() override {
    replica_.reset();
    exports_.clear();
    while (!pool_.empty()) pool_.pop_front();
  }
  LoneReplica(const LoneReplica&) = delete;
  LoneReplica& operator=(const LoneReplica&) = delete;

  /// The member on a node. Not the node's number, so that mistaking them shows.
  static ReplicaId MemberOn(std::uint32_t node) { return ReplicaId(node + 10); }

  // What happens. Nothing of it gives the replica a turn: RunReadyPasses does.

  void Hear(std::uint32_t from_node, Term term, raft::Body body);
  void Move(Duration by) { now_ += by; }
  /// Time passes as a node's ticks show it, with turns where the replica asks for them.
  void Pass(Duration time);
  /// The log write in flight is over, and synced. False: there is none.
  bool Sync();
  /// One piece of work in the pool is done. False: there is none.
  bool RunPool();
  /// The task that RunPool would run, for the caller to run later. There is one.
  env::Task TakeFromPool();
  /// The oldest of the exports that are held is done; `meanwhile` happens before it is heard of.
  void RunExport(env::Task meanwhile = [] {});
  void RunReadyPasses();
  /// Everything that can happen without the other members and the clock, does.
  void Settle();
  /// The member on node 2, if any, answers what a vote needs, and this replica, on node 1, leads.
  void Win();
  /// Win(), and it serves.
  void Lead();
  /// The member on that node says that it has the whole log, synced.
  void Acknowledge(std::uint32_t from_node, bool with_backlog = false);

  /// None of the data can be read any more, behind the first `entries_kept`.
  void DamageData(std::uint64_t entries_kept = 0);
  /// Whether a process to come is told that they are damaged.
  [[nodiscard]] bool IsMarkedDamaged() const {
    return store_.IsMarked({replica_->shard(), replica_->generation()});
  }
  void SetStoreClosing() { store_.SetClosing(); }

  /// Submits a request. The answer is filled in when it comes.
  std::shared_ptr<Answer> Ask(proto::Request request, Duration timeout = std::chrono::hours(1),
                              bool makes_room = false,
                              std::shared_ptr<const env::Requester> requester = nullptr);

  [[nodiscard]] Replica& replica() { return *replica_; }
  [[nodiscard]] LivenessCell& cell() { return cell_; }
  [[nodiscard]] sim::MemoryLogStore& log() { return log_; }
  [[nodiscard]] std::optional<Term> leads() const { return leads_; }
  [[nodiscard]] std::size_t exports() const { return exports_.size(); }
  [[nodiscard]] bool wants_turn() const { return awake_; }
  [[nodiscard]] bool pool_is_empty() const { return pool_.empty(); }
  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] std::vector<Effects::Outgoing> TakeMessages() { return std::exchange(sent_, {}); }
  /// The messages of one kind since the last call; the others are forgotten.
  template <typename Body>
  std::vector<Body> Take() {
    std::vector<Body> taken;
    for (const Effects::Outgoing& outgoing : TakeMessages()) {
      if (const auto* body = std::get_if<Body>(&outgoing.message.body)) taken.push_back(*body);
    }
    return taken;
  }
  SnapshotSlots snapshot_slots{2};
  SnapshotSlots repair_slots{1};
  AwaitedReplays replays;
  WriteBacklog backlog;
  int damages = 0;
  std::vector<const void*> apply_askers;
  /// Exports take as long as the test wants.
  bool hold_exports = false;
  /// How many each pool has got.
  std::map<Pool, int> pool_tasks;
  /// This node acknowledges no heartbeat.
  std::optional<NodeId> unreachable;
  std::optional<NodeId> shutting_down;
  /// What is known of the nodes' disks; enough where nothing is.
  std::map<NodeId, storage::DiskRoom> rooms;
  /// What was sent that is no Raft message; to node 0: to all.
  std::vector<std::pair<NodeId, proto::PeerMessage>> told;
  std::vector<std::pair<NodeId, std::uint64_t>> other_epochs;
  std::vector<std::string> removed;
  std::vector<std::string> said;
  std::vector<storage::ShardStore::Name> dropped;
  /// What the cluster has agreed on.
  FeatureLevel level;
  /// What the nodes' clocks show; as here it says nothing, and the shard's goes by Move.
  ShardTime time_of_day;
  std::uint64_t one_clock_ahead_us = 0;
  /// Where the cluster map has the shard; empty: on the members' nodes.
  std::vector<NodeId> placed;
  void SetPromise(NodeId node, MonotonicTime until) { promised_[node] = until; }

  // Host
  [[nodiscard]] MonotonicTime Now() const override { return now_; }
  void Wake(Replica*) override { awake_ = true; }
  void WakeAt(Replica*, MonotonicTime when, MonotonicTime /*now*/) override {
    wake_at_ = std::min(wake_at_, when);
  }
  void RunInPool(Pool pool, const void* asker, env::Task work, env::Task then) override {
    if (pool == Pool::kApplies) apply_askers.push_back(asker);
    ++pool_tasks[pool];
    const bool held = hold_exports && pool == Pool::kWholeShards;
    (held ? exports_ : pool_).emplace_back(std::move(work), std::move(then));
  }
  [[nodiscard]] MonotonicTime PromisedUntil(NodeId node) const override;
  [[nodiscard]] bool IsDown(NodeId) const override { return false; }
  [[nodiscard]] bool IsUnreachable(NodeId node) const override { return node == unreachable; }
  [[nodiscard]] bool IsShuttingDown(NodeId node) const override { return node == shutting_down; }
  [[nodiscard]] storage::DiskRoom RoomOf(NodeId node) const override {
    const auto found = rooms.find(node);
    return found == rooms.end() ? storage::DiskRoom::kEnough : found->second;
  }
  [[nodiscard]] bool IsPlacedOn(ShardId, NodeId node) const override {
    return placed.empty() || std::ranges::contains(placed, node);
  }
  [[nodiscard]] bool IsPlacedHere(ShardId shard) const override {
    return IsPlacedOn(shard, own_node_);
  }
  [[nodiscard]] std::size_t CountPlaces(ShardId) const override {
    return placed.empty() ? SIZE_MAX : placed.size();
  }
  void OnLeads(ShardId, std::optional<Term> term) override { leads_ = term; }
  void OnFatal(const Status&) override { failed_ = true; }
  [[nodiscard]] FeatureLevel feature_level() const override { return level; }
  std::uint64_t DrawSecret() override { return secrets_.Next(); }
  [[nodiscard]] Duration store_stalled_for() const override { return Duration(0); }
  [[nodiscard]] storage::DiskRoom OwnRoom() const override { return RoomOf(own_node_); }
  [[nodiscard]] TimeOfDay ReadTimeOfDay(MonotonicTime now) const override {
    const auto ago = std::chrono::duration_cast<std::chrono::microseconds>(now_ - now);
    if (time_of_day == ShardTime()) return {};
    const ShardTime then = time_of_day - static_cast<std::uint64_t>(ago.count());
    return {.at_least = then, .at_most = then + one_clock_ahead_us};
  }
  bool Send(NodeId to, const proto::PeerMessage& message) override {
    told.emplace_back(to, message);
    return true;
  }
  void OnOtherEpoch(const Replica& /*replica*/, NodeId from, std::uint64_t epoch) override {
    other_epochs.emplace_back(from, epoch);
  }
  void SendToAll(const proto::PeerMessage& message) override { told.emplace_back(0, message); }
  void Say(const Replica&, const std::string& line) override { said.push_back(line); }
  void OnRemoved(Replica*, const std::string& why) override { removed.push_back(why); }
  void DropData(storage::ShardStore::Name name, std::weak_ptr<storage::ShardData>) override {
    dropped.push_back(name);
  }
  std::shared_ptr<const void> TakeSnapshotSlot(NodeId) override { return snapshot_slots.Take(); }
  Duration TakeSnapshotBytes(std::size_t) override { return Duration(0); }
  void OnDamaged(const Replica&) override { ++damages; }
  std::shared_ptr<const void> TakeRepairSlot() override { return repair_slots.Take(); }
  [[nodiscard]] const AwaitedReplays& awaited_replays() const override { return replays; }
  [[nodiscard]] WriteBacklog& write_backlog() override { return backlog; }
  void DropRepaired(storage::ShardStore::Name name, std::weak_ptr<storage::ShardData>) override {
    dropped.push_back(name);
  }

 private:
  const NodeId own_node_;
  MonotonicTime now_{std::chrono::hours(100)};
  MonotonicTime wake_at_ = kForever;
  bool awake_ = false;
  bool failed_ = false;
  std::optional<Term> leads_;
  std::map<NodeId, MonotonicTime> promised_;
  Random secrets_{7};
  std::deque<env::Task> disk_;
  std::deque<std::pair<env::Task, env::Task>> pool_;
  std::deque<std::pair<env::Task, env::Task>> exports_;
  std::vector<Effects::Outgoing> sent_;

  sim::MemoryShardStore store_;
  sim::MemoryLogStore log_;
  LivenessCell cell_;
  std::shared_ptr<Replica> replica_;
};

// Requests.

proto::Request OpenRequest();
proto::Request WriteRequest(std::uint64_t session, std::uint64_t sequence,
                            const std::vector<proto::Operation>& operations);
proto::Request GetRequest(std::string_view sort_key,
                          proto::Get::Consistency consistency = proto::Get::LINEARIZABLE);
/// From any replica whose data are at most so old.
proto::Request BoundedGetRequest(std::string_view sort_key, std::uint64_t max_age_ms);

}  // namespace ringfort::replica
