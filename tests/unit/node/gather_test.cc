// A look at all replicas lets requests in, and still ends soon (decision 0054).
#include "node/gather.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "tests/unit/node/lone_loop.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

/// It has begun: the first slice is done.
class LookAtManyReplicas : public testing::Test {
 protected:
  using Shards = std::vector<ShardId>;

  LookAtManyReplicas() {
    for (std::uint32_t i = 100; i < 1100; ++i) world_.Add(all_.emplace_back(i));
    world_.loop().RunTasks();
    GatherReplicas<Shards>(
        &world_.loop(), {&world_.shards()},
        [this](ShardLoop&, const replica::Replica& replica, Shards* found) {
          found->push_back(replica.shard());
          ++visits_;
        },
        [this](std::vector<Shards> found) { found_ = std::move(found.front()); });
    world_.loop().RunTask();
  }

  LoneLoop world_;
  Shards all_ = {LoneLoop::kShard};
  Shards found_;
  std::size_t visits_ = 0;
};

TEST_F(LookAtManyReplicas, NoTaskVisitsMoreThanASlice) {
  do {
    EXPECT_LE(std::exchange(visits_, 0), ShardLoopOptions().slice_replicas);
  } while (world_.loop().RunTask());
  EXPECT_EQ(found_, all_);
}

// With slices of one size it would take three seconds, and the node would be taken for dead.
TEST_F(LookAtManyReplicas, SlicesGrowOnABusyLoop) {
  for (int turn = 0; turn < 2; ++turn) {
    EXPECT_LT(visits_, all_.size());
    world_.loop().Hang(100ms);
    world_.loop().RunTask();
  }
  EXPECT_EQ(visits_, all_.size());
}

TEST_F(LookAtManyReplicas, ReplicasMayComeAndGoMeanwhile) {
  world_.shards().Remove(ShardId(900));
  std::erase(all_, ShardId(900));
  world_.Add(all_.emplace_back(2000));
  world_.loop().RunTasks();
  EXPECT_EQ(found_, all_);
}

TEST_F(LookAtManyReplicas, EndsWithOneTaskAfterAStop) {
  world_.shards().Stop();
  world_.loop().RunTask();
  EXPECT_EQ(visits_, all_.size());
}

}  // namespace
}  // namespace ringfort::node
