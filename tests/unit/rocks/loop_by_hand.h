// For the chores of a store, without a thread or a clock.
#pragma once

#include <chrono>
#include <utility>

#include "env/loop.h"

namespace ringfort::rocks {

/// Runs what is posted at once, and its one timer when the test says so.
class LoopByHand final : public env::Loop {
 public:
  void Post(env::Task task) override {
    ++posts;
    task();
  }
  [[nodiscard]] MonotonicTime Now() const override { return now_ += step; }
  env::TimerId RunAt(MonotonicTime /*when*/, env::Task task) override {
    timer_ = std::move(task);
    return {};
  }
  void Cancel(env::TimerId /*timer*/) override { timer_ = nullptr; }
  void FireAfter(int milliseconds) {
    now_ += std::chrono::milliseconds(milliseconds);
    std::exchange(timer_, nullptr)();
  }

  int posts = 0;
  /// So much time passes with each look at the clock.
  Duration step{0};

 private:
  mutable MonotonicTime now_;
  env::Task timer_;
};

}  // namespace ringfort::rocks
