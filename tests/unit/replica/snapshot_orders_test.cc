// What a primary does for a follower that lacks what the log was cut of: when it makes a snapshot,
// when it waits with it, and what it keeps of the log meanwhile [snapshot.log-decides].
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "tests/unit/replica/lone_replica.h"

namespace ringfort::replica {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

/// The replica on node 1 leads; node 2 has all that it has, and node 3 nothing.
class SnapshotOrders : public testing::Test {
 protected:
  SnapshotOrders() {
    primary_.hold_exports = true;
    primary_.Lead();
  }

  void Write(int entries) {
    for (int i = 0; i < entries; ++i) primary_.Ask(OpenRequest());
    primary_.Settle();
    primary_.Acknowledge(2);
    primary_.Settle();
  }
  /// The log's room is used up, and all that is applied was flushed.
  void CompactUnderPressure() {
    primary_.replica().CompactLog(raft().applied(), /*pressed=*/true);
    primary_.Settle();
  }
  [[nodiscard]] LogIndex log_begin() { return raft().log().base().index; }
  /// Time passes, and node 2 is heard of.
  void Pass(Duration time) {
    for (const MonotonicTime end = primary_.Now() + time; primary_.Now() < end;) {
      primary_.Pass(std::min<Duration>(end - primary_.Now(), 10ms));
      primary_.Acknowledge(2);
      primary_.Settle();
    }
  }
  /// Until an export is wanted; how long that took.
  Duration PassUntilExport() {
    const MonotonicTime begun = primary_.Now();
    while (primary_.exports() == 0 && primary_.Now() - begun < 1min) Pass(10ms);
    return primary_.Now() - begun;
  }
  /// The export ends, and node 3 is offered it: what it can answer.
  proto::SnapshotMessage Export() {
    primary_.told.clear();
    primary_.RunExport();
    EXPECT_FALSE(primary_.told.empty());
    proto::SnapshotMessage answer = primary_.told.front().second.snapshot();
    EXPECT_TRUE(answer.has_begin());
    answer.set_from(LoneReplica::MemberOn(3).value());
    answer.set_to(LoneReplica::MemberOn(1).value());
    return answer;
  }
  void Answer(const proto::SnapshotMessage& answer) {
    primary_.replica().OnSnapshot({NodeId(3), {}, BootNumber(1)}, answer);
    primary_.Settle();
  }
  void ExportAndRefuse(const std::string& why = "no room") {
    proto::SnapshotMessage answer = Export();
    answer.mutable_ack()->set_refused(why);
    Answer(answer);
  }
  /// Node 3 gets a snapshot, during which others write: where it ends, and where the log does.
  std::pair<LogIndex, LogIndex> InstallUnderLoad(bool raft_hears_first = false) {
    Write(3);
    CompactUnderPressure();
    PassUntilExport();
    const LogIndex base = raft().applied();
    proto::SnapshotMessage answer = Export();
    Write(3);
    if (raft_hears_first) CatchUp(base);
    answer.mutable_ack()->set_installed(true);
    Answer(answer);
    return {base, raft().applied()};
  }
  /// Node 3 has the log up to there.
  void CatchUp(LogIndex match) {
    raft::AppendReply reply;
    reply.accepted = true;
    reply.match = match;
    reply.last_index = match;
    reply.commit = match;
    primary_.Hear(3, raft().term(), reply);
    primary_.Settle();
  }
  const raft::Raft& raft() { return primary_.replica().raft(); }

  LoneReplica primary_;
};

// [node.exhausted-follower]
TEST_F(SnapshotOrders, AnExhaustedFollowerGetsCommandsOnlyOnceItHasRoom) {
  const auto sent_to_it = [this] {
    return raft().progress().at(LoneReplica::MemberOn(3)).next - 1;
  };
  Write(1);
  primary_.Acknowledge(3);
  primary_.rooms[NodeId(3)] = storage::DiskRoom::kExhausted;
  Pass(40ms);
  const LogIndex before = raft().log().last_index();
  Write(3);
  EXPECT_EQ(sent_to_it(), before);
  primary_.rooms[NodeId(3)] = storage::DiskRoom::kFull;
  Pass(40ms);
  EXPECT_EQ(sent_to_it(), raft().log().last_index());
}

// Run: C is exhausted, takes no commands and falls behind; the log is cut. Each order of a snapshot
// read all files of the shard, C refused it, and 150 ms later it was ordered again.
TEST_F(SnapshotOrders, AnExhaustedFollowerCostsNoExport) {
  primary_.rooms[NodeId(3)] = storage::DiskRoom::kExhausted;
  Write(3);
  CompactUnderPressure();
  Pass(20s);
  EXPECT_EQ(primary_.exports(), 0U);
  primary_.rooms[NodeId(3)] = storage::DiskRoom::kFull;
  EXPECT_LE(PassUntilExport(), 200ms) << "to wait was no failure";
  EXPECT_EQ(primary_.exports(), 1U) << "it has room again";
  EXPECT_THAT(primary_.said, testing::ElementsAre(testing::HasSubstr("node 3 is put off")));
}

// [snapshot.put-off]. Run: each of C's shards was read whole every 30 s, and refused.
TEST_F(SnapshotOrders, AFullFollowerCostsThreeExports) {
  primary_.rooms[NodeId(3)] = storage::DiskRoom::kFull;
  Write(3);
  CompactUnderPressure();
  for (int i = 0; i < 3; ++i) {
    ASSERT_LT(PassUntilExport(), 1s);
    ExportAndRefuse();
  }
  Pass(599s);
  EXPECT_EQ(primary_.exports(), 0U);
  ASSERT_LT(PassUntilExport(), 2s) << "the shard may have become small enough";
  ExportAndRefuse();
  Pass(40s);
  EXPECT_EQ(primary_.exports(), 0U);
  primary_.rooms[NodeId(3)] = storage::DiskRoom::kEnough;
  EXPECT_LE(PassUntilExport(), 200ms);
}

// Run: C has the last chunk, and its install waits for room. It answered all the time, so the
// primary kept its log, and with it that of all other shards.
TEST_F(SnapshotOrders, NoLogIsKeptForAFollowerThatIsExhaustedOnTheWay) {
  Write(3);
  CompactUnderPressure();
  PassUntilExport();
  Export();
  Write(3);
  CompactUnderPressure();
  ASSERT_LT(log_begin(), raft().applied());
  primary_.rooms[NodeId(3)] = storage::DiskRoom::kExhausted;
  Pass(100ms);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), raft().applied());
}

TEST_F(SnapshotOrders, EachFailureDoublesThePauseUntilTheFollowerReplicates) {
  Write(3);
  CompactUnderPressure();
  PassUntilExport();
  for (Duration expected = 150ms; expected < 1min; expected *= 2) {
    ExportAndRefuse();
    const Duration pause = PassUntilExport();
    EXPECT_GE(pause, std::min<Duration>(expected, 30s));
    EXPECT_LE(pause, std::min<Duration>(expected, 30s) + 50ms);
  }
  // It gets there after all, and falls behind once more.
  primary_.Acknowledge(3);
  Pass(20ms);
  while (primary_.exports() > 0) primary_.RunExport();  // Nobody waits for it any more.
  Write(3);
  CompactUnderPressure();
  PassUntilExport();
  ExportAndRefuse();
  EXPECT_LE(PassUntilExport(), 200ms);
}

TEST_F(SnapshotOrders, TheOperatorReadsOfTheFirstFailureAndOfTheEnd) {
  Write(3);
  CompactUnderPressure();
  for (int i = 0; i < 3; ++i) {
    PassUntilExport();
    ExportAndRefuse("no\nroom" + std::string(10'000, '!'));
  }
  ASSERT_THAT(primary_.said, testing::ElementsAre(testing::ContainsRegex("node 3 failed.*room")));
  EXPECT_EQ(primary_.said[0].find('\n'), std::string::npos);
  EXPECT_LT(primary_.said[0].size(), 500U);
  const LogIndex base = InstallUnderLoad().first;
  ASSERT_EQ(primary_.said.size(), 2U);
  EXPECT_EQ(primary_.said[1],
            "node 3 has its snapshot, up to index " + std::to_string(base.value()));
}

// Run: C comes back after the cut, and A leads 21 shards of 5 GiB: 21 exports at a time.
TEST_F(SnapshotOrders, WaitsForItsTurnWithoutAnExport) {
  auto first = primary_.snapshot_slots.Take();
  auto second = primary_.snapshot_slots.Take();
  ASSERT_NE(second, nullptr);
  Write(3);
  CompactUnderPressure();
  Pass(5s);
  EXPECT_EQ(primary_.exports(), 0U);
  Write(2);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), raft().applied()) << "nothing is kept for who waits";
  second.reset();
  Pass(40ms);
  EXPECT_EQ(primary_.exports(), 1U);
  EXPECT_EQ(primary_.snapshot_slots.Take(), nullptr);
  ExportAndRefuse();
  EXPECT_NE(primary_.snapshot_slots.Take(), nullptr) << "it is over";
}

// [liveness.unreachable]
TEST_F(SnapshotOrders, NeedsNoTickWhileItWaitsForAnUnreachableNode) {
  std::vector slots = {primary_.snapshot_slots.Take(), primary_.snapshot_slots.Take()};
  Write(3);
  CompactUnderPressure();
  Pass(1s);
  EXPECT_FALSE(primary_.replica().IsQuiesced()) << "a tick looks for a free slot";
  primary_.unreachable = NodeId(3);
  EXPECT_TRUE(primary_.replica().IsQuiesced());
  slots.clear();
  Pass(40ms);
  ASSERT_EQ(primary_.exports(), 1U);
  EXPECT_FALSE(primary_.replica().IsQuiesced()) << "it must give up, and free its slot";
}

// Run: the export reads 20 GiB for 100 s, the log's budget is used up in the first 10, and what the
// snapshot would need after it is cut: it is of no use, and so is the next one, for ever.
TEST_F(SnapshotOrders, TheLogIsKeptFromTheBeginningOfTheExport) {
  Write(3);
  CompactUnderPressure();
  PassUntilExport();
  const LogIndex begun = raft().applied();
  for (int i = 0; i < 5; ++i) {
    Write(3);
    CompactUnderPressure();
    primary_.replica().CompactLog(raft().applied(), /*pressed=*/false);
    EXPECT_EQ(log_begin(), begun);
  }
  primary_.told.clear();
  primary_.RunExport();
  ASSERT_EQ(primary_.told.size(), 1U);
  const LogIndex base(primary_.told[0].second.snapshot().begin().base_index());
  EXPECT_EQ(base, raft().applied());
  // And now from what it holds.
  Write(3);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), base);
}

// Run: a transfer of 4 GiB takes two minutes, in which the node logs more than the log's budget.
// All of that was cut as soon as the follower had installed the snapshot, and before it could fetch
// it: it needed another, and so on.
TEST_F(SnapshotOrders, WhatWasWrittenMeanwhileIsKeptUntilTheFollowerHasIt) {
  const auto [base, end] = InstallUnderLoad();
  ASSERT_LT(base, end);
  Write(3);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), base);
  CatchUp(base + 1);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), base + 1);
  CatchUp(end);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), end) << "as long as it fetched, more was written: enough for another cut";
  CatchUp(raft().applied());
  Write(3);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), raft().applied()) << "it keeps up, or it does not: no more is kept";
}

// [snapshot.catch-up]. Run: both answers come in one read. That of Raft is delivered at once, and
// the one to the sender is posted.
TEST_F(SnapshotOrders, ItIsKeptAlsoWhereRaftHearsOfTheInstallFirst) {
  const LogIndex base = InstallUnderLoad(/*raft_hears_first=*/true).first;
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), base);
}

TEST_F(SnapshotOrders, ItIsKeptForAsLongAsTheFollowerGains) {
  const auto [base, end] = InstallUnderLoad();
  for (LogIndex match = base; match < end; match = match + 1) {
    for (Duration time{0}; time < 3min; time += 5s) {
      CatchUp(match);
      Pass(5s);
    }
    CompactUnderPressure();
    EXPECT_EQ(log_begin(), match);
  }
}

TEST_F(SnapshotOrders, NothingIsKeptForWhoFallsSilentAfterItsSnapshot) {
  const auto [base, end] = InstallUnderLoad();
  Pass(9s);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), base);
  Pass(2s);
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), raft().applied());
}

TEST_F(SnapshotOrders, WhoDoesNotCatchUpHoldsTheLogForMinutesOnly) {
  const auto [base, end] = InstallUnderLoad();
  for (Duration time{0}; time < 5min; time += 5s) {
    CompactUnderPressure();
    EXPECT_EQ(log_begin(), base);
    Pass(5s);
    CatchUp(base);
  }
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), raft().applied());
}

TEST_F(SnapshotOrders, AFailedExportKeepsNothing) {
  Write(3);
  CompactUnderPressure();
  PassUntilExport();
  Write(3);
  ExportAndRefuse();
  CompactUnderPressure();
  EXPECT_EQ(log_begin(), raft().applied());
}

// [liveness.stalled-apply]
TEST_F(SnapshotOrders, AnExportThatHoldsAppliesUpIsGivenUpLate) {
  Write(3);
  CompactUnderPressure();
  PassUntilExport();
  ASSERT_EQ(primary_.exports(), 1U);
  proto::Request applied_in_pool;
  applied_in_pool.mutable_verify_shard();
  primary_.Ask(applied_in_pool);
  primary_.Settle();
  const MonotonicTime begun = primary_.Now();
  while (!raft().transferring_to() && primary_.Now() - begun < 1min) {
    primary_.Acknowledge(2);
    primary_.Pass(10ms);
  }
  EXPECT_EQ((primary_.Now() - begun) / raft::Options().election_timeout, 20);
}

}  // namespace
}  // namespace ringfort::replica
