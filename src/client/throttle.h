// A second limit beside the window, where nearly all answers come too late (decision 0078).
#pragma once

#include <cstddef>

#include "base/time.h"

namespace ringfort::client {

/// A request that misses its deadline leaves the window, but not the node's queue. With many
/// clients, or short deadlines, that queue grows until no answer is in time. Then this limits the
/// requests of one flow to that node, as TCP does after a timeout (RFC 5681, section 3.1).
///
/// A deadline that is just too short for the way looks the same, and a limit does harm there. So it
/// begins only where little is left to lose, and ends after a fixed time. Lives on the client's
/// loop.
class Throttle {
 public:
  [[nodiscard]] bool is_on() const { return ends_at_ != kNever; }
  /// One more beside so many.
  [[nodiscard]] bool Allows(std::size_t requests) const {
    return !is_on() || requests < static_cast<std::size_t>(limit_);
  }

  void OnAnswered();
  /// A request that was sent with most of its time has missed its deadline. `requests` are on their
  /// way.
  void OnMissed(std::size_t requests, MonotonicTime sent_at, MonotonicTime now);
  void EndIfDue(MonotonicTime now) {
    if (now >= ends_at_) ends_at_ = kNever;
  }

 private:
  void JudgeRound(std::size_t requests, Duration waited, MonotonicTime now);

  /// A round goes from a miss to the first miss of a request that was sent after it.
  MonotonicTime round_began_ = kNever;
  std::size_t misses_ = 0;
  std::size_t answers_ = 0;

  MonotonicTime ends_at_ = kNever;
  double limit_ = 0;
  /// Up to here the limit doubles in a round trip.
  double threshold_ = 0;
  /// Since the limit was last cut.
  bool was_answered_ = false;
};

}  // namespace ringfort::client
