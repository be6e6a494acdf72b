// A damaged replica's turn to be repaired: a node repairs one copy at a time.
#pragma once

#include <chrono>
#include <memory>

#include "base/time.h"
#include "replica/host.h"

namespace ringfort::replica {

/// Lives on the replica's loop.
class RepairSlot {
 public:
  /// Takes the slot, or gives it back where no transfer `gets_on` for long. Returns whether the
  /// primary is to be told: after such a change, and once a second.
  bool Update(bool gets_on, MonotonicTime now, Host* host) {
    const bool was_held = is_held();
    // Without the slot nothing is asked for, and what is left of an earlier offer may have no
    // sender.
    if (was_held && gets_on) used_at_ = now;
    if (now >= used_at_ + kPatience) slot_ = was_held ? nullptr : host->TakeRepairSlot();
    if (is_held() != was_held) {
      used_at_ = now;
    } else if (now < told_at_ + kTellPause) {
      return false;
    }
    told_at_ = now;
    return true;
  }
  void Release() { slot_.reset(); }
  [[nodiscard]] bool is_held() const { return slot_ != nullptr; }

 private:
  static constexpr Duration kTellPause = std::chrono::seconds(1);
  /// So long the slot is held in vain; then it is left to others for as long.
  static constexpr Duration kPatience = std::chrono::seconds(10);

  std::shared_ptr<const void> slot_;
  /// When it was taken, given back, or last of use.
  MonotonicTime used_at_ = kNever;
  MonotonicTime told_at_ = kNever;
};

}  // namespace ringfort::replica
