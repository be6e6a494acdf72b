// The replicas of one event loop: gives them turns, and carries out what their turns want,
// together: one log write and one message per peer for all of them.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/stall_watch.h"
#include "base/time.h"
#include "env/loop.h"
#include "env/transport.h"
#include "node/group_commit.h"
#include "node/inbox.h"
#include "raft/message.h"
#include "replica/replica.h"
#include "replica/seeding.h"
#include "ringfort/peer.pb.h"
#include "storage/log_store.h"
#include "wire/raft_batch.h"

namespace ringfort::node {

/// Shards that a node leads, with the term; sorted by shard. Shared between threads, never changed.
using LedShards = std::vector<std::pair<ShardId, Term>>;
using LedShardsPtr = std::shared_ptr<const LedShards>;

/// What an acknowledgement said of the shards that a heartbeat listed.
struct Acknowledged {
  /// When the heartbeat was sent.
  MonotonicTime sent_at;
  LedShardsPtr led;
  /// Those that the follower does not follow in that term, with its own terms; sorted.
  LedShardsPtr named;
  /// Its replicas of these, 0 where it has none; in the same order.
  std::vector<ReplicaId> hosted;
};

struct ShardLoopOptions {
  /// A replica's tick may be so late: deadlines within one such step share a wake-up.
  Duration timer_slack = std::chrono::milliseconds(20);
  /// Between two looks at the disk and the peers, unless one of them becomes overdue before. Well
  /// below half of stall_max, from where a loop hangs.
  Duration watch_interval = std::chrono::milliseconds(100);
  /// A log write that takes longer than this makes the node lead nothing [liveness.stalled-disk].
  Duration stall_max = std::chrono::milliseconds(600);
  /// One message to a peer has at most so many bytes, or carries a single append.
  std::size_t message_bytes_max = std::size_t{4} << 20;
  /// While so many bytes of other nodes' entries wait for the log, large appends are not taken
  /// [log.follower-window]. As many may wait for the loops. Both are of the node.
  std::size_t unstored_bytes_max = std::size_t{256} << 20;
  /// A peer that is not heard of for so long wakes all shards: they have their own timers.
  Duration peer_unheard_max = std::chrono::milliseconds(500);
  /// ForEachInSlices visits so many replicas in a task, at least 1; more where it would else take
  /// longer than `walk_max`.
  std::size_t slice_replicas = 32;
  Duration walk_max = std::chrono::milliseconds(150);
  /// Followers apply for so long in a task, and longer while one has waited for `apply_wait_max`.
  Duration apply_slice = std::chrono::microseconds(100);
  Duration apply_wait_max = std::chrono::milliseconds(5);
};

/// What heartbeats tell is kept once for each peer, and given to a replica when it has something to
/// do: a shard at which nothing happens costs nothing [liveness.quiesce]. All functions are called
/// on the loop, but for those that say otherwise.
class ShardLoop final : public replica::Host {
 public:
  /// Of all of a node's loops together. Thread-safe.
  struct Totals {
    explicit Totals(std::size_t loops = 1) : loops(loops) {}

    const std::size_t loops;
    /// Tasks in replica::Pool::kApplies.
    std::atomic<std::uint64_t> applies_posted = 0;
    std::atomic<std::uint64_t> applies_done = 0;
    /// Of followers' entries that the log has been handed and has not stored yet.
    std::atomic<std::size_t> unstored_bytes = 0;
    /// Of what DeliverSoon has posted.
    std::atomic<std::size_t> undelivered_bytes = 0;
    replica::WriteBacklog::Total proposed;
  };

  struct Services {
    /// Of this node.
    NodeId self;
    env::Loop* loop;
    /// By replica::Pool.
    std::array<env::Executor*, 6> pools;
    env::Transport* transport;
    storage::LogStore* log;
    /// Called on the loop.
    std::function<void(ShardId, std::optional<Term>, std::vector<NodeId> peers)> on_leads;
    /// Thread-safe.
    std::function<MonotonicTime(NodeId)> promised_until;
    /// A line for who operates the node. Thread-safe.
    std::function<void(ShardId, const std::string&)> say;
    /// A replica that is a member no more, and was taken off the loop.
    std::function<void(std::shared_ptr<replica::Replica>, const std::string& why)> on_removed;
    std::function<void(storage::ShardStore::Name, std::weak_ptr<storage::ShardData>)> drop_data;
    /// Thread-safe.
    std::function<std::shared_ptr<const void>(NodeId to)> take_snapshot_slot;
    /// Thread-safe.
    std::function<Duration(std::size_t bytes)> take_snapshot_bytes;
    std::function<void(const proto::PeerMessage&)> send_to_all;
    /// Thread-safe.
    std::function<storage::DiskRoom(NodeId)> room_of;
    /// Thread-safe.
    std::function<FeatureLevel()> feature_level;
    std::function<void(const Status&)> on_fatal;
    /// Thread-safe.
    std::function<void(ShardId)> on_damaged = nullptr;
    /// Thread-safe.
    std::function<std::shared_ptr<const void>()> take_repair_slot = nullptr;
    /// As drop_data, for what was damaged and is repaired.
    std::function<void(storage::ShardStore::Name, std::weak_ptr<storage::ShardData>)>
        drop_repaired = nullptr;
    /// That node's replica of the shard is of the first epoch, the one here of the second.
    std::function<void(ShardId, NodeId from, std::uint64_t theirs, std::uint64_t own)>
        on_other_epoch = [](ShardId, NodeId, std::uint64_t, std::uint64_t) {};
    /// See replica::Host. Thread-safe.
    std::function<std::uint64_t()> draw_secret = nullptr;
    replica::AwaitedReplays awaited_replays = {};
    /// Thread-safe.
    std::function<bool(NodeId)> is_shutting_down = [](NodeId) { return false; };
    /// Where it is above stall_max, primaries stay for so long [liveness.common-stall].
    /// Thread-safe.
    std::function<Duration()> stall_limit = [] { return Duration(0); };
    std::shared_ptr<Totals> totals = std::make_shared<Totals>();
    /// store_stalled_for() has left zero, or has come back to it.
    std::function<void(bool stalled)> on_store_stall = [](bool) {};
    /// Whether the cluster map has the shard on that node, or on its way there. Thread-safe.
    std::function<bool(ShardId, NodeId)> is_placed_on = [](ShardId, NodeId) { return true; };
    std::function<std::size_t(ShardId)> count_places = [](ShardId) { return SIZE_MAX; };
    /// Thread-safe.
    std::function<replica::TimeOfDay(MonotonicTime now)> time_of_day = [](MonotonicTime) {
      return replica::TimeOfDay();
    };
    /// Null: nobody wants to know.
    replica::RequestTimesListener* times_listener = nullptr;
    /// For a shard's first snapshot on this node.
    std::function<std::unique_ptr<replica::Seeding>(ShardId, replica::Host*)> make_seeding =
        nullptr;
  };

  ShardLoop(ShardLoopOptions options, Services services);

  [[nodiscard]] env::Loop* loop() { return services_.loop; }
  /// For what heartbeats tell. It is read at each look at the peers, and before a replica is
  /// refreshed. Thread-safe.
  [[nodiscard]] Inbox& inbox() { return inbox_; }
  /// Whether the loop has not turned for long. Thread-safe.
  [[nodiscard]] bool Hangs(MonotonicTime now) const;
  /// Whether all its replicas are quiesced. Thread-safe.
  [[nodiscard]] bool is_idle() const { return active_ == 0; }

  /// Grows whenever a replica is ticked, asked for, added or removed. Thread-safe.
  [[nodiscard]] std::uint64_t activity() const { return activity_.load(std::memory_order_relaxed); }

  /// Begins to look at the disk and the peers.
  void Start();
  void Add(std::shared_ptr<replica::Replica> replica);
  /// Takes the replica off the loop and ends it; what is under way for it still holds it.
  std::shared_ptr<replica::Replica> Remove(ShardId shard);
  /// With all that heartbeats told up to now. Null: there is none.
  [[nodiscard]] replica::Replica* Find(ShardId shard);
  void ForEach(const std::function<void(replica::Replica&)>& visit);
  /// The same with other tasks in between (decision 0054); then `done`, perhaps inside the call.
  /// Each shard is visited at most once. A replica that comes or goes meanwhile may be left out.
  void ForEachInSlices(std::function<void(replica::Replica&)> visit, env::Task done);
  /// Gives a turn now to all who have asked for one. Not during a turn.
  void RunReadyPass();

  void Deliver(const env::PeerIdentity& from, std::vector<wire::ShardMessage> messages);
  /// The same from another loop. They are lost while too much waits [log.follower-window].
  void DeliverSoon(const env::PeerIdentity& from, std::vector<wire::ShardMessage> messages);
  /// A part of a snapshot for a replica that is not here, and may be made.
  void Seed(NodeId from, proto::SnapshotMessage message);
  /// What became of the replica that was to be made of such a snapshot.
  void OnSeeded(ShardId shard, const Status& status);
  /// A heartbeat of `from` came `at` that time and listed `led`; `named` are those among them that
  /// were named in the answer. Looks at no replica.
  void OnHeartbeat(NodeId from, MonotonicTime at, LedShardsPtr led, LedShardsPtr named);
  /// `from` led these in those terms and no longer lists them.
  void OnUnlisted(NodeId from, const LedShards& unlisted);
  /// Looks at no replica but those that it names.
  void OnAcknowledged(const env::PeerIdentity& from, MonotonicTime at, Acknowledged acknowledged);
  void OnNodeDown(NodeId node);
  void OnNodeConnected(NodeId node);
  /// Connection `dial` carries from now on what is sent to the node: replicas hear that the link is
  /// another before they can send on it.
  void OnLinked(NodeId node, env::DialNumber dial);
  /// Whether the node acknowledges heartbeats.
  [[nodiscard]] bool IsHeard(NodeId node);
  /// How many replicas there are.
  [[nodiscard]] std::size_t size() const;
  /// How many replicas have no deadline.
  [[nodiscard]] std::size_t quiesced() const { return slots_.size() - active_; }
  /// How much went together, since the start. Thread-safe.
  struct Batching {
    /// Turns of the loop in which its replicas had work.
    std::atomic<std::uint64_t> ready_passes{0};
    /// Calls of LogStore::Append.
    std::atomic<std::uint64_t> log_writes{0};
    /// Raft's messages, and the messages to peers that carried them.
    std::atomic<std::uint64_t> raft_messages{0};
    std::atomic<std::uint64_t> raft_batches{0};
    /// The entries in them.
    std::atomic<std::uint64_t> sent_entries{0};
    /// Messages from peers that DeliverSoon has dropped.
    std::atomic<std::uint64_t> dropped_messages{0};
  };
  [[nodiscard]] const Batching& batching() const { return batching_; }
  /// Answers everything that waits: the node stops.
  void Stop();

  // replica::Host
  [[nodiscard]] MonotonicTime Now() const override { return services_.loop->Now(); }
  void Wake(replica::Replica* replica) override;
  void WakeAt(replica::Replica* replica, MonotonicTime when, MonotonicTime now) override;
  void RunInPool(replica::Pool pool, const void* asker, env::Task work, env::Task then) override;
  [[nodiscard]] MonotonicTime PromisedUntil(NodeId node) const override {
    return services_.promised_until(node);
  }
  [[nodiscard]] bool IsDown(NodeId node) const override { return down_.contains(node); }
  [[nodiscard]] bool IsUnreachable(NodeId node) const override;
  [[nodiscard]] bool IsShuttingDown(NodeId node) const override {
    return services_.is_shutting_down(node);
  }
  [[nodiscard]] storage::DiskRoom RoomOf(NodeId node) const override {
    return services_.room_of(node);
  }
  [[nodiscard]] storage::DiskRoom OwnRoom() const override {
    return services_.room_of(services_.self);
  }
  [[nodiscard]] Duration store_stalled_for() const override { return store_stalled_for_; }
  [[nodiscard]] replica::TimeOfDay ReadTimeOfDay(MonotonicTime now) const override {
    return services_.time_of_day(now);
  }
  [[nodiscard]] bool IsPlacedOn(ShardId shard, NodeId node) const override {
    return services_.is_placed_on(shard, node);
  }
  [[nodiscard]] bool IsPlacedHere(ShardId shard) const override {
    return services_.is_placed_on(shard, services_.self);
  }
  [[nodiscard]] std::size_t CountPlaces(ShardId shard) const override {
    return services_.count_places(shard);
  }
  void OnLeads(ShardId shard, std::optional<Term> term) override;
  void OnOtherEpoch(const replica::Replica& replica, NodeId from, std::uint64_t epoch) override {
    services_.on_other_epoch(replica.shard(), from, epoch, replica.raft().epoch());
  }
  bool Send(NodeId to, const proto::PeerMessage& message) override;
  void SendToAll(const proto::PeerMessage& message) override { services_.send_to_all(message); }
  [[nodiscard]] FeatureLevel feature_level() const override { return services_.feature_level(); }
  std::uint64_t DrawSecret() override { return services_.draw_secret(); }
  void Say(const replica::Replica& replica, const std::string& line) override {
    services_.say(replica.shard(), line);
  }
  [[nodiscard]] replica::RequestTimesListener* times_listener() override {
    return services_.times_listener;
  }
  void OnRemoved(replica::Replica* replica, const std::string& why) override;
  void DropData(storage::ShardStore::Name name,
                std::weak_ptr<storage::ShardData> readers) override {
    services_.drop_data(name, std::move(readers));
  }
  void OnDamaged(const replica::Replica& replica) override {
    services_.on_damaged(replica.shard());
  }
  std::shared_ptr<const void> TakeRepairSlot() override { return services_.take_repair_slot(); }
  [[nodiscard]] const replica::AwaitedReplays& awaited_replays() const override {
    return services_.awaited_replays;
  }
  [[nodiscard]] replica::WriteBacklog& write_backlog() override { return write_backlog_; }
  void DropRepaired(storage::ShardStore::Name name,
                    std::weak_ptr<storage::ShardData> readers) override {
    services_.drop_repaired(name, std::move(readers));
  }
  std::shared_ptr<const void> TakeSnapshotSlot(NodeId to) override;
  Duration TakeSnapshotBytes(std::size_t bytes) override {
    return services_.take_snapshot_bytes(bytes);
  }
  void OnFatal(const Status& status) override { services_.on_fatal(status); }

 private:
  /// Whether these lists count for a shard in that term: kept, for they seldom change.
  struct Given {
    LedShardsPtr led;
    LedShardsPtr named;
    Term term;
    bool counts = false;
  };
  /// Why a replica gets its next tick.
  enum class Timer : std::uint8_t {
    kQuiesced,    ///< It gets none.
    kDeadline,    ///< It has named the time.
    kAfterEvent,  ///< Something has happened since: it is asked again after the next step.
  };
  struct Slot {
    /// Null once removed; the slot stays, for timers may still name it.
    std::shared_ptr<replica::Replica> replica;
    /// It is in awake_.
    bool awake = false;
    Timer timer = Timer::kQuiesced;
    /// Its place in due_.
    MonotonicTime tick_at = kForever;
    /// The earliest timer without slack that is set for it.
    MonotonicTime wake_at = kForever;
    /// `heard_` when it was last refreshed as a primary, and in another role. Nothing older is
    /// given to it: its times would go back.
    std::uint64_t promises_heard = 0;
    std::uint64_t heartbeats_heard = 0;
    /// Of its followers' nodes, and of its primary's.
    std::map<NodeId, Given> promises;
    Given heartbeats;
    /// Of the last append that the log had no room for; 0 once it has room.
    Term append_dropped_in = {};
  };
  struct Peer {
    env::PeerIdentity identity;
    /// `heard_` with its newest acknowledgement, and with its newest heartbeat.
    std::uint64_t acknowledged_as = 0;
    std::uint64_t heartbeat_as = 0;
    Acknowledged acknowledged;
    MonotonicTime acknowledged_at = kNever;
    LedShardsPtr led;
    LedShardsPtr named;
    MonotonicTime heartbeat_at = kNever;
    /// The newest connection to it that the replicas know of.
    env::DialNumber dial;
    /// Each is set by a look, which wakes everybody then, and cleared when the peer is heard.
    bool is_heartbeat_overdue = false;
    /// Shards may have quiesced without it: its next acknowledgement wakes everybody, too.
    bool is_unreachable = false;
    /// Of the pass that is being sent; kept for its memory.
    std::vector<wire::ShardMessage> batch;
    std::size_t batch_bytes = 0;
  };
  /// A ForEachInSlices that is under way.
  struct Walk {
    std::function<void(replica::Replica&)> visit;
    env::Task done;
    MonotonicTime began;
    /// In slots_.
    std::size_t next = 0;
  };

  void VisitSlice(Walk walk);
  /// Of slots_[begin, end).
  void Visit(std::size_t begin, std::size_t end,
             const std::function<void(replica::Replica&)>& visit);
  /// Null: the shard has no replica here.
  Slot* SlotOf(ShardId shard);
  /// Null when it was removed.
  Slot* SlotOf(const replica::Replica& replica);
  void NoteActivity() { activity_.store(activity() + 1, std::memory_order_relaxed); }
  void Activate(Slot* slot);
  void ActivateAll();
  /// Gives the replica what heartbeats told since it was last given it.
  void Refresh(Slot* slot);
  static bool Counts(Given* given, const LedShardsPtr& led, const LedShardsPtr& named,
                     ShardId shard, Term term);
  void HandOverWhenFull(MonotonicTime now);
  /// Returns when the next peer becomes overdue, if nothing is heard of it.
  MonotonicTime LookAtPeers(MonotonicTime now);
  /// Whether the node's heartbeats, or its acknowledgements, come.
  [[nodiscard]] bool Hears(NodeId node, MonotonicTime Peer::* heard_at, MonotonicTime now) const;
  /// Whether the newest heartbeats of its primary's node name the follower's shard in its term.
  [[nodiscard]] bool IsListed(const replica::Replica& follower) const;
  /// Whether the replica needs no tick.
  [[nodiscard]] bool CanQuiesce(const replica::Replica& replica, MonotonicTime now) const;
  [[nodiscard]] bool IsOverdue(MonotonicTime heard_at, MonotonicTime now) const {
    return heard_at != kNever && now - heard_at > options_.peer_unheard_max;
  }
  void Watch();
  /// Returns when the log write that is under way will have taken too long.
  MonotonicTime StepDownWhenStalled(MonotonicTime now);
  void LookAtStore(MonotonicTime now);
  /// Unless it gets a tick before.
  void TickAfter(Slot* slot, MonotonicTime deadline);
  void TickDue(MonotonicTime when);
  void Tick(Slot* slot, MonotonicTime now);
  void PostReadyPass();
  void PostApplies();
  void ApplySlice();
  void StoreSoon();
  void Store();
  void SendMessages();
  bool SendBytes(NodeId to, ByteRope message);
  /// False: it is dropped. It may be cut short.
  bool PassesWindow(Slot* slot, raft::Message* message) const;

  const ShardLoopOptions options_;
  const Services services_;
  Inbox inbox_;
  replica::WriteBacklog write_backlog_;
  /// In the order in which their shards first came, never by address: equal events give equal runs.
  std::deque<Slot> slots_;
  /// By shard id; null where there never was a replica.
  std::vector<Slot*> slot_of_;
  /// Who gets a turn next, in the order in which they asked.
  std::vector<Slot*> awake_;
  /// Who gets a tick when. Each time has a timer; a slot counts only under its tick_at.
  std::map<MonotonicTime, std::vector<Slot*>> due_;
  /// How many slots are not quiesced.
  std::atomic<std::size_t> active_ = 0;
  std::map<NodeId, Peer> peers_;
  /// Of the shards for which a replica was ever made here.
  std::map<ShardId, std::unique_ptr<replica::Seeding>> seedings_;
  /// Those of them that may have a transfer in hand.
  std::map<ShardId, replica::Seeding*> receiving_;
  std::set<NodeId> down_;
  MonotonicTime handed_over_at_ = kNever;
  StallWatch<std::uint64_t> store_watch_;
  Duration store_stalled_for_{0};
  /// Grows with each heartbeat and each acknowledgement.
  std::uint64_t heard_ = 1;
  /// Between passes: the updates that wait for Store, the messages that a sync has set free, and
  /// the followers that wait to apply.
  replica::Effects effects_;
  GroupCommit group_commit_;
  /// This loop's part of that total.
  std::atomic<std::size_t> undelivered_bytes_ = 0;
  Batching batching_;
  bool store_posted_ = false;
  bool pass_posted_ = false;
  bool applies_posted_ = false;
  bool stopped_ = false;
  const MonotonicTime made_at_;
  std::atomic<MonotonicTime> turned_at_;
  std::atomic<std::uint64_t> activity_ = 0;
};

}  // namespace ringfort::node
