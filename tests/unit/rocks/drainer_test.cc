#include "rocks/drainer.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <semaphore>

namespace ringfort::rocks {
namespace {

using namespace std::chrono_literals;

/// Each of its pieces lasts until the test ends it.
class Stepped final : public Drainer::Member {
 public:
  explicit Stepped(int pieces, Drainer::Next between = Drainer::Next::kAtOnce)
      : between_(between), left_(pieces) {}

  Drainer::Next DrainPiece() override {
    begun_.release();
    ended_.acquire();
    return --left_ > 0 ? between_ : Drainer::Next::kNothing;
  }
  bool Begins(std::chrono::milliseconds within = 10s) { return begun_.try_acquire_for(within); }
  void End() { ended_.release(); }

 private:
  const Drainer::Next between_;
  std::atomic<int> left_;
  std::counting_semaphore<> begun_{0};
  std::counting_semaphore<> ended_{0};
};

TEST(DrainerTest, ServesEachMemberToItsEndAndOnceForManyCalls) {
  Stepped first(2);
  Stepped second(1);
  Drainer drainer;
  drainer.Wake(&first);
  for (int piece = 0; piece < 2; ++piece) {
    EXPECT_TRUE(first.Begins());
    drainer.Wake(&second);
    EXPECT_FALSE(second.Begins(0ms));
    first.End();
  }
  EXPECT_TRUE(second.Begins());
  second.End();
  EXPECT_FALSE(second.Begins(50ms));
  second.End();  // If it has begun after all.
}

TEST(DrainerTest, ServesAgainWhoWasWokenDuringItsLastPiece) {
  Stepped member(1);
  Drainer drainer;
  drainer.Wake(&member);
  EXPECT_TRUE(member.Begins());
  drainer.Wake(&member);
  member.End();
  EXPECT_TRUE(member.Begins());
  member.End();
}

TEST(DrainerTest, WhoCannotGoOnIsServedLaterUntilItIsRemoved) {
  Stepped hindered(9, Drainer::Next::kLater);
  Stepped other(1);
  Drainer drainer;
  drainer.Wake(&hindered);
  EXPECT_TRUE(hindered.Begins());
  drainer.Wake(&other);
  hindered.End();
  EXPECT_TRUE(other.Begins());
  other.End();
  EXPECT_TRUE(hindered.Begins());
  const auto removed = std::async(std::launch::async, [&] { drainer.Remove(&hindered); });
  EXPECT_EQ(removed.wait_for(50ms), std::future_status::timeout);
  for (int piece = 2; piece <= 9; ++piece) hindered.End();
  removed.wait();
  while (hindered.Begins(0ms)) {
  }
  EXPECT_FALSE(hindered.Begins(150ms));
}

// The run: after a replay, shards with new writes waited behind the long lists of all others.
TEST(DrainerTest, WhoIsWokenGoesBeforeThoseWhosePauseIsOver) {
  Stepped paused[] = {Stepped(2, Drainer::Next::kLater), Stepped(2, Drainer::Next::kLater)};
  Stepped woken(1);
  Drainer drainer;
  for (Stepped& one : paused) drainer.Wake(&one);
  for (Stepped& one : paused) {
    EXPECT_TRUE(one.Begins());
    one.End();
  }
  EXPECT_TRUE(paused[0].Begins());
  drainer.Wake(&woken);
  paused[0].End();
  EXPECT_TRUE(woken.Begins());
  woken.End();
  EXPECT_TRUE(paused[1].Begins());
  paused[1].End();
}

TEST(DrainerTest, RemoveWaitsOnlyForTheMembersOwnPiece) {
  Stepped served(1);
  Stepped queued(1);
  Drainer drainer;
  drainer.Wake(&served);
  drainer.Wake(&queued);
  EXPECT_TRUE(served.Begins());
  drainer.Remove(&queued);
  const auto removed = std::async(std::launch::async, [&] { drainer.Remove(&served); });
  EXPECT_EQ(removed.wait_for(50ms), std::future_status::timeout);
  served.End();
  removed.wait();
  EXPECT_FALSE(queued.Begins(50ms));
  queued.End();
}

}  // namespace
}  // namespace ringfort::rocks
