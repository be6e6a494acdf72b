// Peers that lie, beside those that fail: one member of the cluster that is faulty, old or stolen,
// and strangers who pose as nodes. Nobody else may come to harm (decision 0021).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "sim/events.h"
#include "tests/sim/cluster/network.h"
#include "tests/sim/cluster/simulated_node.h"

namespace ringfort::sim {

class HostilePeers {
 public:
  HostilePeers(Events* events, Network* network,
               const std::vector<std::unique_ptr<SimulatedNode>>* nodes, Random random);

  /// What nodes say to each other is said again, bent.
  void Overhear(std::string_view message);
  [[nodiscard]] std::vector<std::string> Overheard() const;
  /// Until Stop they lie at random.
  void Start();
  void Stop() { stopped_ = true; }
  /// Every node that runs hears it now: from the faulty member, and from a stranger. Not
  /// `tamed`: the member says it as it is, may be believed, and may do harm.
  void SayToAll(const std::string& bytes, bool tamed);

 private:
  void Next();
  void Lie();
  [[nodiscard]] std::string NextMessage();
  void SayAsMember(NodeId to, std::string_view bytes, bool tamed);
  void SayAsStranger(NodeId to, const std::string& bytes);
  /// A client says that a node is where nobody is.
  void MoveToNowhere(const SimulatedNode& node);

  Events* const events_;
  Network* const network_;
  const std::vector<std::unique_ptr<SimulatedNode>>* const nodes_;
  Random random_;
  /// The one that is faulty.
  const NodeId faulty_;
  struct Kind {
    std::deque<std::string> messages;
    std::uint64_t heard = 0;
  };
  std::map<std::string, Kind> overheard_;
  bool stopped_ = false;
};

}  // namespace ringfort::sim
