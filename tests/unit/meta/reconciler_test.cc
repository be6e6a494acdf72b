// The reconciler's steps on clusters that obey.
#include "meta/reconciler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <format>
#include <ranges>
#include <set>
#include <vector>

#include "base/check.h"
#include "meta/node_sets.h"
#include "meta/void_copies.h"
#include "tests/unit/meta/pretend_cluster.h"
#include "wire/raft_codec.h"

namespace ringfort::meta {
namespace {

class ReconcilerTest : public testing::Test {
 protected:
  static void Run(PretendCluster* cluster, std::chrono::seconds time) {
    for (const MonotonicTime end = cluster->now + time; cluster->now < end;) cluster->Step();
  }
  static const ring::NodeInfo& Node(const PretendCluster& cluster, NodeId id) {
    return *cluster.state.map.FindNode(id);
  }
  static void ExpectEvent(const PretendCluster& cluster, const std::string& end) {
    EXPECT_TRUE(std::ranges::any_of(cluster.events, [&](const std::string& event) {
      return event.ends_with(end);
    })) << end;
  }
  /// Each shard with a copy there has made that a learner, which stays behind.
  static void LoseCopiesOn(PretendCluster* cluster, NodeId node) {
    cluster->nodes[node].is_filled_slowly = true;
    for (auto& shard : cluster->shards) {
      const auto lost = std::ranges::find(shard.members.voters, node, &raft::Member::node);
      if (lost == shard.members.voters.end()) continue;
      raft::Member learner{++shard.members.newest_id, lost->node, lost->incarnation};
      learner.promote = true;
      shard.members.voters.erase(lost);
      shard.members.learners.push_back(learner);
      ++shard.members.index;
    }
  }
  /// The nodes die. Each shard that is then without a primary is begun from a copy that is left.
  static std::set<ShardId> LoseAndBeginAnew(PretendCluster* cluster,
                                            const std::vector<NodeId>& lost) {
    for (const NodeId dead : lost) cluster->Kill(dead);
    Run(cluster, std::chrono::seconds(2));
    std::set<ShardId> begun;
    for (std::uint32_t i = 0; i < cluster->shards.size(); ++i) {
      PretendCluster::Shard& shard = cluster->shards[i];
      if (shard.primary != NodeId()) continue;
      const auto alive = std::ranges::find_if(shard.members.voters, [&](const raft::Member& voter) {
        return cluster->nodes.at(voter.node).alive;
      });
      RF_CHECK(alive != shard.members.voters.end());
      raft::Member voter = *alive;
      voter.id = ReplicaId(shard.members.newest_id.value() + 65'536);
      raft::Members members;
      members.voters = {voter};
      members.newest_id = voter.id;
      members.index = LogIndex(std::uint64_t{1} << 32);
      members.format = raft::MembersFormat::kNumbered;
      members.epoch = 1;
      shard.members = members;
      shard.caught_up = {voter.id};
      shard.primary = voter.node;
      begun.insert(ShardId(i));
    }
    return begun;
  }
  /// Then no primary gives way to one that hears more.
  static void GiveEachItsOwnRelease(PretendCluster* cluster) {
    for (auto& [id, node] : cluster->nodes) node.release = std::format("0.{}.0", id.value());
  }
  static void ExpectNothingWrong(const PretendCluster& cluster) {
    EXPECT_TRUE(cluster.wrong.empty()) << cluster.wrong.front();
  }
};

TEST_F(ReconcilerTest, ANewClusterHasNothingToDo) {
  PretendCluster cluster(3, 8, 3, 1);
  EXPECT_TRUE(cluster.Settle(20));
  EXPECT_EQ(cluster.state.map.version, ring::kFirstMapVersion);
}

TEST_F(ReconcilerTest, ANodeThatJoinsGetsItsShare) {
  PretendCluster cluster(3, 16, 3, 1);
  const NodeId fourth = cluster.Join();
  EXPECT_EQ(Node(cluster, fourth).state, ring::NodeState::kJoining);
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(Node(cluster, fourth).state, ring::NodeState::kActive);
  EXPECT_EQ(cluster.ReplicasOn(fourth), 12U);
  ExpectNothingWrong(cluster);
}

TEST_F(ReconcilerTest, TheMetaGroupGrowsToFive) {
  PretendCluster cluster(3, 4, 3, 1);
  cluster.Join();
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.state.map.meta.size(), 3U) << "four voters bear no more than three";
  cluster.Join();
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.state.map.meta.size(), 5U);
}

TEST_F(ReconcilerTest, AtMostSoManyMovesFillANode) {
  PretendCluster cluster(3, 32, 3, 1);
  const NodeId fourth = cluster.Join();
  for (int i = 0; i < 3000 && !cluster.settled(); ++i) {
    cluster.Step();
    std::size_t learners = 0;
    for (const auto& shard : cluster.shards) {
      learners += static_cast<std::size_t>(
          std::ranges::count(shard.members.learners, fourth, &raft::Member::node));
    }
    ASSERT_LE(learners, cluster.options.moves_per_node);
  }
  EXPECT_TRUE(cluster.settled());
}

TEST_F(ReconcilerTest, ADrainedNodeIsEmptiedAndStays) {
  PretendCluster cluster(4, 16, 3, 1);
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::DRAIN, NodeId(2)).ok());
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.ReplicasOn(NodeId(2)), 0U);
  EXPECT_EQ(Node(cluster, NodeId(2)).state, ring::NodeState::kDraining);
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::UNDRAIN, NodeId(2)).ok());
  ASSERT_TRUE(cluster.Settle());
  EXPECT_GE(cluster.ReplicasOn(NodeId(2)), 12U);
  ExpectNothingWrong(cluster);
}

TEST_F(ReconcilerTest, ARemovedNodeIsGoneOnceItIsEmpty) {
  PretendCluster cluster(4, 16, 3, 1);
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::REMOVE, NodeId(1)).ok());
  while (cluster.ReplicasOn(NodeId(1)) > 0) {
    cluster.Step();
    ASSERT_NE(Node(cluster, NodeId(1)).state, ring::NodeState::kRemoved);
  }
  ASSERT_TRUE(cluster.Settle());
  Run(&cluster, std::chrono::seconds(2));
  EXPECT_EQ(Node(cluster, NodeId(1)).state, ring::NodeState::kRemoved);
  ExpectNothingWrong(cluster);
}

// The run: a node is down and about to be called gone; a shard whose own log still has it as a
// learner has no primary at the moment, or its removal from there is taken back. Gone, nobody hears
// it any more, and it ends when it comes back.
TEST_F(ReconcilerTest, NobodyIsGoneWhomAShardMayStillHave) {
  PretendCluster cluster(4, 4, 3, 1);
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::REMOVE, NodeId(4)).ok());
  ASSERT_TRUE(cluster.Settle());
  ASSERT_EQ(Node(cluster, NodeId(4)).state, ring::NodeState::kRemoved);
  State before = cluster.state;
  before.map.nodes.back().state = ring::NodeState::kDraining;
  before.map.nodes.back().removing = true;
  cluster.Kill(NodeId(4));
  const auto gone_after = [&](std::chrono::seconds time) {
    cluster.state = before;
    Run(&cluster, time);
    return Node(cluster, NodeId(4)).state == ring::NodeState::kRemoved;
  };
  cluster.ReplaceMetaPrimary();
  EXPECT_FALSE(gone_after(std::chrono::seconds(2))) << "it may not have been heard yet";

  auto& shard = cluster.shards[0];
  shard.committed = false;
  EXPECT_FALSE(gone_after(std::chrono::seconds(10)));
  shard.committed = true;

  const raft::Members members = shard.members;
  shard.members.learners.push_back({++shard.members.newest_id, NodeId(4), Incarnation{1, 1}});
  ++shard.members.index;
  shard.caught_up.clear();  // No primary: nobody says who its members are.
  EXPECT_FALSE(gone_after(std::chrono::seconds(10)));
  for (const raft::Member& voter : members.voters) shard.caught_up.insert(voter.id);
  EXPECT_TRUE(gone_after(std::chrono::seconds(10)));
  EXPECT_TRUE(shard.members.learners.empty()) << "not before it is no member";
  ExpectNothingWrong(cluster);
}

TEST_F(ReconcilerTest, TheMapFollowsNodesThatMove) {
  PretendCluster cluster(3, 4, 3, 1);
  const auto address = [&](std::uint32_t id) { return Node(cluster, NodeId(id)).address; };
  const std::vector<std::string> before{address(1), address(2), address(3)};
  cluster.nodes[NodeId(1)].address = "new:7101";
  Run(&cluster, std::chrono::seconds(2));
  EXPECT_EQ(address(1), "new:7101");
  ExpectEvent(cluster, "node 1 is now at new:7101");

  // All change places at once.
  cluster.nodes[NodeId(1)].address = before[1];
  cluster.nodes[NodeId(2)].address = before[2];
  cluster.nodes[NodeId(3)].address = "new:7101";
  Run(&cluster, std::chrono::seconds(2));
  EXPECT_EQ(address(1), before[1]);
  EXPECT_EQ(address(2), before[2]);
  EXPECT_EQ(address(3), "new:7101");

  // Where a dead one is by the map, nobody else is, or two would share an address.
  cluster.Kill(NodeId(3));
  Run(&cluster, std::chrono::seconds(5));
  cluster.nodes[NodeId(2)].address = "new:7101";
  cluster.nodes[NodeId(1)].address = before[2];
  Run(&cluster, std::chrono::seconds(2));
  EXPECT_EQ(address(2), before[2]);
  EXPECT_EQ(address(1), before[1]) << "node 2 has not left it";
}

// That is how an operator gets out of it: also shards led by who shall give them move.
TEST_F(ReconcilerTest, AClusterOfFullDisksMovesOntoAnEmptyOne) {
  PretendCluster cluster(3, 16, 3, 1);
  for (auto& [id, node] : cluster.nodes) node.room = storage::DiskRoom::kFull;
  const NodeId fourth = cluster.Join();
  Run(&cluster, std::chrono::seconds(60));
  EXPECT_TRUE(cluster.state.map.moves.empty());
  EXPECT_EQ(cluster.ReplicasOn(fourth), 12U);
  ExpectNothingWrong(cluster);
}

TEST_F(ReconcilerTest, AReplacementGetsWhatTheOtherHeld) {
  PretendCluster cluster(3, 16, 3, 1);
  cluster.options.moves_per_node = 0;  // Nothing moves before the replacement is known.
  const NodeId fourth = cluster.Join();
  Run(&cluster, std::chrono::seconds(2));
  cluster.options.moves_per_node = 2;
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::REPLACE, NodeId(3), fourth).ok());
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.ReplicasOn(fourth), 17U) << "and the meta group's";
  EXPECT_EQ(cluster.ReplicasOn(NodeId(3)), 0U);
  ExpectNothingWrong(cluster);
}

TEST_F(ReconcilerTest, ADeadNodeIsReplacedOnceItsTimeIsOver) {
  PretendCluster cluster(4, 16, 3, 1);
  cluster.Kill(NodeId(4));
  Run(&cluster, std::chrono::seconds(25));
  EXPECT_TRUE(cluster.state.map.moves.empty());
  Run(&cluster, std::chrono::seconds(10));
  EXPECT_TRUE(Node(cluster, NodeId(4)).lost);
  ExpectEvent(cluster, ": its copies are made on other nodes");
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.ReplicasOn(NodeId(4)), 0U);
  cluster.Start(NodeId(4));
  ASSERT_TRUE(cluster.Settle());
  Run(&cluster, std::chrono::seconds(5));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.ReplicasOn(NodeId(4)), 12U);
  ExpectNothingWrong(cluster);
}

// [member.repair-after]: repair_after runs anew after an election of the meta group.
TEST_F(ReconcilerTest, TheTimeOfADeadNodeBeginsAnewWithAnotherPrimary) {
  PretendCluster cluster(4, 4, 3, 1);
  cluster.Kill(NodeId(4));
  Run(&cluster, std::chrono::seconds(25));
  cluster.ReplaceMetaPrimary();
  Run(&cluster, std::chrono::seconds(25));
  EXPECT_FALSE(Node(cluster, NodeId(4)).lost);
  Run(&cluster, std::chrono::seconds(10));
  EXPECT_TRUE(Node(cluster, NodeId(4)).lost);
}

// [member.repair-after]. The run: a node's disk hangs, and the node goes on reporting. Its shards
// stayed at two copies that work.
TEST_F(ReconcilerTest, ANodeWhoseLogHangsIsReplacedLikeADeadOne) {
  PretendCluster cluster(4, 16, 3, 1);
  const auto is_lost_after = [&](std::uint32_t stalled_ms, int seconds) {
    cluster.nodes[NodeId(4)].log_stalled_ms = stalled_ms;
    Run(&cluster, std::chrono::seconds(seconds));
    return Node(cluster, NodeId(4)).lost;
  };
  EXPECT_FALSE(is_lost_after(29'000, 40));
  cluster.ReplaceMetaPrimary();
  EXPECT_FALSE(is_lost_after(60'000, 25)) << "all disks may have hung";
  EXPECT_TRUE(is_lost_after(60'000, 10));
  ExpectEvent(cluster, "the disk of its log for 30 s: its copies are made on other nodes");
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.ReplicasOn(NodeId(4)), 0U);
  EXPECT_TRUE(is_lost_after(5, 25)) << "one sync that ends proves little";
  EXPECT_FALSE(is_lost_after(5, 10));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.ReplicasOn(NodeId(4)), 12U);
  ExpectNothingWrong(cluster);
}

TEST_F(ReconcilerTest, ANodeWhoseLogHangsIsRemovedWithTheReplicasThatItCannotDestroy) {
  PretendCluster cluster(4, 16, 3, 1);
  cluster.nodes[NodeId(4)].log_stalled_ms = 60'000;
  cluster.nodes[NodeId(4)].stale_replicas = 1;
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::REMOVE, NodeId(4)).ok());
  Run(&cluster, std::chrono::seconds(60));
  EXPECT_EQ(Node(cluster, NodeId(4)).state, ring::NodeState::kRemoved);
}

TEST_F(ReconcilerTest, ADeadNodeKeepsItsPlaceWhereNobodyCanTakeIt) {
  PretendCluster cluster(3, 8, 3, 1);
  cluster.Kill(NodeId(3));
  Run(&cluster, std::chrono::seconds(60));
  EXPECT_TRUE(Node(cluster, NodeId(3)).lost);
  ExpectEvent(cluster, ": no other node can take its copies (ringfortctl node add)");
  for (const auto& shard : cluster.shards) EXPECT_EQ(shard.members.voters.size(), 3U);
  ExpectNothingWrong(cluster);
}

TEST_F(ReconcilerTest, NothingBeginsWhilePaused) {
  PretendCluster cluster(3, 8, 3, 1);
  cluster.state.paused = true;
  cluster.Join();
  Run(&cluster, std::chrono::seconds(30));
  EXPECT_FALSE(cluster.state.map.moves.empty());
  for (const auto& shard : cluster.shards) EXPECT_EQ(shard.learners_made, 0U);
  cluster.state.paused = false;
  EXPECT_TRUE(cluster.Settle());
}

TEST_F(ReconcilerTest, AMoveToADeadNodeSaysWhyItDoesNotGoOn) {
  PretendCluster cluster(3, 8, 3, 1);
  const NodeId fourth = cluster.Join();
  Run(&cluster, std::chrono::seconds(1));
  cluster.Kill(fourth);
  Run(&cluster, std::chrono::seconds(10));
  ASSERT_FALSE(cluster.last.moves.empty());
  bool said = false;
  for (const auto& [shard, progress] : cluster.last.moves) {
    said = said || progress.stuck.contains("node 4 does not answer");
  }
  EXPECT_TRUE(said);
  ExpectNothingWrong(cluster);
}

// An order that is carried out after its move was cancelled leaves a learner behind.
TEST_F(ReconcilerTest, AStrayMemberMovesBack) {
  PretendCluster cluster(4, 4, 3, 1);
  auto& shard = cluster.shards[0];
  NodeId other(1);
  while (std::ranges::contains(shard.members.voters, other, &raft::Member::node)) {
    ++other;
  }
  shard.members.learners.push_back(
      {++shard.members.newest_id, other, cluster.nodes[other].incarnation});
  ++shard.members.index;
  ASSERT_TRUE(cluster.Settle());
  EXPECT_TRUE(shard.members.learners.empty());
}

// The run: two nodes are lost, and a move takes them out of the meta group; they come back, the
// plan is as before, and learners are made there. The next plan takes that move off the map: it
// goes to where the map has the shard already. (Seed 66 of five simulated nodes.)
TEST_F(ReconcilerTest, ALearnerInTheShardsPlaceBecomesAVoterByAMove) {
  PretendCluster cluster(3, 4, 3, 1);
  auto& shard = cluster.shards[0];
  const NodeId node = shard.members.voters.back().node;
  shard.members.voters.pop_back();
  shard.members.learners.push_back(
      {++shard.members.newest_id, node, cluster.nodes[node].incarnation});
  ++shard.members.index;
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(shard.members.voters.size(), 3U);
  EXPECT_TRUE(shard.members.learners.empty());
}

// An operator's way back when a majority is gone for good: of one voter there will be as many as
// the cluster wants, by itself, and the map says that all other replicas are void.
TEST_F(ReconcilerTest, AShardThatWasBegunAnewGetsItsCopiesBack) {
  PretendCluster cluster(5, 16, 3, 1);
  ASSERT_TRUE(cluster.Settle());
  const std::set<ShardId> begun = LoseAndBeginAnew(&cluster, {NodeId(4), NodeId(5)});
  ASSERT_FALSE(begun.empty());
  ASSERT_TRUE(cluster.Settle());
  for (std::uint32_t i = 0; i < cluster.shards.size(); ++i) {
    const ShardId shard(i);
    EXPECT_EQ(cluster.HealthyVoters(cluster.shards[i]), 3U) << i;
    EXPECT_EQ(cluster.state.map.EpochOf(shard), begun.contains(shard) ? 1U : 0U) << i;
  }
  EXPECT_TRUE(std::ranges::any_of(cluster.events, [](const std::string& event) {
    return event.starts_with("begun anew from one copy: ");
  }));
  ExpectNothingWrong(cluster);
}

// The run: two of three are gone for good, and there is one new machine. The plan keeps a dead
// node.
TEST_F(ReconcilerTest, AShardThatWasBegunAnewTakesTheCopiesThatItCanGet) {
  PretendCluster cluster(3, 16, 3, 1);
  ASSERT_TRUE(cluster.Settle());
  LoseAndBeginAnew(&cluster, {NodeId(2), NodeId(3)});
  cluster.Join();
  Run(&cluster, std::chrono::minutes(10));
  for (const auto& shard : cluster.shards) EXPECT_EQ(cluster.HealthyVoters(shard), 2U);
  cluster.Join();
  ASSERT_TRUE(cluster.Settle());
  for (const auto& shard : cluster.shards) EXPECT_EQ(cluster.HealthyVoters(shard), 3U);
  ExpectNothingWrong(cluster);
}

// The run: a void copy is discarded only when the others are whole, and these wait for it.
TEST_F(ReconcilerTest, AVoidCopyDoesNotKeepAShardAtOneCopy) {
  PretendCluster cluster(3, 16, 3, 1);
  ASSERT_TRUE(cluster.Settle());
  const std::set<ShardId> begun = LoseAndBeginAnew(&cluster, {NodeId(2), NodeId(3)});
  // Its first report comes before it knows.
  cluster.Start(NodeId(2));
  for (int steps = 0; cluster.shards[0].members.learners.empty(); ++steps) {
    ASSERT_LT(steps, 100) << "it is not made a learner";
    cluster.Step();
  }
  cluster.nodes.at(NodeId(2)).voids = begun;
  cluster.Start(NodeId(3));
  Run(&cluster, std::chrono::minutes(1));
  for (const auto& shard : cluster.shards) EXPECT_EQ(cluster.HealthyVoters(shard), 2U);
  EXPECT_TRUE(cluster.last.moves.at(ShardId(0)).stuck.starts_with("node 2 keeps a void copy"));
  cluster.nodes.at(NodeId(2)).voids.clear();
  ASSERT_TRUE(cluster.Settle());
  for (const auto& shard : cluster.shards) EXPECT_EQ(cluster.HealthyVoters(shard), 3U);
  ExpectNothingWrong(cluster);
}

// [member.new-epoch]. The run: both nodes came back before they were lost, and the shard stayed at
// one copy beside nodes that could have taken the others.
TEST_F(ReconcilerTest, OtherNodesTakeThePlaceOfVoidCopies) {
  PretendCluster cluster(9, 64, 3, 1, /*zones=*/3);
  ASSERT_TRUE(cluster.Settle());
  const std::set<ShardId> begun = LoseAndBeginAnew(&cluster, {NodeId(4), NodeId(5)});
  ASSERT_GT(begun.size(), 2U);
  Run(&cluster, std::chrono::seconds(5));
  for (const ShardId shard : begun) {
    EXPECT_EQ(cluster.state.map.moves.at(shard).cause, ring::MoveCause::kRepair);
  }
  for (const NodeId node : {NodeId(4), NodeId(5)}) {
    cluster.nodes.at(node).voids = begun;
    cluster.Start(node);
  }
  ASSERT_TRUE(cluster.Settle());
  for (const ShardId shard : begun) {
    const PretendCluster::Shard& now = cluster.shards[shard.value()];
    std::set<std::string> zones;
    for (const raft::Member& voter : now.members.voters)
      zones.insert(Node(cluster, voter.node).zone);
    EXPECT_EQ(cluster.HealthyVoters(now), now.members.voters.size());
    EXPECT_EQ(zones.size(), 3U) << shard;
  }
  ExpectNothingWrong(cluster);
}

// A new plan may have put the void copy back into the target.
TEST_F(ReconcilerTest, WhoIsBeingFilledTakesThePlaceOfAVoidCopy) {
  PretendCluster cluster(7, 1, 3, 1);
  const ShardId shard(0);
  const Nodes place = cluster.state.map.PlaceOf(shard);
  cluster.nodes.at(place.back()).voids = {shard};
  cluster.Step();
  for (const NodeId spare : std::views::keys(cluster.nodes)) {
    if (Contains(place, spare)) continue;
    LastShardReport news = *cluster.reports.Of(shard);
    news.members.voters.pop_back();
    news.followers.back().node = spare;
    EXPECT_THAT(
        TargetWithoutVoidCopies(cluster.state.map, shard, news, cluster.reports, cluster.now),
        testing::ElementsAre(place[0], place[1], spare));
  }
}

TEST(ReportsTest, WhatAFaultyNodeSaysIsKeptWithinBounds) {
  proto::NodeReport said;
  said.set_release(std::string(1 << 20, 'r'));
  said.set_clock_unix_ms(std::uint64_t{1} << 63);
  for (std::uint32_t i = 0; i < 100'000; ++i) {
    said.add_void_shards(i);
    said.add_unheard_peers(i);
  }
  raft::Members members;
  members.voters = {{ReplicaId(1), NodeId(1), Incarnation{1, 1}}};
  proto::LedReport* led = said.add_led();
  wire::EncodeMembers(members, led->mutable_members());
  led->set_refused(said.release());
  Reports reports(ShardId(4));
  ASSERT_TRUE(reports.Take({NodeId(1), Incarnation{1, 1}, BootNumber(1)}, said, {}, 1000));
  const LastNodeReport& kept = *reports.Of(NodeId(1));
  EXPECT_LT(kept.release.size(), 1000U);
  EXPECT_LT(reports.Of(ShardId(0))->refused.size(), 1000U);
  EXPECT_EQ(kept.voids.size(), 5U);
  EXPECT_LT(kept.unheard_peers.size(), 10'000U);
  EXPECT_GT(kept.clock_ahead_ms, 0);
}

// Its primary may have the higher term: what is void counts for nothing all the same.
TEST(ReportsTest, AnOlderEpochIsNotHeardOf) {
  Reports reports(ShardId(4));
  const auto report = [](std::uint64_t term, std::uint64_t epoch, std::uint32_t node) {
    proto::NodeReport said;
    said.set_sequence(1);
    proto::LedReport* led = said.add_led();
    led->set_term(term);
    raft::Members members;
    members.voters = {{ReplicaId(node), NodeId(node), Incarnation{node, 1}}};
    if (epoch > 0) members.format = raft::MembersFormat::kNumbered;
    members.epoch = epoch;
    wire::EncodeMembers(members, led->mutable_members());
    return said;
  };
  const MonotonicTime now{std::chrono::hours(1)};
  const auto take = [&](std::uint32_t node, std::uint64_t term, std::uint64_t epoch) {
    reports.Take({NodeId(node), Incarnation{node, 1}, BootNumber(1)}, report(term, epoch, node),
                 now, 0);
    const LastShardReport* news = reports.Of(ShardId(0));
    return news == nullptr ? NodeId() : news->primary;
  };
  EXPECT_EQ(take(2, 900, 0), NodeId(2));
  EXPECT_EQ(take(1, 7, 1), NodeId(1));
  EXPECT_EQ(take(3, 901, 0), NodeId(1));
  reports.ExpectEpoch(ShardId(0), 2);
  EXPECT_EQ(reports.Of(ShardId(0)), nullptr) << "the map knows of a newer one";
  EXPECT_EQ(take(4, 8, 2), NodeId(4));
}

TEST_F(ReconcilerTest, ShardsWithoutAMajorityHoldUpNoRepair) {
  PretendCluster cluster(5, 64, 3, 1);
  Run(&cluster, std::chrono::seconds(2));
  cluster.Kill(NodeId(4));
  cluster.Kill(NodeId(5));
  Run(&cluster, std::chrono::seconds(300));
  ASSERT_TRUE(Node(cluster, NodeId(4)).lost);
  for (const auto& shard : cluster.shards) {
    if (shard.primary == NodeId()) continue;
    EXPECT_EQ(cluster.HealthyVoters(shard), 3U);
  }
  ExpectNothingWrong(cluster);
}

// [member.moves-go-on]. No node was ready to take the role of the drained one. Its moves kept
// their turns, and the shards that it led stayed at two copies.
TEST_F(ReconcilerTest, ShardsWithoutAMajorityHoldUpNoDrain) {
  PretendCluster cluster(7, 256, 3, 1);
  Run(&cluster, std::chrono::seconds(2));
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::DRAIN, NodeId(1)).ok());
  cluster.Kill(NodeId(6));
  cluster.Kill(NodeId(7));
  Run(&cluster, std::chrono::seconds(300));
  for (const auto& shard : cluster.shards) {
    if (shard.primary == NodeId()) continue;
    ASSERT_EQ(cluster.HealthyVoters(shard), 3U);
    ASSERT_NE(shard.primary, NodeId(1));
  }
  ExpectNothingWrong(cluster);
}

// [member.moves-go-on]. A disk that is not full may still have too little room for a shard.
TEST_F(ReconcilerTest, AMoveToAFullDiskHoldsUpNoOtherRepair) {
  using enum storage::DiskRoom;
  for (const storage::DiskRoom room : {kEnough, kFull, kExhausted}) {
    PretendCluster cluster(6, 64, 3, 1);
    cluster.shard_bytes = 2'000'000'000;
    cluster.options.moves_per_node = 1;
    const NodeId filled(6);
    cluster.nodes[filled].is_filled_slowly = true;
    const std::uint32_t before = cluster.ReplicasOn(filled);
    cluster.Kill(NodeId(4));
    for (int steps = 0; cluster.ReplicasOn(filled) == before; ++steps) {
      ASSERT_LT(steps, 1000) << "it gets no learner";
      cluster.Step();
    }
    cluster.nodes[filled].room = room;
    if (room == kEnough) cluster.nodes[filled].spare_bytes = cluster.shard_bytes - 1;
    Run(&cluster, std::chrono::seconds(120));
    for (const auto& [shard, move] : cluster.state.map.moves) {
      EXPECT_TRUE(Contains(Without(move.to, cluster.state.map.PlaceOf(shard)), filled))
          << shard << ": " << cluster.last.moves[shard].stage << ", "
          << cluster.last.moves[shard].stuck;
      if (cluster.last.moves[shard].stage == "copying") {
        EXPECT_THAT(cluster.last.moves[shard].stuck, testing::HasSubstr("the disk of node 6"));
      }
    }
    ExpectNothingWrong(cluster);
  }
}

// [member.moves-go-on]. Of each link, and whichever of its ends says it.
TEST_F(ReconcilerTest, AMoveOverACutLinkHoldsUpNoOther) {
  std::size_t stuck = 0;
  for (const auto [one, other] :
       std::views::cartesian_product(std::views::iota(1U, 6U), std::views::iota(1U, 6U))) {
    if (one == other) continue;
    SCOPED_TRACE(std::format("{} does not hear {}", one, other));
    PretendCluster cluster(3, 32, 3, one);
    cluster.Join();
    cluster.Join();
    GiveEachItsOwnRelease(&cluster);
    cluster.nodes[NodeId(one)].unheard = {NodeId(other)};
    Run(&cluster, std::chrono::seconds(3));
    ASSERT_TRUE(cluster.Change(proto::ChangeNode::DRAIN, NodeId(3)).ok());
    Run(&cluster, std::chrono::seconds(90));
    stuck += cluster.state.map.moves.size();
    for (const auto& [shard, move] : cluster.state.map.moves) {
      EXPECT_THAT(cluster.last.moves[shard].stuck, testing::HasSubstr("do not hear each other"))
          << shard << ": " << cluster.last.moves[shard].stage;
    }
    cluster.nodes[NodeId(one)].unheard.clear();
    EXPECT_TRUE(cluster.Settle());
    ExpectNothingWrong(cluster);
  }
  EXPECT_GT(stuck, 0);
}

// [member.moves-go-on]. A cut between two old voters holds no move up.
TEST_F(ReconcilerTest, AMoveHandsNoRoleOverACutLink) {
  for (const bool is_new_node : {true, false}) {
    PretendCluster cluster(3, 64, 3, 1);
    const NodeId drained(3);
    const NodeId one(1);
    const NodeId other(is_new_node ? 4 : 2);
    GiveEachItsOwnRelease(&cluster);
    cluster.nodes[one].unheard = {other};
    Run(&cluster, std::chrono::seconds(10));
    cluster.state.paused = true;
    cluster.Join();
    Run(&cluster, std::chrono::seconds(10));
    ASSERT_TRUE(cluster.Change(proto::ChangeNode::DRAIN, drained).ok());
    std::vector<std::size_t> led;
    for (std::size_t i = 0; i < cluster.shards.size(); ++i) {
      if (cluster.shards[i].primary == drained) led.push_back(i);
    }
    ASSERT_FALSE(led.empty());
    cluster.state.paused = false;
    Run(&cluster, std::chrono::seconds(120));
    for (const std::size_t i : led) {
      const ShardId shard(static_cast<std::uint32_t>(i));
      EXPECT_FALSE(cluster.state.map.moves.contains(shard))
          << shard << ": " << cluster.last.moves[shard].stuck;
    }
    ExpectNothingWrong(cluster);
  }
}

// [member.moves-go-on]
TEST_F(ReconcilerTest, AVoterThatIsCutOffFromItsPrimaryIsNotHealthy) {
  PretendCluster cluster(3, 16, 3, 1);
  GiveEachItsOwnRelease(&cluster);
  cluster.nodes[NodeId(3)].unheard = {NodeId(2)};
  Run(&cluster, std::chrono::seconds(10));
  for (ShardId shard; shard <= cluster.state.map.meta_shard(); ++shard) {
    const LastShardReport& news = *cluster.reports.Of(shard);
    EXPECT_EQ(cluster.reports.HealthyVoters(news, cluster.now).size(),
              news.primary == NodeId(1) ? 3 : 2)
        << shard;
  }
}

// Its own snapshot has taken the room.
TEST_F(ReconcilerTest, ALearnerThatLacksOnlyEntriesWaitsForNoRoom) {
  PretendCluster cluster(3, 16, 3, 1);
  cluster.shard_bytes = 2'000'000'000;
  PretendCluster::Node& fourth = cluster.nodes[cluster.Join()];
  fourth.is_filled_slowly = fourth.has_its_snapshots = true;
  Run(&cluster, std::chrono::seconds(10));
  fourth.spare_bytes = cluster.shard_bytes / 2;
  Run(&cluster, std::chrono::seconds(2));
  int copying = 0;
  for (const auto& [shard, move] : cluster.last.moves) {
    if (move.stage != "copying") continue;
    ++copying;
    EXPECT_EQ(move.stuck, "");
  }
  EXPECT_GT(copying, 0);
}

// [member.replace-lost]. The moves of all such shards counted as begun: they were neither paused
// nor took turns, and each found the same room free on the new disk.
TEST_F(ReconcilerTest, AShardThatReplacesALostCopyHasNotBegunToMove) {
  PretendCluster cluster(3, 16, 3, 1);
  cluster.state.paused = true;
  const NodeId fourth = cluster.Join();
  Run(&cluster, std::chrono::seconds(2));
  LoseCopiesOn(&cluster, NodeId(3));
  Run(&cluster, std::chrono::seconds(1));
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::REPLACE, NodeId(3), fourth).ok());
  Run(&cluster, std::chrono::seconds(5));
  EXPECT_EQ(cluster.ReplicasOn(fourth), 0U);
  cluster.state.paused = false;
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.ReplicasOn(fourth), 17U);
  ExpectNothingWrong(cluster);
}

// [member.moves-go-on]. The lost copy's node is dead, too: no move counted, and all began at once.
TEST_F(ReconcilerTest, AMoveTakesItsTurnThoughAnotherOfItsLearnersIsHindered) {
  PretendCluster cluster(3, 16, 3, 1);
  cluster.state.paused = true;
  const NodeId fourth = cluster.Join();
  cluster.nodes[fourth].is_filled_slowly = true;
  Run(&cluster, std::chrono::seconds(2));
  LoseCopiesOn(&cluster, NodeId(3));
  cluster.Kill(NodeId(3));
  Run(&cluster, std::chrono::seconds(10));
  cluster.state.paused = false;
  Run(&cluster, std::chrono::seconds(5));
  EXPECT_EQ(cluster.ReplicasOn(fourth), cluster.options.moves_per_node);
}

// [member.moves-go-on]
TEST_F(ReconcilerTest, NodesWhoseLogsHangMakeNoMajorityAndAreHandedNoRole) {
  PretendCluster cluster(7, 256, 3, 1);
  Run(&cluster, std::chrono::seconds(2));
  for (const NodeId node : {NodeId(6), NodeId(7)}) {
    cluster.nodes[node].log_stalled_ms = 60'000;
    cluster.nodes[node].is_mute = true;
  }
  const auto roles_of_stalled = [&cluster] {
    return std::ranges::count_if(cluster.shards,
                                 [](const auto& shard) { return shard.primary >= NodeId(6); });
  };
  for (auto& shard : cluster.shards) {
    const auto well = std::ranges::min(shard.members.voters, {}, &raft::Member::node);
    if (shard.primary >= NodeId(6)) shard.primary = well.node;
  }
  ASSERT_TRUE(cluster.Change(proto::ChangeNode::DRAIN, NodeId(1)).ok());
  for (int second = 0; second < 300; ++second) {
    Run(&cluster, std::chrono::seconds(1));
    ASSERT_EQ(roles_of_stalled(), 0) << "after " << second << " s";
  }
  EXPECT_EQ(std::ranges::count(cluster.shards, NodeId(1), &PretendCluster::Shard::primary), 0);
}

// [member.moves-go-on]. On a quiet shard a stalled voter keeps up, and was waited for as successor.
TEST_F(ReconcilerTest, AMoveWaitsForNoStalledSuccessor) {
  PretendCluster cluster(5, 1, 3, 1);
  Run(&cluster, std::chrono::seconds(20));
  const Nodes place = cluster.state.map.PlaceOf(ShardId(0));
  Nodes target = Without({NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)}, place);
  target.push_back(place[1]);
  cluster.nodes[place[1]].log_stalled_ms = 10'000;
  cluster.state.map.moves[ShardId(0)] = {target, ring::MoveCause::kBalance};
  Run(&cluster, std::chrono::seconds(10));
  EXPECT_TRUE(IsSameSet(NodesOf(cluster.shards[0].members.voters), target))
      << cluster.last.moves[ShardId(0)].stuck;
}

TEST_F(ReconcilerTest, TwoFullDisksOfThreeMoveOntoAnEmptyOne) {
  PretendCluster cluster(3, 16, 3, 1);
  for (const std::uint32_t id : {2U, 3U}) cluster.nodes[NodeId(id)].room = storage::DiskRoom::kFull;
  for (auto& shard : cluster.shards) shard.primary = NodeId(1);  // The full ones have handed over.
  const NodeId fourth = cluster.Join();
  Run(&cluster, std::chrono::seconds(60));
  EXPECT_TRUE(cluster.state.map.moves.empty());
  EXPECT_EQ(cluster.ReplicasOn(fourth), 12U);
  ExpectNothingWrong(cluster);
}

}  // namespace
}  // namespace ringfort::meta
