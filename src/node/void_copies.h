// What is left of shards that were begun anew without it: copies that count for nothing, and are
// kept until an operator discards them, for they may hold what the new beginning lacks
// ([member.new-epoch]: nothing is destroyed on one peer's word).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "node/identity_keeper.h"
#include "node/shard_epochs.h"
#include "raft/recovery.h"
#include "replica/replica.h"
#include "ringfort/client.pb.h"
#include "storage/shard_store.h"

namespace ringfort::node {

/// A replica of an epoch that is over: no vote, no acknowledgement, no read.
struct VoidReplica {
  raft::Copy copy;
  storage::Generation generation;
  std::uint64_t data_bytes = 0;
  /// Who may still read its data.
  std::weak_ptr<storage::ShardData> readers;
  /// Since this start. What has failed once would fail again.
  bool cut_was_tried = false;
};

/// Of the control loop.
class VoidCopies {
 public:
  using Data = std::pair<storage::ShardStore::Name, std::weak_ptr<storage::ShardData>>;

  VoidCopies(IdentityKeeper* identity, const ShardEpochs* epochs)
      : identity_(identity), epochs_(epochs) {}

  /// Null: there is none of the shard.
  [[nodiscard]] const VoidReplica* Find(ShardId shard) const;
  [[nodiscard]] bool Has(ShardId shard) const { return replicas_.contains(shard); }
  [[nodiscard]] std::vector<ShardId> shards() const;
  void Add(ShardId shard, VoidReplica replica) {
    replicas_.insert_or_assign(shard, std::move(replica));
  }
  void NoteCutTried(ShardId shard) { replicas_.at(shard).cut_was_tried = true; }
  /// The shard has another epoch.
  void OnEpoch(ShardId shard);
  /// It is there. Its data are for who asks to drop.
  Data Take(ShardId shard);
  /// It runs again, or its data are kept under the list below.
  void Forget(ShardId shard) { replicas_.erase(shard); }

  /// The data that a copy had before its shard was begun anew from it: noted in the identity, which
  /// the caller saves.
  void KeepData(storage::ShardStore::Name name, const raft::Copy& copy,
                std::weak_ptr<storage::ShardData> readers);
  /// The same, to be dropped from now on.
  std::vector<Data> ForgetData(ShardId shard);

  void AddTo(proto::NodeStatus* status) const;

 private:
  IdentityKeeper* const identity_;
  const ShardEpochs* const epochs_;
  std::map<ShardId, VoidReplica> replicas_;
  /// Of the data that are kept (proto::Identity::kept), who may still read them.
  std::map<storage::ShardStore::Name, std::weak_ptr<storage::ShardData>> kept_readers_;
};

/// As it was when it was taken off its loop.
VoidReplica VoidOf(const replica::Replica& replica, const raft::Member& member,
                   std::uint64_t known_epoch);

}  // namespace ringfort::node
