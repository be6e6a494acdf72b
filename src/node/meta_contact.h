// A node and the meta group: the heartbeats that it answers, the orders that it carries out, what
// operators ask, and the part of the primary where its replica leads.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "env/transport.h"
#include "meta/meta_primary.h"
#include "node/audit.h"
#include "node/liveness.h"
#include "node/map_link.h"
#include "node/own_disk.h"
#include "node/refusals.h"
#include "node/replicas.h"
#include "node/reporter.h"
#include "node/services.h"
#include "node/sync_history.h"
#include "replica/replica.h"
#include "ringfort/meta.pb.h"
#include "ringfort/peer.pb.h"

namespace ringfort::node {

/// Lives on the control loop.
class MetaContact {
 public:
  /// What it looks at, and asks.
  struct Node {
    const NodeOptions* options;
    const NodeServices* services;
    env::PeerIdentity self;
    MapLink* map;
    Replicas* replicas;
    const Liveness* liveness;
    const OwnDisk* disk;
    Refusals* refusals;
    const Audit* denials;
    const Audit* tokens;
    /// How the cluster began.
    std::function<const proto::BootstrapRecord&()> record;
  };

  explicit MetaContact(Node node);
  void Stop();
  /// The node is about to stop: others hear of it.
  void Leave() { shutting_down_ = true; }

  /// This node's replica of the meta group leads in that term, or no longer.
  void OnLeads(std::optional<Term> term) { primary_.OnLeads(term); }
  [[nodiscard]] bool leads() const { return primary_.leads(); }
  void OnAddress(const env::PeerIdentity& peer, const std::string& address) {
    primary_.OnAddress(peer, address);
  }

  void OnHeartbeat(const env::PeerIdentity& from, const proto::MetaHeartbeat& heartbeat);
  /// Of a node that is no peer: whether it may be newer than who is heard here.
  [[nodiscard]] bool MayLead(const proto::MetaHeartbeat& heartbeat) const {
    return Term(heartbeat.term()) >= term_;
  }
  void OnReport(const env::PeerIdentity& from, const proto::NodeReport& report);
  void OnOrder(NodeId from, const proto::ShardOrder& order);
  /// When the meta group last said that it has no newer map than this node. Any thread.
  [[nodiscard]] MonotonicTime map_confirmed_at() const { return map_confirmed_at_; }
  /// What an operator asks.
  void Handle(proto::MetaRequest request, std::shared_ptr<const auth::Identity> asker,
              const replica::Reply& reply);

 private:
  meta::MetaPrimary::Services PrimaryServices();
  void Submit(proto::Request request, meta::MetaPrimary::OnReply then);
  /// To a node, this one among them.
  void SendOrHear(NodeId to, const proto::PeerMessage& message);
  void Complete(proto::NodeReport* report);
  /// Whether what a report says of shards can be true.
  bool IsCredible(NodeId from, const proto::NodeReport& report);
  [[nodiscard]] env::Loop* control() const { return node_.services->loops.front(); }

  const Node node_;
  meta::MetaPrimary primary_;
  Reporter reporter_;
  SyncHistory syncs_;
  /// Who leads, by the newest heartbeat.
  Term term_;
  NodeId leader_;
  std::atomic<MonotonicTime> map_confirmed_at_{kNever};
  bool shutting_down_ = false;
  bool stopped_ = false;
};

}  // namespace ringfort::node
