// The figures by which an operator sees that RocksDB is behind.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "rocks/rocks_store.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

class StoreFigures : public testing::Test {
 protected:
  static constexpr storage::ShardStore::Name kName{ShardId(1), storage::Generation(1)};

  void Open(const Options& options) {
    store_ = RocksStore::Open(options).value();
    ASSERT_TRUE(store_->Create({kName}).ok());
    data_ = std::static_pointer_cast<RocksShard>(store_->Open(kName).value());
  }
  /// Its flushes wait for disk_.
  void OpenOnASlowDisk(Options options) {
    options.before_flush = [this] { const std::lock_guard wait(disk_); };
    Open(options);
  }
  void Put() {
    ASSERT_TRUE(data_->Apply({{.key = "key", .value = "value"}}, At(++index_), true).ok());
  }
  /// On a slow disk, until the lock is let go.
  std::unique_lock<std::mutex> SlowWritesDown() {
    std::unique_lock slow_disk(disk_);
    for (int memtable = 0; memtable < FlushPolicy::kMemtablesMax - 1; ++memtable) {
      Put();
      std::ignore = data_->FlushUntil(std::chrono::steady_clock::now());
    }
    return slow_disk;
  }
  /// Likewise.
  std::unique_lock<std::mutex> StopWrites() {
    std::unique_lock slow_disk = SlowWritesDown();
    Put();
    std::ignore = data_->FlushUntil(std::chrono::steady_clock::now());
    EXPECT_TRUE(store_->IsWriteStopped());
    return slow_disk;
  }
  void ExpectFigure(const std::string& name, std::uint64_t value) const {
    EXPECT_THAT(store_->Figures(), testing::Contains(testing::Pair(name, value)));
  }

  const ScratchDir scratch_;
  std::mutex disk_;
  std::unique_ptr<RocksStore> store_;
  std::shared_ptr<RocksShard> data_;
  std::uint64_t index_ = 0;
};

TEST_F(StoreFigures, CountTablesThatWaitForACompaction) {
  Open(scratch_.options());
  EXPECT_EQ(store_->PendingCompactionBytes(), 0U);
  // Damaged data are not compacted.
  ASSERT_TRUE(store_->MarkDamaged(kName, {Code::kCorruption, "for a test"}).ok());
  for (int table = 0; table < 5; ++table) {
    Put();
    ASSERT_TRUE(data_->Flush().ok());
  }
  EXPECT_GT(store_->PendingCompactionBytes(), 0U);
  ExpectFigure("estimate-pending-compaction-bytes", store_->PendingCompactionBytes());
}

/// Whether the store is opened again after its shards were made.
class ShardsAtOnePace : public StoreFigures, public testing::WithParamInterface<bool> {};

// Decision 0045. The run: all shards get their fourth table together.
TEST_P(ShardsAtOnePace, AreNotAllCompactedAtOnce) {
  constexpr std::uint32_t kShards = 8;
  std::vector<storage::ShardStore::Name> names;
  for (std::uint32_t i = 0; i < kShards; ++i) names.push_back({ShardId(i), storage::Generation(1)});
  store_ = RocksStore::Open(scratch_.options()).value();
  ASSERT_TRUE(store_->Create(names).ok());
  if (GetParam()) {
    store_.reset();
    store_ = RocksStore::Open(scratch_.options()).value();
  }
  std::uint64_t level0 = 0;
  for (int round = 1; round <= 14; ++round) {
    for (const storage::ShardStore::Name name : names) {
      data_ = std::static_pointer_cast<RocksShard>(store_->Open(name).value());
      Put();
      ASSERT_TRUE(data_->Flush().ok());
    }
    ASSERT_TRUE(
        Await([&] { return store_->PendingCompactionBytes() == 0; }, std::chrono::seconds(30)));
    const std::uint64_t flushed = level0 + kShards;
    level0 = store_->FilesByLevel().at(0);
    EXPECT_GE(level0, flushed / 3) << "after round " << round;
    EXPECT_LE(level0, 4 * kShards) << "after round " << round;
  }
}

INSTANTIATE_TEST_SUITE_P(NewAndAfterAStart, ShardsAtOnePace, testing::Bool());

TEST_F(StoreFigures, TellThatWritesWaitForFlushes) {
  OpenOnASlowDisk(scratch_.options());
  std::unique_lock slow_disk(disk_);  // Only now: a new store flushes, too.
  for (int memtable = 0; memtable < FlushPolicy::kMemtablesMax; ++memtable) {
    EXPECT_FALSE(store_->IsWriteStopped());
    Put();
    EXPECT_EQ(data_->FlushUntil(std::chrono::steady_clock::now()).code(), Code::kDeadlineExceeded);
  }
  EXPECT_TRUE(store_->IsWriteStopped());
  ExpectFigure("is-write-stopped", 1);
  slow_disk.unlock();
  ASSERT_TRUE(data_->Flush().ok());
  EXPECT_FALSE(store_->IsWriteStopped());
}

// [node.bounded]. The run: four scans took all threads for reads, until the disk was back.
TEST_F(StoreFigures, FewScansWaitWithTheWrites) {
  OpenOnASlowDisk(scratch_.options());
  std::unique_lock slow_disk = StopWrites();
  Put();  // It stays among the recent writes.
  constexpr int kScans = 6;
  storage::RangeQuery query;
  query.is_over = [] { return false; };
  std::atomic<int> refused{0};
  std::vector<std::future<void>> scans(kScans);
  for (std::future<void>& scan : scans) {
    scan = std::async(std::launch::async, [&] {
      const auto page = data_->Range(query, storage::ReadDepth::kDisk);
      if (page.status().code() == Code::kOverloaded) ++refused;
      EXPECT_TRUE(page.ok() || page.status().code() == Code::kOverloaded);
    });
  }
  EXPECT_TRUE(Await([&] { return refused == kScans - 1; }, std::chrono::seconds(30)));
  slow_disk.unlock();
  scans.clear();
  EXPECT_EQ(refused, kScans - 1);
}

/// Calls a function once, between the last batch and its flush.
class BehindTheLastBatch final : public storage::MemoryState {
 public:
  explicit BehindTheLastBatch(std::function<void()> once) : once_(std::move(once)) {}

  ShardTime Commit() override { return {}; }
  [[nodiscard]] std::vector<storage::Mutation> Unwritten() const override { return {}; }
  void MarkWritten() override {
    if (once_) std::exchange(once_, nullptr)();
  }

 private:
  std::function<void()> once_;
};

// [node.held-writes]. The run: RocksDB held a write of the pool up, and a loop that began a flush
// waited behind it.
TEST_F(StoreFigures, NoLoopWaitsBehindAWriteThatIsHeldUp) {
  Options options = scratch_.options();
  options.background_bytes_per_second = 16 << 10;  // Also the rate of writes that are slowed down.
  OpenOnASlowDisk(options);
  const storage::ShardStore::Name name{ShardId(2), storage::Generation(1)};
  ASSERT_TRUE(store_->Create({name}).ok());
  const auto on_loop = store_->Open(name).value();
  std::promise<void> last_batch;
  std::promise<void> held_up;
  BehindTheLastBatch state([&] {
    last_batch.set_value();
    held_up.get_future().wait();
  });
  on_loop->Attach(&state);
  constexpr std::uint64_t kDue = 250'000;  // So many entries are worth a flush.
  auto loop = std::async(std::launch::async, [&] { return on_loop->Apply({}, At(kDue), false); });
  last_batch.get_future().wait();

  std::unique_lock slow_disk = SlowWritesDown();
  // A write waits for the bytes of the one before it: a minute.
  const storage::Mutation large{.key = "large", .value = std::string(1 << 20, 'x')};
  auto pool = std::async(std::launch::async, [&] {
    for (int i = 0; i < 2; ++i) EXPECT_TRUE(data_->Apply({large}, At(++index_), true).ok());
  });
  EXPECT_EQ(pool.wait_for(std::chrono::milliseconds(300)), std::future_status::timeout);
  held_up.set_value();
  EXPECT_EQ(loop.wait_for(std::chrono::seconds(20)), std::future_status::ready);

  slow_disk.unlock();
  pool.get();
  EXPECT_TRUE(loop.get().ok());
  EXPECT_TRUE(Await([&] { return on_loop->flushed_applied().value() == At(kDue); },
                    std::chrono::seconds(30)));
  on_loop->Detach(&state);
}

// The run: RocksDB counted each refused write against its rate, and the next one that could wait
// paid for them all.
TEST_F(StoreFigures, RefusedWritesDoNotHoldTheOthersUp) {
  Options options = scratch_.options();
  options.background_bytes_per_second = 1 << 20;
  OpenOnASlowDisk(options);
  std::unique_lock slow_disk = SlowWritesDown();
  const storage::Mutation large{.key = "large", .value = std::string(128 << 10, 'x')};
  for (int refused = 0; refused < 1000;) {  // Two minutes at that rate.
    if (!data_->Apply({large}, At(++index_), false).ok()) ++refused;
  }
  auto pool =
      std::async(std::launch::async, [&] { return data_->Apply({large}, At(++index_), true); });
  EXPECT_EQ(pool.wait_for(std::chrono::seconds(20)), std::future_status::ready);
  slow_disk.unlock();
  EXPECT_TRUE(pool.get().ok());
}

TEST(WaitingScans, AreOneOfEachReplicaAndTwoInAll) {
  const std::array<int, 3> replicas{};
  WaitingScans scans;
  WaitingScans::Place first = scans.Enter(&replicas.at(0));
  EXPECT_FALSE(scans.Enter(&replicas.at(0)));
  const WaitingScans::Place second = scans.Enter(&replicas.at(1));
  EXPECT_TRUE(first && second);
  EXPECT_FALSE(scans.Enter(&replicas.at(2)));
  first.reset();
  EXPECT_TRUE(scans.Enter(&replicas.at(2)));
}

/// RocksDB's thread for compactions has other work.
class WithoutCompactions : public StoreFigures {
 protected:
  void SetUp() override {
    Options options = scratch_.options();
    options.before_flush = [this] {
      ++flushes_;
      const std::lock_guard wait(disk_);
    };
    Open(options);
    rocksdb::Env::Default()->Schedule(
        [](void* end) {
          std::unique_ptr<std::future<void>>(static_cast<std::future<void>*>(end))->wait();
        },
        new std::future<void>(end_.get_future()));
  }
  void TearDown() override {
    LetCompact();
    data_.reset();
    store_.reset();
  }
  void LetCompact() { end_ = {}; }
  void MakeTables(int count) {
    for (int table = 0; table < count; ++table) {
      Put();
      ASSERT_TRUE(data_->Flush().ok());
    }
  }

  std::atomic<int> flushes_{0};
  std::promise<void> end_;
};

// A flush goes by the options that it began with, and its table is the one too many.
TEST_F(WithoutCompactions, DataThatAreMarkedDuringAFlushDoNotStopWrites) {
  MakeTables(rocksdb::ColumnFamilyOptions().level0_stop_writes_trigger - 1);
  std::unique_lock slow_disk(disk_);
  flushes_ = 0;
  Put();
  EXPECT_FALSE(data_->FlushUntil(std::chrono::steady_clock::now()).ok());
  ASSERT_TRUE(Await([&] { return flushes_ > 0; }, std::chrono::seconds(30)));
  auto marked = std::async(std::launch::async, [&] {
    return store_->MarkDamaged(kName, {Code::kCorruption, "for a test"});
  });
  marked.wait_for(std::chrono::milliseconds(200));
  slow_disk.unlock();
  EXPECT_TRUE(marked.get().ok());
  ASSERT_TRUE(Await([&] { return data_->flushed_applied().value() == At(index_); },
                    std::chrono::seconds(30)));
  EXPECT_FALSE(store_->IsWriteStopped());
}

/// Level 0 has stopped all writes, and one of the pool waits for that to end.
class WithAStoppedWrite : public WithoutCompactions {
 protected:
  static constexpr storage::ShardStore::Name kOther{ShardId(2), storage::Generation(1)};

  void SetUp() override {
    WithoutCompactions::SetUp();
    ASSERT_TRUE(store_->Create({kOther}).ok());
    MakeTables(rocksdb::ColumnFamilyOptions().level0_stop_writes_trigger);
    ASSERT_TRUE(store_->IsWriteStopped());
    write_ = std::async(std::launch::async,
                        [this] { return data_->Apply({Large()}, At(index_ + 1), true); });
    ASSERT_EQ(write_.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  }
  static storage::Mutation Large() { return {.key = "large", .value = std::string(1 << 20, 'x')}; }
  /// Its result. If it does not come in time, compactions begin, and the test has failed.
  Status InTime(std::future<Status> result) {
    if (result.wait_for(std::chrono::seconds(20)) != std::future_status::ready) {
      ADD_FAILURE() << "it waits for the compaction";
      LetCompact();
    }
    return result.get();
  }

  std::future<Status> write_;
};

// [node.held-writes]. The run: the compaction met damage, and only the mark could end the stop. It
// waited for a drop, and that for the write.
TEST_F(WithAStoppedWrite, DropsAndMarksPassIt) {
  EXPECT_TRUE(InTime(std::async(std::launch::async, [&] { return store_->Drop(kOther); })).ok());
  EXPECT_TRUE(store_->MarkDamaged(kName, {Code::kCorruption, "for a test"}).ok());
  EXPECT_TRUE(InTime(std::move(write_)).ok());
}

// [log.stop-flushes]. The run: a polite stop waited for it, until its watchdog ended the node.
TEST_F(WithAStoppedWrite, AStopGivesItUpAndFlushesNothingBehindIt) {
  auto second = std::async(std::launch::async, [this] {
    return store_->Open(kOther).value()->Apply({Large()}, At(1), true);
  });
  EXPECT_EQ(second.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  store_->EndWaiting();
  EXPECT_EQ(InTime(std::move(write_)).code(), Code::kCancelled);
  EXPECT_EQ(InTime(std::move(second)).code(), Code::kCancelled);
  LetCompact();
  EXPECT_EQ(data_->Flush().code(), Code::kCancelled);
  data_.reset();
  EXPECT_FALSE(store_->FlushBeforeClose());
  store_.reset();
  Open(scratch_.options());
  EXPECT_EQ(data_->applied(), At(index_));
}

// [log.stop-flushes]. It has nothing to write, so RocksDB refuses only the flush itself.
TEST_F(StoreFigures, AStopGivesUpAFlushThatWaits) {
  OpenOnASlowDisk(scratch_.options());
  std::unique_lock slow_disk = StopWrites();
  auto flushed = std::async(std::launch::async, [this] { return data_->Flush(); });
  EXPECT_EQ(flushed.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  store_->EndWaiting();
  EXPECT_EQ(flushed.wait_for(std::chrono::seconds(20)), std::future_status::ready);
  slow_disk.unlock();
  EXPECT_EQ(flushed.get().code(), Code::kCancelled);
}

// [log.stop-flushes]
TEST_F(StoreFigures, AStopWaitsForAHeldWriteWhileItHasTime) {
  Options options = scratch_.options();
  options.flush_on_close_for = std::chrono::minutes(1);
  OpenOnASlowDisk(options);
  std::unique_lock slow_disk = StopWrites();
  Put();
  data_.reset();
  store_->EndWaiting();
  auto flushed = std::async(std::launch::async, [this] { return store_->FlushBeforeClose(); });
  EXPECT_EQ(flushed.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  slow_disk.unlock();
  EXPECT_TRUE(flushed.get());
}

// The run: it flushed at each look. A second later the tables stopped the writes of all shards.
TEST_F(WithoutCompactions, AnExportThatWaitsForThemMakesNoTables) {
  MakeTables(18);
  auto exported = std::async(std::launch::async, [this] { return store_->Export(kName).status(); });
  for (int i = 0; i < 30; ++i) {
    Put();
    EXPECT_EQ(exported.wait_for(std::chrono::milliseconds(10)), std::future_status::timeout);
  }
  EXPECT_EQ(store_->FilesByLevel().at(0), 18U);
  LetCompact();
  EXPECT_TRUE(exported.get().ok());
}

// The run: a polite stop waited for the compaction, until its watchdog ended the node unflushed.
TEST_F(WithoutCompactions, AnExportThatWaitsForThemEndsAtAStop) {
  MakeTables(18);
  auto exported = std::async(std::launch::async, [this] { return store_->Export(kName).status(); });
  EXPECT_EQ(exported.wait_for(std::chrono::milliseconds(50)), std::future_status::timeout);
  store_->EndWaiting();
  EXPECT_EQ(exported.wait_for(std::chrono::seconds(20)), std::future_status::ready);
  LetCompact();
  EXPECT_EQ(exported.get().code(), Code::kCancelled);
}

TEST_F(WithoutCompactions, EarlyFlushesEndAtNineTables) {
  MakeTables(8);
  for (const bool is_flushed : {true, false}) {
    index_ += 200'000;
    Put();
    std::ignore = store_->FlushEarly();
    EXPECT_EQ(data_->unflushed_bytes() == 0, is_flushed);
    data_->AwaitFlushesWhileThereIsRoom();
  }
}

}  // namespace
}  // namespace ringfort::rocks
