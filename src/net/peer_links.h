// The links between this node and its peers: env::Transport over TCP.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "env/transport.h"
#include "net/boot_ledger.h"
#include "net/connection_group.h"
#include "net/dial_ledger.h"
#include "net/event_loop.h"
#include "net/peer_lane.h"
#include "net/server.h"

namespace ringfort::net {

/// A message to a peer goes over the connection of its lane that this node dialed; messages from a
/// peer come over connections that it dialed, through the Listener. The control loop is the one
/// place that decides which of these counts (DialLedger), and the one that hands messages over:
/// what a replaced connection brought is dropped, also where it was read before.
///
/// A peer is gone [lease.process-down] when its port refuses a connection after its process was
/// seen, or when another boot answers in its place. A refusal beside a link that the peer was heard
/// on a moment ago is not this: something on the way refuses. A link that breaks is dialed again at
/// once, so the first takes as long as one round trip. Each boot is said to be gone once. After
/// OnProcessDown for a directory that was replaced by a fresh one, OnConnected shows another
/// incarnation, whose boots count from 1.
///
/// Who dials this node only claims to be somebody: nothing is concluded from it before this node
/// has reached the same process where it dials that node (decision 0021).
///
/// Ends in this order: the Listener, PeerLinks, the loops.
class PeerLinks final : public env::Transport, public PeerGate, private PeerLaneOwner {
 public:
  struct Hooks {
    /// Asked at each handshake. Thread-safe.
    std::function<LocalIdentity()> identity;
    env::TransportEvents* events = nullptr;
    /// One line about a link that cannot be made; a lasting fault is said once. Thread-safe.
    std::function<void(const std::string& line)> on_event;
    /// Another process of this node is up, from another data directory, as a peer has said for some
    /// seconds: this one has to end. On the control loop.
    std::function<void(const Status& why)> on_twin = nullptr;
    /// What waits for one peer on its bulk lane. All peers share four times as much.
    std::size_t bulk_outbox_bytes_max = std::size_t{64} << 20;
    /// Peers that are dialed there, whatever others say of where they are.
    std::map<NodeId, Address> via = {};
    /// What nodes prove to each other.
    Trust trust = {};
    /// The pause between two heartbeats of a peer.
    Duration heartbeat_interval{0};
  };

  /// `seed` shifts the pauses between dials; nodes should differ in it. Outlived by `control_loop`.
  PeerLinks(EventLoop* control_loop, Hooks hooks, std::uint64_t seed);
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;
  /// Shuts down.
  ~PeerLinks() override;

  /// Closes all links and returns when no event can come any more. Not on a loop. Again: nothing.
  void Shutdown();

  /// As Listener::Recheck. Thread-safe.
  void Recheck(const std::shared_ptr<const tls::Credentials>& credentials) {
    group_.Recheck(credentials);
  }

  /// What an earlier process of this node has seen. Before anything else, on any thread.
  void Remember(const env::PeerIdentity& seen) { ledger_.Remember(seen); }

  /// Where a peer may be, too: it is looked for there when it is not where the map says.
  /// Thread-safe.
  void AlsoTry(const env::PeerAddress& peer);

  void SetPeers(std::vector<env::PeerAddress> peers) override;
  bool Send(NodeId to, env::Lane lane, std::string message) override;
  bool SendOn(NodeId to, env::Lane lane, env::DialNumber dial, ByteRope message) override;
  void Redial(NodeId to, env::Lane lane) override;
  void Poll(NodeId from) override;
  void EndPolling(NodeId from) override;
  void Identify(const std::string& address,
                std::function<void(Result<env::PeerIdentity>)> then) override;
  /// For the node's status: peer_messages_too_large; peer_bytes, which wait to be sent; and of each
  /// peer N: peer_N_dials, and how long ago something came on its lanes,
  /// peer_N_liveness_heard_ms_ago and peer_N_bulk_heard_ms_ago. Thread-safe.
  [[nodiscard]] std::vector<std::pair<std::string, std::uint64_t>> Counters() const;

  Result<Admission> Admit(const PeerHello& hello,
                          const std::shared_ptr<Connection>& connection) override;
  [[nodiscard]] EventLoop* control_loop() const override { return loop_; }
  void OnPeerMessage(const PeerHello& from, Admission admission, std::string_view message) override;
  void OnPeerClosed(const PeerHello& from, Admission admission) override;

 private:
  static constexpr std::size_t kLanes = 2;
  struct Peer {
    std::shared_ptr<PeerPlaces> places;
    std::array<std::shared_ptr<PeerLane>, kLanes> lanes;
    bool is_stranger = false;
  };
  struct Link {
    std::shared_ptr<Connection> connection;
    env::DialNumber dial;
  };
  using Links = std::array<Link, kLanes>;

  [[nodiscard]] LocalIdentity Local() const override { return hooks_.identity(); }
  [[nodiscard]] const Trust& trust() const override { return hooks_.trust; }
  [[nodiscard]] env::DialNumber NextDial(NodeId node) override;
  Status OnLaneUp(env::Lane lane, const PeerDial& dial) override;
  void OnLaneDown(NodeId node, env::Lane lane) override;
  void OnLaneRefused(NodeId node, const Address& address) override;
  void OnLaneOldCopy(NodeId node, const std::string& why) override;
  void OnLaneTwin(NodeId node, const std::string& why) override;
  void OnLaneEvent(const std::string& line) override { hooks_.on_event(line); }
  void AddPeer(NodeId node, Address address);
  /// Whether another process of the peer's node is up, from another data directory.
  [[nodiscard]] bool HasTwin(const env::PeerIdentity& peer);
  static void StopLanes(const Peer& peer);
  void HurryLanes(NodeId node);
  /// Whether a link to that node is up, and another process has answered it.
  [[nodiscard]] bool IsLinkedToAnother(const env::PeerIdentity& peer);
  /// A node has dialed that may be none of the cluster's.
  void TakeUnknownPeer(NodeId node);
  /// Who was dialed has said who it is. Not ok: an old copy of a directory, or another process of
  /// its node is up. Says who is gone.
  Status See(const env::PeerIdentity& peer, const env::Lineage& lineage, const Address& address);
  /// Closes what other processes of that node have dialed: nothing of theirs is heard any more.
  void Supersede(const env::PeerIdentity& peer);
  [[nodiscard]] bool IsMember(NodeId node) const;
  /// The newest that the peer has dialed for its heartbeats; null: there is none.
  [[nodiscard]] std::shared_ptr<Connection> LivenessFrom(NodeId node) const;
  /// No connection: there is none.
  [[nodiscard]] Link LinkTo(NodeId node, env::Lane lane);
  /// Says, now and then, that a message is larger than any frame.
  bool SendBy(const Link& link, NodeId to, ByteRope message);

  EventLoop* const loop_;
  const Hooks hooks_;
  /// Three slow peers still get their whole bound.
  ByteBudget bulk_pool_{4 * std::uint64_t{hooks_.bulk_outbox_bytes_max}};
  ConnectionGroup group_;
  std::atomic<std::uint64_t> too_large_{0};

  // Of the control loop.
  Random random_;
  std::map<NodeId, Peer> peers_;
  /// Of AlsoTry().
  std::map<NodeId, Address> also_;
  /// From when to when each peer has refused this process for another of this node.
  std::map<NodeId, std::pair<MonotonicTime, MonotonicTime>> twins_;
  bool stopped_ = false;
  env::DialNumber last_dial_;
  BootLedger ledger_;
  /// Nodes that have dialed and were not dialed then, the oldest first.
  std::deque<NodeId> unknown_peers_;
  /// The newest that each peer dialed.
  std::map<std::pair<NodeId, env::Lane>, std::weak_ptr<Connection>> accepted_;

  mutable std::mutex mutex_;
  // With mutex_.
  /// Changed on the control loop alone.
  DialLedger dials_;
  std::map<NodeId, std::uint64_t> dial_counts_;
  /// Those that we dialed and that are up; null where none is.
  std::unordered_map<NodeId, Links> dialed_;
};

}  // namespace ringfort::net
