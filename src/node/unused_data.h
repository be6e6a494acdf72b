// Data that are no replica's any more: dropped once nobody reads them.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/time.h"
#include "env/loop.h"
#include "ringfort/status.h"
#include "storage/shard_store.h"

namespace ringfort::node {

/// Lives on the control loop; its disk work on the pool.
class UnusedData {
 public:
  UnusedData(storage::ShardStore* store, env::Loop* control, env::Executor* pool,
             std::function<void(const Status&)> on_fatal)
      : store_(store), control_(control), pool_(pool), on_fatal_(std::move(on_fatal)) {}

  void DropLater(storage::ShardStore::Name name, std::weak_ptr<storage::ShardData> readers) {
    waiting_.emplace_back(name, std::move(readers));
  }
  /// Looks now, and then every second.
  void Start();
  void Stop() { stopped_ = true; }

 private:
  storage::ShardStore* const store_;
  env::Loop* const control_;
  env::Executor* const pool_;
  const std::function<void(const Status&)> on_fatal_;
  /// One task at a time: on a full disk it waits, and the pool has other work.
  std::atomic<bool> dropping_{false};
  bool stopped_ = false;
  std::vector<std::pair<storage::ShardStore::Name, std::weak_ptr<storage::ShardData>>> waiting_;
};

}  // namespace ringfort::node
