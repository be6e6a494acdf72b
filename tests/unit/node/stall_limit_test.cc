// [liveness.common-stall]
#include "node/stall_limit.h"

#include <gtest/gtest.h>

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

/// Of a node whose peers have told these waits so long ago.
Duration LimitBeside(const std::vector<Duration>& waits, Duration ago = 0s) {
  const MonotonicTime told_at(1s);
  std::vector<NodeId> peers;
  for (std::uint32_t i = 1; i <= waits.size(); ++i) peers.emplace_back(i);
  StallLimit limit(600ms);
  limit.SetPeers(peers);
  for (std::size_t i = 0; i < waits.size(); ++i) limit.Hear(peers[i], waits[i], told_at);
  limit.Hear(NodeId(77), 0s, told_at);  // A stranger counts for nothing.
  limit.SetPeers(peers);                // Nor does a new map.
  limit.Look(0s, told_at + ago);
  return limit.get();
}

TEST(StallLimitTest, FollowsTheSecondBestPeer) {
  EXPECT_EQ(LimitBeside({0ms, 200ms}), 600ms);
  EXPECT_EQ(LimitBeside({0ms, 500ms}), 1500ms);
  EXPECT_EQ(LimitBeside({500ms, 0ms}), 1500ms);
  EXPECT_EQ(LimitBeside({1s, 0ms, 1s, 0ms}), 600ms);
}

TEST(StallLimitTest, IsBoundedWhateverPeersSayOrDoNotSay) {
  EXPECT_EQ(LimitBeside({1000h, 1000h}), 5400ms);
  EXPECT_EQ(LimitBeside({0ms, 0ms}, /*ago=*/601ms), 5400ms);
  EXPECT_EQ(LimitBeside({}), 5400ms);
}

TEST(StallLimitTest, ASlowDiskNeverLooksFarBetterThanItsLikeAndSoonLooksWellAgain) {
  for (const Duration sync : {700ms, 1500ms, 2500ms}) {
    StallLimit peer(600ms);
    MonotonicTime now(0s);
    for (; now < MonotonicTime(20s); now += 50ms) {
      peer.Look(now.time_since_epoch() % sync, now);
      EXPECT_TRUE(now < MonotonicTime(sync) || LimitBeside({0s, peer.own_wait()}) > sync);
    }
    peer.Look(0s, now + 1800ms);
    EXPECT_EQ(peer.own_wait(), 0s);
  }
}

}  // namespace
}  // namespace ringfort::node
