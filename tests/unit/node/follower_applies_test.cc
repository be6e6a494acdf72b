// Followers apply behind acknowledgements and log writes [log.apply-later].
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "features/features.h"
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
  void Deliver(ShardId shard, int entries, LogIndex commit, const SharedBytes& data = {}) {
    raft::AppendRequest append;
    append.previous_index = world_.shards().Find(shard)->raft().log().last_index();
    append.previous_term = append.previous_index == LogIndex() ? Term() : Term(3);
    append.commit = commit;
    for (int i = 1; i <= entries; ++i) {
      append.entries.push_back({Term(3), append.previous_index + i, raft::EntryKind::kNoop, data});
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

TEST_F(ManyFollowers, OneThatIsBehindAfterThePoolDoesNotQueueAgain) {
  const ShardId shard = shards_.front();
  const raft::Raft& raft = world_.shards().Find(shard)->raft();
  Deliver(shard, 3, LogIndex(), SharedBytes(std::string(200 << 10, 'x')));  // One for each piece.
  world_.loop().RunTasks();
  Deliver(shard, 0, raft.log().last_index());
  while (raft.applied() == LogIndex()) ASSERT_TRUE(world_.loop().RunTask());
  const LogIndex first_piece = raft.applied();
  world_.loop().others_run = true;  // So the queue waits for the next log write.
  Deliver(shards_.back(), 1, LogIndex());
  world_.loop().RunTasks();
  EXPECT_GT(raft.applied(), first_piece);
}

TEST_F(ManyFollowers, OneThatIsAskedMeanwhileAnswersWithWhatItHadQueued) {
  world_.level = features::kBoundedReads;
  Commit();
  replica::Replica* const follower = world_.shards().Find(shards_.front());
  proto::Request get;
  get.mutable_get()->add_keys()->set_shard_key("a");
  get.mutable_get()->set_consistency(proto::Get::BOUNDED);
  get.mutable_get()->set_max_age_ms(100);
  std::optional<LogIndex> answered_at;
  follower->Submit({get, [&](const proto::Response& response) {
                      if (response.has_got()) answered_at = follower->raft().applied();
                    }});
  const proto::ReadIndexRequest asked = world_.transport()
                                            .Take(proto::PeerMessage::kReadIndexRequest)
                                            .at(0)
                                            .message.read_index_request();
  proto::ReadIndexReply reply;
  reply.set_term(asked.term());
  reply.set_number(asked.number());
  reply.set_index(kFirstEntries);
  follower->OnReadIndexReply(NodeId(2), reply);
  world_.loop().RunTasks();
  EXPECT_EQ(answered_at, LogIndex(kFirstEntries));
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

/// Of node 2, with the replica's next entry.
raft::AppendRequest NextAppend(LoneLoop* world, std::size_t bytes) {
  raft::AppendRequest append;
  append.previous_index = world->raft().log().last_index();
  append.previous_term = Term(3);
  append.primary_last = append.previous_index + 1;
  append.entries = {{Term(3), append.primary_last, raft::EntryKind::kCommand,
                     SharedBytes(std::string(bytes, 'v'))}};
  return append;
}

bool Takes(LoneLoop* world, std::size_t bytes) {
  const raft::AppendRequest append = NextAppend(world, bytes);
  world->Hear(2, Term(3), append);
  return world->raft().log().last_index() == append.primary_last;
}

// [log.follower-window]. The run: the log stalls, and each of 1,024 shards gets a put of 1 MB.
TEST(FollowersOfASlowLog, TakeNoLargeAppendsBeyondTheirBound) {
  LoneLoop world(3, {.unstored_bytes_max = 250'000});
  world.Follow(2, Term(3));
  const auto takes = [&world](std::size_t bytes) { return Takes(&world, bytes); };
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(takes(100'000)) << "what is stored does not count";
  world.StallDisk();
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(takes(100'000)) << i;
  EXPECT_TRUE(takes(10'000));
  EXPECT_FALSE(takes(100'000));
  EXPECT_FALSE(takes(0)) << "each answer would have the large one sent again";
}

class TwoLoops : public testing::Test {
 protected:
  TwoLoops() {
    first_.Follow(2, Term(3));
    second_.Follow(2, Term(3));
  }

  /// Runs no task.
  static void DeliverSoon(LoneLoop* world, const raft::AppendRequest& append) {
    const raft::Message message{LoneLoop::MemberOn(2), LoneLoop::MemberOn(1), Term(3), append};
    world->shards().DeliverSoon(Peer(2), {{LoneLoop::kShard, message}});
  }

  LoneLoop first_{3, {.unstored_bytes_max = 250'000}, std::make_shared<ShardLoop::Totals>(2)};
  LoneLoop second_{3, {.unstored_bytes_max = 250'000}, first_.totals};
};

// [log.follower-window]
TEST_F(TwoLoops, ShareOneBoundForTheLog) {
  first_.StallDisk();
  second_.StallDisk();
  for (LoneLoop* world : {&first_, &second_, &first_}) EXPECT_TRUE(Takes(world, 100'000));
  EXPECT_FALSE(Takes(&second_, 100'000));
}

// [log.follower-window]. The run: a loop hangs, and each of its shards gets a put of 1 MB.
TEST_F(TwoLoops, OneThatHangsKeepsLittleAndTakesNothingFromTheOther) {
  for (int i = 0; i < 100; ++i) DeliverSoon(&first_, NextAppend(&first_, 100'000));
  EXPECT_LT(first_.totals->undelivered_bytes, 350'000U);
  const auto takes = [](LoneLoop* world) {
    const raft::AppendRequest append = NextAppend(world, 100'000);
    DeliverSoon(world, append);
    world->loop().RunTasks();
    return world->raft().log().last_index() == append.primary_last;
  };
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(takes(&second_)) << i;
  for (int i = 0; i < 3; ++i) DeliverSoon(&second_, NextAppend(&second_, 100'000));
  EXPECT_EQ(second_.shards().batching().dropped_messages, 1U) << "two have filled its share";
  second_.loop().RunTasks();
  first_.loop().RunTasks();
  EXPECT_EQ(first_.totals->undelivered_bytes, 0U);
  EXPECT_TRUE(takes(&first_));
}

}  // namespace
}  // namespace ringfort::node
