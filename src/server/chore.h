// What a node does again and again beside its work.
#pragma once

#include <atomic>
#include <utility>

#include "base/time.h"
#include "env/loop.h"

namespace ringfort::server {

/// Destroyed after its loop and its pool have stopped.
class Chore {
 public:
  /// The task runs on the pool, once in each `pause`, or up to 50 ms less. While it still runs, its
  /// next turns are left out.
  Chore(Duration pause, env::Loop* loop, env::Executor* pool, env::Task task)
      : pause_(pause), loop_(loop), pool_(pool), task_(std::move(task)) {}

  /// Once.
  void Start() {
    loop_->Post([this] { Later(); });
  }

 private:
  // The end of the task does not wake the loop: an idle node wakes once a beat (decision 0096).
  void Later() {
    loop_->RunAt(WithHeartbeatAfter(loop_->Now(), pause_), [this] {
      Later();
      if (runs_.exchange(true)) return;
      pool_->Post([this] {
        task_();
        runs_ = false;
      });
    });
  }

  const Duration pause_;
  env::Loop* const loop_;
  env::Executor* const pool_;
  env::Task task_;
  std::atomic<bool> runs_{false};
};

}  // namespace ringfort::server
