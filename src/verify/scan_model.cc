#include "verify/scan_model.h"

#include <algorithm>

namespace ringfort::verify {
namespace {

using Entries = std::map<std::string, std::string>;

void Take(const ScanStep& step, Entries* entries) {
  if (step.outcome == Outcome::kNotDone) return;
  if (step.value) {
    entries->insert_or_assign(step.sort_key, *step.value);
  } else {
    entries->erase(step.sort_key);
  }
}

std::string Difference(const Entries& wanted, const Entries& found) {
  for (const auto& [key, value] : wanted) {
    const auto there = found.find(key);
    if (there == found.end()) return key + " is missing (it was " + value + ")";
    if (there->second != value) return key + " is " + there->second + ", not " + value;
  }
  for (const auto& [key, value] : found) {
    if (!wanted.contains(key)) return key + " is there (" + value + "), though it was deleted";
  }
  return "";
}

}  // namespace

std::vector<std::string> CheckScans(const std::string& shard_key,
                                    const std::vector<ScanStep>& steps,
                                    std::vector<ScanCall> scans) {
  std::sort(scans.begin(), scans.end(),
            [](const ScanCall& a, const ScanCall& b) { return a.start_ns < b.start_ns; });
  std::vector<std::string> wrong;
  Entries settled;
  std::size_t done = 0;
  // By the end of a scan: how many steps it has shown at least.
  std::multimap<std::int64_t, std::size_t> shown;
  for (const ScanCall& scan : scans) {
    for (; !shown.empty() && shown.begin()->first < scan.start_ns; shown.erase(shown.begin())) {
      while (done < shown.begin()->second) Take(steps[done++], &settled);
    }
    // What had ended before the scan began, it has to see.
    while (done < steps.size() && steps[done].outcome != Outcome::kUnknown &&
           steps[done].end_ns < scan.start_ns) {
      Take(steps[done++], &settled);
    }
    // What began before it ended, it may see: each step with all before it.
    Entries state = settled;
    bool fits = state == scan.found;
    std::size_t next = done;
    for (; !fits && next < steps.size() && steps[next].start_ns <= scan.end_ns; ++next) {
      Take(steps[next], &state);
      fits = state == scan.found;
    }
    if (fits) {
      shown.emplace(scan.end_ns, next);
      continue;
    }
    wrong.push_back("a scan of " + shard_key + " from " + std::to_string(scan.start_ns) + " to " +
                    std::to_string(scan.end_ns) +
                    " ns shows no moment of it: " + Difference(settled, scan.found));
  }
  return wrong;
}

}  // namespace ringfort::verify
