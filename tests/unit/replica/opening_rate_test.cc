// How fast sessions may be opened, and that nobody pays for others.
#include "replica/opening_rate.h"

#include <gtest/gtest.h>

namespace ringfort::replica {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr MonotonicTime kRateStart{std::chrono::hours(5)};
constexpr std::uint64_t kAnother = 1'000'000;

int TakeAll(OpeningRate* rate, std::uint64_t connection, std::uint64_t address, MonotonicTime now) {
  int taken = 0;
  while (rate->Take(connection, address, now) == Duration(0)) ++taken;
  return taken;
}

TEST(OpeningRate, OfAConnectionIsAFewAtOnceAndThenAPace) {
  OpeningRate rate;
  const std::uint64_t mine = 1;
  const std::uint64_t other = 2;
  EXPECT_EQ(TakeAll(&rate, mine, 1, kRateStart), 16);
  const Duration wait = rate.Take(mine, 1, kRateStart);
  EXPECT_EQ(wait, milliseconds(250));
  EXPECT_GT(rate.Take(mine, 1, kRateStart + wait - Duration(1)), Duration(0));
  EXPECT_EQ(TakeAll(&rate, mine, 1, kRateStart + wait), 1);
  EXPECT_EQ(TakeAll(&rate, other, 1, kRateStart), 16) << "another connection";
  EXPECT_EQ(TakeAll(&rate, mine, 1, kRateStart + seconds(60)), 16) << "all is forgotten";
}

TEST(OpeningRate, OfAnAddressIsBoundedWhateverConnectionsItMakes) {
  OpeningRate rate;
  int taken = 0;
  for (std::uint64_t connection = 1; connection <= 1000; ++connection)
    taken += TakeAll(&rate, connection, 1, kRateStart);
  EXPECT_EQ(taken, 1024);
  EXPECT_EQ(TakeAll(&rate, kAnother, 2, kRateStart), 16) << "another address";
  EXPECT_EQ(TakeAll(&rate, kAnother, 1, kRateStart + seconds(3)), 12) << "one in 250 ms";
}

TEST(OpeningRate, OfTheNodeItselfHasNoBound) {
  OpeningRate rate;
  for (int i = 0; i < 100'000; ++i) ASSERT_EQ(rate.Take(0, 0, kRateStart), Duration(0));
}

TEST(OpeningRate, RemembersNoMoreThanItCan) {
  OpeningRate rate;
  for (std::uint64_t connection = 1; connection <= 10'000; ++connection) {
    rate.Take(connection, connection, kRateStart);
  }
  EXPECT_GT(rate.Take(kAnother, 77'777, kRateStart), Duration(0))
      << "who came last share one place";
  EXPECT_EQ(rate.Take(kAnother, 77'777, kRateStart + seconds(60)), Duration(0));
}

}  // namespace
}  // namespace ringfort::replica
