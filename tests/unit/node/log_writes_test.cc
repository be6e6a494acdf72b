// Where many write, entries wait a moment for others. They are never overtaken (decision 0033).
#include <gtest/gtest.h>

#include "tests/unit/node/lone_loop.h"

namespace ringfort::node {
namespace {

class BusyFollower : public testing::Test {
 protected:
  /// Many entries have come at once, and one more waits.
  BusyFollower() {
    world_.Follow(2, Term(3));
    world_.loop().others_run = true;
    HearEntries(8);
    writes_before_ = world_.shards().batching().log_writes;
    world_.Sent(proto::RaftMessage::kAppendReply);
    HearEntries(1);
  }
  void HearEntries(int count) {
    raft::AppendRequest append;
    append.previous_index = world_.raft().log().last_index();
    append.previous_term = Term(3);
    for (int i = 1; i <= count; ++i) {
      append.entries.push_back({Term(3), append.previous_index + i, raft::EntryKind::kNoop, {}});
    }
    world_.Hear(2, Term(3), append);
  }
  std::uint64_t writes() { return world_.shards().batching().log_writes - writes_before_; }

  LoneLoop world_;
  std::uint64_t writes_before_ = 0;
};

// [log.synced-first]
TEST_F(BusyFollower, WritesEntriesTogetherAndAcknowledgesNoneBefore) {
  HearEntries(1);
  EXPECT_EQ(world_.Sent(proto::RaftMessage::kAppendReply), 0);
  world_.loop().Pass(std::chrono::milliseconds(2));
  EXPECT_EQ(writes(), 1U);
  EXPECT_EQ(world_.Sent(proto::RaftMessage::kAppendReply), 2);
}

TEST_F(BusyFollower, WaitsForNoMoreEntriesThanItHasWrittenAtOnce) {
  HearEntries(6);
  EXPECT_EQ(world_.loop().waits_ended, 0);
  HearEntries(1);
  EXPECT_EQ(world_.loop().waits_ended, 1);
}

TEST_F(BusyFollower, WritesANewTermAtOnce) {
  EXPECT_EQ(writes(), 0U);
  world_.Hear(3, Term(4), raft::AppendRequest());
  EXPECT_EQ(writes(), 1U);
}

// Who removes a replica writes its end into the log next. No entry may come behind that.
TEST_F(BusyFollower, WritesWhatWaitsWhenItIsRemoved) {
  EXPECT_EQ(writes(), 0U);
  world_.shards().Remove(LoneLoop::kShard);
  EXPECT_EQ(writes(), 1U);
  world_.loop().RunTasks();
}

}  // namespace
}  // namespace ringfort::node
