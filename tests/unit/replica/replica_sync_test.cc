// What must be synced before what is said, counted or applied (raft/ready.h). The first test is a
// bug of Ringfort's own: the turn looked at a Ready whose entries it had just moved away, took it
// for one that stores nothing, and acknowledged entries that a killed node did not have afterwards.
#include <gtest/gtest.h>

#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/lone_replica.h"
#include "tests/unit/replica/some_point_caller.h"

namespace ringfort::replica {
namespace {

using std::chrono::milliseconds;

raft::AppendRequest Append(std::uint64_t previous, std::vector<raft::Entry> entries,
                           std::uint64_t commit) {
  raft::AppendRequest request;
  request.previous_index = LogIndex(previous);
  request.previous_term = Term(previous == 0 ? 0 : 1);
  request.primary_last = LogIndex(previous + entries.size());
  request.entries = std::move(entries);
  request.commit = LogIndex(commit);
  return request;
}

/// Of each answer since the last call.
std::vector<bool> BacklogsTold(LoneReplica* follower) {
  std::vector<bool> told;
  for (const auto& reply : follower->Take<raft::AppendReply>()) told.push_back(reply.apply_backlog);
  return told;
}

class Follower : public testing::Test {
 protected:
  Follower() : follower_({.node = 2}) {}

  std::vector<raft::AppendReply> Replies() { return follower_.Take<raft::AppendReply>(); }
  /// A quiet follower applies with its ticks.
  LogIndex Applied() {
    follower_.Pass(milliseconds(20));
    return follower_.replica().data()->applied().index;
  }
  /// Time for many ticks, without a sync.
  void Wait() { follower_.Pass(milliseconds(300)); }

  LoneReplica follower_;
};

TEST_F(Follower, AcknowledgesAndAppliesOnlyWhatIsSynced) {
  const raft::Entry noop{Term(1), LogIndex(1), raft::EntryKind::kNoop, SharedBytes()};
  follower_.Hear(1, Term(1), Append(0, {noop}, 1));
  Wait();
  EXPECT_TRUE(Replies().empty());
  EXPECT_EQ(Applied(), LogIndex(0));
  EXPECT_FALSE(follower_.cell().Follows(Term(1), NodeId(1)));
  ASSERT_TRUE(follower_.Sync());
  follower_.RunReadyPasses();
  const auto first = Replies();
  ASSERT_EQ(first.size(), 1U);
  EXPECT_TRUE(first[0].accepted);
  EXPECT_EQ(first[0].match, LogIndex(1));
  EXPECT_EQ(Applied(), LogIndex(1));
  EXPECT_TRUE(follower_.cell().Follows(Term(1), NodeId(1)));

  // Entries alone, without a new term: the case of the bug.
  follower_.Hear(1, Term(1), Append(1, {EntryOf(LogIndex(2), OpenSession())}, 2));
  Wait();
  EXPECT_TRUE(Replies().empty());
  EXPECT_EQ(Applied(), LogIndex(1));
  ASSERT_TRUE(follower_.Sync());
  follower_.RunReadyPasses();
  const auto second = Replies();
  ASSERT_EQ(second.size(), 1U);
  EXPECT_EQ(second[0].match, LogIndex(2));
  EXPECT_EQ(Applied(), LogIndex(2));
}

// [node.bounded]
TEST_F(Follower, KeepsFewAnswersWhileItsLogStalls) {
  follower_.Hear(1, Term(1), Append(0, {EntryOf(LogIndex(1), OpenSession())}, 0));
  for (int asked = 1; asked <= 1000; ++asked) {
    follower_.RunReadyPasses();
    follower_.Hear(1, Term(1), Append(1, {}, asked == 1000 ? 1 : 0));
  }
  follower_.RunReadyPasses();
  EXPECT_TRUE(Replies().empty());
  follower_.Settle();
  const auto replies = Replies();
  ASSERT_EQ(replies.size(), 32U);
  EXPECT_EQ(replies.back().commit, LogIndex(1)) << "the newest is among them";
  EXPECT_TRUE(follower_.cell().Follows(Term(1), NodeId(1)));
}

// Ticks come to all shards at once, and gets waited while all of them applied.
TEST_F(Follower, WhoIsWrittenAllTheTimeAppliesBatchesInItsOwnTurns) {
  const auto applied = [this] { return follower_.replica().data()->applied().index; };
  std::uint64_t batches = 0;
  for (std::uint64_t last = 0; last < 100; ++last) {
    const LogIndex before = applied();
    follower_.Move(milliseconds(3));
    follower_.replica().Tick(follower_.Now());
    follower_.Settle();
    ASSERT_EQ(applied(), before) << "a tick has applied";
    follower_.Hear(1, Term(1), Append(last, {EntryOf(LogIndex(last + 1), OpenSession())}, last));
    follower_.Settle();
    if (applied() != before) ++batches;
  }
  EXPECT_EQ(batches, 16U) << "the first at once, and then one in each 20 ms";
  follower_.Hear(1, Term(1), Append(100, {}, 100));
  follower_.Pass(milliseconds(20));
  EXPECT_EQ(applied(), LogIndex(100)) << "the last ones are left to a tick";
}

// The role went back to such a replica, and the shard served nobody until it had applied its log.
TEST_F(Follower, WhoseApplyWaitsIsNotReadyToLead) {
  const raft::Entry large =
      EntryOf(LogIndex(1), Write({1, 1}, {Put("a", std::string(100'000, 'x'))}));
  follower_.Hear(1, Term(1), Append(0, {large}, 1));
  follower_.RunReadyPasses();
  ASSERT_TRUE(follower_.Sync());
  EXPECT_EQ(Applied(), LogIndex(0)) << "it waits for the pool";
  EXPECT_TRUE(follower_.replica().IsSettled());
  EXPECT_FALSE(follower_.replica().AppliesLate()) << "under load there is always something new";
  Wait();
  EXPECT_TRUE(follower_.replica().AppliesLate());
  follower_.Settle();
  EXPECT_FALSE(follower_.replica().AppliesLate());
}

// After a crash of all nodes, primaries served only when the followers had replayed, too.
TEST(Replay, OfAPrimaryHasItsOwnTurnsInThePool) {
  LoneReplica primary({.entries = {EntryOf(LogIndex(1), OpenSession())}});
  primary.Lead();
  EXPECT_EQ(primary.apply_askers, std::vector<const void*>{&primary.replica()});
}

/// The first of the voters. It follows node 3, and its replay waits in the pool [log.replay].
class ReplayingFollower : public testing::Test {
 protected:
  ReplayingFollower() {
    follower_.Hear(3, Term(1), Append(1, {}, 1));
    follower_.Pass(milliseconds(20));
  }
  bool CampaignsWithin(Duration time) {
    follower_.replica().OnNodeDown(NodeId(3), follower_.Now());
    follower_.Pass(time);
    return !follower_.Take<raft::VoteRequest>().empty();
  }

  LoneReplica follower_{{.entries = {EntryOf(LogIndex(1), OpenSession())}}};
};

TEST_F(ReplayingFollower, SharesItsTurnsWithTheOthersOfItsLog) {
  follower_.Settle();
  const raft::Entry large =
      EntryOf(LogIndex(2), Write({1, 1}, {Put("a", std::string(100'000, 'x'))}));
  follower_.Hear(3, Term(1), Append(1, {large}, 2));
  follower_.Settle();
  follower_.Pass(milliseconds(20));
  EXPECT_EQ(follower_.apply_askers,
            (std::vector<const void*>{&follower_.log(), &follower_.replica()}));
}

TEST_F(ReplayingFollower, HasNotCaughtUp) {
  EXPECT_FALSE(follower_.replica().raft().HasCaughtUp());
  follower_.Settle();
  EXPECT_TRUE(follower_.replica().raft().HasCaughtUp());
}

// [log.successor-applied]
TEST_F(ReplayingFollower, TellsOfItsBacklogAndOfItsEnd) {
  while (follower_.Sync()) follower_.RunReadyPasses();
  EXPECT_EQ(BacklogsTold(&follower_), std::vector{true});
  follower_.Settle();
  EXPECT_EQ(BacklogsTold(&follower_), std::vector{false});
}

TEST_F(Follower, TellsOfABacklogThatEndsOnTheLoop) {
  std::uint64_t last = 0;
  const auto told_after = [&](std::size_t count) {
    std::vector<raft::Entry> entries;
    while (entries.size() < count) {
      entries.push_back({Term(1), LogIndex(++last), raft::EntryKind::kNoop, SharedBytes()});
    }
    follower_.Hear(1, Term(1), Append(last - count, entries, last));
    follower_.Settle();
    return BacklogsTold(&follower_);
  };
  EXPECT_EQ(told_after(1024), std::vector{false});
  EXPECT_EQ(told_after(1025), (std::vector{true, false}));
}

TEST_F(Follower, TellsOfOneEntryThatWaitsLong) {
  follower_.Hear(1, Term(1), Append(0, {EntryOf(LogIndex(1), Verify())}, 1));
  follower_.RunReadyPasses();
  ASSERT_TRUE(follower_.Sync());
  follower_.Pass(raft::Options().election_timeout / 2);
  EXPECT_EQ(BacklogsTold(&follower_), std::vector{false});
  follower_.Pass(milliseconds(100));
  EXPECT_EQ(BacklogsTold(&follower_), std::vector{true});
  follower_.Settle();
  EXPECT_EQ(Applied(), LogIndex(1));
  EXPECT_EQ(BacklogsTold(&follower_), std::vector{false});
}

TEST_F(ReplayingFollower, LetsTheOthersCampaignFirst) {
  EXPECT_FALSE(CampaignsWithin(milliseconds(30)));
  EXPECT_TRUE(CampaignsWithin(milliseconds(20)));
}

TEST_F(ReplayingFollower, HasItsRankBackAfterwards) {
  follower_.Settle();
  EXPECT_TRUE(CampaignsWithin(milliseconds(5)));
}

// A move of an emptied shard waited for room for all that it had held [node.reclaim].
TEST_F(Follower, TellsThatItsDataHaveShrunkWithoutAnEntry) {
  storage::ShardData& data = *follower_.replica().data();
  using Kind = storage::Mutation::Kind;
  ASSERT_TRUE(data.Apply({{Kind::kPut, "key", std::string(5000, 'x')}}, {}, true).ok());
  EXPECT_GE(follower_.replica().DataBytes(follower_.Now()), 5000U);
  ASSERT_TRUE(data.Apply({{Kind::kDelete, "key", ""}}, {}, true).ok());
  EXPECT_LT(follower_.replica().DataBytes(follower_.Now() + std::chrono::minutes(1)), 5000U);
}

// Relaxed durability can forget what a majority had. Who still has it must not answer with it.
TEST_F(Follower, WhoCommittedWhatItsPrimaryLacksSaysSoAndAnswersNobody) {
  const raft::Entry noop{Term(1), LogIndex(1), raft::EntryKind::kNoop, SharedBytes()};
  follower_.Hear(1, Term(1), Append(0, {noop, EntryOf(LogIndex(2), OpenSession())}, 2));
  follower_.Settle();
  ASSERT_EQ(Applied(), LogIndex(2));
  Replies();
  raft::Entry other = noop;
  other.index = LogIndex(2);
  other.term = Term(2);
  follower_.Hear(1, Term(2), Append(1, {other}, 2));
  follower_.Settle();
  const auto replies = Replies();
  ASSERT_FALSE(replies.empty());
  EXPECT_TRUE(replies.back().diverged);
  EXPECT_FALSE(replies.back().accepted);
  EXPECT_FALSE(follower_.cell().Follows(Term(2), NodeId(1)));
  EXPECT_EQ(follower_.said.size(), 1U);
  EXPECT_EQ(follower_.Ask(GetRequest("a", proto::Get::ANY_REPLICA))->code(), Code::kNotPrimary);
  EXPECT_FALSE(AnswersAsPoint(&follower_, GetRequest("a", proto::Get::ANY_REPLICA)));
  EXPECT_EQ(Applied(), LogIndex(2));
  EXPECT_FALSE(follower_.failed());
}

TEST_F(Follower, AnAnswerThatStoresNothingWaitsForTheSyncsBeforeIt) {
  const raft::Entry noop{Term(1), LogIndex(1), raft::EntryKind::kNoop, SharedBytes()};
  follower_.Hear(1, Term(1), Append(0, {noop}, 0));
  follower_.RunReadyPasses();
  // The same once more: there is nothing new to store, but what it answers for is not synced.
  follower_.Hear(1, Term(1), Append(0, {noop}, 0));
  Wait();
  EXPECT_TRUE(Replies().empty());
  ASSERT_TRUE(follower_.Sync());
  follower_.RunReadyPasses();
  EXPECT_EQ(Replies().size(), 2U);
  // Now that nothing is on its way to the disk, it answers at once.
  follower_.Hear(1, Term(1), Append(1, {}, 0));
  follower_.RunReadyPasses();
  EXPECT_EQ(Replies().size(), 1U);
}

TEST_F(Follower, SeveralWritesAreAcknowledgedAsTheyAreSynced) {
  for (std::uint64_t i = 1; i <= 3; ++i) {
    follower_.Hear(1, Term(1), Append(i - 1, {EntryOf(LogIndex(i), OpenSession())}, i));
    follower_.RunReadyPasses();
  }
  std::vector<std::uint64_t> applied_after;
  std::vector<std::uint64_t> matches;
  while (follower_.Sync()) {
    follower_.RunReadyPasses();
    applied_after.push_back(Applied().value());
    for (const raft::AppendReply& reply : Replies()) matches.push_back(reply.match.value());
  }
  // The first write was in flight alone; the other two shared the next one.
  EXPECT_EQ(applied_after, (std::vector<std::uint64_t>{1, 3}));
  EXPECT_EQ(matches, (std::vector<std::uint64_t>{1, 2, 3}));
}

TEST_F(Follower, VotesOnlyWhenTheVoteIsSynced) {
  follower_.Pass(milliseconds(1));
  follower_.Hear(1, Term(1), raft::VoteRequest{false, LogIndex(0), Term(0)});
  follower_.Pass(milliseconds(40));  // Less than it waits before it campaigns itself.
  EXPECT_TRUE(follower_.Take<raft::VoteReply>().empty());
  ASSERT_TRUE(follower_.Sync());
  follower_.RunReadyPasses();
  const auto votes = follower_.Take<raft::VoteReply>();
  ASSERT_EQ(votes.size(), 1U);
  EXPECT_TRUE(votes[0].granted);
  EXPECT_EQ(follower_.log().TakeRecovery().shards.at(0).hard_state.vote, LoneReplica::MemberOn(1));
}

// [liveness.mark-first], [lease.inherited-wait]: the mark first, then what was promised; and the
// vote says it.
TEST_F(Follower, AVoteTellsWhatItsNodePromisedThePrimaryBefore) {
  const raft::Entry noop{Term(1), LogIndex(1), raft::EntryKind::kNoop, SharedBytes()};
  follower_.Hear(1, Term(1), Append(0, {noop}, 1));
  follower_.Settle();
  ASSERT_TRUE(follower_.cell().Follows(Term(1), NodeId(1)));
  follower_.Move(std::chrono::seconds(2));  // It hears nothing, but its node's heartbeats went on.
  follower_.SetPromise(NodeId(1), follower_.Now() + milliseconds(150));
  follower_.Hear(3, Term(2), raft::VoteRequest{false, LogIndex(1), Term(1)});
  follower_.Settle();
  EXPECT_FALSE(follower_.cell().Follows(Term(1), NodeId(1)));
  EXPECT_EQ(follower_.cell().term(), Term(2));
  const auto votes = follower_.Take<raft::VoteReply>();
  ASSERT_EQ(votes.size(), 1U);
  EXPECT_TRUE(votes[0].granted);
  EXPECT_EQ(votes[0].lockout_left, Duration(milliseconds(150)));
}

TEST_F(Follower, AcknowledgesWithoutAnotherTurn) {
  follower_.Hear(1, Term(1), Append(0, {EntryOf(LogIndex(1), OpenSession())}, 0));
  follower_.RunReadyPasses();
  ASSERT_TRUE(follower_.Sync());
  EXPECT_FALSE(follower_.wants_turn());
  EXPECT_EQ(Replies().size(), 1U);
  EXPECT_TRUE(follower_.cell().Follows(Term(1), NodeId(1)));
}

// Another replica of the shard may have the cell by then.
TEST_F(Follower, WhoHasEndedSaysNothingOfALateSync) {
  follower_.Hear(1, Term(1), Append(0, {EntryOf(LogIndex(1), OpenSession())}, 0));
  follower_.RunReadyPasses();
  follower_.replica().Stop();
  ASSERT_TRUE(follower_.Sync());
  EXPECT_TRUE(Replies().empty());
  EXPECT_FALSE(follower_.cell().Follows(Term(1), NodeId(1)));
}

TEST(PrimaryOfThree, TakesATurnOnlyForTheAcknowledgementThatCommits) {
  LoneReplica primary;
  primary.Lead();
  primary.Acknowledge(3);
  primary.Settle();
  const auto answer = primary.Ask(OpenRequest());
  primary.RunReadyPasses();
  ASSERT_TRUE(primary.Sync());
  EXPECT_FALSE(primary.wants_turn());
  primary.Acknowledge(2);
  primary.RunReadyPasses();
  EXPECT_EQ(answer->calls, 1);
  primary.Acknowledge(3);
  EXPECT_FALSE(primary.wants_turn());
}

TEST(PrimaryOfThree, WakesForAFollowerThatClaimsMoreThanThereIs) {
  LoneReplica primary;
  primary.Lead();
  raft::AppendReply claim;
  claim.accepted = true;
  claim.match = LogIndex(9);
  primary.Hear(2, *primary.leads(), claim);
  EXPECT_TRUE(primary.wants_turn());
}

TEST(PrimaryOfThree, TellsTheCommitAtOnceToAFollowerOnWhichAReadWaits) {
  LoneReplica primary;
  primary.Lead();
  primary.Ask(OpenRequest());
  primary.Settle();
  primary.Acknowledge(2);
  primary.Settle();
  const auto asked = [&primary] {
    static_cast<void>(primary.TakeMessages());
    primary.replica().OnReadIndexRequest(NodeId(2), proto::ReadIndexRequest());
    primary.RunReadyPasses();
    return primary.Take<raft::AppendRequest>();
  };
  const std::vector<raft::AppendRequest> told = asked();
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told[0].commit, LogIndex(2));
  EXPECT_TRUE(asked().empty()) << "it knows by now";
}

TEST(PrimaryOfThree, DoesNotCountItsOwnUnsyncedEntries) {
  LoneReplica primary;
  primary.Lead();
  const auto answer = primary.Ask(OpenRequest());
  primary.RunReadyPasses();
  EXPECT_FALSE(primary.Take<raft::AppendRequest>().empty());  // Replicated at once,
  primary.Acknowledge(2);
  primary.Pass(milliseconds(100));
  EXPECT_EQ(primary.replica().raft().commit(), LogIndex(1));  // but one copy is not two.
  EXPECT_EQ(answer->calls, 0);
  ASSERT_TRUE(primary.Sync());
  primary.RunReadyPasses();
  EXPECT_EQ(primary.replica().raft().commit(), LogIndex(2));
  EXPECT_EQ(answer->calls, 1);
  EXPECT_EQ(answer->response.session_opened().session(), 2U);
}

TEST(PrimaryOfThree, AppliesOnlyWhatItHasSyncedItself) {
  LoneReplica primary;
  primary.Lead();
  const auto answer = primary.Ask(OpenRequest());
  primary.RunReadyPasses();
  primary.Acknowledge(2);
  primary.Acknowledge(3);
  primary.Pass(milliseconds(100));
  EXPECT_EQ(primary.replica().raft().commit(), LogIndex(2));  // By the other two.
  EXPECT_EQ(primary.replica().data()->applied().index, LogIndex(1));
  EXPECT_EQ(answer->calls, 0);
  ASSERT_TRUE(primary.Sync());
  primary.RunReadyPasses();
  EXPECT_EQ(answer->calls, 1);
}

// Its heartbeats' link is dialed anew for as long as a follower is slow.
TEST(SlowFollower, GetsALargeEntryAgainOnlyIfItLacksIt) {
  LoneReplica primary;
  primary.Lead();
  const LogIndex before = primary.replica().raft().log().last_index();
  primary.Ask(WriteRequest(1, 1, {Put("a", std::string(100'000, 'v'))}));
  const auto entries_sent = [&primary] {
    primary.Settle();
    std::size_t count = 0;
    for (const auto& append : primary.Take<raft::AppendRequest>()) count += append.entries.size();
    return count;
  };
  ASSERT_GT(entries_sent(), 0U);
  primary.replica().OnNodeConnected(NodeId(2), primary.Now());
  EXPECT_EQ(entries_sent(), 0U);

  raft::AppendReply refusal;
  refusal.refused_index = before + 1;
  refusal.match = refusal.last_index = before;
  refusal.hint_term = primary.replica().raft().term();
  primary.Hear(2, refusal.hint_term, refusal);
  EXPECT_EQ(entries_sent(), 1U);
}

TEST(OnlyMember, AppliesWhatTheInheritedWaitHeldBack) {
  // Elected within its own bound; when that ends, nobody else says anything.
  LoneReplica only({.voters = 1});
  only.Pass(milliseconds(60));
  only.Settle();
  ASSERT_TRUE(only.leads().has_value());
  ASSERT_FALSE(only.replica().raft().serving());
  const auto answer = only.Ask(OpenRequest());
  only.Settle();
  EXPECT_EQ(answer->calls, 0);
  only.Pass(milliseconds(300));
  EXPECT_TRUE(only.replica().raft().serving());
  EXPECT_EQ(answer->calls, 1);
}

}  // namespace
}  // namespace ringfort::replica
