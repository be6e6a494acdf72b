// For how long committed entries wait to be applied [liveness.stalled-apply].
#pragma once

#include <algorithm>

#include "base/ids.h"
#include "base/time.h"

namespace ringfort::replica {

/// Times one entry after the other, each the newest when its time began. So a store that is slow
/// shows as well as one that stands still, at no cost for each entry. Not thread-safe.
class ApplyLag {
 public:
  /// Call it often while `applied` is below `applicable`, and once after that.
  void Look(LogIndex applied, LogIndex applicable, MonotonicTime now) {
    if (applied >= applicable) {
      *this = {};
      return;
    }
    if (since_ != kNever) waited_ = now - since_;
    if (applied < timed_) return;
    previous_ = waited_;
    waited_ = Duration(0);
    timed_ = applicable;
    since_ = now;
  }

  /// The entry that is timed, and for how long it had waited at the last look.
  [[nodiscard]] LogIndex timed() const { return timed_; }
  [[nodiscard]] Duration waited() const { return waited_; }
  /// Unlike waited(), it does not fall to zero with each entry that is timed.
  [[nodiscard]] Duration lately() const { return std::max(waited_, previous_); }

 private:
  LogIndex timed_;
  MonotonicTime since_ = kNever;
  Duration waited_{0};
  Duration previous_{0};
};

}  // namespace ringfort::replica
