// A silent shard costs nothing, and still fails over, and is still read by what heartbeats told
// since it fell silent and by nothing else [liveness.quiesce].
#include <gtest/gtest.h>

#include "node/reporter.h"
#include "tests/unit/node/lone_loop.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using RaftKind = proto::RaftMessage::BodyCase;

// [log.trusted-again]. The run: an append that confirmed a suspect follower waited for the end of
// the turn. The news of that node's next process came first, which then got the confirmation.
TEST(ANewLink, CarriesNoAppendThatWasMadeBeforeIt) {
  LoneLoop world;
  world.Lead();
  world.loop().Pass(100ms);
  (void)world.Sent(RaftKind::kAppendRequest);
  world.replica().OnReportedNotFollowing(Peer(2), world.raft().term(), LoneLoop::MemberOn(2),
                                         world.loop().Now(), world.loop().Now());
  ASSERT_TRUE(world.raft().HasReady());
  world.transport().links[NodeId(2)] = env::DialNumber(9);
  world.shards().OnLinked(NodeId(2), env::DialNumber(9));
  world.loop().RunTasks();
  EXPECT_EQ(world.Sent(RaftKind::kAppendRequest), 1) << "only the probe of the new link";
}

/// Node 2 leads in term 3 and beats; the shard is silent.
class QuiescedFollower : public testing::Test {
 protected:
  void Quiesce() {
    world_.Follow(2, Term(3));
    world_.Beat(2, list_, 2s);
    ASSERT_TRUE(world_.is_quiesced());
    EXPECT_EQ(world_.Sent(RaftKind::kVoteRequest), 0);
  }

  LoneLoop world_;
  const LedShardsPtr list_ = LoneLoop::List(Term(3));
};

TEST_F(QuiescedFollower, StaysSilentForAsLongAsItsPrimaryIsHeardOf) {
  Quiesce();
  world_.Beat(2, list_, 60s);
  EXPECT_TRUE(world_.is_quiesced());
  EXPECT_EQ(world_.Sent(RaftKind::kVoteRequest), 0);
  EXPECT_TRUE(world_.raft().HasLivePrimary(world_.loop().Now()));
}

// The run: the primary's node is cut off. Its silence wakes the shard before the shard's own timer
// is due; fallen silent again at once, it elects nobody for ever.
TEST_F(QuiescedFollower, ThePeersSilenceEndsInAnElection) {
  Quiesce();
  world_.loop().Pass(1200ms);
  EXPECT_GT(world_.Sent(RaftKind::kVoteRequest), 0);
}

// Wherever between two idle ticks the last heartbeat came.
TEST_F(QuiescedFollower, IsWokenAtTheMomentWhenThePeerIsOverdue) {
  Quiesce();
  for (int i = 0; i < 5; ++i) {
    world_.loop().Pass(17ms);
    world_.Beat(2, list_, 1s);  // The last one came 50 ms before its end.
    world_.loop().Pass(ShardLoopOptions().peer_unheard_max - 50ms);
    EXPECT_TRUE(world_.is_quiesced());
    world_.loop().Pass(1ms);
    EXPECT_FALSE(world_.is_quiesced());
  }
}

// The run: the node was removed from the shard while it was cut off, and then got one append that
// was still on its way. Its primary's node beats for other shards; silent, this replica would never
// ask whether it is a member at all.
TEST_F(QuiescedFollower, WhoIsNotListedIsNotSilent) {
  world_.Follow(2, Term(3));
  world_.Beat(2, LoneLoop::Nothing(), 300ms);
  EXPECT_TRUE(world_.raft().HasLivePrimary(world_.loop().Now()));
  EXPECT_FALSE(world_.is_quiesced());
}

// The run: a silent primary is heard once more, and the shard quiesces. The loop hangs before its
// next look at the peers. That look found the primary as overdue as the one before, and woke
// nobody.
TEST_F(QuiescedFollower, ASilenceThatEndedAndBeganBetweenTwoLooksEndsInAnElection) {
  Quiesce();
  world_.loop().Pass(ShardLoopOptions().peer_unheard_max);
  ASSERT_FALSE(world_.is_quiesced());
  const MonotonicTime look = NextMultiple(world_.loop().Now(), ShardLoopOptions().watch_interval);
  world_.Follow(2, Term(3));
  world_.Beat(2, list_, 50ms);
  ASSERT_TRUE(world_.is_quiesced());
  ASSERT_LT(world_.loop().Now(), look);
  world_.Sent(RaftKind::kVoteRequest);
  world_.loop().Hang(1s);
  world_.loop().Pass(2s);
  EXPECT_GT(world_.Sent(RaftKind::kVoteRequest), 0);
}

TEST_F(QuiescedFollower, AnotherPeersSilenceDoesNot) {
  Quiesce();
  world_.shards().OnHeartbeat(NodeId(3), world_.loop().Now(), LoneLoop::Nothing(),
                              LoneLoop::Nothing());
  world_.Beat(2, list_, 5s);
  EXPECT_EQ(world_.Sent(RaftKind::kVoteRequest), 0);
  EXPECT_TRUE(world_.is_quiesced()) << "its primary is heard of";
}

TEST_F(QuiescedFollower, ItsNodeGoneEndsInAnElectionAtOnce) {
  Quiesce();
  world_.shards().OnNodeDown(NodeId(2));
  world_.loop().Pass(60ms);
  EXPECT_GT(world_.Sent(RaftKind::kVoteRequest), 0);
}

// The run of [liveness.unlisted]: the primary stepped down, or runs anew, and its node's heartbeats
// go on.
TEST_F(QuiescedFollower, UnlistingEndsInAnElectionAtOnce) {
  Quiesce();
  world_.shards().OnUnlisted(NodeId(2), *list_);
  world_.Beat(2, LoneLoop::Nothing(), 100ms);
  EXPECT_GT(world_.Sent(RaftKind::kVoteRequest), 0);
}

/// The primary's loop hung, and pre-votes failed and paused for longer each time. Now it goes on.
class PrimaryWasBackForAMoment : public QuiescedFollower {
 protected:
  void SetUp() override {
    Quiesce();
    world_.shards().OnUnlisted(NodeId(2), *list_);
    world_.Beat(2, LoneLoop::Nothing(), 3s);
    world_.Sent(RaftKind::kVoteRequest);
    while (world_.Sent(RaftKind::kVoteRequest) == 0) world_.Beat(2, LoneLoop::Nothing(), 50ms);
    world_.loop().Pass(40ms);
    world_.shards().OnHeartbeat(NodeId(2), world_.loop().Now(), list_, LoneLoop::Nothing());
  }
};

TEST_F(PrimaryWasBackForAMoment, IsReplacedAtOnceWhenItIsKilled) {
  world_.shards().OnNodeDown(NodeId(2));
  world_.loop().Pass(60ms);
  EXPECT_GT(world_.Sent(RaftKind::kVoteRequest), 0);
}

TEST_F(PrimaryWasBackForAMoment, IsReplacedAtOnceWhenItHangsAgain) {
  world_.shards().OnUnlisted(NodeId(2), *list_);
  world_.loop().Pass(60ms);
  EXPECT_GT(world_.Sent(RaftKind::kVoteRequest), 0);
}

TEST_F(QuiescedFollower, UnlistingAnotherTermOrByAnotherNodeDoesNothing) {
  Quiesce();
  world_.shards().OnUnlisted(NodeId(2), *LoneLoop::List(Term(2)));
  world_.shards().OnUnlisted(NodeId(3), *list_);
  world_.Beat(2, list_, 2s);
  EXPECT_EQ(world_.Sent(RaftKind::kVoteRequest), 0);
}

// A wake that is due later than the next tick: silent, the replica would get no tick. (Who is far
// down the list of voters waits so long before it follows up an unlisting.)
TEST_F(QuiescedFollower, AWakeBeyondTheNextTickIsNotForgotten) {
  Quiesce();
  world_.shards().WakeAt(&world_.replica(), world_.loop().Now() + 35ms, world_.loop().Now());
  EXPECT_FALSE(world_.is_quiesced());
}

// It knows what the primary's node listed, and forgets it when that node unlists or is gone: an
// older word must not make a live primary of it again.
TEST_F(QuiescedFollower, AWordFromBeforeThePrimaryWentIsNoSignOfLife) {
  Quiesce();
  world_.shards().OnHeartbeat(NodeId(2), world_.loop().Now(), list_, LoneLoop::Nothing());
  world_.shards().OnNodeDown(NodeId(2));
  EXPECT_FALSE(world_.raft().HasLivePrimary(world_.loop().Now()));
}

/// This replica leads, the others have everything; the shard is silent.
class QuiescedPrimary : public testing::Test {
 protected:
  void SetUp() override {
    world_.Lead();
    list_ = LoneLoop::List(world_.raft().term());
    Acks(2s, {2, 3});
    ASSERT_TRUE(world_.is_quiesced());
  }
  /// These nodes acknowledge a heartbeat every 50 ms.
  void Acks(Duration time, const std::vector<std::uint32_t>& nodes) {
    for (const MonotonicTime end = world_.loop().Now() + time; world_.loop().Now() < end;) {
      for (const std::uint32_t node : nodes) world_.Ack(node, world_.loop().Now(), list_);
      world_.loop().Pass(50ms);
    }
  }

  LoneLoop world_;
  LedShardsPtr list_;
};

TEST_F(QuiescedPrimary, StaysAPrimaryAndSilent) {
  Acks(60s, {2, 3});
  EXPECT_TRUE(world_.is_quiesced());
  EXPECT_EQ(world_.raft().role(), raft::Role::kPrimary);
}

// [liveness.stalled-apply]
TEST_F(QuiescedPrimary, HandsOverWhenAppliesOfOtherShardsStandStill) {
  world_.totals->applies_posted = 10;
  for (int i = 0; i < 3; ++i) {
    ++world_.totals->applies_done;
    Acks(1s, {2, 3});
    EXPECT_EQ(world_.Sent(RaftKind::kTimeoutNow), 0);
  }
  Acks(500ms, {2, 3});
  EXPECT_GT(world_.Sent(RaftKind::kTimeoutNow), 0);
}

TEST_F(QuiescedFollower, TellsWhenAppliesOfOtherShardsStandStillAndGoOn) {
  Quiesce();
  world_.Sent(RaftKind::kAppendReply);
  world_.totals->applies_posted = 1;  // That alone says nothing of the store.
  for (const bool stands_still : {true, false}) {
    ++(stands_still ? world_.totals->applies_posted : world_.totals->applies_done);
    world_.Beat(2, list_, 1s);
    EXPECT_EQ(world_.raft().applies_slowly(), stands_still);
    EXPECT_EQ(world_.Sent(RaftKind::kAppendReply), 1);
  }
  EXPECT_TRUE(world_.is_quiesced());
}

TEST_F(QuiescedPrimary, OnAFullDiskWaitsForASuccessorWithoutABacklog) {
  world_.own_room = storage::DiskRoom::kFull;
  const auto hands_over = [this](const std::set<std::uint32_t>& with_backlog) {
    for (int i = 0; i < 20; ++i) {
      world_.Acknowledge(with_backlog);
      Acks(50ms, {2, 3});
    }
    return world_.Sent(RaftKind::kTimeoutNow) > 0;
  };
  EXPECT_FALSE(hands_over({2, 3}));
  EXPECT_TRUE(hands_over({2}));
}

// [node.disk-reserve]. All disks fill up together. The first to be exhausted kept its shards, and
// refused the deletes that would have made room.
TEST_F(QuiescedPrimary, OnAnExhaustedDiskHandsOverToOneThatIsOnlyFull) {
  world_.own_room = storage::DiskRoom::kFull;
  world_.others_room = {{NodeId(2), world_.own_room}, {NodeId(3), world_.own_room}};
  Acks(2s, {2, 3});
  EXPECT_EQ(world_.Sent(RaftKind::kTimeoutNow), 0);
  world_.own_room = storage::DiskRoom::kExhausted;
  Acks(1s, {2, 3});
  EXPECT_GT(world_.Sent(RaftKind::kTimeoutNow), 0);
}

TEST_F(QuiescedPrimary, OnAnExhaustedDiskPrefersASuccessorWithRoom) {
  world_.others_room[NodeId(2)] = storage::DiskRoom::kFull;
  world_.own_room = storage::DiskRoom::kExhausted;
  Acks(200ms, {2, 3});
  EXPECT_EQ(world_.raft().transferring_to(), LoneLoop::MemberOn(3));
}

TEST_F(QuiescedPrimary, OnAFullDiskPassesOverASuccessorThatIsFrozen) {
  Acks(2s, {3});
  world_.own_room = storage::DiskRoom::kFull;
  Acks(200ms, {3});
  EXPECT_EQ(world_.raft().transferring_to(), LoneLoop::MemberOn(3));
}

// [shutdown.hand-over]
TEST_F(QuiescedPrimary, OnAFullDiskPassesOverASuccessorThatStops) {
  world_.shutting_down = NodeId(2);
  world_.own_room = storage::DiskRoom::kFull;
  Acks(200ms, {2, 3});
  EXPECT_EQ(world_.raft().transferring_to(), LoneLoop::MemberOn(3));
}

TEST_F(QuiescedPrimary, IsLookedAtForAReportOnlyNowAndThenOrWhenSomethingHappens) {
  Reporter reporter(&world_.loop(), {&world_.shards()});
  proto::NodeReport report;
  // Whether it has asked the loop.
  const auto looks = [&] {
    proto::MetaHeartbeat heartbeat;
    heartbeat.set_reported(report.sequence());
    reporter.Answer(NodeId(2), heartbeat,
                    [&](proto::NodeReport next) { report = std::move(next); });
    const bool waits = report.sequence() == heartbeat.reported();
    world_.loop().RunTasks();
    EXPECT_EQ(report.base(), heartbeat.reported());
    EXPECT_EQ(report.replicas(), 1U);
    return waits;
  };
  EXPECT_TRUE(looks());
  EXPECT_EQ(report.led_size(), 1);
  Acks(4s, {2, 3});
  EXPECT_FALSE(looks());
  EXPECT_EQ(report.led_size() + report.no_longer_led_size(), 0);
  Acks(1s, {2, 3});
  EXPECT_TRUE(looks());
  Acks(2s, {});
  EXPECT_TRUE(looks());
  EXPECT_EQ(report.no_longer_led_size(), 1) << "it has stepped down";
}

TEST_F(QuiescedPrimary, AReadIsServedByTheNewestAcknowledgementThatCounts) {
  Acks(60s, {2, 3});
  const MonotonicTime sent_at = world_.loop().Now();
  world_.Ack(2, sent_at, list_);
  world_.loop().Pass(150ms);
  EXPECT_TRUE(world_.raft().HasLease(world_.loop().Now())) << "by what was said 150 ms ago";
  world_.loop().Pass(47ms);
  EXPECT_FALSE(world_.raft().HasLease(world_.loop().Now()))
      << "counted from when the heartbeat was sent, and less the drift";
  world_.Ack(2, sent_at, list_);
  EXPECT_FALSE(world_.raft().HasLease(world_.loop().Now())) << "heard now, but of an old heartbeat";
}

// The run of [liveness.report]: V votes for Q in this shard, and V's node acknowledges the next
// node heartbeat. It names the shard; what V said before must not be counted for it.
TEST_F(QuiescedPrimary, AnAcknowledgementThatNamesTheShardTakesAnOlderOneBack) {
  Acks(300ms, {2});
  ASSERT_TRUE(world_.raft().HasLease(world_.loop().Now()));
  world_.Ack(2, world_.loop().Now(), list_);
  world_.loop().Pass(10ms);
  world_.Ack(2, world_.loop().Now(), list_, world_.raft().term());
  EXPECT_FALSE(world_.raft().HasLease(world_.loop().Now()));
  EXPECT_FALSE(world_.is_quiesced()) << "it is probed";
}

// The run: node 3 is off, and the loop of node 2 hangs for a moment. The primary knew nothing of
// the acknowledgements since it had quiesced, and stepped down at once.
TEST_F(QuiescedPrimary, OutlastsOneReportOfItsLastFollower) {
  Acks(5s, {2});
  world_.Ack(2, world_.loop().Now(), list_, list_->front().second);
  world_.loop().Pass(300ms);
  EXPECT_EQ(world_.raft().role(), raft::Role::kPrimary);
}

// As many signs of node 2 are overdue as before, but not the same one.
TEST_F(QuiescedPrimary, StepsDownWhenHeartbeatsResumeJustAsAcknowledgementsAreOverdue) {
  world_.Beat(2, LoneLoop::Nothing(), 50ms);
  Acks(2s, {2});
  world_.loop().Pass(ShardLoopOptions().peer_unheard_max - 50ms);
  world_.Beat(2, LoneLoop::Nothing(), 1s);
  EXPECT_NE(world_.raft().role(), raft::Role::kPrimary);
}

// An acknowledgement of a heartbeat of an earlier term, which listed that term: in the new one it
// is nobody's promise, though the list is the same object.
TEST_F(QuiescedPrimary, AnAcknowledgementOfAnEarlierTermIsNoPromise) {
  world_.replica().StepDown(world_.loop().Now());
  world_.loop().RunTasks();
  world_.Lead();
  ASSERT_GT(world_.raft().term(), list_->front().second);
  world_.loop().Pass(300ms);
  ASSERT_FALSE(world_.raft().HasLease(world_.loop().Now()));
  world_.Ack(2, world_.loop().Now(), list_);
  EXPECT_FALSE(world_.raft().HasLease(world_.loop().Now()));
}

// One peer of two may go: a majority is left. When both are silent it ends its role by itself.
TEST_F(QuiescedPrimary, StepsDownWhenNoMajorityIsHeardOf) {
  Acks(5s, {3});
  EXPECT_EQ(world_.raft().role(), raft::Role::kPrimary);
  EXPECT_TRUE(world_.is_quiesced()) << "a majority is heard of, and has everything";
  world_.loop().Pass(1s);
  EXPECT_NE(world_.raft().role(), raft::Role::kPrimary);
}

TEST_F(QuiescedPrimary, ANewConnectionWakesItForOneProbe) {
  world_.Sent(RaftKind::kAppendRequest);
  world_.shards().OnNodeConnected(NodeId(3));
  world_.loop().RunTasks();
  EXPECT_FALSE(world_.is_quiesced());
  EXPECT_EQ(world_.Sent(RaftKind::kAppendRequest), 1);
  world_.Acknowledge();
  Acks(1s, {2, 3});
  EXPECT_TRUE(world_.is_quiesced());
}

// [liveness.deadline]: node 3 answers heartbeats, and nothing else. A tick every 20 ms would be 150
// of them, with their turns.
TEST_F(QuiescedPrimary, SleepsBetweenTheProbesOfAFollowerThatDoesNotAnswer) {
  world_.shards().OnNodeConnected(NodeId(3));
  Acks(1s, {2, 3});
  world_.Sent(RaftKind::kAppendRequest);
  const std::uint64_t before = world_.shards().activity();
  Acks(3s, {2, 3});
  const int probes = world_.Sent(RaftKind::kAppendRequest);
  EXPECT_NEAR(probes, 3s / 160ms, 1);
  // For each: its tick, the begin and the end of its turn, and the tick after that.
  EXPECT_LE(world_.shards().activity() - before, 4 * (probes + 1));
}

// [liveness.unreachable]: node 3 is frozen, and goes on later with the same connections.
TEST_F(QuiescedPrimary, AnUnreachableFollowerIsProbedOnlyOnceItIsBack) {
  world_.shards().OnNodeConnected(NodeId(3));
  Acks(1s, {2});
  world_.Sent(RaftKind::kAppendRequest);
  const std::uint64_t before = world_.shards().activity();
  Acks(60s, {2});
  EXPECT_EQ(world_.Sent(RaftKind::kAppendRequest), 0);
  EXPECT_EQ(world_.shards().activity(), before);
  Acks(50ms, {2, 3});
  EXPECT_EQ(world_.Sent(RaftKind::kAppendRequest), 1);
  EXPECT_FALSE(world_.is_quiesced());
}

// This node was started while the machine of node 3 was off.
TEST(QuiescedNode, APeerThatHasNeverAnsweredIsUnreachable) {
  LoneLoop world;
  world.Lead();
  world.loop().Pass(1s);
  EXPECT_TRUE(world.shards().IsUnreachable(NodeId(3)));
  world.Ack(3, world.loop().Now(), LoneLoop::Nothing());
  EXPECT_FALSE(world.shards().IsUnreachable(NodeId(3)));
}

TEST_F(QuiescedPrimary, AnswersAWriteAtItsDeadlineBetweenTwoProbes) {
  replica::Request write;
  write.body.mutable_verify_shard();
  write.deadline = world_.loop().Now() + 240ms;
  const auto is_answered = std::make_shared<bool>(false);
  write.reply = [is_answered](const proto::Response&) { *is_answered = true; };
  world_.replica().Submit(std::move(write));
  world_.loop().Pass(239ms);
  EXPECT_FALSE(*is_answered);
  world_.loop().Pass(22ms);
  EXPECT_TRUE(*is_answered);
}

/// Its log write has waited for as long as it may [liveness.stalled-disk].
class PrimaryOnAStalledDisk : public QuiescedPrimary {
 protected:
  void SetUp() override {
    QuiescedPrimary::SetUp();
    world_.loop().Pass(7ms);  // Between two regular looks at the disk.
    world_.StallDisk();
    replica::Request write;
    write.body.mutable_verify_shard();
    write.deadline = world_.loop().Now() + 1min;
    write.reply = [](const proto::Response&) {};
    world_.replica().Submit(std::move(write));
    Acks(ShardLoopOptions().stall_max, {2, 3});
    ASSERT_EQ(world_.raft().role(), raft::Role::kPrimary);
  }
};

// The run: a heartbeat unlists the shard, and one more append makes its followers wait for a whole
// election timeout.
TEST_F(PrimaryOnAStalledDisk, StepsDownAsSoonAsItMayBeUnlisted) {
  world_.loop().Pass(1us);
  EXPECT_NE(world_.raft().role(), raft::Role::kPrimary);
}

// [liveness.common-stall]
TEST_F(PrimaryOnAStalledDisk, StaysWithinAHigherLimitAndStepsDownSoonAfterThatFalls) {
  world_.stall_limit = 5s;
  Acks(1s, {2, 3});
  EXPECT_EQ(world_.raft().role(), raft::Role::kPrimary);
  world_.stall_limit = 600ms;
  world_.loop().Pass(20ms);
  EXPECT_NE(world_.raft().role(), raft::Role::kPrimary);
}

// The run: it gets all votes but its own, again and again, and each time the voters wait anew.
TEST_F(PrimaryOnAStalledDisk, AsksForNoVote) {
  world_.Sent(RaftKind::kVoteRequest);
  Acks(5s, {2, 3});
  ASSERT_EQ(world_.raft().role(), raft::Role::kPreCandidate);
  EXPECT_EQ(world_.Sent(RaftKind::kVoteRequest), 0);
}

// The link to node 3 was dialed anew, and this loop has yet to hear of it: what it sends now comes
// after what was lost with the connection before, so it must not go.
TEST_F(QuiescedPrimary, NothingIsSentOnAConnectionThatItDoesNotKnow) {
  world_.transport().links[NodeId(3)] = env::DialNumber(4);
  world_.Sent(RaftKind::kAppendRequest);
  world_.shards().OnNodeConnected(NodeId(3));
  world_.loop().RunTasks();
  EXPECT_EQ(world_.Sent(RaftKind::kAppendRequest), 0);
  world_.shards().OnLinked(NodeId(3), env::DialNumber(4));
  world_.loop().RunTasks();
  EXPECT_EQ(world_.Sent(RaftKind::kAppendRequest), 1)
      << "from where the two logs are known to agree";
}

// Run: C is dead, and lacks what 21 shards here have; D is to be filled. Each snapshot for C held
// its turn for as long as its sender was patient, and D hardly got one.
TEST(QuiescedNode, HasNoTurnForASnapshot) {
  LoneLoop world;
  EXPECT_EQ(world.shards().TakeSnapshotSlot(NodeId(2)), nullptr);
  world.Ack(2, world.loop().Now(), LoneLoop::Nothing());
  EXPECT_NE(world.shards().TakeSnapshotSlot(NodeId(2)), nullptr);
  EXPECT_EQ(world.shards().TakeSnapshotSlot(NodeId(3)), nullptr);
  world.loop().Pass(600ms);
  EXPECT_EQ(world.shards().TakeSnapshotSlot(NodeId(2)), nullptr);
}

}  // namespace
}  // namespace ringfort::node
