// The log's budget: what is flushed, when, and what it does when the disk fails.
#include "node/log_compactor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>

#include "tests/unit/node/fake_outside.h"
#include "tests/unit/node/lone_loop.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using testing::ElementsAre;
using testing::SizeIs;

/// Only counts its flushes.
class CountedData final : public storage::ShardData {
 public:
  Result<bool> Read(std::string_view /*key*/, storage::ReadDepth /*depth*/,
                    const TakeValue& /*take*/) const override {
    return false;
  }
  Result<storage::RangePage> Range(const storage::RangeQuery& /*query*/,
                                   storage::ReadDepth /*depth*/) const override {
    return storage::RangePage();
  }
  std::unique_ptr<storage::Cursor> OpenCursor() override { return nullptr; }
  Status Apply(const std::vector<storage::Mutation>& /*mutations*/, storage::Applied /*applied*/,
               bool /*may_wait*/) override {
    return Status::Ok();
  }
  void Attach(storage::MemoryState* /*state*/) override {}
  void Detach(storage::MemoryState* /*state*/) override {}
  storage::Applied applied() const override { return {}; }
  Result<storage::Applied> flushed_applied() const override {
    ++asked;
    return flushed;
  }
  Status Flush() override {
    ADD_FAILURE() << "it would wait for as long as the disk is full";
    return {};
  }
  Status FlushUnlessFull() override {
    ++flushes;
    on_flush();
    return flush_result;
  }
  std::uint64_t size_bytes() const override { return 0; }

  storage::Applied flushed;
  int flushes = 0;
  mutable int asked = 0;
  Status flush_result;
  std::function<void()> on_flush = [] {};
};

class LogCompactorTest : public testing::Test {
 protected:
  void Start(std::uint32_t shards, LogCompactor::Shards kept = {}) {
    for (std::uint32_t i = 0; i < shards; ++i) {
      data_.push_back(std::make_shared<CountedData>());
      kept.push_back({ShardId(i), data_.back(), &shard_loop_});
    }
    compactor_.Start([kept](const auto& then) { then(kept); }, [this] { return work_; },
                     [this](ShardId shard) { stuck_.push_back(shard); });
  }
  std::vector<int> Flushes() const {
    std::vector<int> flushes;
    for (const auto& data : data_) flushes.push_back(data->flushes);
    return flushes;
  }

  /// Has a real replica, whose store outlives the compactor.
  LoneLoop other_;
  HandLoop loop_;
  NotingTransport transport_;
  ScriptedLog log_;
  ShardLoop shard_loop_{
      ShardLoopOptions(),
      {NodeId(1), &loop_, {}, &transport_, &log_, {}, {}, {}, {}, {}, {}, {}, {}, {}, {}, {}}};
  std::vector<Status> fatal_;
  std::vector<std::string> said_;
  std::vector<ShardId> stuck_;
  std::uint64_t work_ = 0;
  LogCompactor compactor_{LogCompactorOptions{1s, 1000},
                          &loop_,
                          &loop_,
                          &log_,
                          [this](const Status& status) { fatal_.push_back(status); },
                          [this](const std::string& line) { said_.push_back(line); }};
  std::vector<std::shared_ptr<CountedData>> data_;
};

TEST_F(LogCompactorTest, ASmallLogIsLeftAlone) {
  log_.usage_now = {250, {ShardId(0)}};
  Start(1);
  loop_.Pass(5s);
  EXPECT_EQ(data_[0]->asked, 0);
}

TEST_F(LogCompactorTest, ALongerLogIsCutWithoutFlushing) {
  log_.usage_now = {251, {ShardId(0)}};
  Start(1);
  loop_.Pass(2500ms);
  EXPECT_EQ(data_[0]->asked, 3) << "at once, and at each interval";
  EXPECT_THAT(Flushes(), ElementsAre(0));
}

TEST_F(LogCompactorTest, ManyCutsWakeTheirLoopSeldom) {
  LogCompactor::Shards kept;
  for (std::uint32_t i = 0; i < 130; ++i) {
    kept.push_back({ShardId(i), std::make_shared<CountedData>(), &other_.shards()});
  }
  log_.usage_now = {251, {ShardId(0)}};
  other_.loop().RunTasks();
  Start(1, kept);  // That one is of another loop.
  loop_.RunTasks();
  int tasks = 0;
  while (other_.loop().RunTask()) ++tasks;
  EXPECT_EQ(tasks, 3);
}

// [log.trim]. Here the segment stays all the same, as when the entries change meanwhile.
TEST_F(LogCompactorTest, AFewEntriesInTheOldestSegmentAreWrittenAgainOnceARound) {
  log_.usage_now = {
      .bytes = 500, .oldest = {ShardId(0)}, .oldest_segment_bytes = 160, .holders_bytes = 9};
  Start(1);
  loop_.Pass(1500ms);
  EXPECT_THAT(log_.rewritten, SizeIs(2));
  EXPECT_THAT(Flushes(), ElementsAre(0));
  log_.usage_now.lacks_room = true;
  loop_.Pass(5s);
  EXPECT_THAT(log_.rewritten, SizeIs(2)) << "a write might end the node";
}

// [log.replay]. The run: a crash at full load leaves a full log. The node wrote the entries of its
// oldest segments again, while clients waited for their replay.
class FullLogAtAStart : public LogCompactorTest {
 protected:
  void SetUp() override {
    log_.usage_now = {1001, {ShardId(1)}};
    Start(1, {{ShardId(1), replayed_, &shard_loop_, /*replays=*/true}});
    loop_.Pass(5s);
    EXPECT_EQ(replayed_->flushes, 0);
    EXPECT_THAT(log_.rewritten, SizeIs(0));
  }
  std::shared_ptr<CountedData> replayed_ = std::make_shared<CountedData>();
};

TEST_F(FullLogAtAStart, WaitsForAReplayButNotForEver) {
  loop_.Pass(5500ms);
  EXPECT_FALSE(log_.rewritten.empty());
}

TEST_F(FullLogAtAStart, WaitsNoLongerOnceItHasGrown) {
  log_.usage_now.bytes += 251;
  loop_.Pass(500ms);
  EXPECT_EQ(replayed_->flushes, 1);
}

TEST_F(FullLogAtAStart, WaitsNoLongerWithoutRoom) {
  log_.usage_now.lacks_room = true;
  loop_.Pass(500ms);
  EXPECT_EQ(replayed_->flushes, 1);
}

TEST_F(FullLogAtAStart, WaitsOnlyForWhoKeepsItsOldestSegment) {
  log_.usage_now.oldest = {ShardId(0)};
  loop_.Pass(500ms);
  EXPECT_THAT(Flushes(), ElementsAre(1));
}

TEST_F(LogCompactorTest, ManyEntriesOrShardsWaitUntilTheLogIsFull) {
  log_.usage_now = {
      .bytes = 500, .oldest = {ShardId(0)}, .oldest_segment_bytes = 160, .holders_bytes = 10};
  Start(129);
  loop_.Pass(1500ms);
  log_.usage_now.holders_bytes = 9;
  for (std::uint32_t i = 1; i < 129; ++i) log_.usage_now.oldest.emplace_back(i);
  loop_.Pass(5s);
  EXPECT_THAT(log_.rewritten, SizeIs(0));
}

// The run: three idle nodes with data in 1,024 shards took three times the processor time of empty
// ones, to read the same marks each second.
TEST_F(LogCompactorTest, TheLogOfAnIdleNodeIsCutMoreAndMoreSeldom) {
  log_.usage_now = {501, {ShardId(0)}};
  Start(1);
  loop_.Pass(64500ms);
  EXPECT_EQ(data_[0]->asked, 8) << "at once, and after 1, 2, 4, 8, 16, 32 and 64 s";
  loop_.Pass(640s);
  EXPECT_EQ(data_[0]->asked, 18) << "every 64 s";
  log_.usage_now.bytes = 502;
  loop_.Pass(3s);
  EXPECT_EQ(data_[0]->asked, 21) << "at each interval again";
  loop_.Pass(640s);
  data_[0]->asked = 0;
  ++work_;  // A follower catches up, say. The log's size counts whole segments.
  loop_.Pass(3s);
  EXPECT_EQ(data_[0]->asked, 3);
}

TEST_F(LogCompactorTest, AFullLogThatStaysAsItIsGetsEveryRound) {
  log_.usage_now = {1001, {}};
  Start(1);
  loop_.Pass(9950ms);
  EXPECT_EQ(data_[0]->asked, 100);
}

// The run: a damaged replica waited for its repair, and got a table a second that nobody merged.
TEST_F(LogCompactorTest, WhoKeepsWhatIsFlushedIsNotFlushedAgain) {
  log_.usage_now = {1001, {ShardId(0), ShardId(1)}};
  Start(2);
  data_[1]->flushed = {LogIndex(7), Term(1)};
  loop_.Pass(4950ms);
  EXPECT_THAT(Flushes(), ElementsAre(5, 1));
}

TEST_F(LogCompactorTest, AFullLogFlushesWhoHoldsTheOldestSegment) {
  log_.usage_now = {1001, {ShardId(1)}};
  Start(3);
  loop_.Pass(0s);
  EXPECT_THAT(Flushes(), ElementsAre(0, 1, 0));
}

// The run: a member is away. One segment came free in each round, and more were written.
TEST_F(LogCompactorTest, AllSegmentsBeyondTheBudgetAreCutUnlessTheOldestIsStuck) {
  other_.Follow(2, Term(1));  // It does not hear that all members have the entry.
  other_.loop().Pass(100ms);
  ASSERT_TRUE(other_.replica().data()->Flush().ok());
  const auto base_after = [&](Duration time) {
    loop_.Pass(time);
    other_.loop().RunTasks();
    return other_.raft().log().base().index;
  };
  log_.usage_now = {1500, {ShardId(0)}};
  Start(2, {{LoneLoop::kShard, other_.replica().data(), &other_.shards()}});
  EXPECT_EQ(base_after(1s), LogIndex(0)) << "within the budget";
  log_.holders_beyond = {LoneLoop::kShard};
  EXPECT_EQ(base_after(1s), LogIndex(0)) << "a cut would free nothing";
  log_.usage_now.oldest = {ShardId(7)};
  EXPECT_EQ(base_after(1s), LogIndex(0)) << "nor behind a void copy";
  log_.usage_now.oldest = {ShardId(1)};
  EXPECT_EQ(base_after(200ms), LogIndex(1));
}

TEST_F(LogCompactorTest, ARoundFlushesAFewShardsOnly) {
  log_.usage_now.bytes = 1001;
  for (std::uint32_t i = 0; i < 20; ++i) log_.usage_now.oldest.emplace_back(i);
  Start(20);
  loop_.Pass(0s);
  const std::vector<int> flushes = Flushes();
  EXPECT_EQ(std::count(flushes.begin(), flushes.end(), 1), 8);
  EXPECT_EQ(std::count(flushes.begin(), flushes.end(), 0), 12);
  loop_.Pass(200ms);
  EXPECT_THAT(Flushes(), testing::Each(1)) << "the others in the rounds after it";
}

// At eight a round it took a minute, and the log grew by gigabytes meanwhile.
TEST_F(LogCompactorTest, ThousandsOfShardsTakeNoMoreRounds) {
  log_.usage_now.bytes = 1001;
  for (std::uint32_t i = 0; i < 4096; ++i) log_.usage_now.oldest.emplace_back(i);
  Start(4096);
  loop_.Pass(750ms);
  EXPECT_EQ(std::ranges::count(Flushes(), 0), 0);
}

TEST_F(LogCompactorTest, WhatAFlushDoesNotFreeIsWrittenAgain) {
  log_.usage_now = {1001, {ShardId(1)}};
  Start(2);
  loop_.Pass(0s);
  EXPECT_THAT(log_.rewritten, SizeIs(0));
  loop_.Pass(100ms);
  EXPECT_THAT(log_.rewritten, ElementsAre(ShardId(1)));
  EXPECT_THAT(Flushes(), ElementsAre(0, 1));
  loop_.Pass(800ms);
  EXPECT_THAT(Flushes(), ElementsAre(0, 1));
  loop_.Pass(100ms);
  EXPECT_THAT(Flushes(), ElementsAre(0, 2)) << "another flush a second later";
}

// The run: one copy is quarantined at the start. Its entries keep the oldest segment, so no other
// can go either, and the disk fills up.
TEST_F(LogCompactorTest, WhatNoReplicaHoldsIsWrittenAgainAtOnce) {
  log_.usage_now = {1001, {ShardId(0), ShardId(7)}};
  Start(1);
  loop_.Pass(0s);
  EXPECT_THAT(log_.rewritten, ElementsAre(ShardId(7)));
}

// The run: the fifth counted as stuck, so its uncommitted entries were applied and its log was cut.
TEST_F(LogCompactorTest, ManyVoidCopiesAreStuckOnlyIfTheyCannotBeWrittenAgain) {
  log_.usage_now.bytes = 1001;
  for (std::uint32_t i = 1; i <= 6; ++i) log_.usage_now.oldest.emplace_back(i);
  Start(1);
  loop_.Pass(0s);
  EXPECT_THAT(log_.rewritten, SizeIs(6));
  EXPECT_THAT(stuck_, SizeIs(0));
  log_.rewritten_bytes = 0;
  loop_.Pass(100ms);
  EXPECT_THAT(stuck_, SizeIs(6));
}

TEST_F(LogCompactorTest, ACopyThatKeepsTheLogGrowingIsNamedEachTimeItHasDoubled) {
  log_.usage_now = {2000, {ShardId(7)}};
  Start(1);
  loop_.Pass(1s);
  EXPECT_THAT(said_, SizeIs(0));
  for (const std::size_t bytes : {2001, 3000, 4003}) {
    log_.usage_now.bytes = bytes;
    loop_.Pass(1s);
  }
  EXPECT_THAT(said_, testing::AllOf(SizeIs(2), testing::Each(testing::HasSubstr("shard 7"))));
}

// A log full of what nobody can apply must not be written over and over.
TEST_F(LogCompactorTest, NoMoreThanHalfALogIsWrittenAgainUntilThereIsRoom) {
  log_.usage_now = {1001, {ShardId(0)}};
  log_.rewritten_bytes = 251;
  Start(1);
  loop_.Pass(900ms);
  EXPECT_THAT(log_.rewritten, SizeIs(2));
  log_.usage_now.bytes = 1000;
  loop_.Pass(1s);
  log_.usage_now.bytes = 1001;
  loop_.Pass(1900ms);
  EXPECT_THAT(log_.rewritten, SizeIs(4));
}

// Else one stuck entry keeps a busy log from ever having room again.
TEST_F(LogCompactorTest, OrUntilTheLogHasGrownByItsBudget) {
  log_.usage_now = {1001, {ShardId(0)}};
  log_.rewritten_bytes = 251;
  Start(1);
  loop_.Pass(900ms);
  log_.usage_now.bytes = 2001 + 2 * 251;
  loop_.Pass(5s);
  EXPECT_THAT(log_.rewritten, SizeIs(2));
  ++log_.usage_now.bytes;
  loop_.Pass(5s);
  EXPECT_THAT(log_.rewritten, SizeIs(4));
}

// The run: a busy shard keeps its log for a snapshot. Then one without a quorum is the oldest, and
// the log grew until the disk was full.
TEST_F(LogCompactorTest, WhatWasNotWrittenAfterAllDoesNotCount) {
  log_.usage_now = {1001, {ShardId(0)}};
  log_.rewritten_bytes = 251;
  log_.changes_meanwhile = ShardId(0);
  Start(2);
  loop_.Pass(900ms);
  log_.usage_now.oldest = {ShardId(1)};
  loop_.Pass(900ms);
  EXPECT_THAT(log_.rewritten, testing::Contains(ShardId(1)));
}

TEST_F(LogCompactorTest, AReplicaThatKeepsTheLogGrowingIsNamedToo) {
  log_.usage_now = {2001, {ShardId(1)}};
  Start(2);
  loop_.Pass(1s);
  EXPECT_THAT(said_, ElementsAre(testing::HasSubstr("the replica of shard 1")));
}

TEST_F(LogCompactorTest, AFailedFlushIsFatal) {
  log_.usage_now = {1001, {ShardId(0)}};
  Start(1);
  data_[0]->flush_result = {Code::kIoError, "no disk"};
  loop_.Pass(0s);
  ASSERT_THAT(fatal_, SizeIs(1));
  EXPECT_EQ(fatal_[0].code(), Code::kIoError);
}

// [log.cut-without-room]
TEST_F(LogCompactorTest, AFlushWithoutRoomHoldsUpNoCut) {
  other_.Follow(2, Term(1));
  other_.loop().Pass(100ms);
  ASSERT_TRUE(other_.replica().data()->Flush().ok());
  const auto full = std::make_shared<CountedData>();
  full->flush_result = {Code::kDiskFull, "no room"};
  log_.usage_now = {1001, {ShardId(7), LoneLoop::kShard}};
  Start(0, {{ShardId(7), full, &shard_loop_},
            {LoneLoop::kShard, other_.replica().data(), &other_.shards()}});
  loop_.Pass(0s);
  other_.loop().RunTasks();
  EXPECT_EQ(other_.raft().log().base().index, LogIndex(1));
  log_.usage_now.oldest = {ShardId(7)};
  loop_.Pass(1s);
  EXPECT_EQ(full->flushes, 2);
  EXPECT_THAT(log_.rewritten, SizeIs(0)) << "a write might end the node";
  EXPECT_THAT(fatal_, SizeIs(0));
}

// [log.stop-flushes]
TEST_F(LogCompactorTest, AFlushThatAStopGivesUpIsNotFatal) {
  log_.usage_now = {1001, {ShardId(0)}};
  Start(1);
  data_[0]->flush_result = {Code::kCancelled, "the node is stopping"};
  loop_.Pass(0s);
  EXPECT_THAT(Flushes(), ElementsAre(1));
  EXPECT_THAT(fatal_, SizeIs(0));
}

// The run: SIGTERM waited for up to 512 flushes, one after the other.
TEST_F(LogCompactorTest, AStopEndsTheRound) {
  log_.usage_now = {1001, {ShardId(0), ShardId(1), ShardId(2)}};
  Start(3);
  data_[0]->on_flush = [this] { compactor_.Stop(); };
  loop_.Pass(5s);
  EXPECT_THAT(Flushes(), ElementsAre(1, 0, 0));
}

TEST_F(LogCompactorTest, StoppedLooksNoMore) {
  log_.usage_now = {501, {}};
  Start(1);
  loop_.Pass(0s);
  compactor_.Stop();
  loop_.Pass(5s);
  EXPECT_EQ(data_[0]->asked, 1);
}

}  // namespace
}  // namespace ringfort::node
