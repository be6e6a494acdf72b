#include "tools/bench/processor_time.h"

#include <algorithm>
#include <chrono>
#include <ctime>

#include "tools/survey/survey.h"

namespace ringfort::bench {

ProcessorTimes ReadProcessorTimes(Client& client) {
  constexpr std::chrono::seconds kAnswerMax{1};
  ProcessorTimes times;
  times.client = static_cast<double>(std::clock());  // POSIX has it in microseconds.
  const Result<ClusterView> map = client.Map({.timeout = kAnswerMax});
  if (!map.ok()) return times;
  for (const auto& one : survey::Ask(client, map->nodes, {.timeout = kAnswerMax, .busiest = 1})) {
    if (const auto us = one.Counter("cpu_us")) times.nodes[one.node.id] = static_cast<double>(*us);
  }
  return times;
}

ProcessorTimes PerRequest(const ProcessorTimes& before, const ProcessorTimes& after,
                          std::uint64_t requests) {
  const auto count = static_cast<double>(std::max<std::uint64_t>(requests, 1));
  ProcessorTimes each;
  each.client = (after.client - before.client) / count;
  for (const auto& [node, time] : after.nodes) {
    const auto earlier = before.nodes.find(node);
    if (earlier == before.nodes.end() || earlier->second > time) continue;
    each.nodes[node] = (time - earlier->second) / count;
  }
  return each;
}

}  // namespace ringfort::bench
