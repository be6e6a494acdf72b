#include "tools/chaos/faults.h"

#include <algorithm>
#include <numeric>

#include "tools/survey/survey.h"

namespace ringfort::chaos {

bool Arena::Hold(std::chrono::milliseconds least, std::chrono::milliseconds most) {
  const auto range = static_cast<std::uint64_t>((most - least).count()) + 1;
  return services_.wait(least + std::chrono::milliseconds(random_.Below(range)));
}

std::uint32_t Arena::AnyNode() {
  return 1 + static_cast<std::uint32_t>(random_.Below(nodes().count()));
}

std::uint32_t Arena::BusiestNode() {
  const auto survey = survey::Take(client(), std::chrono::milliseconds(500));
  std::uint32_t busiest = AnyNode();
  if (!survey.ok()) return busiest;
  std::size_t most = 0;
  for (std::uint32_t node = 1; node <= nodes().count(); ++node) {
    const std::size_t leads = survey->primaries_of(node);
    if (leads <= most) continue;
    most = leads;
    busiest = node;
  }
  return busiest;
}

std::vector<std::uint32_t> Arena::AnyNodes(std::uint32_t count) {
  std::vector<std::uint32_t> all(nodes().count());
  std::iota(all.begin(), all.end(), 1);
  std::shuffle(all.begin(), all.end(), random_);
  all.resize(std::min<std::size_t>(count, all.size()));
  std::sort(all.begin(), all.end());
  return all;
}

Status Arena::AwaitWhole() {
  const auto whole = survey::Wait(client(), std::chrono::minutes(2), survey::MissingReplicas);
  // A damaged block is found, and repaired, once it is read.
  return whole.ok() ? services_.await_equal_copies() : whole.status();
}

const std::vector<Fault>& AllFaults() {
  static const std::vector<Fault> all = [] {
    std::vector<Fault> faults;
    for (const auto& some :
         {ProcessFaults(), NetworkFaults(), MachineFaultKinds(), CopyFaults(), OperatorActions()}) {
      faults.append_range(some);
    }
    return faults;
  }();
  return all;
}

const Fault* FindFault(const std::string& name) {
  const auto found = std::find_if(AllFaults().begin(), AllFaults().end(),
                                  [&name](const Fault& fault) { return fault.name == name; });
  return found == AllFaults().end() ? nullptr : &*found;
}

}  // namespace ringfort::chaos
