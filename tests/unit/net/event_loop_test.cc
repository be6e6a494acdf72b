// Tasks in order on one thread, timers when they are due, and nothing after the end.
#include "net/event_loop.h"

#include <gtest/gtest.h>
#include <time.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "net/blocking_pool.h"
#include "net/clocks.h"
#include "tests/unit/net/loopback.h"

namespace {

/// For so long the machine seems to have been suspended.
std::atomic<int> suspended_s{0};

}  // namespace

// NOLINTBEGIN: the names are the linker's (--wrap)
extern "C" int __real_clock_gettime(clockid_t clock, timespec* time);
extern "C" int __wrap_clock_gettime(clockid_t clock, timespec* time) {
  const int result = __real_clock_gettime(clock, time);
  if (clock == CLOCK_BOOTTIME) time->tv_sec += suspended_s;
  return result;
}
// NOLINTEND

namespace ringfort::net {
namespace {

TEST(EventLoopTest, RunsTasksOfOneThreadInOrder) {
  EventLoop loop;
  std::vector<int> ran;
  for (int i = 0; i < 1000; ++i) {
    loop.Post([&ran, i] { ran.push_back(i); });
  }
  RunOn(&loop, [&] { EXPECT_TRUE(loop.on_thread()); });
  EXPECT_FALSE(loop.on_thread());
  ASSERT_EQ(ran.size(), 1000U);
  for (int i = 0; i < 1000; ++i) EXPECT_EQ(ran[static_cast<std::size_t>(i)], i);
}

// The run: a laptop wakes up. Its client's only timer had a minute left, and no deadline of a call
// came before that.
TEST(EventLoopTest, ATimerThatIsSetAfterASuspendFiresInTime) {
  EventLoop loop;
  Mailbox<int> fired;
  RunOn(&loop, [&] {
    loop.RunAt(loop.Now() + std::chrono::minutes(10), [&fired] { fired.Put(1); });
    suspended_s += 3600;
    loop.RunAt(loop.Now() + std::chrono::milliseconds(1), [&fired] { fired.Put(2); });
  });
  EXPECT_EQ(fired.Next(), 1);
  EXPECT_EQ(fired.Next(), 2);
}

TEST(EventLoopTest, TimersFireInOrderOfTimeAndNeverEarly) {
  EventLoop loop;
  Mailbox<int> fired;
  RunOn(&loop, [&] {
    const MonotonicTime now = loop.Now();
    const auto at = [&](int ms, int name) {
      const MonotonicTime when = now + std::chrono::milliseconds(ms);
      loop.RunAt(when, [&fired, &loop, when, name] {
        EXPECT_GE(loop.Now(), when);
        fired.Put(name);
      });
    };
    at(20, 3);
    at(5, 2);
    at(-5, 1);
    loop.RunAt(kNever, [&fired] { fired.Put(0); });
    loop.RunAt(kForever, [&fired] { fired.Put(99); });
  });
  for (int expected = 0; expected < 4; ++expected) EXPECT_EQ(fired.Next(), expected);
  EXPECT_TRUE(fired.empty());
}

TEST(EventLoopTest, ACancelledTimerIsNeverRun) {
  EventLoop loop;
  Mailbox<int> fired;
  env::TimerId victim = 0;
  RunOn(&loop, [&] {
    const MonotonicTime soon = loop.Now() + std::chrono::milliseconds(5);
    const env::TimerId cancelled = loop.RunAt(soon, [&] { fired.Put(1); });
    loop.RunAt(soon, [&] { loop.Cancel(victim); });
    // Due at the same time as the one that cancels it, and after it.
    victim = loop.RunAt(soon, [&] { fired.Put(2); });
    loop.RunAt(soon, [&] { fired.Put(3); });
    loop.Cancel(cancelled);
    loop.Cancel(0);
    loop.Cancel(12345);
  });
  EXPECT_EQ(fired.Next(), 3);
  EXPECT_TRUE(fired.empty());
}

TEST(EventLoopTest, AfterStopNothingRuns) {
  EventLoop loop;
  bool ran = false;
  std::promise<void> entered;
  std::promise<void> leave;
  loop.Post([&] {
    entered.set_value();
    leave.get_future().wait();
  });
  entered.get_future().wait();
  loop.Post([&] { ran = true; });
  std::thread stopper([&] { loop.Stop(); });
  // The running task is let end; what waits behind it may run before Stop takes effect, or never.
  leave.set_value();
  stopper.join();
  const bool ran_before = ran;
  loop.Post([&] { ran = !ran; });
  loop.Stop();
  EXPECT_EQ(ran, ran_before);
}

// A node that ended while its loops handed data of the store to each other found the store in use.
TEST(DrainAndStopTest, NothingIsHeldByTasksOrTimersAfterwards) {
  for (std::size_t count = 1; count <= 4; ++count) {
    std::vector<std::unique_ptr<EventLoop>> loops;
    for (std::size_t i = 0; i < count; ++i) loops.push_back(std::make_unique<EventLoop>());
    const auto held = std::make_shared<int>(1);
    // Through all loops, and back to the first; then once more.
    std::function<void(std::size_t, std::shared_ptr<int>)> hop = [&](std::size_t hops,
                                                                     std::shared_ptr<int> data) {
      if (hops == 2 * count) return;
      loops[hops % count]->Post([&hop, hops, data] { hop(hops + 1, data); });
    };
    hop(0, held);
    RunOn(loops[0].get(),
          [&] { loops[0]->RunAt(loops[0]->Now() + std::chrono::hours(1), [held] {}); });
    DrainAndStop(loops);
    EXPECT_EQ(held.use_count(), 1) << count << " loops";
  }
}

TEST(BlockingPoolTest, RunsOnSeveralThreadsAtOnce) {
  Mailbox<int> arrived;
  std::promise<void> leave;
  const std::shared_future<void> left = leave.get_future().share();
  BlockingPool pool(3);
  for (int i = 0; i < 3; ++i) {
    pool.Post([&arrived, left, i] {
      arrived.Put(i);
      left.wait();
    });
  }
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(arrived.Next().has_value());
  leave.set_value();
}

TEST(BlockingPoolTest, TheEndDropsWhatHasNotBegun) {
  Mailbox<int> arrived;
  std::promise<void> leave;
  const std::shared_future<void> left = leave.get_future().share();
  auto dropped = std::make_shared<int>(0);
  const std::weak_ptr<int> watch = dropped;
  {
    BlockingPool pool(1);
    pool.Post([&arrived, left] {
      arrived.Put(1);
      left.wait();
    });
    EXPECT_EQ(arrived.Next(), 1);
    pool.Post([dropped = std::move(dropped)] {});
    leave.set_value();
  }
  EXPECT_TRUE(watch.expired());
}

TEST(ClocksTest, MonotonicTimeDoesNotGoBack) {
  MonotonicTime last = MonotonicNow();
  for (int i = 0; i < 1000; ++i) {
    const MonotonicTime now = MonotonicNow();
    ASSERT_GE(now, last);
    last = now;
  }
  EXPECT_GT(SystemWallClock().Now().time_since_epoch().count(), 0);
}

// Decisions 0033 and 0051.
TEST(ATurn, RunsDeferredTasksThenWritesAndOnlyThenYields) {
  EventLoop loop;
  Mailbox<int> order;
  RunOn(&loop, [&] {
    loop.DeferWrite([&] { order.Put(3); });
    loop.Defer([&] {
      order.Put(2);
      loop.PostAfterOthers([&] { order.Put(5); });
      loop.DeferWrite([&] { order.Put(4); });
    });
    loop.Post([&] { order.Put(1); });
  });
  for (int i = 1; i <= 5; ++i) EXPECT_EQ(order.Next(), i);
  loop.Stop();
}

TEST(ATurn, IsTheLastBeforeATaskThatWaitsForOthersNoMore) {
  EventLoop loop;
  Mailbox<int> order;
  RunOn(&loop, [&] {
    loop.Defer([&] {
      loop.PostAfterOthers([&] { order.Put(2); });
      loop.EndWaitForOthers();
      loop.DeferWrite([&] { order.Put(1); });
      loop.Defer([&] { order.Put(3); });
    });
  });
  for (int i = 1; i <= 3; ++i) EXPECT_EQ(order.Next(), i);
  loop.Stop();
}

TEST(ATurn, EndsAfterTimersToo) {
  EventLoop loop;
  Mailbox<int> order;
  const auto at_once = [&loop](env::Task task) {
    RunOn(&loop, [&] { loop.RunAt(loop.Now(), std::move(task)); });
  };
  at_once([&] {
    loop.Post([&] { order.Put(2); });
    loop.DeferWrite([&] { order.Put(1); });
  });
  for (int i = 1; i <= 2; ++i) EXPECT_EQ(order.Next(), i) << "a write alone waits for nothing";
  at_once([&] {
    loop.DeferWrite([&] { order.Put(5); });
    loop.Defer([&] { order.Put(4); });
    loop.Post([&] { order.Put(3); });
  });
  for (int i = 3; i <= 5; ++i) EXPECT_EQ(order.Next(), i);
  loop.Stop();
}

// [node.loops-take-turns]
TEST(ALoop, LetsAskersTakeTurnsAndOtherTasksComeBetween) {
  EventLoop loop;
  Mailbox<int> order;
  const int greedy = 0;
  const int modest = 0;
  RunOn(&loop, [&] {
    for (int i = 0; i < 20; ++i) {
      loop.PostFor(&greedy, [&order, i] {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
        order.Put(i);
      });
    }
    loop.PostFor(&modest, [&] { order.Put(-2); });
    loop.Post([&] { order.Put(-1); });
  });
  std::vector<int> ran;
  while (ran.size() < 22) ran.push_back(*order.Next());
  EXPECT_LE(std::ranges::find(ran, -1) - ran.begin(), 6);
  std::erase(ran, -1);
  EXPECT_EQ(ran[1], -2);
  std::erase(ran, -2);
  EXPECT_TRUE(std::ranges::is_sorted(ran));
  loop.Stop();
}

TEST(ALoop, GivesAskersAsMuchTimeAsItsOtherWork) {
  EventLoop loop;
  Mailbox<int> others_ran;
  int others = 0;
  const std::function<void()> other = [&] {
    std::this_thread::sleep_for(std::chrono::milliseconds(4));
    ++others;
    loop.Post(other);
  };
  RunOn(&loop, [&] {
    loop.Post(other);
    for (int i = 0; i < 100; ++i) {
      loop.PostFor(nullptr, [] {
        for (const Duration end = ThreadCpuTime() + std::chrono::microseconds(200);
             ThreadCpuTime() < end;)
          continue;
      });
    }
    loop.PostFor(nullptr, [&] { others_ran.Put(others); });
  });
  EXPECT_LT(others_ran.Next(), 50);  // 5 on a quiet machine.
  loop.Stop();
}

// [node.peers-first]
TEST(ATurn, WritesToPeersBeforeMostOfACrowd) {
  constexpr std::size_t kClients = 4 * EventLoop::kWritesOfATurn;
  EventLoop loop;
  std::atomic<std::size_t> clients = 0;
  Mailbox<std::size_t> before_the_peer;
  RunOn(&loop, [&] {
    for (std::size_t i = 0; i < kClients; ++i) {
      loop.DeferWriteFor(&clients, [&] {
        std::this_thread::sleep_for(std::chrono::microseconds(20));
        ++clients;
      });
    }
    loop.DeferWrite([&] { before_the_peer.Put(clients); });
  });
  EXPECT_LT(before_the_peer.Next().value(), kClients / 2);
  EXPECT_TRUE(Eventually([&] { return clients == kClients; }));
  loop.Stop();
}

TEST(ATurn, EndsThoughATaskDefersItselfForEver) {
  EventLoop loop;
  Mailbox<bool> ran;
  const std::function<void()> again = [&] { loop.Defer(again); };
  RunOn(&loop, again);
  loop.DeferWrite([&] { ran.Put(loop.on_thread()); });
  loop.Defer([&] {
    loop.PostAfterOthers([&] { ran.Put(true); });
    loop.RunAt(loop.Now(), [&] { ran.Put(true); });
  });
  for (int i = 0; i < 3; ++i) EXPECT_EQ(ran.Next(), true);
  loop.Stop();
}

}  // namespace
}  // namespace ringfort::net
