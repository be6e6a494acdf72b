// Calls that wait, and which of them goes next.
#pragma once

#include <algorithm>

#include "base/time.h"
#include "client/call.h"
#include "client/intrusive_list.h"

namespace ringfort::client {

using CallQueue = IntrusiveList<Call, &Call::queued>;

/// The first of `waiting`, which is not empty. But where more comes than is served, the oldest
/// call is always about to end, and the node would work for nobody. Then the newest goes first
/// (Maurer, Fail at Scale, 2015, "Adaptive LIFO"). `latency`: what an answer has lately taken.
inline Call* NextOf(const CallQueue& waiting, Duration latency, MonotonicTime now) {
  Call* const oldest = waiting.front();
  Call* const newest = waiting.back();
  const MonotonicTime answered_by = now + std::min<Duration>(2 * latency, oldest->timeout / 10 * 9);
  return oldest->deadline < answered_by && newest->deadline > oldest->deadline ? newest : oldest;
}

}  // namespace ringfort::client
