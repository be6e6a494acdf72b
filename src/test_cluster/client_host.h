// What a client of a test's cluster stands on: the thread and the time of the world, and an engine
// whose calls may be disturbed.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <set>

#include "client/engine.h"
#include "env/loop.h"
#include "sdk/host.h"
#include "sim/client_wire.h"
#include "test_cluster/world.h"

namespace ringfort::test_cluster {

/// The thread of the world as one client sees it: what it posted is forgotten with it.
class ClientLoop final : public env::Loop {
 public:
  /// On the world's thread.
  explicit ClientLoop(World* world) : world_(world), process_{world->NextClient()} {}
  void Post(env::Task task) override;
  [[nodiscard]] MonotonicTime Now() const override { return world_->Now(); }
  env::TimerId RunAt(MonotonicTime when, env::Task task) override;
  void Cancel(env::TimerId timer) override { timers_.erase(timer); }
  /// Nothing of it runs any more. On the world's thread.
  void End() { world_->events().Forget(&process_); }
  [[nodiscard]] const sim::Process* process() const { return &process_; }

 private:
  World* const world_;
  const sim::Process process_;
  std::set<env::TimerId> timers_;
  env::TimerId last_timer_ = 0;
};

/// Does with calls what TestCluster::FailNext and DelayNext asked for.
class DisturbedEngine final : public client::Engine {
 public:
  /// Not on the world's thread, unlike all else.
  DisturbedEngine(World* world, ClientLoop* loop, client::Dialer* dialer, std::uint64_t seed);
  ~DisturbedEngine() override;
  void Start(std::unique_ptr<client::Call> call) override;
  void Shutdown() override;

 private:
  struct Answer {
    client::Call::Done done;
    wire::Answer answer;
    env::TimerId timer = 0;
  };

  /// The answer comes so much later, or the call's deadline before it.
  void Delay(client::Call* call, Duration by);

  World* const world_;
  ClientLoop* const loop_;
  /// Those that are there, and not yet given.
  std::list<Answer> delayed_;
  const World::Busy busy_ = [this] { return has_calls() || !delayed_.empty(); };
};

class ClientHost final : public sdk::Host {
 public:
  explicit ClientHost(std::shared_ptr<World> world);
  env::Loop& loop() override { return *loop_; }
  [[nodiscard]] bool on_thread() const override { return world_->on_thread(); }
  std::unique_ptr<client::Engine> MakeEngine() override;
  void SetCluster(ClusterId /*cluster*/) override {}  // There is no other.
  void BeginWait() override { world_->AddWaiting(1); }
  void EndWait() override { world_->AddWaiting(-1); }
  void Shutdown() override;

 private:
  const std::shared_ptr<World> world_;
  std::unique_ptr<ClientLoop> loop_;
  std::unique_ptr<sim::ClientDialer> dialer_;
};

}  // namespace ringfort::test_cluster
