// [log.replay-spread]. The run: after a crash of three nodes, one was half a second late. Another
// won 54 of 64 shards, and replayed them all while their clients waited.
#include <gtest/gtest.h>

#include "tests/unit/replica/lone_replica.h"

namespace ringfort::replica {
namespace {

using namespace std::chrono_literals;

class ReplaySpread : public testing::Test {
 protected:
  /// On node 1 it is the preferred primary. Its node has so many other replays.
  void Start(std::uint32_t node, std::size_t others, std::uint64_t entries = 2000) {
    LoneReplicaSetup setup{.node = node};
    for (std::uint64_t index = 1; index <= entries; ++index) {
      setup.entries.push_back({Term(1), LogIndex(index), raft::EntryKind::kNoop, {}});
    }
    lone_ = std::make_unique<LoneReplica>(std::move(setup));
    others_.assign(others, lone_->replays.Add());
  }
  /// Until it asks for a pre-vote.
  Duration AwaitPreVote() {
    const MonotonicTime began = lone_->Now();
    (void)lone_->TakeMessages();
    while (lone_->Take<raft::VoteRequest>().empty() && lone_->Now() < began + 5s) lone_->Pass(1ms);
    return lone_->Now() - began;
  }
  /// Node 3 answers its next pre-vote. Whether it is a candidate then.
  bool Stands(bool granted = true) {
    AwaitPreVote();
    const raft::Raft& raft = lone_->replica().raft();
    lone_->Hear(3, raft.term() + (granted ? 1 : 0), raft::VoteReply{true, granted, false, 0s});
    return raft.role() == raft::Role::kCandidate;
  }
  void FollowNode3() {
    lone_->Hear(3, Term(1), raft::AppendRequest());
    lone_->Settle();
  }

  std::unique_ptr<LoneReplica> lone_;
  std::vector<std::shared_ptr<const void>> others_;
};

TEST_F(ReplaySpread, ABusyNodeTakesAShardOnceItHasTime) {
  Start(2, 4);
  for (int round = 0; round < 10; ++round) ASSERT_FALSE(Stands());
  others_.pop_back();
  const MonotonicTime free_at = lone_->Now();
  EXPECT_TRUE(Stands());
  EXPECT_LT(lone_->Now() - free_at, 100ms);
  EXPECT_EQ(lone_->replays.count(), 4) << "before its turn";
}

TEST_F(ReplaySpread, ItYieldsForTwoSecondsFromWhenItCouldWin) {
  Start(2, 4);
  lone_->Pass(10s);
  ASSERT_FALSE(Stands());
  const MonotonicTime began = lone_->Now();
  while (!Stands()) ASSERT_LT(lone_->Now() - began, 2s);
  EXPECT_GE(lone_->Now() - began, 2s);
}

TEST_F(ReplaySpread, NeitherThePreferredNorOneWithAShortReplayYields) {
  Start(1, 4);
  EXPECT_TRUE(Stands());
  Start(2, 4, 1000);
  EXPECT_TRUE(Stands());
}

// The run: 1,024 shards had 200 entries each to replay, and one node won 658 of them.
TEST_F(ReplaySpread, ManyShortReplaysAreLongTogether) {
  Start(2, 4, 200);
  lone_->replays.Expect(65'536 - 200);
  EXPECT_FALSE(lone_->replica().HasLongReplay());
  lone_->replays.Expect(1);
  EXPECT_FALSE(Stands());
  others_.pop_back();
  EXPECT_TRUE(Stands());
}

TEST_F(ReplaySpread, AShortOneCountsOnceTheNodeHasManyAndUntilItsLastEntry) {
  Start(1, 0, 200);
  EXPECT_EQ(lone_->replays.count(), 0);
  lone_->replays.Expect(65'536);  // Of replicas that are loaded later.
  AwaitPreVote();
  EXPECT_EQ(lone_->replays.count(), 1);
  lone_->Win();
  lone_->Acknowledge(2);
  lone_->Settle();
  EXPECT_EQ(lone_->replays.count(), 0);
  EXPECT_FALSE(lone_->replica().HasLongReplay());
}

// The run: a crash under load left one node's logs shorter. Its shards got primaries four at a
// time.
TEST_F(ReplaySpread, NobodyWaitsForAPreferredOneThatIsBehind) {
  Start(2, 4);
  const auto asks = [this](std::uint32_t node, std::uint64_t last) {
    lone_->Hear(node, Term(2), raft::VoteRequest{true, LogIndex(last), Term(1)});
  };
  asks(3, 1999);
  EXPECT_FALSE(Stands());
  asks(1, 2000);
  EXPECT_FALSE(Stands());
  asks(1, 1999);
  EXPECT_TRUE(Stands());
}

TEST_F(ReplaySpread, AFailoverDoesNotWait) {
  Start(2, 4);
  FollowNode3();
  ASSERT_TRUE(lone_->replica().HasLongReplay());
  EXPECT_TRUE(Stands());
}

TEST_F(ReplaySpread, ThePreferredCountsFromItsStartUntilItHasReplayed) {
  Start(1, 0);
  EXPECT_EQ(lone_->replays.count(), 1);
  lone_->Win();
  EXPECT_EQ(lone_->replays.count(), 1);
  lone_->Acknowledge(2);
  lone_->Settle();
  EXPECT_EQ(lone_->replays.count(), 0);
}

// Else two nodes would each wait for shards that only the other can win.
TEST_F(ReplaySpread, WhoWillNotLeadDoesNotCount) {
  Start(1, 0);
  ASSERT_FALSE(Stands(/*granted=*/false));
  EXPECT_EQ(lone_->replays.count(), 0);
  Start(1, 0);
  FollowNode3();
  EXPECT_EQ(lone_->replays.count(), 0);
  Start(1, 0);
  lone_->replica().Stop();
  EXPECT_EQ(lone_->replays.count(), 0);
}

TEST_F(ReplaySpread, ThePreferredAsksALateNodeAtOnce) {
  Start(1, 0);
  lone_->Pass(10s);
  AwaitPreVote();
  lone_->replica().OnNodeConnected(NodeId(2), lone_->Now());
  EXPECT_LT(AwaitPreVote(), 10ms);
}

}  // namespace
}  // namespace ringfort::replica
