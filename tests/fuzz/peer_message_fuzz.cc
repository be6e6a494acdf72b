// Any messages from a faulty member and from strangers into whole nodes of a small simulated
// cluster: none ends, and every shard serves afterwards. What a member may say is made harmless
// first, as decision 0021 has it; the rest arrives as it is. Of an input with the message kUntamed
// all arrives as it is: a shard may then go wrong, but no check may fail, and no memory be misused.
// Lies amid faults are the work of `ringfort-sim --hostile`, whose runs are too long for a fuzzer.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "tests/fuzz/short_run.h"

namespace ringfort::fuzz {
namespace {

constexpr std::string_view kUntamed = "UNTAMED";

std::string AnyMessage(Random& random) {
  static const std::vector<std::string> overheard = [] {
    sim::World world(SmallWorld());
    RF_CHECK(world.Hear({}, sim::Speaker::kTamedPeers).wrong.empty());
    return world.Overheard();
  }();
  if (random.OneIn(4)) return std::string(kUntamed);
  return random.OneIn(3) ? sim::MakeUp(random).SerializeAsString()
                         : overheard[random.Below(overheard.size())];
}

void Say(std::vector<std::string> lies) {
  const bool tamed = std::erase(lies, kUntamed) == 0;
  const sim::Outcome outcome =
      sim::World(SmallWorld()).Hear(lies, tamed ? sim::Speaker::kTamedPeers : sim::Speaker::kPeers);
  RF_CHECK(!tamed || outcome.wrong.empty()) << outcome.wrong.front();
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t size_max, unsigned seed) {
  using namespace ringfort;
  return fuzz::MutateMessages(data, size, size_max, Random(seed), fuzz::AnyMessage);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::fuzz::Say(ringfort::fuzz::Split({reinterpret_cast<const char*>(data), size}));
  return 0;
}
