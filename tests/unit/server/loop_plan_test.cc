// What --io_threads and --loop_cpus lead to.
#include "server/loop_plan.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

namespace ringfort::server {
namespace {

TEST(LoopPlan, HasHalfOfTheAllowedProcessorsWithinItsBounds) {
  EXPECT_EQ(PlanLoops(0, {}, {5})->count, 1U);
  EXPECT_EQ(PlanLoops(0, {}, {4, 5, 6, 7, 9})->count, 2U);
  EXPECT_EQ(PlanLoops(3, {}, {5})->count, 3U);
  std::set<std::size_t> many;
  while (many.size() < 256) many.insert(many.size());
  EXPECT_EQ(PlanLoops(0, {}, many)->count, kLoopsMax);
  EXPECT_TRUE(PlanLoops(0, {}, many)->cpus.empty());
  EXPECT_EQ(PlanLoops(0, {}, many, /*quota=*/4)->count, 2U);
  EXPECT_EQ(PlanLoops(8, {}, many, /*quota=*/4)->count, 8U);
  EXPECT_EQ(PlanLoops(0, {}, many, /*quota=*/4, /*nodes=*/3)->count, 1U);
  EXPECT_EQ(PlanLoops(0, {}, many, /*quota=*/16, /*nodes=*/3)->count, 2U);
}

TEST(LoopPlan, HasALoopForEachProcessorThatIsNamed) {
  for (const std::size_t io_threads : {0U, 3U}) {
    const Result<LoopPlan> plan = PlanLoops(io_threads, {"12", "0", "12"}, {0, 1, 12});
    ASSERT_TRUE(plan.ok()) << plan.status().ToString();
    EXPECT_EQ(plan->count, 3U);
    EXPECT_EQ(plan->cpus, (std::vector<std::size_t>{12, 0, 12}));
  }
}

// [node.disk-threads]
TEST(PoolPlan, GrowsWithTheLoopsUpToTheDiskThreads) {
  EXPECT_EQ(PlanPools(1, 32).reads, 4U);
  EXPECT_EQ(PlanPools(1, 2).applies, 2U);
  EXPECT_EQ(PlanPools(16, 32).reads, 16U);
  EXPECT_EQ(PlanPools(16, 32).applies, 8U);
  EXPECT_EQ(PlanPools(64, 32).reads, 32U);
}

TEST(LoopPlan, SaysWhatIsWrong) {
  for (const std::string item : {"2", "", "-1", "0-1", "one", "18446744073709551616"}) {
    EXPECT_EQ(
        PlanLoops(0, {"0", item}, {0, 1}).status().message(),
        "--loop_cpus: '" + item + "' is no processor that this process may use (name some of 0,1)");
  }
  EXPECT_EQ(PlanLoops(2, {"0"}, {0, 1}).status().code(), Code::kInvalidArgument);
  EXPECT_TRUE(PlanLoops(0, std::vector<std::string>(kLoopsMax, "0"), {0}).ok());
  EXPECT_FALSE(PlanLoops(0, std::vector<std::string>(kLoopsMax + 1, "0"), {0}).ok());
}

}  // namespace
}  // namespace ringfort::server
