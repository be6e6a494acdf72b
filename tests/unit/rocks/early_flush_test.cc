// Flushes that only shorten the next start [log.replay-bounded].
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "rocks/rocks_store.h"
#include "server/store_chores.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/loop_by_hand.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

class EarlyFlush : public testing::Test {
 protected:
  using Shards = std::set<std::uint32_t>;

  static storage::ShardStore::Name NameOf(std::uint32_t shard) {
    return {ShardId(shard), storage::Generation(1)};
  }
  /// So many log entries, with so many puts together.
  void Apply(std::uint32_t shard, std::uint64_t entries, std::size_t puts = 1,
             std::size_t value_bytes = 1) {
    ASSERT_TRUE(store_->Create({NameOf(shard)}).ok());
    const auto data = std::static_pointer_cast<RocksShard>(store_->Open(NameOf(shard)).value());
    data_[shard] = data;
    const storage::Mutation put{
        storage::Mutation::Kind::kPut, storage::EncodeDataKey("key", ""),
        storage::EncodeValue(LogIndex(1), std::string(value_bytes, 'x'), {})};
    ASSERT_TRUE(
        data->Apply(std::vector(puts, put), At(data->applied().index.value() + entries), true)
            .ok());
  }
  Shards FlushedAfterALook() {
    pause_ = store_->FlushEarly();
    return Flushed();
  }
  /// Those whose flush has begun.
  [[nodiscard]] Shards Flushed() const {
    Shards flushed;
    for (const auto& [shard, data] : data_) {
      if (data->unflushed_bytes() == 0) flushed.insert(shard);
    }
    return flushed;
  }

  ScratchDir scratch_;
  std::unique_ptr<RocksStore> store_ = RocksStore::Open(scratch_.options()).value();
  std::map<std::uint32_t, std::shared_ptr<RocksShard>> data_;
  Duration pause_{0};
};

// [log.last-batch]. An eighth of this buffer is more than RocksDB lets a memtable have.
TEST_F(EarlyFlush, ComesAt16GiBOfOneReplicaWhateverTheBuffer) {
  Options options = scratch_.options();
  options.write_buffer_bytes = std::uint64_t{1} << 40;
  store_.reset();
  store_ = RocksStore::Open(options).value();
  Apply(1, (std::uint64_t{16} << 30) / 160, /*puts=*/0);  // So many bytes count for an entry.
  EXPECT_EQ(Flushed(), Shards{});
  Apply(1, 1, /*puts=*/0);
  EXPECT_EQ(Flushed(), Shards{1});
}

TEST_F(EarlyFlush, TakesTheLongestReplayFirstUntilTheRestIsShort) {
  Apply(1, 90'000);
  Apply(2, 130'000);
  Apply(3, 120'000);
  Apply(4, 110'000);
  EXPECT_EQ(FlushedAfterALook(), Shards{2});
  EXPECT_EQ(FlushedAfterALook(), (Shards{2, 3}));
  EXPECT_EQ(FlushedAfterALook(), (Shards{2, 3}));
  EXPECT_TRUE(Await([&] { return data_[2]->flushed_applied().value() == At(130'000); },
                    std::chrono::seconds(30)));
}

TEST_F(EarlyFlush, CountsEachPutOfABatch) {
  Apply(1, 99'999);
  Apply(2, 100'000);
  Apply(2, 1, 2);
  EXPECT_EQ(FlushedAfterALook(), Shards{2});
}

TEST_F(EarlyFlush, DamagedDataAndFewWritesDoNotCount) {
  Apply(1, 150'000);
  ASSERT_TRUE(store_->MarkDamaged(NameOf(1), Status(Code::kCorruption, "a bad block")).ok());
  Apply(2, 110'000);
  Apply(3, 90'000);
  Apply(4, 999);
  EXPECT_EQ(FlushedAfterALook(), Shards{});
  Apply(4, 1);
  EXPECT_EQ(FlushedAfterALook(), Shards{2});
}

// The run: at full load only memory asked for flushes, and a start replayed 1,300,000 small puts.
TEST_F(EarlyFlush, AtFullLoadNeedsNoLook) {
  for (std::uint32_t shard = 1; shard <= 5; ++shard) Apply(shard, 137'000 + 1000 * shard);
  EXPECT_EQ(Flushed(), Shards{});
  Apply(1, 1);
  EXPECT_EQ(Flushed(), Shards{5});
  Apply(6, 150'000);
  EXPECT_EQ(Flushed(), (Shards{5, 6}));
}

TEST_F(EarlyFlush, AtFullLoadMakesNoSmallTables) {
  for (std::uint32_t shard = 1; shard <= 50; ++shard) Apply(shard, 15'000);
  EXPECT_EQ(Flushed(), Shards{});
  Apply(7, 1000);
  EXPECT_EQ(Flushed(), Shards{7});
}

TEST_F(EarlyFlush, AtFullLoadDoesNotCountDamagedData) {
  Apply(1, 150'000);
  ASSERT_TRUE(store_->MarkDamaged(NameOf(1), Status(Code::kCorruption, "a bad block")).ok());
  for (std::uint32_t shard = 2; shard <= 6; ++shard) Apply(shard, 140'000);
  EXPECT_EQ(Flushed(), Shards{});
}

TEST_F(EarlyFlush, OfMuchDataAsksForAPause) {
  Apply(1, 100'000);
  Apply(2, 110'000, 1, std::size_t{8} << 20);
  EXPECT_EQ(FlushedAfterALook(), Shards{2});
  EXPECT_GE(pause_, std::chrono::milliseconds(500));
  EXPECT_LT(pause_, std::chrono::milliseconds(600));
}

TEST_F(EarlyFlush, OfAServerWaitsForRoomAndKeepsItsPause) {
  Apply(1, 105'000);
  Apply(2, 110'000, 1, std::size_t{8} << 20);
  Apply(3, 100'000);
  LoopByHand loop;
  server::StoreChores chores(store_.get(), &loop, &loop);
  chores.Start();
  chores.SetRoom(storage::DiskRoom::kFull);
  loop.FireAfter(2000);
  EXPECT_EQ(Flushed(), Shards{});
  chores.SetRoom(storage::DiskRoom::kEnough);
  loop.FireAfter(2000);
  loop.FireAfter(400);
  EXPECT_EQ(Flushed(), Shards{2});
  loop.FireAfter(200);
  EXPECT_EQ(Flushed(), (Shards{1, 2}));
}

// [log.replay-bounded]. The run: a reclaim reads all replicas, for minutes, and none is flushed.
TEST_F(EarlyFlush, OfAServerGoesOnDuringAReclaim) {
  for (const std::uint32_t shard : {1, 2, 3}) Apply(shard, 200'000 + shard);
  LoopByHand loop;
  server::StoreChores chores(store_.get(), &loop, &loop);
  chores.Start();
  loop.step = std::chrono::minutes(1);
  loop.FireAfter(300'000);
  EXPECT_GE(Flushed().size(), 2U);
}

TEST(Chore, WakesItsLoopOnlyForItsTurnAndNeverRunsTwiceAtOnce) {
  LoopByHand loop;
  LoopByHand pool;
  int runs = 0;
  server::Chore chore(std::chrono::seconds(1), &loop, &pool, [&] {
    if (++runs == 1) loop.FireAfter(1000);
  });
  chore.Start();
  loop.posts = 0;
  loop.FireAfter(1000);
  EXPECT_EQ(runs, 1);
  loop.FireAfter(1000);
  EXPECT_EQ(runs, 2);
  EXPECT_EQ(loop.posts, 0);
}

}  // namespace
}  // namespace ringfort::rocks
