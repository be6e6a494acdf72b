// What a node's directory says of the node, as it is now and as it is stored.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "env/loop.h"
#include "ringfort/disk.pb.h"
#include "ringfort/status.h"
#include "storage/identity_store.h"

namespace ringfort::node {

/// Lives on the control loop; its disk work on a pool that no client's read can fill: a peer that
/// has started anew is not heard before that is stored.
class IdentityKeeper {
 public:
  IdentityKeeper(proto::Identity identity, storage::IdentityStore* store, env::Loop* control,
                 env::Executor* pool, std::function<void(const Status&)> on_fatal)
      : identity_(std::move(identity)),
        store_(store),
        control_(control),
        pool_(pool),
        on_fatal_(std::move(on_fatal)) {}

  [[nodiscard]] const proto::Identity& get() const { return identity_; }
  /// What is changed lasts once it is saved.
  [[nodiscard]] proto::Identity* edit() { return &identity_; }
  /// Stores it as it is now; what is asked for while that is under way is stored together after it.
  /// `then` only where it lasts: on a full disk, once there is room.
  void Save(std::function<void()> then = [] {});
  /// A disk that is full is not tried again.
  void Stop() { stopped_ = true; }

 private:
  using Told = std::vector<std::function<void()>>;
  void SaveNow();
  void SaveLater(Told told);

  proto::Identity identity_;
  storage::IdentityStore* const store_;
  env::Loop* const control_;
  env::Executor* const pool_;
  const std::function<void(const Status&)> on_fatal_;
  bool saving_ = false;
  bool stopped_ = false;
  /// To be told once the next saving is done.
  Told unsaved_;
};

}  // namespace ringfort::node
