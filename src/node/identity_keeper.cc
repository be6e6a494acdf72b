#include "node/identity_keeper.h"

#include <chrono>
#include <iterator>
#include <memory>
#include <utility>

namespace ringfort::node {
namespace {

/// Until a full disk is tried again.
constexpr Duration kRoomPause = std::chrono::milliseconds(500);

}  // namespace

void IdentityKeeper::Save(std::function<void()> then) {
  unsaved_.push_back(std::move(then));
  if (!saving_) SaveNow();
}

void IdentityKeeper::SaveNow() {
  saving_ = true;
  pool_->Post(
      [this, told = std::exchange(unsaved_, {}), bytes = identity_.SerializeAsString()] mutable {
        const Status status = store_->Save(bytes);
        control_->Post([this, told = std::move(told), status] mutable {
          saving_ = false;
          if (status.code() == Code::kDiskFull) return SaveLater(std::move(told));
          if (!status.ok()) return on_fatal_(status);
          if (!unsaved_.empty()) SaveNow();
          for (const std::function<void()>& then : told) then();
        });
      });
}

/// Nothing was changed, and there may be room again soon: whoever waits for it waits on.
void IdentityKeeper::SaveLater(Told told) {
  unsaved_.insert(unsaved_.begin(), std::make_move_iterator(told.begin()),
                  std::make_move_iterator(told.end()));
  saving_ = true;
  control_->RunAt(control_->Now() + kRoomPause, [this] {
    if (!stopped_) SaveNow();
  });
}

}  // namespace ringfort::node
