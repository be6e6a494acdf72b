// What only the real store has: identity, files, locks, budgets. The rest of its behaviour is in
// tests/contract/shard_store.
#include "rocks/rocks_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <sys/resource.h>

#include "base/check.h"
#include "rocks/rocks_options.h"
#include "tests/unit/base/some_disk_listener.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

using storage::Applied;
using storage::Generation;
using storage::Mutation;
using storage::ReadDepth;
using storage::ShardData;
using storage::ShardStore;
using testing::HasSubstr;

constexpr ShardStore::Name kName{ShardId(12), Generation(3)};

std::unique_ptr<RocksStore> Open(const Options& options) {
  Result<std::unique_ptr<RocksStore>> store = RocksStore::Open(options);
  EXPECT_TRUE(store.ok()) << store.status().ToString();
  return *std::move(store);
}

/// New ones, numbered from 0, and open.
std::vector<std::shared_ptr<ShardData>> MakeShards(RocksStore* store, std::uint32_t count) {
  std::vector<ShardStore::Name> names;
  for (std::uint32_t shard = 0; shard < count; ++shard) {
    names.push_back({ShardId(shard), Generation(1)});
  }
  EXPECT_TRUE(store->Create(names).ok());
  std::vector<std::shared_ptr<ShardData>> shards;
  for (const ShardStore::Name& name : names) shards.push_back(store->Open(name).value());
  return shards;
}

Status OpenError(const Options& options) {
  return RocksStore::Open(options).status();
}

// RocksDB stops all writes while it writes that file, whenever a replica comes or goes.
TEST(RocksStore, NoOptionsFileIsWritten) {
  const ScratchDir scratch;
  for (int start = 0; start < 2; ++start) {
    const std::unique_ptr<RocksStore> store = Open(scratch.options());
    ASSERT_TRUE(store->Create({kName}).ok());
    ASSERT_TRUE(store->Drop(kName).ok());
    for (const auto& file : std::filesystem::directory_iterator(scratch.data())) {
      EXPECT_THAT(file.path().filename().string(), testing::Not(HasSubstr("OPTIONS")));
    }
  }
}

// With more tables than the table cache holds, as after a start of many shards: kBlockCacheTier
// then answers "may exist" for a table that is not open, with an empty value.
TEST(RocksStore, ATableThatIsNotOpenIsNoEmptyValue) {
  constexpr std::uint32_t kShards = 60;
  constexpr int kKeys = 20;
  const ScratchDir scratch;
  Options options = scratch.options();
  const auto name = [](std::uint32_t shard) {
    return ShardStore::Name{ShardId(shard), Generation(1)};
  };
  const auto key = [](int i) { return "\x01key" + std::to_string(i); };
  {
    const std::unique_ptr<RocksStore> store = Open(options);
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      ASSERT_TRUE(store->Create({name(shard)}).ok());
      const auto data = store->Open(name(shard));
      ASSERT_TRUE(data.ok());
      std::vector<Mutation> puts;
      for (int i = 0; i < kKeys; ++i) puts.push_back({Mutation::Kind::kPut, key(i), "value"});
      ASSERT_TRUE((*data)->Apply(puts, At(1), true).ok());
      ASSERT_TRUE((*data)->Flush().ok());
    }
  }
  options.open_files_max = 20;
  options.expect_existing = true;
  const std::unique_ptr<RocksStore> store = Open(options);
  int not_in_memory = 0;
  for (int round = 0; round < 2; ++round) {
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      const auto data = store->Open(name(shard));
      ASSERT_TRUE(data.ok());
      for (int i = 0; i < kKeys; ++i) {
        auto value = (*data)->Get(key(i), ReadDepth::kMemory);
        if (value.status().code() == Code::kUnavailable) {
          ++not_in_memory;
          value = (*data)->Get(key(i), ReadDepth::kDisk);
        }
        ASSERT_TRUE(value.ok()) << value.status().ToString();
        ASSERT_EQ(*value, "value") << "shard " << shard << ", key " << i;
      }
      storage::RangeQuery all;
      all.begin = key(0);
      all.end = "\x02";  // The applied mark is behind it.
      const auto page = (*data)->Range(all, ReadDepth::kMemory);
      if (page.ok()) {
        EXPECT_EQ(page->entries.size(), std::size_t{kKeys});
      } else {
        EXPECT_EQ(page.status().code(), Code::kUnavailable) << page.status().ToString();
      }
    }
  }
  EXPECT_GT(not_in_memory, 0) << "too few tables to show anything";
}

TEST(RocksStore, TellsWhatItWroteAndPassedOver) {
  const ScratchDir scratch;
  Options options = scratch.options();
  options.background_bytes_per_second = 1 << 30;
  const std::unique_ptr<RocksStore> store = Open(options);
  const std::uint64_t at_first = store->flushed_bytes();
  ASSERT_TRUE(store->Create({kName}).ok());
  const auto data = *store->Open(kName);
  EXPECT_EQ(store->FilesByLevel().at(0), 0U);
  ASSERT_TRUE(data->Apply({{Mutation::Kind::kPut, "\x01key1", std::string(5000, 'v')},
                           {Mutation::Kind::kPut, "\x01key2", "value"}},
                          At(1), true)
                  .ok());
  ASSERT_TRUE(data->Flush().ok());
  EXPECT_EQ(store->FilesByLevel().at(0), 1U);
  EXPECT_GT(store->flushed_bytes(), at_first + 50) << "it may be compressed";
  ASSERT_TRUE(data->Apply({{Mutation::Kind::kDelete, "\x01key1", ""}}, At(2), true).ok());
  ASSERT_TRUE(data->Range({.begin = "\x01", .end = "\x02"}, ReadDepth::kDisk).ok());
  EXPECT_EQ(store->tombstones_skipped(), 1U);
}

TEST(RocksStore, AnotherIncarnationIsRefused) {
  const ScratchDir scratch;
  Options options = scratch.options();
  Open(options).reset();
  options.incarnation = {.high = 0xa, .low = 0xc};
  const Status error = OpenError(options);
  EXPECT_EQ(error.code(), Code::kWrongCluster);
  EXPECT_THAT(error.message(),
              HasSubstr("belong to incarnation " + scratch.options().incarnation.ToString()));
  options.incarnation = scratch.options().incarnation;
  options.expect_existing = true;
  EXPECT_TRUE(Open(options)->health().ok());
}

TEST(RocksStore, AnEmptyDirectoryIsALossWhereDataAreExpected) {
  const ScratchDir scratch;
  Options options = scratch.options();
  options.expect_existing = true;
  const Status error = OpenError(options);
  EXPECT_EQ(error.code(), Code::kCorruption);
  EXPECT_THAT(error.message(), HasSubstr("are gone"));
  EXPECT_FALSE(std::filesystem::exists(scratch.data())) << "an error makes nothing";
}

TEST(RocksStore, DataThatDoNotSayWhoseTheyAreAreRefused) {
  const ScratchDir scratch;
  Options options = scratch.options();
  {
    rocksdb::Options plain;
    plain.create_if_missing = true;
    rocksdb::DB* db = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(plain, scratch.data(), &db).ok());
    delete db;
  }
  options.expect_existing = true;
  EXPECT_EQ(OpenError(options).code(), Code::kCorruption);
  // A creation that was cut short before it wrote the mark is finished.
  options.expect_existing = false;
  Open(options).reset();
  options.expect_existing = true;
  EXPECT_TRUE(Open(options)->health().ok());
}

TEST(RocksStore, AStrangersDatabaseIsRefused) {
  const ScratchDir scratch;
  {
    rocksdb::Options plain;
    plain.create_if_missing = true;
    rocksdb::DB* db = nullptr;
    rocksdb::ColumnFamilyHandle* family = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(plain, scratch.data(), &db).ok());
    ASSERT_TRUE(db->CreateColumnFamily({}, "shard-1-gen-", &family).ok());
    ASSERT_TRUE(db->DestroyColumnFamilyHandle(family).ok());
    delete db;
  }
  const Status error = OpenError(scratch.options());
  EXPECT_EQ(error.code(), Code::kCorruption);
  EXPECT_THAT(error.message(), HasSubstr("shard-1-gen-, which Ringfort did not make"));
}

TEST(RocksStore, OneProcessHasADirectoryAtATime) {
  const ScratchDir scratch;
  const auto store = Open(scratch.options());
  const Status error = OpenError(scratch.options());
  EXPECT_EQ(error.code(), Code::kIoError);
  EXPECT_EQ(error.message(), scratch.data() +
                                 " is in use by another process (stop it, or choose another data "
                                 "directory)");
}

TEST(RocksStore, AnUnusablePathIsOneClearLine) {
  const ScratchDir scratch;
  Options options = scratch.options();
  std::filesystem::create_directories(scratch.data());
  std::ofstream(scratch.data() + "/file") << "x";
  options.dir = scratch.data() + "/file/below";
  const Status error = OpenError(options);
  EXPECT_EQ(error.code(), Code::kIoError);
  EXPECT_THAT(error.message(), HasSubstr("cannot make the directory " + options.dir));
  EXPECT_THAT(error.message(), testing::Not(HasSubstr("\n")));
}

TEST(RocksStore, ClosingPolitelyFlushes) {
  const ScratchDir scratch;
  Options options = scratch.options();
  options.flush_on_close_for = std::chrono::minutes(1);
  auto store = Open(options);
  ASSERT_TRUE(store->Create({kName}).ok());
  // One is in the memtable, and one still waits before it.
  const Mutation large{Mutation::Kind::kPut, "large", std::string(70'000, 'x')};
  const Mutation small{Mutation::Kind::kPut, "small", "x"};
  ASSERT_TRUE(store->Open(kName).value()->Apply({large}, At(3), true).ok());
  ASSERT_TRUE(store->Open(kName).value()->Apply({small}, At(4), true).ok());
  ASSERT_TRUE(store->Open(kName).value()->Apply({}, At(5), true).ok());
  store.reset();
  store = Open(options);
  EXPECT_EQ(store->Open(kName).value()->applied(), At(5));
  for (const Mutation& put : {large, small}) {
    EXPECT_EQ(store->Open(kName).value()->Get(put.key, ReadDepth::kDisk).value(), put.value);
  }
}

// [log.stop-flushes]. Closing ran out of time, and the next start replayed for seconds.
TEST(RocksStore, ClosingFlushesTheLargestFirstAndCompactsNothing) {
  const ScratchDir scratch;
  constexpr ShardStore::Name kSmall{ShardId(1), Generation(1)};
  std::atomic<int> flushes{-100};
  Options options = scratch.options();
  options.flush_on_close_for = std::chrono::seconds(3);
  options.before_flush = [&] {
    if (++flushes == 2) std::this_thread::sleep_for(options.flush_on_close_for);
  };
  auto store = Open(options);
  ASSERT_TRUE(store->Create({kSmall, kName}).ok());
  ASSERT_TRUE(store->Open(kSmall).value()->Apply({}, At(1), true).ok());
  const Mutation put{Mutation::Kind::kPut, "key", std::string(1 << 20, 'x')};
  for (std::uint64_t table = 1; table <= 3; ++table) {  // Its third would begin a compaction.
    ASSERT_TRUE(store->Open(kName).value()->Flush().ok());
    ASSERT_TRUE(store->Open(kName).value()->Apply({put}, At(table), true).ok());
  }
  flushes = 0;
  store.reset();
  int large_tables = 0;
  for (const auto& file : std::filesystem::directory_iterator(scratch.data())) {
    if (file.path().extension() == ".sst" && file.file_size() > put.value.size()) ++large_tables;
  }
  EXPECT_EQ(large_tables, 3);
  EXPECT_EQ(Open(options)->Open(kName).value()->applied(), At(3));
}

// [log.stop-flushes]. The run: with 1,024 shards, the time ended after half of them.
TEST(RocksStore, ClosingFlushesSmallShardsSideBySideAndCompactsNothing) {
  constexpr std::uint32_t kShards = 40;
  const ScratchDir scratch;
  std::atomic<int> flushes{-1000};
  std::atomic<bool> was_alone{false};
  Options options = scratch.options();
  options.flush_on_close_for = std::chrono::minutes(2);
  options.before_flush = [&] {
    if (++flushes != 1) return;
    was_alone = !Await([&] { return flushes >= 4; }, std::chrono::seconds(20));
  };
  auto store = Open(options);
  for (const auto& data : MakeShards(store.get(), kShards)) {
    for (std::uint64_t table = 1; table <= 3; ++table) {  // A third begins a compaction of some.
      ASSERT_TRUE(data->Flush().ok());
      ASSERT_TRUE(data->Apply({{.key = "key", .value = "value"}}, At(table), true).ok());
    }
  }
  const std::uint64_t tables = store->FilesByLevel().at(0);
  flushes = 0;
  store->EndWaiting();
  EXPECT_TRUE(store->FlushBeforeClose());
  EXPECT_FALSE(was_alone);
  EXPECT_EQ(store->FilesByLevel().at(0), tables + kShards);
  store.reset();
  store = Open(options);
  for (const ShardStore::Name name : store->List()) {
    EXPECT_EQ(store->Open(name).value()->applied(), At(3));
  }
}

TEST(RocksStore, OpeningTwiceGivesTheSameData) {
  const ScratchDir scratch;
  const auto store = Open(scratch.options());
  ASSERT_TRUE(store->Create({kName}).ok());
  const auto first = store->Open(kName).value();
  EXPECT_EQ(first, store->Open(kName).value());
}

using RocksStoreDeathTest = testing::Test;

TEST(RocksStoreDeathTest, DataMustNotOutliveTheStore) {
  testing::FLAGS_gtest_death_test_style = "threadsafe";
  EXPECT_DEATH(
      {
        const ScratchDir scratch;
        auto store = Open(scratch.options());
        store->Create({kName}).IgnoreError();
        const auto data = store->Open(kName).value();
        store.reset();
      },
      "shard-12-gen-3 is still open");
}

// A node makes all its shards at once; one RocksDB call for each would write the options file anew
// every time.
TEST(RocksStore, ManyShardsAreMadeInOneGo) {
  const ScratchDir scratch;
  const auto store = Open(scratch.options());
  std::vector<ShardStore::Name> names;
  for (std::uint32_t shard = 0; shard < 64; ++shard) {
    names.push_back({ShardId(shard), Generation(1)});
  }
  const auto begin = std::chrono::steady_clock::now();
  ASSERT_TRUE(store->Create(names).ok());
  const auto took = std::chrono::steady_clock::now() - begin;
  RecordProperty(
      "milliseconds",
      static_cast<int>(std::chrono::duration_cast<std::chrono::milliseconds>(took).count()));
  EXPECT_EQ(store->List(), names);
}

/// While it lives, no file of this process grows beyond `bytes`: a disk that fails.
class FileSizeLimit {
 public:
  explicit FileSizeLimit(rlim_t bytes) {
    handler_ = std::signal(SIGXFSZ, SIG_IGN);
    RF_CHECK(::getrlimit(RLIMIT_FSIZE, &before_) == 0);
    const rlimit limit{.rlim_cur = bytes, .rlim_max = before_.rlim_max};
    RF_CHECK(::setrlimit(RLIMIT_FSIZE, &limit) == 0);
  }
  ~FileSizeLimit() {
    RF_CHECK(::setrlimit(RLIMIT_FSIZE, &before_) == 0);
    (void)std::signal(SIGXFSZ, handler_);
  }
  FileSizeLimit(const FileSizeLimit&) = delete;
  FileSizeLimit& operator=(const FileSizeLimit&) = delete;

 private:
  rlimit before_{};
  sighandler_t handler_;
};

// [log.failed-sync]: what an error left on disk is unknown, so it is the end of the store, for all
// shards, even if the disk comes back.
TEST(RocksStore, AFailedFlushIsFinal) {
  constexpr ShardStore::Name kOther{ShardId(13), Generation(1)};
  const ScratchDir scratch;
  auto store = Open(scratch.options());
  ASSERT_TRUE(store->Create({kName, kOther}).ok());
  auto data = store->Open(kName).value();
  auto other = store->Open(kOther).value();
  ASSERT_TRUE(data->Apply({}, At(1), true).ok());
  ASSERT_TRUE(data->Flush().ok());
  const Mutation large{.key = "a", .value = std::string(8 << 20, 'x')};
  ASSERT_TRUE(data->Apply({large}, At(2), true).ok());
  EXPECT_TRUE(store->health().ok());
  {
    const FileSizeLimit limit(1 << 20);
    const Status error = data->Flush();
    EXPECT_EQ(error.code(), Code::kIoError);
    EXPECT_EQ(error.effect(), Effect::kUnknown);
  }
  EXPECT_EQ(store->health().code(), Code::kIoError);
  EXPECT_THAT(store->health().message(), HasSubstr("the node must stop"));
  EXPECT_EQ(data->Flush().code(), Code::kIoError);
  EXPECT_EQ(data->Apply({}, At(3), true).code(), Code::kIoError);
  EXPECT_EQ(other->Apply({}, At(1), false).code(), Code::kIoError);
  EXPECT_EQ(data->flushed_applied().value(), At(1));

  data.reset();
  other.reset();
  store.reset();
  store = Open(scratch.options());
  EXPECT_EQ(store->Open(kName).value()->applied(), At(1));
}

// Small write buffers: what is written beyond twice the budget waits for flushes or is refused.
TEST(RocksStore, MemoryForWritesIsBounded) {
  const ScratchDir scratch;
  std::mutex disk;
  Options options = scratch.options();
  options.write_buffer_bytes = 1 << 20;
  options.before_flush = [&disk] { const std::lock_guard wait(disk); };
  const auto store = Open(options);
  // Until the first refusal: else a slow writer never outruns the flushes.
  std::unique_lock slow_disk(disk);
  std::vector<std::shared_ptr<ShardData>> shards;
  for (std::uint32_t shard = 0; shard < 4; ++shard) {
    const ShardStore::Name name{ShardId(shard), Generation(1)};
    ASSERT_TRUE(store->Create({name}).ok());
    shards.push_back(store->Open(name).value());
  }
  for (std::uint64_t index = 1; index <= 100; ++index) {
    for (const auto& data : shards) {
      const Mutation put{.key = std::to_string(index), .value = std::string(100'000, 'x')};
      Status applied = data->Apply({put}, At(index), /*may_wait=*/false);
      if (applied.code() == Code::kOverloaded) {
        if (slow_disk) slow_disk.unlock();
        ASSERT_EQ(data->applied(), At(index - 1));
        ASSERT_EQ(data->Get(put.key, ReadDepth::kDisk).value(), std::nullopt);
        applied = data->Apply({put}, At(index), /*may_wait=*/true);
      }
      ASSERT_TRUE(applied.ok()) << applied.ToString();
    }
    ASSERT_TRUE(!slow_disk || index <= 4) << "2 MB were taken, and nothing was flushed";
  }
  for (const auto& data : shards) EXPECT_GE(data->flushed_applied().value(), At(50));
}

// Decision 0066. Many flushes of 0.25 s each wait, and the shard's own would be the last.
TEST(RocksStore, AWriteThatLacksMemoryDoesNotWaitForAllFlushes) {
  const ScratchDir scratch;
  Options options = scratch.options();
  options.write_buffer_bytes = 1 << 20;
  options.background_bytes_per_second = 1 << 20;
  const auto store = Open(options);
  const auto shards = MakeShards(store.get(), 32);
  ASSERT_TRUE(shards.back()->Apply({{.key = "k", .value = "v"}}, At(1), true).ok());
  const Mutation put{.key = "k", .value = std::string(256 << 10, 'x')};
  std::size_t filled = 0;
  while (shards[filled]->Apply({put}, At(1), /*may_wait=*/false).ok()) ASSERT_LT(++filled, 31U);
  ASSERT_GE(filled, 6U);
  // These two take what the pieces of the first flush allow (decision 0091).
  for (const std::size_t next : {filled, filled + 1}) {
    ASSERT_TRUE(shards.at(next)->Apply({put}, At(1), /*may_wait=*/true).ok());
  }
  ASSERT_TRUE(shards.back()->Apply({put}, At(2), /*may_wait=*/true).ok());
  EXPECT_EQ(shards.front()->flushed_applied().value(), At(1));
  EXPECT_LT(shards[filled - 1]->flushed_applied().value(), At(1));
}

/// Decision 0091. Puts of 128 KiB; no flush gets anywhere until `slow_disk_` is let go.
class WritesThatLackMemory : public testing::Test {
 protected:
  /// One shard after the other gets the 2 MiB at which it is flushed.
  void FillTheMemory(std::uint32_t shards, std::uint64_t flushed_bytes_per_second) {
    Options options = scratch_.options();
    options.write_buffer_bytes = 8 << 20;
    options.background_bytes_per_second = flushed_bytes_per_second;
    options.before_flush = [this] {
      has_begun_ = true;
      const std::lock_guard wait(disk_);
    };
    store_ = Open(options);
    shards_ = MakeShards(store_.get(), shards);
    slow_disk_ = std::unique_lock(disk_);
    has_begun_ = false;
    ASSERT_FALSE(store_->DoWritesWait());
    // A flush that begins late would take the next memtables along.
    while (puts_ < 16) ASSERT_TRUE(PutNext(std::chrono::seconds(30)));
    ASSERT_TRUE(Await([this] { return has_begun_.load(); }, std::chrono::seconds(30)));
    while (PutNext(std::chrono::seconds(1))) ASSERT_LE(puts_, 97U) << "beyond 12 MiB";
    ASSERT_GE(puts_, 90U);
    ASSERT_FALSE(store_->IsWriteStopped());
    ASSERT_TRUE(store_->DoWritesWait());
  }
  /// How long so many further puts take once the disk is back.
  std::chrono::nanoseconds TimeOf(int puts) {
    const auto began = std::chrono::steady_clock::now();
    slow_disk_.unlock();
    for (int i = 0; i < puts; ++i) EXPECT_TRUE(PutNext(std::chrono::seconds(30)));
    return std::chrono::steady_clock::now() - began;
  }
  bool PutNext(std::chrono::seconds patience) {
    const Mutation next{.key = std::to_string(puts_), .value = std::string(128 << 10, 'x')};
    ShardData& data = *shards_.at(puts_ / 16 % shards_.size());
    const Applied mark = At(puts_ + 1);
    const auto is_taken = [&] {
      return data.applied() == mark || data.Apply({next}, mark, /*may_wait=*/false).ok();
    };
    if (!Await(is_taken, patience)) return false;
    ++puts_;
    return true;
  }

  const ScratchDir scratch_;
  std::mutex disk_;
  std::atomic<bool> has_begun_{false};
  std::unique_ptr<RocksStore> store_;
  std::vector<std::shared_ptr<ShardData>> shards_;
  std::unique_lock<std::mutex> slow_disk_;
  std::uint64_t puts_ = 0;
};

// The first flush takes 8 s.
TEST_F(WritesThatLackMemory, KeepThePaceOfAFlush) {
  ASSERT_NO_FATAL_FAILURE(FillTheMemory(8, 256 << 10));
  EXPECT_GT(TimeOf(4), std::chrono::milliseconds(500));
  EXPECT_GE(store_->flushed_bytes(), 256U << 10) << "or an alert calls the store stuck";
  EXPECT_EQ(shards_.front()->flushed_applied().value(), Applied{});
}

// The run: RocksDB stopped all writes at a shard's fourth memtable. Without that stop, they used up
// their memory in the first part of a long flush, and stood still for the rest.
TEST_F(WritesThatLackMemory, GoOnUntilALongFlushEnds) {
  ASSERT_NO_FATAL_FAILURE(FillTheMemory(1, 4 << 20));
  // 2 MiB are flushed first, and then 10 or more. The puts take those 2, and 3.5 of the last 4.
  EXPECT_GT(TimeOf(44), std::chrono::seconds(2));
}

TEST(RocksStore, EmptyMemtablesDoNotFillTheMemoryForWrites) {
  const ScratchDir scratch;
  Options options = scratch.options();
  options.write_buffer_bytes = 64 << 10;
  const auto store = Open(options);
  const auto shards = MakeShards(store.get(), 80);
  const Status applied = shards[0]->Apply({{.key = "k", .value = "v"}}, At(1), /*may_wait=*/false);
  EXPECT_TRUE(applied.ok()) << applied.ToString();
}

/// Between "k" and "l".
std::string KeyOf(int number) {
  return "k" + std::to_string(1'000'000 + number);
}

/// Of so many such keys.
std::vector<Mutation> PutsOf(int first, int count) {
  std::vector<Mutation> puts;
  for (int i = first; i < first + count; ++i) {
    puts.push_back({Mutation::Kind::kPut, KeyOf(i), {}});
  }
  return puts;
}

// The run: a queue is emptied as a range. Until the next flush each scan of it walked all its
// entries, on a loop, and that counted for nothing.
class EmptiedAsARange : public testing::Test {
 protected:
  EmptiedAsARange() {
    Options options = scratch_.options();
    options.before_flush = [this] { ++flushes_; };
    store_ = Open(options);
    EXPECT_TRUE(store_->Create({kName}).ok());
    data_ = store_->Open(kName).value();
  }
  /// Puts so many further entries, and deletes all from the queue's start.
  void FillAndEmpty(int entries) {
    ASSERT_TRUE(data_->Apply(PutsOf(next_, entries), At(++index_), true).ok());
    next_ += entries;
    Delete("k", "l");
  }
  void Delete(const std::string& begin, const std::string& end) {
    ASSERT_TRUE(
        data_->Apply({{Mutation::Kind::kDeleteRange, begin, end}}, At(++index_), true).ok());
  }
  /// Whether a flush comes by itself that has something after that index.
  bool IsFlushedBeyond(std::uint64_t index) const {
    return Await([&] { return data_->flushed_applied().value() > At(index); },
                 std::chrono::seconds(20));
  }
  Result<storage::RangePage> Scan() const {
    return data_->Range({.begin = "k", .end = "l"}, ReadDepth::kMemory);
  }

  const ScratchDir scratch_;
  std::atomic<int> flushes_{0};
  std::unique_ptr<RocksStore> store_;
  std::shared_ptr<ShardData> data_;
  std::uint64_t index_ = 0;
  int next_ = 0;
};

TEST_F(EmptiedAsARange, ManyEntriesAreFlushedAwayAndNeverWalkedInMemory) {
  FillAndEmpty(100'000);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  Result<storage::RangePage> page = Scan();
  while (!page.ok() && std::chrono::steady_clock::now() < deadline) {
    ASSERT_TRUE(data_->Range({.begin = "k", .end = "l"}, ReadDepth::kDisk).ok());
    page = Scan();
  }
  ASSERT_TRUE(page.ok()) << page.status().ToString();
  EXPECT_EQ(page->passed_over, 0U);
  EXPECT_EQ(data_->flushed_applied().value(), At(2));
}

// [node.disk-threads]
TEST_F(EmptiedAsARange, ManyEntriesAreNoShortWork) {
  FillAndEmpty(100'000);
  SomeDiskListener pool;
  const DiskWait::ShortWork is_short;
  ASSERT_TRUE(data_->Range({.begin = "a", .end = "b"}, ReadDepth::kDisk).ok());
  if (data_->flushed_applied().value() > At(0)) GTEST_SKIP() << "they were flushed away too soon";
  {
    const DiskWait wait;
  }
  EXPECT_EQ(pool.waits, "");
}

TEST_F(EmptiedAsARange, AgainAndAgainMakesNoStormOfFlushes) {
  const int at_start = flushes_;
  for (int round = 0; round < 200; ++round) {
    ASSERT_TRUE(data_->Apply(PutsOf(100 * round, 100), At(++index_), true).ok());
    Delete(KeyOf(100 * round), KeyOf(100 * round + 100));
  }
  // RocksDB makes one flush of two that both wait for its thread.
  ASSERT_TRUE(IsFlushedBeyond(0));
  FillAndEmpty(1);
  ASSERT_TRUE(data_->Flush().ok());
  EXPECT_EQ(flushes_ - at_start, 2) << "after 16,384 writes, and at the end";
}

// The run: a queue is trimmed from its start. After 500 times, each time cost the next read 17 ms.
TEST_F(EmptiedAsARange, RangesThatOverlapAreFlushedSooner) {
  const int at_start = flushes_;
  for (int round = 0; round < 150; ++round) FillAndEmpty(70);
  EXPECT_TRUE(IsFlushedBeyond(0));
  EXPECT_EQ(flushes_ - at_start, 1);
}

TEST_F(EmptiedAsARange, TombstonesOfSmallRangesCountAsHidden) {
  ASSERT_TRUE(data_->Apply(PutsOf(0, 20'000), At(++index_), true).ok());
  ASSERT_TRUE(data_->Flush().ok());
  for (int first = 0; first < 19'000; first += 50) {
    ASSERT_TRUE(
        data_->Range({.begin = KeyOf(first), .end = KeyOf(first + 60)}, ReadDepth::kDisk).ok());
    Delete(KeyOf(first), KeyOf(first + 50));
  }
  Delete("k", "l");
  EXPECT_TRUE(IsFlushedBeyond(1));
}

TEST_F(EmptiedAsARange, ADeleteThatIsRepeatedDoesNotWalkThemForEver) {
  FillAndEmpty(10'000);
  Delete("k", "l");
  Delete("k", "l");
  EXPECT_TRUE(IsFlushedBeyond(0));
}

TEST_F(EmptiedAsARange, FewerCountAsPassedOver) {
  FillAndEmpty(5000);
  EXPECT_GE(Scan().value().passed_over, 5000U);
}

// The run: thousands of counters under one shard key are scanned, on a loop.
TEST(RocksStore, ManyOldVersionsAreNotPassedOverInMemory) {
  const ScratchDir scratch;
  const auto store = Open(scratch.options());
  ASSERT_TRUE(store->Create({kName}).ok());
  const auto data = store->Open(kName).value();
  for (std::uint64_t version = 1; version <= 8; ++version) {
    ASSERT_TRUE(data->Apply(PutsOf(0, 5000), At(version), true).ok());
    ASSERT_TRUE(data->Range({}, ReadDepth::kDisk).ok());  // From here on they are in the memtable.
  }
  for (const bool reverse : {false, true}) {
    storage::RangeQuery query{.begin = "k", .end = "l", .reverse = reverse};
    query.entries_max = 100;
    EXPECT_EQ(data->Range(query, ReadDepth::kMemory).value().entries.size(), 100U);
    query.entries_max = 5000;
    EXPECT_EQ(data->Range(query, ReadDepth::kMemory).status().code(), Code::kUnavailable);
    EXPECT_EQ(data->Range(query, ReadDepth::kDisk).value().entries.size(), 5000U);
  }
}

// Of 64 parts of 1 MiB none could keep it: each get read it from the disk, and emptied that part.
TEST(RocksStore, ALargeValueStaysInASmallCache) {
  const ScratchDir scratch;
  Options options = scratch.options();
  options.block_cache_bytes = 64 << 20;
  const auto store = Open(options);
  ASSERT_TRUE(store->Create({kName}).ok());
  const auto data = store->Open(kName).value();
  ASSERT_TRUE(
      data->Apply({{Mutation::Kind::kPut, "k", std::string(8 << 20, 'v')}}, At(1), true).ok());
  ASSERT_TRUE(data->Flush().ok());
  ASSERT_TRUE(data->Get("k", ReadDepth::kDisk).ok());
  EXPECT_TRUE(data->Get("k", ReadDepth::kMemory).ok());
}

// Of 64 parts, each held millions of rows, and all loops waited while one doubled its table.
TEST(RocksStore, ALargeCacheHasSmallParts) {
  const ScratchDir scratch;
  Options options = scratch.options();
  options.block_cache_bytes = std::uint64_t{128} << 30;
  EXPECT_THAT(Budgets(options).cache->GetPrintableOptions(),
              testing::HasSubstr("num_shard_bits : 11"));
}

// The run: a queue of a million entries, all consumed, is scanned: on a loop, which meanwhile
// misses its heartbeats.
TEST(RocksStore, ARunOfDeletedEntriesIsNotPassedOverInMemory) {
  const ScratchDir scratch;
  const auto store = Open(scratch.options());
  ASSERT_TRUE(store->Create({kName}).ok());
  const auto data = store->Open(kName).value();
  const auto key = [](int i) { return "k" + std::to_string(10'000 + i); };
  std::uint64_t index = 0;
  const auto apply = [&](Mutation::Kind kind, int first, int last) {
    std::vector<Mutation> mutations;
    for (int i = first; i < last; ++i) mutations.push_back({kind, key(i), {}});
    ASSERT_TRUE(data->Apply(mutations, At(++index), true).ok());
    ASSERT_TRUE(data->Range({}, ReadDepth::kDisk).ok());  // From here on they are in the memtable.
  };
  for (int version = 0; version < 100; ++version) apply(Mutation::Kind::kPut, 0, 20);
  apply(Mutation::Kind::kDelete, 5, 10);
  for (const bool reverse : {false, true}) {
    const storage::RangeQuery query{.begin = key(0), .end = key(1000), .reverse = reverse};
    // Few are deleted, and overwriting is no reason.
    EXPECT_EQ(data->Range(query, ReadDepth::kMemory).value().entries.size(), 15U);
  }
  apply(Mutation::Kind::kPut, 0, 1000);
  apply(Mutation::Kind::kDelete, 0, 1000);
  for (const bool reverse : {false, true}) {
    const storage::RangeQuery query{.begin = key(0), .end = key(1000), .reverse = reverse};
    EXPECT_EQ(data->Range(query, ReadDepth::kMemory).status().code(), Code::kUnavailable);
    EXPECT_TRUE(data->Range(query, ReadDepth::kDisk).value().entries.empty());
  }
  // Nor many short ones.
  apply(Mutation::Kind::kDelete, 1000, 5000);
  for (int i = 1000; i < 5000; i += 40) apply(Mutation::Kind::kPut, i, i + 1);
  for (const bool reverse : {false, true}) {
    const storage::RangeQuery query{.begin = key(1000), .end = key(5000), .reverse = reverse};
    EXPECT_EQ(data->Range(query, ReadDepth::kMemory).status().code(), Code::kUnavailable);
    const storage::RangePage page = data->Range(query, ReadDepth::kDisk).value();
    EXPECT_EQ(page.entries.size(), 100U);
    EXPECT_GE(page.passed_over, 3900U);
  }
}

// A node of many replicas has no more descriptors than another.
TEST(RocksStoreDescriptors, AreNoMoreForMoreReplicas) {
  const auto count = [] {
    const std::filesystem::directory_iterator open("/proc/self/fd");
    return std::distance(begin(open), end(open));
  };
  const ScratchDir scratch;
  const auto store = RocksStore::Open(scratch.options()).value();
  const auto before = count();
  std::vector<storage::ShardStore::Name> names;
  for (std::uint32_t i = 0; i < 100; ++i) names.push_back({ShardId(i), storage::Generation(1)});
  ASSERT_TRUE(store->Create(names).ok());
  EXPECT_LE(count(), before + 5);
}

}  // namespace
}  // namespace ringfort::rocks
