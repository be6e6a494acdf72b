// The two kinds of time. Nothing here reads a clock: see env/clock.h for the door.
#pragma once

#include <chrono>
#include <cstdint>
#include <ostream>

namespace ringfort {

using Duration = std::chrono::nanoseconds;

/// Time that never jumps and counts suspend (CLOCK_BOOTTIME). Its zero means nothing: only
/// differences on one machine do.
struct MonotonicTimeline {
  using rep = std::int64_t;
  using period = std::nano;
  using duration = Duration;
  using time_point = std::chrono::time_point<MonotonicTimeline, Duration>;
};
using MonotonicTime = MonotonicTimeline::time_point;

/// Before every time that a clock shows: "never so far".
inline constexpr MonotonicTime kNever{Duration::min()};
/// After every time that a clock shows: "no deadline".
inline constexpr MonotonicTime kForever{Duration::max()};

/// The first multiple of `step` after `now`. Timers that are set so wake an idle thread together,
/// and to wake up is most of what they cost.
constexpr MonotonicTime NextMultiple(MonotonicTime now, Duration step) {
  return now + step - now.time_since_epoch() % step;
}

/// `pause` after `now`, or up to 50 ms less: together with the heartbeats, as they are by default.
constexpr MonotonicTime WithHeartbeatAfter(MonotonicTime now, Duration pause) {
  constexpr Duration kStep = std::chrono::milliseconds(50);
  return pause < 2 * kStep ? now + pause : NextMultiple(now + pause - kStep, kStep);
}

}  // namespace ringfort
