// How a cluster comes to be, once: the configured node with the lowest id waits until all
// configured nodes say that they are empty, makes the creation record, and everybody stores it
// before anybody votes [identity.bootstrap].
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "env/loop.h"
#include "env/transport.h"
#include "ring/cluster_config.h"
#include "ring/cluster_map.h"
#include "ringfort/peer.pb.h"
#include "ringfort/status.h"

namespace ringfort::node {

/// The record of a new cluster of these nodes: the first placement, with a replica id for each
/// member. `level` is what all of them know.
proto::BootstrapRecord MakeRecord(const ring::ClusterConfig& config,
                                  const std::map<NodeId, Incarnation>& incarnations,
                                  ClusterId cluster_id, Duration longest_promise,
                                  FeatureLevel level = {});

/// The first map of the cluster, as the record says. kCorruption for a record that MakeRecord does
/// not make.
Result<ring::ClusterMap> MapOf(const proto::BootstrapRecord& record);

/// Whether the record names this directory as one of the cluster's first.
bool IsNamed(const proto::BootstrapRecord& record, const env::PeerIdentity& who);
/// Whether the record has a node of that number, be it another directory.
bool HasNode(const proto::BootstrapRecord& record, NodeId node);

/// Lives on the control loop.
class Bootstrap {
 public:
  struct Services {
    env::Loop* control;
    env::Transport* transport;
    /// Stores the record durably and calls `done` on the control loop; then it is in force.
    std::function<void(const proto::BootstrapRecord& record, std::function<void(Status)> done)>
        store;
    /// The record is stored: begin. Called once.
    std::function<void(const proto::BootstrapRecord& record)> begin;
    /// For the operator's eyes.
    std::function<void(const std::string& line)> log;
    /// Counts what a peer said that cannot be true.
    std::function<void(NodeId from, const std::string& what)> refuse = [](NodeId,
                                                                          const std::string&) {};
  };

  Bootstrap(ring::ClusterConfig config, env::PeerIdentity self, Duration longest_promise,
            std::optional<proto::BootstrapRecord> record, Random random, Services services);

  void Start();
  void OnConnected(const env::PeerIdentity& peer, bool has_record);
  void OnQuestion(const env::PeerIdentity& from);
  void OnAnswer(const env::PeerIdentity& from, const proto::BootstrapAnswer& answer);
  void OnRecord(const env::PeerIdentity& from, const proto::BootstrapRecord& record);

  [[nodiscard]] const std::optional<proto::BootstrapRecord>& record() const { return record_; }
  /// What the node waits for before it serves, and what to do; empty when it has begun.
  [[nodiscard]] std::string waiting_for() const;

 private:
  /// Whether the config names the node: nobody else has a say in how the cluster begins.
  [[nodiscard]] bool IsConfigured(NodeId node) const;
  [[nodiscard]] bool Creates() const;
  void CreateIfAllEmpty();
  void Take(const proto::BootstrapRecord& record);
  void HandOut(NodeId to);

  const ring::ClusterConfig config_;
  const env::PeerIdentity self_;
  const Duration longest_promise_;
  std::optional<proto::BootstrapRecord> record_;
  Random random_;
  const Services services_;
  /// Nodes that said they are empty, with who they are. The node itself among them.
  std::map<NodeId, Incarnation> empty_;
  /// Somebody has a record: none is made here.
  bool exists_elsewhere_ = false;
  /// A record that does not name this directory was seen.
  bool left_out_ = false;
  bool storing_ = false;
  /// What all who answered know, this node among them.
  FeatureLevel level_;
};

}  // namespace ringfort::node
