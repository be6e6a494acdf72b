// kill -9 between flushes [log.last-batch]. A put that is replayed onto its own result does no
// harm, so these writes read: each adds one to a counter.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/integration/local_cluster.h"
#include "tests/unit/ctl/run_ctl.h"

namespace ringfort::integration {
namespace {

using std::chrono::seconds;

/// The number of the node's newest table; 0: it has none.
std::uint64_t NewestTable(const std::filesystem::path& node_dir) {
  std::uint64_t newest = 0;
  for (const auto& file : std::filesystem::directory_iterator(node_dir / "data")) {
    if (file.path().extension() != ".sst") continue;
    newest = std::max<std::uint64_t>(newest, std::stoull(file.path().stem()));
  }
  return newest;
}

/// The values are there to make flushes due. Some wait before RocksDB, and some do not.
void Count(const std::stop_token& stop, Client* client, int writer, std::atomic<int>* written) {
  for (std::int64_t count = 1; !stop.stop_requested(); ++count, ++*written) {
    Batch batch("writer/" + std::to_string(writer));
    batch.Increment("count", 1).Put("value", std::string(count % 4 == 0 ? 70'000 : 2000, 'x'));
    const Result<BatchResult> result = client->Write(batch);
    ASSERT_TRUE(result.ok()) << result.status().ToString();
    ASSERT_EQ(result->counters, std::vector{count});
  }
}

void ExpectEqualReplicas(LocalCluster* cluster, Client* client) {
  ASSERT_TRUE(cluster->CatchesUp(*client, seconds(60)));
  const ctl::Outcome verified =
      ctl::Ctl({"--seeds=" + cluster->address(1), "verify", "--wait=60s"});
  EXPECT_EQ(verified.code, 0) << verified.out << verified.err;
}

TEST(Replay, CountsEachIncrementOnce) {
  LocalCluster cluster(3, 1);
  cluster.AddFlags({"--write_buffer_mb=8"});
  cluster.StartAll();
  Client client = cluster.Connect(seconds(60));
  std::atomic<int> written{0};
  std::vector<std::jthread> writers;
  for (int writer = 0; writer < 8; ++writer) writers.emplace_back(Count, &client, writer, &written);
  using Nodes = std::vector<std::uint32_t>;
  for (const Nodes& victims : {Nodes{1}, {1, 2, 3}, {2, 3}, {1, 2, 3}}) {
    const std::filesystem::path dir = cluster.data_dir(victims.front());
    ASSERT_TRUE(cluster.CatchesUp(client, seconds(60)));
    for (int table = 0; table < 2; ++table) {  // The newest may not be whole.
      const std::uint64_t before = NewestTable(dir);
      ASSERT_TRUE(Eventually(seconds(60), [&] { return NewestTable(dir) > before; }));
    }
    for (const std::uint32_t node : victims) cluster.Kill(node);
    for (const std::uint32_t node : victims) cluster.Start(node);
    const int before = written;
    ASSERT_TRUE(Eventually(seconds(60), [&] { return written > before + 50; }));
  }
  writers.clear();
  ExpectEqualReplicas(&cluster, &client);
}

// [log.replay], [log.replay-spread]: many small entries, none of them flushed.
TEST(Replay, ThatIsLongLosesNothingThoughANodeStaysAway) {
  constexpr int kShards = 16;
  constexpr int kCounters = 256;
  constexpr int kRounds = 120;
  LocalCluster cluster(3, kShards);
  cluster.AddFlags({"--write_buffer_mb=32"});
  cluster.StartAll();
  Client client = cluster.Connect(seconds(60));
  const auto count = [&client](std::int64_t to) {
    std::vector<std::future<Result<BatchResult>>> answers;
    for (int counter = 0; counter < kCounters; ++counter) {
      Batch batch("counter/" + std::to_string(counter));
      batch.Increment("count", 1).Put(std::to_string(to), std::string(100, 'x'));
      const auto answer = std::make_shared<std::promise<Result<BatchResult>>>();
      answers.push_back(answer->get_future());
      client.AsyncWrite(batch, {}, [answer](Result<BatchResult> result) {
        answer->set_value(std::move(result));
      });
    }
    for (auto& answer : answers) ASSERT_EQ(answer.get().value().counters, std::vector{to});
  };
  for (int round = 1; round <= kRounds; ++round) count(round);
  for (const std::uint32_t node : {1U, 2U, 3U}) cluster.Kill(node);
  for (const std::uint32_t node : {1U, 2U}) cluster.Start(node);
  count(kRounds + 1);
  cluster.Start(3);
  count(kRounds + 2);
  ExpectEqualReplicas(&cluster, &client);
}

// [log.replay-bounded]. These writes take a tenth of the buffer.
TEST(Replay, IsShortenedThoughNoMoreWritesCome) {
  LocalCluster cluster(1, 1);
  cluster.AddFlags({"--write_buffer_mb=128"});
  cluster.StartAll();
  Client client = cluster.Connect(seconds(60));
  Batch batch("key");
  for (int put = 0; put < 1000; ++put) batch.Put(std::to_string(put), "");
  const std::uint64_t before = NewestTable(cluster.data_dir(1));
  for (int batches = 0; batches < 201; ++batches) ASSERT_TRUE(client.Write(batch).ok());
  EXPECT_TRUE(Eventually(seconds(30), [&] { return NewestTable(cluster.data_dir(1)) > before; }));
}

// [log.trim]. The meta group and the idle shards have entries in the first segment.
class ShortLog : public testing::Test {
 protected:
  static constexpr int kSegmentsWritten = 5;
  static constexpr int kSegmentsMax = 2;  // A quarter of the budget.

  ShortLog() { cluster_.AddFlags({"--log_mb=32", "--log_segment_mb=4"}); }

  /// Writes 20 MB to one shard, whose counter is at `count`.
  void Write(std::int64_t count) {
    Client client = cluster_.Connect(seconds(60));
    for (int i = 0; i < 200; ++i) {
      Batch batch("key");
      batch.Increment("count", 1).Put("value", std::string(100'000, 'x'));
      ASSERT_EQ(client.Write(batch).value().counters, std::vector{++count});
    }
  }
  /// Followers hear that only with the next entry.
  void TellThatAllHaveIt() {
    Client client = cluster_.Connect(seconds(60));
    ASSERT_TRUE(cluster_.CatchesUp(client, seconds(60)));
    ASSERT_TRUE(client.Write(Batch("key").Put("value", "")).ok());
    ASSERT_TRUE(cluster_.CatchesUp(client, seconds(60)));
  }
  std::ptrdiff_t SegmentsOf(std::uint32_t node) {
    return std::ranges::count_if(
        std::filesystem::directory_iterator(cluster_.data_dir(node) / "log"),
        [](const auto& file) { return file.path().filename().string().starts_with("segment-"); });
  }
  void ExpectNothingLost() {
    cluster_.StartAll();
    Write(200);
    Client client = cluster_.Connect(seconds(60));
    ExpectEqualReplicas(&cluster_, &client);
  }

  LocalCluster cluster_{3, 4};
};

TEST_F(ShortLog, FollowsFlushes) {
  cluster_.AddFlags({"--write_buffer_mb=8"});
  cluster_.StartAll();
  Write(0);
  TellThatAllHaveIt();
  for (const std::uint32_t node : {1U, 2U, 3U}) {
    EXPECT_TRUE(Eventually(seconds(30), [&] { return SegmentsOf(node) <= kSegmentsMax; }));
  }
  for (const std::uint32_t node : {1U, 2U, 3U}) cluster_.Kill(node);
  ExpectNothingLost();
}

TEST_F(ShortLog, IsLeftByAStop) {
  cluster_.AddFlags({"--write_buffer_mb=128"});
  cluster_.StartAll();
  Write(0);
  TellThatAllHaveIt();
  ASSERT_GE(SegmentsOf(1), kSegmentsWritten);
  EXPECT_EQ(cluster_.Stop(1), 0);
  EXPECT_LE(SegmentsOf(1), kSegmentsMax);
  for (const std::uint32_t node : {2U, 3U}) cluster_.Kill(node);
  ExpectNothingLost();
}

TEST_F(ShortLog, IsNotLeftByAStopWhereAMemberLacksIt) {
  cluster_.AddFlags({"--write_buffer_mb=128"});
  cluster_.StartAll();
  Client client = cluster_.Connect(seconds(60));
  ASSERT_TRUE(cluster_.CatchesUp(client, seconds(60)));
  cluster_.Kill(3);
  Write(0);
  cluster_.Kill(2);
  EXPECT_EQ(cluster_.Stop(1), 0);
  EXPECT_GE(SegmentsOf(1), kSegmentsWritten);
  ExpectNothingLost();
}

}  // namespace
}  // namespace ringfort::integration
