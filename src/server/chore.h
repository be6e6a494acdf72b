// What a node does again and again beside its work.
#pragma once

#include <utility>

#include "base/time.h"
#include "env/loop.h"

namespace ringfort::server {

/// Destroyed after its loop and its pool have stopped.
class Chore {
 public:
  /// The task runs on the pool, each time `pause` after it ended before, or up to 50 ms less.
  Chore(Duration pause, env::Loop* loop, env::Executor* pool, env::Task task)
      : pause_(pause), loop_(loop), pool_(pool), task_(std::move(task)) {}

  /// Once.
  void Start() {
    loop_->Post([this] { Later(); });
  }

 private:
  void Later() {
    loop_->RunAt(WithHeartbeatAfter(loop_->Now(), pause_), [this] {
      pool_->Post([this] {
        task_();
        Start();
      });
    });
  }

  const Duration pause_;
  env::Loop* const loop_;
  env::Executor* const pool_;
  env::Task task_;
};

}  // namespace ringfort::server
