// Followers apply behind acknowledgements and log writes [log.apply-later].
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <vector>

#include "tests/unit/node/lone_loop.h"

namespace ringfort::node {
namespace {

/// Each has synced its first entries. A slice has time for one of them.
class ManyFollowers : public testing::Test {
 protected:
  static constexpr int kFirstEntries = 4;

  ManyFollowers() {
    for (std::uint32_t shard = 10; shard < 20; ++shard) {
      world_.Add(shards_.emplace_back(shard));
      Deliver(shards_.back(), kFirstEntries, LogIndex());
    }
    world_.loop().RunTasks();
    Replies();
  }

  /// Runs no task.
  void Deliver(ShardId shard, int entries, LogIndex commit) {
    raft::AppendRequest append;
    append.previous_index = world_.shards().Find(shard)->raft().log().last_index();
    append.previous_term = append.previous_index == LogIndex() ? Term() : Term(3);
    append.commit = commit;
    for (int i = 1; i <= entries; ++i) {
      append.entries.push_back({Term(3), append.previous_index + i, raft::EntryKind::kNoop, {}});
    }
    append.primary_last = append.previous_index + entries;
    const raft::Message message{LoneLoop::MemberOn(2), LoneLoop::MemberOn(1), Term(3), append};
    world_.shards().Deliver(Peer(2), {{shard, message}});
  }
  /// One more entry for each, with the news that the first are committed; and the pass for that.
  void Commit() {
    for (const ShardId shard : shards_) Deliver(shard, 1, LogIndex(kFirstEntries));
    world_.loop().RunTask();
  }
  /// How many have applied all that is committed.
  std::ptrdiff_t Applied() {
    return std::ranges::count_if(shards_, [this](ShardId shard) {
      const replica::Replica* const replica = world_.shards().Find(shard);
      return replica != nullptr && replica->raft().applied() == replica->raft().commit();
    });
  }
  int Replies() { return world_.Sent(proto::RaftMessage::kAppendReply); }

  LoneLoop world_{3, {.apply_slice = Duration(0)}};
  std::vector<ShardId> shards_;
};

TEST_F(ManyFollowers, ApplyWhileTheDiskSyncs) {
  world_.loop().others_run = true;
  world_.StallDisk();
  Commit();
  world_.loop().RunTasks();
  EXPECT_EQ(Applied(), 0) << "the log write has not begun";
  world_.loop().Pass(std::chrono::milliseconds(1));
  EXPECT_EQ(Applied(), 10);
  EXPECT_EQ(Replies(), 0);
}

TEST_F(ManyFollowers, LetAcknowledgementsPass) {
  Commit();
  while (Replies() == 0) ASSERT_TRUE(world_.loop().RunTask());
  EXPECT_LE(Applied(), 2);
  world_.loop().RunTasks();
  EXPECT_EQ(Applied(), 10);
}

// Else a loop that is always busy would queue more in a turn than it applies.
TEST_F(ManyFollowers, ThatHaveWaitedLongApplyInOneSlice) {
  Commit();
  world_.loop().Hang(ShardLoopOptions().apply_wait_max);
  while (Applied() == 0) ASSERT_TRUE(world_.loop().RunTask());
  EXPECT_EQ(Applied(), 10);
}

TEST_F(ManyFollowers, OneThatIsRemovedMeanwhileAppliesNothing) {
  Commit();
  const auto removed = world_.shards().Remove(shards_.front());
  world_.loop().RunTasks();
  EXPECT_EQ(removed->raft().applied(), LogIndex());
  EXPECT_EQ(Applied(), 9);
}

TEST_F(ManyFollowers, ThatHaveAppliedTogetherDriftApart) {
  Commit();
  world_.loop().RunTasks();
  std::ptrdiff_t batches = 0;
  for (std::uint64_t ms = 1; ms <= 100; ++ms) {
    world_.loop().Pass(std::chrono::milliseconds(1));
    for (const ShardId shard : shards_) Deliver(shard, 1, LogIndex(kFirstEntries + ms));
    world_.loop().RunTasks();
    EXPECT_LE(Applied(), 1);
    batches += Applied();
  }
  EXPECT_EQ(batches, 50);
}

}  // namespace
}  // namespace ringfort::node
