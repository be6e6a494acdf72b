// The replicas of a node: how they come, go, and are begun anew by others
// [member.created-by-primary].
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "env/transport.h"
#include "node/damage_watch.h"
#include "node/identity_keeper.h"
#include "node/log_compactor.h"
#include "node/loop_set.h"
#include "node/map_link.h"
#include "node/refusals.h"
#include "node/replica_loader.h"
#include "node/services.h"
#include "node/shard_epochs.h"
#include "node/unused_data.h"
#include "node/void_copies.h"
#include "replica/seeding.h"
#include "replica/snapshot_rate_limiter.h"
#include "replica/snapshot_slots.h"
#include "ringfort/peer.pb.h"

namespace ringfort::node {

/// Lives on the control loop; the replicas on theirs, and the disk work on the pool.
class Replicas {
 public:
  /// What replicas ask of the rest of their node. Thread-safe.
  class Owner {
   public:
    virtual ~Owner() = default;
    /// The replica here leads in that term, or no longer; the other members are on `peers`.
    virtual void OnLeads(ShardId shard, std::optional<Term> term, std::vector<NodeId> peers) = 0;
    /// Until when this node has promised that one not to elect another.
    [[nodiscard]] virtual MonotonicTime PromisedUntil(NodeId node) const = 0;
    [[nodiscard]] virtual bool IsShuttingDown(NodeId node) const = 0;
    [[nodiscard]] virtual Duration stall_limit() const = 0;
    /// Of this node, too.
    [[nodiscard]] virtual storage::DiskRoom RoomOf(NodeId node) const = 0;
    [[nodiscard]] virtual bool IsLogHanging(NodeId peer) const = 0;
    [[nodiscard]] virtual replica::TimeOfDay ReadTimeOfDay(MonotonicTime now) const = 0;
  };

  Replicas(const NodeOptions* options, const NodeServices* services, const env::PeerIdentity& self,
           IdentityKeeper* identity, MapLink* map, Refusals* refusals, Owner* owner, Random random);

  // Coming up.

  /// What the log had at this start.
  void TakeRecovery();
  /// In a cluster with that map, which is the one that the node knows.
  void Begin(const ring::ClusterMap& map);
  /// Loads all that the directory has, and calls `then`: Run follows, or the node ends.
  void Load(const proto::BootstrapRecord& record, std::function<void(const Status&)> then);
  void Run();
  void Stop();

  [[nodiscard]] const LoopSet& loops() const { return loops_; }
  [[nodiscard]] const DamageWatch& damage() const { return damage_; }
  /// Whose logs had lost something at this start. Any thread.
  [[nodiscard]] std::uint64_t quarantined() const { return quarantined_; }
  /// Any thread.
  [[nodiscard]] std::uint64_t snapshot_bytes_sent() const { return snapshot_bytes_sent_; }
  /// All of them, for the log's sake; calls `then` on the control loop.
  void Collect(std::function<void(LogCompactor::Shards)> then);

  // Epochs of shards.

  [[nodiscard]] const ShardEpochs& epochs() const { return epochs_; }
  /// Whether the claim of a peer can be true; one that cannot is counted.
  bool Believes(NodeId from, ShardId shard, std::uint64_t epoch);
  /// From the map, a peer, or a new beginning on this node: replicas of lower epochs are void.
  void LearnEpoch(ShardId shard, std::uint64_t epoch);
  void TellEpoch(NodeId to, ShardId shard);
  [[nodiscard]] VoidCopies& voids() { return voids_; }
  [[nodiscard]] const VoidCopies& voids() const { return voids_; }

  // Messages that may make one.

  /// Whether a replica of that id may be made here, as far as the control loop knows.
  [[nodiscard]] bool MayMake(ShardId shard, ReplicaId id) const;

  // For who changes what is here of a shard (shard_recovery.h).

  /// What the log is told of one change must not overtake what it is told of another. False: there
  /// is one under way.
  bool BeginChange(ShardId shard) { return changing_.insert(shard).second; }
  void EndChange(ShardId shard) { changing_.erase(shard); }
  [[nodiscard]] bool IsChanging(ShardId shard) const { return changing_.contains(shard); }
  [[nodiscard]] ReplicaLoader& loader() { return loader_; }
  void DropLater(const VoidCopies::Data& data) { unused_.DropLater(data.first, data.second); }
  void TakeOffIfVoid(ShardId shard);
  /// Its void replica goes; `then` once the log says so.
  void DropVoid(ShardId shard, std::function<void()> then);
  /// If the shard's replica here is void: its entries go from the log into its data
  /// [member.void-log]. Does nothing while that cannot be done.
  void CutVoidLog(ShardId shard);

 private:
  std::unique_ptr<ShardLoop> MakeLoop(env::Loop* loop);
  void OnControl(env::Task task) { services_->loops.front()->Post(std::move(task)); }
  [[nodiscard]] MonotonicTime Now() const { return services_->loops.front()->Now(); }

  /// A replica's first snapshot is here in whole.
  void OnSeed(const replica::Seed& seed);
  /// In the place of `older`; null: there is none.
  void MakeReplica(const std::shared_ptr<replica::Replica>& older, const replica::Seed& seed);
  Result<std::shared_ptr<replica::Replica>> MakeSeeded(const replica::Seed& seed, Random random);
  void GiveUpSeed(const replica::Seed& seed);
  void OnRemoved(const std::shared_ptr<replica::Replica>& replica, const std::string& why);
  void NoteBuried(const replica::Replica& replica);
  /// `then` once the log has synced it.
  void Bury(ShardId shard, Tombstone gone, std::function<void()> then);
  void DropRepaired(storage::ShardStore::Name name, std::weak_ptr<storage::ShardData> readers);
  void OnOtherEpoch(ShardId shard, NodeId from, std::uint64_t theirs, std::uint64_t own);
  void KeepVoid(const replica::Replica& replica);
  void SayVoid(ShardId shard);

  const NodeOptions* const options_;
  const NodeServices* const services_;
  const env::PeerIdentity self_;
  IdentityKeeper* const identity_;
  MapLink* const map_;
  Refusals* const refusals_;
  Owner* const owner_;
  Random random_;

  LoopSet loops_;
  ReplicaLoader loader_;
  ShardEpochs epochs_;
  VoidCopies voids_;
  UnusedData unused_;
  DamageWatch damage_;
  replica::SnapshotRateLimiter snapshot_rate_limiter_;
  replica::AwaitedReplays awaited_replays_;
  const std::shared_ptr<ShardLoop::Totals> totals_ =
      std::make_shared<ShardLoop::Totals>(services_->loops.size());
  replica::SnapshotSlots snapshot_slots_;

  /// Until Run.
  storage::Recovery recovery_;
  ReplicaLoader::Loaded loaded_;
  bool running_ = false;
  bool stopped_ = false;
  /// Shards for which a replica is being made or buried, or begins anew.
  std::set<ShardId> changing_;
  /// The newest replica of a shard that was destroyed here.
  std::map<ShardId, Tombstone> buried_;
  std::atomic<std::uint64_t> quarantined_{0};
  /// Kept until another replica has taken their place.
  std::map<ShardId, storage::Generation> quarantined_data_;
  std::atomic<std::uint64_t> snapshot_bytes_sent_{0};
  /// When a node was last told of a shard's epoch.
  std::map<std::pair<NodeId, ShardId>, MonotonicTime> told_epoch_at_;
};

}  // namespace ringfort::node
