#include "server/loop_plan.h"

#include <sched.h>

#include <algorithm>
#include <thread>

#include "base/text.h"

namespace ringfort::server {
namespace {

Status WrongCpus(const std::string& what, const std::string& todo) {
  return {Code::kInvalidArgument, "--loop_cpus: " + what + " (" + todo + ")"};
}

std::string ListOf(const std::set<std::size_t>& cpus) {
  std::string list;
  for (const std::size_t cpu : cpus) list += (list.empty() ? "" : ",") + std::to_string(cpu);
  return OneLine(list, 200);
}

}  // namespace

std::set<std::size_t> AllowedCpus() {
  cpu_set_t mask;
  const bool is_known = ::sched_getaffinity(0, sizeof(mask), &mask) == 0;
  const std::size_t machines = std::thread::hardware_concurrency();
  std::set<std::size_t> cpus;
  for (std::size_t cpu = 0; cpu < CPU_SETSIZE; ++cpu) {
    if (is_known ? CPU_ISSET(cpu, &mask) : cpu < machines) cpus.insert(cpu);
  }
  return cpus;
}

Result<LoopPlan> PlanLoops(std::size_t io_threads, const std::vector<std::string>& loop_cpus,
                           const std::set<std::size_t>& allowed, std::uint64_t quota,
                           std::size_t nodes) {
  if (loop_cpus.empty()) {
    const std::size_t usable = std::min<std::uint64_t>(allowed.size(), quota) / nodes;
    const std::size_t half = std::clamp<std::size_t>(usable / 2, 1, kLoopsMax);
    return LoopPlan{io_threads != 0 ? io_threads : half, {}};
  }
  const std::string count = "it names " + std::to_string(loop_cpus.size()) + " processor(s)";
  if (loop_cpus.size() > kLoopsMax) {
    return WrongCpus(count, "name at most " + std::to_string(kLoopsMax));
  }
  if (io_threads != 0 && io_threads != loop_cpus.size()) {
    return WrongCpus(count + ", and --io_threads is " + std::to_string(io_threads),
                     "name one for each event loop, or leave --io_threads out");
  }
  LoopPlan plan{loop_cpus.size(), {}};
  for (const std::string& item : loop_cpus) {
    const auto is_it = [&item](std::size_t cpu) { return std::to_string(cpu) == item; };
    const auto cpu = std::ranges::find_if(allowed, is_it);
    if (cpu == allowed.end()) {
      return WrongCpus("'" + OneLine(item, 40) + "' is no processor that this process may use",
                       "name some of " + ListOf(allowed));
    }
    plan.cpus.push_back(*cpu);
  }
  return plan;
}

PoolPlan PlanPools(std::size_t loops, std::size_t disk_threads) {
  constexpr std::size_t kReadsLeast = 4;
  const std::size_t reads = std::max(kReadsLeast, std::min(loops, disk_threads));
  return {.reads = reads, .applies = reads / 2};
}

}  // namespace ringfort::server
