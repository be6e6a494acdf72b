#include "tools/chaos/aftermath.h"

#include <algorithm>
#include <optional>
#include <sstream>
#include <thread>

#include "tools/chaos/clock.h"
#include "tools/chaos/judge.h"
#include "tools/chaos/process.h"
#include "tools/cli/numbers.h"

namespace ringfort::chaos {
namespace {

/// What a busy machine may add to a call's timeout.
constexpr std::chrono::seconds kLateMax{2};
constexpr std::uint32_t kDescriptorsMax = 4096;
constexpr double kCallsASecondMin = 50;
/// Fewer may all have met another fault.
constexpr int kTriesWithoutEffect = 3;
/// From a damaged copy that is found until it is repaired.
constexpr std::chrono::minutes kEqualMax{3};

}  // namespace

Status AwaitEqualCopies(const std::filesystem::path& programs, const Nodes& nodes,
                        const std::filesystem::path& dir, bool may_be_damaged) {
  std::string list;
  for (const std::string& seed : nodes.seeds()) list += (list.empty() ? "" : ",") + seed;
  std::vector<std::string> command = {(programs / "ringfortctl").string(), "--seeds=" + list,
                                      "--timeout=20s"};
  if (!nodes.tls().empty()) command.push_back("--tls=" + nodes.tls());
  command.emplace_back("verify");
  const std::string output = (dir / "verify.txt").string();
  for (const auto end = Clock::now() + kEqualMax;;) {
    std::filesystem::remove(output);
    Process verify(command, output);
    if (verify.Wait(std::chrono::duration_cast<std::chrono::milliseconds>(kEqualMax)) == 0) {
      return Status::Ok();
    }
    // No repair mends that. Yet the next look may find nothing: the key is written again, or ends.
    std::istringstream lines(verify.Output());
    for (std::string line; std::getline(lines, line);) {
      if (line.contains("holds other data")) return {Code::kCorruption, line};
      if (!may_be_damaged && line.contains(" is damaged: ")) {
        return {Code::kCorruption, "no fault damages files, and yet " + line};
      }
    }
    if (Clock::now() > end) {
      return {Code::kCorruption,
              "ringfortctl verify does not find all copies equal: " + LastLineOf(output)};
    }
    std::this_thread::sleep_for(std::chrono::seconds(1));  // A repair takes its time.
  }
}

std::vector<Violation> CheckBounds(const RunRecord& record, std::uint64_t memory_mb) {
  for (const Sample& sample : record.samples) {
    for (std::size_t node = 0; node < sample.nodes.size(); ++node) {
      const NodeSample& one = sample.nodes[node];
      // The budget is for data; the program itself and the allocator's slack come on top.
      const bool memory = one.memory_bytes > (memory_mb << 20) / 2 * 3;
      if (!memory && one.descriptors <= kDescriptorsMax) continue;
      return {
          {.what = "node " + std::to_string(node + 1) + " took " +
                   (memory ? cli::BytesText(one.memory_bytes) +
                                 " with --memory_mb=" + std::to_string(memory_mb)
                           : std::to_string(one.descriptors) + " descriptors") +
                   ", " +
                   cli::FixedText(static_cast<double>(sample.at_ns - record.begin_ns) / 1e9, 0) +
                   " s after the beginning",
           .proof = {}}};
    }
  }
  return {};
}

std::vector<Violation> CheckDeadlines(const Histories& histories,
                                      std::chrono::nanoseconds timeout) {
  const std::int64_t most = std::chrono::nanoseconds(timeout + kLateMax).count();
  const auto late =
      std::find_if(histories.registers.begin(), histories.registers.end(),
                   [most](const auto& call) { return call.end_ns - call.start_ns > most; });
  if (late == histories.registers.end()) return {};
  return {{.what = "a call with a timeout of " +
                   cli::FixedText(std::chrono::duration<double>(timeout).count(), 0) +
                   " s returned late",
           .proof = {TextOf(*late, late->start_ns)}}};
}

std::string WhyTooLittle(const RunRecord& record) {
  if (record.faults.empty()) return "no fault was played (let it run for longer)";
  for (const FaultRecord& fault : record.faults) {
    if (fault.had_effect) continue;
    const auto worked = [&fault](const auto& one) {
      return one.had_effect && one.name == fault.name;
    };
    const bool never =
        std::ranges::none_of(record.faults, &FaultRecord::had_effect) ||
        (std::ranges::count(record.faults, fault.name, &FaultRecord::name) >= kTriesWithoutEffect &&
         std::ranges::none_of(record.faults, worked));
    if (never) return "no " + fault.name + " had any effect (" + fault.detail + ")";
  }
  for (const auto& [kind, count] : record.acknowledged) {
    if (count == 0) return "no " + kind + " was acknowledged (look at the logs of the nodes)";
  }
  const double length = static_cast<double>(record.end_ns - record.begin_ns) / 1e9;
  if (static_cast<double>(record.answered) >= kCallsASecondMin * length) return "";
  return "only " + cli::CountText(record.answered) + " calls of the clients were answered in " +
         cli::FixedText(length, 0) + " s (the machine is too busy, or the cluster did not serve)";
}

}  // namespace ringfort::chaos
