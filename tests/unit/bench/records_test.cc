#include "tools/bench/records.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ringfort::bench {
namespace {

TEST(ValueBytesOf, OneValueInNIsNTimesAsLong) {
  constexpr std::uint64_t kKeys = 1'000'000;
  LoadOptions options;
  options.value_bytes = 100;
  EXPECT_EQ(ValueBytesOf(1, options), 100U);
  EXPECT_EQ(MeanValueBytes(options), 100U);
  options.value_bytes_max = 50'000;
  std::vector<double> sizes;
  for (std::uint64_t key = 0; key < kKeys; ++key) {
    sizes.push_back(static_cast<double>(ValueBytesOf(key, options)));
  }
  std::ranges::sort(sizes, std::greater<>());
  EXPECT_EQ(sizes.front(), 50'000);
  EXPECT_NEAR(sizes[kKeys / 100], 10'000, 300);
  EXPECT_NEAR(sizes[kKeys / 2], 200, 2);
  EXPECT_EQ(sizes.back(), 100);
  EXPECT_NEAR(std::accumulate(sizes.begin(), sizes.end(), 0.0) / kKeys,
              static_cast<double>(MeanValueBytes(options)), 15);
}

TEST(KeyOf, InsertsAreSpreadOverTheGroupsThatScansRead) {
  LoadOptions options;
  options.grouped = true;
  options.keys = 1000;
  std::set<std::string> loaded;
  std::set<std::string> inserted;
  for (std::uint64_t key = 0; key < 1100; ++key) {
    (key < options.keys ? loaded : inserted).insert(KeyOf(key, options).shard_key);
  }
  EXPECT_EQ(loaded.size(), 10U);
  EXPECT_EQ(inserted, loaded);
}

/// One group: 10 keys that were loaded, and 30 inserts.
class Pages : public testing::Test {
 protected:
  static constexpr std::uint64_t kLoaded = 10;
  static constexpr std::uint64_t kAll = 40;

  Pages() {
    options_.grouped = true;
    options_.keys = kLoaded;
    options_.value_bytes = 20;
    for (std::uint64_t key = 0; key < kAll; ++key) Put(key, options_.value_bytes);
  }
  std::string NameOf(std::uint64_t key) const { return KeyOf(key, options_).sort_key; }
  void Put(std::uint64_t key, std::size_t bytes) {
    FillValue(key, &(stored_[NameOf(key)] = std::string(bytes, '\0')));
  }
  ScanPage Scan(std::uint64_t from, std::size_t limit = kAll) const {
    ScanPage page;
    auto next = stored_.lower_bound(NameOf(from));
    for (; next != stored_.end() && page.entries.size() < limit; ++next) {
      page.entries.push_back({Key("ycsb/0", next->first), next->second});
    }
    if (next != stored_.end()) page.rest = ScanRange{.begin = next->first};
    return page;
  }
  bool IsRight(std::uint64_t from, std::size_t limit = kAll) const {
    return IsPageFrom(from, Scan(from, limit), options_);
  }

  LoadOptions options_;
  std::map<std::string, std::string> stored_;
};

TEST_F(Pages, AreRightFromEachKeyAndOfEachLength) {
  ASSERT_EQ(Scan(0).entries.size(), kAll);
  for (std::uint64_t from = 0; from < kAll; ++from) {
    for (std::size_t limit = 1; limit <= kAll; ++limit) {
      ASSERT_TRUE(IsRight(from, limit)) << from << ", " << limit;
    }
  }
}

// Else a failover would end the run with a report of damage.
TEST_F(Pages, MayBeginAtAnInsertThatFailed) {
  for (std::uint64_t key = kLoaded; key < kAll; ++key) {
    stored_.erase(NameOf(key));
    EXPECT_TRUE(IsRight(key)) << key;
  }
}

TEST_F(Pages, MayHaveTheShorterInsertsOfAnotherRun) {
  Put(kLoaded, 3);
  EXPECT_TRUE(IsRight(0));
  Put(kLoaded - 1, 3);
  EXPECT_FALSE(IsRight(0));
}

TEST_F(Pages, AreWrongOnceTheyPassALoadedKeyThatIsMissing) {
  for (std::uint64_t key = 0; key < kLoaded; ++key) {
    stored_.erase(NameOf(key));
    EXPECT_FALSE(IsRight(0)) << key;
    EXPECT_FALSE(IsRight(key, 1)) << key;
    Put(key, options_.value_bytes);
  }
}

TEST_F(Pages, AreWrongWithTheValueOfAnotherKey) {
  for (std::uint64_t key = 0; key < kAll; ++key) {
    FillValue(key + 1, &stored_[NameOf(key)]);
    EXPECT_FALSE(IsRight(0)) << key;
    Put(key, options_.value_bytes);
  }
}

TEST_F(Pages, AreWrongOutOfOrderOrBeforeTheirBeginOrCutShort) {
  for (std::size_t i = 0; i + 1 < kAll; ++i) {
    ScanPage page = Scan(0);
    std::swap(page.entries[i], page.entries[i + 1]);
    EXPECT_FALSE(IsPageFrom(0, page, options_)) << i;
  }
  EXPECT_FALSE(IsPageFrom(1, Scan(0), options_));
  ScanPage cut = Scan(0, 2);
  cut.rest.reset();
  EXPECT_FALSE(IsPageFrom(0, cut, options_));
  EXPECT_FALSE(IsRight(0, 0));
}

}  // namespace
}  // namespace ringfort::bench
