// A whole cluster with its clients on one thread, from one seed: first with faults, then healed,
// and then it must serve.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sim/events.h"
#include "tests/sim/checkers/history.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/hostile_peers.h"
#include "tests/sim/cluster/local_caller.h"
#include "tests/sim/cluster/network.h"
#include "tests/sim/cluster/operator.h"
#include "tests/sim/cluster/recoveries.h"
#include "tests/sim/cluster/simulated_client.h"
#include "tests/sim/cluster/simulated_node.h"
#include "tests/sim/cluster/stranger.h"
#include "tests/sim/cluster/upgrades.h"
#include "tests/sim/cluster/watch.h"

namespace ringfort::sim {

struct WorldOptions {
  std::uint64_t seed = 1;
  std::uint32_t nodes = 3;
  /// Nodes that may join while it runs. With any, operators drain and take back, and nodes that are
  /// away for long are replaced.
  std::uint32_t spares = 0;
  std::uint32_t shards = 4;
  std::uint32_t clients = 4;
  /// How long things go wrong.
  Duration safety_phase = std::chrono::seconds(20);
  /// Peers lie, too (hostile_peers.h).
  bool hostile = false;
  /// Nodes run with --durability=relaxed. One at a time loses what it has not synced [log.relaxed].
  bool relaxed = false;
  /// One node at a time loses the last write that it has synced [log.amnesia]. Not with `relaxed`.
  bool torn = false;
  /// An exhausted disk has no byte left but for the log.
  bool last_byte = false;
  /// Above 0: the run is an upgrade from that feature level. Else some seeds are, from level 0.
  FeatureLevel old_level{};
  /// Only this fault happens, one of Faults::Names(); empty: all.
  std::string only = {};
  /// At the end, faults of disks last, and the cluster has to serve in spite of them.
  bool degrades = true;
  /// Ends the run at the first thing that is wrong.
  bool stop_at_first = false;
  /// Prints a line for whatever may interest a reader.
  bool trace = false;
};

struct Outcome {
  /// What was wrong; empty when nothing was.
  std::vector<std::string> wrong;
  std::uint64_t trace_hash = 0;
  std::uint64_t writes = 0;
  std::uint64_t reads = 0;
  /// Calls that ended with an error while things went wrong.
  std::uint64_t failed = 0;
  std::uint64_t states_compared = 0;
  /// What operators asked and the cluster took; replicas of a shard that came to be on other nodes,
  /// and how often that was because one was gone for too long.
  std::uint64_t requests_taken = 0;
  std::uint64_t moves = 0;
  std::uint64_t repairs = 0;
  /// How many shards an operator has begun anew from one copy.
  std::uint64_t begun_anew = 0;
  /// How often the faulty member has lied on a connection, and a stranger was heard.
  Network::Lies lies;
  Faults::Tears tears;
  /// How long the run was, in simulated time.
  Duration simulated{0};
};

/// Who says the messages of World::Hear.
enum class Speaker : std::uint8_t {
  kTamedPeers,  ///< A stranger, and the faulty member as far as it can do no harm (lies.h).
  kPeers,       ///< Both say them as they are.
  kClient,      ///< They are requests of somebody who may do everything.
};

/// The command that repeats the run.
std::string RepeatCommand(const WorldOptions& options);

class World {
 public:
  explicit World(const WorldOptions& options);
  ~World();
  /// Once, and only one of the two.
  Outcome Run();
  /// A short run without faults, of a hostile world: the cluster serves, every node hears these
  /// messages, which may be any bytes, and the cluster must serve again.
  Outcome Hear(const std::vector<std::string>& messages, Speaker speaker);
  /// Of a hostile world: some messages of each kind that its nodes have sent.
  [[nodiscard]] std::vector<std::string> Overheard() const { return hostile_->Overheard(); }

 private:
  void Complain(std::string_view checker, const std::string& what);
  void MakeNodes(std::vector<std::uint32_t>* ends);
  void MakeClients(std::vector<std::uint32_t>* ends);
  void Look();
  void AskAll(const std::string& bytes);
  /// Judges the history, and sums the run up.
  Outcome End(MonotonicTime began, std::uint64_t counted_until);
  void SafetyPhase();
  /// Every shard must be served again, every request answered well, all replicas be equal.
  void LivenessPhase();
  void ProveEveryShard();
  /// The first write to a shard that was begun anew may find its session gone.
  void RenewSessions();
  /// A put and a get of every client to every shard; those that failed or did not end.
  std::vector<Operation> CallEveryShard();
  void ComplainUnserved(const Operation& operation);
  void ReadBackOnceKeys();
  void AwaitEqualReplicas();
  /// Of each node that runs, and lets a second pass. An answer may come after that.
  void AskEveryStatus(const std::function<void(SimulatedNode*, const proto::NodeStatus&)>& take);
  /// Majorities are lost, and shards begun anew: nothing of before is lost, and then all is as
  /// ever.
  void RecoveryPhase();
  /// Faults that last, one kind at a time: what is to go on in spite of them must go on.
  void DegradedPhase();
  void ProveStalledStore();
  void ProveExhaustedDisks();
  void ProveSlowDisk();
  void ProveCutLink();
  /// Whether each shard has a primary, and all of its followers have its log. Takes a second.
  bool FollowersKeepUp();
  /// Then it waits for equal replicas. False: some moves do not end; an operator may have paused
  /// them.
  bool AwaitEndOfMoves();
  /// A cluster that nobody asks keeps its primaries and links, and outlives a node that freezes.
  void ProveRest();
  /// To each shard and to the cluster map. It waits for no answer.
  void WriteEverywhere();
  /// All nodes of the cluster run, and every shard has all of its voters and no other replica.
  [[nodiscard]] bool Whole() const;
  /// No other node may have forgotten something: then what this one forgets is not lost.
  [[nodiscard]] bool MayForget(NodeId node) const;
  [[nodiscard]] bool ReplicasEqual() const;
  [[nodiscard]] bool KnownDamageIsRepaired() const;
  /// Where all replicas stand, into the trace.
  void SayWhere();
  void Say(std::uint32_t who, const proto::ReplicaStatus& replica);
  /// Calls that began after that step are checked, but not counted.
  void Judge(std::uint64_t counted_until);

  const WorldOptions options_;
  Events events_;
  Random random_;
  Outcome outcome_;
  /// Of AskAll.
  std::size_t unanswered_ = 0;
  Watch watch_;
  Network network_;
  std::vector<std::unique_ptr<SimulatedNode>> nodes_;
  std::vector<std::unique_ptr<SimulatedClient>> clients_;
  std::vector<std::unique_ptr<LocalCaller>> local_callers_;
  std::unique_ptr<Faults> faults_;
  /// Null: all are honest.
  std::unique_ptr<HostilePeers> hostile_;
  std::unique_ptr<Operator> operator_;
  /// Asks through an operator of its own, whom a run without operators has, too.
  std::unique_ptr<Operator> upgrader_;
  std::unique_ptr<Upgrades> upgrades_;
  std::unique_ptr<Stranger> stranger_;
  std::unique_ptr<Recoveries> recoveries_;
};

Outcome RunWorld(const WorldOptions& options);

}  // namespace ringfort::sim
