#include "node/group_commit.h"

#include <gtest/gtest.h>

namespace ringfort::node {
namespace {

TEST(GroupCommit, OneWriterWaitsForNobody) {
  GroupCommit group;
  for (int i = 0; i < 10; ++i) {
    EXPECT_FALSE(group.has_many_writers());
    group.OnWrite(1);
  }
}

TEST(GroupCommit, AGroupThatWasSplitGrowsTogetherAgain) {
  GroupCommit group;
  for (const std::size_t entries : {64U, 40U, 24U}) group.OnWrite(entries);
  EXPECT_TRUE(group.has_many_writers());
  EXPECT_FALSE(group.IsComplete(63));
  EXPECT_TRUE(group.IsComplete(64));
}

TEST(GroupCommit, ABurstIsForgotten) {
  GroupCommit group;
  for (const std::size_t entries : {1000U, 8U, 8U, 8U, 8U}) group.OnWrite(entries);
  EXPECT_TRUE(group.IsComplete(8));
}

}  // namespace
}  // namespace ringfort::node
