// What a load costs this process and each node, in processor time.
#pragma once

#include <cstdint>
#include <map>

#include "ringfort/client.h"

namespace ringfort::bench {

/// In microseconds, user and system together. For one request that is also the seconds for a
/// million.
struct ProcessorTimes {
  double client = 0;
  /// By node. Without those that do not answer, or do not tell this client.
  std::map<std::uint32_t, double> nodes;
};

/// Since the start of each process.
ProcessorTimes ReadProcessorTimes(Client& client);
/// For each of the requests between two readings; without nodes whose time went back.
ProcessorTimes PerRequest(const ProcessorTimes& before, const ProcessorTimes& after,
                          std::uint64_t requests);

}  // namespace ringfort::bench
