#include "server/descriptors.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

namespace ringfort::server {
namespace {

constexpr std::uint64_t kProcess = 48;
constexpr std::uint64_t kEachLoop = 4;
constexpr std::uint64_t kLogSpare = 16;
constexpr std::uint64_t kPeersMin = 64;
constexpr std::uint64_t kPeersMax = 512;
constexpr std::uint64_t kOperators = 32;
constexpr std::uint64_t kUnidentifiedMin = 32;
constexpr std::uint64_t kUnidentifiedMax = 512;
constexpr std::uint64_t kClientsMin = 32;
// RocksDB opens as many at a time for one compaction.
constexpr std::uint64_t kTablesMin = 64;
// More tables than that a node hardly has; each that is open costs some KiB of memory.
constexpr std::uint64_t kTablesMax = std::uint64_t{1} << 18;

/// All but clients and tables.
DescriptorBudget FirstOf(std::uint64_t limit, const DescriptorNeeds& needs) {
  DescriptorBudget budget;
  budget.process = kProcess + kEachLoop * needs.loops + needs.http;
  budget.log = 2 * needs.log_segments + kLogSpare;
  budget.peers = std::clamp(limit / 8, kPeersMin, kPeersMax);
  budget.operators = kOperators;
  budget.unidentified = std::clamp(limit / 32, kUnidentifiedMin, kUnidentifiedMax);
  return budget;
}

std::uint64_t SumOfFirst(const DescriptorBudget& budget) {
  return budget.process + budget.log + budget.peers + budget.operators + budget.unidentified;
}

/// The least limit from `limit` on that is enough. Some parts grow with it.
std::uint64_t EnoughFrom(std::uint64_t limit, const DescriptorNeeds& needs) {
  const std::uint64_t least = SumOfFirst(FirstOf(limit, needs)) + kClientsMin + kTablesMin;
  return limit >= least ? limit : EnoughFrom(least, needs);
}

}  // namespace

std::uint64_t RaiseDescriptorLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;  // What it is nearly everywhere.
  const rlim_t before = limit.rlim_cur;
  limit.rlim_cur = limit.rlim_max;
  return ::setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : before;
}

void ReserveDescriptorTable(std::uint64_t limit) {
  constexpr std::uint64_t kReservedMax = std::uint64_t{1} << 16;
  const int highest = static_cast<int>(std::min(limit, kReservedMax)) - 1;
  // The table never shrinks.
  if (const int fd = ::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, highest); fd >= 0) ::close(fd);
}

Result<DescriptorBudget> DivideDescriptors(std::uint64_t limit, const DescriptorNeeds& needs) {
  DescriptorBudget budget = FirstOf(limit, needs);
  if (const std::uint64_t least = EnoughFrom(limit, needs); limit < least) {
    return Status(Code::kInvalidArgument,
                  "this process may have " + std::to_string(limit) +
                      " files open, and the node needs " + std::to_string(least) + ", " +
                      std::to_string(budget.log) +
                      " of them for its log (raise the limit: `ulimit -n`, or LimitNOFILE= of its "
                      "service; or give larger files by --log_segment_mb)");
  }
  const std::uint64_t left = limit - SumOfFirst(budget);
  budget.clients = std::clamp(std::min(left / 2, left - kTablesMin), kClientsMin,
                              std::max(kClientsMin, needs.clients_max));
  budget.tables = std::min(left - budget.clients, kTablesMax);
  return budget;
}

}  // namespace ringfort::server
