// What a client may ask in a second: a burst, and then as much as the limit says.
#include "net/allowance.h"

#include <gtest/gtest.h>

#include "net/client_requester.h"

namespace ringfort::net {
namespace {

using std::chrono::milliseconds;

MonotonicTime At(int ms) {
  return MonotonicTime(std::chrono::hours(1) + milliseconds(ms));
}

TEST(Allowance, OfRequests) {
  Allowance allowance({.requests_per_second = 100});
  int taken = 0;
  while (allowance.Take(1, At(0)) == Duration(0)) ++taken;
  EXPECT_NEAR(taken, 100, 1) << "a second's worth at once";
  EXPECT_EQ(allowance.Take(1, At(0)), milliseconds(20)) << "after the one that waits already";
  EXPECT_EQ(allowance.Take(1, At(0)), milliseconds(30));
  for (int i = 0; i < 1000; ++i) allowance.Take(1, At(0));
  EXPECT_LE(allowance.Take(1, At(0)), milliseconds(1010)) << "who waits may never come";
  taken = 0;
  for (int ms = 1; ms <= 3000; ++ms) taken += allowance.Take(1, At(ms)) == Duration(0) ? 1 : 0;
  EXPECT_NEAR(taken, 300, 2);
  EXPECT_EQ(allowance.Take(1 << 30, At(60'000)), Duration(0)) << "bytes have no limit";
}

TEST(Allowance, OfBytes) {
  Allowance allowance({.bytes_per_second = 1000});
  EXPECT_EQ(allowance.Take(5000, At(0)), Duration(0)) << "or it could never come";
  EXPECT_EQ(allowance.Take(1, At(0)), milliseconds(4000));
  EXPECT_EQ(allowance.Take(1, At(4000)), Duration(0));
}

TEST(Allowance, OfScans) {
  Allowance allowance({.scans = 2});
  EXPECT_TRUE(allowance.BeginScan());
  EXPECT_TRUE(allowance.BeginScan());
  EXPECT_FALSE(allowance.BeginScan());
  EXPECT_FALSE(allowance.BeginScan()) << "who is refused does not count";
  allowance.EndScan();
  EXPECT_TRUE(allowance.BeginScan());
  EXPECT_EQ(allowance.Take(1, At(0)), Duration(0));
}

// Else a large get would be refused for its own size, each time that it comes.
TEST(Allowance, ARequestHasNoPartInWhatAnswersHaveUsedUp) {
  Allowance allowance({.bytes_per_second = 1000});
  EXPECT_EQ(allowance.Take(5000, At(0)), Duration(0));
  EXPECT_EQ(allowance.WaitOfAnswers(At(0)), Duration(0));
  allowance.Charge(3000, At(0));
  EXPECT_EQ(allowance.WaitOfAnswers(At(0)), milliseconds(2000));
}

TEST(ClientRequester, HasReadsWaitOnlyBeyondItsGraceAndOnlyWithLimits) {
  ClientRequester requester(std::make_shared<Allowance>(RateLimits{.bytes_per_second = 1000}),
                            milliseconds(250));
  requester.Charge(9000, At(0));  // As an operator.
  requester.set_has_limits(true);
  requester.Charge(1250, At(0));
  EXPECT_EQ(requester.WaitToRead(At(0)), Duration(0));
  requester.Charge(750, At(0));
  EXPECT_EQ(requester.WaitToRead(At(0)), milliseconds(1000));
  requester.set_has_limits(false);
  EXPECT_EQ(requester.WaitToRead(At(0)), Duration(0));
}

TEST(ClientRequester, NeverHasTheNumberOfOneThatHasEnded) {
  const std::uint64_t ended = std::make_shared<ClientRequester>(nullptr, Duration(0))->number();
  EXPECT_NE(ended, 0U);
  EXPECT_NE(std::make_shared<ClientRequester>(nullptr, Duration(0))->number(), ended);
}

TEST(Allowances, AreNotFilledByDialingAnew) {
  Allowances allowances({.bytes_per_second = 1000});
  EXPECT_EQ(allowances.Of("a", At(0))->Take(5000, At(0)), Duration(0));
  EXPECT_EQ(allowances.Of("a", At(0))->Take(1, At(0)), milliseconds(4000));
  const std::weak_ptr<Allowance> left = allowances.Of("a", At(0));
  allowances.Of("b", At(5000));
  EXPECT_TRUE(left.expired()) << "what is paid for is forgotten";
}

// The run: 10,000 clients dial together, and each hello looks at all who came before.
TEST(Allowances, AreNotAllLookedAtForEachNewcomer) {
  Allowances allowances({.requests_per_second = 1});
  const std::weak_ptr<Allowance> left = allowances.Of("a", At(0));
  allowances.Of("b", At(999));
  EXPECT_FALSE(left.expired());
  allowances.Of("c", At(1000));
  EXPECT_TRUE(left.expired());
}

TEST(Allowances, AreSharedByTheConnectionsOfOneClient) {
  Allowances none({});
  EXPECT_EQ(none.Of("a", At(0)), nullptr);
  Allowances allowances({.requests_per_second = 1});
  const auto first = allowances.Of("a", At(0));
  EXPECT_EQ(allowances.Of("a", At(0)), first);
  EXPECT_NE(allowances.Of("b", At(0)), first);
}

}  // namespace
}  // namespace ringfort::net
