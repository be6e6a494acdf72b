// Tasks of several askers, who take turns.
#pragma once

#include <cstddef>
#include <deque>
#include <unordered_map>
#include <utility>

#include "env/loop.h"

namespace ringfort::net {

/// One task of each asker in turn; those of one asker in their order. Not thread-safe.
class RoundRobinQueue {
 public:
  /// `asker` names somebody, and is never looked into.
  void Push(const void* asker, env::Task task) {
    std::deque<env::Task>& queue = queues_[asker];
    if (queue.empty()) turns_.push_back(asker);
    queue.push_back(std::move(task));
    ++size_;
  }

  /// Requires that there is one.
  env::Task Pop() {
    const auto queue = queues_.find(turns_.front());
    turns_.pop_front();
    env::Task task = std::move(queue->second.front());
    queue->second.pop_front();
    --size_;
    if (queue->second.empty()) {
      queues_.erase(queue);
    } else {
      turns_.push_back(queue->first);
    }
    return task;
  }

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

 private:
  /// None is empty.
  std::unordered_map<const void*, std::deque<env::Task>> queues_;
  /// Those that have a queue, in the order of their turns.
  std::deque<const void*> turns_;
  std::size_t size_ = 0;
};

}  // namespace ringfort::net
