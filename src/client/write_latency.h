// Tells writes that have become slow from writes that stand in a queue (decision 0073).
#pragma once

#include <chrono>

#include "base/time.h"
#include "client/tuning.h"

namespace ringfort::client {

/// A queue gets shorter when the window shrinks. The wait for a slow disk does not, and a narrow
/// window then only costs throughput. Of one node; lives on the client's loop.
class WriteLatency {
 public:
  explicit WriteLatency(const WindowTuning& tuning) : tuning_(&tuning) {}

  /// A write was answered so late that the window shrinks. One in each round trip counts.
  void NoteSlow(MonotonicTime sent_at, MonotonicTime now);
  /// One was slow and IsExpected. After a pause, and while the window `had_room`, that was no
  /// queue.
  void NoteExpected(bool had_room, MonotonicTime now) {
    NoteAnswer(now);
    if (had_room && paused_at_ == now) expected_until_ = now + kBelievedFor;
  }
  /// A write that had no answer since `sent_at` comes back: no other node leads.
  void NoteReturn(MonotonicTime sent_at, MonotonicTime now) {
    if (now - sent_at > tuning_->slow_write_max) patient_until_ = now + kBelievedFor;
  }

  /// A write may take so long without a queue.
  [[nodiscard]] bool IsExpected(MonotonicTime sent_at, MonotonicTime now) const {
    return now < expected_until_ && now - sent_at <= expected_;
  }
  /// While the node answers anything, a copy of that write would not be answered sooner.
  [[nodiscard]] bool IsWorthWaiting(MonotonicTime sent_at, MonotonicTime now) const {
    return IsExpected(sent_at, now) ||
           (now < patient_until_ && now - sent_at <= tuning_->bursty_write_max);
  }
  /// How much longer a write that IsExpected could have taken.
  [[nodiscard]] Duration Headroom(Duration took) const { return expected_ - took; }

 private:
  /// Then the window shrinks again, and so finds out whether it still holds.
  static constexpr Duration kBelievedFor = std::chrono::seconds(30);

  void NoteAnswer(MonotonicTime now);

  const WindowTuning* tuning_;
  /// The last slow answer, and the last that came after a pause. A queue flows without pauses.
  MonotonicTime answered_at_ = kNever;
  MonotonicTime paused_at_ = kNever;
  Duration sample_{0};
  MonotonicTime sampled_at_ = kNever;
  int rounds_in_vain_ = 0;
  Duration expected_{0};
  /// Round trips in which that was passed.
  int overshoots_ = 0;
  MonotonicTime expected_until_ = kNever;
  MonotonicTime patient_until_ = kNever;
};

}  // namespace ringfort::client
