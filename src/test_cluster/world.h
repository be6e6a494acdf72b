// The thread on which all of a test's cluster lives, with its clients: nodes, network and time.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <thread>
#include <vector>

#include "base/random.h"
#include "env/loop.h"
#include "ring/cluster_config.h"
#include "ringfort/status.h"
#include "ringfort/testing.h"
#include "sim/client_wire.h"
#include "sim/events.h"
#include "sim/links.h"
#include "sim/machine.h"

namespace ringfort::test_cluster {

/// Time passes only while somebody waits for it.
class World {
 public:
  explicit World(const TestClusterOptions& options);
  ~World();

  // Any thread.

  /// Runs the task on the world's thread, in order.
  void Post(env::Task task);
  /// The same, and waits for its end. Not on the world's thread.
  void Do(env::Task task);
  [[nodiscard]] bool on_thread() const { return std::this_thread::get_id() == thread_.get_id(); }
  [[nodiscard]] MonotonicTime Now() const;
  [[nodiscard]] std::chrono::milliseconds Age();
  /// A thread is about to ask for what needs time, and will wait for it; or, with -1, has it.
  void AddWaiting(int change) { waiting_ += change; }
  [[nodiscard]] const std::vector<std::string>& seeds() const { return seeds_; }

  // On the world's thread.

  sim::Events& events() { return events_; }
  sim::Machine& machine(std::uint32_t node) { return *machines_[node - 1]; }
  /// None of the cluster's: there is no such node.
  [[nodiscard]] bool Has(std::uint32_t node) const { return node - 1 < machines_.size(); }
  void Pass(std::chrono::milliseconds time);
  [[nodiscard]] std::uint32_t PrimaryOf(std::string_view shard_key);
  /// No node runs any more.
  void KillAll();

  /// Somebody whose calls need time: `busy` is asked again and again until Leave.
  using Busy = std::function<bool()>;
  void Enter(const Busy* busy) { busy_.insert(busy); }
  void Leave(const Busy* busy) { busy_.erase(busy); }

  [[nodiscard]] sim::ClientWorld client_world();
  [[nodiscard]] std::uint32_t NextClient() { return ++last_client_; }
  Random DrawRandom() { return random_.Fork(); }

  /// What goes wrong with the next calls, in order.
  struct Faults {
    std::deque<Status> errors;
    Duration delay{0};
  };
  Faults& faults() { return faults_; }

 private:
  /// By shard; 0: nobody leads it.
  std::vector<std::uint32_t> Primaries();
  void Run();
  /// Somebody waits for time to pass.
  [[nodiscard]] bool NeedsTime() const;

  std::atomic<std::int64_t> now_{0};  ///< events_.now(), for other threads.
  std::atomic<int> waiting_{0};
  std::atomic<bool> has_mail_{false};
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<env::Task> mail_;  ///< Under mutex_.
  bool stops_ = false;          ///< Under mutex_.

  // Of the world's thread.
  sim::Events events_{/*prints=*/false};
  MonotonicTime begin_;
  Random random_;
  ring::ClusterConfig config_;
  std::vector<std::string> seeds_;
  sim::Links links_{&events_};
  std::vector<std::unique_ptr<sim::Machine>> machines_;
  std::set<const Busy*> busy_;
  std::uint32_t last_client_ = 1000;
  Faults faults_;
  std::thread thread_;
};

}  // namespace ringfort::test_cluster
