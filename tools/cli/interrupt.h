// Ctrl-C and a polite kill, as the end of a wait instead of the end of the process.
#pragma once

#include <chrono>

namespace ringfort::cli {

/// While it lives, the first SIGINT and the first SIGTERM only end Wait; a second one does what
/// it did before: as a rule, it ends the process. One at a time in a process; for one thread.
class Interrupt {
 public:
  Interrupt();
  ~Interrupt();
  Interrupt(const Interrupt&) = delete;
  Interrupt& operator=(const Interrupt&) = delete;

  /// True when `duration` has passed (at once if it is not above zero); false, within 50 ms, once a
  /// signal has come, and from then on always.
  bool Wait(std::chrono::nanoseconds duration) const;
};

}  // namespace ringfort::cli
