// How a node divides its descriptors: RocksDB gets what the rest does not need.
#include "server/descriptors.h"

#include <gtest/gtest.h>

#include <sys/resource.h>

namespace ringfort::server {
namespace {

std::uint64_t Sum(const DescriptorBudget& budget) {
  return budget.process + budget.log + budget.peers + budget.operators + budget.unidentified +
         budget.clients + budget.tables;
}

Result<DescriptorBudget> Divide(std::uint64_t limit, std::uint64_t segments) {
  return DivideDescriptors(limit, {.loops = 2, .log_segments = segments, .clients_max = 10'000});
}

TEST(Descriptors, AreNeverMoreThanThereAre) {
  for (std::uint64_t limit = 1; limit < (1U << 21); limit += 1 + limit / 7) {
    for (const std::uint64_t segments : {4U, 32U, 2000U}) {
      const auto budget = Divide(limit, segments);
      if (!budget.ok()) {
        EXPECT_LT(limit, 1000 + 2 * segments) << budget.status().ToString();
        continue;
      }
      EXPECT_LE(Sum(*budget), limit);
      EXPECT_GE(budget->log, 2 * segments);
      EXPECT_GE(budget->tables, 64U);
      EXPECT_GE(budget->clients, 32U);
      EXPECT_LE(budget->clients, 10'000U);
    }
  }
}

TEST(Descriptors, TooFewAreRefusedWithWhatItTakes) {
  const Status few = Divide(256, 8).status();
  EXPECT_EQ(few.code(), Code::kInvalidArgument);
  EXPECT_NE(few.message().find("may have 256 files open, and the node needs 3"), std::string::npos)
      << few.message();
  const std::string said = Divide(1024, 512).status().message();
  const std::uint64_t needs = std::stoull(said.substr(said.find("needs ") + 6));
  EXPECT_TRUE(Divide(needs, 512).ok()) << said;
  EXPECT_TRUE(Divide(1024, 8).ok()) << "what a system gives everybody is enough";
  EXPECT_FALSE(Divide(1024, 1 << 20).ok()) << "a log of a million files";
}

TEST(Descriptors, ATableOfEachOfManyShardsStaysOpenWhereTheSystemAllowsIt) {
  EXPECT_GE(Divide(1U << 16, 32)->tables, 3U * 8192);
  EXPECT_GT(Divide(4096, 32)->tables, 1024U);
}

TEST(Descriptors, AreAsManyAsTheSystemAllows) {
  const std::uint64_t limit = RaiseDescriptorLimit();
  rlimit now{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &now), 0);
  EXPECT_EQ(limit, now.rlim_cur);
  EXPECT_EQ(now.rlim_cur, now.rlim_max);
}

}  // namespace
}  // namespace ringfort::server
