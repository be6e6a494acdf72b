// A replica's base level follows the size of its flushes (decision 0062).
#include "rocks/base_level.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>

#include "base/random.h"
#include "rocks/family_name.h"
#include "rocks/rocks_store.h"
#include "server/store_chores.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/loop_by_hand.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

TEST(BetterBaseBytes, ChangesOnlyWhatIsFarOff) {
  const auto better_mib = [](std::uint64_t base, std::uint64_t flush, std::uint64_t data) {
    return BetterBaseBytes({base << 20, flush << 20, data << 20}).value_or(0) >> 20;
  };
  EXPECT_EQ(better_mib(256, 5, 1000), 0);
  EXPECT_EQ(better_mib(256, 4, 1000), 128);
  EXPECT_EQ(better_mib(256, 0, 32), 16);
  EXPECT_EQ(better_mib(256, 0, 31), 0);
  EXPECT_EQ(better_mib(16, 0, 1000), 0);
  EXPECT_EQ(better_mib(64, 3, 1000), 0);
  EXPECT_EQ(better_mib(64, 32, 10), 256);
  EXPECT_EQ(better_mib(256, 32, 1000), 0);
}

TEST(FlushSizes, AreTakenInTurn) {
  FlushSizes sizes;
  const auto flush = [&](std::uint32_t shard, int times, std::uint64_t bytes) {
    rocksdb::FlushJobInfo info{};
    info.cf_name = FamilyName({ShardId(shard), storage::Generation(1)});
    info.table_properties.data_size = bytes;
    for (int i = 0; i < times; ++i) sizes.OnFlushCompleted(nullptr, info);
  };
  flush(1, 3, 100);
  EXPECT_FALSE(sizes.Take());
  flush(3, 4, 30);
  flush(2, 9, 20);
  flush(1, 1, 500);
  sizes.Forget({ShardId(3), storage::Generation(1)});
  EXPECT_EQ(sizes.Take().value().mean_bytes, 20);
  EXPECT_EQ(sizes.Take().value().mean_bytes, 200);
  EXPECT_FALSE(sizes.Take());
}

/// A replica of 36 MiB in one level, whose last four flushes were small.
class BaseLevel : public testing::Test {
 protected:
  static constexpr int kValues = 36;

  void SetUp() override {
    Reopen();
    for (int i = 0; i < kValues; ++i) {
      Put("key" + std::to_string(i), value_);
      if (i % 9 == 8) Flush();
    }
    EXPECT_EQ(store_->FitBaseLevels(), 0);
    ASSERT_GT(RewrittenByFlushesOf("x"), kValues * value_.size());
  }
  void Reopen() {
    data_.reset();
    store_.reset();
    store_ = RocksStore::Open(scratch_.options()).value();
    ASSERT_TRUE(store_->Create({name_}).ok());
    data_ = store_->Open(name_).value();
  }
  /// 1 MiB that cannot be compressed.
  static std::string Noise() {
    Random random(1);
    std::string bytes(std::size_t{1} << 20, 0);
    for (char& byte : bytes) byte = static_cast<char>(random.Below(256));
    return bytes;
  }
  void Apply(const storage::Mutation& mutation) {
    ASSERT_TRUE(data_->Apply({mutation}, At(data_->applied().index.value() + 1), true).ok());
  }
  void Put(const std::string& key, const std::string& value) {
    Apply({storage::Mutation::Kind::kPut, storage::EncodeDataKey("one", key),
           storage::EncodeValue(LogIndex(1), value, {})});
  }
  /// With all that follows from it.
  void Flush() {
    ASSERT_TRUE(data_->Flush().ok());
    const auto rests = [&] {
      return store_->FilesByLevel().front() < 4 &&
             std::ranges::none_of(
                 store_->Figures(),
                 [](const auto& figure) {
                   return figure.first.starts_with("num-running") && figure.second > 0;
                 });
    };
    ASSERT_TRUE(Await(rests, std::chrono::seconds(60)));
  }
  /// In bytes, by four flushes that span all keys.
  std::uint64_t RewrittenByFlushesOf(const std::string& value) {
    const std::uint64_t before = store_->work().compacted_bytes();
    for (int i = 0; i < 4; ++i) {
      Put("a", value);
      Put("z", value);
      Flush();
    }
    return store_->work().compacted_bytes() - before;
  }

  /// This shard is compacted at four tables on level 0.
  const storage::ShardStore::Name name_{ShardId(1), storage::Generation(1)};
  const std::string value_ = Noise();
  ScratchDir scratch_;
  std::unique_ptr<RocksStore> store_;
  std::shared_ptr<storage::ShardData> data_;
};

TEST_F(BaseLevel, OfAServerFollowsTheFlushesWhileThereIsRoom) {
  LoopByHand loop;
  server::StoreChores chores(store_.get(), &loop, &loop);
  chores.Start();
  chores.SetRoom(storage::DiskRoom::kFull);
  loop.FireAfter(2000);
  EXPECT_GT(RewrittenByFlushesOf("x"), kValues * value_.size());
  chores.SetRoom(storage::DiskRoom::kEnough);
  loop.FireAfter(2000);
  EXPECT_LT(RewrittenByFlushesOf("x"), 10'000);
  EXPECT_EQ(store_->FitBaseLevels(), 0);
  RewrittenByFlushesOf(value_);
  EXPECT_EQ(store_->FitBaseLevels(), 1);

  // A start forgets the limit, and keeps the levels.
  Reopen();
  EXPECT_LT(RewrittenByFlushesOf("x"), 10'000);
  EXPECT_GT(data_->size_bytes(), kValues * value_.size());
}

TEST_F(BaseLevel, IsLargeAgainBeforeDeadEntriesAreReclaimed) {
  ASSERT_EQ(store_->FitBaseLevels(), 1);
  RewrittenByFlushesOf("x");
  for (int i = 0; i < kValues; ++i) {
    Apply({storage::Mutation::Kind::kDelete,
           storage::EncodeDataKey("one", "key" + std::to_string(i)),
           {}});
  }
  store_->Reclaim(storage::DiskRoom::kFull);
  EXPECT_LT(data_->size_bytes(), value_.size());
  EXPECT_EQ(store_->FitBaseLevels(), 0);
  RewrittenByFlushesOf(value_);
  EXPECT_EQ(store_->FitBaseLevels(), 0);
}

TEST_F(BaseLevel, OfDamagedDataStays) {
  ASSERT_TRUE(store_->MarkDamaged(name_, Status(Code::kCorruption, "a bad block")).ok());
  EXPECT_EQ(store_->FitBaseLevels(), 0);
}

}  // namespace
}  // namespace ringfort::rocks
