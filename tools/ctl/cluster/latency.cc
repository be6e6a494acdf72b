#include "tools/ctl/cluster/latency.h"

#include <chrono>
#include <string>

#include "tools/cli/numbers.h"
#include "tools/cli/screen_width.h"
#include "tools/ctl/output/text_table.h"
#include "tools/survey/survey.h"

namespace ringfort::ctl {
namespace {

constexpr std::uint64_t kSeconds = 10;

std::string TimeText(std::chrono::microseconds took) {
  return took.count() == 0 ? "-"
                           : cli::FixedText(static_cast<double>(took.count()) / 1000, 2) + " ms";
}

}  // namespace

Latencies AskLatencies(Client& client, const std::vector<NodeView>& nodes) {
  constexpr std::chrono::milliseconds kAnswerMax{500};
  Latencies latencies;
  for (const auto& report :
       survey::Ask(client, nodes, {.timeout = kAnswerMax, .load_points = 1, .busiest = 1})) {
    if (!report.status || report.status->load_history.empty()) continue;
    const auto per = [&report](const char* parts, const char* wholes) {
      const auto count = static_cast<double>(report.Counter(wholes).value_or(0));
      return count == 0 ? 0 : static_cast<double>(report.Counter(parts).value_or(0)) / count;
    };
    latencies[report.node.id] = {
        report.status->load_history.back(),  report.status->step_times,
        per("log_entries", "ready_passes"),  per("log_entries", "log_writes"),
        per("log_entries", "log_syncs"),     per("sent_entries", "raft_batches"),
        per("raft_messages", "raft_batches")};
  }
  return latencies;
}

void PrintLoads(const Latencies& latencies, std::ostream& out) {
  TextTable table({">node", ">reads/s", ">p50", ">p99", ">writes/s", ">p50", ">p99"});
  for (const auto& [node, latency] : latencies) {
    const LoadPointView& load = latency.load;
    table.Add({std::to_string(node), cli::CountText(load.reads / kSeconds), TimeText(load.read_p50),
               TimeText(load.read_p99), cli::CountText(load.writes / kSeconds),
               TimeText(load.write_p50), TimeText(load.write_p99)});
  }
  table.Print(out, cli::ScreenWidth(), {});
}

void PrintSteps(const Latencies& latencies, std::ostream& out) {
  TextTable table({">node", "where the time goes", ">a second", ">p50", ">p99"});
  for (const auto& [node, latency] : latencies) {
    for (const StepTimesView& step : latency.steps) {
      table.Add({std::to_string(node), step.what, cli::CountText(step.count / kSeconds),
                 TimeText(step.p50), TimeText(step.p99)});
    }
  }
  table.Print(out, cli::ScreenWidth(), {});
}

void PrintBatching(const Latencies& latencies, std::ostream& out) {
  TextTable table(
      {">node", ">entries a turn", ">a log write", ">a sync", ">a send", ">Raft messages a send"});
  for (const auto& [node, latency] : latencies) {
    table.Add({std::to_string(node), cli::FixedText(latency.entries_per_turn, 1),
               cli::FixedText(latency.entries_per_log_write, 1),
               cli::FixedText(latency.entries_per_sync, 1),
               cli::FixedText(latency.entries_per_send, 1),
               cli::FixedText(latency.messages_per_send, 1)});
  }
  out << "since each node's start:\n";
  table.Print(out, cli::ScreenWidth(), {});
}

Json LatencyJson(const Latency& latency) {
  const LoadPointView& load = latency.load;
  Json json{{"reads", load.reads},
            {"read_p50_us", load.read_p50.count()},
            {"read_p99_us", load.read_p99.count()},
            {"writes", load.writes},
            {"write_p50_us", load.write_p50.count()},
            {"write_p99_us", load.write_p99.count()},
            {"entries_per_turn", latency.entries_per_turn},
            {"entries_per_log_write", latency.entries_per_log_write},
            {"entries_per_sync", latency.entries_per_sync},
            {"entries_per_send", latency.entries_per_send},
            {"messages_per_send", latency.messages_per_send},
            {"steps", Json::array()}};
  for (const StepTimesView& step : latency.steps) {
    json["steps"].push_back({{"what", step.what},
                             {"count", step.count},
                             {"p50_us", step.p50.count()},
                             {"p99_us", step.p99.count()}});
  }
  return json;
}

}  // namespace ringfort::ctl
