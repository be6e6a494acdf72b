// Rows that are kept, and what a write makes of them.
#include "rocks/row_cache.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "rocks/rocks_store.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

using storage::Mutation;
using Kind = Mutation::Kind;

/// So often is a row offered until it is taken for sure.
constexpr int kOffers = 4;

class RowCacheTest : public testing::Test {
 protected:
  void Offer(std::string_view key, std::string_view value, RowCache* rows) {
    for (int i = 0; i < kOffers; ++i) rows->Offer(key, value, rows->now());
  }

  const std::shared_ptr<rocksdb::Cache> cache_ = rocksdb::NewLRUCache(1 << 20);
  RowCache rows_{cache_};
};

using Row = std::optional<std::string>;

Row RowOf(const RowCache& rows, std::string_view key) {
  Row row;
  const bool found =
      rows.Find(key, [&row](std::string_view value, std::string_view) { row = value; });
  EXPECT_EQ(found, row.has_value());
  return row;
}

TEST_F(RowCacheTest, GivesWhatItWasOffered) {
  EXPECT_EQ(RowOf(rows_, "a"), std::nullopt);
  Offer("a", "1", &rows_);
  EXPECT_EQ(RowOf(rows_, "a"), Row("1"));
  EXPECT_EQ(RowOf(rows_, "b"), std::nullopt);
}

TEST_F(RowCacheTest, TakesEveryRowUntilItIsHalfFull) {
  const auto taken_of_thousand = [this](std::string_view prefix) {
    int taken = 0;
    for (int i = 0; i < 1000; ++i) {
      const std::string key = std::string(prefix) + std::to_string(i);
      rows_.Offer(key, "v", rows_.now());
      taken += RowOf(rows_, key).has_value() ? 1 : 0;
    }
    return taken;
  };
  EXPECT_EQ(taken_of_thousand("first"), 1000);
  for (int i = 0; i < 1000; ++i) Offer(std::to_string(i), std::string(1000, 'v'), &rows_);
  EXPECT_EQ(taken_of_thousand("later"), 1000 / kOffers);
}

// RocksDB multiplies the last two words of such a key, each mixed with a constant. Where the first
// is its constant, the second does not count: all rows were in one chain of one part of the cache,
// and each get walked it.
TEST_F(RowCacheTest, KeysThatAreMadeToCollideAreSpread) {
  RowCache rows(rocksdb::NewLRUCache(8 << 20, /*num_shard_bits=*/6));
  std::vector<std::string> keys;
  for (int i = 0; i < 5000; ++i) {
    keys.push_back(std::string(31, 'k') + "\xde\xd4\x6d\xe9\x83\x90\x97\xdb" +
                   std::to_string(10'000'000 + i));
    Offer(keys.back(), "v", &rows);
  }
  EXPECT_EQ(std::ranges::count(keys, Row("v"), [&](const auto& key) { return RowOf(rows, key); }),
            5000);
}

TEST_F(RowCacheTest, AWriteTakesTheRowsPlace) {
  for (const char* key : {"put", "deleted", "put and deleted", "deleted and put", "other"}) {
    Offer(key, "old", &rows_);
  }
  const std::vector<Mutation> mutations = {
      {Kind::kPut, "put", "new"},
      {Kind::kDelete, "deleted", ""},
      {Kind::kPut, "put and deleted", "x"},
      {Kind::kDelete, "put and deleted", ""},
      {Kind::kDelete, "deleted and put", ""},
      {Kind::kPut, "deleted and put", "new"},
      {Kind::kPut, "never read", "new"},
  };
  {
    RowCache::Writing writing(&rows_, mutations);
    EXPECT_EQ(RowOf(rows_, "put"), std::nullopt) << "the data may have either by now";
    writing.SetDone();
  }
  EXPECT_EQ(RowOf(rows_, "put"), Row("new"));
  EXPECT_EQ(RowOf(rows_, "deleted"), std::nullopt);
  EXPECT_EQ(RowOf(rows_, "put and deleted"), std::nullopt);
  EXPECT_EQ(RowOf(rows_, "deleted and put"), Row("new"));
  EXPECT_EQ(RowOf(rows_, "other"), Row("old"));
  EXPECT_EQ(RowOf(rows_, "never read"), std::nullopt);
}

// A reader takes no lock, and would see each.
TEST_F(RowCacheTest, NoValueFromTheMiddleOfAWriteGetsIn) {
  Offer("a", "old", &rows_);
  std::vector<Mutation> mutations(1000, {Kind::kPut, "a", "in between"});
  mutations.push_back({Kind::kPut, "a", "new"});
  std::atomic<bool> is_over{false};
  std::thread reader([&] {
    while (!is_over) ASSERT_NE(RowOf(rows_, "a"), Row("in between"));
  });
  for (int write = 0; write < 300; ++write) RowCache::Writing(&rows_, mutations).SetDone();
  is_over = true;
  reader.join();
  EXPECT_EQ(RowOf(rows_, "a"), Row("new"));
}

// The first mutation of a key found its row, the last one did not: the first value stayed, for
// reads and for conditions.
TEST_F(RowCacheTest, NorDoesOneStayWhereTheRowIsEvictedMeanwhile) {
  std::vector<Mutation> mutations(1000, {Kind::kPut, "a", "in between"});
  mutations.push_back({Kind::kPut, "a", "new"});
  std::atomic<bool> is_over{false};
  std::thread others([&] {
    while (!is_over) {
      std::this_thread::sleep_for(std::chrono::microseconds(100));
      cache_->EraseUnRefEntries();
    }
  });
  int stale = 0;
  for (int write = 0; write < 2000; ++write) {
    Offer("a", "old", &rows_);
    RowCache::Writing(&rows_, mutations).SetDone();
    if (RowOf(rows_, "a").value_or("new") != "new") ++stale;
  }
  is_over = true;
  others.join();
  EXPECT_EQ(stale, 0);
}

TEST_F(RowCacheTest, AWriteThatFailsLeavesNothingToBelieve) {
  Offer("a", "old", &rows_);
  const std::vector<Mutation> mutations = {{Kind::kPut, "a", "new"}};
  {
    const RowCache::Writing writing(&rows_, mutations);
  }
  EXPECT_EQ(RowOf(rows_, "a"), std::nullopt);
}

TEST_F(RowCacheTest, WhatWasReadBeforeAWriteOrDuringItIsNotTaken) {
  const std::vector<Mutation> mutations = {{Kind::kPut, "a", "new"}};
  const RowCache::Moment before = rows_.now();
  RowCache::Moment during = 0;
  {
    RowCache::Writing writing(&rows_, mutations);
    during = rows_.now();
    for (int i = 0; i < kOffers; ++i) rows_.Offer("a", "old", during);
    writing.SetDone();
  }
  for (int i = 0; i < kOffers; ++i) rows_.Offer("a", "old", before);
  for (int i = 0; i < kOffers; ++i) rows_.Offer("a", "old", during);
  EXPECT_EQ(RowOf(rows_, "a"), std::nullopt);
}

TEST_F(RowCacheTest, ReplicasDoNotSeeEachOthersRows) {
  RowCache other(cache_);
  Offer("a", "1", &rows_);
  EXPECT_EQ(RowOf(other, "a"), std::nullopt);
  Offer("12345678", "eight", &rows_);  // With the replica's number as long as the key of a block.
  EXPECT_EQ(RowOf(rows_, "12345678"), Row("eight"));
  EXPECT_EQ(RowOf(rows_, std::string_view("12345678\0", 9)), std::nullopt);
}

TEST_F(RowCacheTest, WhatIsLargeIsLeftToTheData) {
  Offer("a", std::string(5000, 'v'), &rows_);
  EXPECT_EQ(RowOf(rows_, "a"), std::nullopt);
  const std::string long_key(300, 'k');
  Offer(long_key, "1", &rows_);
  EXPECT_EQ(RowOf(rows_, long_key), std::nullopt);
  Offer("b", "1", &rows_);
  const std::vector<Mutation> mutations = {{Kind::kPut, "b", std::string(5000, 'v')},
                                           {Kind::kPut, long_key, "1"}};
  {
    RowCache::Writing writing(&rows_, mutations);
    writing.SetDone();
  }
  EXPECT_EQ(RowOf(rows_, "b"), std::nullopt);
}

// What one reader has seen, no later read takes back, whatever the threads do.
TEST(RowsOfAShard, NeverGoBack) {
  constexpr int kWrites = 3000;
  const ScratchDir scratch;
  const auto store = RocksStore::Open(scratch.options());
  ASSERT_TRUE(store.ok());
  const storage::ShardStore::Name name{ShardId(1), storage::Generation(1)};
  ASSERT_TRUE((*store)->Create({name}).ok());
  const auto data = (*store)->Open(name);
  ASSERT_TRUE(data.ok());
  const std::string key = "\x01key";
  std::atomic<int> written{0};
  std::vector<std::thread> readers;
  for (int reader = 0; reader < 2; ++reader) {
    readers.emplace_back([&] {
      for (int seen = 0; seen < kWrites;) {
        const int floor = written.load();
        const auto value = (*data)->Get(key, storage::ReadDepth::kMemory);
        ASSERT_TRUE(value.ok()) << value.status().ToString();
        const int now = value->has_value() ? std::stoi(**value) : 0;
        ASSERT_GE(now, std::max(seen, floor));
        seen = now;
      }
    });
  }
  for (int i = 1; i <= kWrites; ++i) {
    const std::vector<Mutation> put = {{Kind::kPut, key, std::to_string(i)}};
    const auto index = LogIndex(static_cast<std::uint64_t>(i));
    ASSERT_TRUE((*data)->Apply(put, {index, Term(1)}, /*may_wait=*/true).ok());
    written = i;
  }
  for (std::thread& reader : readers) reader.join();
}

}  // namespace
}  // namespace ringfort::rocks
