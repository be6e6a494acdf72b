// The node's budget for background I/O (decision 0064).
#include "rocks/background_limiter.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <fstream>
#include <future>
#include <thread>
#include <vector>

#include "rocks/rocks_options.h"
#include "rocks/snapshot_files.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

constexpr auto kAsFlush = rocksdb::Env::IO_HIGH;
constexpr auto kAsCompaction = rocksdb::Env::IO_LOW;

/// A thread that takes all it gets.
struct Taker {
  BackgroundLimiter::Priority priority;
  /// Between its turn and its next request.
  Duration pause{0};
  MonotonicTime asks_at = {};
  /// Of the limit.
  double share = 0;
  Duration longest_wait{0};
};

/// For the time of 10,000 pieces.
std::vector<Taker> Compete(std::int64_t mib_per_second, std::vector<Taker> takers) {
  constexpr int kPieces = 10'000;
  BackgroundLimiter limiter(mib_per_second << 20);
  const MonotonicTime end(Duration(std::chrono::seconds(kPieces)) * BackgroundLimiter::kPieceBytes /
                          limiter.GetBytesPerSecond());
  while (true) {
    Taker& next = *std::ranges::min_element(takers, {}, &Taker::asks_at);
    if (next.asks_at >= end) return takers;
    const Duration wait = limiter.Take(BackgroundLimiter::kPieceBytes, next.priority, next.asks_at);
    next.asks_at += wait + next.pause;
    next.longest_wait = std::max(next.longest_wait, wait);
    next.share += 1.0 / kPieces;
  }
}

TEST(BackgroundLimiter, WhoIsAloneGetsAll) {
  for (const std::int64_t limit : {8, 256, 4096}) {
    EXPECT_NEAR(Compete(limit, {{kAsFlush}})[0].share, 1, 0.01);
    EXPECT_NEAR(Compete(limit, {{kAsCompaction}})[0].share, 1, 0.01);
  }
}

TEST(BackgroundLimiter, FlushesComeFirstAndLeaveATenth) {
  const std::vector<Taker> takers = Compete(256, {{kAsFlush}, {kAsCompaction}, {kAsCompaction}});
  EXPECT_NEAR(takers[0].share, 0.9, 0.005);
  EXPECT_NEAR(takers[1].share, 0.05, 0.005);
  EXPECT_NEAR(takers[2].share, 0.05, 0.005);
  EXPECT_LT(takers[0].longest_wait, std::chrono::milliseconds(2));
  EXPECT_LT(takers[1].longest_wait, std::chrono::milliseconds(25));
}

TEST(BackgroundLimiter, OthersGetWhatFlushesLeave) {
  const std::vector<Taker> takers =
      Compete(250, {{kAsFlush, std::chrono::milliseconds(4)}, {kAsCompaction}});
  EXPECT_EQ(takers[0].longest_wait, Duration(0));
  EXPECT_NEAR(takers[1].share, 0.75, 0.005);
}

TEST(BackgroundLimiter, UrgentWorkSharesOneLimit) {
  for (const Taker& taker : Compete(256, {{kAsFlush}, {rocksdb::Env::IO_USER}})) {
    EXPECT_NEAR(taker.share, 0.5, 0.005);
  }
}

TEST(BackgroundLimiter, ASmallFileOfASnapshotCostsItsSize) {
  const ScratchDir scratch;
  std::ofstream(scratch.data() + ".file") << "small";
  BackgroundLimiter limiter(8 << 20);
  const std::atomic<bool> closing = false;
  ASSERT_TRUE(Measure(scratch.data() + ".file", {&limiter, &closing}).ok());
  EXPECT_EQ(limiter.GetTotalBytesThrough(rocksdb::Env::IO_TOTAL), 5);
}

// In RocksDB's limiter: one thread asks just when another's wait is over, and that was the other's
// last request. The first then waits until somebody else asks.
TEST(BackgroundLimiter, AThreadDoesNotWaitForOneThatHasLeft) {
  using Clock = std::chrono::steady_clock;
  const ScratchDir scratch;
  Options options = scratch.options();
  options.background_bytes_per_second = 256 << 20;
  const Budgets budgets(options);
  const auto request = [&limiter = *budgets.db.rate_limiter] {
    limiter.Request(limiter.GetSingleBurstBytes(), kAsFlush, /*stats=*/nullptr);
  };
  for (int round = 0; round < 200; ++round) {
    request();
    const Clock::time_point late = Clock::now() + std::chrono::microseconds(1900 + round);
    const auto second = std::async(std::launch::async, [&] {
      while (Clock::now() < late) std::this_thread::yield();
      request();
    });
    request();
    if (second.wait_for(std::chrono::seconds(10)) == std::future_status::ready) continue;
    request();  // Lets it go.
    FAIL() << "a thread hung in round " << round;
  }
}

TEST(BackgroundLimiter, ARequestSleepsUntilItsTurn) {
  BackgroundLimiter limiter(10 << 20);
  const std::atomic<bool> closing = false;
  const auto began = std::chrono::steady_clock::now();
  ASSERT_TRUE((IoBudget{&limiter, &closing}.Await(1 << 20).ok()));
  EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(70));
}

}  // namespace
}  // namespace ringfort::rocks
