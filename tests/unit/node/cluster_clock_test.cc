// The time of day among clocks of which some are wrong [expiry.primary-clock].
#include "node/cluster_clock.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

constexpr std::uint64_t kNowUs = 1'700'000'000'000'000;
constexpr std::int64_t kHourUs = 3'600'000'000;

class SetWallClock final : public env::WallClock {
 public:
  [[nodiscard]] std::chrono::system_clock::time_point Now() const override {
    return std::chrono::system_clock::time_point(std::chrono::microseconds(us));
  }
  std::uint64_t us = kNowUs;
};

class ClocksOfThree : public testing::Test {
 protected:
  ClocksOfThree() { clock_.SetPeers({NodeId(2), NodeId(3)}); }

  void Pass(Duration time) {
    now_ += time;
    true_us_ += static_cast<std::uint64_t>(time / 1us);
  }
  /// So far ahead of the truth is each clock for some time, node 1's too.
  void Show(std::int64_t own_us, std::int64_t second_us, std::int64_t third_us) {
    for (int beats = 0; beats < 5; ++beats) {
      Pass(10s);
      wall_.us = true_us_ + static_cast<std::uint64_t>(own_us);
      clock_.Hear(NodeId(2), true_us_ + static_cast<std::uint64_t>(second_us), now_);
      clock_.Hear(NodeId(3), true_us_ + static_cast<std::uint64_t>(third_us), now_);
      clock_.Look(now_);
    }
  }
  /// How far it is ahead of the truth; none: no other clock bears it out.
  [[nodiscard]] std::optional<std::int64_t> Agreed() const {
    const replica::TimeOfDay day = clock_.Read(now_);
    if (day.at_least == ShardTime()) return std::nullopt;
    return static_cast<std::int64_t>(day.at_least.value() - true_us_);
  }

  MonotonicTime now_{100h};
  std::uint64_t true_us_ = kNowUs;
  SetWallClock wall_;
  ClusterClock clock_{&wall_, now_};
};

TEST_F(ClocksOfThree, TheOneThatIsWrongDoesNotCount) {
  EXPECT_EQ(Agreed(), std::nullopt) << "nobody was heard";
  Show(0, 5, kHourUs);
  EXPECT_EQ(Agreed(), 5);
  Show(0, -kHourUs, -5);
  EXPECT_EQ(Agreed(), -5);
  Show(kHourUs, 0, 7);
  EXPECT_EQ(Agreed(), 7);
}

TEST_F(ClocksOfThree, BetweenLooksItGoesByTheMonotonicClock) {
  Show(0, 0, 0);
  wall_.us += kHourUs;  // It jumps, and nobody has looked yet.
  Pass(2s);
  EXPECT_EQ(Agreed(), 0);
}

// A link was slow, or this process stood still.
TEST_F(ClocksOfThree, WhatComesLateDoesNotSetItBack) {
  Show(0, 0, 0);
  const std::uint64_t sent_us = true_us_;
  Pass(5s);
  for (const std::uint32_t peer : {2U, 3U}) clock_.Hear(NodeId(peer), sent_us, now_);
  EXPECT_EQ(Agreed(), 0);
}

TEST_F(ClocksOfThree, ItIsKnownAsSoonAsAMajorityIsHeard) {
  clock_.Hear(NodeId(3), true_us_ + 9, now_);
  EXPECT_EQ(Agreed(), 0);
}

// The shard's last write was an hour ago, and its clock must not jump when a third node starts.
TEST_F(ClocksOfThree, TwoOfFiveThatStartKnowHowLongTheyWereAway) {
  clock_.SetPeers({NodeId(2), NodeId(3), NodeId(4), NodeId(5)});
  replica::ShardClock shard;
  shard.Set(now_, ShardTime(true_us_ - kHourUs));
  clock_.Hear(NodeId(2), true_us_, now_);
  EXPECT_EQ(shard.Read(now_, clock_.Read(now_)), ShardTime(true_us_));
}

TEST_F(ClocksOfThree, OfTwoThatAreFarApartNoneIsBelievedToBeAhead) {
  clock_.SetPeers({NodeId(2)});
  Show(kHourUs, 0, 0);
  EXPECT_EQ(Agreed(), 0);
  Show(0, kHourUs, 0);
  EXPECT_EQ(Agreed(), 0);
  EXPECT_EQ(clock_.Read(now_).at_most, ShardTime(true_us_ + kHourUs));
  Show(0, 1000, 0);
  EXPECT_EQ(Agreed(), 0);
}

// Node 3 is dead. This machine is 50 ppm fast, and so is what it takes for node 3's clock.
TEST_F(ClocksOfThree, TheClockOfWhoIsLongGoneIsNoSecondVoteOfThisOne) {
  Show(0, 0, 0);
  for (int minute = 0; minute < 7 * 24 * 60; ++minute) {
    Pass(1min);
    now_ += 3ms;
    wall_.us += 60'003'000;
    clock_.Hear(NodeId(2), true_us_, now_);
    clock_.Look(now_);
    ASSERT_LT(Agreed().value(), 200'000) << "after minute " << minute;
  }
}

TEST_F(ClocksOfThree, WhatNoClockShowsIsPassedOver) {
  clock_.Hear(NodeId(2), 0, now_);
  clock_.Hear(NodeId(3), ~std::uint64_t{0}, now_);
  EXPECT_EQ(Agreed(), std::nullopt);
  EXPECT_EQ(clock_.Read(now_).at_most, ShardTime(kNowUs));
}

}  // namespace
}  // namespace ringfort::node
