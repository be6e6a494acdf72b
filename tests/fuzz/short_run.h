// For the targets whose input is said to whole nodes (sim::World::Hear).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/fuzz/messages.h"
#include "tests/sim/cluster/lies.h"
#include "tests/sim/cluster/world.h"

extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t size_max);

namespace ringfort::fuzz {

/// The same for each input: what was overheard in one run fits the next.
inline sim::WorldOptions SmallWorld() {
  return {.seed = 1, .shards = 1, .clients = 1, .hostile = true};
}

inline void MutateBytes(std::string* message) {
  const std::size_t size = message->size();
  message->resize(size + 16);
  message->resize(
      LLVMFuzzerMutate(reinterpret_cast<std::uint8_t*>(message->data()), size, message->size()));
}

/// For LLVMFuzzerCustomMutator. Runs are too few for a fuzzer to guess the ids of the cluster, or
/// lengths that fit. `another` gives a message to be added.
inline std::size_t MutateMessages(std::uint8_t* data, std::size_t size, std::size_t size_max,
                                  Random random, std::string (*another)(Random&)) {
  char* const input = reinterpret_cast<char*>(data);
  std::vector<std::string> messages = Split({input, size});
  for (std::uint64_t left = 1 + random.Below(4); left > 0; --left) {
    const auto one = messages.begin() + static_cast<std::ptrdiff_t>(random.Below(messages.size()));
    switch (random.Below(5)) {
      case 0: messages.insert(one, another(random)); break;
      case 1:
        if (messages.size() > 1 && random.OneIn(2)) {
          messages.erase(one);
        } else {
          messages.push_back(another(random));
        }
        break;
      case 2: MutateBytes(&*one); break;
      default: *one = sim::Bend(*one, random);
    }
  }
  std::string joined = messages.front();
  for (std::size_t i = 1; i < messages.size(); ++i) joined.append(kSeparator).append(messages[i]);
  return joined.copy(input, size_max);
}

}  // namespace ringfort::fuzz
