// How many reads of the disk a node has room for.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "ringfort/limits.h"
#include "ringfort/status.h"
#include "server/descriptors.h"
#include "server/memory.h"

namespace ringfort::server {

/// For each of the two pools [node.disk-threads]. `given` is --disk_threads; 0 stands for 2 to 32.
/// kInvalidArgument: so many would need more descriptors. How much memory they need depends on the
/// values, which the operator knows better.
inline Result<std::size_t> DiskThreads(std::size_t given, const MemoryShares& memory,
                                       const DescriptorBudget& descriptors) {
  // For one thread in each pool. A scan holds a table of each level open, and all of level 0.
  constexpr std::uint64_t kBytesEach = 2 * limits::kFrameMax;
  constexpr std::uint64_t kTablesEach = 32;
  const std::uint64_t most = descriptors.tables / kTablesEach;
  if (given > most) {
    return Status(Code::kInvalidArgument,
                  "--disk_threads=" + std::to_string(given) +
                      " needs more open files than this process may have (give at most " +
                      std::to_string(most) +
                      "; or raise the limit: `ulimit -n`, or LimitNOFILE= of its service)");
  }
  if (given != 0) return given;
  return std::clamp<std::size_t>(std::min(memory.client_bytes / kBytesEach, most), 2, 32);
}

}  // namespace ringfort::server
