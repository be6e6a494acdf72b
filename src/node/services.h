// What a node is made of: its options, and the outside that is handed in.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "env/loop.h"
#include "env/transport.h"
#include "features/features.h"
#include "meta/meta_primary.h"
#include "node/liveness.h"
#include "node/log_compactor.h"
#include "node/shard_loop.h"
#include "replica/replica.h"
#include "ringfort/client.pb.h"
#include "storage/identity_store.h"
#include "storage/log_store.h"
#include "storage/shard_store.h"

namespace ringfort::node {

struct NodeOptions {
  replica::ReplicaOptions replica;
  /// For entries on their way to each other node.
  raft::NodeWindows::Limits node_window;
  LivenessOptions liveness;
  ShardLoopOptions shard_loop;
  LogCompactorOptions log_compactor;
  meta::MetaOptions meta;
  /// All snapshots that the node sends together; 0: no limit.
  std::uint64_t snapshot_bytes_per_second = std::uint64_t{64} << 20;
  /// And so many at a time.
  int snapshots_at_once = 2;
  /// HOST:PORT, at which others dial this node, for who has it elsewhere; empty: as the map says.
  std::string address;
  /// The newest feature level that this node takes part in: what its program knows, but in tests.
  FeatureLevel knows = features::kNewest;
  /// What its transport asks of peers.
  auth::Protection protection = auth::Protection::kNone;
  /// By the loops' clock. Since then no other process has used the data directory
  /// [lease.new-replica]. kForever: not known.
  MonotonicTime directory_locked_at = kForever;
};

struct NodeServices {
  /// At least one; the first is the control loop, on which the transport's events come.
  std::vector<env::Loop*> loops;
  /// For work that blocks: replica::Pool says which for what, and `pool` is for all else. None of
  /// them waits for another. `chunk_pool` and `shard_pool` have one thread each.
  env::Executor* pool;
  env::Executor* apply_pool;
  env::Executor* log_pool;
  env::Executor* chunk_pool;
  env::Executor* shard_pool;
  env::Executor* checksum_pool;
  env::Transport* transport;
  storage::LogStore* log;
  storage::ShardStore* shards;
  storage::IdentityStore* identity;
  /// For what operators read.
  env::WallClock* wall;
  /// The node must stop: nobody knows what its disk kept. Called on any thread, more than once
  /// perhaps.
  std::function<void(const Status&)> on_fatal;
  /// The cluster has removed this node, which its identity now says, too: the node is to stop, as
  /// politely as ever. Control loop, once.
  std::function<void()> on_removed;
  /// One line for the operator. Any thread.
  std::function<void(const std::string&)> log_line;
  /// 64 random bits that nobody can guess. Any thread.
  std::function<std::uint64_t()> draw_secret;
  /// Adds so many of the newest points of its load history; null: there is none. Any thread.
  std::function<void(std::size_t points, proto::NodeStatus*)> add_load_history = nullptr;
  /// Hears how long requests for shards take; null: nobody.
  replica::RequestTimesListener* times_listener = nullptr;
  /// More counters for the node's status. Any thread.
  std::function<std::vector<std::pair<std::string, std::uint64_t>>()> counters;
};

}  // namespace ringfort::node
