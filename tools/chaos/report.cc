#include "tools/chaos/report.h"

#include <algorithm>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>

#include "tools/bench/histogram.h"

namespace ringfort::chaos {

std::vector<FaultCost> CostsOf(const RunRecord& record) {
  std::map<std::string, std::vector<double>> by_name;
  for (const FaultRecord& fault : record.faults) {
    if (!fault.is_action) by_name[fault.name].push_back(fault.unavailable_ms);
  }
  std::vector<FaultCost> costs;
  for (auto& [name, times] : by_name) {
    std::sort(times.begin(), times.end());
    costs.push_back({name, times.size(), bench::Percentile(times, 0.5),
                     bench::Percentile(times, 0.99), times.back()});
  }
  return costs;
}

std::string JsonReport(const RunRecord& record) {
  const auto seconds = [&record](std::int64_t moment_ns) {
    return static_cast<double>(moment_ns - record.begin_ns) / 1e9;
  };
  const char* const verdict = !record.violations.empty()   ? "violation"
                              : !record.too_little.empty() ? "too little"
                                                           : "ok";
  nlohmann::ordered_json json = {{"verdict", verdict},
                                 {"sentence", SentenceOf(record)},
                                 {"command", record.command},
                                 {"release", record.release},
                                 {"seed", record.seed},
                                 {"nodes", record.nodes},
                                 {"shards", record.shards},
                                 {"seconds", seconds(record.end_ns)},
                                 {"operations", record.operations},
                                 {"unknown", record.unknown},
                                 {"unavailable_definition",
                                  "the longest time for which writes to a shard failed or hung, of "
                                  "those times that began while "
                                  "the fault lasted"},
                                 {"fault_kinds", nlohmann::ordered_json::array()},
                                 {"violations", nlohmann::ordered_json::array()},
                                 {"faults", nlohmann::ordered_json::array()},
                                 {"outages", nlohmann::ordered_json::array()},
                                 {"samples", nlohmann::ordered_json::array()}};
  for (const FaultCost& cost : CostsOf(record)) {
    json["fault_kinds"].push_back({{"name", cost.name},
                                   {"count", cost.count},
                                   {"unavailable_median_ms", cost.median_ms},
                                   {"unavailable_p99_ms", cost.p99_ms},
                                   {"unavailable_max_ms", cost.max_ms}});
  }
  for (const Violation& violation : record.violations) {
    json["violations"].push_back({{"what", violation.what}, {"proof", violation.proof}});
  }
  for (const FaultRecord& fault : record.faults) {
    nlohmann::ordered_json one = {{"name", fault.name},
                                  {"detail", fault.detail},
                                  {"begin_s", seconds(fault.begin_ns)},
                                  {"end_s", seconds(fault.end_ns)}};
    if (!fault.is_action) one["unavailable_ms"] = fault.unavailable_ms;
    if (!fault.had_effect) one["had_effect"] = false;
    json["faults"].push_back(std::move(one));
  }
  for (const Outage& outage : record.outages) {
    json["outages"].push_back({{"shard", outage.shard},
                               {"begin_s", seconds(outage.begin_ns)},
                               {"end_s", seconds(outage.end_ns)}});
  }
  for (const Sample& sample : record.samples) {
    nlohmann::ordered_json one = {{"at_s", seconds(sample.at_ns)},
                                  {"memory_mb", nlohmann::ordered_json::array()},
                                  {"requests", nlohmann::ordered_json::array()}};
    for (const NodeSample& node : sample.nodes) {
      one["memory_mb"].push_back(node.memory_bytes >> 20);
      one["requests"].push_back(node.requests);
    }
    json["samples"].push_back(std::move(one));
  }
  return json.dump(2, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

Status SaveReports(const RunRecord& record, const std::filesystem::path& dir) {
  for (const auto& [name, text] : {std::pair("report.json", JsonReport(record)),
                                   std::pair("report.html", HtmlReport(record))}) {
    std::ofstream file(dir / name);
    file << text;
    file.close();
    if (!file) return {Code::kIoError, "cannot write " + (dir / name).string()};
  }
  return Status::Ok();
}

}  // namespace ringfort::chaos
