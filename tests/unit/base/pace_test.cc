#include "base/pace.h"

#include <gtest/gtest.h>

namespace ringfort {
namespace {

using std::chrono::milliseconds;

constexpr MonotonicTime kPaceStart{std::chrono::hours(5)};

TEST(Pace, ABurstAndThenOneInEachPause) {
  Pace pace(3, milliseconds(10));
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(pace.WaitOf(7, kPaceStart), Duration(0));
    pace.Count(7, kPaceStart);
  }
  EXPECT_EQ(pace.WaitOf(7, kPaceStart), milliseconds(10));
  EXPECT_EQ(pace.WaitOf(8, kPaceStart), Duration(0)) << "another";
  EXPECT_EQ(pace.WaitOf(7, kPaceStart + milliseconds(10)), Duration(0));
}

TEST(Pace, NobodyHasNone) {
  Pace pace(1, std::chrono::hours(1));
  for (int i = 0; i < 100; ++i) pace.Count(0, kPaceStart);
  EXPECT_EQ(pace.WaitOf(0, kPaceStart), Duration(0));
}

// Each replica has one, and kept 4,096 connections that had ended long ago.
TEST(Pace, ForgetsWhoCameLongAgo) {
  Pace pace(1, milliseconds(10));
  for (int who = 1; who < 4000; ++who) pace.Count(who, kPaceStart + std::chrono::hours(who));
  EXPECT_LE(pace.size(), 16U);
}

}  // namespace
}  // namespace ringfort
