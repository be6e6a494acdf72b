// The sequence numbers of one session: which are out, and below which the client has every answer.
#pragma once

#include <bitset>
#include <cstddef>
#include <utility>

#include "base/fifo.h"
#include "base/ids.h"
#include "ringfort/limits.h"

namespace ringfort::client {

/// What replicas keep of a write's outcome.
struct Counters {
  /// So many numbers at most.
  std::size_t most = 0;
  /// It has several increments: only such a write is refused for what is kept already.
  bool are_several = false;
};

/// Numbers are taken from 1 upwards and finished in any order. Replicas keep the outcome of every
/// number from first_unanswered() on, so at most kUnfinishedWritesMax numbers span from there.
class SequenceWindow {
 public:
  static constexpr std::size_t kSpan = limits::kUnfinishedWritesMax;

  /// No number can be taken before the lowest unfinished one is finished.
  [[nodiscard]] bool full() const { return next_ - first_ >= kSpan; }
  /// Whether such a write may follow [session.counters].
  [[nodiscard]] bool HasRoomFor(Counters counters) const {
    const bool is_bounded = counters.are_several || last_with_several_ >= first_;
    return !full() &&
           (!is_bounded || counters_ + counters.most <= limits::kUnfinishedIncrementsMax);
  }
  /// Below it every number is finished. Never decreases. Travels with each write.
  [[nodiscard]] Sequence first_unanswered() const { return first_; }

  /// The next number. The window has room for it.
  Sequence Take(Counters counters = {});
  /// The number was taken and not finished yet. A write that the client gave up on counts as
  /// finished: it will never be retried, and once a later write has brought a higher
  /// first_unanswered to the shard, a copy that is still on its way is refused
  /// [session.opened-by-log].
  void Finish(Sequence sequence);

 private:
  Sequence first_{1};
  Sequence next_{1};
  /// Of the numbers in [first_, next_), at their value modulo kSpan: finished out of order.
  std::bitset<kSpan> finished_;
  /// Those of them with counters, and how many each has; how many all have.
  Fifo<std::pair<Sequence, std::size_t>> with_counters_;
  std::size_t counters_ = 0;
  Sequence last_with_several_;
};

}  // namespace ringfort::client
