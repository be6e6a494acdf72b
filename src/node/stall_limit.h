// How long the log may wait for the disk before the node gives its roles up
// [liveness.common-stall].
#pragma once

#include <algorithm>
#include <atomic>
#include <map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace ringfort::node {

/// To give up helps only where two other nodes do far better: fewer elect nobody. Lives on the
/// control loop.
class StallLimit {
 public:
  /// `least`: the limit while the disks of others are well.
  explicit StallLimit(Duration least) : least_(least), limit_(least) {}

  void SetPeers(const std::vector<NodeId>& peers) {
    std::map<NodeId, Wait> before = std::exchange(peers_, {});
    for (const NodeId peer : peers) peers_[peer] = before[peer];
  }
  /// `wait`: its own_wait().
  void Hear(NodeId peer, Duration wait, MonotonicTime now) {
    if (const auto found = peers_.find(peer); found != peers_.end()) found->second = {wait, now};
  }

  /// Call it at each heartbeat, with the time for which the log has waited in this write.
  void Look(Duration waited, MonotonicTime now) {
    limit_.store(std::max(least_, kTimesOfOthers * SecondShortestWait(now)),
                 std::memory_order_relaxed);
    const Duration left = own_.at == kNever ? Duration(0) : own_.length - (now - own_.at);
    own_ = {std::min(std::max(waited, left), wait_max()), now};
  }
  /// What the peers are told. It sinks as time passes, not at once: a slow disk that has just begun
  /// its next sync is no quick one.
  [[nodiscard]] Duration own_wait() const { return own_.length; }
  /// Of a peer's own_wait(): more than a slow disk takes.
  [[nodiscard]] bool IsHanging(Duration wait) const { return wait >= 2 * least_; }

  /// From `least` to nine times that. Any thread.
  [[nodiscard]] Duration get() const { return limit_.load(std::memory_order_relaxed); }

 private:
  static constexpr int kTimesOfOthers = 3;

  struct Wait {
    Duration length{0};
    MonotonicTime at = kNever;
  };

  /// No claim counts for more, nor does silence: that peer may be well, and heard by the others.
  [[nodiscard]] Duration wait_max() const { return 3 * least_; }

  [[nodiscard]] Duration SecondShortestWait(MonotonicTime now) const {
    Duration shortest = wait_max();
    Duration second = wait_max();
    for (const auto& [peer, wait] : peers_) {
      if (wait.at < now - least_) continue;
      second = std::min(second, std::max(shortest, wait.length));
      shortest = std::min(shortest, wait.length);
    }
    return second;
  }

  const Duration least_;
  std::atomic<Duration> limit_;
  Wait own_;
  std::map<NodeId, Wait> peers_;
};

}  // namespace ringfort::node
