// Whom a node has met, and where it dials whom.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "env/transport.h"
#include "node/moved_peers.h"
#include "ring/cluster_map.h"

namespace ringfort::node {

/// The processes that answered where this node dialed them; and for a moment some that are in no
/// map that it has. Of the control loop.
class PeerBook {
 public:
  // Who dials may claim to be anybody; who answers where the node is dialed, is it.

  /// By the liveness lane, and by the bulk lane.
  void OnConnected(const env::PeerIdentity& peer);
  void OnLinked(const env::PeerIdentity& peer) { linked_[peer.node] = peer; }
  /// Whether that very process was reached.
  [[nodiscard]] bool HasMet(const env::PeerIdentity& peer) const;
  /// Whether any process of the node has connected since this one started.
  [[nodiscard]] bool HasConnected(NodeId node) const { return connected_.contains(node); }
  /// The newest process of each node.
  [[nodiscard]] std::vector<env::PeerIdentity> connected() const;
  [[nodiscard]] std::vector<env::PeerIdentity> met() const;

  // Nodes that are no peers and have something to say all the same: they are not in the map here
  // yet, or were removed and do not know.

  /// True: it is one more. A few at a time.
  bool Introduce(NodeId node, const std::string& address);
  [[nodiscard]] bool IsIntroduced(NodeId node) const { return unknown_.contains(node); }
  /// True: it was one.
  bool Forget(NodeId node) { return unknown_.erase(node) > 0; }
  /// The link to it shows who it is. False: it is none of them.
  bool OnShown(const env::PeerIdentity& peer);
  [[nodiscard]] bool IsShown(const env::PeerIdentity& peer) const;

  /// Where peers are that are elsewhere than the map says.
  [[nodiscard]] MovedPeers& moved() { return moved_; }
  [[nodiscard]] const MovedPeers& moved() const { return moved_; }

  struct Links {
    /// Whom to dial.
    std::vector<env::PeerAddress> addresses;
    /// The peers among them, by the map.
    std::vector<NodeId> peers;
    /// Peers from now on, whose links are up already.
    std::vector<env::PeerIdentity> met;
  };
  Links LinksBy(const ring::ClusterMap& map, NodeId self);

 private:
  struct Unknown {
    std::string address;
    /// Whom the link to it has shown.
    std::optional<env::PeerIdentity> shown;
  };

  std::map<NodeId, env::PeerIdentity> connected_;
  std::map<NodeId, env::PeerIdentity> linked_;
  std::map<NodeId, Unknown> unknown_;
  MovedPeers moved_;
};

}  // namespace ringfort::node
