#include "base/fifo.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <memory>

#include "base/random.h"

namespace ringfort {
namespace {

TEST(Fifo, HoldsWhatADequeHolds) {
  Random random(1);
  Fifo<int> fifo;
  std::deque<int> twin;
  for (int step = 0; step < 20'000; ++step) {
    const bool grows = step / 2000 % 2 == 0;
    if (twin.empty() || random.Below(10) < (grows ? 7U : 3U)) {
      fifo.push_back(step);
      twin.push_back(step);
    } else if (random.Below(4) == 0) {
      ASSERT_EQ(fifo.back(), twin.back());
      fifo.pop_back();
      twin.pop_back();
    } else {
      ASSERT_EQ(fifo.front(), twin.front());
      ASSERT_EQ(fifo.pop_front(), twin.front());
      twin.pop_front();
    }
    ASSERT_EQ(fifo.size(), twin.size());
    ASSERT_EQ(fifo.empty(), twin.empty());
    ASSERT_TRUE(std::ranges::equal(fifo, twin));
  }
}

TEST(Fifo, LetsGoOfAnItemWhenItIsTaken) {
  const auto owned = std::make_shared<int>();
  Fifo<std::shared_ptr<int>> fifo;
  for (int i = 0; i < 10; ++i) fifo.push_back(owned);
  fifo.pop_front();
  EXPECT_EQ(owned.use_count(), 1 + 9);
}

TEST(Fifo, TakesMemoryByWhatItHolds) {
  Fifo<int> fifo;
  EXPECT_EQ(fifo.capacity_bytes(), 0U);
  for (int i = 0; i < 100'000; ++i) fifo.push_back(i);
  while (fifo.size() > 3) fifo.pop_front();
  for (int i = 0; i < 100'000; ++i) fifo.push_back(fifo.pop_front());
  EXPECT_LE(fifo.capacity_bytes(), Fifo<int>::kKeptBytes);
}

}  // namespace
}  // namespace ringfort
