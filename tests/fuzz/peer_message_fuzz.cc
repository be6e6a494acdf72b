// Any messages from a faulty member and from strangers into whole nodes, in a short run of the
// simulated cluster: none ends, and every shard serves afterwards. What a member may say is made
// harmless first, as decision 0021 has it; the rest arrives as it is.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <string>
#include <vector>

#include "base/check.h"
#include "tests/sim/cluster/world.h"

namespace ringfort::sim {
namespace {

constexpr std::size_t kMessagesMax = 64;

/// The first byte is the seed; then come messages, each behind two bytes of its length.
WorldOptions OptionsOf(const std::uint8_t* data, std::size_t size) {
  WorldOptions options;
  options.hostile = true;
  options.safety_phase = std::chrono::seconds(1);
  options.seed = size == 0 ? 1 : data[0] % 8 + 1;
  std::size_t at = 1;
  while (at + 2 <= size && options.lies.size() < kMessagesMax) {
    const std::size_t length = std::size_t{data[at]} | std::size_t{data[at + 1]} << 8;
    at += 2;
    const std::size_t taken = std::min(length, size - at);
    options.lies.emplace_back(reinterpret_cast<const char*>(data + at), taken);
    at += taken;
  }
  options.degrades = false;
  return options;
}

}  // namespace
}  // namespace ringfort::sim

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ringfort::sim;
  const Outcome outcome = RunWorld(OptionsOf(data, size));
  for (const std::string& line : outcome.wrong) std::cerr << line << "\n";
  RF_CHECK(outcome.wrong.empty());
  return 0;
}
