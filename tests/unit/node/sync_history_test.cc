// What a node tells of its syncs [liveness.slow-disk].
#include "node/sync_history.h"

#include <gmock/gmock.h>

namespace ringfort::node {
namespace {

TEST(SyncHistory, HasAMeanForEachSecondAndForgetsThem) {
  using namespace std::chrono_literals;  // NOLINT: durations
  DurationHistogram syncs;
  SyncHistory history;
  const auto after = [&](Duration passed) {
    history.Look(syncs.Read(), MonotonicTime(1h + passed));
    return history.mean_us();
  };
  EXPECT_TRUE(after(0s).empty());
  syncs.Count(1ms);
  EXPECT_TRUE(after(200ms).empty());
  syncs.Count(3ms);
  EXPECT_THAT(after(1s), testing::ElementsAre(2000));
  syncs.Count(100ms);
  EXPECT_THAT(after(4s), testing::ElementsAre(100'000, 0, 0, 2000));
  // The run: each sync takes 1.5 s. The disk never counted as slow, and writes waited for transfers
  // to its node.
  syncs.Count(1500ms);
  EXPECT_THAT(after(6s), testing::ElementsAre(1'500'000, 100'000, 100'000, 0, 0, 2000));
  EXPECT_EQ(after(37s).size(), meta::kSyncSeconds);
  EXPECT_TRUE(after(38s).empty());
}

}  // namespace
}  // namespace ringfort::node
