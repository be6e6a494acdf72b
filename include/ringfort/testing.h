// A whole cluster inside a test: no ports, no files, no waiting.
//
//   #include <ringfort/testing.h>
//
//   ringfort::TestCluster cluster;
//   ringfort::Result<ringfort::Client> client = cluster.Connect();
//
//   client->Put("session:4711", "user:17", {.ttl = std::chrono::minutes(30)});
//   cluster.Advance(std::chrono::minutes(31));
//   EXPECT_EQ(client->Get("session:4711").status().code(), ringfort::Code::kNotFound);
//
//   // What does the service do when nobody knows whether a write has happened?
//   cluster.FailNext({ringfort::Code::kDeadlineExceeded, "a test", ringfort::Effect::kUnknown});
//   service.Deposit(100);
//
// The nodes run the code of ringfortd; their disks and their network are in memory, and their time
// is a number: it passes only while a call is under way, as fast as the machine can reckon, and in
// Advance. So a call to a cluster without a majority has its kUnavailable at once.
//
// CMake: target ringfort::testing.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string_view>

#include "ringfort/client.h"

namespace ringfort {

namespace test_cluster {
class World;
}  // namespace test_cluster

struct TestClusterOptions {
  /// 1 to 9. Up to three of them hold each entry.
  std::uint32_t nodes = 3;
  /// A power of two, up to 1,024.
  std::uint32_t shards = 8;
  /// Of what is left to chance: how long a message takes, and who leads.
  std::uint64_t seed = 1;
};

/// Thread-safe, but for its destruction. Aborts, with a message, where an argument is out of
/// bounds: a test cannot go on. Not to be called in a callback of a client.
class TestCluster {
 public:
  /// Every shard has a primary when it returns.
  explicit TestCluster(const TestClusterOptions& options = {});
  /// Clients that are still there find no node any more.
  ~TestCluster();
  TestCluster(const TestCluster&) = delete;
  TestCluster& operator=(const TestCluster&) = delete;

  /// As Client::Connect; `seeds` are ignored, so a service may pass its usual options.
  [[nodiscard]] Result<Client> Connect(ClientOptions options = {});

  /// So much time passes. Up to a minute the nodes live through it; a longer time they sleep
  /// through, all at once, as a machine that is suspended does, but for its end.
  void Advance(std::chrono::milliseconds by);
  /// How much time has passed since the cluster was made.
  [[nodiscard]] std::chrono::milliseconds Now() const;

  /// The next call of any client that reads or writes data ends by this error. Its effect says what
  /// happens: by kNotApplied no node hears of the call; else it is done, and its caller does not
  /// learn it. Again: the call after that. Of a call on many keys it is one part, those of one
  /// shard. Only the caller sees the error: `on_call` and Client::Figures do not.
  void FailNext(const Status& error);
  /// The next such call takes so much longer.
  void DelayNext(std::chrono::milliseconds by);

  /// As kill -9 of nodes 1, 2, ...; what it had synced is there when it starts again. Of a node
  /// that does not run, or runs: nothing.
  void Kill(std::uint32_t node);
  void Start(std::uint32_t node);
  /// Who leads the shard of this shard key; 0: nobody does.
  [[nodiscard]] std::uint32_t PrimaryOf(std::string_view shard_key);

 private:
  /// Clients keep it.
  std::shared_ptr<test_cluster::World> world_;
};

}  // namespace ringfort
