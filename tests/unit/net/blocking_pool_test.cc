// Askers take turns, and tasks that wait for the disk make room.
#include "net/blocking_pool.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <latch>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/disk_wait.h"
#include "net/clocks.h"
#include "tests/unit/net/loopback.h"

namespace ringfort::net {
namespace {

TEST(BlockingPoolTest, WhoAsksForLittleDoesNotWaitForAllOfAnother) {
  std::string order;
  std::promise<void> may_begin;
  // No latch: GCC 16's may end its wait in code that ThreadSanitizer does not see.
  std::promise<void> done;
  const int one = 1;
  const int other = 2;
  BlockingPool pool(1);
  // The only thread is busy until everything is queued.
  pool.Post([begun = may_begin.get_future()] { begun.wait(); });
  const auto post = [&](const int* asker, char name) {
    pool.PostFor(asker, [&, name] {
      order += name;
      if (order.size() == 7) done.set_value();
    });
  };
  for (const char name : {'a', 'b', 'c', 'd', 'e'}) post(&one, name);
  for (const char name : {'X', 'Y'}) post(&other, name);
  may_begin.set_value();
  done.get_future().wait();
  EXPECT_EQ(order, "aXbYcde");
}

TEST(BlockingPoolTest, ParallelForMakesEachCallOnceWhoeverHelps) {
  for (const std::size_t threads : {1U, 4U}) {
    BlockingPool pool(threads);
    const auto expect_each_once = [&pool] {
      for (const std::size_t count : {0U, 1U, 2U, 1000U}) {
        std::vector<int> calls(count);
        pool.ParallelFor(count, [&calls](std::size_t i) { ++calls.at(i); });
        EXPECT_EQ(calls, std::vector<int>(count, 1));
      }
    };
    std::packaged_task<void()> inside(expect_each_once);
    const std::future<void> done = inside.get_future();
    pool.Post([&inside] { inside(); });
    done.wait();
    pool.Stop();
    expect_each_once();
  }
}

TEST(BlockingPoolTest, ParallelForWaitsForTheCallsOfOtherThreads) {
  BlockingPool pool(2);
  std::latch all_begun(3);
  std::latch may_end(1);
  const auto called = std::async(std::launch::async, [&] {
    pool.ParallelFor(3, [&, caller = std::this_thread::get_id()](std::size_t) {
      all_begun.arrive_and_wait();
      if (std::this_thread::get_id() != caller) may_end.wait();
    });
  });
  all_begun.wait();
  EXPECT_EQ(called.wait_for(std::chrono::milliseconds(50)), std::future_status::timeout);
  may_end.count_down();
}

// [node.disk-threads]
class GrowingPool : public testing::Test {
 protected:
  ~GrowingPool() override { may_end_.count_down(); }

  /// So many tasks, one after the other. The first read of each takes so long, the others no time.
  void Read(int tasks, Duration first, int others = 0) {
    for (int task = 0; task < tasks; ++task) {
      pool_.Post([this, first, others, access = access_] {
        const DiskWait::ShortWork is_short(access);
        for (int i = 0; i <= others; ++i) {
          const DiskWait wait;
          if (i == 0) std::this_thread::sleep_for(first);
        }
        arrived_.Put(true);
      });
      arrived_.Next();
    }
  }
  void ReadSlowly() { Read(50, std::chrono::milliseconds(1)); }

  /// Of four tasks that wait for the disk until the test ends.
  void ExpectToBegin(int count, bool are_short) {
    for (int i = 0; i < 4; ++i) {
      pool_.Post([this, are_short, access = access_] {
        std::optional<DiskWait::ShortWork> work;
        if (are_short) work.emplace(access);
        const DiskWait wait;
        arrived_.Put(true);
        may_end_.wait();
      });
    }
    for (int i = 0; i < count; ++i) EXPECT_TRUE(arrived_.Next().has_value());
    std::this_thread::sleep_for(std::chrono::milliseconds(100));  // For one too many.
    EXPECT_TRUE(arrived_.empty());
  }

  /// Whether it came to its end.
  static bool ComputeLong() {
    if (!DiskWait::ShortWork::MayGoOn()) return false;
    const Duration until = ThreadCpuTime() + std::chrono::milliseconds(10);
    while (ThreadCpuTime() < until) {
    }
    return DiskWait::ShortWork::MayGoOn();
  }

  DiskWait::Access access_ = DiskWait::Access::kLookup;
  Mailbox<bool> arrived_;
  std::latch second_began_{1};
  std::latch may_end_{1};
  BlockingPool pool_{/*parallelism=*/1, "pool", /*threads_max=*/3};
};

TEST_F(GrowingPool, FillsASlowDiskUpToItsBound) {
  ReadSlowly();
  ExpectToBegin(3, /*are_short=*/true);
  const PoolLoad load = pool_.Load();
  EXPECT_EQ(load.queued, 1U);
  EXPECT_EQ(load.running, 0U);
  EXPECT_EQ(load.waiting, 3U);
}

TEST_F(GrowingPool, GivesItsNewThreadsToNoOtherWork) {
  ReadSlowly();
  ExpectToBegin(1, /*are_short=*/false);
}

TEST_F(GrowingPool, DoesNotGrowForOneSlowRead) {
  Read(1, std::chrono::milliseconds(50));
  ExpectToBegin(1, /*are_short=*/true);
}

TEST_F(GrowingPool, MakesNoRoomWhenReadsAreQuickAgain) {
  ReadSlowly();
  Read(1000, Duration(0));
  ExpectToBegin(1, /*are_short=*/true);
}

TEST_F(GrowingPool, MakesRoomForSlowLookupsBesideQuickScans) {
  ReadSlowly();
  access_ = DiskWait::Access::kScan;
  Read(1000, Duration(0));
  access_ = DiskWait::Access::kLookup;
  ExpectToBegin(3, /*are_short=*/true);
}

TEST_F(GrowingPool, IsNotMisledByWhatWasReadAhead) {
  access_ = DiskWait::Access::kScan;
  Read(50, std::chrono::milliseconds(2), /*others=*/200);
  ExpectToBegin(3, /*are_short=*/true);
}

TEST_F(GrowingPool, LongWorkKeepsItsPlaceAndMakesNoMoreRoom) {
  ReadSlowly();
  pool_.Post([this] {
    const DiskWait::ShortWork is_short;
    arrived_.Put(ComputeLong());
    const DiskWait wait;
    may_end_.wait();
  });
  EXPECT_EQ(arrived_.Next(), true);
  ExpectToBegin(0, /*are_short=*/true);
}

TEST_F(GrowingPool, LongWorkEndsWhereAnotherHasTakenItsPlace) {
  ReadSlowly();
  pool_.Post([this] {
    const DiskWait::ShortWork is_short;
    EXPECT_TRUE(DiskWait::ShortWork::MayGoOn());
    {
      const DiskWait wait;
      second_began_.wait();
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    EXPECT_TRUE(DiskWait::ShortWork::MayGoOn()) << "to wait is not to compute";
    arrived_.Put(ComputeLong());
  });
  pool_.Post([this] {
    second_began_.count_down();
    may_end_.wait();
  });
  EXPECT_EQ(arrived_.Next(), false);
}

}  // namespace
}  // namespace ringfort::net
