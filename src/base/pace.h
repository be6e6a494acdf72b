// How often something may happen, by who does it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

#include "base/time.h"

namespace ringfort {

/// So many at once, and then one in each pause: the generic cell rate algorithm (ITU-T I.371, annex
/// A). Bounded, however many there are. One thread.
class Pace {
 public:
  Pace(int burst, Duration pause) : burst_(burst), pause_(pause) {}

  /// Until `who` may; 0: now. Who is 0 always may.
  Duration WaitOf(std::uint64_t who, MonotonicTime now);
  /// It has happened, or will in its turn.
  void Count(std::uint64_t who, MonotonicTime now);

  /// How many it remembers.
  [[nodiscard]] std::size_t size() const { return debts_.size(); }

 private:
  /// Null for 0. One that all share for whom there is no more room.
  MonotonicTime* DebtOf(std::uint64_t who, MonotonicTime now);

  int burst_;
  Duration pause_;
  /// Until when each has done more than the pace allows; forgotten after that.
  std::unordered_map<std::uint64_t, MonotonicTime> debts_;
  /// With so many, those that are over are forgotten.
  std::size_t sweep_at_ = 0;
};

}  // namespace ringfort
