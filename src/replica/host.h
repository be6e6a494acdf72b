// What a replica asks of its node, by whom it asks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "env/loop.h"
#include "replica/awaited_replays.h"
#include "replica/request_times.h"
#include "replica/shard_clock.h"
#include "replica/write_backlog.h"
#include "ringfort/peer.pb.h"
#include "ringfort/status.h"
#include "storage/disk_room.h"
#include "storage/shard_store.h"

namespace ringfort::replica {

class Replica;

/// Where blocking work is done, so that none of it waits for another kind.
enum class Pool : std::uint8_t {
  /// What a request waits for.
  kRequests,
  /// What an apply waits for: never behind requests.
  kApplies,
  /// Reads of the log for a follower or a repair: never behind what waits for the store.
  kLog,
  /// A snapshot's chunks, whose other end gives up on who is silent for long.
  kChunks,
  /// What reads all files of a shard: minutes perhaps, and one at a time.
  kWholeShards,
  /// The checksums of a verify: they would fill any pool that they shared.
  kChecksums,
};

/// Its loop: when it runs, and who works for it.
class Scheduler {
 public:
  virtual ~Scheduler() = default;
  /// The clock, read now. Thread-safe.
  [[nodiscard]] virtual MonotonicTime Now() const = 0;
  /// Give this replica a turn soon; a tick at `when` at the latest.
  virtual void Wake(Replica* replica) = 0;
  virtual void WakeAt(Replica* replica, MonotonicTime when, MonotonicTime now) = 0;
  /// Runs `work` on that blocking pool, where askers take turns (env::Executor), and then `then` on
  /// the loop.
  virtual void RunInPool(Pool pool, const void* asker, env::Task work, env::Task then) = 0;
};

/// The other nodes, as heartbeats tell, and the way to them.
class Neighbours {
 public:
  virtual ~Neighbours() = default;
  /// Until when this node has promised that node, by heartbeat acknowledgements, not to elect
  /// another.
  [[nodiscard]] virtual MonotonicTime PromisedUntil(NodeId node) const = 0;
  /// Whether the node's process is known to be gone.
  [[nodiscard]] virtual bool IsDown(NodeId node) const = 0;
  /// Whether the node has stopped acknowledging heartbeats. When that ends, each replica gets a
  /// tick [liveness.unreachable].
  [[nodiscard]] virtual bool IsUnreachable(NodeId node) const = 0;
  /// Whether the node has said that it is about to stop.
  [[nodiscard]] virtual bool IsShuttingDown(NodeId node) const = 0;
  /// The room on the node's disks, as far as is known.
  [[nodiscard]] virtual storage::DiskRoom RoomOf(NodeId node) const = 0;
  /// The room on this node's own disk.
  [[nodiscard]] virtual storage::DiskRoom OwnRoom() const = 0;
  /// For how long none of this node's work in Pool::kApplies has ended, though several tasks wait.
  /// Zero until that is long. When it changes, each replica gets a tick [liveness.stalled-apply].
  [[nodiscard]] virtual Duration store_stalled_for() const = 0;
  /// What the nodes' clocks showed at `now`, a reading of Now().
  [[nodiscard]] virtual TimeOfDay ReadTimeOfDay(MonotonicTime now) const = 0;
  /// Sends a message that is no Raft message. Best effort.
  virtual bool Send(NodeId to, const proto::PeerMessage& message) = 0;
  virtual void SendToAll(const proto::PeerMessage& message) = 0;
};

/// What the cluster has agreed on.
class Agreed {
 public:
  virtual ~Agreed() = default;
  /// Nothing newer may be written to the shard's log. Thread-safe.
  [[nodiscard]] virtual FeatureLevel feature_level() const = 0;
  /// Whether the cluster map has the shard on that node, or on this one, or on its way there.
  [[nodiscard]] virtual bool IsPlacedOn(ShardId shard, NodeId node) const = 0;
  [[nodiscard]] virtual bool IsPlacedHere(ShardId shard) const = 0;
  /// Of how many nodes that is true.
  [[nodiscard]] virtual std::size_t CountPlaces(ShardId shard) const = 0;
};

/// What the node's replicas share: one does not take all.
class Shares {
 public:
  virtual ~Shares() = default;
  /// A turn among those who send snapshots, until it is let go of; null: there is none now, or not
  /// for who sends to a node that is not heard of.
  virtual std::shared_ptr<const void> TakeSnapshotSlot(NodeId to) = 0;
  /// Takes bytes from the node's budget for snapshots: how long to wait before they are sent.
  virtual Duration TakeSnapshotBytes(std::size_t bytes) = 0;
  /// The turn to be repaired, which one replica of a node has at a time, until it is let go of;
  /// null: another has it.
  virtual std::shared_ptr<const void> TakeRepairSlot() = 0;
  /// Thread-safe.
  [[nodiscard]] virtual const AwaitedReplays& awaited_replays() const = 0;
  /// Of the replicas of this loop.
  [[nodiscard]] virtual WriteBacklog& write_backlog() = 0;
  /// 64 random bits that nobody can guess. Thread-safe.
  virtual std::uint64_t DrawSecret() = 0;
};

/// Who keeps the node's replicas, and hears what becomes of them.
class Keeper {
 public:
  virtual ~Keeper() = default;
  /// The replica now leads in `term`, or no longer leads (none); or its members are others.
  virtual void OnLeads(ShardId shard, std::optional<Term> term) = 0;
  /// That node's replica of the shard is of another epoch than this one: one of the two is void.
  virtual void OnOtherEpoch(const Replica& replica, NodeId from, std::uint64_t epoch) = 0;
  /// The replica is to be destroyed: it is no member any more. Perhaps from within a call on it.
  virtual void OnRemoved(Replica* replica, const std::string& why) = 0;
  /// These data are no replica's any more; `readers` may still use them.
  virtual void DropData(storage::ShardStore::Name name,
                        std::weak_ptr<storage::ShardData> readers) = 0;
  /// As DropData, for damaged data that were repaired. The node may keep them for an operator.
  virtual void DropRepaired(storage::ShardStore::Name name,
                            std::weak_ptr<storage::ShardData> readers) = 0;
  /// The replica's data turned out to be damaged.
  virtual void OnDamaged(const Replica& replica) = 0;
  /// A line about the replica for who operates the node.
  virtual void Say(const Replica& replica, const std::string& line) = 0;
  /// Who wants to know how long requests take; null: nobody.
  [[nodiscard]] virtual RequestTimesListener* times_listener() { return nullptr; }
  /// Nobody knows what the disk kept: the node must stop.
  virtual void OnFatal(const Status& status) = 0;
};

/// All of them. Calls on the replica's loop, but for those that say otherwise.
class Host : public Scheduler, public Neighbours, public Agreed, public Shares, public Keeper {
 public:
  ~Host() override = default;
};

}  // namespace ringfort::replica
