// How much may be on its way to one node, and what becomes of the rest.
#include "client/window.h"

#include <gmock/gmock.h>

#include <array>
#include <functional>
#include <stop_token>

#include "tests/unit/client/client_fixture.h"

namespace ringfort::client {
namespace {

using testing::HasSubstr;

class WindowTest : public testing::Test {
 protected:
  /// Fills the window with requests of `bytes`, and answers all of them after `took`.
  std::size_t Round(std::size_t bytes, Duration took, Window::Way way = Window::Way::kNode) {
    const MonotonicTime sent_at = now_;
    std::size_t sent = 0;
    for (; window_.HasRoom(bytes, Flow::kWrites); ++sent) window_.Sent(bytes, Flow::kWrites);
    now_ += took;
    for (std::size_t i = 0; i < sent; ++i) {
      window_.UsedUp(Flow::kWrites);
      window_.Quick(bytes, Flow::kWrites, sent_at, now_, way);
      window_.Ended(bytes, Flow::kWrites);
    }
    return sent;
  }

  /// The same for writes of a queue, whose answers come without a pause.
  void SteadyRound(Duration took) {
    for (Duration passed = 10ms; passed < took; passed += 10ms) {
      window_.Quick(100, Flow::kWrites, now_ + passed - took, now_ + passed, Window::Way::kLog);
    }
    Round(100, took, Window::Way::kLog);
  }

  WindowTuning tuning_;
  Window window_{tuning_};
  MonotonicTime now_{1s};
};

TEST_F(WindowTest, GrowsWhileAnswersAreQuickUpToItsLimit) {
  EXPECT_EQ(Round(100, 1ms), tuning_.requests_first);
  EXPECT_EQ(Round(100, 1ms), 2 * tuning_.requests_first);
  for (int i = 0; i < 10; ++i) Round(100, 1ms);
  EXPECT_EQ(Round(100, 1ms), tuning_.requests_most);
}

TEST_F(WindowTest, ShrinksOnceARoundTripWhileAnswersAreSlow) {
  Round(100, 1ms);
  const std::size_t before = Round(100, 1ms);
  Round(100, 150ms);
  const std::size_t after = Round(100, 1ms);
  EXPECT_GT(after, before / 2);
  EXPECT_LT(after, 2 * before);
  for (int i = 0; i < 30; ++i) Round(100, 150ms);
  EXPECT_EQ(Round(100, 1ms), tuning_.requests_least);
}

TEST_F(WindowTest, AWayThatIsLongByItselfIsNotTakenForAQueue) {
  for (int i = 0; i < 10; ++i) Round(100, 400ms);
  EXPECT_EQ(Round(100, 400ms), tuning_.requests_most);
}

// The run: each sync takes 230 ms. The window fell to its least, and one put in 13 timed out.
TEST_F(WindowTest, AWriteThatWaitsForTheSyncBeforeItsOwnIsNotTakenForAQueue) {
  Round(100, 230ms, Window::Way::kLog);
  window_.Alone(230ms, now_);
  for (int i = 0; i < 10; ++i) Round(100, 460ms, Window::Way::kLog);
  EXPECT_EQ(Round(100, 460ms, Window::Way::kLog), tuning_.requests_most);
  for (int i = 0; i < 32; ++i) SteadyRound(690ms);
  EXPECT_EQ(Round(100, 460ms, Window::Way::kLog), tuning_.requests_least);
}

TEST_F(WindowTest, LongWritesAreExpectedWhereTheirAnswersComeInBursts) {
  Round(100, 1ms, Window::Way::kLog);
  for (int i = 0; i < 20; ++i) Round(100, 690ms, Window::Way::kLog);
  EXPECT_EQ(Round(100, 690ms, Window::Way::kLog), tuning_.requests_most);
}

// The run: each put was sent just before its deadline. So none was answered, and none told how long
// a put takes.
TEST_F(WindowTest, AFlowsLatencyGrowsByTriesWithoutAnAnswer) {
  window_.GivenUp(Flow::kWrites, now_, now_ + 30ms, Window::Way::kLog);
  window_.Quick(100, Flow::kGets, now_, now_ + 1ms);
  EXPECT_EQ(window_.latency(Flow::kWrites), 30ms);
  window_.Overdue(100, Flow::kWrites, now_, now_ + 300ms, Window::Way::kLog);
  EXPECT_EQ(window_.latency(Flow::kWrites), 300ms);
}

TEST_F(WindowTest, WritesThatGetQuickerAsItShrinksHaveStoodInAQueue) {
  Round(100, 1ms, Window::Way::kLog);
  for (Duration took = 590ms; took > 110ms; took = took * 7 / 10) {
    now_ += 1ms;
    Round(100, took, Window::Way::kLog);
  }
  EXPECT_LT(Round(100, 1ms), tuning_.requests_first / 2);
}

// 50 clients like this one share a node. Their narrowest windows alone make a queue of 160 ms.
TEST_F(WindowTest, TheQueueOfManyClientsIsNotTakenForASlowDiskForLong) {
  tuning_.requests_first = tuning_.requests_least;
  window_ = Window(tuning_);
  window_.Quick(100, Flow::kWrites, now_, now_, Window::Way::kLog);
  std::size_t sent = tuning_.requests_least;
  for (const MonotonicTime end = now_ + 15s; now_ < end; now_ += 1ms) {
    sent = Round(100, static_cast<int>(sent) * 2500us, Window::Way::kLog);
  }
  EXPECT_EQ(sent, tuning_.requests_least);
}

TEST_F(WindowTest, SlowWritesAreExpectedOnlyForAWhile) {
  Round(100, 1ms, Window::Way::kLog);
  for (int i = 0; i < 30; ++i) Round(100, 200ms, Window::Way::kLog);
  EXPECT_EQ(Round(100, 1ms, Window::Way::kLog), tuning_.requests_most);
  now_ += 30s;
  Round(100, 200ms, Window::Way::kLog);
  EXPECT_LT(Round(100, 1ms), tuning_.requests_most);
}

TEST_F(WindowTest, ASlowWriteOfLongAgoDelaysNoFailover) {
  Round(100, 0s);
  window_.Repeated(1s, now_);
  EXPECT_EQ(window_.AllowanceFor(100, 0, now_, Window::Way::kLog), 1s);
  EXPECT_EQ(window_.AllowanceFor(100, 0, now_ + 61s, Window::Way::kLog), 0s);
}

// The run: 64 puts of 1 MB are always on their way, and each get of another client waits 150 ms.
TEST_F(WindowTest, LargeRequestsFormNoQueue) {
  constexpr std::size_t kLarge = std::size_t{1} << 20;
  Round(100, 1ms);
  EXPECT_EQ(Round(kLarge, 20ms), 4U) << "what its own bytes take is no queue";
  for (int i = 0; i < 30; ++i) Round(kLarge, 60ms);
  EXPECT_EQ(Round(kLarge, 20ms), 1U);
  EXPECT_GE(Round(100, 1ms), tuning_.requests_first) << "small ones go on as before";
}

TEST_F(WindowTest, SmallAnswersDoNotUseUpTheGrowthForLargeOnes) {
  constexpr std::size_t kLarge = std::size_t{1} << 20;
  window_.UsedUp(Flow::kScans);
  window_.Quick(100, Flow::kGets, now_, now_);
  window_.Quick(kLarge, Flow::kScans, now_, now_);
  EXPECT_EQ(Round(kLarge, 1ms), 5U);
}

TEST_F(WindowTest, OneSlowScannerDoesNotNarrowItForOthers) {
  constexpr std::size_t kLarge = std::size_t{1} << 20;
  window_.Quick(100, Flow::kGets, now_, now_);
  window_.Sent(kLarge, Flow::kScans);
  window_.Quick(kLarge, Flow::kScans, now_, now_ + 50ms);
  window_.Ended(kLarge, Flow::kScans);
  EXPECT_EQ(Round(kLarge, 1ms), 4U);
}

TEST_F(WindowTest, OneRequestAlwaysHasRoom) {
  EXPECT_EQ(Round(std::size_t{64} << 20, 1ms), 1u);
  for (int i = 0; i < 30; ++i) Round(100, 150ms);
  EXPECT_EQ(Round(std::size_t{64} << 20, 1ms), 1u);
}

TEST_F(WindowTest, IsBoundedInBytes) {
  EXPECT_EQ(Round(std::size_t{1} << 20, 1ms), 4u);
  for (int i = 0; i < 10; ++i) Round(std::size_t{1} << 20, 1ms);
  EXPECT_EQ(Round(std::size_t{1} << 20, 1ms), 32u);
}

TEST_F(WindowTest, WhatIsOnItsWayIsAllowedTime) {
  window_.Sent(std::size_t{8} << 20, Flow::kWrites);
  EXPECT_EQ(window_.Allowance(Window::Way::kNode), 2s);
}

TEST_F(WindowTest, OnlyLargeRequestsGetMoreTimeAndOnlyWhileTheWayIsSlow) {
  constexpr std::size_t kLarge = std::size_t{8} << 20;
  Round(100, 0s);
  Round(kLarge, 8s);
  window_.Sent(kLarge, Flow::kWrites);
  const auto allowance = [this](std::size_t bytes, std::uint32_t unanswered, MonotonicTime at) {
    return window_.AllowanceFor(bytes, unanswered, at, Window::Way::kNode);
  };
  EXPECT_EQ(allowance(kLarge, 0, now_), 16s);
  EXPECT_EQ(allowance(kLarge, 0, now_ + 1min), 2s);
  EXPECT_EQ(allowance(kLarge, 1000, now_), 128s);
  EXPECT_EQ(allowance(100, 1000, now_), 2s);
  window_.Quick(tuning_.large_bytes, Flow::kWrites, now_, now_ + 300ms);
  EXPECT_EQ(allowance(kLarge, 0, now_), 2s) << "one slow sync delays no failover";
}

/// A node that takes one request after the other.
class BusyNode : public ClientFixture {
 protected:
  void ServeOneByOne(double bytes_per_second, Duration each) {
    cluster_.service_time = [this, bytes_per_second, each](std::uint32_t node,
                                                           const proto::Request& request) {
      const std::chrono::duration<double> transfer(static_cast<double>(request.ByteSizeLong()) /
                                                   bytes_per_second);
      MonotonicTime& free_at = free_at_[node];
      free_at =
          std::max(free_at, loop_.Now()) + each + std::chrono::duration_cast<Duration>(transfer);
      return free_at - loop_.Now();
    };
  }
  std::map<std::uint32_t, MonotonicTime> free_at_;
};

TEST_F(BusyNode, TwentyThousandPutsAtOnceAreStoredAndSentOnce) {
  constexpr int kPuts = 20'000;
  ServeOneByOne(1e9, 50us);
  std::vector<Handle<Result<Version>>> puts;
  for (int i = 0; i < kPuts; ++i) puts.push_back(Put("k" + std::to_string(i), "v"));
  for (const auto& put : puts) EXPECT_TRUE(Wait(put).ok()) << Wait(put).status().ToString();
  EXPECT_EQ(cluster_.CountArrivals(IsWrite), std::size_t{kPuts});
}

// The run: the followers are on another continent, and gets are answered at once. The window stayed
// at its least.
TEST_F(BusyNode, WritesThatAreSlowByThemselvesAreNotTakenForAQueue) {
  cluster_.service_time = [](std::uint32_t, const proto::Request& request) {
    return request.has_get() ? Duration(0) : Duration(150ms);
  };
  Await(Get(KeyIn(0)));
  const MonotonicTime start = loop_.Now();
  std::vector<Handle<Result<Version>>> puts;
  const std::string value(20'000, 'x');
  for (int i = 0; i < 2000; ++i) puts.push_back(Put(KeyIn(0), value, {.timeout = 60s}));
  for (const auto& put : puts) ASSERT_TRUE(Wait(put).ok());
  EXPECT_LT(loop_.Now() - start, 3s);
}

TEST_F(BusyNode, EachAnswerWidensTheWindowWhileCallsWait) {
  cluster_.service_time = [](std::uint32_t, const proto::Request&) { return Duration(50ms); };
  const std::string key = KeyIn(0);
  const MonotonicTime start = loop_.Now();
  Handle<Result<Found>> last;
  for (std::size_t i = 0; i < (1 + 2 + 4) * tuning_.window.requests_first; ++i) last = Get(key);
  Await(last);
  EXPECT_LT(loop_.Now() - start, 4 * 50ms);
}

/// Each sync has begun to take so many milliseconds for shard 0. Its node leads shard 1, too.
class SlowSyncs : public ClientFixture, public testing::WithParamInterface<int> {
 protected:
  void SetUp() override {
    ClientFixture::SetUp();
    cluster_.SetPrimaries(1);
    for (const std::uint32_t shard : {0, 1}) Await(Put(KeyIn(shard), "v"));
    const Duration sync = std::chrono::milliseconds(GetParam());
    cluster_.service_time = [this, sync](std::uint32_t, const proto::Request& request) {
      const MonotonicTime now = loop_.Now();
      const bool is_slow = request.has_write() && request.shard() == 0;
      return is_slow ? NextMultiple(now, sync) + sync - now : Duration(0);
    };
  }
  /// Puts for 10 s, to so many shards. Returns how many failed.
  std::ptrdiff_t PutSteadily(std::uint32_t shards) {
    const std::array keys{KeyIn(0), KeyIn(1)};
    cluster_.arrivals.clear();
    std::vector<Handle<Result<Version>>> puts;
    for (std::uint32_t i = 0; i < 10 * per_second_; ++i) {
      puts.push_back(Put(keys.at(i % shards), "v", {.timeout = timeout_}));
      loop_.RunFor(Duration(1s) / per_second_);
    }
    return std::ranges::count_if(puts, [this](const auto& put) { return !Wait(put).ok(); });
  }
  void ExpectEachSentOnceAndStored(std::uint32_t shards) {
    EXPECT_EQ(PutSteadily(shards), 0);
    EXPECT_EQ(cluster_.CountArrivals(IsWrite), 10 * per_second_);
  }

  std::uint32_t per_second_ = 2000;
  std::chrono::milliseconds timeout_ = 4s;
};
INSTANTIATE_TEST_SUITE_P(Milliseconds, SlowSyncs, testing::Values(100, 140));

// The run: the window fell to its least, and most puts ended in the client's own queue.
TEST_P(SlowSyncs, OfANodeCostNoThroughput) {
  ExpectEachSentOnceAndStored(1);
}

TEST_P(SlowSyncs, OfOneShardCostNoThroughput) {
  ExpectEachSentOnceAndStored(2);
}

// The run: puts waited for a sequence number until their time was nearly over. All were sent, and
// none was answered in time.
TEST_P(SlowSyncs, AShardThatIsOfferedTooMuchStillServesWhatItCan) {
  const auto capacity = static_cast<std::uint32_t>(SequenceWindow::kSpan) * 1000 / (2 * GetParam());
  per_second_ = 2 * capacity;
  timeout_ = 1s;
  EXPECT_GT(10 * per_second_ - PutSteadily(1), 7 * capacity);
}

/// A write takes longer than a try may.
class VerySlowSyncs : public SlowSyncs {};
INSTANTIATE_TEST_SUITE_P(Milliseconds, VerySlowSyncs, testing::Values(200, 350, 700));

// The run: between two syncs the node counted as silent. Each put was sent again and again, and the
// window stayed at its least for a minute.
TEST_P(VerySlowSyncs, CostThroughputOnlyAtFirst) {
  per_second_ = 500;
  for (int i = 0; i < 2; ++i) PutSteadily(1);
  for (int i = 0; i < 6; ++i) ExpectEachSentOnceAndStored(1);
}

// The shard's loop hangs, and the node answers all else.
TEST_P(VerySlowSyncs, AreNotWaitedForOnceAnotherIsKnownToLead) {
  PutSteadily(1);
  cluster_.service_time = [](std::uint32_t node, const proto::Request& request) {
    return node == 1 && request.has_write() ? Duration(1h) : Duration(0);
  };
  const auto put = Put(KeyIn(0), "v", {.timeout = 1s});
  loop_.RunFor(10ms);
  cluster_.SetPrimaries(2);
  Await(Get(KeyIn(0)));
  EXPECT_TRUE(Wait(put).ok());
}

TEST_P(VerySlowSyncs, DelayNoFailover) {
  PutSteadily(1);
  cluster_.Freeze(1);
  cluster_.SetPrimaries(2);
  const MonotonicTime frozen_at = loop_.Now();
  EXPECT_TRUE(Wait(Put(KeyIn(1), "v")).ok());
  EXPECT_LE(loop_.Now() - frozen_at, 305ms);
}

// Each half minute the shortest time is one that has waited in the queue of the half minute before.
TEST_F(BusyNode, LongBatchesOfWritesFormNoLongerAndLongerQueue) {
  Await(Put(KeyIn(0), "v"));
  Duration longest{0};
  MonotonicTime free_at = kNever;
  cluster_.service_time = [&](std::uint32_t, const proto::Request&) {
    free_at = std::max(free_at, loop_.Now()) + 10ms;
    longest = std::max(longest, free_at - loop_.Now());
    return free_at - loop_.Now();
  };
  const std::string key = KeyIn(0);
  for (int batch = 0; batch < 4; ++batch) {
    longest = 0s;
    Handle<Result<Version>> last;
    for (int i = 0; i < 15'000; ++i) last = Put(key, "v", {.timeout = 10min});
    ASSERT_TRUE(Wait(last).ok());
  }
  EXPECT_LT(longest, 1500ms) << "twice the narrowest window, and twice delay_max";
}

TEST_F(BusyNode, WritesThatAllTakeLongerThanATryAreSoonSentOnce) {
  cluster_.service_time = [](std::uint32_t, const proto::Request& request) {
    return request.has_write() || request.has_open_session() ? Duration(500ms) : Duration(0);
  };
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.arrivals.clear();
  for (int i = 0; i < 10; ++i) {
    Await(Get(KeyIn(0)));
    ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  }
  EXPECT_EQ(cluster_.CountArrivals(IsWrite), 10U);
}

TEST_F(BusyNode, OneSlowWriteAmongQuickOnesDelaysNoFailover) {
  Await(Put(KeyIn(0), "v"));
  cluster_.Freeze(1);
  const auto slow = Put(KeyIn(0), "v");
  loop_.RunFor(2s);
  cluster_.Thaw(1);
  ASSERT_TRUE(Wait(slow).ok());
  cluster_.Freeze(1);
  cluster_.SetPrimaries(2);
  const MonotonicTime frozen_at = loop_.Now();
  EXPECT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  EXPECT_LE(loop_.Now() - frozen_at, 305ms);
}

// The run: one thread of a service puts 8 MiB again and again. The others got one answer for each.
TEST_F(BusyNode, SmallCallsDoNotWaitForLargeOnes) {
  Await(Put(KeyIn(0), "v"));
  cluster_.service_time = [](std::uint32_t, const proto::Request& request) {
    return request.has_write() ? Duration(200ms) : Duration(0);
  };
  const std::string value(std::size_t{8} << 20, 'x');
  const auto sent = Put(KeyIn(0), value);
  const auto waits = Put(KeyIn(0), value);
  const MonotonicTime start = loop_.Now();
  for (int i = 0; i < 100; ++i) Await(Get(KeyIn(0, 1)));
  EXPECT_LT(loop_.Now() - start, 100ms);
  const auto last = Put(KeyIn(0), "small");
  EXPECT_LT(Wait(sent).value(), Wait(waits).value());
  EXPECT_LT(Wait(waits).value(), Wait(last).value()) << "no write passes another";
}

// The run: the small put had room once the second large one had left the queue. Nobody sent it.
TEST_F(BusyNode, ACallThatLeavesTheQueueLetsTheNextOneGo) {
  Await(Put(KeyIn(0), "v"));
  cluster_.service_time = [](std::uint32_t, const proto::Request& request) {
    return request.ByteSizeLong() > 1000 ? Duration(2s) : Duration(0);
  };
  const std::string value(std::size_t{8} << 20, 'x');
  Put(KeyIn(0), value);

  Put(KeyIn(0), value, {.timeout = 100ms});
  EXPECT_TRUE(Wait(Put(KeyIn(0), "small", {.timeout = 150ms})).ok()) << "behind one that ends";

  std::stop_source stop;
  Put(KeyIn(0), value, {.stop = stop.get_token()});
  const auto small = Put(KeyIn(0), "small", {.timeout = 50ms});
  loop_.RunFor(10ms);
  stop.request_stop();
  EXPECT_TRUE(Wait(small).ok()) << "behind one that is stopped";
}

// The run: the call that opens the session stood behind all gets. It missed its own deadline there,
// and began again at the end of the queue.
TEST_F(BusyNode, TheFirstPutToAShardDoesNotWaitForGets) {
  cluster_.SetPrimaries(1);
  Await(Get(KeyIn(1)));
  ServeOneByOne(1e9, 1ms);
  const std::string key = KeyIn(0);
  for (int i = 0; i < 20'000; ++i) Get(key, {.timeout = 60s});
  loop_.RunFor(5s);  // Until the window is as narrow as the node is slow.
  const Status put = Wait(Put(KeyIn(1), "v", {.timeout = 1s})).status();
  EXPECT_TRUE(put.ok()) << put.ToString();
}

// The run: a read whose turn had come drew its replica anew, and stood at the end of another queue.
TEST_F(BusyNode, AReadOfAnyReplicaKeepsItsPlace) {
  ServeOneByOne(1e9, 1ms);
  const std::string key = KeyIn(0);
  const GetOptions options{.timeout = 60s, .consistency = Consistency::kAnyReplica};
  const MonotonicTime settled = loop_.Now() + 15s;  // At first the windows are too wide.
  const MonotonicTime end = settled + 15s;
  Duration longest{0};
  const std::function<void()> get = [&] {
    frontend_->Get(key, options, [&, began = loop_.Now()](const Result<Found>&) {
      if (began > settled) longest = std::max(longest, loop_.Now() - began);
      if (loop_.Now() < end) get();
    });
  };
  for (int i = 0; i < 6000; ++i) get();
  loop_.RunFor(90s);
  EXPECT_LT(longest, 3s) << "three nodes answer 6,000 in 2 s";
}

TEST_F(BusyNode, ReadsLeaveTheQueueOfASlowReplica) {
  cluster_.service_time = [this](std::uint32_t node, const proto::Request&) {
    if (node != 1) return Duration(0);
    free_at_[node] = std::max(free_at_[node], loop_.Now()) + 3ms;
    return free_at_[node] - loop_.Now();
  };
  const std::string key = KeyIn(0);
  std::vector<Handle<Result<Found>>> gets;
  for (int i = 0; i < 80'000; ++i) {
    gets.push_back(Get(key, {.timeout = 2s, .consistency = Consistency::kAnyReplica}));
    loop_.RunFor(100us);
  }
  const auto failed = [this](const auto& get) {
    return Wait(get).status().code() != Code::kNotFound;
  };
  EXPECT_EQ(std::ranges::count_if(gets, failed), 0);
}

/// Scans of KeyIn(0) find so many bytes, and take 200 ms. Other calls take no time.
class BesideScans : public ClientFixture, public testing::WithParamInterface<std::size_t> {
 protected:
  void SetUp() override {
    ClientFixture::SetUp();
    Await(Put(KeyIn(0), std::string(GetParam(), 'x')));
    cluster_.service_time = [](std::uint32_t, const proto::Request& request) {
      return request.has_scan() ? Duration(200ms) : Duration(0);
    };
    for (int i = 0; i < 20; ++i) Await(Scans(1));
  }
  /// The last of them.
  Handle<Result<ScanPage>> Scans(int count) {
    Handle<Result<ScanPage>> last;
    for (int i = 0; i < count; ++i) {
      last = std::make_shared<Awaited<Result<ScanPage>>>();
      frontend_->Scan(KeyIn(0), {}, {.timeout = 60s}, Into(last));
    }
    return last;
  }
};
INSTANTIATE_TEST_SUITE_P(Pages, BesideScans, testing::Values(1000, 100'000, 1'000'000));

// The run: 64 threads of a service scan. Another one got three answers a second.
TEST_P(BesideScans, SmallCallsDoNotWait) {
  const auto last = Scans(200);
  const MonotonicTime start = loop_.Now();
  for (int i = 0; i < 20; ++i) {
    Await(Get(KeyIn(0, 1)));
    Await(Put(KeyIn(0, 1), "v"));
  }
  EXPECT_LT(loop_.Now() - start, 100ms);
  EXPECT_TRUE(Wait(last).ok());
}

TEST_P(BesideScans, SmallAnswersDoNotMakePagesSeemSmall) {
  for (int i = 0; i < 100; ++i) Await(Get(KeyIn(0, 1)));
  cluster_.arrivals.clear();
  Scans(200);
  loop_.RunFor(100ms);
  EXPECT_LE(cluster_.arrivals.size(), 1 + tuning_.window.bytes_least / GetParam());
}

// The run: they were taken to be as large as the answers to earlier gets, and went one by one.
TEST_F(BusyNode, PutsWithoutASessionAreSmallAfterLargeGets) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), std::string(std::size_t{4} << 20, 'x'))).ok());
  for (int i = 0; i < 8; ++i) Await(Get(KeyIn(0)));
  cluster_.answer = [](std::uint32_t, const proto::Request&) {
    return FakeCluster::Error(Code::kDiskFull, "at once", Effect::kNotApplied);
  };
  const MonotonicTime start = loop_.Now();
  Handle<Result<Version>> last;
  for (int i = 0; i < 60; ++i) last = Put(KeyIn(0, 1), "v", {.at_least_once = true});
  Await(last);
  EXPECT_LE(loop_.Now() - start, 2 * FakeCluster::kOneWay);
}

TEST_F(BusyNode, LargeValuesAreSentOnce) {
  ServeOneByOne(6 << 20, 0us);
  std::vector<Handle<Result<Version>>> puts;
  const std::string value(std::size_t{8} << 20, 'x');
  MakeFrontend(std::size_t{256} << 20);
  for (int i = 0; i < 12; ++i) {
    puts.push_back(Put("k" + std::to_string(i), value, {.timeout = 60s}));
  }
  for (const auto& put : puts) EXPECT_TRUE(Wait(put).ok()) << Wait(put).status().ToString();
  EXPECT_EQ(cluster_.CountArrivals(IsWrite), 12u);
}

TEST_F(BusyNode, LargeValuesGetThroughASlowWay) {
  ServeOneByOne(1 << 20, 0us);
  const std::string value(std::size_t{8} << 20, 'x');
  ASSERT_TRUE(Wait(Put("k", value, {.timeout = 60s})).ok());
  const std::size_t to_learn = cluster_.CountArrivals(IsWrite);
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(Wait(Put("k", value, {.timeout = 60s})).ok());
  EXPECT_EQ(cluster_.CountArrivals(IsWrite), to_learn + 3);
}

TEST_F(BusyNode, ACallThatDoesNotWantToWaitIsRefusedAtOnce) {
  when_busy_ = WhenBusy::kRefuse;
  MakeFrontend(std::size_t{64} << 20);
  ServeOneByOne(1e9, 1ms);
  std::vector<Handle<Result<Found>>> gets;
  for (int i = 0; i < 1100; ++i) gets.push_back(Get(KeyIn(0)));
  loop_.RunFor(1ms);
  int refused = 0;
  for (const auto& get : gets) {
    if (!get->value) continue;
    const Status status = get->value->status();
    if (status.code() != Code::kOverloaded) continue;
    ++refused;
    EXPECT_EQ(status.effect(), Effect::kNotApplied);
    EXPECT_THAT(status.message(), HasSubstr("node 1 at 10.0.0.1:7101 has 1024 requests"));
  }
  EXPECT_EQ(refused, 1100 - 1024);
}

TEST_F(BusyNode, ThatIsAskedTenTimesTooMuchStillAnswersInTime) {
  ServeOneByOne(1e9, 1ms);
  std::vector<Handle<Result<Found>>> gets;
  const auto answered_after = [&](int milliseconds) {
    for (int ms = 0; ms < milliseconds; ++ms) {
      for (int i = 0; i < 10; ++i) gets.push_back(Get(KeyIn(0), {.timeout = 3s}));
      loop_.RunFor(1ms);
    }
    return std::ranges::count_if(gets, [](const auto& get) {
      return get->value && get->value->status().code() == Code::kNotFound;
    });
  };
  const auto before = answered_after(6000);  // By then the oldest calls end in the queue.
  EXPECT_GT(answered_after(2000) - before, 1500) << "of the 2,000 that it can";
}

TEST_F(BusyNode, WhatWaitsForAFrozenNodeGoesElsewhere) {
  for (int i = 0; i < 1100; ++i) Get(KeyIn(0), {.timeout = 1s});
  std::vector<Handle<Result<Found>>> gets;
  cluster_.Freeze(1);
  cluster_.SetPrimaries(2);
  for (int i = 0; i < 3000; ++i) gets.push_back(Get(KeyIn(0), {.timeout = 1s}));
  for (const auto& get : gets) EXPECT_EQ(Wait(get).status().code(), Code::kNotFound);
}

// Each failed try once asked anew for all that waited: seconds of work in one turn of the loop.
TEST_F(BusyNode, CallsToNodesThatAreAwayDoNotStandInLineForEachOther) {
  Await(Get(KeyIn(0)));
  for (const std::uint32_t node : {1, 2, 3}) cluster_.Kill(node);
  std::vector<Handle<Result<Found>>> gets;
  for (int i = 0; i < 50'000; ++i) gets.push_back(Get(KeyIn(0), {.timeout = 300ms}));
  for (const auto& get : gets) EXPECT_FALSE(Wait(get).ok());
}

TEST_F(BusyNode, WhatIsWithAFrozenPrimaryIsAskedElsewhereAfterTwoLimits) {
  const std::string large(std::size_t{4} << 20, 'x');
  auto put = Put(KeyIn(0), large, {.timeout = 20s});
  auto get = Get(KeyIn(0, 1), {.timeout = 20s});
  cluster_.service_time = [](std::uint32_t, const proto::Request& request) {
    return request.has_get() ? Duration(10ms) : Duration(1h);
  };
  loop_.RunFor(50ms);
  cluster_.Freeze(1);
  cluster_.SetPrimaries(2);
  const MonotonicTime frozen_at = loop_.Now();
  cluster_.service_time = nullptr;
  EXPECT_TRUE(Wait(put).ok());
  // A limit is 0.3 s and what 4 MiB may take: 1 s.
  EXPECT_LE(put->at - frozen_at, 3s);
}

TEST_F(BusyNode, CallsThatEndBeforeTheirAnswerNarrowTheWindowToo) {
  ServeOneByOne(1e9, 1ms);
  Await(Get(KeyIn(0)));
  const auto send = [this](int count) {
    cluster_.arrivals.clear();
    std::vector<Handle<Result<Found>>> gets;
    for (int i = 0; i < count; ++i) gets.push_back(Get(KeyIn(0), {.timeout = 200ms}));
    loop_.RunFor(200ms);
    return cluster_.arrivals.size();
  };
  const std::size_t at_first = send(2000);
  for (int i = 0; i < 10; ++i) send(2000);
  EXPECT_LT(send(2000), at_first / 2);
}

class ShortDeadlines : public BusyNode {
 protected:
  /// Of 2,000 gets in a second, each with 30 ms.
  std::ptrdiff_t Served(GetOptions options = {}) {
    options.timeout = 30ms;
    std::vector<Handle<Result<Found>>> gets;
    for (int i = 0; i < 2000; ++i) {
      gets.push_back(Get(KeyIn(0), options));
      loop_.RunFor(500us);
    }
    return std::ranges::count_if(gets, [](const auto& get) {
      return get->value && get->value->status().code() == Code::kNotFound;
    });
  }
  void DelayGetsOfNode1(std::function<Duration()> delay) {
    cluster_.service_time = [delay](std::uint32_t node, const proto::Request& request) {
      return node == 1 && request.has_get() ? delay() : Duration(0);
    };
  }
};

// The run: with deadlines below delay_max nothing counted as slow. All was sent, the node's queue
// grew for ever, and no answer was in time.
TEST_F(ShortDeadlines, AreMetThoughTwiceTooManyCallsCome) {
  ServeOneByOne(1e9, 1ms);
  for (int i = 0; i < 4; ++i) EXPECT_GT(Served(), 400);
}

// The run: puts had 38 ms, syncs took 20, and half of the puts were in time. With a limit none was.
TEST_F(ShortDeadlines, ThatAreMissedWithoutAQueueHoldNothingBack) {
  int gets = 0;
  DelayGetsOfNode1([&gets] { return ++gets % 4 == 0 ? 25ms : 35ms; });
  for (int i = 0; i < 4; ++i) EXPECT_GT(Served(), 480);
}

TEST_F(ShortDeadlines, AreMetAgainAtOnceAfterAStall) {
  DelayGetsOfNode1([] { return 1s; });
  EXPECT_EQ(Served(), 0);
  DelayGetsOfNode1([] { return 5ms; });
  EXPECT_GT(Served(), 1850);
}

TEST_F(ShortDeadlines, ALimitThatDoesNotHelpEnds) {
  DelayGetsOfNode1([] { return 1s; });
  Served();
  int gets = 0;
  DelayGetsOfNode1([&gets] { return ++gets % 4 == 0 ? 25ms : 35ms; });
  Served();
  EXPECT_GT(Served(), 480);
}

TEST_F(ShortDeadlines, OfGetsHoldNoLargePutBack) {
  Await(Put(KeyIn(0, 1), "v"));
  DelayGetsOfNode1([] { return 1s; });
  Served();
  const MonotonicTime began = loop_.Now();
  EXPECT_TRUE(Wait(Put(KeyIn(0, 1), std::string(200'000, 'v'))).ok());
  EXPECT_LT(loop_.Now() - began, 1ms);
}

// The run: the gets of one busy shard were all late. They took the one request that the limit left.
TEST_F(ShortDeadlines, OfOneShardHoldNoOtherShardBack) {
  cluster_.SetPrimaries(1);
  Await(Get(KeyIn(1)));
  cluster_.service_time = [](std::uint32_t /*node*/, const proto::Request& request) {
    return request.has_get() && request.shard() == 0 ? Duration(1s) : Duration(0);
  };
  std::vector<Handle<Result<Found>>> others;
  for (int i = 0; i < 6000; ++i) {
    Get(KeyIn(0), {.timeout = 30ms});
    for (int j = 0; i % 200 == 0 && j < 3; ++j) others.push_back(Get(KeyIn(1), {.timeout = 30ms}));
    loop_.RunFor(500us);
  }
  for (const auto& get : others) ASSERT_EQ(Wait(get).status().code(), Code::kNotFound);
  EXPECT_LT(cluster_.arrivals.size(), 1000U) << "the slow shard is still limited";
}

// The run: what did not fit into the window waited in one queue with the calls under the limit.
TEST_F(ShortDeadlines, OfOneShardHoldNoBurstOfAnotherBack) {
  cluster_.SetPrimaries(1);
  Await(Get(KeyIn(1)));
  cluster_.service_time = [](std::uint32_t /*node*/, const proto::Request& request) {
    return request.has_get() && request.shard() == 0 ? Duration(1s) : Duration(0);
  };
  for (int i = 0; i < 600; ++i) {
    Get(KeyIn(0), {.timeout = 30ms});
    loop_.RunFor(500us);
  }
  loop_.RunFor(60ms);
  for (int i = 0; i < 20; ++i) Get(KeyIn(0));
  std::vector<Handle<Result<Found>>> burst;
  for (int i = 0; i < 3000; ++i) burst.push_back(Get(KeyIn(1)));
  const MonotonicTime began = loop_.Now();
  for (const auto& get : burst) ASSERT_EQ(Wait(get).status().code(), Code::kNotFound);
  EXPECT_LT(loop_.Now() - began, 15ms);
}

TEST_F(ShortDeadlines, AreMetAgainAfterAStallOfTheirShardWhileOthersAreBusy) {
  cluster_.SetPrimaries(1);
  Await(Get(KeyIn(1)));
  Duration delay = 1s;
  cluster_.service_time = [&delay](std::uint32_t /*node*/, const proto::Request& request) {
    return request.shard() == 0 ? delay : Duration(250ms);
  };
  for (int i = 0; i < 600; ++i) {
    Get(KeyIn(0), {.timeout = 30ms});
    loop_.RunFor(500us);
  }
  delay = 0ms;
  for (int i = 0; i < 20; ++i) Get(KeyIn(1));
  loop_.RunFor(50ms);
  EXPECT_EQ(Wait(Get(KeyIn(0), {.timeout = 30ms})).status().code(), Code::kNotFound);
}

// The run: a call with much time had the one request, and nothing served the others at the end.
TEST_F(ShortDeadlines, WhoWaitsGoesOnWhenTheLimitEnds) {
  Duration delay = 5s;
  DelayGetsOfNode1([&delay] { return delay; });
  const MonotonicTime began = loop_.Now();
  while (loop_.Now() < began + 950ms) {
    Get(KeyIn(0), {.timeout = 30ms});
    loop_.RunFor(500us);
  }
  loop_.RunFor(50ms);
  Get(KeyIn(0));
  loop_.RunFor(1ms);
  delay = 0ms;
  EXPECT_EQ(Wait(Get(KeyIn(0))).status().code(), Code::kNotFound);
  EXPECT_GT(loop_.Now() - began, 1050ms) << "the limit began after 60 ms, and lasts for 1 s";
  EXPECT_LT(loop_.Now() - began, 1100ms);
}

TEST_F(ShortDeadlines, AreMetByAnotherReplica) {
  DelayGetsOfNode1([] { return 1s; });
  EXPECT_GT(Served({.consistency = Consistency::kAnyReplica}), 1850);
}

TEST_F(BusyNode, ATurnThatNeverComesIsSaidSo) {
  ServeOneByOne(1e9, 10ms);
  std::vector<Handle<Result<Found>>> gets;
  for (int i = 0; i < 1100; ++i) gets.push_back(Get(KeyIn(0), {.timeout = 250ms}));
  EXPECT_THAT(Wait(gets.back()).status().message(),
              HasSubstr("turn to be sent to node 1 at 10.0.0.1:7101 did not come within 250 ms"));
}

}  // namespace
}  // namespace ringfort::client
