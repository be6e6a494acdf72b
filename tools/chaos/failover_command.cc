#include "tools/chaos/failover_command.h"

#include <stdlib.h>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>
#include <vector>

#include "tools/bench/histogram.h"
#include "tools/chaos/failover.h"
#include "tools/chaos/run_command.h"
#include "tools/cli/errors.h"
#include "tools/cli/interrupt.h"
#include "tools/cli/numbers.h"

namespace ringfort::chaos {
namespace {

void PrintCosts(const cli::CommandLine& line, const std::vector<FailoverCost>& costs) {
  nlohmann::ordered_json json = {
      {"definition",
       "the longest time, of any shard, from the end of its last successful write before the event "
       "to the end of its next one"},
      {"kinds", nlohmann::ordered_json::array()}};
  for (const FailoverCost& cost : costs) {
    json["kinds"].push_back({{"name", cost.kind},
                             {"times", cost.gaps_ms.size()},
                             {"median_ms", bench::Percentile(cost.gaps_ms, 0.5)},
                             {"p99_ms", bench::Percentile(cost.gaps_ms, 0.99)},
                             {"max_ms", cost.gaps_ms.back()},
                             {"write_p99_ms", cost.write_p99_ms},
                             {"failed_writes", cost.failed}});
  }
  if (line.Text("format") == "json") {
    std::cout << json.dump(2) << "\n";
    return;
  }
  for (const auto& kind : json["kinds"]) {
    const auto ms = [&kind](const char* name) {
      return cli::FixedText(kind[name].get<double>(), 0);
    };
    std::cout << kind["name"].get<std::string>() << ", " << kind["times"]
              << " times: no writes for " << ms("median_ms") << " ms (median), " << ms("p99_ms")
              << " ms (p99), " << ms("max_ms") << " ms (longest); writes meanwhile took up to "
              << ms("write_p99_ms") << " ms (p99), and " << kind["failed_writes"] << " failed\n";
  }
}

}  // namespace

std::string AllKinds() {
  std::string kinds;
  for (const FailoverKind& kind : FailoverKinds()) {
    kinds += (kinds.empty() ? "" : ",") + std::string(kind.name);
  }
  return kinds;
}

int FailoverCommand(const cli::CommandLine& line) {
  for (const std::string& kind : line.List("kinds")) {
    if (std::none_of(FailoverKinds().begin(), FailoverKinds().end(),
                     [&kind](const FailoverKind& known) { return known.name == kind; })) {
      return cli::Fail(std::cerr, "failover",
                       {Code::kInvalidArgument,
                        "--kinds: there is no '" + kind + "' (there are " + AllKinds() + ")"});
    }
  }
  std::string dir = (std::filesystem::temp_directory_path() / "ringfort-chaos-XXXXXX").string();
  if (::mkdtemp(dir.data()) == nullptr) {
    return cli::Fail(std::cerr, "failover", {Code::kIoError, "cannot make " + dir});
  }
  const cli::Interrupt interrupt;
  const auto costs = MeasureFailover({.kinds = line.List("kinds"),
                                      .times = line.Number("times"),
                                      .nodes = static_cast<std::uint32_t>(line.Number("nodes")),
                                      .shards = static_cast<std::uint32_t>(line.Number("shards")),
                                      .programs = ProgramsOf(line),
                                      .dir = dir,
                                      .secure = line.Switch("secure"),
                                      .progress = [&interrupt](const std::string& text) {
                                        std::cerr << text << "\n";
                                        return interrupt.Wait(std::chrono::nanoseconds(0));
                                      }});
  std::error_code error;
  if (!costs.ok()) {
    std::cerr << "The nodes' logs are in " << dir << "\n";
    return cli::Fail(std::cerr, "failover", costs.status());
  }
  std::filesystem::remove_all(dir, error);
  PrintCosts(line, *costs);
  return cli::kDone;
}

}  // namespace ringfort::chaos
