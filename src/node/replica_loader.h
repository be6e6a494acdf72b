// From the log and the data directory to replicas [snapshot.log-decides].
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "env/transport.h"
#include "node/loop_set.h"
#include "node/services.h"
#include "node/shard_epochs.h"
#include "node/void_copies.h"
#include "replica/replica.h"
#include "ringfort/disk.pb.h"
#include "ringfort/peer.pb.h"
#include "ringfort/status.h"
#include "storage/log_store.h"
#include "storage/shard_store.h"

namespace ringfort::node {

/// What is left of a replica that was destroyed here [identity.replica-id].
struct Tombstone {
  /// Also 0 where a release before 0.8.0 wrote it.
  std::uint64_t epoch = 0;
  ReplicaId id;

  /// Whether no replica `other` may be made where the shard's epoch is `known_epoch`. Two
  /// beginnings that knew nothing of each other give out the same ids, so those of the loser bar
  /// nobody.
  [[nodiscard]] bool Bars(ReplicaId other, std::uint64_t known_epoch) const {
    return other <= id && (epoch == 0 || epoch >= known_epoch);
  }
  auto operator<=>(const Tombstone&) const = default;
};

/// Blocks on the disk: all functions on the pool.
class ReplicaLoader {
 public:
  ReplicaLoader(const NodeOptions* options, const NodeServices* services,
                const env::PeerIdentity& self, const LoopSet* loops)
      : options_(options), services_(services), self_(self), loops_(loops) {}

  struct Loaded {
    std::vector<std::shared_ptr<replica::Replica>> replicas;
    std::map<ShardId, VoidReplica> voids;
    /// Of shards without a replica here: the newest that was, and does not come back.
    std::map<ShardId, Tombstone> buried;
    /// Of logs that lost something: their data.
    std::map<ShardId, storage::Generation> quarantined;
  };
  /// All that the directory has. The first time of all it makes the replicas that the cluster's
  /// record gives this directory: only one that the record names gets voters [identity.unlisted].
  /// `recovery` is what the log had, and gets what is made. kCancelled: the node is stopping.
  Result<Loaded> LoadAll(const proto::BootstrapRecord& record, const proto::Identity& identity,
                         const ShardEpochs& epochs, storage::Recovery* recovery, Random random);
  /// One. kCorruption: its log lost something. With damaged data it has its log only.
  Result<std::shared_ptr<replica::Replica>> Load(const storage::RecoveredShard& recovered,
                                                 Random random);

 private:
  struct OwnShard {
    ShardId shard;
    ReplicaId self;
    raft::Members members;
  };
  [[nodiscard]] std::vector<OwnShard> OwnShards(const proto::BootstrapRecord& record) const;
  Status MakeOnce(const std::vector<OwnShard>& own, proto::Identity identity,
                  storage::Recovery* recovery);
  Status MakeMissing(const std::vector<OwnShard>& own, storage::Recovery* recovery);
  Status DropUnnamed(const proto::Identity& identity, const storage::Recovery& recovery);
  /// Of an epoch that is over: it does not run.
  VoidReplica LoadVoid(const storage::RecoveredShard& recovered, std::uint64_t epoch);

  /// What the store has of a replica. Damaged data have no machine.
  struct State {
    std::shared_ptr<storage::ShardData> data;
    std::unique_ptr<replica::StateMachine> machine;
  };
  /// Thread-safe for different shards. Errors as of Load.
  [[nodiscard]] Result<State> ReadState(const storage::RecoveredShard& recovered) const;
  static Result<State> LostState(const storage::RecoveredShard& recovered, const Status& why);
  /// Side by side; in the order of `shards`.
  [[nodiscard]] std::vector<Result<State>> ReadStates(
      const std::vector<const storage::RecoveredShard*>& shards) const;
  std::shared_ptr<replica::Replica> Make(const storage::RecoveredShard& recovered, Random random,
                                         State state, MonotonicTime silent_since);

  const NodeOptions* const options_;
  const NodeServices* const services_;
  const env::PeerIdentity self_;
  const LoopSet* const loops_;
};

}  // namespace ringfort::node
