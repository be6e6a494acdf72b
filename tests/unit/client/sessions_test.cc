// Exactly-once writes as the client keeps them [session.client-reopens], and what it says of a
// write that failed.
#include "client/sessions.h"

#include <gmock/gmock.h>

#include <set>

#include "base/random.h"
#include "tests/unit/client/client_fixture.h"

namespace ringfort::client {
namespace {

using testing::HasSubstr;

class SessionsTest : public ClientFixture {
 protected:
  static bool IsOpen(const FakeCluster::Arrival& arrival) {
    return arrival.request.has_open_session();
  }
  /// The writes' fates, in the order in which they arrive; kServe behind the last.
  void FateOfWrites(std::vector<Fate> fates) {
    cluster_.fate = [fates = std::move(fates), next = std::size_t{0}](
                        std::uint32_t, const proto::Request& request) mutable {
      if (!request.has_write() || next == fates.size()) return Fate::kServe;
      return fates[next++];
    };
  }
  /// The answer to the next write, in place of the cluster's.
  void AnswerNextWrite(proto::Response response) {
    cluster_.answer = [response, answered = false](
                          std::uint32_t,
                          const proto::Request& request) mutable -> std::optional<proto::Response> {
      if (answered || !request.has_write()) return std::nullopt;
      answered = true;
      return response;
    };
  }
};

TEST_F(SessionsTest, ASessionIsOpenedOnceForAllWritesThatWait) {
  std::vector<Handle<Result<Version>>> puts;
  for (int i = 0; i < 200; ++i) puts.push_back(Put(KeyIn(0, i), "v"));
  for (const auto& put : puts) ASSERT_TRUE(Wait(put).ok());
  EXPECT_EQ(cluster_.CountArrivals(IsOpen), 1u);
  ASSERT_TRUE(Wait(Put(KeyIn(1), "v")).ok());
  EXPECT_EQ(cluster_.CountArrivals(IsOpen), 2u) << "another shard, another session";
}

TEST_F(SessionsTest, ReadsNeedNone) {
  Await(Get(KeyIn(0)));
  EXPECT_EQ(cluster_.CountArrivals(IsOpen), 0u);
}

TEST_F(SessionsTest, WritesCarryTheirNumberAndWhatIsAnswered) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  std::uint64_t expected = 1;
  for (const auto& arrival : cluster_.arrivals) {
    if (!IsWrite(arrival)) continue;
    EXPECT_EQ(arrival.request.write().sequence(), expected);
    EXPECT_EQ(arrival.request.write().first_unanswered(), expected);
    ++expected;
  }
  EXPECT_EQ(expected, 4u);
}

TEST_F(SessionsTest, ALostAnswerIsAskedForAgainAndTheWriteAppliedOnce) {
  for (Fate fate : {Fate::kLoseAnswer, Fate::kLoseRequest, Fate::kReset}) {
    cluster_.applied.clear();
    FateOfWrites({fate});
    Result<Version> version = Wait(Put(KeyIn(0), "v"));
    EXPECT_TRUE(version.ok()) << version.status().ToString();
    EXPECT_EQ(cluster_.applied[KeyIn(0)], 1);
  }
}

TEST_F(SessionsTest, ARetriedConditionGetsTheFirstOutcome) {
  FateOfWrites({Fate::kLoseAnswer});
  // Judged anew, the retry would find the entry that the first copy put.
  EXPECT_TRUE(Wait(Put(KeyIn(0), "v", {.if_absent = true})).ok());
  FateOfWrites({Fate::kLoseAnswer});
  const Status status = Wait(Put(KeyIn(0), "w", {.if_absent = true})).status();
  EXPECT_EQ(status.code(), Code::kConditionFailed);
  EXPECT_EQ(status.effect(), Effect::kNotApplied) << "the recorded outcome is certain";
}

// [session.opened-by-log], the run: "(X, 1) Increment is applied, the answer is lost, the client
// freezes, X expires; the retry of (X, 1) makes a new X and is applied again." With Put.
TEST_F(SessionsTest, AWriteThatMayHaveHappenedIsNotRepeatedInAnotherSession) {
  FateOfWrites({Fate::kLoseAnswer});
  const auto put = Put(KeyIn(0), "v");
  loop_.RunFor(10ms);
  ASSERT_EQ(cluster_.applied[KeyIn(0)], 1);
  cluster_.ExpireSessions(0);
  const Status status = Wait(put).status();
  EXPECT_EQ(status.code(), Code::kSessionExpired);
  EXPECT_EQ(status.effect(), Effect::kUnknown);
  EXPECT_EQ(cluster_.applied[KeyIn(0)], 1) << "applied again";
  // Later writes open another session.
  EXPECT_TRUE(Wait(Put(KeyIn(0), "w")).ok());
  EXPECT_EQ(cluster_.CountArrivals(IsOpen), 2u);
}

TEST_F(SessionsTest, AWriteThatCannotHaveHappenedStartsAgainInAnotherSession) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.ExpireSessions(0);
  std::vector<Handle<Result<Version>>> puts;
  for (int i = 0; i < 20; ++i) puts.push_back(Put(KeyIn(0, i), "w"));
  for (const auto& put : puts) EXPECT_TRUE(Wait(put).ok()) << put->value->status().ToString();
  EXPECT_EQ(cluster_.CountArrivals(IsOpen), 2u) << "one new session for all of them";
}

TEST_F(SessionsTest, ARefusalBeforeTheSessionExpiredIsNoAttempt) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.SetPrimaries(2);  // Node 1 refuses by NotPrimary, certainly without applying.
  cluster_.ExpireSessions(0);
  EXPECT_TRUE(Wait(Put(KeyIn(0), "w")).ok());
}

// A refusal of the second try says nothing about the first.
TEST_F(SessionsTest, ALaterRefusalDoesNotMakeAnEarlierTryUndone) {
  FateOfWrites({Fate::kLoseAnswer});
  const auto put = Put(KeyIn(0), "v", {.timeout = 1s});
  loop_.RunFor(10ms);
  cluster_.SetPrimaries(0);
  const Status status = Wait(put).status();
  EXPECT_EQ(status.code(), Code::kUnavailable);
  EXPECT_EQ(status.effect(), Effect::kUnknown);
}

TEST_F(SessionsTest, AWriteThatWasNeverSentHasCertainlyNotHappened) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.Kill(1);
  cluster_.Kill(2);
  cluster_.Kill(3);
  loop_.RunFor(1s);
  const Status status = Wait(Put(KeyIn(0), "w", {.timeout = 500ms})).status();
  EXPECT_EQ(status.code(), Code::kUnavailable);
  EXPECT_EQ(status.effect(), Effect::kNotApplied);
  EXPECT_THAT(status.message(), HasSubstr("connection refused"));
}

TEST_F(SessionsTest, AWriteRefusedByEveryReplicaHasCertainlyNotHappened) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.SetPrimaries(0);
  const Status status = Wait(Put(KeyIn(0), "w", {.timeout = 200ms})).status();
  EXPECT_EQ(status.effect(), Effect::kNotApplied);
}

TEST_F(SessionsTest, ANotPrimaryThatHadProposedTheWriteLeavesItUnknown) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  AnswerNextWrite(FakeCluster::Error(Code::kNotPrimary, "stepped down", Effect::kUnknown));
  const auto put = Put(KeyIn(0), "w", {.timeout = 200ms});
  cluster_.SetPrimaries(0);
  EXPECT_EQ(Wait(put).status().effect(), Effect::kUnknown);
}

TEST_F(SessionsTest, AnUnansweredWriteIsUnknownAtItsDeadline) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.Freeze(1);
  const Status status = Wait(Put(KeyIn(0), "w", {.timeout = 100ms})).status();
  EXPECT_EQ(status.code(), Code::kDeadlineExceeded);
  EXPECT_EQ(status.effect(), Effect::kUnknown);
}

TEST_F(SessionsTest, AFrozenPrimarysWriteIsRepeatedElsewhereByItsOldNumber) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.Freeze(1);
  cluster_.SetPrimaries(2);
  ASSERT_TRUE(Wait(Put(KeyIn(0), "w")).ok());
  EXPECT_EQ(cluster_.arrivals.back().node, 2u);
  EXPECT_EQ(cluster_.arrivals.back().request.write().sequence(), 2u);
  // The frozen node goes on with the old copy in its queue: refused or repeated, never applied
  // again.
  cluster_.Thaw(1);
  loop_.RunFor(1s);
  EXPECT_EQ(cluster_.applied[KeyIn(0)], 2);
}

// A write that was given up will never be retried, so it counts as answered: the next write tells
// the shard, and the delayed copy is refused.
TEST_F(SessionsTest, ADelayedCopyOfAWriteThatWasGivenUpIsRefused) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.Freeze(1);
  const Status status = Wait(Put(KeyIn(0), "late", {.timeout = 100ms})).status();
  EXPECT_EQ(status.effect(), Effect::kUnknown);
  cluster_.SetPrimaries(2);
  ASSERT_TRUE(Wait(Put(KeyIn(0), "newer")).ok());
  EXPECT_EQ(cluster_.arrivals.back().request.write().first_unanswered(), 3u);
  cluster_.SetPrimaries(1);
  cluster_.Thaw(1);
  loop_.RunFor(1s);
  EXPECT_EQ(*Wait(Get(KeyIn(0))).value().value.data(), 'n') << "the late copy was applied";
}

/// More puts to one shard than a session has numbers for. Each takes 100 ms.
class SessionBacklog : public SessionsTest {
 protected:
  static constexpr std::size_t kPuts = 3000;

  /// Until the first of them have arrived.
  void Begin(const std::function<PutOptions(std::size_t)>& options_of) {
    ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
    cluster_.service_time = [](std::uint32_t, const proto::Request& request) {
      return request.has_write() ? Duration(100ms) : Duration(0);
    };
    cluster_.arrivals.clear();
    for (std::size_t i = 0; i < kPuts; ++i) puts_.push_back(Put(KeyIn(0), "w", options_of(i)));
    loop_.RunFor(40ms);
  }
  void Begin() {
    Begin([](std::size_t) { return PutOptions(); });
  }
  void ExpectThoseThatWaitedNotSent(Code code) {
    loop_.RunFor(1s);
    EXPECT_EQ(cluster_.CountArrivals(IsWrite), SequenceWindow::kSpan);
    for (std::size_t i = SequenceWindow::kSpan; i < kPuts; ++i) {
      const Status status = Wait(puts_[i]).status();
      ASSERT_EQ(status.code(), code) << i;
      ASSERT_EQ(status.effect(), Effect::kNotApplied) << i;
    }
  }

  std::vector<Handle<Result<Version>>> puts_;
};

// Each write that ended gave its number to the next, whose end was due already.
TEST_F(SessionBacklog, IsNotSentWhenItsCallersStopIt) {
  std::vector<std::stop_source> sources(kPuts);
  Begin([&](std::size_t i) { return PutOptions{.stop = sources[i].get_token()}; });
  for (std::stop_source& source : sources) source.request_stop();
  ExpectThoseThatWaitedNotSent(Code::kCancelled);
}

TEST_F(SessionBacklog, IsNotSentAtItsDeadline) {
  Begin([](std::size_t) { return PutOptions{.timeout = 50ms}; });
  ExpectThoseThatWaitedNotSent(Code::kDeadlineExceeded);
}

TEST_F(SessionBacklog, IsNotSentWhenTheClientIsClosed) {
  Begin();
  frontend_->Close();
  ExpectThoseThatWaitedNotSent(Code::kCancelled);
}

TEST_F(SessionBacklog, IsRefusedWhereCallsDoNotWantToWait) {
  when_busy_ = WhenBusy::kRefuse;
  MakeFrontend(std::size_t{64} << 20);
  Begin();
  ExpectThoseThatWaitedNotSent(Code::kOverloaded);
}

TEST_F(SessionBacklog, AtMostSoManyUnfinishedWritesTheOthersWait) {
  Begin();
  EXPECT_EQ(cluster_.CountArrivals(IsWrite), SequenceWindow::kSpan);
  for (const auto& put : puts_) ASSERT_TRUE(Wait(put).ok());
  for (const auto& arrival : cluster_.arrivals) {
    const proto::Write& write = arrival.request.write();
    ASSERT_LE(write.first_unanswered(), write.sequence());
    ASSERT_LT(write.sequence() - write.first_unanswered(), SequenceWindow::kSpan);
  }
}

// Answers come in any order; every write says truthfully below which number all are answered.
TEST_F(SessionsTest, FirstUnansweredAgreesWithADumbTwin) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    cluster_.arrivals.clear();
    Random random(seed);
    cluster_.service_time = [&](std::uint32_t, const proto::Request&) {
      return Duration(static_cast<std::int64_t>(random.Below(5'000'000)));
    };
    std::vector<Handle<Result<Version>>> puts;
    for (int i = 0; i < 500; ++i) {
      puts.push_back(Put(KeyIn(2), "v"));
      loop_.RunFor(Duration(static_cast<std::int64_t>(random.Below(500'000))));
      // The twin: nothing that was announced as answered may still be out.
      const proto::Write* last = nullptr;
      for (const auto& arrival : cluster_.arrivals) {
        if (IsWrite(arrival)) last = &arrival.request.write();
      }
      if (last == nullptr) continue;
      const auto answered = static_cast<std::uint64_t>(std::count_if(
          puts.begin(), puts.end(), [](const auto& put) { return put->value.has_value(); }));
      ASSERT_LE(last->first_unanswered(), (seed - 1) * 500 + answered + 1);
    }
    for (const auto& put : puts) ASSERT_TRUE(Wait(put).ok());
    EXPECT_EQ(cluster_.applied[KeyIn(2)], static_cast<int>(seed * 500));
  }
}

// [session.counters]
TEST_F(SessionsTest, BatchesWaitWhileTheirIncrementsWouldBeRefused) {
  Batch batch(KeyIn(0));
  for (std::size_t i = 0; i < limits::kBatchIncrementsMax; ++i) batch.Increment("n", 1);
  std::uint64_t span_max = 0;
  cluster_.answer = [&](std::uint32_t, const proto::Request& request) {
    const proto::Write& write = request.write();
    span_max = std::max(span_max, write.sequence() - write.first_unanswered() + 1);
    return std::nullopt;
  };
  FateOfWrites({Fate::kLoseRequest});
  int ended = 0;
  for (int i = 0; i < 100; ++i) frontend_->Write(batch, {}, [&](const auto&) { ++ended; });
  loop_.RunFor(2s);
  EXPECT_EQ(ended, 100);
  EXPECT_EQ(span_max * limits::kBatchIncrementsMax, limits::kUnfinishedIncrementsMax);
}

// [session.idle]
TEST_F(SessionsTest, AnIdleSessionSaysOnceThatItHasAllAnswers) {
  for (std::uint64_t writes = 1; writes <= 2; ++writes) {
    ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
    cluster_.arrivals.clear();
    loop_.RunFor(3h);
    EXPECT_EQ(
        cluster_.CountArrivals([](const auto& one) { return one.request.has_keep_session(); }), 1u);
    EXPECT_EQ(cluster_.CountArrivals([&](const auto& one) {
      return one.request.keep_session().first_unanswered() == writes + 1;
    }),
              1u);
  }
}

TEST_F(SessionsTest, OneThatWasIdleForLongIsUsedAgainIfItsShardHasIt) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  loop_.RunFor(3h);
  cluster_.arrivals.clear();
  const auto first = Put(KeyIn(0), "w");
  EXPECT_TRUE(Wait(Put(KeyIn(0), "x")).ok());
  EXPECT_TRUE(Wait(first).ok());
  ASSERT_EQ(cluster_.arrivals.size(), 3u);
  EXPECT_TRUE(cluster_.arrivals.front().request.has_keep_session());
  EXPECT_EQ(cluster_.arrivals.back().request.write().sequence(), 3u);
}

TEST_F(SessionsTest, AnIdleSessionThatExpiredAnywayIsForgotten) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.ExpireSessions(0);
  loop_.RunFor(15min);
  cluster_.arrivals.clear();
  ASSERT_TRUE(Wait(Put(KeyIn(0), "w")).ok());
  EXPECT_TRUE(cluster_.arrivals.front().request.has_open_session());
}

// The run: a client is frozen for a day. Its first write met a dead connection, and then heard that
// its session had expired: nobody could tell whether it had happened.
TEST_F(SessionsTest, OneThatWasIdleForLongIsNotUsedUnasked) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  loop_.Skip(25h);
  cluster_.ExpireSessions(0);
  bool is_first = true;
  cluster_.fate = [&](std::uint32_t /*node*/, const proto::Request& request) {
    return request.has_write() && std::exchange(is_first, false) ? Fate::kReset : Fate::kServe;
  };
  EXPECT_TRUE(Wait(Put(KeyIn(0), "w")).ok());
  EXPECT_EQ(cluster_.applied[KeyIn(0)], 2);
}

TEST_F(SessionsTest, WhoWaitsForANumberOfThatSessionGetsAnother) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.ExpireSessions(0);
  loop_.RunFor(tuning_.keep_session_after - 1s);
  // The oldest has no answer, so the window stays full. The others end at their deadlines.
  cluster_.fate = [](std::uint32_t /*node*/, const proto::Request& request) {
    const bool is_lost = request.has_write() && request.write().operations(0).value() == "lost";
    return is_lost ? Fate::kLoseRequest : Fate::kServe;
  };
  Put(KeyIn(0), "lost", {.timeout = 10min});
  for (std::size_t i = 1; i < limits::kUnfinishedWritesMax; ++i) {
    Put(KeyIn(0), "lost", {.timeout = 100ms});
  }
  const auto waits = Put(KeyIn(0), "w", {.timeout = 5min});
  loop_.RunFor(5min);
  EXPECT_TRUE(Wait(waits).ok());
}

TEST_F(SessionsTest, WithoutASessionAWriteFailsAtItsOwnDeadlineAndHasNotHappened) {
  cluster_.SetPrimaries(0);
  const MonotonicTime start = loop_.Now();
  const auto patient = Put(KeyIn(0), "v", {.timeout = 20s});
  const Status status = Wait(Put(KeyIn(0), "v", {.timeout = 300ms})).status();
  EXPECT_EQ(status.code(), Code::kUnavailable);
  EXPECT_EQ(status.effect(), Effect::kNotApplied);
  EXPECT_LE(loop_.Now() - start, 301ms);
  // Past the deadline of the first attempt to open one.
  loop_.RunFor(7s);
  cluster_.SetPrimaries(3);
  EXPECT_TRUE(Wait(patient).ok());
}

TEST_F(SessionsTest, ARefusedSessionRefusesTheWritesThatWait) {
  cluster_.answer = [](std::uint32_t,
                       const proto::Request& request) -> std::optional<proto::Response> {
    if (!request.has_open_session()) return std::nullopt;
    return FakeCluster::Error(Code::kDiskFull, "the disk is full", Effect::kNotApplied);
  };
  const Status status = Wait(Put(KeyIn(0), "v")).status();
  EXPECT_EQ(status.code(), Code::kDiskFull);
  EXPECT_EQ(status.effect(), Effect::kNotApplied);
}

// Each write that ended at once once admitted the next one inside its own call.
TEST_F(SessionsTest, WritesThatEndAsTheyAreAdmittedDoNotNest) {
  when_busy_ = WhenBusy::kRefuse;
  MakeFrontend(std::size_t{1} << 30);
  cluster_.service_time = [](std::uint32_t, const proto::Request& request) {
    return request.has_open_session() ? Duration(100ms) : Duration(2s);
  };
  std::vector<Handle<Result<Version>>> puts;
  for (int i = 0; i < 40'000; ++i) puts.push_back(Put(KeyIn(0), "v"));
  // It takes all the bytes that may be on their way to the node.
  const std::string large(std::size_t{4} << 20, 'x');
  for (int i = 0; i < 2; ++i) Get(KeyIn(3, i));
  auto filler = Put(KeyIn(3), large);
  for (const auto& put : puts) Await(put);
}

TEST_F(SessionsTest, AClusterThatForgetsEverySessionAtOnceEndsTheCall) {
  cluster_.answer = [](std::uint32_t,
                       const proto::Request& request) -> std::optional<proto::Response> {
    if (!request.has_write()) return std::nullopt;
    return FakeCluster::Error(Code::kSessionExpired, "no such session", Effect::kUnknown);
  };
  const Status status = Wait(Put(KeyIn(0), "v")).status();
  EXPECT_EQ(status.code(), Code::kSessionExpired);
  EXPECT_EQ(status.effect(), Effect::kNotApplied) << "each try was refused, and changed nothing";
  EXPECT_EQ(cluster_.CountArrivals(IsOpen), 3u);
}

}  // namespace
}  // namespace ringfort::client
