// Threads for work that may block: disk reads that miss the cache, and the like.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "base/pool_load.h"
#include "env/loop.h"
#include "net/round_robin_queue.h"

namespace ringfort::net {

/// Runs tasks on a bounded number of threads. Askers take turns, one task each; the tasks of one
/// begin in the order in which they were posted. What Post takes is one asker's. The queues have no
/// bound of their own: whoever posts bounds what it has in flight.
class BlockingPool final : public env::Executor {
 public:
  /// A task begins while fewer than `parallelism` run. While the disk is slow, those in a DiskWait
  /// do not count: for them it grows, up to `threads_max` threads in all [node.disk-threads].
  explicit BlockingPool(std::size_t parallelism, const char* name = "pool",
                        std::size_t threads_max = 0);
  BlockingPool(const BlockingPool&) = delete;
  BlockingPool& operator=(const BlockingPool&) = delete;
  ~BlockingPool() override { Stop(); }

  /// Lets the running tasks end, drops the others and all that come later, joins. Again: nothing.
  void Stop();

  void Post(env::Task task) override { PostFor(nullptr, std::move(task)); }
  void PostFor(const void* asker, env::Task task) override;
  /// Its calls are the tasks of one asker. After Stop the calling thread makes the rest.
  void ParallelFor(std::size_t count, const std::function<void(std::size_t)>& work) override;

  /// Thread-safe.
  [[nodiscard]] PoolLoad Load() const;

 private:
  class TaskTimer;

  void OnLongWaitBegins();
  void OnLongWaitEnds();
  void AddThread();
  void Work();
  /// Requires the lock.
  [[nodiscard]] bool MayBegin() const { return !queue_.empty() && running_ < parallelism_; }

  const std::size_t parallelism_;
  const std::size_t threads_max_;
  const char* const name_;
  /// Moving averages of the DiskWaits. Of two that end at once, one may be lost.
  std::atomic<Duration> mean_lookup_wait_{Duration(0)};
  std::atomic<Duration> mean_scan_wait_{Duration(0)};
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  // With mutex_.
  RoundRobinQueue queue_;
  /// Tasks that have begun: outside a long wait, and inside one.
  std::size_t running_ = 0;
  std::size_t waiting_ = 0;
  bool stopping_ = false;
  /// Does not change once it is stopping.
  std::vector<std::thread> threads_;
};

}  // namespace ringfort::net
