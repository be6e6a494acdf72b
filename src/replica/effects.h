// What the turns of replicas leave for their host to carry out together.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "raft/raft.h"
#include "storage/log_store.h"

namespace ringfort::replica {

class Replica;

/// What replicas want done, gathered over a turn.
struct Effects {
  struct Outgoing {
    NodeId to;
    ShardId shard;
    raft::Message message;
  };
  std::vector<Outgoing> messages;
  std::vector<storage::LogUpdate> updates;
  /// Whom to tell by OnStored once `updates` are synced.
  struct Stored {
    std::shared_ptr<Replica> replica;
    std::uint64_t persist_id;
  };
  std::vector<Stored> stored;
  /// Followers that wait for a call of ApplyBatch, the oldest first [log.apply-later].
  struct QueuedApply {
    ShardId shard;
    MonotonicTime since;
  };
  std::vector<QueuedApply> applies;
};

}  // namespace ringfort::replica
