// How late the node's loops do what is due: how busy its processors are, as a request feels it.
#pragma once

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/duration_histogram.h"
#include "env/loop.h"

namespace ringfort::server {

/// Destroyed after the loops have stopped. Thread-safe.
class LoopDelay {
 public:
  static constexpr Duration kPause = std::chrono::milliseconds(100);

  explicit LoopDelay(std::vector<env::Loop*> loops) : loops_(std::move(loops)) {}

  /// Once.
  void Start() {
    for (env::Loop* loop : loops_) loop->Post([this, loop] { Wait(loop); });
  }

  [[nodiscard]] DurationHistogram::Counts Read() const { return delays_.Read(); }

 private:
  void Wait(env::Loop* loop) {
    const MonotonicTime due = NextMultiple(loop->Now(), kPause);
    loop->RunAt(due, [this, loop, due] {
      delays_.Count(std::max(loop->Now() - due, Duration(0)));
      Wait(loop);
    });
  }

  const std::vector<env::Loop*> loops_;
  DurationHistogram delays_;
};

}  // namespace ringfort::server
