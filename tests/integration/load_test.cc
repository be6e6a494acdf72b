// The load of ringfort-bench: what it tells of its parts and of the whole is the same.
#include "tools/bench/load.h"

#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <utility>

#include "tests/integration/local_cluster.h"

namespace ringfort::integration {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Load, AnInterruptEndsItWithTheFiguresOfAllIntervals) {
  LocalCluster cluster(3, 4);
  cluster.StartAll();
  Client client = cluster.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster.Serves(client); }));

  ClientOptions client_options;
  client_options.seeds = {cluster.address(1), cluster.address(2), cluster.address(3)};
  bench::LoadOptions options;
  options.outstanding = 16;
  options.clients = 3;
  options.keys = 100;
  options.value_bytes = 10;
  options.duration = std::chrono::hours(1);
  options.interval = milliseconds(200);
  int intervals = 0;
  bench::LoadResult parts;
  auto clients = bench::ConnectClients(client_options, options);
  ASSERT_TRUE(clients.ok()) << clients.status().ToString();
  const bench::LoadResult result =
      bench::RunLoad(*std::move(clients), options, [&](const bench::LoadResult& interval) {
        parts.Add(interval);
        if (++intervals == 3) std::raise(SIGINT);
      });
  EXPECT_EQ(intervals, 4);  // The last is what was answered until the interrupt was seen.
  EXPECT_GE(result.latencies.count(), 16U);
  EXPECT_EQ(result.latencies.count(), parts.latencies.count());
  EXPECT_EQ(result.latencies.max(), parts.latencies.max());
  EXPECT_EQ(result.errors, parts.errors);
  EXPECT_DOUBLE_EQ(result.seconds, parts.seconds);
  EXPECT_GE(result.seconds, 0.6);
}

TEST(Load, AScanThatMissesAKeyIsWrong) {
  LocalCluster cluster(1, 4);
  cluster.StartAll();
  Client client = cluster.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster.Serves(client); }));
  bench::LoadOptions options;
  options.workload = bench::YcsbWorkload("e");
  options.grouped = true;
  options.outstanding = 1;
  options.keys = 50;
  options.value_bytes = 10;
  options.duration = milliseconds(300);
  ASSERT_TRUE(bench::LoadKeys(client, options, [](auto...) {}).ok());
  const auto run = [&] {
    auto clients = bench::ConnectClients({.seeds = {cluster.address(1)}}, options);
    return bench::RunLoad(std::move(clients).value(), options, [](const bench::LoadResult&) {});
  };
  EXPECT_EQ(run().wrong, 0U);
  ASSERT_TRUE(client.Delete(Key("ycsb/0", "49")).ok());
  const bench::LoadResult result = run();
  EXPECT_GT(result.wrong, result.checked / 4) << "not only those that begin at that key";
}

}  // namespace
}  // namespace ringfort::integration
