// Stands for the pool of the test's own thread.
#pragma once

#include <string>

#include "base/disk_wait.h"

namespace ringfort {

struct SomeDiskListener final : DiskWait::Listener {
  void OnWaitBegins(DiskWait::Access /*access*/) override { waits += '('; }
  void OnWaitEnds() override { waits += ')'; }
  bool HasComputedLong() override { return --looks_while_short < 0; }
  bool IsCrowded() override { return is_crowded; }

  std::string waits;
  int looks_while_short = 0;
  bool is_crowded = false;
};

}  // namespace ringfort
