#include "node/unused_data.h"

#include <chrono>

namespace ringfort::node {
namespace {

constexpr Duration kPause = std::chrono::seconds(1);

}  // namespace

void UnusedData::Start() {
  if (stopped_) return;
  std::vector<storage::ShardStore::Name> free;
  std::erase_if(waiting_, [&](const auto& one) {
    if (dropping_ || !one.second.expired()) return false;
    free.push_back(one.first);
    return true;
  });
  if (!free.empty()) {
    dropping_ = true;
    pool_->Post([this, free] {
      for (const storage::ShardStore::Name& name : free) {
        const Status status = store_->Drop(name);
        // Damaged data may have been gone before.
        if (!status.ok() && status.code() != Code::kNotFound) on_fatal_(status);
      }
      dropping_ = false;
    });
  }
  control_->RunAt(NextMultiple(control_->Now(), kPause), [this] { Start(); });
}

}  // namespace ringfort::node
