// Any messages from a faulty member and from strangers into whole nodes of a small simulated
// cluster: none ends, and every shard serves afterwards. What a member may say is made harmless
// first, as decision 0021 has it; the rest arrives as it is. Of an input with the message kUntamed
// all arrives as it is: a shard may then go wrong, but no check may fail, and no memory be misused.
// Lies amid faults are the work of `ringfort-sim --hostile`, whose runs are too long for a fuzzer.
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "tests/fuzz/messages.h"
#include "tests/sim/cluster/lies.h"
#include "tests/sim/cluster/world.h"

extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t size_max);

namespace ringfort::sim {
namespace {

constexpr std::string_view kUntamed = "UNTAMED";

/// The same for each input: what was overheard in one run fits the next.
WorldOptions Options() {
  return {.seed = 1, .shards = 1, .clients = 1, .hostile = true};
}

std::string Join(const std::vector<std::string>& messages) {
  std::string input = messages.front();
  for (std::size_t i = 1; i < messages.size(); ++i)
    input.append(fuzz::kSeparator).append(messages[i]);
  return input;
}

std::string AnyOverheard(Random& random) {
  static const std::vector<std::string> overheard = [] {
    World world(Options());
    RF_CHECK(world.Hear({}, /*tamed=*/true).wrong.empty());
    return world.Overheard();
  }();
  return overheard[random.Below(overheard.size())];
}

void MutateBytes(std::string* message) {
  const std::size_t size = message->size();
  message->resize(size + 16);
  message->resize(
      LLVMFuzzerMutate(reinterpret_cast<std::uint8_t*>(message->data()), size, message->size()));
}

/// Runs are too few for a fuzzer to guess the ids of the cluster, or lengths that fit.
void Mutate(std::vector<std::string>* messages, Random& random) {
  const auto one = messages->begin() + static_cast<std::ptrdiff_t>(random.Below(messages->size()));
  const auto place = random.OneIn(2) ? one : messages->end();
  switch (random.Below(10)) {
    case 0: messages->insert(place, AnyOverheard(random)); break;
    case 1: messages->insert(place, MakeUp(random).SerializeAsString()); break;
    case 2:
      if (messages->size() > 1) messages->erase(one);
      break;
    case 3: messages->emplace(place, kUntamed); break;
    case 4:
    case 5: MutateBytes(&*one); break;
    default: *one = Bend(*one, random);
  }
}

}  // namespace
}  // namespace ringfort::sim

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t size_max, unsigned seed) {
  using namespace ringfort::sim;
  ringfort::Random random(seed);
  std::vector<std::string> messages =
      ringfort::fuzz::Split({reinterpret_cast<const char*>(data), size});
  for (std::uint64_t left = 1 + random.Below(4); left > 0; --left) Mutate(&messages, random);
  return Join(messages).copy(reinterpret_cast<char*>(data), size_max);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ringfort::sim;
  std::vector<std::string> lies =
      ringfort::fuzz::Split({reinterpret_cast<const char*>(data), size});
  const bool tamed = std::erase(lies, kUntamed) == 0;
  const Outcome outcome = World(Options()).Hear(lies, tamed);
  if (!tamed) return 0;
  for (const std::string& line : outcome.wrong) std::cerr << line << "\n";
  RF_CHECK(outcome.wrong.empty());
  return 0;
}
