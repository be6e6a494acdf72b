// [liveness.slow-disk]: which disks are slow, and who leads then.
#include "meta/slow_disks.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "tests/unit/meta/pretend_cluster.h"

namespace ringfort::meta {
namespace {

class SlowDisksTest : public testing::Test {
 protected:
  using Syncs = std::vector<std::uint32_t>;

  /// The nodes report these, from node 1 on. Whether that one is slow then.
  bool IsSlowWith(const std::vector<Syncs>& each) {
    for (std::uint32_t node = 0; const Syncs& syncs : each) {
      cluster_.nodes.at(NodeId(++node)).log_sync_ms = syncs;
    }
    for (int i = 0; i < 30; ++i) cluster_.Step();
    return cluster_.last.slow_disks.contains(NodeId(1));
  }
  [[nodiscard]] std::ptrdiff_t LedBy(std::uint32_t node) const {
    return std::ranges::count(cluster_.shards, NodeId(node), &PretendCluster::Shard::primary);
  }

  const Syncs quick_ = Syncs(kSyncSeconds, 1);
  const Syncs slow_{100, 100, 100};
  PretendCluster cluster_{3, 32, 3, 1};
};

TEST_F(SlowDisksTest, TakesThreeSecondsInARowAboveTheLimit) {
  EXPECT_TRUE(IsSlowWith({{20, 20, 20}, quick_, quick_}));
  EXPECT_FALSE(IsSlowWith({{19, 19, 19}, quick_, quick_}));
  EXPECT_FALSE(IsSlowWith({{900, 900, 1, 900, 900}, quick_, quick_}));
  cluster_.options.slow_sync = Duration(0);
  EXPECT_FALSE(IsSlowWith({slow_, quick_, quick_}));
}

TEST_F(SlowDisksTest, TakesAMajorityThatWasMuchQuickerThen) {
  EXPECT_TRUE(IsSlowWith({slow_, {25}, {25}}));
  EXPECT_FALSE(IsSlowWith({slow_, {26}, quick_}));
  EXPECT_FALSE(IsSlowWith({slow_, {}, {}})) << "idle, or of an older release";
  EXPECT_FALSE(IsSlowWith({slow_, {100, 100, 1}, {100, 100, 1}})) << "their reports are older";
  const Syncs were_slow{1, 1, 1, 1, 1, 100, 100, 100};
  EXPECT_FALSE(IsSlowWith({were_slow, were_slow, were_slow}));
}

TEST_F(SlowDisksTest, OthersLeadUntilItHasBeenQuickForAWhile) {
  ASSERT_TRUE(cluster_.Settle());
  const std::vector before{LedBy(1), LedBy(2), LedBy(3)};
  ASSERT_TRUE(IsSlowWith({slow_, quick_, quick_}));
  EXPECT_EQ(LedBy(1), 0);
  EXPECT_GT(LedBy(2), before[1]);
  EXPECT_GT(LedBy(3), before[2]);

  Syncs long_ago = slow_;
  long_ago.insert(long_ago.begin(), 29, 1);
  cluster_.ReplaceMetaPrimary();
  EXPECT_TRUE(IsSlowWith({long_ago}));
  EXPECT_TRUE(cluster_.last.orders.empty());
  EXPECT_EQ(LedBy(1), 0);

  long_ago.insert(long_ago.begin(), 1);
  EXPECT_FALSE(IsSlowWith({long_ago}));
  EXPECT_EQ(LedBy(1), before[0]);
}

TEST_F(SlowDisksTest, ANodeWithAFullDiskIsNoSuccessor) {
  ASSERT_TRUE(cluster_.Settle());
  const auto before = LedBy(2);
  cluster_.nodes.at(NodeId(2)).room = storage::DiskRoom::kFull;
  ASSERT_TRUE(IsSlowWith({slow_, quick_, quick_}));
  EXPECT_EQ(LedBy(1), 0);
  EXPECT_EQ(LedBy(2), before);
}

TEST_F(SlowDisksTest, AShardWithoutAQuickMajorityStays) {
  cluster_ = PretendCluster(3, 32, /*replicas=*/2, 1);
  ASSERT_TRUE(cluster_.Settle());
  ASSERT_TRUE(IsSlowWith({slow_, quick_, quick_}));
  EXPECT_GE(LedBy(1), 10);
}

}  // namespace
}  // namespace ringfort::meta
