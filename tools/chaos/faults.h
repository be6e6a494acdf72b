// What can go wrong with a cluster, each as one function that breaks something, waits, and mends
// it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/random.h"
#include "ringfort/client.h"
#include "tools/chaos/own_nodes.h"

namespace ringfort::chaos {

/// Where a fault is played, by one thread at a time.
class Arena {
 public:
  struct Services {
    Nodes* nodes = nullptr;
    /// The same, where the run has started them itself: only then can machines and networks fail.
    OwnNodes* own_nodes = nullptr;
    /// A client of its own, to ask who leads what.
    Client* client = nullptr;
    /// Returns after that time; or earlier, with false, when the run is to end.
    std::function<bool(std::chrono::milliseconds)> wait;
    /// Waits until all copies of each shard are equal and can be read. Not ok: why they are not.
    std::function<Status()> await_equal_copies;
  };

  Arena(Services services, std::uint64_t seed) : services_(std::move(services)), random_(seed) {}

  [[nodiscard]] Nodes& nodes() { return *services_.nodes; }
  [[nodiscard]] OwnNodes& own_nodes() { return *services_.own_nodes; }
  [[nodiscard]] Client& client() { return *services_.client; }
  [[nodiscard]] Random& random() { return random_; }

  /// For a time between the two. False: the run is to end.
  bool Hold(std::chrono::milliseconds least, std::chrono::milliseconds most);
  [[nodiscard]] std::uint32_t AnyNode();
  /// The node that leads the most shards; any where nobody says.
  [[nodiscard]] std::uint32_t BusiestNode();
  /// So many of the config's nodes.
  [[nodiscard]] std::vector<std::uint32_t> AnyNodes(std::uint32_t count);
  /// Waits until every shard has all its copies, and all of them are good. Not ok: why it has not,
  /// after some minutes.
  Status AwaitWhole();

  /// What is said of the fault in the report: "node 2", "from node 1 to node 3".
  void Say(const std::string& detail) { detail_ = detail; }
  [[nodiscard]] const std::string& detail() const { return detail_; }

 private:
  const Services services_;
  Random random_;
  std::string detail_;
};

/// "node 2"
inline std::string NodeName(std::uint32_t node) {
  return "node " + std::to_string(node);
}

/// What an operator's action ends with where it has changed nothing. Beside other faults that is no
/// violation.
constexpr Code kNoEffect = Code::kCancelled;

enum class FaultClass : std::uint8_t {
  kProcess,  ///< A process ends or stands still.
  kNetwork,  ///<
  kDisk,     ///<
  kClock,    ///<
  kPower,    ///< Needs disks that can lose power: see PrepareForPowerLoss.
  kCopy,     ///< The data of a minority are damaged or lost: begins only when all copies are whole.
  kOperator,  ///< Nothing is broken: the cluster is changed. Played beside the others.
};

/// What a fault needs of the network between the nodes.
enum class NeedsOfNetwork : std::uint8_t {
  kNothing,     ///<
  kRelay,       ///<
  kNamespaces,  ///<
  kSlowWires,   ///< A relay, or namespaces with SlowWire.
  kTls,         ///<
};

struct Fault {
  const char* name;
  const char* summary;
  FaultClass kind;
  /// Below so many nodes it makes no sense.
  std::uint32_t nodes_min;
  /// Not ok: it could not be played, or what it found is wrong.
  Status (*play)(Arena&);
  NeedsOfNetwork needs = NeedsOfNetwork::kNothing;
};

const std::vector<Fault>& AllFaults();
/// Null: there is none.
const Fault* FindFault(const std::string& name);

// Each file has those of its kind.
std::vector<Fault> ProcessFaults();
std::vector<Fault> NetworkFaults();
std::vector<Fault> MachineFaultKinds();
std::vector<Fault> CopyFaults();
std::vector<Fault> OperatorActions();

}  // namespace ringfort::chaos
