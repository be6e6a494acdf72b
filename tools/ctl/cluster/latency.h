// What the nodes were asked of late, how long that took, and where the time went.
#pragma once

#include <map>
#include <ostream>
#include <vector>

#include "ringfort/admin.h"
#include "ringfort/client.h"
#include "tools/ctl/output/json_bytes.h"

namespace ringfort::ctl {

/// Of one node, in its last 10 s.
struct Latency {
  LoadPointView load;
  std::vector<StepTimesView> steps = {};
  /// Means since its start; 0: its release does not say.
  double entries_per_turn = 0;
  double entries_per_log_write = 0;
  double entries_per_sync = 0;
  double entries_per_send = 0;
  double messages_per_send = 0;
};
/// By node; without those that do not answer soon, or have run for less than that.
using Latencies = std::map<std::uint32_t, Latency>;

Latencies AskLatencies(Client& client, const std::vector<NodeView>& nodes);

/// A line for each node.
void PrintLoads(const Latencies& latencies, std::ostream& out);
/// A line for each node and step.
void PrintSteps(const Latencies& latencies, std::ostream& out);
/// A line for each node: how much goes together.
void PrintBatching(const Latencies& latencies, std::ostream& out);
Json LatencyJson(const Latency& latency);

}  // namespace ringfort::ctl
