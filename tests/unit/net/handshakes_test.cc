#include "net/handshakes.h"

#include <gtest/gtest.h>

#include "net/address.h"

namespace ringfort::net {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Handshakes, AFloodFromOneAddressWaitsAndThenIsTurnedAway) {
  const MonotonicTime now(std::chrono::hours(5));
  Handshakes turns;
  for (int i = 0; i < 200; ++i) ASSERT_EQ(turns.TakeTurn(1, now), Duration(0));
  for (int i = 1; i <= 200; ++i) ASSERT_EQ(turns.TakeTurn(1, now), i * milliseconds(5));
  EXPECT_EQ(turns.TakeTurn(1, now), std::nullopt);
  EXPECT_EQ(turns.TakeTurn(2, now), Duration(0)) << "another address";
  EXPECT_EQ(turns.TakeTurn(1, now + seconds(2)), Duration(0));
}

TEST(NetworkNumber, IsOfAHostOrOfItsNetwork) {
  EXPECT_EQ(NetworkNumber("10.0.0.1:1"), NetworkNumber("10.0.0.1:2"));
  EXPECT_NE(NetworkNumber("10.0.0.1:1"), NetworkNumber("10.0.0.2:1"));
  EXPECT_EQ(NetworkNumber("[2001:db8:1:2::1]:1"), NetworkNumber("[2001:db8:1:2:3::9]:1"));
  EXPECT_NE(NetworkNumber("[2001:db8:1:2::1]:1"), NetworkNumber("[2001:db8:1:3::1]:1"));
}

}  // namespace
}  // namespace ringfort::net
