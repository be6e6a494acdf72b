// The first snapshot of a replica that is to be made on this node. It comes in whole, and can be
// read, before anything else changes here: until then an older replica of the shard keeps all that
// it has [member.created-by-primary], and a begin that nothing follows costs nobody anything.
#pragma once

#include <functional>
#include <memory>

#include "base/ids.h"
#include "raft/types.h"
#include "replica/replica.h"
#include "replica/snapshot_receiver.h"
#include "ringfort/peer.pb.h"
#include "ringfort/status.h"
#include "storage/shard_store.h"

namespace ringfort::replica {

/// A snapshot that is here in whole, for a replica that is not.
struct Seed {
  ShardId shard;
  ReplicaId self;
  /// The primary that sent it.
  NodeId from;
  Term term;
  raft::LogBase base;
  storage::Generation generation;
};

/// Of one shard, on its loop, for the process's life: it never names two imports alike.
class Seeding {
 public:
  /// `on_whole` makes the replica, or drops the data, and calls OnMade. `store` and `host` outlive
  /// this.
  Seeding(const SnapshotTuning& tuning, ShardId shard, storage::ShardStore* store, Host* host,
          std::function<void(Seed)> on_whole);

  /// A part of a snapshot for a replica that is not here.
  void Receive(NodeId from, proto::SnapshotMessage message) {
    receiver_.Receive(from, std::move(message));
  }
  /// What became of the seed: the primary is told.
  void OnMade(const Status& status) { receiver_.OnInstalled(status); }
  void Tick() { receiver_.Tick(Term()); }
  /// It needs no Tick until the next Receive.
  [[nodiscard]] bool idle() const { return receiver_.idle(); }

 private:
  SnapshotReceiver::Services Services();
  RunInPool RunnerIn(Pool pool);
  void Open(const SnapshotReceiver::Offer& offer, storage::Generation generation);

  const ShardId shard_;
  storage::ShardStore* const store_;
  Host* const host_;
  const std::function<void(Seed)> on_whole_;
  const std::shared_ptr<const char> alive_ = std::make_shared<const char>();
  /// For whom the newest offer is.
  ReplicaId self_;
  storage::Generation last_generation_;
  SnapshotReceiver receiver_;
};

}  // namespace ringfort::replica
