// Heartbeats between pairs of nodes: one small message carries the liveness of all shards that the
// sender leads, and its acknowledgement the promises that leases rest on [liveness.report],
// [lease.sent-not-received].
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "env/loop.h"
#include "env/transport.h"
#include "node/cluster_clock.h"
#include "node/inbox.h"
#include "node/shard_loop.h"
#include "node/stall_limit.h"
#include "replica/liveness_cell.h"
#include "ringfort/peer.pb.h"
#include "storage/disk_room.h"

namespace ringfort::node {

/// Of every node: an election timeout has at least so many leases, and a lease so many beats.
inline constexpr std::uint32_t kLeasesOfATimeout = 3;
inline constexpr std::uint32_t kBeatsOfALease = 3;
inline constexpr std::chrono::milliseconds kLeaseMin{20};

struct LivenessOptions {
  Duration interval = std::chrono::milliseconds(50);
  /// What this node promises and asks to be promised.
  Duration lease = std::chrono::milliseconds(200);
  /// The longest promise that any node of the cluster may ask for.
  Duration longest_promise = std::chrono::milliseconds(200);
};

/// Lives on the control loop; what other threads may call says so.
class Liveness {
 public:
  struct Services {
    env::Loop* control;
    env::Transport* transport;
    /// Outlives this.
    const replica::LivenessCells* cells;
    /// shard -> its loop: shard modulo their number.
    std::vector<ShardLoop*> loops;
    storage::LogStore* log;
    /// How long a log write may take before this node answers for nothing, at least.
    Duration stall_max;
    /// The room on this node's disks.
    std::function<storage::DiskRoom()> own_room;
    /// Counts what a peer said that cannot be true.
    std::function<void(NodeId from, const std::string& what)> refuse = [](NodeId,
                                                                          const std::string&) {};
    /// Outlives this.
    const env::WallClock* wall = nullptr;
  };

  Liveness(LivenessOptions options, NodeId self, BootNumber boot, Services services);

  /// Those with whom heartbeats are exchanged.
  void SetPeers(const std::vector<NodeId>& peers);

  /// Begins to send.
  void Start();
  void Stop();
  /// Something happens: what peers say is heard at once again [liveness.polled]. Cheap.
  void EndPolling();

  /// A shard of this node has a new role. Any thread.
  void SetLeads(ShardId shard, std::optional<Term> term, std::vector<NodeId> peers);
  /// Until when this node has promised `node` not to elect another. Any thread.
  [[nodiscard]] MonotonicTime PromisedUntil(NodeId node) const;
  /// When the node last acknowledged a heartbeat; kNever: not yet. Any thread.
  [[nodiscard]] MonotonicTime AcknowledgedAt(NodeId node) const;
  /// Between two heartbeats. Any thread.
  [[nodiscard]] Duration interval() const { return options_.interval; }
  /// From a heartbeat to its answer, as a mean of late; zero: not yet known. Any thread.
  [[nodiscard]] Duration RoundTripTo(NodeId node) const;
  /// The room on that node's disks, as it said last. Any thread.
  [[nodiscard]] storage::DiskRoom RoomOf(NodeId node) const;
  /// That node has waited long for a sync of its log, as it said last. Any thread.
  [[nodiscard]] bool IsLogHanging(NodeId node) const;
  /// How long a log write may take as things are. Any thread.
  [[nodiscard]] Duration stall_limit() const { return stall_limit_.get(); }

  void OnConnected(const env::PeerIdentity& peer);
  void OnProcessDown(const env::PeerIdentity& gone);
  void OnHeartbeat(const env::PeerIdentity& from, const proto::Heartbeat& heartbeat);
  void OnAck(const env::PeerIdentity& from, const proto::HeartbeatAck& ack);
  /// Whether that process is known to be gone: what it still had on its way is not heard.
  [[nodiscard]] bool IsDown(const env::PeerIdentity& peer) const;
  /// How many peers are connected, by their last signs.
  [[nodiscard]] std::vector<NodeId> ConnectedPeers() const;
  /// Who has acknowledged no heartbeat for so long.
  [[nodiscard]] std::vector<NodeId> UnheardPeers(Duration time, MonotonicTime now) const;
  /// The node is about to stop: nobody should hand it a role.
  void Leave();
  /// Any thread.
  [[nodiscard]] const ClusterClock& clock() const { return clock_; }
  /// Whether the peer said that it is about to stop. Any thread.
  [[nodiscard]] bool IsShuttingDown(NodeId node) const;

 private:
  using List = LedShardsPtr;

  struct Sent {
    std::uint64_t sequence;
    MonotonicTime at;
    List list;
    /// Its answer may wait, and so tells no round trip.
    bool lets_hold;
  };

  struct Peer {
    explicit Peer(NodeId id) : node(id) {}
    const NodeId node;
    /// It is among those that SetPeers named last.
    bool linked = true;
    /// Nanoseconds on the monotonic clock. Written on the control loop before the marks are read.
    std::atomic<std::int64_t> promised_until_ns{Duration::min().count()};
    /// The same clock.
    std::atomic<std::int64_t> acknowledged_at_ns{Duration::min().count()};
    std::atomic<std::int64_t> round_trip_ns{0};
    /// It said that it is about to stop.
    std::atomic<bool> shutting_down{false};
    bool connected = false;
    std::atomic<storage::DiskRoom> room{storage::DiskRoom::kEnough};
    std::atomic<bool> log_hangs{false};
    /// The newest process that is gone. Boots of another directory are no measure.
    env::PeerIdentity gone;

    // What it leads.
    /// By its newest connection; empty if that came up before this node ran.
    Incarnation their_incarnation;
    /// Whose list, boot and version these are.
    Incarnation listed_by;
    BootNumber their_boot;
    std::uint64_t their_version = 0;
    /// What it asks to be promised, which tells how long it waits for a heartbeat.
    Duration their_lease = Duration::max();
    List their_list = std::make_shared<LedShards>();
    /// The list of which every shard was followed, and LivenessCells::changes() before that look.
    std::pair<List, std::uint64_t> all_followed;
    /// The answer to its newest heartbeat, while it waits for ours, and since when.
    std::optional<proto::HeartbeatAck> held_ack;
    MonotonicTime held_at = kNever;
    /// Its newest heartbeat lets the answer wait for an interval of ours.
    bool lets_hold = false;
    /// What is heard of it may have waited unread since then; kForever: nothing waits.
    MonotonicTime polled_at = kForever;

    // What it knows of what we lead.
    std::uint64_t version = 1;
    List list = std::make_shared<LedShards>();
    std::uint64_t acknowledged_version = 0;
    std::uint64_t sequence = 0;
    /// Not acknowledged yet, oldest first; bounded.
    std::deque<Sent> sent;
    /// How many beats were sent since it last acknowledged one, or its link came up.
    int unanswered_beats = 0;
  };

  /// Never changed once it is published.
  using PeerTable = std::map<NodeId, std::shared_ptr<Peer>>;

  /// Whether a replica of the shard may be in that term, by what is known here.
  [[nodiscard]] bool IsCredibleTerm(ShardId shard, Term term) const;
  /// Null: no such peer was ever named. Any thread.
  [[nodiscard]] Peer* Find(NodeId node) const;
  [[nodiscard]] const PeerTable& peers() const { return *table_.load(std::memory_order_acquire); }
  void Beat();
  /// Hears what has waited for this beat, and decides what may wait for the next one.
  void PollPeers();
  /// Has the link to the peer dialed anew when it answers nothing.
  void DoubtLink(Peer* peer);
  void SendSoon();
  void SendAll();
  void SendTo(Peer* peer, std::uint64_t wall_us);
  /// Whether the leases here can do with acknowledgements that come an interval later.
  [[nodiscard]] bool CanWaitFor(const Peer& peer, MonotonicTime now) const;
  /// When a message that is heard now has arrived at the earliest, unless this node stood still.
  [[nodiscard]] MonotonicTime EarliestArrival(const Peer& peer, MonotonicTime now) const;
  void SendAck(NodeId to, const proto::HeartbeatAck& ack) const;
  void SendHeldAck(Peer* peer);
  void RebuildLists(MonotonicTime now);
  [[nodiscard]] std::vector<bool> HangingLoops(MonotonicTime now) const;
  [[nodiscard]] bool DiskStalled() const { return services_.log->stalled_for() > stall_limit(); }
  [[nodiscard]] std::size_t LoopOf(ShardId shard) const {
    return shard.value() % services_.loops.size();
  }
  /// Those of the peer's list that are not followed, which are also named in `ack`.
  List NameNotFollowed(Peer* peer, MonotonicTime now, proto::HeartbeatAck* ack) const;
  void TakeList(Peer* peer, const env::PeerIdentity& from, const proto::Heartbeat& heartbeat);
  /// Runs `call(ShardLoop&)` on every shard loop, to whose inbox it comes by `deliver`.
  template <typename Call>
  void OnLoops(const Call& call, void (Inbox::*deliver)(env::Task) = &Inbox::Post) {
    for (ShardLoop* loop : services_.loops) {
      (loop->inbox().*deliver)([loop, call] { call(*loop); });
    }
  }
  /// The empty list. One object, so that "nobody again" is seen without a look inside.
  static const List& Nobody();
  /// For a field of a heartbeat or its answer.
  template <typename Unit>
  static std::uint32_t CountOf(Duration duration) {
    return static_cast<std::uint32_t>(std::chrono::duration_cast<Unit>(duration).count());
  }

  const LivenessOptions options_;
  const NodeId self_;
  const BootNumber boot_;
  const Services services_;
  ClusterClock clock_;
  StallLimit stall_limit_{services_.stall_max};
  /// The newest of tables_. The ones before stay, for whoever still reads them: nodes join seldom.
  std::atomic<const PeerTable*> table_;
  std::vector<std::unique_ptr<const PeerTable>> tables_;
  struct Led {
    Term term;
    /// Sorted.
    std::vector<NodeId> peers;

    bool operator==(const Led&) const = default;
  };
  std::map<ShardId, Led> leads_;
  /// The next by options_.interval; a peer may need others before it.
  MonotonicTime own_beat_at_ = kNever;
  /// Of all loops together, at the last beat.
  std::uint64_t activity_ = 0;
  /// What some peer says may wait for the next beat.
  bool is_polling_ = false;
  bool lists_stale_ = false;
  bool send_posted_ = false;
  bool stopped_ = false;
  bool shutting_down_ = false;
  /// What the lists leave out: shards of hanging loops, or all where the disk is stalled.
  std::vector<bool> left_out_;
};

}  // namespace ringfort::node
