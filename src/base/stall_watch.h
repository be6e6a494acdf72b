// Notices that work waits, and none of it gets done.
#pragma once

#include "base/time.h"

namespace ringfort {

/// `Count` counts the pieces of work. Not thread-safe.
template <typename Count>
class StallWatch {
 public:
  /// For at least how long `done` has stood still below `begun`. Look often: what happens between
  /// two looks is not seen.
  Duration Look(Count done, Count begun, MonotonicTime now) {
    const bool waits = begun > done;
    if (!waits || since_ == kNever || done != done_) since_ = waits ? now : kNever;
    done_ = done;
    return waits ? now - since_ : Duration(0);
  }
  void Forget() { since_ = kNever; }

 private:
  Count done_{};
  MonotonicTime since_ = kNever;
};

}  // namespace ringfort
