// Reads that any replica may answer: which one is asked, and when a second one is.
#include <algorithm>
#include <vector>

#include "ringfort/limits.h"
#include "tests/unit/client/client_fixture.h"

namespace ringfort::client {
namespace {

class ReplicaReadsTest : public ClientFixture {
 protected:
  /// One after the other; how long each took.
  std::vector<Duration> ReadAny(int times) {
    std::vector<Duration> took;
    for (int i = 0; i < times; ++i) {
      const MonotonicTime began = loop_.Now();
      Await(Get(KeyIn(0), {.consistency = Consistency::kAnyReplica}));
      took.push_back(loop_.Now() - began);
    }
    return took;
  }
  [[nodiscard]] std::size_t AskedOf(std::uint32_t node) const {
    return cluster_.CountArrivals([&](const auto& arrival) { return arrival.node == node; });
  }
};

// The run: no try had more than 2.4 s, so such a read was begun again until its deadline.
TEST_F(ReplicaReadsTest, OneThatTakesLongEndsAtANodeThatWorks) {
  cluster_.SetPrimaries(1);
  cluster_.service_time = [](std::uint32_t node, const proto::Request& request) {
    const bool reads = node == 1 || request.get().consistency() == proto::Get::ANY_REPLICA;
    return request.has_get() && reads ? Duration(20s) : Duration(100us);
  };
  for (const Consistency consistency : {Consistency::kLinearizable, Consistency::kAnyReplica}) {
    const auto read = Get(KeyIn(0), {.timeout = 60s, .consistency = consistency});
    loop_.RunFor(60s);
    EXPECT_EQ(Wait(read).status().code(), Code::kNotFound) << Wait(read).status().ToString();
  }
}

TEST_F(ReplicaReadsTest, OneThatTakesLongLeavesANodeThatFreezes) {
  cluster_.SetPrimaries(1);
  cluster_.service_time = [](std::uint32_t node, const proto::Request& request) {
    return request.has_get() && node == 1 ? Duration(1h) : Duration(100us);
  };
  const auto read = Get(KeyIn(0), {.timeout = 10min});
  loop_.RunFor(60s);
  cluster_.Freeze(1);
  cluster_.SetPrimaries(2);
  const MonotonicTime frozen_at = loop_.Now();
  EXPECT_EQ(Wait(read).status().code(), Code::kNotFound);
  EXPECT_LT(read->at - frozen_at, 6s);
}

TEST_F(ReplicaReadsTest, ASlowReplicaIsAskedNowAndThen) {
  cluster_.service_time = [](std::uint32_t node, const proto::Request& /*request*/) {
    return node == 2 ? Duration(10ms) : Duration(100us);
  };
  ReadAny(400);
  EXPECT_LT(AskedOf(2), 400U / 5);
  EXPECT_GT(AskedOf(2), 0U);
}

TEST_F(ReplicaReadsTest, TheOwnZoneComesFirst) {
  engine_.SetReads({.zone = "z3"});
  ReadAny(400);
  EXPECT_GT(AskedOf(3), 400U * 8 / 10);
  cluster_.Kill(3);
  ReadAny(20);
  EXPECT_GE(AskedOf(1) + AskedOf(2), 20U);
}

TEST_F(ReplicaReadsTest, ALateAnswerIsNotWaitedForWhereAnotherReplicaCanGiveIt) {
  int request = 0;
  cluster_.service_time = [&](std::uint32_t /*node*/, const proto::Request& /*request*/) {
    return ++request % 40 == 0 ? Duration(100ms) : Duration(500us);
  };
  constexpr int kReads = 1000;
  std::vector<Duration> took = ReadAny(kReads);
  EXPECT_EQ(std::ranges::max(took) / 1ms, 100);
  EXPECT_EQ(cluster_.arrivals.size(), std::size_t{kReads});

  cluster_.arrivals.clear();
  engine_.SetReads({.hedge = true});
  took = ReadAny(kReads);
  EXPECT_LT(std::ranges::max(took), 20ms);
  EXPECT_GT(cluster_.arrivals.size(), std::size_t{kReads});
  EXPECT_LE(cluster_.arrivals.size(), std::size_t{kReads * 105 / 100});
  for (const auto& arrival : cluster_.arrivals) {
    ASSERT_EQ(arrival.request.get().consistency(), proto::Get::ANY_REPLICA);
  }
}

TEST_F(ReplicaReadsTest, HedgesStayWithinTheirBudgetWhereEverythingIsSlow) {
  int request = 0;
  cluster_.service_time = [&](std::uint32_t /*node*/, const proto::Request& /*request*/) {
    return ++request % 3 == 0 ? Duration(60ms) : Duration(500us);
  };
  engine_.SetReads({.hedge = true});
  ReadAny(1000);
  EXPECT_LE(cluster_.arrivals.size(), 1000U + 1000 / 20 + 10);
}

class HedgesTest : public ReplicaReadsTest {
 protected:
  /// The client knows how quick each node is, and has hedges to spend.
  void SetUp() override {
    ReplicaReadsTest::SetUp();
    engine_.SetReads({.hedge = true});
    ReadAny(200);
    cluster_.arrivals.clear();
  }
  [[nodiscard]] std::size_t Gets() const {
    return cluster_.CountArrivals([](const auto& arrival) { return arrival.request.has_get(); });
  }
};

// The run: the hedge has nobody to ask and no error to tell, and the client's process aborts.
TEST_F(HedgesTest, OneThatFindsAllReplicasAskedEndsQuietly) {
  cluster_.answer = [this](std::uint32_t /*node*/, const proto::Request& /*request*/) {
    std::optional<proto::Response> refusal;
    if (Gets() < 3) {
      refusal = FakeCluster::Error(Code::kNotPrimary, "too old", Effect::kNotApplied);
    }
    return refusal;
  };
  cluster_.service_time = [this](std::uint32_t /*node*/, const proto::Request& /*request*/) {
    return Gets() < 3 ? Duration(0) : Duration(30ms);
  };
  const auto get = Get(KeyIn(0), {.consistency = Consistency::kAnyReplica});
  EXPECT_EQ(Wait(get).status().code(), Code::kNotFound);
  EXPECT_EQ(Gets(), 3U);
}

// The run: nothing is in flight at that node any more, so no answer ever lets the put go.
TEST_F(HedgesTest, OneThatIsDroppedMakesRoomForWhoWaitsBehindIt) {
  std::vector<std::string> led_by;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    cluster_.SetPrimary(node, node);
    ASSERT_TRUE(Wait(Put(led_by.emplace_back(KeyIn(node)), "v")).ok());
  }
  cluster_.arrivals.clear();
  cluster_.service_time = [this](std::uint32_t /*node*/, const proto::Request& /*request*/) {
    return cluster_.arrivals.size() == 1 ? Duration(40ms) : Duration(100ms);
  };
  const auto get = Get(KeyIn(0), {.consistency = Consistency::kAnyReplica});
  ASSERT_TRUE(loop_.RunUntil([this] { return cluster_.arrivals.size() == 2; }));
  const std::string& key = led_by[cluster_.arrivals[1].node - 1];
  EXPECT_TRUE(Wait(Put(key, std::string(limits::kValueMax, 'v'))).ok());
}

}  // namespace
}  // namespace ringfort::client
