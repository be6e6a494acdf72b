// Counters of many threads.
#include "server/lanes.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <set>
#include <thread>

namespace ringfort::server {
namespace {

TEST(Lanes, EachLoopHasItsOwnAndFurtherThreadsAreCountedToo) {
  Lanes<std::atomic<std::size_t>> lanes;
  const auto sum = [&lanes] { return lanes.Sum([](const auto& count) { return count.load(); }); };
  EXPECT_EQ(sum(), 0U);
  std::set<const void*> used;
  for (std::size_t threads = 1; threads <= 3 * kLoopsMax; ++threads) {
    std::thread([&] {
      used.insert(&lanes.own());
      ++lanes.own();
    }).join();
    EXPECT_EQ(sum(), threads);
    EXPECT_GE(used.size(), std::min(threads, kLoopsMax));
  }
}

}  // namespace
}  // namespace ringfort::server
