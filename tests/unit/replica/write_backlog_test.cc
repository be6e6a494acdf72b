// Which writes a loop sheds [node.shedding].
#include "replica/write_backlog.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

namespace ringfort::replica {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

class WriteBacklogTest : public testing::Test {
 protected:
  static constexpr std::size_t kLong = 4 * WriteBacklog::kBytesMin;

  void Apply(int writes, std::size_t backlog_bytes, Duration took, bool was_late) {
    for (int i = 0; i < writes; ++i)
      backlog_.OnApplied({1000, backlog_bytes, took, was_late}, now_, &shard_);
  }
  [[nodiscard]] bool Sheds(Duration timeout) const {
    return backlog_.Sheds(shard_, now_ + timeout, now_);
  }
  void Overload() {
    backlog_.Enter(kLong, now_, &shard_);
    Apply(100, kLong, 400ms, true);
    ASSERT_TRUE(Sheds(300ms));
  }

  WriteBacklog backlog_;
  WriteBacklog::Shard shard_;
  MonotonicTime now_{1h};
};

// The run: 20 clients put 1 MB on many shards. No shard had a queue, and each write was late.
TEST_F(WriteBacklogTest, MostOfWhatIsAppliedIsInTimeThoughTwiceTooMuchComes) {
  constexpr std::size_t kBytes = 1'000'000;
  std::deque<std::pair<MonotonicTime, std::size_t>> queue;
  int in_time = 0;
  for (int i = 0; i < 6000; ++i, now_ += 10ms) {
    if (i % 2 == 0 && !queue.empty()) {
      const Duration took = now_ - queue.front().first;
      backlog_.Leave(kBytes, &shard_);
      backlog_.OnApplied({kBytes, queue.front().second, took, took > 300ms}, now_, &shard_);
      queue.pop_front();
      if (took <= 300ms) ++in_time;
    }
    if (!Sheds(300ms)) queue.emplace_back(now_, backlog_.Enter(kBytes, now_, &shard_));
  }
  EXPECT_GT(in_time, 2400) << "of 3,000";
}

// The same run on nodes with 8 loops: none had a long backlog of its own.
TEST_F(WriteBacklogTest, CountsTheWritesOfAllLoops) {
  const auto total = std::make_shared<WriteBacklog::Total>();
  WriteBacklog own(total);
  WriteBacklog other(total);
  WriteBacklog::Shard others_shard;
  other.Enter(kLong, now_, &others_shard);
  const std::size_t backlog_bytes = own.Enter(1000, now_, &shard_);
  EXPECT_EQ(backlog_bytes, kLong + 1000);
  own.OnApplied({1000, backlog_bytes, 400ms, true}, now_, &shard_);
  EXPECT_TRUE(own.Sheds(shard_, now_ + 300ms, now_));
  EXPECT_FALSE(other.Sheds(others_shard, now_ + 300ms, now_)) << "none of its writes was late";
  other.Leave(kLong, &others_shard);
  EXPECT_EQ(own.bytes(), 1000U);
  EXPECT_FALSE(own.Sheds(shard_, now_ + 300ms, now_));
}

TEST_F(WriteBacklogTest, AWriteWithEnoughTimeIsTaken) {
  Overload();
  EXPECT_TRUE(Sheds(790ms));
  EXPECT_FALSE(Sheds(810ms));
  EXPECT_FALSE(backlog_.Sheds(shard_, kForever, now_));
}

// An import makes the queue. To refuse the few with little time would not shorten it.
TEST_F(WriteBacklogTest, AFewLateWritesShedNone) {
  backlog_.Enter(kLong, now_, &shard_);
  Apply(95, kLong, 200ms, false);
  Apply(5, kLong, 200ms, true);
  EXPECT_FALSE(Sheds(300ms));
}

TEST_F(WriteBacklogTest, WritesThatAreLateWithoutAQueueShedNone) {
  Apply(100, WriteBacklog::kBytesMin - 1, 400ms, true);
  backlog_.Enter(kLong, now_, &shard_);
  EXPECT_FALSE(Sheds(300ms));
}

TEST_F(WriteBacklogTest, AShortBacklogTakesAll) {
  Overload();
  backlog_.Leave(kLong - WriteBacklog::kBytesMin + 1, &shard_);
  EXPECT_FALSE(Sheds(1ms));
}

TEST_F(WriteBacklogTest, AShardWithQuickFollowersIsExempt) {
  Overload();
  Apply(1, kLong, 5ms, false);
  EXPECT_FALSE(Sheds(300ms));
  EXPECT_TRUE(backlog_.Sheds({}, now_ + 300ms, now_));
  Apply(1, kLong, 200ms, false);
  EXPECT_TRUE(Sheds(300ms));
}

TEST_F(WriteBacklogTest, AShardWithoutABacklogMayProbe) {
  backlog_.Enter(1, now_ - 1s, &shard_);
  Overload();
  WriteBacklog::Shard other;
  EXPECT_FALSE(backlog_.Sheds(other, now_ + 300ms, now_));
  backlog_.Enter(10'000, now_, &other);
  EXPECT_TRUE(backlog_.Sheds({}, now_ + 300ms, now_ + 9ms));
  EXPECT_FALSE(backlog_.Sheds({}, now_ + 300ms, now_ + 10ms));
}

TEST_F(WriteBacklogTest, ABacklogThatStandsStillShedsNotForLong) {
  Overload();
  now_ += 1100ms;
  EXPECT_FALSE(Sheds(300ms));
}

TEST_F(WriteBacklogTest, ALargeWriteAfterTheOverloadShedsNone) {
  Overload();
  now_ += 4s;
  Apply(100, 1000, 1ms, false);
  EXPECT_FALSE(Sheds(300ms));
}

TEST_F(WriteBacklogTest, SheddingEndsWhereNothingIsLate) {
  Overload();
  now_ += 5s;
  Apply(100, kLong, 200ms, false);
  EXPECT_FALSE(Sheds(300ms));
}

}  // namespace
}  // namespace ringfort::replica
