// No wake-up is lost, and none is taken for another's (decision 0074).
#include "net/notification.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <thread>
#include <vector>

#include "net/event_loop.h"

namespace ringfort::net {
namespace {

TEST(ANotification, BringsWhatWasWrittenBeforeAndMayBeDestroyedAtOnce) {
  EventLoop loop;
  std::vector<std::jthread> callers(40);
  for (std::jthread& caller : callers) {
    caller = std::jthread([&loop] {
      for (int i = 0; i < 300; ++i) {
        int answer = -1;
        const auto answered = std::make_unique<Notification>();
        loop.Post([&answer, i, answered = answered.get()] {
          const auto batch = i % 2 == 0 ? std::make_unique<WakeBatch>() : nullptr;
          answer = i;
          answered->Notify();
        });
        answered->Wait();
        ASSERT_EQ(answer, i);
      }
    });
  }
}

TEST(ANotification, WakesAllWhoWaitAlsoBeforeABatchEnds) {
  const WakeBatch batch;
  std::vector<Notification> all(40);
  std::vector<std::jthread> waiters;
  for (std::size_t i = 0; i < 2 * all.size(); ++i)
    waiters.emplace_back([&all, i] { all[i / 2].Wait(); });
  std::this_thread::sleep_for(std::chrono::milliseconds(20));
  for (Notification& one : all) one.Notify();
  WakeBatch::Flush();
}

TEST(ANotification, IsWaitedForItsWholeTimeThoughAnotherHasTheSameFutexBit) {
  constexpr std::chrono::milliseconds kTime(100);
  std::vector<Notification> all(64 * 32 + 1);
  const std::jthread other([&] {
    EXPECT_FALSE(all.back().WaitFor(kTime / 5));
    all.back().Notify();
  });
  const auto began = std::chrono::steady_clock::now();
  EXPECT_FALSE(all.front().WaitFor(kTime));
  EXPECT_GE(std::chrono::steady_clock::now() - began, kTime);
  EXPECT_TRUE(all.back().WaitFor(std::chrono::milliseconds(UINT32_MAX)));
}

}  // namespace
}  // namespace ringfort::net
