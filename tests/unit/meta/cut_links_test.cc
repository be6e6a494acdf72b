// [liveness.cut-link]: who leads while links are cut.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

#include "meta/node_sets.h"
#include "tests/unit/meta/pretend_cluster.h"

namespace ringfort::meta {
namespace {

class CutLinksTest : public testing::Test {
 protected:
  void TearDown() override { EXPECT_EQ(cluster_.wrong, std::vector<std::string>()); }

  /// How many orders were given meanwhile.
  std::size_t Pass(int seconds) {
    std::size_t orders = 0;
    for (const auto end = cluster_.now + std::chrono::seconds(seconds); cluster_.now < end;) {
      cluster_.Step();
      orders += cluster_.last.orders.size();
    }
    return orders;
  }
  PretendCluster::Node& node(std::uint32_t id) { return cluster_.nodes.at(NodeId(id)); }
  void Cut(std::uint32_t one, std::uint32_t other) {
    node(one).unheard.insert(NodeId(other));
    node(other).unheard.insert(NodeId(one));
  }
  [[nodiscard]] std::ptrdiff_t LedBy(std::uint32_t id) const {
    return std::ranges::count(cluster_.shards, NodeId(id), &PretendCluster::Shard::primary);
  }
  [[nodiscard]] bool HearsItsVoters(const PretendCluster::Shard& shard) const {
    return std::ranges::none_of(shard.members.voters, [&](const raft::Member& voter) {
      return cluster_.nodes.at(shard.primary).unheard.contains(voter.node);
    });
  }
  [[nodiscard]] std::uint32_t MetaPrimary() const { return cluster_.shards.back().primary.value(); }

  PretendCluster cluster_{3, 32, 3, 1};
};

TEST_F(CutLinksTest, WhoHearsBothEndsLeadsUntilTheLinkIsBack) {
  Pass(10);
  Cut(1, 2);
  EXPECT_EQ(Pass(4), 0);
  Pass(3);
  EXPECT_EQ(LedBy(3), 33);
  cluster_.ReplaceMetaPrimary();
  EXPECT_EQ(Pass(20), 0);
  node(1).unheard = node(2).unheard = {};
  EXPECT_TRUE(cluster_.Settle(8));
}

TEST_F(CutLinksTest, NoRoleMovesForANodeThatDiesOrComesBack) {
  Pass(10);
  cluster_.Kill(NodeId(2));
  node(1).unheard = {NodeId(2)};
  EXPECT_EQ(Pass(3), 0) << "node 3 has not yet noticed";
  node(3).unheard = {NodeId(2)};
  EXPECT_EQ(Pass(15), 0);
  node(3).unheard = {};
  EXPECT_EQ(Pass(3), 0) << "node 1 has not yet noticed";
}

TEST_F(CutLinksTest, WhatANodeSaidBeforeItWasSilentCountsAnew) {
  Pass(10);
  Cut(1, 2);
  Pass(1);
  node(3).is_heard = false;
  Pass(10);
  node(3).is_heard = true;
  EXPECT_EQ(Pass(4), 0);
  EXPECT_GT(Pass(3), 0);
}

TEST_F(CutLinksTest, NodesOfTwoReleasesAreNotCompared) {
  node(3).release = "0.2.0";
  cluster_.Kill(NodeId(2));
  node(1).unheard = {NodeId(2)};
  EXPECT_EQ(Pass(20), 0);
}

TEST_F(CutLinksTest, ASlowDiskAndACutLinkPassNoRoleToAndFro) {
  Cut(1, 2);
  Pass(10);
  ASSERT_EQ(LedBy(3), 33);
  node(1).log_sync_ms = node(2).log_sync_ms = {1, 1, 1};
  node(3).log_sync_ms = {100, 100, 100};
  EXPECT_EQ(Pass(10), 0);
  EXPECT_TRUE(cluster_.last.slow_disks.contains(NodeId(3)));
}

// No node of a shard with both ends is ready then.
TEST_F(CutLinksTest, ANodeWithACutLinkLeadsTheShardsThatDoNotNeedIt) {
  cluster_ = PretendCluster(4, 32, 3, 1);
  Cut(1, 2);
  Cut(3, 4);
  Pass(10);
  for (const PretendCluster::Shard& shard : cluster_.shards) EXPECT_TRUE(HearsItsVoters(shard));
  EXPECT_EQ(Pass(10), 0);
}

TEST_F(CutLinksTest, TheMetaGroupIsLedByWhoHearsAllNodes) {
  cluster_ = PretendCluster(8, 32, 3, 1);
  const std::uint32_t before = MetaPrimary();
  std::uint32_t outside = 1;
  while (Contains(cluster_.state.map.meta, NodeId(outside))) ++outside;
  Cut(before, outside);
  node(outside).is_heard = false;
  Pass(10);
  EXPECT_NE(MetaPrimary(), before);
  node(outside).is_heard = true;
  cluster_.ReplaceMetaPrimary();
  Pass(10);
  EXPECT_EQ(Pass(10), 0);
  EXPECT_NE(MetaPrimary(), before);
}

// [member.repair-after]. The run: a link of the meta group's primary came and went, and each
// hand-over began the wait for a dead node anew.
TEST_F(CutLinksTest, TheMetaGroupKeepsItsPrimaryUntilANodeThatIsOutIsLost) {
  for (const bool is_dead : {true, false}) {
    cluster_ = PretendCluster(5, 32, 3, 1);
    ASSERT_EQ(MetaPrimary(), 1);
    if (is_dead) {
      cluster_.Kill(NodeId(5));
      for (std::uint32_t id = 1; id < 5; ++id) node(id).unheard = {NodeId(5)};
    } else {
      node(5).log_stalled_ms = 1'000'000;
    }
    Pass(15);
    Cut(1, 2);
    node(2).is_heard = false;
    Pass(14);
    EXPECT_EQ(MetaPrimary(), 1);
    Pass(10);
    EXPECT_NE(MetaPrimary(), 1);
  }
}

// The run: the role went to the one node that heard it, and it was never replaced.
TEST_F(CutLinksTest, ANodeThatSeveralMissStaysLost) {
  cluster_ = PretendCluster(7, 32, 3, 1);
  std::uint32_t outside = 1;
  while (Contains(cluster_.state.map.meta, NodeId(outside))) ++outside;
  const Nodes voters = cluster_.state.map.meta;
  Cut(voters[0].value(), outside);
  Cut(voters[1].value(), outside);
  node(outside).is_heard = false;
  Pass(60);
  EXPECT_EQ(MetaPrimary(), voters[0].value());
}

// The run: the role went to who heard all voters, and not the new node.
TEST_F(CutLinksTest, ANewNodeCountsBeforeAVoter) {
  Pass(10);
  node(cluster_.Join().value()).is_filled_slowly = true;
  Pass(1);
  ASSERT_TRUE(cluster_.Change(proto::ChangeNode::DRAIN, NodeId(3)).ok());
  Cut(1, 4);
  Cut(2, 3);
  node(4).is_filled_slowly = false;
  Pass(180);
  EXPECT_EQ(cluster_.ReplicasOn(NodeId(3)), 0);
}

TEST_F(CutLinksTest, AMajorityCountsBeforeANewNode) {
  cluster_ = PretendCluster(5, 32, /*replicas=*/5, 1);
  Pass(10);
  node(cluster_.Join().value()).is_filled_slowly = true;
  Pass(1);
  ASSERT_TRUE(cluster_.Change(proto::ChangeNode::DRAIN, NodeId(5)).ok());
  Cut(1, 6);
  for (const std::uint32_t other : {3U, 4U, 5U}) Cut(2, other);
  const auto before = LedBy(2);
  Pass(20);
  EXPECT_LT(LedBy(2), before);
}

TEST_F(CutLinksTest, AMoveThatIsStuckGetsAnotherPrimary) {
  Pass(10);
  node(cluster_.Join().value()).is_filled_slowly = true;
  Pass(1);
  ASSERT_TRUE(cluster_.Change(proto::ChangeNode::DRAIN, NodeId(3)).ok());
  Pass(5);
  Cut(1, 4);
  node(4).is_filled_slowly = false;
  Pass(120);
  EXPECT_EQ(cluster_.ReplicasOn(NodeId(3)), 0);
  EXPECT_EQ(LedBy(2), 33);
}

TEST_F(CutLinksTest, AMoveThatCopiesKeepsItsPrimary) {
  Pass(10);
  node(cluster_.Join().value()).is_filled_slowly = true;
  Pass(5);
  std::vector<std::pair<ShardId, NodeId>> copying;
  for (const auto& [shard, move] : cluster_.last.moves) {
    if (move.begun) copying.emplace_back(shard, cluster_.shards[shard.value()].primary);
  }
  ASSERT_FALSE(copying.empty());
  const auto [shard, primary] = copying.front();
  const Nodes& place = cluster_.state.map.PlaceOf(shard);
  const Nodes stay = Without(place, Without(place, cluster_.state.map.TargetOf(shard)));
  // The one that is left stays in the shard, and hears all.
  const NodeId third = Without(stay, {primary}).front();
  Cut(primary.value(), Without(place, {primary, third}).front().value());
  Pass(20);
  EXPECT_EQ(cluster_.shards[shard.value()].primary, primary);
}

}  // namespace
}  // namespace ringfort::meta
