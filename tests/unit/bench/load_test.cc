#include "tools/bench/load.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

namespace ringfort::bench {
namespace {

TEST(LoadAtOnce, IsBoundedByNumberAndByBytes) {
  EXPECT_EQ(LoadAtOnce(0), 8192U);
  EXPECT_EQ(LoadAtOnce(100), 8192U);
  EXPECT_EQ(LoadAtOnce(1'000'000), 4U);
  EXPECT_EQ(LoadAtOnce(100'000'000), 1U);
}

TEST(Ycsb, EachMixIsAHundredRequests) {
  for (const char* name : {"a", "b", "c", "d", "e", "f"}) {
    const Mix mix = YcsbWorkload(name).mix;
    EXPECT_EQ(std::accumulate(mix.begin(), mix.end(), 0U), 100U) << name;
  }
}

/// How often the most asked key, and the ten most asked keys, are drawn.
std::pair<double, double> Shares(Distribution distribution) {
  constexpr std::uint64_t kKeys = 1000;
  constexpr int kDraws = 200'000;
  const KeyPicker picker(distribution, kKeys);
  std::mt19937_64 random(1);
  std::vector<int> drawn(kKeys);
  for (int i = 0; i < kDraws; ++i) ++drawn.at(picker.Pick(random, kKeys));
  std::ranges::sort(drawn, std::greater<>());
  const double ten = std::accumulate(drawn.begin(), drawn.begin() + 10, 0.0);
  return {drawn[0] / double{kDraws}, ten / kDraws};
}

// By the weights 1 / n^0.99 of a thousand keys: 13 % and 38 %. Two ranks may share a key.
TEST(KeyPicker, AZipfianAsksForAFewKeysMostly) {
  for (const Distribution distribution : {Distribution::kZipfian, Distribution::kLatest}) {
    const auto [first, ten] = Shares(distribution);
    EXPECT_NEAR(first, 0.13, 0.03);
    EXPECT_NEAR(ten, 0.39, 0.05);
  }
  EXPECT_LT(Shares(Distribution::kUniform).first, 0.002);
}

// Else YCSB E asks for all keys alike.
TEST(KeyPicker, TheSameKeysStayHotWhileOthersAreInserted) {
  const KeyPicker picker(Distribution::kZipfian, 1000);
  std::mt19937_64 before(1);
  std::mt19937_64 after(1);
  for (int i = 0; i < 100; ++i) EXPECT_EQ(picker.Pick(before, 1000), picker.Pick(after, 1001));
}

TEST(KeyPicker, TheLatestIsWhatWasInsertedLast) {
  const KeyPicker picker(Distribution::kLatest, 1000);
  std::mt19937_64 random(1);
  int newest = 0;
  for (int i = 0; i < 1000; ++i) newest += picker.Pick(random, 5000) == 4999 ? 1 : 0;
  EXPECT_GT(newest, 80);
}

TEST(KeySpace, CountsAKeyOnceAllBeforeItAreAnswered) {
  KeySpace keys(10);
  const std::uint64_t first = keys.BeginInsert();
  const std::uint64_t second = keys.BeginInsert();
  keys.EndInsert(second);
  EXPECT_EQ(keys.there(), 10U);
  keys.EndInsert(first);
  EXPECT_EQ(keys.there(), 12U);
}

}  // namespace
}  // namespace ringfort::bench
