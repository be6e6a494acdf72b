// Askers take turns, and tasks that wait for the disk make room.
#include "net/blocking_pool.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <latch>
#include <optional>
#include <string>
#include <thread>

#include "base/disk_wait.h"
#include "tests/unit/net/loopback.h"

namespace ringfort::net {
namespace {

TEST(BlockingPoolTest, WhoAsksForLittleDoesNotWaitForAllOfAnother) {
  std::string order;
  std::promise<void> may_begin;
  std::latch done(7);
  const int one = 1;
  const int other = 2;
  BlockingPool pool(1);
  // The only thread is busy until everything is queued.
  pool.Post([begun = may_begin.get_future().share()] { begun.wait(); });
  const auto post = [&](const int* asker, char name) {
    pool.PostFor(asker, [&, name] {
      order += name;
      done.count_down();
    });
  };
  for (const char name : {'a', 'b', 'c', 'd', 'e'}) post(&one, name);
  for (const char name : {'X', 'Y'}) post(&other, name);
  may_begin.set_value();
  done.wait();
  EXPECT_EQ(order, "aXbYcde");
}

// [node.disk-threads]
class GrowingPool : public testing::Test {
 protected:
  ~GrowingPool() override { may_end_.count_down(); }

  /// One task reads so often, and each read takes so long.
  void Read(int times, Duration each) {
    pool_.Post([this, times, each] {
      const DiskWait::ShortWork is_short;
      for (int i = 0; i < times; ++i) {
        const DiskWait wait;
        std::this_thread::sleep_for(each);
      }
      arrived_.Put(true);
    });
    arrived_.Next();
  }
  void ReadSlowly() { Read(50, std::chrono::milliseconds(1)); }

  /// Of four tasks that wait for the disk until the test ends.
  void ExpectToBegin(int count, bool are_short) {
    for (int i = 0; i < 4; ++i) {
      pool_.Post([this, are_short] {
        std::optional<DiskWait::ShortWork> work;
        if (are_short) work.emplace();
        const DiskWait wait;
        arrived_.Put(true);
        may_end_.wait();
      });
    }
    for (int i = 0; i < count; ++i) EXPECT_TRUE(arrived_.Next().has_value());
    std::this_thread::sleep_for(std::chrono::milliseconds(100));  // For one too many.
    EXPECT_TRUE(arrived_.empty());
  }

  Mailbox<bool> arrived_;
  std::latch may_end_{1};
  BlockingPool pool_{/*parallelism=*/1, "pool", /*threads_max=*/3};
};

TEST_F(GrowingPool, FillsASlowDiskUpToItsBound) {
  ReadSlowly();
  ExpectToBegin(3, /*are_short=*/true);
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

}  // namespace
}  // namespace ringfort::net
