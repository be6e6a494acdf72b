// A process has so many file descriptors: who of a node may have how many of them.
#pragma once

#include <cstdint>

#include "ringfort/status.h"

namespace ringfort::server {

/// Raises what the process may open to what the system lets it (RLIMIT_NOFILE, soft to hard);
/// returns how many that is now. Before anything is opened.
std::uint64_t RaiseDescriptorLimit();

/// Has the kernel make room for `limit` descriptors now, 65,536 at most, at 8 bytes each. Else it
/// doubles its table on demand, and the thread that asks waits for an RCU grace period, about 15
/// ms: also a loop that accepts a client. Where it fails, that is all that is lost.
void ReserveDescriptorTable(std::uint64_t limit);

/// Numbers of descriptors. What the node cannot do without comes first, the rest is shared by its
/// clients and RocksDB's tables: who has fewer waits for others or opens a file again.
struct DescriptorBudget {
  /// Loops, identity, directories, locks, RocksDB's own log.
  std::uint64_t process = 0;
  /// Segments of the log, twice as many as its budget, and those in the making.
  std::uint64_t log = 0;
  /// Two lanes to and from each of the other nodes, with those that take the place of broken ones.
  std::uint64_t peers = 0;
  /// Connections on which an operator looks at a node that is full of clients.
  std::uint64_t operators = 0;
  /// Connections that have not said yet whose they are, and those that are being closed.
  std::uint64_t unidentified = 0;
  std::uint64_t clients = 0;
  /// Of RocksDB (max_open_files): tables that are held open.
  std::uint64_t tables = 0;
};

struct DescriptorNeeds {
  std::uint64_t loops = 1;
  /// Files that the log may have within its budget.
  std::uint64_t log_segments = 0;
  /// Clients are never given more.
  std::uint64_t clients_max = 0;
  /// Of those who look at the node over HTTP.
  std::uint64_t http = 0;
};

/// Divides `limit` descriptors; the sum is never more. kInvalidArgument: they are too few for these
/// needs, with how many it takes.
Result<DescriptorBudget> DivideDescriptors(std::uint64_t limit, const DescriptorNeeds& needs);

}  // namespace ringfort::server
