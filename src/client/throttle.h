// A second limit beside the window, where nearly all answers come too late (decision 0078).
#pragma once

#include <cstddef>
#include <optional>
#include <set>

#include "base/ids.h"
#include "base/time.h"

namespace ringfort::client {

/// A request that misses its deadline leaves the window, but not the node's queue. With many
/// clients, or short deadlines, that queue grows until no answer is in time. Then this limits the
/// requests of one flow to that node, as TCP does after a timeout (RFC 5681, section 3.1).
///
/// A deadline that is just too short for the way looks the same, and a limit does harm there. So it
/// begins only where little is left to lose, and ends after a fixed time. Where the misses are of a
/// few shards, it is only for those, and for each that misses later. Lives on the client's loop.
class Throttle {
 public:
  /// Whether it allows no more beside so many requests, the spared ones included.
  [[nodiscard]] bool IsFull(std::size_t requests) const {
    return is_on_ && requests - spared_requests_ >= static_cast<std::size_t>(limit_);
  }
  /// It is on, and not for this shard.
  [[nodiscard]] bool Spares(ShardId shard) const {
    return is_on_ && spares_others_ && !late_shards_.contains(shard);
  }

  /// A request leaves. Returns whether it is spared: then OnSparedEnded follows.
  [[nodiscard]] bool OnSent(ShardId shard) {
    if (!Spares(shard)) return false;
    ++spared_requests_;
    return true;
  }
  void OnSparedEnded() { --spared_requests_; }
  void OnAnswered(ShardId shard);
  /// A request that was sent with most of its time has missed its deadline. `requests` are on their
  /// way. If the limit begins with that, returns when End is to be called.
  [[nodiscard]] std::optional<MonotonicTime> OnMissed(ShardId shard, std::size_t requests,
                                                      MonotonicTime sent_at, MonotonicTime now);
  void End() { is_on_ = false; }

 private:
  void JudgeRound(std::size_t requests);

  /// A round goes from a miss to the first miss of a request that was sent after it.
  MonotonicTime round_began_ = kNever;
  std::size_t misses_ = 0;
  std::size_t answers_ = 0;
  /// With a miss in this round; while the limit is on, since the round that began it.
  std::set<ShardId> late_shards_;

  bool is_on_ = false;
  bool spares_others_ = false;
  std::size_t spared_requests_ = 0;
  double limit_ = 0;
  /// Up to here the limit doubles in a round trip.
  double threshold_ = 0;
  /// Since the limit was last cut.
  bool was_answered_ = false;
};

}  // namespace ringfort::client
