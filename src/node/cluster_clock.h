// The time of day that the nodes of a cluster agree on, though some of their clocks are wrong
// [expiry.primary-clock].
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <limits>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "env/loop.h"
#include "replica/shard_clock.h"

namespace ringfort::node {

/// The median of what the clocks on their walls show. Between two looks it goes on by the monotonic
/// clock: a wall's clock that jumps is out of the count before anybody has gone by it.
class ClusterClock {
 public:
  /// The control loop, as all below that does not say otherwise. `wall`: of this node; outlives
  /// this.
  ClusterClock(const env::WallClock* wall, MonotonicTime now);

  void SetPeers(const std::vector<NodeId>& peers);
  /// The peer's wall shows that, in microseconds since 1970; 0: it did not say.
  void Hear(NodeId peer, std::uint64_t wall_us, MonotonicTime now);
  /// Looks at this node's own; returns what it shows.
  std::uint64_t Look(MonotonicTime now);

  /// Any thread.
  [[nodiscard]] replica::TimeOfDay Read(MonotonicTime now) const;

 private:
  /// How far a clock is ahead of this machine's monotonic one, in microseconds. What is heard of it
  /// is late, by little or by seconds: so the highest counts of what was heard of late.
  struct Heard {
    std::int64_t highest = kNothing;
    std::int64_t highest_before = kNothing;
    MonotonicTime since = kNever;

    void Add(std::int64_t ahead, MonotonicTime now);
    [[nodiscard]] std::int64_t ahead() const { return std::max(highest, highest_before); }
  };
  static constexpr std::int64_t kNothing = std::numeric_limits<std::int64_t>::min();

  void Publish();

  const env::WallClock* const wall_;
  std::map<NodeId, Heard> peers_;
  std::int64_t own_ = 0;
  /// The same of the two medians.
  std::atomic<std::int64_t> lower_{kNothing};
  std::atomic<std::int64_t> upper_{kNothing};
};

}  // namespace ringfort::node
