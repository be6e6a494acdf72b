// What this node tells the meta group's primary: how it is, and the shards that it leads, as far as
// something is new.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "env/loop.h"
#include "node/shard_loop.h"
#include "ringfort/peer.pb.h"

namespace ringfort::node {

/// Lives on the control loop.
class Reporter {
 public:
  Reporter(env::Loop* control, std::vector<ShardLoop*> loops)
      : control_(control), loops_(std::move(loops)) {}

  /// Looks at all replicas and calls `send`, on the control loop, with what answers the heartbeat
  /// but for the node's own figures. One heartbeat at a time: another that comes meanwhile is not
  /// answered. While nothing happens at any replica, it looks only every few seconds.
  void Answer(NodeId primary, const proto::MetaHeartbeat& heartbeat,
              std::function<void(proto::NodeReport)> send);

 private:
  struct Totals {
    std::uint32_t replicas = 0;
    std::uint64_t data_bytes = 0;
    std::uint64_t load_ns = 0;
    bool ready = true;
  };
  struct Look : Totals {
    /// Bytes of a LedReport.
    std::map<ShardId, std::string> led;

    void Add(Look other);
  };
  /// Has the replica find what nobody tells it. LookAt also reads its figures.
  static void Notice(ShardLoop& loop, replica::Replica& replica, Look* look);
  static void LookAt(ShardLoop& loop, replica::Replica& replica, Look* look);
  /// The next one, without shards.
  proto::NodeReport NextReport(bool adds);
  proto::NodeReport Compare(Look look, bool adds);

  env::Loop* const control_;
  const std::vector<ShardLoop*> loops_;
  bool looking_ = false;
  /// When the last look began.
  MonotonicTime looked_at_ = kNever;
  /// Of the last that read figures: when it began, the loops' activity before it, and what it
  /// found.
  MonotonicTime figures_at_ = kNever;
  std::uint64_t activity_ = 0;
  Totals totals_;
  /// To whom the reports of now go.
  NodeId primary_;
  std::uint64_t term_ = 0;
  /// Of the newest report, and what it said: bytes of a LedReport, by shard.
  std::uint64_t sequence_ = 0;
  std::map<ShardId, std::string> said_;
};

}  // namespace ringfort::node
