// [expiry.primary-clock]
#include "replica/shard_clock.h"

#include <gtest/gtest.h>

#include <chrono>

namespace ringfort::replica {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

constexpr MonotonicTime kStart{100h};
constexpr TimeOfDay kNobodyKnows{ShardTime(9'000'000), false};

TEST(ShardClock, FollowsWhatTheNodesAgreeOnAndNeverGoesBack) {
  ShardClock clock;
  EXPECT_EQ(clock.Read(kStart, {ShardTime(5'000'000), true}), ShardTime(5'000'000));
  EXPECT_EQ(clock.Read(kStart, {ShardTime(7'000'000), true}), ShardTime(7'000'000));
  EXPECT_EQ(clock.Read(kStart + 1s, {ShardTime(1'000'000), true}), ShardTime(8'000'000));
}

TEST(ShardClock, GoesByTheMonotonicClockWhereNobodyAgrees) {
  ShardClock clock;
  EXPECT_EQ(clock.Read(kStart, kNobodyKnows), ShardTime(9'000'000)) << "better than none";
  EXPECT_EQ(clock.Read(kStart + 1500us, {ShardTime(99'000'000), false}), ShardTime(9'001'500));
}

// A replica leads, follows for a while, and leads again.
TEST(ShardClock, CountsNoTimeTwice) {
  ShardClock clock;
  clock.Read(kStart, {ShardTime(1'000'000), true});
  clock.Raise(kStart + 10s, ShardTime(11'000'000));
  EXPECT_EQ(clock.Read(kStart + 11s, kNobodyKnows), ShardTime(12'000'000));
}

// As the replica of a new shard does: when it is made, and when it applies its first entry.
TEST(ShardClock, ALogWithoutATimeDoesNotSetIt) {
  ShardClock clock;
  clock.Raise(kStart, ShardTime());
  clock.Raise(kStart + 400ms, ShardTime());
  EXPECT_EQ(clock.Read(kStart + 1s, kNobodyKnows), kNobodyKnows.time);
}

}  // namespace
}  // namespace ringfort::replica
