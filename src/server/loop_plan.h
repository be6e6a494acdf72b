// How many event loops a node has, and on which processors (decision 0042); and the pools that
// work for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "ringfort/status.h"
#include "server/control_group.h"

namespace ringfort::server {

inline constexpr std::size_t kLoopsMax = 64;

struct LoopPlan {
  /// 1 to kLoopsMax.
  std::size_t count = 1;
  /// One for each loop; empty: the kernel chooses.
  std::vector<std::size_t> cpus;
};

/// The processors on which the calling thread may run, by `taskset` and by its control group; all
/// where the kernel does not say. At most the first 1,024.
std::set<std::size_t> AllowedCpus();

/// Of --io_threads, at most kLoopsMax, and the items of --loop_cpus. kInvalidArgument where an item
/// is none of `allowed`, or the two do not agree. `quota`: the time of so many processors is all
/// that the process gets; more loops would use it up early in each period, and all wait for the
/// next. `nodes`, at least 1, share the processors. Pure.
Result<LoopPlan> PlanLoops(std::size_t io_threads, const std::vector<std::string>& loop_cpus,
                           const std::set<std::size_t>& allowed, std::uint64_t quota = kUnlimited,
                           std::size_t nodes = 1);

/// How many tasks run at once while the disk is quick [node.disk-threads].
struct PoolPlan {
  std::size_t reads = 0;
  std::size_t applies = 0;
};

/// They grow with the loops, up to `disk_threads`. Pure.
PoolPlan PlanPools(std::size_t loops, std::size_t disk_threads);

}  // namespace ringfort::server
