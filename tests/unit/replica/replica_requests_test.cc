// What becomes of clients' requests: each is answered once, and the answer says what happened.
#include <gtest/gtest.h>

#include <algorithm>
#include <initializer_list>

#include "features/features.h"

#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/lone_replica.h"
#include "tests/unit/replica/some_point_caller.h"
#include "wire/message_size.h"

namespace ringfort::replica {
namespace {

using std::chrono::milliseconds;

/// A primary on node 1 of three, with a session. Node 2 acknowledges when it is told to.
class Primary : public testing::Test {
 protected:
  explicit Primary(LoneReplicaSetup setup = {}) : world_(setup) {
    world_.Lead();
    const auto opened = world_.Ask(OpenRequest());
    Commit();
    EXPECT_EQ(opened->calls, 1);
    session_ = opened->response.session_opened().session();
  }

  void Commit() {
    world_.Settle();
    world_.Acknowledge(2);
    world_.Settle();
  }
  std::shared_ptr<Answer> AskPut(const std::string& key, const std::string& value,
                                 Duration timeout = std::chrono::hours(1)) {
    return world_.Ask(WriteRequest(session_, ++sequence_, {Put(key, value)}), timeout);
  }
  /// It is committed by the others, and not synced here.
  std::shared_ptr<Answer> PutOnFollowersOnly() {
    auto put = AskPut("a", "1");
    world_.RunReadyPasses();
    world_.Acknowledge(2);
    world_.Acknowledge(3);
    EXPECT_GT(world_.replica().raft().commit(), world_.replica().raft().applicable());
    return put;
  }
  /// A follower asks for the commit index, for a read of its own.
  void TellCommit() {
    world_.replica().OnReadIndexRequest(NodeId(2), proto::ReadIndexRequest());
    world_.RunReadyPasses();
  }
  void Lease() {
    world_.replica().OnPromise({NodeId(2), {}, {}}, world_.replica().raft().term(), world_.Now(),
                               world_.Now());
  }
  /// Time passes, and node 2 is heard of, but acknowledges nothing new.
  void PassHearing(Duration time) {
    for (const MonotonicTime end = world_.Now() + time; world_.Now() < end;) {
      world_.Pass(milliseconds(20));
      world_.replica().OnPromise({NodeId(2), {}, {}}, world_.replica().raft().term(), kNever,
                                 world_.Now());
    }
  }

  LoneReplica world_;
  std::uint64_t session_ = 0;
  std::uint64_t sequence_ = 0;
};

/// For so many writes that have 400 bytes together, and two reads.
ReplicaOptions LittleRoom(bool lease_reads, std::size_t writes) {
  ReplicaOptions options;
  options.raft.lease_reads = lease_reads;
  options.write_bytes_max = writes * 512 + 400;  // Each counts 512 beside its bytes.
  options.waiting_reads_max = 2;
  return options;
}

void ExpectNotPrimary(const Answer& answer, Effect effect) {
  EXPECT_EQ(answer.calls, 1);
  EXPECT_EQ(answer.code(), Code::kNotPrimary);
  EXPECT_EQ(answer.effect(), effect);
}

TEST(AFollower, SendsClientsToThePrimary) {
  LoneReplica follower({.node = 2});
  const auto early = follower.Ask(OpenRequest());
  follower.RunReadyPasses();
  ExpectNotPrimary(*early, Effect::kNotApplied);
  EXPECT_EQ(early->response.error().primary_hint(), 0U);
  raft::AppendRequest append;
  append.entries = {{Term(1), LogIndex(1), raft::EntryKind::kNoop, SharedBytes()}};
  append.primary_last = LogIndex(1);
  follower.Hear(3, Term(1), append);
  follower.Settle();
  const auto write = follower.Ask(OpenRequest());
  const auto read = follower.Ask(GetRequest("a"));
  const auto any = follower.Ask(GetRequest("a", proto::Get::ANY_REPLICA));
  EXPECT_EQ(any->calls, 1);
  EXPECT_EQ(any->response.got().entries_size(), 1);
  follower.RunReadyPasses();
  for (const auto& answer : {write, read}) {
    ExpectNotPrimary(*answer, Effect::kNotApplied);
    EXPECT_EQ(answer->response.error().primary_hint(), 3U);
  }
  follower.Move(std::chrono::seconds(5));  // Who was not heard of for so long is no hint.
  const auto late = follower.Ask(OpenRequest());
  follower.RunReadyPasses();
  EXPECT_EQ(late->response.error().primary_hint(), 0U);
}

TEST_F(Primary, AnswersAWriteOnceItIsCommittedAndApplied) {
  const auto put = AskPut("a", "1");
  world_.Settle();
  EXPECT_EQ(put->calls, 0);
  Commit();
  EXPECT_EQ(put->calls, 1);
  EXPECT_EQ(put->response.written().version(), 3U);
  // The three refusals that an outcome can be.
  const auto taken = world_.Ask(WriteRequest(session_, ++sequence_, {PutIfAbsent("a", "2")}));
  const auto unknown = world_.Ask(WriteRequest(99, 1, {Put("a", "2")}));
  Commit();
  EXPECT_EQ(taken->code(), Code::kConditionFailed);
  EXPECT_EQ(taken->effect(), Effect::kNotApplied);
  EXPECT_EQ(unknown->code(), Code::kSessionExpired);
  EXPECT_EQ(unknown->effect(), Effect::kUnknown);
}

// [release.understood]
TEST_F(Primary, WhatItDoesNotKnowOfARequestStaysOutOfTheLog) {
  proto::Request request = WriteRequest(session_, ++sequence_, {Put("k", "known")});
  // Field 1000 of a newer release.
  const std::string newer = request.write().SerializeAsString() + "\xc2\x3e\x05newer";
  ASSERT_TRUE(request.mutable_write()->ParseFromString(newer));
  ASSERT_NE(request.SerializeAsString().find("newer"), std::string::npos);
  const auto asked = world_.Ask(request);
  world_.RunReadyPasses();
  const raft::Log& log = world_.replica().raft().log();
  const auto entries = log.Cached(log.last_index(), log.last_index(), SIZE_MAX);
  ASSERT_EQ(entries.size(), 1U);
  EXPECT_NE(entries[0].data.view().find("known"), std::string_view::npos);
  EXPECT_EQ(entries[0].data.view().find("newer"), std::string_view::npos);
}

TEST_F(Primary, TheRetryOfAWriteInTheLogGetsTheSameAnswer) {
  const auto first = AskPut("a", "1");
  world_.Settle();
  const auto retry = world_.Ask(WriteRequest(session_, sequence_, {Put("a", "1")}));
  Commit();
  EXPECT_EQ(first->calls, 1);
  EXPECT_EQ(retry->calls, 1);
  EXPECT_EQ(first->response.SerializeAsString(), retry->response.SerializeAsString());
}

class NewerPrimary : public Primary {
 protected:
  NewerPrimary() { world_.level = features::kDrawnSessions; }
};

TEST_F(NewerPrimary, DrawsTheIdsOfSessions) {
  const auto one = world_.Ask(OpenRequest());
  const auto two = world_.Ask(OpenRequest());
  Commit();
  const std::uint64_t first = one->response.session_opened().session();
  const std::uint64_t second = two->response.session_opened().session();
  EXPECT_GT(first, world_.replica().raft().log().last_index().value());
  EXPECT_GT(second, world_.replica().raft().log().last_index().value());
  EXPECT_NE(first, second);
  const auto put = world_.Ask(WriteRequest(first, 1, {Put("a", "1")}));
  const auto before = AskPut("b", "1");
  Commit();
  EXPECT_EQ(put->code(), Code::kOk);
  EXPECT_EQ(before->code(), Code::kOk) << "a session of before goes on";
}

// [session.grace]
TEST_F(NewerPrimary, KeepsSessionsThatAreOpenedTogetherFromThatLevelOn) {
  const auto open = [this](std::size_t count) {
    std::vector<std::shared_ptr<Answer>> opened(count);
    for (auto& one : opened) one = world_.Ask(OpenRequest());
    Commit();
    return opened;
  };
  const auto put = [this](const Answer& opened) {
    return world_.Ask(WriteRequest(opened.response.session_opened().session(), 1, {Put("a", "1")}));
  };
  world_.level = features::kEnvelopes;
  for (std::size_t sessions = 0; sessions < kSessionsMax; sessions += 512) {
    for (const auto& opened : open(512)) put(*opened);
  }
  Commit();
  world_.Move(std::chrono::microseconds(kSessionGraceUs + 1));
  for (const FeatureLevel level : {features::kEnvelopes, features::kSessionGrace}) {
    world_.level = level;
    std::vector<std::shared_ptr<Answer>> puts;
    for (const auto& opened : open(5)) puts.push_back(put(*opened));
    Commit();
    EXPECT_EQ(std::ranges::count(puts, Code::kOk, &Answer::code),
              level == features::kSessionGrace ? 5 : 1);
  }
}

TEST_F(NewerPrimary, SaysWhichVersionAConditionMet) {
  const auto put = AskPut("a", "1");
  Commit();
  const std::string version = std::to_string(put->response.written().version());
  const auto refused = [&](const proto::Operation& operation) {
    const auto answer = world_.Ask(WriteRequest(session_, ++sequence_, {operation}));
    Commit();
    EXPECT_EQ(answer->code(), Code::kConditionFailed);
    const auto again = world_.Ask(WriteRequest(session_, sequence_, {operation}));
    Commit();
    EXPECT_EQ(again->response.SerializeAsString(), answer->response.SerializeAsString());
    return answer->response.error().message();
  };
  const std::string rest = "; nothing was changed (read it again)";
  EXPECT_EQ(refused(PutIfVersion("a", "2", 1)), "version is " + version + ", expected 1" + rest);
  EXPECT_EQ(refused(PutIfAbsent("a", "2")),
            "there is an entry already, its version is " + version + rest);
  EXPECT_EQ(refused(PutIfVersion("b", "2", 9)), "there is no entry, expected 9" + rest);
}

TEST_F(Primary, TakesSessionsOfOneConnectionAtAPace) {
  const auto requester = std::make_shared<SomeRequester>();
  std::vector<std::shared_ptr<Answer>> flood;
  for (int i = 0; i < 16'000; ++i) {
    flood.push_back(world_.Ask(OpenRequest(), std::chrono::hours(1), false, requester));
  }
  const auto other = world_.Ask(OpenRequest());
  Commit();
  EXPECT_EQ(other->code(), Code::kOk);
  EXPECT_EQ(std::ranges::count(flood, Code::kOk, &Answer::code), 16);
  EXPECT_EQ(flood.back()->code(), Code::kOverloaded);
  EXPECT_EQ(flood.back()->response.error().retry_after_ms(), 250U);
}

// A client that tried again and again while a shard had no majority was told that it floods.
TEST_F(Primary, ThatHasSteppedDownCountsNoSessions) {
  world_.replica().StepDown(world_.Now());
  const auto requester = std::make_shared<SomeRequester>();
  for (int i = 0; i < 20; ++i) {
    const auto open = world_.Ask(OpenRequest(), std::chrono::hours(1), false, requester);
    world_.RunReadyPasses();
    ExpectNotPrimary(*open, Effect::kNotApplied);
  }
}

class PrimaryWithLittleRoom : public Primary {
 protected:
  PrimaryWithLittleRoom() : Primary({.options = LittleRoom(/*lease_reads=*/false, 1)}) {}
};

TEST_F(PrimaryWithLittleRoom, RefusesWritesWhileTheirBytesAreFull) {
  const std::string value(200, 'v');
  const auto in = AskPut("a", value);
  const auto over = AskPut("b", value);
  EXPECT_EQ(over->calls, 1);
  EXPECT_EQ(over->code(), Code::kOverloaded);
  EXPECT_EQ(over->effect(), Effect::kNotApplied);
  EXPECT_GT(over->response.error().retry_after_ms(), 0U);
  world_.Settle();  // In the log, but not answered: it still counts.
  EXPECT_EQ(AskPut("b", value)->code(), Code::kOverloaded);
  Commit();
  EXPECT_EQ(in->code(), Code::kOk);
  for (int i = 0; i < 5; ++i) {
    const auto again = AskPut("b", value);
    Commit();
    EXPECT_EQ(again->calls, 1);
    EXPECT_EQ(again->code(), Code::kOk);
  }
  world_.replica().StepDown(world_.Now());  // Nor do the bytes of refused ones count for ever.
  for (int i = 0; i < 5; ++i) {
    const auto refused = AskPut("b", value);
    world_.RunReadyPasses();
    ExpectNotPrimary(*refused, Effect::kNotApplied);
  }
}

// The run: millions of requests of a few bytes each, which take memory by the hundreds.
TEST_F(PrimaryWithLittleRoom, ATinyRequestIsNotForNothing) {
  proto::Request keep;
  keep.mutable_keep_session()->set_session(session_);
  for (const proto::Request& tiny : {OpenRequest(), keep}) {
    const auto in = world_.Ask(tiny);
    const auto over = world_.Ask(tiny);
    EXPECT_EQ(over->code(), Code::kOverloaded);
    Commit();
    EXPECT_EQ(in->calls, 1);
    EXPECT_EQ(in->code(), Code::kOk);
  }
}

TEST_F(PrimaryWithLittleRoom, BoundsReadsThatWaitForARound) {
  std::vector<std::shared_ptr<Answer>> reads;
  for (int i = 0; i < 5; ++i) {
    reads.push_back(world_.Ask(GetRequest("a")));
    world_.RunReadyPasses();  // Each goes on to wait for its ReadIndex round.
  }
  int refused = 0;
  for (const auto& read : reads) {
    if (read->calls == 0) continue;
    EXPECT_EQ(read->code(), Code::kOverloaded);
    EXPECT_GT(read->response.error().retry_after_ms(), 0U);
    ++refused;
  }
  EXPECT_EQ(refused, 3);
  for (std::uint64_t round = 1; round <= 2; ++round) {
    world_.Hear(2, Term(1), raft::ReadProbeReply{round});
    world_.Settle();
  }
  for (const auto& read : reads) EXPECT_EQ(read->calls, 1);
  const auto next = world_.Ask(GetRequest("a"));
  EXPECT_EQ(next->calls, 0);
}

// [node.loop-reads]
class PrimaryWithPageCache : public Primary {
 protected:
  PrimaryWithPageCache() : Primary({.whims = {.miss_one_in = 1, .in_page_cache = true}}) {
    Lease();
  }

  bool IsAnsweredOnTheLoop(const SomePointCaller& caller) {
    world_.RunReadyPasses();
    const bool on_loop = caller.answer->calls == 1;
    world_.Settle();
    EXPECT_EQ(caller.answer->calls, 1);
    return on_loop;
  }
};

TEST_F(PrimaryWithPageCache, ReadsItOnTheLoopOnlyForAWhile) {
  for (const int waited_ms : {9, 10}) {
    const MonotonicTime since = world_.Now() - milliseconds(waited_ms);
    SomePointCaller first(GetRequest("a"));
    world_.replica().Get(first.point(),
                         {.arrived = since, .began = world_.Now(), .ended = world_.Now()}, &first);
    EXPECT_EQ(IsAnsweredOnTheLoop(first), waited_ms < 10);
    SomePointCaller second(GetRequest("a"));
    world_.replica().Submit(
        {.body = GetRequest("a"), .reply = second.TakeReply(), .arrived = since});
    EXPECT_EQ(IsAnsweredOnTheLoop(second), waited_ms < 10);
  }
}

class PrimaryWithColdCache : public Primary {
 protected:
  PrimaryWithColdCache() : Primary({.whims = {.miss_one_in = 1}, .options = LittleRoom(true, 3)}) {}
};

TEST_F(PrimaryWithColdCache, ReadsFromDiskInThePool) {
  AskPut("a", "1");
  Commit();
  Lease();
  const auto read = world_.Ask(GetRequest("a"));
  world_.RunReadyPasses();
  EXPECT_EQ(read->calls, 0);
  ASSERT_TRUE(world_.RunPool());
  EXPECT_EQ(read->calls, 1);
  EXPECT_EQ(read->response.got().entries(0).value(), "1");
}

TEST_F(PrimaryWithColdCache, BoundsReadsInThePoolFromAnyReplicaToo) {
  std::vector<std::shared_ptr<Answer>> reads;
  for (int i = 0; i < 4; ++i) reads.push_back(world_.Ask(GetRequest("a", proto::Get::ANY_REPLICA)));
  EXPECT_EQ(reads[2]->code(), Code::kOverloaded);
  EXPECT_EQ(reads[3]->code(), Code::kOverloaded);
  world_.Settle();
  for (const auto& read : reads) EXPECT_EQ(read->calls, 1);
}

TEST_F(PrimaryWithColdCache, AppliesAConditionThatNeedsTheDiskInThePool) {
  const auto put = world_.Ask(WriteRequest(session_, ++sequence_, {PutIfAbsent("a", "1")}));
  const auto after = AskPut("b", "1");
  world_.Settle();
  world_.Acknowledge(2);
  world_.RunReadyPasses();
  EXPECT_EQ(put->calls + after->calls, 0);
  EXPECT_EQ(world_.replica().raft().applied(), LogIndex(2));
  // Reads of what is applied go on meanwhile, and what is committed now waits its turn.
  ASSERT_FALSE(world_.pool_is_empty());
  const auto later = AskPut("c", "1");
  Commit();
  for (const auto& answer : {put, after, later}) {
    EXPECT_EQ(answer->calls, 1);
    EXPECT_EQ(answer->code(), Code::kOk);
  }
}

TEST_F(PrimaryWithColdCache, AWaitForTheStoreIsNoWaitForAMajority) {
  const MonotonicTime began = world_.Now();
  std::vector<std::shared_ptr<RequestTrace>> traces;
  // The first is held up in the pool. The last ends first, at its deadline.
  for (const MonotonicTime deadline : {kForever, kForever, began + milliseconds(50)}) {
    traces.push_back(std::make_shared<RequestTrace>());
    world_.replica().Submit({.body = WriteRequest(session_, ++sequence_, {PutIfAbsent("a", "1")}),
                             .reply = [](const proto::Response&) {},
                             .deadline = deadline,
                             .trace = traces.back()});
    world_.RunReadyPasses();
    world_.Move(milliseconds(1));
    ASSERT_TRUE(world_.Sync());
    world_.Move(milliseconds(1));
    world_.Acknowledge(2);
    world_.RunReadyPasses();
  }
  env::Task held_up = world_.TakeFromPool();
  PassHearing(milliseconds(100));
  held_up();
  world_.Settle();
  for (const auto& trace : traces) {
    EXPECT_EQ(trace->write.logged, trace->write.proposed + milliseconds(1));
    EXPECT_EQ(trace->write.committed, trace->write.proposed + milliseconds(2));
    EXPECT_EQ(trace->write.is_applied, trace != traces.back());
  }
}

// Deadlines.

TEST_F(Primary, AWaitingWriteWhoseDeadlinePassesMayYetHappen) {
  const auto put = AskPut("a", "1", milliseconds(100));
  world_.Settle();
  PassHearing(milliseconds(90));
  EXPECT_EQ(put->calls, 0);
  PassHearing(milliseconds(100));
  EXPECT_EQ(put->calls, 1);
  EXPECT_EQ(put->code(), Code::kDeadlineExceeded);
  EXPECT_EQ(put->effect(), Effect::kUnknown);
  Commit();
  EXPECT_EQ(put->calls, 1);
  EXPECT_EQ(world_.replica().data()->applied().index, LogIndex(3));  // It has.
}

TEST_F(Primary, AWriteThatIsLateBeforeItIsProposedNeverHappens) {
  const auto put = AskPut("a", "1", milliseconds(10));
  world_.Move(milliseconds(10));
  world_.RunReadyPasses();
  EXPECT_EQ(put->calls, 1);
  EXPECT_EQ(put->code(), Code::kDeadlineExceeded);
  EXPECT_EQ(put->effect(), Effect::kNotApplied);
  EXPECT_EQ(world_.replica().raft().log().last_index(), LogIndex(2));
}

// The run: 150 bytes ask for one large value many times, or for its key alone.
TEST_F(Primary, WhatIsReadCountsThoughTheAnswerDoesNotShowIt) {
  constexpr std::size_t kValue = 4 << 20;
  AskPut("a", std::string(kValue, 'v'));
  Commit();
  Lease();
  const auto charged = [&](const proto::Request& request, Code expected) {
    const auto requester = std::make_shared<SomeRequester>();
    const auto answer = world_.Ask(request, std::chrono::hours(1), false, requester);
    world_.Settle();
    EXPECT_EQ(answer->calls, 1);
    EXPECT_EQ(answer->code(), expected);
    return requester->charged;
  };
  proto::Request get = GetRequest("a");
  EXPECT_EQ(charged(get, Code::kOk), 0U);
  const proto::Key key = get.get().keys(0);
  for (int i = 0; i < 4; ++i) *get.mutable_get()->add_keys() = key;
  EXPECT_GT(charged(get, Code::kTooLarge), 3 * kValue);
  proto::Request scan;
  scan.mutable_scan()->set_shard_key(key.shard_key());
  scan.mutable_scan()->set_keys_only(true);
  EXPECT_GT(charged(scan, Code::kOk), kValue - 100);
}

TEST_F(PrimaryWithColdCache, NothingIsReadForWhoHasHadTooMuchMeanwhile) {
  AskPut("a", "1");
  Commit();
  Lease();
  const auto requester = std::make_shared<SomeRequester>();
  const auto in_pool = world_.Ask(GetRequest("a"), std::chrono::hours(1), false, requester);
  world_.RunReadyPasses();
  ASSERT_EQ(in_pool->calls, 0);
  requester->wait = std::chrono::seconds(3);
  const auto on_loop = world_.Ask(GetRequest("a"), std::chrono::hours(1), false, requester);
  world_.RunReadyPasses();
  EXPECT_EQ(on_loop->calls, 1);
  world_.Settle();
  for (const auto& answer : {in_pool, on_loop}) {
    EXPECT_EQ(answer->code(), Code::kOverloaded);
    EXPECT_EQ(answer->effect(), Effect::kNotApplied);
    EXPECT_EQ(answer->response.error().retry_after_ms(), 3000U);
  }
}

TEST_F(PrimaryWithColdCache, WhatNobodyWaitsForIsNotDone) {
  const auto requester = std::make_shared<SomeRequester>();
  const auto ask = [&](proto::Request request) {
    return world_.Ask(std::move(request), std::chrono::hours(1), false, requester);
  };
  AskPut("a", "1");
  Commit();
  Lease();
  const auto read = ask(GetRequest("a"));
  world_.RunReadyPasses();
  EXPECT_EQ(read->calls, 0) << "it waits for its turn in the pool";
  const LogIndex last = world_.replica().raft().log().last_index();
  const auto write = ask(WriteRequest(session_, ++sequence_, {Put("a", "2")}));
  requester->left = true;
  Commit();
  for (const auto& answer : {read, write}) {
    EXPECT_EQ(answer->calls, 1);
    EXPECT_EQ(answer->code(), Code::kDeadlineExceeded);
    EXPECT_EQ(answer->effect(), Effect::kNotApplied);
  }
  EXPECT_EQ(world_.replica().raft().log().last_index(), last);
}

TEST_F(Primary, ManyKeysAreReadInThePool) {
  proto::Request few = GetRequest("a");
  while (few.get().keys_size() < 64) *few.mutable_get()->add_keys() = few.get().keys(0);
  proto::Request many = few;
  *many.mutable_get()->add_keys() = many.get().keys(0);
  Lease();
  const auto quick = world_.Ask(few);
  const auto slow = world_.Ask(many);
  world_.RunReadyPasses();
  EXPECT_EQ(quick->calls, 1);
  EXPECT_EQ(slow->calls, 0);
  world_.Settle();
  EXPECT_EQ(slow->response.got().entries_size(), 65);
}

// A few hundred small requests kept the loop from all its shards for seconds.
TEST_F(Primary, SmallReadsOfMuchGoToThePoolOnceATurnHasHadEnough) {
  AskPut("a", std::string(2U << 20, 'x'));
  Commit();
  const proto::Request get = GetRequest("a", proto::Get::ANY_REPLICA);
  proto::Request keys;
  keys.mutable_scan()->set_whole_shard(true);
  keys.mutable_scan()->set_keys_only(true);
  keys.mutable_scan()->set_consistency(proto::Get::ANY_REPLICA);
  for (const proto::Request& read : {get, keys}) {
    const auto first = world_.Ask(read);
    world_.Move(std::chrono::microseconds(1));
    const auto second = world_.Ask(read);
    EXPECT_EQ(first->calls, 1);
    EXPECT_EQ(second->calls, 0);
    world_.Settle();
    EXPECT_EQ(second->calls, 1);
  }
  proto::Request twice = get;
  *twice.mutable_get()->add_keys() = get.get().keys(0);
  const auto alone = world_.Ask(twice);
  EXPECT_EQ(alone->calls, 0);
  world_.Settle();
  EXPECT_EQ(alone->response.got().entries_size(), 2);
}

TEST_F(Primary, ReadsHaveDeadlinesWhereverTheyWait) {
  // For a round,
  const auto unconfirmed = world_.Ask(GetRequest("a"), milliseconds(50));
  world_.RunReadyPasses();
  PassHearing(milliseconds(200));
  EXPECT_EQ(unconfirmed->calls, 1);
  EXPECT_EQ(unconfirmed->code(), Code::kDeadlineExceeded);
  EXPECT_EQ(unconfirmed->effect(), Effect::kNotApplied);
  // and for their index to be applied.
  PutOnFollowersOnly();
  TellCommit();
  Lease();
  const auto unapplied = world_.Ask(GetRequest("a"), milliseconds(50));
  world_.RunReadyPasses();
  EXPECT_EQ(unapplied->calls, 0);
  PassHearing(milliseconds(200));
  EXPECT_EQ(unapplied->calls, 1);
  EXPECT_EQ(unapplied->code(), Code::kDeadlineExceeded);
  Commit();
  world_.Hear(2, Term(1), raft::ReadProbeReply{5});
  world_.Settle();
  EXPECT_EQ(unconfirmed->calls + unapplied->calls, 2);
}

// It counts against the memory of all clients until it is answered.
TEST_F(Primary, AReadWaitsNoLongerThanItsClient) {
  const auto requester = std::make_shared<SomeRequester>();
  const auto read = world_.Ask(GetRequest("a"), std::chrono::hours(1), false, requester);
  world_.RunReadyPasses();
  ASSERT_EQ(read->calls, 0);
  requester->left = true;
  PassHearing(milliseconds(200));
  EXPECT_EQ(read->code(), Code::kDeadlineExceeded);
}

// Linearizable reads.

// [lease.read-applied]
TEST_F(Primary, AReadDoesNotWaitForAWriteThatNobodyCanHaveSeen) {
  const auto put = PutOnFollowersOnly();
  Lease();
  const auto read = world_.Ask(GetRequest("a"));
  world_.RunReadyPasses();
  EXPECT_EQ(put->calls, 0);
  ASSERT_EQ(read->calls, 1);
  EXPECT_FALSE(read->response.got().entries(0).found());
}

// [node.bounded]. Where a majority has no room, a primary may never commit its first entry. Each
// read that ended at its deadline left its round behind, and each tick looked at them all.
TEST(PrimaryThatDoesNotServe, HasOneRoundForAllItsReads) {
  LoneReplica world;
  world.Win();
  std::vector<std::shared_ptr<Answer>> reads;
  for (int i = 0; i < 3; ++i) {
    reads.push_back(world.Ask(GetRequest("a")));
    world.RunReadyPasses();
  }
  EXPECT_EQ(world.replica().raft().queued_reads(), 1U);
  world.Settle();
  world.Acknowledge(2);
  world.replica().OnPromise({NodeId(2), {}, {}}, world.replica().raft().term(), world.Now(),
                            world.Now());
  world.Pass(milliseconds(20));
  world.Settle();
  for (const auto& read : reads) {
    EXPECT_EQ(read->calls, 1);
    EXPECT_TRUE(read->response.has_got());
  }
}

TEST_F(Primary, FollowersHearOfACommitOnlyWhenItIsSyncedHere) {
  PutOnFollowersOnly();
  const LogIndex synced = world_.replica().raft().applicable();
  static_cast<void>(world_.TakeMessages());
  AskPut("b", "1");
  world_.RunReadyPasses();
  EXPECT_EQ(world_.Take<raft::AppendRequest>().at(0).commit, synced);
  Lease();
  const auto read = world_.Ask(GetRequest("a"));
  world_.RunReadyPasses();
  EXPECT_EQ(read->calls, 1);

  world_.Settle();
  AskPut("c", "1");
  world_.RunReadyPasses();
  EXPECT_EQ(world_.Take<raft::AppendRequest>().at(0).commit, synced + 1);
}

TEST_F(Primary, AReadWaitsUntilItsIndexIsApplied) {
  const auto put = PutOnFollowersOnly();
  TellCommit();
  Lease();
  const auto read = world_.Ask(GetRequest("a"));
  world_.RunReadyPasses();
  EXPECT_EQ(read->calls, 0);  // Committed, not applied: somebody may have seen the value elsewhere.
  ASSERT_TRUE(world_.Sync());
  world_.RunReadyPasses();
  EXPECT_EQ(put->calls, 1);
  EXPECT_EQ(read->calls, 1);
  EXPECT_EQ(read->response.got().entries(0).value(), "1");
}

TEST_F(Primary, WithoutALeaseAReadWaitsForItsRound) {
  const auto read = world_.Ask(GetRequest("a"));
  world_.RunReadyPasses();
  const auto probes = world_.Take<raft::ReadProbe>();
  ASSERT_EQ(probes.size(), 2U);
  EXPECT_EQ(read->calls, 0);
  world_.Hear(2, Term(1), raft::ReadProbeReply{probes[0].round});
  world_.RunReadyPasses();
  EXPECT_EQ(read->calls, 1);
  EXPECT_FALSE(read->response.got().entries(0).found());
}

// [lease.judged-at-read]: the lease is judged by a clock that is read after the request arrived.
TEST_F(Primary, AFrozenLoopDoesNotReadByTheLeaseOfBefore) {
  Lease();
  const auto read = world_.Ask(GetRequest("a"));
  world_.Move(std::chrono::seconds(1));
  world_.RunReadyPasses();
  EXPECT_EQ(read->calls, 0);
}

// Endings.

TEST_F(Primary, LosingTheRoleAnswersWhatWaits) {
  const auto put = AskPut("a", "1");
  const auto read = world_.Ask(GetRequest("a"));
  world_.Settle();
  EXPECT_EQ(put->calls + read->calls, 0);
  raft::AppendRequest append;
  append.previous_index = LogIndex(2);
  append.previous_term = Term(1);
  append.commit = LogIndex(2);
  append.entries = {{Term(2), LogIndex(3), raft::EntryKind::kNoop, SharedBytes()}};
  append.primary_last = LogIndex(3);
  world_.Hear(2, Term(2), append);
  world_.RunReadyPasses();
  ExpectNotPrimary(*put, Effect::kUnknown);
  ExpectNotPrimary(*read, Effect::kNotApplied);
  EXPECT_EQ(put->response.error().primary_hint(), 2U);
  EXPECT_EQ(world_.leads(), std::nullopt);
  append.previous_index = LogIndex(3);
  append.previous_term = Term(2);
  append.commit = LogIndex(3);
  append.entries.clear();
  world_.Hear(2, Term(2), append);
  world_.Settle();
  world_.Pass(milliseconds(20));
  EXPECT_EQ(world_.replica().raft().applied(), LogIndex(3));  // Not the put.
  EXPECT_EQ(put->calls, 1);
}

TEST_F(Primary, SteppingDownByItselfIsToldAtOnce) {
  const auto put = AskPut("a", "1");
  world_.Settle();
  EXPECT_TRUE(world_.leads().has_value());
  // Nobody is heard of: CheckQuorum ends the role within a tick of the election timeout.
  world_.Pass(milliseconds(640));
  EXPECT_NE(world_.replica().raft().role(), raft::Role::kPrimary);
  EXPECT_EQ(world_.leads(), std::nullopt);
  ExpectNotPrimary(*put, Effect::kUnknown);
}

TEST_F(Primary, LeadingAgainDoesNotMixUpWrites) {
  const auto lost = AskPut("a", "lost");
  world_.Settle();
  world_.replica().StepDown(world_.Now());
  world_.RunReadyPasses();
  ExpectNotPrimary(*lost, Effect::kUnknown);
  world_.Pass(std::chrono::seconds(1));
  world_.Hear(2, Term(2), raft::VoteReply{true, true, false, Duration(0)});
  world_.Settle();
  world_.Hear(2, Term(2), raft::VoteReply{false, true, false, Duration(0)});
  world_.Settle();
  ASSERT_EQ(world_.leads(), Term(2));
  const auto put = AskPut("b", "1");
  Commit();  // The lost one, for which it waits [expiry.stamps-wait].
  Commit();
  EXPECT_EQ(put->calls, 1);
  EXPECT_EQ(put->response.written().version(), 5U);  // After the lost one and the new term's first.
  EXPECT_EQ(lost->calls, 1);
  // The retry of the lost one learns that it has happened.
  const auto retry = world_.Ask(WriteRequest(session_, 1, {Put("a", "lost")}));
  Commit();
  EXPECT_EQ(retry->response.written().version(), 3U);
}

TEST_F(PrimaryWithColdCache, StopAnswersEverythingOnce) {
  std::vector<std::shared_ptr<Answer>> answers;
  Lease();
  answers.push_back(world_.Ask(GetRequest("a")));  // In the pool.
  world_.RunReadyPasses();
  ASSERT_FALSE(world_.pool_is_empty());
  answers.push_back(PutOnFollowersOnly());
  TellCommit();
  answers.push_back(world_.Ask(GetRequest("a")));  // Waits to be applied.
  world_.RunReadyPasses();
  world_.Move(std::chrono::milliseconds(300));  // The lease is over.
  answers.push_back(AskPut("b", "1"));          // Not looked at.
  world_.replica().Stop();
  answers.push_back(AskPut("c", "1"));  // Too late.
  answers.push_back(world_.Ask(GetRequest("a")));
  answers.push_back(world_.Ask(GetRequest("a", proto::Get::ANY_REPLICA)));
  for (std::size_t i = 1; i < answers.size(); ++i) {
    ExpectNotPrimary(*answers[i], i == 1 ? Effect::kUnknown : Effect::kNotApplied);
  }
  world_.replica().Stop();
  world_.Settle();
  world_.Pass(milliseconds(100));
  for (const auto& answer : answers) EXPECT_EQ(answer->calls, 1);
  EXPECT_EQ(answers[0]->code(), Code::kOk);
}

// A client in the same process may ask again from within its answer.
TEST(AReply, MayAskAgain) {
  LoneReplica follower({.node = 2});
  int answers = 0;
  auto ask = [&](auto& self, proto::Request request, int again) -> void {
    follower.replica().Submit({request,
                               [&, request, again](const proto::Response&) {
                                 ++answers;
                                 if (again > 0) self(self, request, again - 1);
                               },
                               kForever});
  };
  for (int i = 0; i < 20; ++i) {
    ask(ask, OpenRequest(), 2);
    ask(ask, GetRequest("a"), 2);
  }
  follower.RunReadyPasses();
  EXPECT_EQ(answers, 120);
  for (int i = 0; i < 20; ++i) {
    ask(ask, OpenRequest(), 1);
    ask(ask, GetRequest("a"), 1);
  }
  follower.replica().Stop();
  EXPECT_EQ(answers, 200);
}

// A newer release wrote it, for its bytes are whole: the node stops before it applies anything, and
// the copy is not called damaged [release.unknown-stops].
TEST(AnEntryThatIsNotUnderstood, StopsTheNodeAndCostsNoCopy) {
  LoneReplica follower({.node = 2});
  raft::AppendRequest append;
  append.entries = {{Term(1), LogIndex(1), raft::EntryKind::kCommand, SharedBytes("\xff")}};
  append.primary_last = LogIndex(1);
  append.commit = LogIndex(1);
  follower.Hear(1, Term(1), append);
  follower.Settle();
  follower.Pass(milliseconds(20));
  follower.Settle();
  EXPECT_TRUE(follower.failed());
  EXPECT_TRUE(follower.said.empty());
  EXPECT_TRUE(follower.removed.empty());
  EXPECT_EQ(follower.replica().data()->applied().index, LogIndex(0));
}

// A full disk is a state [node.disk-reserve]: puts are refused, all else goes on, and it ends.

using storage::DiskRoom;

TEST_F(Primary, RefusesPutsWhileItsDiskIsFull) {
  world_.rooms[NodeId(1)] = DiskRoom::kFull;
  const auto put = AskPut("key", "value");
  const auto removal = world_.Ask(WriteRequest(session_, ++sequence_, {Delete("key")}));
  const auto makes_room = world_.Ask(WriteRequest(session_, ++sequence_, {Put("map", "value")}),
                                     std::chrono::seconds(1), /*makes_room=*/true);
  const auto opened = world_.Ask(OpenRequest());
  Lease();
  const auto read = world_.Ask(GetRequest("key"));
  Commit();
  EXPECT_EQ(put->code(), Code::kDiskFull);
  EXPECT_EQ(put->effect(), Effect::kNotApplied);
  EXPECT_EQ(removal->code(), Code::kOk);
  EXPECT_EQ(makes_room->code(), Code::kOk) << "without it no operator gets out of this";
  EXPECT_EQ(opened->code(), Code::kOk);
  EXPECT_EQ(read->code(), Code::kOk);
  EXPECT_FALSE(read->response.got().entries(0).found());
  world_.rooms[NodeId(1)] = DiskRoom::kEnough;
  const auto again = AskPut("key", "value");
  Commit();
  EXPECT_EQ(again->code(), Code::kOk) << "it ends by itself";
}

// [node.map-without-room]
TEST_F(Primary, GivesAChangeOfTheMapUpThatNoMajorityHasRoomFor) {
  const auto put = AskPut("key", "value");
  const auto change = world_.Ask(OpenRequest(), std::chrono::hours(1), /*makes_room=*/true);
  world_.rooms[NodeId(3)] = DiskRoom::kExhausted;
  PassHearing(std::chrono::seconds(1));
  EXPECT_EQ(change->calls, 0) << "node 2 is only slow";
  world_.rooms[NodeId(2)] = DiskRoom::kExhausted;
  PassHearing(std::chrono::seconds(1));
  EXPECT_EQ(change->code(), Code::kDiskFull);
  EXPECT_EQ(change->effect(), Effect::kUnknown);
  EXPECT_EQ(put->calls, 0);
  Commit();
  EXPECT_EQ(put->calls, 1);
  EXPECT_EQ(change->calls, 1);
}

TEST_F(Primary, RefusesAllWritesWhileItsDiskIsExhausted) {
  world_.rooms[NodeId(1)] = DiskRoom::kExhausted;
  const auto put = AskPut("key", "value");
  const auto removal = world_.Ask(WriteRequest(session_, ++sequence_, {Delete("key")}));
  const auto makes_room = world_.Ask(WriteRequest(session_, ++sequence_, {Put("map", "value")}),
                                     std::chrono::seconds(1), /*makes_room=*/true);
  Lease();
  const auto read = world_.Ask(GetRequest("key"));
  Commit();
  EXPECT_EQ(put->code(), Code::kDiskFull);
  EXPECT_EQ(makes_room->code(), Code::kDiskFull);
  EXPECT_EQ(removal->code(), Code::kDiskFull);
  EXPECT_EQ(removal->effect(), Effect::kNotApplied);
  EXPECT_EQ(read->code(), Code::kOk);
}

/// Puts 1,000,000 bytes into a field that no release knows.
void Pad(google::protobuf::MessageLite* message) {
  std::string bytes = message->SerializeAsString();
  bytes += "\xc2\x3e\xc0\x84\x3d";  // Field 1000, a string, and its length.
  bytes.append(1'000'000, 'x');
  ASSERT_TRUE(message->ParseFromString(bytes));
}

// The run: a request that fills its frame to the last byte becomes an entry that no frame can carry
// to a follower, and the shard takes no write any more.
TEST_F(Primary, LetsNothingIntoTheLogThatItDidNotUnderstand) {
  proto::Request write = WriteRequest(session_, ++sequence_, {PutIfAbsent("a", "1")});
  proto::Operation* operation = write.mutable_write()->mutable_operations(0);
  for (google::protobuf::MessageLite* part : std::initializer_list<google::protobuf::MessageLite*>{
           operation->mutable_key(), operation->mutable_condition(), operation,
           write.mutable_write(), &write}) {
    Pad(part);
  }
  proto::Request keep;
  keep.mutable_keep_session()->set_session(session_);
  Pad(keep.mutable_keep_session());
  proto::Request open = OpenRequest();
  Pad(open.mutable_open_session());
  proto::Request verify;
  Pad(verify.mutable_verify_shard());
  for (const proto::Request& request : {write, keep, open, verify}) {
    ASSERT_GE(request.ByteSizeLong(), 1'000'000U);
    world_.Take<raft::AppendRequest>();
    const auto answer = world_.Ask(request);
    world_.Settle();
    std::size_t entries = 0;
    for (const raft::AppendRequest& append : world_.Take<raft::AppendRequest>()) {
      for (const raft::Entry& entry : append.entries) {
        EXPECT_LT(entry.data.size(), 100U);
        ++entries;
      }
    }
    EXPECT_GE(entries, 1U);
    Commit();
    EXPECT_EQ(answer->code(), Code::kOk) << answer->response.error().message();
  }
}

// Clients' writes are smaller by far; the meta group's own have no other bound.
TEST_F(Primary, RefusesWhatNoFrameCouldCarryToAFollower) {
  const auto large = AskPut("a", std::string(wire::kEntryBytesMax, 'x'));
  const auto next = AskPut("a", "1");
  Commit();
  EXPECT_EQ(large->code(), Code::kTooLarge);
  EXPECT_EQ(large->effect(), Effect::kNotApplied);
  EXPECT_EQ(next->code(), Code::kOk);
}

TEST_F(Primary, SaysHowLongItHasCommittedNothing) {
  const auto waits = [&] {
    proto::ReplicaStatus status;
    std::size_t hot_key_bytes = 0;
    world_.replica().FillStatus(&status, world_.Now(), &hot_key_bytes);
    return status.commit_waits_ms();
  };
  PassHearing(std::chrono::seconds(1));
  EXPECT_EQ(waits(), 0U) << "nothing waits";
  AskPut("a", "1");
  PassHearing(std::chrono::seconds(4));
  EXPECT_GE(waits(), 3900U);
  EXPECT_LE(waits(), 4000U);
  Commit();
  EXPECT_EQ(waits(), 0U);
}

// The run: puts went on until node 2 could not even take the deletes that would have made room.
TEST_F(Primary, DoesNotCountOnTheRoomOfADeadVoter) {
  PassHearing(std::chrono::seconds(1));
  world_.rooms[NodeId(2)] = DiskRoom::kFull;
  const auto put = AskPut("key", "value");
  const auto removal = world_.Ask(WriteRequest(session_, ++sequence_, {Delete("key")}));
  Commit();
  EXPECT_EQ(put->code(), Code::kDiskFull);
  EXPECT_EQ(removal->calls, 1);
  EXPECT_EQ(removal->code(), Code::kOk);
}

// [shutdown.needed]
TEST_F(Primary, NeedsAVoterWhileTheOtherIsFarBehind) {
  const auto needs_2 = [this] {
    return world_.replica().Needs(NodeId(2), [](NodeId) { return true; });
  };
  world_.Acknowledge(3);
  ASSERT_FALSE(needs_2());
  for (int round = 0; round < 11; ++round) {
    for (int i = 0; i < 1000; ++i) world_.Ask(WriteRequest(0, 0, {Put("key", "value")}));
    Commit();
  }
  ASSERT_TRUE(world_.replica().raft().progress().at(LoneReplica::MemberOn(3)).KeepsUp());
  EXPECT_TRUE(needs_2());
  world_.Acknowledge(3);
  EXPECT_FALSE(needs_2());
}

TEST_F(Primary, RefusesWhatNoMajorityHasRoomFor) {
  const auto codes = [&](DiskRoom two, DiskRoom three) {
    world_.rooms[NodeId(2)] = two;
    world_.rooms[NodeId(3)] = three;
    const auto put = AskPut("key", "value");
    const auto removal = world_.Ask(WriteRequest(session_, ++sequence_, {Delete("key")}));
    Commit();
    return std::pair(put->code(), removal->code());
  };
  EXPECT_EQ(codes(DiskRoom::kExhausted, DiskRoom::kEnough), std::pair(Code::kOk, Code::kOk));
  EXPECT_EQ(codes(DiskRoom::kFull, DiskRoom::kFull), std::pair(Code::kDiskFull, Code::kOk));
  EXPECT_EQ(codes(DiskRoom::kFull, DiskRoom::kExhausted), std::pair(Code::kDiskFull, Code::kOk));
  EXPECT_EQ(codes(DiskRoom::kExhausted, DiskRoom::kExhausted),
            std::pair(Code::kDiskFull, Code::kDiskFull));
  EXPECT_EQ(codes(DiskRoom::kEnough, DiskRoom::kEnough), std::pair(Code::kOk, Code::kOk));
}

}  // namespace
}  // namespace ringfort::replica
