// A replica that hears no primary asks whether it is a member still, and who may answer
// [member.removal]; what becomes of writes while the role is handed over [shutdown.hand-over].
#include <gtest/gtest.h>

#include "features/features.h"
#include "raft/members.h"
#include "tests/unit/replica/lone_replica.h"

namespace ringfort::replica {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

constexpr ReplicaId kStale(7);

/// The first entry of a log.
raft::AppendRequest ChangeTo(raft::Members members) {
  members.index = LogIndex(1);
  std::string bytes;
  raft::AppendMembers(members, &bytes);
  raft::AppendRequest append;
  append.entries = {{Term(1), LogIndex(1), raft::EntryKind::kMembers, SharedBytes(bytes)}};
  return append;
}

class LeadingReplica : public testing::Test {
 protected:
  LeadingReplica() {
    world_.Lead();
    world_.Acknowledge(3);
  }
  /// A majority says that it still leads.
  void Confirm() {
    world_.RunReadyPasses();
    for (const raft::ReadProbe& probe : world_.Take<raft::ReadProbe>()) {
      world_.Hear(2, world_.replica().raft().term(), raft::ReadProbeReply{probe.round});
    }
    world_.Settle();
  }

  LoneReplica world_;
};

// The run of [member.removal]: an old primary, cut off, does not know that the replica came back.
TEST_F(LeadingReplica, OnlyOneThatAMajorityConfirmsSaysThatAReplicaIsNoMember) {
  world_.replica().OnStaleReplicaQuestion(NodeId(3), kStale, world_.Now());
  world_.Settle();
  EXPECT_TRUE(world_.told.empty()) << "not confirmed yet";
  EXPECT_FALSE(world_.replica().IsQuiesced());
  Confirm();
  ASSERT_EQ(world_.told.size(), 1U);
  EXPECT_EQ(world_.told[0].first, NodeId(3));
  EXPECT_EQ(world_.told[0].second.stale_replica_answer().replica(), kStale.value());
  EXPECT_EQ(world_.told[0].second.stale_replica_answer().shard(), 5U);
}

TEST_F(LeadingReplica, SaysNothingToAMemberNorOnceItStopsLeading) {
  world_.replica().OnStaleReplicaQuestion(NodeId(3), LoneReplica::MemberOn(3), world_.Now());
  Confirm();
  EXPECT_TRUE(world_.told.empty());
  world_.replica().OnStaleReplicaQuestion(NodeId(3), kStale, world_.Now());
  world_.RunReadyPasses();
  world_.replica().StepDown(world_.Now());
  Confirm();
  world_.replica().OnStaleReplicaQuestion(NodeId(3), kStale, world_.Now());
  Confirm();
  EXPECT_TRUE(world_.told.empty());
}

TEST(FollowingReplica, ALearnerNamesNoPrimaryThatItMisses) {
  LoneReplica learner({.node = 3});
  raft::Members members = learner.replica().raft().members();
  members.learners.push_back(members.voters.back());
  members.voters.pop_back();
  learner.Hear(1, Term(1), ChangeTo(members));
  learner.Settle();
  const auto named = [&learner] {
    proto::ReplicaStatus status;
    std::size_t no_keys = 0;
    learner.replica().FillStatus(&status, learner.Now(), &no_keys);
    EXPECT_EQ(status.role(), proto::ReplicaStatus::LEARNER);
    return status.primary();
  };
  EXPECT_EQ(named(), 1U);
  learner.Pass(5s);
  EXPECT_EQ(named(), 0U);
  learner.replica().OnHeartbeat(NodeId(1), Term(1), learner.Now());
  EXPECT_EQ(named(), 1U);
}

TEST(FollowingReplica, AcknowledgesTheEntryThatRemovesItsPrimary) {
  LoneReplica follower({.node = 2});
  raft::Members members = follower.replica().raft().members();
  members.voters.erase(members.voters.begin());
  follower.Hear(1, Term(1), ChangeTo(members));
  follower.Settle();
  ASSERT_EQ(follower.replica().raft().members().voters.size(), 2U);
  const auto sent = follower.TakeMessages();
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].to, NodeId(1));
}

// Simulator seed 397: the shard was begun anew without this primary, on a node where it knows a
// member; the new term shut out its own.
TEST_F(LeadingReplica, TakesATermFromItsMembersOnlyNotFromANewerReplicaInTheirPlace) {
  const Term own = world_.replica().raft().term();
  const Term other(own.value() + 1000);
  const auto report = [&](ReplicaId hosted) {
    world_.replica().OnReportedNotFollowing({NodeId(3), {}, {}}, other, hosted, world_.Now(),
                                            world_.Now());
    return world_.replica().raft().term();
  };
  EXPECT_EQ(report(ReplicaId(LoneReplica::MemberOn(3).value() + 65536)), own);
  EXPECT_EQ(report(LoneReplica::MemberOn(3)), other);
}

TEST(AReplica, AsksNowAndThenWhetherItIsAMemberWhenItHearsNoPrimary) {
  LoneReplica follower({.node = 2});
  const auto questions = [&] {
    const std::size_t count = follower.told.size();
    for (const auto& [to, message] : std::exchange(follower.told, {})) {
      EXPECT_EQ(message.stale_replica_question().replica(), LoneReplica::MemberOn(2).value());
    }
    return count;
  };
  for (int i = 0; i < 50; ++i) {
    raft::AppendRequest append;
    follower.Hear(1, Term(1), append);
    follower.Settle();
    follower.Pass(200ms);
  }
  EXPECT_EQ(questions(), 0U);
  follower.Pass(3s);
  EXPECT_EQ(questions(), 0U) << "it was alone for less";
  follower.Pass(1s);
  EXPECT_EQ(questions(), 1U);
  follower.Pass(3s);
  EXPECT_EQ(questions(), 1U);
}

// Whom the log and the map do not know bears no witness, and nobody does twice.
TEST(AReplica, IsRemovedOnlyByAPrimaryAndAnotherWitness) {
  LoneReplica follower({.node = 2});
  const auto hear = [&](std::uint32_t from, ReplicaId removed, bool witness) {
    proto::StaleReplicaAnswer answer;
    answer.set_replica(removed.value());
    answer.set_witness(witness);
    return follower.replica().OnStaleReplicaAnswer(NodeId(from), answer, follower.Now());
  };
  const ReplicaId own = LoneReplica::MemberOn(2);
  EXPECT_FALSE(hear(1, own, false)) << "it has not asked";
  follower.Pass(7s);
  ASSERT_FALSE(follower.told.empty());
  EXPECT_TRUE(hear(1, LoneReplica::MemberOn(3), false));
  EXPECT_TRUE(hear(3, LoneReplica::MemberOn(3), true));
  EXPECT_TRUE(follower.removed.empty()) << "that was of another";
  EXPECT_FALSE(follower.replica().IsSettled());
  EXPECT_TRUE(hear(1, own, false));
  EXPECT_TRUE(follower.replica().IsSettled()) << "simulator seed 358: moves waited for its node";
  EXPECT_TRUE(hear(1, own, true));
  EXPECT_TRUE(follower.removed.empty());
  EXPECT_TRUE(hear(3, own, true));
  EXPECT_EQ(follower.removed.size(), 1U);

  LoneReplica lied_to({.node = 2});
  lied_to.Pass(7s);
  proto::StaleReplicaAnswer lie;
  lie.set_replica(own.value());
  lied_to.replica().OnStaleReplicaAnswer(NodeId(1), lie, lied_to.Now());
  EXPECT_TRUE(lied_to.replica().IsSettled());
  lied_to.Move(7s);
  EXPECT_FALSE(lied_to.replica().IsSettled()) << "it has not asked since";

  LoneReplica moved({.node = 2});
  moved.placed = {NodeId(7), NodeId(8)};
  moved.Pass(7s);
  proto::StaleReplicaAnswer answer;
  answer.set_replica(own.value());
  moved.replica().OnStaleReplicaAnswer(NodeId(9), answer, moved.Now());
  EXPECT_TRUE(moved.removed.empty()) << "neither the log nor the map knows node 9";
  moved.replica().OnStaleReplicaAnswer(NodeId(7), answer, moved.Now());
  EXPECT_EQ(moved.removed.size(), 1U) << "the map is the second witness";
}

// An id is never given again: what the committed members lack was removed, or never was.
TEST(AReplica, BearsWitnessAsAFollower) {
  LoneReplica follower({.node = 2});
  const auto asked = [&](ReplicaId stale) {
    follower.told.clear();
    follower.replica().OnStaleReplicaQuestion(NodeId(3), stale, follower.Now());
    return follower.told.size();
  };
  EXPECT_EQ(asked(kStale), 0U) << "the first release would take it for an order";
  follower.level = features::kWitnesses;
  ASSERT_EQ(asked(kStale), 1U);
  EXPECT_TRUE(follower.told[0].second.stale_replica_answer().witness());
  EXPECT_EQ(asked(LoneReplica::MemberOn(3)), 0U) << "a member";
  EXPECT_EQ(asked(ReplicaId(1000)), 0U) << "one that its log may not know yet";
}

TEST_F(LeadingReplica, WritesWaitWhileTheRoleIsHandedOverAndGoToTheSuccessor) {
  ASSERT_TRUE(world_.replica().TransferTo(NodeId(2), world_.Now()).ok());
  const auto write = world_.Ask(OpenRequest());
  world_.Settle();
  EXPECT_EQ(write->calls, 0);
  EXPECT_FALSE(world_.replica().IsQuiesced());
  world_.Hear(2, world_.replica().raft().term() + 1,
              raft::VoteRequest{false, world_.replica().raft().log().last_index(),
                                world_.replica().raft().term(), LoneReplica::MemberOn(1)});
  world_.Settle();
  EXPECT_EQ(write->calls, 1);
  EXPECT_EQ(write->code(), Code::kNotPrimary);
  EXPECT_EQ(write->effect(), Effect::kNotApplied);
  EXPECT_EQ(write->response.error().primary_hint(), 2U);
  EXPECT_TRUE(world_.replica().AwaitsSuccessor());
}

TEST_F(LeadingReplica, WritesThatWaitedAreDoneHereWhenNobodyTakesTheRole) {
  ASSERT_TRUE(world_.replica().TransferTo(NodeId(2), world_.Now()).ok());
  const auto write = world_.Ask(OpenRequest());
  for (int i = 0; i < 10; ++i) {
    world_.Pass(80ms);
    world_.Settle();
    world_.Acknowledge(2);
  }
  world_.Settle();
  EXPECT_EQ(write->calls, 1);
  EXPECT_EQ(write->code(), Code::kOk);
  EXPECT_FALSE(world_.replica().AwaitsSuccessor());
}

TEST_F(LeadingReplica, HandsTheRoleOnlyToWhoMayLead) {
  EXPECT_FALSE(world_.replica().HandOver([](NodeId) { return false; }, world_.Now()));
  EXPECT_FALSE(world_.replica().raft().transferring_to());
  EXPECT_TRUE(
      world_.replica().HandOver([](NodeId node) { return node == NodeId(2); }, world_.Now()));
  EXPECT_EQ(world_.replica().raft().transferring_to(), LoneReplica::MemberOn(2));
}

// [log.successor-applied]
TEST_F(LeadingReplica, PrefersASuccessorWithoutABacklogUnlessItLacksMore) {
  const auto successor_after = [this](int entries) {
    for (int i = 0; i < entries; ++i) {
      proto::Request request;
      request.mutable_verify_shard();
      world_.Ask(request);
      world_.Settle();
      world_.Acknowledge(2, /*with_backlog=*/true);
    }
    return world_.replica().raft().BestSuccessor();
  };
  EXPECT_EQ(successor_after(1024), LoneReplica::MemberOn(3));
  EXPECT_EQ(successor_after(1), LoneReplica::MemberOn(2));
}

TEST_F(LeadingReplica, TakesNoOrderForASuccessorWithABacklog) {
  proto::ShardOrder order;
  order.set_transfer_to(2);
  for (const bool with_backlog : {true, false}) {
    world_.Acknowledge(2, with_backlog);
    world_.replica().ApplyOrder(order, world_.Now());
    EXPECT_NE(world_.replica().raft().transferring_to().has_value(), with_backlog);
  }
}

TEST_F(LeadingReplica, ThatIsRemovedPrefersTheLongestLogToNoBacklog) {
  proto::ShardOrder order;
  order.set_members_index(world_.replica().raft().members().index.value());
  for (const std::uint32_t node : {2U, 3U}) order.mutable_change()->add_voters(node);
  world_.replica().ApplyOrder(order, world_.Now());
  world_.Settle();
  ASSERT_TRUE(world_.replica().raft().members().joint());
  for (const std::uint32_t node : {2U, 3U}) world_.Acknowledge(node);
  world_.Settle();
  world_.Acknowledge(3);
  world_.Ask(OpenRequest());
  world_.Settle();
  world_.Acknowledge(2, /*with_backlog=*/true);
  world_.Settle();
  std::vector<NodeId> chosen;
  for (const auto& sent : world_.TakeMessages()) {
    if (std::holds_alternative<raft::TimeoutNow>(sent.message.body)) chosen.push_back(sent.to);
  }
  EXPECT_EQ(chosen, std::vector{NodeId(2)});
}

}  // namespace
}  // namespace ringfort::replica
