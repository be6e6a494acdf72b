// An acknowledgement names every listed shard in which its sender has gone on to a later term
// [liveness.report]. A client sees it only in rare runs if one does not.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "ringfort/peer.pb.h"
#include "tests/sim/checkers/complain.h"

namespace ringfort::sim {

class HeartbeatReports {
 public:
  HeartbeatReports(Complain complain, LogOf log_of)
      : complain_(std::move(complain)), log_of_(std::move(log_of)) {}

  /// The node sends it.
  void OnHeartbeat(NodeId from, NodeId to, const proto::Heartbeat& heartbeat);
  /// The node sends it, to the process that runs on `to`.
  void OnAck(NodeId from, NodeId to, const proto::HeartbeatAck& ack);
  void OnCrash(NodeId node);

 private:
  using Listed = std::vector<std::pair<ShardId, Term>>;
  /// From a primary's node to a follower's.
  struct Link {
    Listed listed;
    /// By sequence: what the follower had left behind before that heartbeat was sent.
    std::map<std::uint64_t, Listed> to_be_named;
  };

  [[nodiscard]] bool HasLeft(NodeId node, ShardId shard, Term term) const;

  const Complain complain_;
  const LogOf log_of_;
  std::map<std::pair<NodeId, NodeId>, Link> links_;
};

}  // namespace ringfort::sim
