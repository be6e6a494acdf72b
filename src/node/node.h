// A storage node without its outside (sockets, disks, clocks), which is handed in as services. It
// puts its parts together and says who hears what:
//
//   bootstrap_  how the cluster began
//   map_        the cluster map, and whom to dial
//   liveness_   heartbeats between nodes
//   replicas_   this node's copies, on their loops
//   meta_       the meta group: reports, orders
//   recovery_   shards that are begun anew
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "auth/identity.h"
#include "auth/rights.h"
#include "base/ids.h"
#include "base/random.h"
#include "env/transport.h"
#include "node/audit.h"
#include "node/bootstrap.h"
#include "node/graceful_shutdown.h"
#include "node/identity_keeper.h"
#include "node/incoming.h"
#include "node/liveness.h"
#include "node/log_compactor.h"
#include "node/log_trim.h"
#include "node/map_link.h"
#include "node/meta_contact.h"
#include "node/own_disk.h"
#include "node/peer_book.h"
#include "node/refusals.h"
#include "node/replicas.h"
#include "node/role_news.h"
#include "node/seen_lives.h"
#include "node/services.h"
#include "node/shard_recovery.h"
#include "node/status_queue.h"
#include "node/waiting_for.h"
#include "replica/replica.h"
#include "ring/cluster_config.h"
#include "ringfort/client.pb.h"
#include "ringfort/disk.pb.h"
#include "storage/disk_room.h"

namespace ringfort::node {

/// Destroyed after its loops and its pools have stopped.
class Node final : public env::TransportEvents, private MapLink::Owner, private Replicas::Owner {
 public:
  /// `identity` is what the data directory holds, with this start's boot number already stored.
  Node(NodeOptions options, ring::ClusterConfig config, proto::Identity identity,
       NodeServices services);
  ~Node() override;

  /// Connects to the configured nodes and, with a creation record, begins to serve. Once, any
  /// thread.
  void Start();
  /// Answers what waits with kNotPrimary and starts nothing new. `done` is called on the control
  /// loop, with what CutLogAtStop takes.
  using OnStopped = std::function<void(std::vector<LogCut>)>;
  void Stop(OnStopped done);
  /// Hands every primary to another node and waits until no shard needs this node for its majority
  /// [shutdown.hand-over], but not longer than `timeout`, and not for nodes that leave too. `done`
  /// is called on the control loop, before anything stops. Once, any thread.
  void Leave(Duration timeout, std::function<void()> done);

  /// The room on this node's disks: what it refuses, and tells the others, follows from it.
  /// `spare_bytes` is what new copies may take; none: all that is free. Thread-safe.
  void SetRoom(storage::DiskRoom room, std::uint64_t free_bytes, std::uint64_t reserve_bytes = 0,
               std::optional<std::uint64_t> spare_bytes = std::nullopt);

  /// What this node says of itself. Thread-safe.
  [[nodiscard]] env::PeerIdentity self() const { return self_; }
  [[nodiscard]] const std::string& cluster_name() const { return config_.cluster_name; }
  /// Empty before the cluster was created.
  [[nodiscard]] ClusterId cluster_id() const;
  [[nodiscard]] bool has_record() const { return map() != nullptr; }
  /// The newest that this node has heard of; null before the cluster was created.
  [[nodiscard]] MapHolder::Map map() const { return map_.Get(); }
  /// A peer has refused this node's directory as an old copy: it takes part in nothing.
  [[nodiscard]] bool is_old_copy() const { return old_copy_.load(); }

  using Reply = replica::Reply;
  /// Whether somebody may do that here, as auth::Check. Any thread.
  [[nodiscard]] Status Check(const auth::Identity& who, auth::Right right) const;
  /// Whether what Check goes by is new enough for an order, as CheckGrantsAreFresh. Any thread.
  [[nodiscard]] Status CheckFresh(const auth::Identity* who) const;
  /// Somebody was refused before he came here: for the cluster's events. `why` names him, and holds
  /// no text of his own. Any thread.
  void NoteDenial(const Status& why) { denials_.Note(why.message(), Now()); }
  /// The same of a token that was taken: for whom it is, and who minted it.
  void NoteToken(const std::string& what) { tokens_.Note(what, Now()); }
  /// Client requests, in a batch as they came. Any thread.
  void Handle(std::vector<Incoming> batch);
  void HandlePoints(const std::shared_ptr<IncomingPoints>& batch);

  // env::TransportEvents
  void OnConnected(const env::PeerIdentity& peer, bool has_record) override;
  void OnLinked(const env::PeerIdentity& peer, env::Lane lane, env::DialNumber dial) override;
  void OnMessage(const env::PeerIdentity& from, env::Lane lane, std::string_view message) override;
  void OnProcessDown(const env::PeerIdentity& gone) override;
  void OnOldCopy(NodeId by, const std::string& why) override;

 private:
  void OnControl(env::Task task) { services_.loops.front()->Post(std::move(task)); }
  [[nodiscard]] MonotonicTime Now() const { return services_.loops.front()->Now(); }

  // MapLink::Owner
  void OnMap(const ring::ClusterMap& map) override;
  void OnLevel() override;
  void OnPeers(const PeerBook::Links& links) override;
  void OnAddress(const env::PeerIdentity& peer, const std::string& address) override;
  [[nodiscard]] bool LeadsMetaGroup() const override { return meta_ != nullptr && meta_->leads(); }
  bool Believes(NodeId from, ShardId shard, std::uint64_t epoch) override {
    return replicas_.Believes(from, shard, epoch);
  }

  // Replicas::Owner
  void OnLeads(ShardId shard, std::optional<Term> term, std::vector<NodeId> peers) override;
  [[nodiscard]] MonotonicTime PromisedUntil(NodeId node) const override {
    return liveness_->PromisedUntil(node);
  }
  [[nodiscard]] replica::TimeOfDay ReadTimeOfDay(MonotonicTime now) const override {
    return liveness_->clock().Read(now);
  }
  [[nodiscard]] bool IsShuttingDown(NodeId node) const override {
    return liveness_->IsShuttingDown(node);
  }
  [[nodiscard]] Duration stall_limit() const override { return liveness_->stall_limit(); }
  [[nodiscard]] storage::DiskRoom RoomOf(NodeId node) const override {
    return node == self_.node ? disk_.room() : liveness_->RoomOf(node);
  }
  [[nodiscard]] bool IsLogHanging(NodeId peer) const override {
    return liveness_->IsLogHanging(peer);
  }

  // begin.cc: from a stored record to running replicas.
  void Begin(const proto::BootstrapRecord& record);
  void MakeParts();
  void Run();
  // old_copy.cc: the replicas are loaded; they run once the peers have seen this start.
  void AwaitIntroductions();
  void RunOnceIntroduced();
  void EndReplicas(OnStopped done);

  // messages.cc: what peers say.
  /// Whether what this process says counts: its start is stored here. Otherwise the message is held
  /// until it is, or dropped where a later one was heard.
  bool CountsNow(const env::PeerIdentity& from, env::Lane lane, std::string_view bytes);
  /// Begins to store the starts of these peers, where they are not.
  void StoreStarts(const std::vector<env::PeerIdentity>& peers);
  /// It would not understand what this cluster writes: nothing is sent to it but the map, which
  /// makes it stop, and nothing that it says counts.
  [[nodiscard]] bool IsTooOld(const env::PeerIdentity& peer) const {
    return peer.knows < map_.level();
  }
  /// True: it was of the cluster's creation.
  bool OnBootstrap(const env::PeerIdentity& from, const proto::PeerMessage& message);
  /// What a node that is no peer may say: that the map has changed, and what the new map is. What
  /// it may ask: whether it is removed.
  void OnUnknownPeer(const env::PeerIdentity& from, const proto::PeerMessage& message);
  void OnPeerMessage(const env::PeerIdentity& from, proto::PeerMessage message);
  void OnRaft(const env::PeerIdentity& from, std::string_view bytes);
  void OnSnapshot(const env::PeerIdentity& from, std::shared_ptr<proto::SnapshotMessage> message);
  void OnReadIndex(const env::PeerIdentity& from, proto::PeerMessage message);
  void OnStaleReplica(const env::PeerIdentity& from, const proto::PeerMessage& message);

  /// On the control loop.
  void HandleOperator(Incoming* asked);
  /// On the loop of their shards.
  void SubmitPoints(ShardLoop* loop, IncomingPoints* batch, std::span<const std::size_t> places,
                    MonotonicTime arrived);
  /// The same loop.
  void Submit(ShardLoop* loop, replica::Request request, MonotonicTime now);

  // answers.cc: what needs no shard.
  [[nodiscard]] proto::Response AnswerMap(const proto::GetMap& asked) const;
  /// Any thread; the three below on the control loop.
  void AskStatus(StatusQuestion question);
  void AnswerNextStatus();
  [[nodiscard]] bool HasGlance(const proto::GetNodeStatus& asked) const;
  void GatherStatus(const proto::GetNodeStatus& asked, Reply reply);
  [[nodiscard]] proto::Response StatusWith(proto::NodeStatus replicas,
                                           const proto::GetNodeStatus& asked) const;
  void FillStatus(proto::NodeStatus* status) const;

  /// Begin sets the longest promise to the cluster's; nothing else changes.
  NodeOptions options_;
  raft::NodeWindows windows_{options_.node_window};
  const ring::ClusterConfig config_;
  const NodeServices services_;
  const env::PeerIdentity self_;
  const MonotonicTime started_at_;
  Random random_;

  // All but what is atomic is of the control loop.
  Refusals refusals_;
  Audit denials_;
  Audit tokens_;
  OwnDisk disk_;
  WaitingFor waiting_for_;
  IdentityKeeper identity_;
  PeerBook peers_;
  SeenLives seen_lives_;
  MapLink map_;
  Replicas replicas_;
  LogCompactor log_compactor_;
  Bootstrap bootstrap_;
  // Made when the node begins, which has a record by then.
  std::unique_ptr<Liveness> liveness_;
  std::unique_ptr<MetaContact> meta_;
  std::unique_ptr<ShardRecovery> recovery_;
  std::unique_ptr<GracefulShutdown> shutting_down_;
  /// Made with liveness_.
  std::optional<LeaveAnswers> leave_answers_;

  RoleNews role_news_;
  StatusQueue status_queue_;
  bool gathers_status_ = false;
  /// The busiest replicas as they were then.
  struct {
    MonotonicTime at = kNever;
    std::uint32_t busiest = 0;
    proto::NodeStatus replicas;
  } glance_;
  /// A status has found no shard behind since the start. What falls behind later does not count:
  /// load must not make a node unready.
  bool caught_up_ = false;
  /// Nodes whose process is known to be gone.
  std::set<NodeId> gone_;
  /// Until when peers that have not answered a hello, and so have not taken this start, are waited
  /// for.
  MonotonicTime introduced_by_ = kForever;
  bool running_ = false;
  bool stopped_ = false;
  std::atomic<bool> serving_{false};
  std::atomic<bool> old_copy_{false};
};

}  // namespace ringfort::node
