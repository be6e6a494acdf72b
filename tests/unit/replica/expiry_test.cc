// Entries that end [expiry.apply], [expiry.read].
#include <gtest/gtest.h>

#include <chrono>
#include <ctime>
#include <memory>
#include <optional>
#include <string>

#include "features/features.h"
#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/lone_replica.h"

namespace ringfort::replica {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t kSecondUs = 1'000'000;

/// A shard with one session, whose time goes by what is stamped.
class EntriesThatEnd : public testing::Test {
 protected:
  EntriesThatEnd() { machine_.Do(At(kSecondUs, Newer(OpenSession(), 7))); }

  Outcome Do(std::uint64_t at_us, const proto::Operation& operation) {
    return machine_.Do(At(at_us, Write({7, ++sequence_}, {operation})));
  }
  std::optional<std::string> ValueAt(std::uint64_t at_us, const std::string& key) {
    machine_.Do(At(at_us, [] {
      proto::Command command;
      command.mutable_move_time();
      return command;
    }()));
    const Outcome there = Do(at_us, Check(key, proto::Condition::IF_PRESENT));
    if (there.code != Code::kOk) return std::nullopt;
    return machine_.Get(key)->value;
  }

  LoneMachine machine_;
  std::uint64_t sequence_ = 0;
};

TEST_F(EntriesThatEnd, AreAbsentFromTheirEndOn) {
  Do(kSecondUs, Ending(Put("a", "1"), 1000));
  EXPECT_EQ(ValueAt(2 * kSecondUs - 1, "a"), "1");
  EXPECT_EQ(Do(2 * kSecondUs - 1, PutIfAbsent("a", "2")).code, Code::kConditionFailed);
  // The entry's own stamp counts, and it counts before its condition.
  EXPECT_EQ(Do(2 * kSecondUs, PutIfAbsent("a", "2")).code, Code::kOk);
  EXPECT_EQ(ValueAt(9 * kSecondUs, "a"), "2") << "it ends no more";
}

// With 8 MiB and 4,096 operations, a write of 45 KB made each replica copy 32 GiB.
TEST_F(EntriesThatEnd, AreNotReadAgainForEachOperationOfAWrite) {
  Do(kSecondUs, Ending(Put("a", std::string(256U << 10, 'x')), 1));
  const std::vector<proto::Operation> checks(100, Check("a", proto::Condition::IF_ABSENT));
  proto::Command command = Newest(At(2 * kSecondUs, Write({7, ++sequence_}, checks)));
  command.mutable_write()->set_return_previous(true);
  const auto applied =
      machine_.machine().Apply(std::vector{EntryOf(machine_.next(), command)}, /*may_wait=*/false);
  ASSERT_TRUE(applied.ok()) << applied.status().ToString();
  EXPECT_EQ(applied->front().outcome.code, Code::kOk);
  EXPECT_FALSE(applied->front().previous.at(99).found());
}

TEST_F(EntriesThatEnd, TimeDoesNotGoBack) {
  Do(kSecondUs, Ending(Put("a", "1"), 1000));
  EXPECT_EQ(ValueAt(2 * kSecondUs, "a"), std::nullopt);
  // Another primary leads, whose clock is behind.
  EXPECT_EQ(ValueAt(kSecondUs, "a"), std::nullopt);
  Do(kSecondUs, Ending(Put("b", "1"), 500));
  EXPECT_EQ(ValueAt(2 * kSecondUs + 499'999, "b"), "1") << "it lives as long as it was said";
}

TEST_F(EntriesThatEnd, KeepTheirEndWhereThatIsAsked) {
  Do(kSecondUs, Ending(Put("a", "1"), 1000));
  Do(kSecondUs, Ending(Put("a", "2"), 9000, /*keep=*/true));
  Do(kSecondUs, Ending(Put("new", "1"), 9000, /*keep=*/true));
  Do(kSecondUs, Ending(Put("n", "5"), 1000));
  Do(kSecondUs, Increment("n", 1));
  EXPECT_EQ(ValueAt(2 * kSecondUs - 1, "a"), "2");
  EXPECT_EQ(ValueAt(2 * kSecondUs - 1, "n"), "6");
  EXPECT_EQ(ValueAt(2 * kSecondUs, "a"), std::nullopt);
  EXPECT_EQ(ValueAt(2 * kSecondUs, "n"), std::nullopt);
  EXPECT_EQ(ValueAt(2 * kSecondUs, "new"), "1");
  const Outcome anew = Do(2 * kSecondUs, Increment("n", 1));
  EXPECT_EQ(anew.numbers, std::vector<std::int64_t>{1}) << "it began anew";
}

TEST_F(EntriesThatEnd, AreTouched) {
  const Outcome put = Do(kSecondUs, Ending(Put("a", "1"), 1000));
  const Outcome touched = Do(kSecondUs, Touch("a", 2000));
  EXPECT_GT(touched.version, put.version);
  EXPECT_EQ(ValueAt(3 * kSecondUs - 1, "a"), "1");
  EXPECT_EQ(Do(3 * kSecondUs, Touch("a", 2000)).code, Code::kNotFound);
  Do(3 * kSecondUs, Ending(Put("a", "1"), 1000));
  Do(3 * kSecondUs, Touch("a", 0));
  EXPECT_EQ(ValueAt(99 * kSecondUs, "a"), "1") << "for ever";
}

TEST_F(EntriesThatEnd, AreJudgedAlikeInAnyBatches) {
  Do(kSecondUs, Ending(Put("a", "1"), 1000));
  const std::string present = "a";
  const std::vector<proto::Command> both = {
      At(kSecondUs, Write({7, 100}, {Check(present, proto::Condition::IF_PRESENT)})),
      At(2 * kSecondUs, Write({7, 101}, {Check(present, proto::Condition::IF_PRESENT)}))};
  const std::vector<Outcome> outcomes = machine_.DoAll(both);
  EXPECT_EQ(outcomes[0].code, Code::kOk);
  EXPECT_EQ(outcomes[1].code, Code::kConditionFailed) << "what was read for the first is older";
}

// A few bytes of log would be gigabytes in memory, on every replica, at each start anew.
TEST_F(EntriesThatEnd, AreNotAllTouchedAtOnceWhereTheyAreLarge) {
  const std::string large(std::size_t{4} << 20, 'v');
  for (const char* key : {"a", "b", "c"}) Do(kSecondUs, Put(key, large));
  const std::vector<proto::Operation> touches = {Touch("a", 9), Touch("b", 9), Touch("c", 9)};
  EXPECT_EQ(machine_.Do(At(kSecondUs, Write({7, ++sequence_}, touches))).code, Code::kTooLarge);
  EXPECT_EQ(ValueAt(9 * kSecondUs, "a"), large) << "nothing was changed";
  // One by one they are allowed, and staged in pieces.
  std::vector<raft::Entry> entries;
  for (const proto::Operation& touch : touches) {
    entries.push_back(EntryOf(machine_.next() + entries.size(),
                              At(9 * kSecondUs, Write({7, ++sequence_}, {touch}))));
  }
  EXPECT_EQ(machine_.machine().Apply(entries, /*may_wait=*/true)->size(), 2U);
}

// The run: a touch of 7 MiB, and 4,096 conditions on that key, copy 28 GiB on a loop.
TEST_F(EntriesThatEnd, OneThatWasJustTouchedIsNotCopiedAgainAndAgainOnALoop) {
  const auto behind_a_touch = [this](const std::vector<proto::Operation>& operations,
                                     bool may_wait) {
    Do(kSecondUs, Put("a", std::string(std::size_t{7} << 20, 'v')));
    std::vector<raft::Entry> entries;
    for (const auto& write : {{Touch("a", 9)}, operations}) {
      entries.push_back(
          EntryOf(machine_.next() + entries.size(), At(kSecondUs, Write({7, ++sequence_}, write))));
    }
    const std::clock_t began = std::clock();
    const Code code = machine_.machine().Apply(entries, may_wait).status().code();
    EXPECT_LT(std::clock() - began, CLOCKS_PER_SEC) << "of processor time";
    return code;
  };
  const std::vector checks(4096, Check("a", proto::Condition::IF_PRESENT));
  EXPECT_EQ(behind_a_touch(checks, /*may_wait=*/false), Code::kOverloaded) << "not even once";
  EXPECT_EQ(behind_a_touch({Increment("a", 1)}, /*may_wait=*/false), Code::kOverloaded);
  EXPECT_EQ(behind_a_touch(checks, /*may_wait=*/true), Code::kOk);
}

/// A primary on node 1 of three.
class PrimaryOfEntriesThatEnd : public testing::Test {
 protected:
  explicit PrimaryOfEntriesThatEnd(const LoneReplicaSetup& setup = {}) : world_(setup) {
    world_.level = features::kExpiry;
    world_.time_of_day = ShardTime(kSecondUs);
    world_.Lead();
    const auto opened = world_.Ask(OpenRequest());
    Commit();
    session_ = opened->response.session_opened().session();
  }
  void Commit() {
    world_.Settle();
    world_.Acknowledge(2);
    world_.Settle();
  }
  std::shared_ptr<Answer> AskPut(const std::string& key, std::uint64_t ttl_ms) {
    const auto put =
        world_.Ask(WriteRequest(session_, ++sequence_, {Ending(Put(key, "1"), ttl_ms)}));
    Commit();
    return put;
  }
  void Lease() {
    world_.replica().OnPromise({NodeId(2), {}, {}}, world_.replica().raft().term(), world_.Now(),
                               world_.Now());
  }

  LoneReplica world_;
  std::uint64_t session_ = 0;
  std::uint64_t sequence_ = 0;
};

TEST_F(PrimaryOfEntriesThatEnd, SaysWhatIsLeft) {
  AskPut("a", 1000);
  Lease();
  world_.Move(milliseconds(100));
  const auto got = world_.Ask(GetRequest("a"));
  world_.Settle();
  ASSERT_EQ(got->calls, 1);
  EXPECT_TRUE(got->response.got().entries(0).found());
  EXPECT_NEAR(static_cast<double>(got->response.got().entries(0).ttl_ms()), 900, 2);
}

// Without it another primary, whose clock is behind, would find the entry again.
TEST_F(PrimaryOfEntriesThatEnd, MovesTheShardsTimeBeforeItCallsAnEntryGone) {
  AskPut("a", 100);
  world_.Move(milliseconds(150));
  Lease();
  const LogIndex before = world_.replica().raft().log().last_index();
  const auto got = world_.Ask(GetRequest("a"));
  world_.Settle();
  EXPECT_EQ(got->calls, 0) << "the shard's time is on its way through the log";
  EXPECT_EQ(world_.replica().raft().log().last_index(), before + 1);
  world_.Acknowledge(2);
  Lease();
  world_.Settle();
  ASSERT_EQ(got->calls, 1);
  ASSERT_EQ(got->response.got().entries_size(), 1);
  EXPECT_FALSE(got->response.got().entries(0).found());
  // And from now on it is gone at once.
  const auto again = world_.Ask(GetRequest("a"));
  world_.Settle();
  ASSERT_EQ(again->calls, 1);
  EXPECT_FALSE(again->response.got().entries(0).found());
}

TEST_F(PrimaryOfEntriesThatEnd, AReadDoesNotWaitForATimeThatMayNeverBeCommitted) {
  AskPut("a", 100);
  world_.Move(milliseconds(150));
  Lease();
  const auto got = world_.Ask(GetRequest("a"));
  world_.Settle();
  ASSERT_EQ(got->calls, 0);
  world_.replica().StepDown(world_.Now());
  world_.Settle();
  ASSERT_EQ(got->calls, 1);
  EXPECT_EQ(got->code(), Code::kNotPrimary);
}

// What can be read of a last copy is saved by such reads (decision 0012).
TEST_F(PrimaryOfEntriesThatEnd, ThatCanApplyNothingMoreReadsByTheTimeOfItsLog) {
  AskPut("a", 100);
  AskPut("b", 100'000);
  world_.DamageData(/*entries_kept=*/1);
  world_.Ask(WriteRequest(session_, ++sequence_, {PutIfAbsent("b", "2")}));
  world_.Settle();
  world_.Acknowledge(2);
  for (const std::uint32_t node : {2, 3}) world_.replica().OnNodeDown(NodeId(node), world_.Now());
  world_.Settle();
  ASSERT_EQ(world_.damages, 1);
  world_.Move(milliseconds(150));
  const LogIndex before = world_.replica().raft().log().last_index();
  const auto got = world_.Ask(GetRequest("a", proto::Get::ANY_REPLICA));
  world_.Settle();
  EXPECT_EQ(world_.replica().raft().log().last_index(), before);
  ASSERT_EQ(got->calls, 1);
  ASSERT_EQ(got->response.got().entries_size(), 1) << got->response.error().message();
  EXPECT_TRUE(got->response.got().entries(0).found());
}

TEST_F(PrimaryOfEntriesThatEnd, AReadThatWaitedForATransferGoesOnWhenThatFails) {
  AskPut("a", 100);
  for (int i = 0; i < 8; ++i) {  // Until nothing is left to tell the followers.
    for (const std::uint32_t node : {2, 3}) world_.Acknowledge(node);
    world_.Pass(milliseconds(20));
  }
  Lease();
  int answers = 0;
  Request get{.body = GetRequest("a"), .reply = [&answers](const proto::Response&) { ++answers; }};
  ASSERT_TRUE(world_.replica().TryGet(&get, world_.Now()));
  ASSERT_TRUE(world_.replica().TransferTo(NodeId(2), world_.Now()).ok());
  world_.Settle();
  const LogIndex before = world_.replica().raft().log().last_index();
  world_.replica().OnNodeDown(NodeId(2), world_.Now());
  world_.Pass(milliseconds(20));
  ASSERT_FALSE(world_.replica().raft().transferring_to());
  ASSERT_EQ(world_.replica().raft().log().last_index(), before + 1) << "the time is to move";
  world_.Settle();
  world_.Acknowledge(3);
  world_.Settle();
  EXPECT_EQ(answers, 1);
}

TEST_F(PrimaryOfEntriesThatEnd, APauseWithinATurnCountsOnce) {
  AskPut("a", 1000);
  Lease();
  const MonotonicTime turn_began = world_.Now();
  world_.Move(milliseconds(100));
  world_.time_of_day = ShardTime(kSecondUs + 100'000);
  Request get{
      .body = GetRequest("a"), .reply = [](const proto::Response&) {}, .deadline = kForever};
  ASSERT_TRUE(world_.replica().TryGet(&get, turn_began));
  const auto got = world_.Ask(GetRequest("a"));
  world_.Settle();
  ASSERT_EQ(got->calls, 1);
  EXPECT_NEAR(static_cast<double>(got->response.got().entries(0).ttl_ms()), 900, 2);
}

TEST_F(PrimaryOfEntriesThatEnd, AClockThatNobodyAgreesWithDoesNotEndThem) {
  AskPut("a", 60'000);
  Lease();
  world_.one_clock_ahead_us = 3'600 * kSecondUs;
  const auto got = world_.Ask(GetRequest("a"));
  world_.Settle();
  ASSERT_EQ(got->calls, 1);
  EXPECT_TRUE(got->response.got().entries(0).found());
}

// An export of a shard that nobody wrote to gave each entry its whole time to live anew.
TEST_F(PrimaryOfEntriesThatEnd, AsAFollowerTellsWhatIsLeftByTheClock) {
  AskPut("a", 1000);
  AskPut("b", 100'000);
  world_.replica().StepDown(world_.Now());
  world_.Settle();
  world_.time_of_day = ShardTime(61 * kSecondUs);
  proto::Request request;
  request.mutable_scan()->set_whole_shard(true);
  request.mutable_scan()->set_consistency(proto::Get::ANY_REPLICA);
  const auto scan = world_.Ask(request);
  world_.Settle();
  ASSERT_EQ(scan->response.scan_page().entries_size(), 2);
  EXPECT_EQ(scan->response.scan_page().entries(0).ttl_ms(), 1U);
  EXPECT_NEAR(static_cast<double>(scan->response.scan_page().entries(1).ttl_ms()), 40'000, 100);
}

class PrimaryWithEndsInFiles : public PrimaryOfEntriesThatEnd {
 protected:
  PrimaryWithEndsInFiles()
      : PrimaryOfEntriesThatEnd({.whims = {.next_end = ShardTime(2 * kSecondUs)}}) {}
};

// [node.reclaim]
TEST_F(PrimaryWithEndsInFiles, MovesTheShardsTimeOnceThoughNobodyAsks) {
  const LogIndex before = world_.replica().raft().log().last_index();
  const auto proposed_after_a_look = [&] {
    world_.replica().NoticeEnds(world_.Now());
    return world_.replica().raft().log().last_index() - before;
  };
  EXPECT_EQ(proposed_after_a_look(), 0U) << "nothing has ended";
  world_.time_of_day = ShardTime(3 * kSecondUs);
  EXPECT_EQ(proposed_after_a_look(), 1U);
  EXPECT_EQ(proposed_after_a_look(), 1U) << "it is on its way";
  Commit();
  EXPECT_EQ(world_.replica().raft().applied(), before + 1);
  EXPECT_EQ(proposed_after_a_look(), 1U);
}

class PrimaryThatReadsFromDisk : public PrimaryOfEntriesThatEnd {
 protected:
  PrimaryThatReadsFromDisk() : PrimaryOfEntriesThatEnd({.whims = {.miss_one_in = 1}}) {}
};

// [expiry.scan-time]
TEST_F(PrimaryThatReadsFromDisk, AScanShowsNoEntryBesideOneThatWasPutAfterItsEnd) {
  AskPut("first holder", 100);
  Lease();
  proto::Request request;
  request.mutable_scan()->set_whole_shard(true);
  const auto scan = world_.Ask(request);
  world_.RunReadyPasses();
  ASSERT_FALSE(world_.pool_is_empty());
  world_.Move(milliseconds(150));
  const auto put = world_.Ask(WriteRequest(session_, ++sequence_, {Put("next holder", "1")}));
  world_.RunReadyPasses();
  ASSERT_TRUE(world_.Sync());
  world_.Acknowledge(2);
  world_.RunReadyPasses();
  ASSERT_EQ(put->calls, 1);
  ASSERT_EQ(scan->calls, 0);
  world_.Settle();
  ASSERT_EQ(scan->response.scan_page().entries_size(), 1);
  EXPECT_EQ(scan->response.scan_page().entries(0).key().sort_key(), "next holder");
}

/// [expiry.follower-clock]. Node 3 leads. By its clock and by the walls' one second has passed, by
/// the monotonic clock here a minute.
class FollowerWithAFastClock : public testing::Test {
 protected:
  FollowerWithAFastClock() {
    world_.level = features::kExpiry;
    world_.time_of_day = ShardTime(kSecondUs);
    Append(At(kSecondUs, Newer(OpenSession(), 7)), /*commits=*/true);
    world_.Move(std::chrono::minutes(1));
    world_.time_of_day = ShardTime(2 * kSecondUs);
  }
  void Append(const proto::Command& command, bool commits) {
    raft::AppendRequest append;
    append.previous_index = world_.replica().raft().log().last_index();
    append.previous_term = Term(append.previous_index == LogIndex() ? 0 : 1);
    append.primary_last = append.previous_index + 1;
    append.entries = {EntryOf(append.primary_last, command)};
    append.commit = commits ? append.primary_last : append.previous_index;
    world_.Hear(3, Term(1), append);
    world_.Settle();
    world_.Pass(milliseconds(40));
    world_.Settle();
    ASSERT_EQ(world_.replica().raft().applied(), append.commit);
  }
  /// Of a lock of 30 s, after this replica was elected.
  double LeftOfALock(bool applied_before) {
    Append(At(2 * kSecondUs, Write({7, 1}, {Ending(Put("lock", "1"), 30'000)})), applied_before);
    world_.replica().OnNodeDown(NodeId(3), world_.Now());
    world_.Lead();
    const auto got = world_.Ask(GetRequest("lock"));
    world_.replica().OnPromise({NodeId(2), {}, {}}, world_.replica().raft().term(), world_.Now(),
                               world_.Now());
    world_.Settle();
    world_.Acknowledge(2);
    world_.Settle();
    const auto& entries = got->response.got().entries();
    return entries.empty() ? -1 : static_cast<double>(entries[0].ttl_ms());
  }

  LoneReplica world_;
};

// [expiry.stamps-wait]
TEST_F(FollowerWithAFastClock, StampsNothingBeforeItKnowsTheShardsTime) {
  Append(At(2 * kSecondUs, Write({7, 1}, {Ending(Put("lock", "1"), 30'000)})), /*commits=*/false);
  world_.replica().OnNodeDown(NodeId(3), world_.Now());
  world_.Win();
  const LogIndex first = world_.replica().raft().log().last_index();
  const auto put = world_.Ask(WriteRequest(7, 2, {PutIfAbsent("lock", "2")}));
  world_.Settle();
  EXPECT_EQ(world_.replica().raft().log().last_index(), first);
  for (int entry = 0; entry < 2; ++entry) {
    world_.Acknowledge(2);
    world_.Settle();
  }
  ASSERT_EQ(put->calls, 1);
  EXPECT_EQ(put->code(), Code::kConditionFailed);
}

TEST_F(FollowerWithAFastClock, KeepsALockThatItHasApplied) {
  EXPECT_NEAR(LeftOfALock(/*applied_before=*/true), 29'600, 100) << "the election took 400 ms";
}

TEST_F(FollowerWithAFastClock, KeepsALockThatItAppliesAsThePrimary) {
  EXPECT_NEAR(LeftOfALock(/*applied_before=*/false), 30'000, 100);
}

}  // namespace
}  // namespace ringfort::replica
