// Nodes with several event loops, as on machines with many processors: most requests are for a
// shard on another loop than their connection's.
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>
#include <vector>

#include "tests/integration/local_cluster.h"

namespace ringfort::integration {
namespace {

using std::chrono::seconds;

class ManyLoops : public testing::Test {
 protected:
  ManyLoops() {
    cluster_.AddFlags({"--io_threads=3"});
    cluster_.StartAll();
    Client client = cluster_.Connect(seconds(20));
    EXPECT_TRUE(Eventually(seconds(60), [&] { return cluster_.CaughtUp(client); }));
  }

  LocalCluster cluster_{3, 16};
};

/// Has all its gets under way at once, so that they travel together.
void ExpectValues(Client* client, const std::vector<Entry>& entries) {
  std::vector<std::future<Result<Found>>> answers;
  for (const Entry& entry : entries) {
    auto answer = std::make_shared<std::promise<Result<Found>>>();
    answers.push_back(answer->get_future());
    client->AsyncGet(entry.key, {},
                     [answer](Result<Found> got) { answer->set_value(std::move(got)); });
  }
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const Result<Found> got = answers[i].get();
    ASSERT_TRUE(got.ok()) << got.status().ToString();
    ASSERT_TRUE(got->value == entries[i].value) << entries[i].key.shard_key;
  }
}

TEST_F(ManyLoops, EachClientReadsWhatItWroteLastAlsoFromDisk) {
  const auto write_and_read = [this](int number) {
    Client client = cluster_.Connect(seconds(30));
    std::vector<Entry> entries;
    for (char letter = 'a'; letter < 'k'; ++letter) {
      entries.clear();
      for (std::size_t i = 0; i < 60; ++i) {
        // Sizes for each place where a value can lie.
        const std::size_t bytes = i == 59 ? 200'000 : i == 58 ? 3000 : i;
        entries.push_back(
            {{std::to_string(i), std::to_string(number)}, std::string(bytes, letter)});
      }
      for (const auto& put : client.PutMany(entries)) EXPECT_TRUE(put.ok());
      for (int again = 0; again < 5; ++again) ExpectValues(&client, entries);
    }
    EXPECT_EQ(client.Get("absent").status().code(), Code::kNotFound);
    return entries;
  };
  std::vector<std::future<std::vector<Entry>>> clients;
  for (int i = 0; i < 3; ++i) clients.push_back(std::async(std::launch::async, write_and_read, i));
  for (const auto& client : clients) client.wait();

  for (std::uint32_t node = 1; node <= 3; ++node) {
    ASSERT_EQ(cluster_.Stop(node), 0) << cluster_.Output(node);
    cluster_.Start(node);
    Client client = cluster_.Connect(seconds(20));
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.CaughtUp(client); }));
  }
  Client client = cluster_.Connect(seconds(30));
  for (auto& written : clients) ExpectValues(&client, written.get());
}

// Each loop gave its own busiest one.
TEST_F(ManyLoops, AStatusHasNoMoreOfTheBusiestThanWereAskedFor) {
  Client client = cluster_.Connect(seconds(30));
  std::vector<Entry> entries;
  for (int i = 0; i < 200; ++i) entries.push_back({std::to_string(i), "v"});
  const std::uint32_t node = cluster_.Busiest(client);
  const auto count = [&](std::uint32_t busiest) {
    return client.NodeStatus(node, {.busiest = busiest}).value().replicas.size();
  };
  ASSERT_TRUE(Eventually(seconds(60), [&] {
    for (const auto& put : client.PutMany(entries)) EXPECT_TRUE(put.ok());
    EXPECT_LE(count(1), 1U);
    return count(4) == 4;
  }));
  EXPECT_EQ(count(1), 1U);
}

TEST_F(ManyLoops, ClientsLeaveWhileTheirGetsAreAnswered) {
  Client stays = cluster_.Connect(seconds(30));
  std::vector<Entry> entries;
  for (int i = 0; i < 100; ++i) entries.push_back({std::to_string(i), std::string(1000, 'v')});
  for (const auto& put : stays.PutMany(entries)) ASSERT_TRUE(put.ok());
  for (int round = 0; round < 20; ++round) {
    Client leaves = cluster_.Connect(seconds(30));
    ExpectValues(&leaves, entries);
    for (int i = 0; i < 1000; ++i) {
      leaves.AsyncGet(std::to_string(i % 100), {}, [](const Result<Found>&) {});
    }
    ExpectValues(&stays, {entries.front()});
  }
  ExpectValues(&stays, entries);
  for (std::uint32_t node = 1; node <= 3; ++node) EXPECT_TRUE(cluster_.Runs(node));
}

}  // namespace
}  // namespace ringfort::integration
