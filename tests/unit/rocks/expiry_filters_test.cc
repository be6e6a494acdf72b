// The space of expired entries comes back, and never too early [expiry.flushed-time].
#include "rocks/expiry_filters.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include "rocks/rocks_store.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

using storage::Mutation;
using storage::ReadDepth;

constexpr storage::ShardStore::Name kEnding{ShardId(1), storage::Generation(1)};

/// Keeps the shard's time in memory until a flush, as the state machine does.
class Clock final : public storage::MemoryState {
 public:
  ShardTime time;

  ShardTime Commit() override { return time; }
  [[nodiscard]] std::vector<Mutation> Unwritten() const override {
    if (time == written_) return {};
    return {{Mutation::Kind::kPut, storage::ShardTimeKey(), storage::EncodeShardTime(time)}};
  }
  void MarkWritten() override { written_ = time; }

 private:
  ShardTime written_;
};

class ExpiredEntries : public testing::Test {
 protected:
  ExpiredEntries() { Open(); }
  ~ExpiredEntries() override { data_->Detach(&clock_); }

  /// To close it is a crash.
  void Open() {
    Options options = scratch_.options();
    options.flush_on_close_for = {};
    store_ = RocksStore::Open(options).value();
    EXPECT_TRUE(store_->Create({kEnding}).ok());
    data_ = store_->Open(kEnding).value();
    data_->Attach(&clock_);
  }

  void Put(const std::string& key, ShardTime expires_at) {
    ++index_;
    ASSERT_TRUE(data_
                    ->Apply({{Mutation::Kind::kPut, storage::EncodeDataKey("shard", key),
                              storage::EncodeValue(LogIndex(index_), "value", expires_at)}},
                            {LogIndex(index_), Term(1)}, true)
                    .ok());
  }
  /// So many tables that RocksDB merges them.
  void FlushUntilMerged() {
    for (int i = 0; i < 8; ++i) {
      Put("filler", {});
      ASSERT_TRUE(data_->Flush().ok());
    }
    // Before anybody looks: the row cache would keep what the merge is about to drop.
    ASSERT_TRUE(
        Await([this] { return store_->PendingCompactionBytes() == 0; }, std::chrono::seconds(30)));
  }
  [[nodiscard]] bool IsStored(const std::string& key) const {
    return data_->Get(storage::EncodeDataKey("shard", key), ReadDepth::kDisk).value().has_value();
  }
  [[nodiscard]] bool IsDroppedSoon(const std::string& key) const {
    for (int looks = 0; looks < 500 && IsStored(key); ++looks) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));  // A compaction is under way.
    }
    return !IsStored(key);
  }

  const ScratchDir scratch_;
  std::unique_ptr<RocksStore> store_;
  std::shared_ptr<storage::ShardData> data_;
  Clock clock_;
  std::uint64_t index_ = 0;
};

TEST_F(ExpiredEntries, OfAMapThatNobodyWritesToAreDroppedOnceTheyAreMany) {
  for (int i = 0; i < 1500; ++i) Put("ending-" + std::to_string(i), ShardTime(5'000'000));
  for (int i = 0; i < 2000; ++i) Put("forever-" + std::to_string(i), {});
  clock_.time = ShardTime(4'000'000);
  ASSERT_TRUE(data_->Flush().ok());
  store_->Reclaim();
  EXPECT_EQ(store_->expired_entries(), 0U);
  EXPECT_TRUE(IsStored("ending-2"));

  clock_.time = ShardTime(10'000'000);
  Put("later", {});
  ASSERT_TRUE(data_->Flush().ok());
  store_->Reclaim();
  EXPECT_EQ(store_->expired_entries(), 0U);
  EXPECT_FALSE(IsStored("ending-1"));
  EXPECT_TRUE(IsStored("forever-1"));
}

// [node.reclaim]
TEST_F(ExpiredEntries, AreDroppedThoughTheirEndIsKnownOnlyInMemory) {
  for (int i = 0; i < 1500; ++i) Put("ending-" + std::to_string(i), ShardTime(5'000'000));
  ASSERT_TRUE(data_->Flush().ok());
  store_->Reclaim();
  EXPECT_GE(data_->next_end(), ShardTime(5'000'000));
  EXPECT_LT(data_->next_end(), ShardTime(6'100'000));
  clock_.time = data_->next_end();
  ASSERT_TRUE(data_->Apply({}, {LogIndex(++index_), Term(1)}, true).ok());
  store_->Reclaim();
  EXPECT_FALSE(IsStored("ending-1"));
  EXPECT_EQ(data_->next_end(), ShardTime());
}

class ManyExpiredEntries : public ExpiredEntries {
 protected:
  ManyExpiredEntries() {
    for (int i = 0; i < 1500; ++i) Put("ending-" + std::to_string(i), ShardTime(5'000'000));
    clock_.time = ShardTime(10'000'000);
    EXPECT_TRUE(data_->Flush().ok());
  }
};

TEST_F(ManyExpiredEntries, StayInFilesThatAreMarkedAsDamaged) {
  ASSERT_TRUE(store_->MarkDamaged(kEnding, {Code::kCorruption, "a bad block"}).ok());
  store_->Reclaim();
  EXPECT_TRUE(IsStored("ending-1"));
}

// Else a block that nobody reads is met again and again, and never repaired.
TEST_F(ManyExpiredEntries, WhoseMergeMeetsDamageHaveItMarked) {
  const std::string table = std::ranges::max(scratch_.data_files());
  FlipByte(table, std::filesystem::file_size(table) / 2);
  store_->Reclaim();
  EXPECT_EQ(data_->damage().code(), Code::kCorruption);
  EXPECT_TRUE(store_->health().ok());
}

// [log.last-batch]: else the replay after a crash would apply an increment once more.
TEST_F(ExpiredEntries, AreDroppedWithoutFlushingDataAheadOfTheirMark) {
  for (int i = 0; i < 1500; ++i) Put("ending-" + std::to_string(i), ShardTime(5'000'000));
  clock_.time = ShardTime(10'000'000);
  ASSERT_TRUE(data_->Flush().ok());
  Put("later", {});
  ASSERT_TRUE(data_->Range({}, ReadDepth::kDisk).ok());  // From here on it is in the memtable.
  store_->Reclaim();
  ASSERT_FALSE(IsStored("ending-1"));

  data_->Detach(&clock_);
  data_.reset();
  store_.reset();
  Open();
  EXPECT_EQ(IsStored("later"), data_->applied().index == LogIndex(index_));
}

TEST_F(ExpiredEntries, AreCountedWhileTheyAreFew) {
  for (int i = 0; i < 100; ++i) Put("ending-" + std::to_string(i), ShardTime(5'000'000));
  clock_.time = ShardTime(10'000'000);
  ASSERT_TRUE(data_->Flush().ok());
  store_->Reclaim();
  EXPECT_EQ(store_->expired_entries(), 100U);
  EXPECT_TRUE(IsStored("ending-1"));
}

TEST_F(ExpiredEntries, AreDroppedOnceTheyHadExpiredByTheFlushedTime) {
  clock_.time = ShardTime(100);
  Put("gone", ShardTime(100));
  Put("there", ShardTime(101));
  Put("forever", {});
  FlushUntilMerged();
  EXPECT_TRUE(IsDroppedSoon("gone"));
  EXPECT_TRUE(IsStored("there"));
  EXPECT_TRUE(IsStored("forever"));
}

TEST(ExpiryFiltersAlone, DropNothingOfAFamilyThatNobodyKnows) {
  rocks::ExpiryFilters filters;
  EXPECT_EQ(filters.CreateCompactionFilter({}), nullptr);
}

}  // namespace
}  // namespace ringfort::rocks
