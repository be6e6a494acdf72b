// News for an event loop, of which most can wait until the loop is awake anyway.
#pragma once

#include <atomic>
#include <cstddef>
#include <mutex>
#include <utility>
#include <vector>

#include "env/loop.h"

namespace ringfort::node {

/// Its tasks run on the loop, in the order in which one thread gave them [liveness.inbox]. Outlives
/// what it has posted.
class Inbox {
 public:
  explicit Inbox(env::Loop* loop) : loop_(loop) {}

  /// Wakes the loop for `news`. Thread-safe.
  void Post(env::Task news) {
    {
      const std::lock_guard lock(mutex_);
      ++posted_;
    }
    loop_->Post([this, news = std::move(news)] mutable {
      Read();
      news();
      const std::lock_guard lock(mutex_);
      --posted_;
    });
  }

  /// As Post(), but lost where the loop hangs, so only for what is said again and again.
  void Offer(env::Task news) {
    {
      const std::lock_guard lock(mutex_);
      if (IsFull()) return;
    }
    Post(std::move(news));
  }

  /// Keeps `news` for the next Read(), so it must not call that. It is lost where the loop hangs,
  /// so only for what is said again and again. Thread-safe.
  void Keep(env::Task news) {
    {
      const std::lock_guard lock(mutex_);
      if (IsFull()) return;
      // Else it would overtake what was posted.
      if (posted_ == 0) {
        kept_.push_back(std::move(news));
        has_kept_ = true;
        return;
      }
    }
    Post(std::move(news));
  }

  /// Runs what was kept. On the loop.
  void Read() {
    if (!has_kept_.load(std::memory_order_relaxed)) return;
    {
      const std::lock_guard lock(mutex_);
      reading_.swap(kept_);
      has_kept_ = false;
    }
    for (env::Task& news : reading_) news();
    reading_.clear();
  }

 private:
  /// A loop reads its inbox ten times a second, and a peer has two items for each beat.
  static constexpr std::size_t kWaitingMax = 2048;

  /// With mutex_.
  bool IsFull() const { return kept_.size() + posted_ >= kWaitingMax; }

  env::Loop* const loop_;
  /// Of the loop; kept for its memory.
  std::vector<env::Task> reading_;
  std::mutex mutex_;
  // Written with mutex_.
  std::vector<env::Task> kept_;
  std::atomic<bool> has_kept_ = false;
  /// How many were posted, and have not ended.
  std::size_t posted_ = 0;
};

}  // namespace ringfort::node
