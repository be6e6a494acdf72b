// What ringfort/testing.h adds: time, faults, and no waiting.
#include "ringfort/testing.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <utility>

namespace ringfort {
namespace {

using namespace std::chrono_literals;  // NOLINT: durations

class TestClusterTest : public testing::Test {
 protected:
  TestCluster cluster_;
  Client client_ = *cluster_.Connect();
};

TEST_F(TestClusterTest, TimePassesByItselfOnlyWhileACallIsUnderWay) {
  ASSERT_TRUE(client_.Put("a", "1").ok());
  const auto before = cluster_.Now();
  std::this_thread::sleep_for(20ms);
  EXPECT_EQ(cluster_.Now(), before);
  cluster_.Advance(5s);
  EXPECT_EQ(cluster_.Now(), before + 5s);
}

TEST_F(TestClusterTest, ACallbackMayBeginACall) {
  ASSERT_TRUE(client_.Put("a", "0").ok());
  cluster_.Advance(10s);  // None of the client's own calls is left.
  const auto got = std::make_shared<std::promise<bool>>();
  std::future<bool> future = got->get_future();
  client_.AsyncPut("a", "1", {}, [this, got](const Result<Version>&) {
    client_.AsyncGet("a", {}, [got](const Result<Found>& found) { got->set_value(found.ok()); });
  });
  const bool ended = future.wait_for(10s) == std::future_status::ready;
  cluster_.Advance(1s);  // Or it would hang in its end.
  EXPECT_TRUE(ended && future.get());
}

TEST_F(TestClusterTest, AnEntryEndsAfterDaysAtOnce) {
  ASSERT_TRUE(client_.Put("session", "here", {.ttl = 24h}).ok());
  cluster_.Advance(23h);
  EXPECT_TRUE(client_.Get("session").ok());
  cluster_.Advance(2h);
  EXPECT_EQ(client_.Get("session").status().code(), Code::kNotFound);
  EXPECT_TRUE(client_.Put("session", "again").ok());
}

TEST_F(TestClusterTest, TheSeedsOfAServiceAreIgnored) {
  for (const char* seed : {"localhost:7101", "127.0.0.1:7101"}) {
    Result<Client> client = cluster_.Connect({.seeds = {seed}});
    ASSERT_TRUE(client.ok());
    EXPECT_TRUE(client->Put("a", "1").ok());
  }
}

TEST_F(TestClusterTest, AFailedCallHasHappenedOrNotAsItsErrorSays) {
  cluster_.FailNext({Code::kOverloaded, "a test"});
  const auto refused = client_.Put("a", "1");
  EXPECT_EQ(refused.status().code(), Code::kOverloaded);
  EXPECT_EQ(client_.Get("a").status().code(), Code::kNotFound);

  cluster_.FailNext({Code::kDeadlineExceeded, "a test", Effect::kUnknown});
  const auto unknown = client_.Put("a", "2");
  EXPECT_EQ(unknown.status().effect(), Effect::kUnknown);
  EXPECT_EQ(client_.Get("a")->value, "2");

  cluster_.FailNext({Code::kDeadlineExceeded, "a test", Effect::kUnknown});
  EXPECT_EQ(client_.Put("a", "3", {.if_absent = true}).status().code(), Code::kDeadlineExceeded);
}

TEST(FreshTestCluster, ServesThoughANodeIsKilledFirstOfAll) {
  TestCluster cluster;
  EXPECT_EQ(cluster.Now(), 0ms);
  cluster.Kill(cluster.PrimaryOf("a"));
  Result<Client> client = cluster.Connect();
  ASSERT_TRUE(client.ok()) << client.status().ToString();
  EXPECT_TRUE(client->Put("a", "1").ok());
}

TEST_F(TestClusterTest, ADelayIsOneOfTheClustersTime) {
  const auto before = cluster_.Now();
  cluster_.DelayNext(700ms);
  EXPECT_TRUE(client_.Put("a", "1").ok());
  EXPECT_GE(cluster_.Now() - before, 700ms);
  cluster_.DelayNext(10s);
  const auto late = client_.Put("a", "2", {.timeout = 2s});
  EXPECT_EQ(late.status().code(), Code::kDeadlineExceeded);
  EXPECT_EQ(late.status().effect(), Effect::kUnknown);
}

// Its callback ran when a part of the client was gone.
TEST_F(TestClusterTest, AnAnswerThatIsDelayedComesBeforeItsClientEnds) {
  int answers = 0;
  {
    Client client = *cluster_.Connect();
    cluster_.DelayNext(1h);
    client.AsyncPut("a", "1", {.timeout = 1h}, [&](const auto&) {
      static_cast<void>(client.Figures());
      ++answers;
    });
  }
  EXPECT_EQ(answers, 1);
}

TEST_F(TestClusterTest, WithoutAMajorityCallsFailWithoutWaiting) {
  ASSERT_TRUE(client_.Put("a", "1").ok());
  cluster_.Kill(1);
  cluster_.Kill(2);
  const auto began = std::chrono::steady_clock::now();
  EXPECT_FALSE(client_.Put("a", "2", {.timeout = 1min}).ok());
  EXPECT_LT(std::chrono::steady_clock::now() - began, 20s);
  cluster_.Start(1);
  EXPECT_TRUE(client_.Put("a", "3").ok());
}

TEST_F(TestClusterTest, ACallbackComesWithoutAnybodyWaiting) {
  std::promise<Result<Version>> put;
  client_.AsyncPut("a", "1", {}, [&put](Result<Version> result) { put.set_value(result); });
  EXPECT_TRUE(put.get_future().get().ok());
  EXPECT_TRUE(client_.Drain(1s).ok());
}

TEST_F(TestClusterTest, AClientOutlivesItsCluster) {
  std::optional<TestCluster> cluster(std::in_place);
  Client client = *cluster->Connect();
  ASSERT_TRUE(client.Put("a", "1").ok());
  cluster.reset();
  EXPECT_FALSE(client.Get("a").ok());
}

}  // namespace
}  // namespace ringfort
