#include "tools/bench/load.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <numeric>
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

/// Of all draws, the share of each of 1,000 keys, the largest first.
std::vector<double> Shares(Distribution distribution) {
  constexpr std::uint64_t kKeys = 1000;
  constexpr int kDraws = 200'000;
  const KeyPicker picker(distribution, kKeys);
  std::mt19937_64 random(1);
  std::vector<double> shares(kKeys);
  for (int i = 0; i < kDraws; ++i) shares.at(picker.Pick(random, kKeys)) += 1.0 / kDraws;
  std::ranges::sort(shares, std::greater<>());
  return shares;
}

double FirstTen(const std::vector<double>& shares) {
  return std::accumulate(shares.begin(), shares.begin() + 10, 0.0);
}

// By the weights 1 / n^0.99 of YCSB's 10^10 ranks: 3.8 % and 11 %. Each key also has a thousandth
// of the rest.
TEST(KeyPicker, AZipfianIsThatOfYcsb) {
  const std::vector<double> shares = Shares(Distribution::kZipfian);
  EXPECT_NEAR(shares.front(), 0.038, 0.003);
  EXPECT_NEAR(FirstTen(shares), 0.12, 0.01);
  EXPECT_GT(shares.back(), 0) << "a key is never asked for";
}

// By the same weights of a thousand ranks: 13 % and 38 %.
TEST(KeyPicker, OfTheLatestAFewAreAskedForMostly) {
  const std::vector<double> shares = Shares(Distribution::kLatest);
  EXPECT_NEAR(shares.front(), 0.13, 0.01);
  EXPECT_NEAR(FirstTen(shares), 0.39, 0.02);
}

TEST(KeyPicker, AUniformHasNoHotKey) {
  EXPECT_LT(Shares(Distribution::kUniform).front(), 0.002);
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
