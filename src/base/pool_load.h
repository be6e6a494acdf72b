// What a pool of threads is doing at one moment.
#pragma once

#include <cstddef>

#include "base/time.h"

namespace ringfort {

struct PoolLoad {
  std::size_t threads_max = 0;
  /// Tasks that have not begun.
  std::size_t queued = 0;
  /// Tasks that have begun, and are not `waiting`.
  std::size_t running = 0;
  /// Tasks that wait for a slow disk, and have made room for others [node.disk-threads].
  std::size_t waiting = 0;
  /// A moving average of the small reads of lookups or of scans, whichever is higher. None counts
  /// as more than 2 ms.
  Duration mean_wait{0};
};

}  // namespace ringfort
