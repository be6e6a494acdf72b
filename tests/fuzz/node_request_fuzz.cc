// Any requests of somebody who may do everything, into whole nodes of a small simulated cluster. No
// node ends, each request is answered once, and Raft keeps its promises. An operator may have a
// shard stop serving, and a client may write the keys of another: that is no finding.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.h"
#include "tests/fuzz/goal.h"
#include "tests/fuzz/short_run.h"

namespace ringfort::fuzz {
namespace {

Goal takes_change("an operator's request is taken");

/// With nothing set but its kind. The seeds have the rest.
std::string AnyRequest(Random& random) {
  constexpr std::uint64_t kKinds = 11;
  const auto field = [](std::uint64_t number, const std::string& bytes) {
    const std::uint64_t tag = number << 3 | 2;
    std::string head(1, static_cast<char>(tag));
    if (tag >= 0x80) head = {static_cast<char>(tag | 0x80), static_cast<char>(tag >> 7)};
    return head + static_cast<char>(bytes.size()) + bytes;
  };
  const std::uint64_t kind = proto::Request::kOpenSession + random.Below(kKinds);
  return random.OneIn(2) ? field(kind, {}) : field(proto::Request::kMeta, field(kind, {}));
}

void Ask(const std::vector<std::string>& requests) {
  const sim::Outcome outcome = sim::World(SmallWorld()).Hear(requests, sim::Speaker::kClient);
  for (const std::string& line : outcome.wrong) {
    RF_CHECK(line.starts_with("liveness") || line.starts_with("histories")) << line;
  }
  takes_change.Reach(outcome.requests_taken > 0);
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t size_max, unsigned seed) {
  using namespace ringfort;
  return fuzz::MutateMessages(data, size, size_max, Random(seed), fuzz::AnyRequest);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::fuzz::Ask(ringfort::fuzz::Split({reinterpret_cast<const char*>(data), size}));
  return 0;
}
