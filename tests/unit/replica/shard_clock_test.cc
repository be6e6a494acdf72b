// [expiry.primary-clock]
#include "replica/shard_clock.h"

#include <gtest/gtest.h>

#include <chrono>

namespace ringfort::replica {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

constexpr MonotonicTime kStart{100h};
constexpr TimeOfDay kNobodyKnows{.at_least = ShardTime(), .at_most = ShardTime(9'000'000)};

TimeOfDay AllShow(std::uint64_t us) {
  return {ShardTime(us), ShardTime(us)};
}

TEST(ShardClock, FollowsWhatTheNodesAgreeOnAndNeverGoesBack) {
  ShardClock clock;
  EXPECT_EQ(clock.Read(kStart, AllShow(5'000'000)), ShardTime(5'000'000));
  EXPECT_EQ(clock.Read(kStart, AllShow(7'000'000)), ShardTime(7'000'000));
  EXPECT_EQ(clock.Read(kStart + 1s, AllShow(1'000'000)), ShardTime(8'000'000));
}

TEST(ShardClock, GoesByTheMonotonicClockWhereNobodyAgrees) {
  ShardClock clock;
  EXPECT_EQ(clock.Read(kStart, kNobodyKnows), ShardTime(9'000'000)) << "better than none";
  EXPECT_EQ(clock.Read(kStart + 1500us, {ShardTime(), ShardTime(99'000'000)}),
            ShardTime(9'001'500));
}

// A replica leads, follows for a while, and leads again.
TEST(ShardClock, CountsNoTimeTwice) {
  ShardClock clock;
  clock.Read(kStart, AllShow(1'000'000));
  clock.Set(kStart + 10s, ShardTime(11'000'000));
  EXPECT_EQ(clock.Read(kStart + 11s, kNobodyKnows), ShardTime(12'000'000));
}

// As the replica of a new shard does: when it is made, and when it applies its first entry.
TEST(ShardClock, ALogWithoutATimeDoesNotSetIt) {
  ShardClock clock;
  clock.Set(kStart, ShardTime());
  clock.Set(kStart + 400ms, ShardTime());
  EXPECT_EQ(clock.Read(kStart + 1s, kNobodyKnows), kNobodyKnows.at_most);
}

}  // namespace
}  // namespace ringfort::replica
