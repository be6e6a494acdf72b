// How many reads of the disk a node has room for.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "ringfort/limits.h"
#include "server/descriptors.h"
#include "server/memory.h"

namespace ringfort::server {

/// What --disk_threads=0 stands for, 2 to 32 [node.disk-threads].
inline std::size_t DefaultDiskThreads(const MemoryShares& memory,
                                      const DescriptorBudget& descriptors) {
  // For one thread in each of the two pools. Each holds one table open, and most are for others.
  constexpr std::uint64_t kBytesEach = 2 * limits::kFrameMax;
  constexpr std::uint64_t kTablesEach = 32;
  return std::clamp<std::uint64_t>(
      std::min(memory.client_bytes / kBytesEach, descriptors.tables / kTablesEach), 2, 32);
}

}  // namespace ringfort::server
