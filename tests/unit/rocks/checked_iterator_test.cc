// Where RocksDB's iterators forget that a read has failed (decision 0036)
// [snapshot.iterator-status].
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "rocks/rocks_store.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

class FailedRead : public testing::Test {
 protected:
  using Depth = storage::ReadDepth;
  static constexpr std::size_t kValueBytes = 9000;

  static std::string KeyOf(int i) { return storage::EncodeDataKey("k", std::to_string(2000 + i)); }
  static storage::Mutation DeletionOf(int begin, int end) {
    return {storage::Mutation::Kind::kDeleteRange, KeyOf(begin), KeyOf(end)};
  }

  void SetUp() override {
    store_ = RocksStore::Open(scratch_.options()).value();
    Create({ShardId(1), storage::Generation(1)});
  }
  void Create(storage::ShardStore::Name name) {
    name_ = name;
    ASSERT_TRUE(store_->Create({name_}).ok());
    data_ = store_->Open(name_).value();
  }
  /// Without a new mark, which would make all tables overlap.
  void Apply(const std::vector<storage::Mutation>& mutations) {
    ASSERT_TRUE(data_->Apply(mutations, data_->applied(), /*may_wait=*/true).ok());
  }
  /// Its file. Each entry has a block of its own.
  std::string WriteTable(int begin, int end) {
    for (int i = begin; i < end; ++i)
      Apply({{.key = KeyOf(i), .value = std::string(kValueBytes, 'v')}});
    EXPECT_TRUE(data_->Flush().ok());
    // A compaction may have begun a newer one, which is compressed.
    std::vector<std::string> files = scratch_.data_files();
    std::erase_if(files, [](const std::string& file) {
      std::error_code gone;
      return std::filesystem::file_size(file, gone) < kValueBytes || gone;
    });
    return std::ranges::max(files);
  }
  /// Of the entries 0 to 39, ten in each, side by side on one level. The second one's file.
  std::string WriteNeighbours() {
    std::vector<std::string> flushed;
    std::string second;
    for (int table = 0; table < 7; ++table) {
      flushed.push_back(WriteTable(10 * table, 10 * table + 10));
      // With four on level 0, RocksDB rewrites the oldest to the level below.
      while (table >= 3 && std::filesystem::exists(flushed[table - 3])) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
      }
      if (table == 4) second = std::ranges::max(scratch_.data_files());
    }
    // What is left on level 0 is in memory, and fails no read.
    EXPECT_EQ(Count(40, 70, Depth::kDisk).value(), 30U);
    return second;
  }
  /// RocksDB then opens few tables before they are read.
  void Restart() {
    data_.reset();
    store_.reset();
    Options options = scratch_.options();
    options.open_files_max = 20;
    store_ = RocksStore::Open(options).value();
    data_ = store_->Open(name_).value();
  }
  Result<std::size_t> Count(int begin, int end, Depth depth, bool reverse = false) {
    const auto page =
        data_->Range({.begin = KeyOf(begin), .end = KeyOf(end), .reverse = reverse}, depth);
    if (!page.ok()) return page.status();
    return page->entries.size();
  }
  Status WalkCursor() {
    return data_->OpenCursor()->Next(SIZE_MAX, [](std::string_view, std::string_view) {}).status();
  }

  const ScratchDir scratch_;
  std::unique_ptr<RocksStore> store_;
  storage::ShardStore::Name name_;
  std::shared_ptr<storage::ShardData> data_;
};

TEST_F(FailedRead, OfAColdTableBesideAWarmOneDoesNotEndARange) {
  WriteNeighbours();
  for (int i = 10; i < 20; ++i) ASSERT_TRUE(data_->Get(KeyOf(i), Depth::kDisk).ok());
  EXPECT_EQ(Count(10, 40, Depth::kMemory).status().code(), Code::kUnavailable);
  EXPECT_EQ(Count(0, 15, Depth::kMemory, /*reverse=*/true).status().code(), Code::kUnavailable);
  EXPECT_EQ(Count(0, 40, Depth::kDisk).value(), 40U);
  EXPECT_EQ(Count(0, 40, Depth::kMemory).value(), 40U);
}

// What is in the cache differs from copy to copy: so would their data.
TEST_F(FailedRead, LeavesNothingOfADeletedRange) {
  WriteNeighbours();
  for (int i = 10; i < 20; ++i) ASSERT_TRUE(data_->Get(KeyOf(i), Depth::kDisk).ok());
  Apply({DeletionOf(10, 40)});
  EXPECT_EQ(Count(0, 40, Depth::kDisk).value(), 10U);
}

TEST_F(FailedRead, IsNotForgottenOverADeletedRange) {
  WriteTable(0, 100);
  ASSERT_EQ(Count(0, 100, Depth::kDisk).value(), 100U);
  WriteTable(100, 101);
  Apply({DeletionOf(0, 90)});
  ASSERT_TRUE(data_->Flush().ok());
  EXPECT_EQ(Count(-1, 200, Depth::kMemory).status().code(), Code::kUnavailable);
}

TEST_F(FailedRead, OfTheFirstBlockOfATableIsCorruption) {
  const std::string second = WriteNeighbours();
  ASSERT_TRUE(WalkCursor().ok());  // It leaves nothing in the cache that would hide the damage.
  FlipByte(second, 10);
  EXPECT_EQ(WalkCursor().code(), Code::kCorruption);
  EXPECT_EQ(Count(0, 40, Depth::kDisk).status().code(), Code::kCorruption);
}

// The same step forgets the error, and pauses.
TEST_F(FailedRead, BeforeALongRunIsCorruptionToo) {
  FlipByte(WriteNeighbours(), 10);
  std::vector<storage::Mutation> run;
  for (int i = 0; i < 15'000; ++i) {
    run.push_back({storage::Mutation::Kind::kDelete, KeyOf(9) + std::to_string(i), ""});
  }
  Apply(run);
  const storage::RangeQuery query{
      .begin = KeyOf(0), .end = KeyOf(40), .is_over = [] { return false; }};
  EXPECT_EQ(data_->Range(query, Depth::kDisk).status().code(), Code::kCorruption);
}

TEST_F(FailedRead, OfATableThatDoesNotOpenIsToldWithItsCause) {
  const std::string second = WriteNeighbours();
  Restart();
  std::filesystem::remove(second);
  const Result<std::size_t> count = Count(0, 40, Depth::kDisk);
  EXPECT_EQ(count.status().code(), Code::kIoError);
  EXPECT_NE(count.status().message().find("No such file"), std::string::npos);
  EXPECT_EQ(Count(0, 40, Depth::kMemory).status().code(), Code::kUnavailable);
}

// The run: a node restarts, a range is deleted and flushed, and a client scans. RocksDB freed the
// deleted ranges of the new table twice.
TEST_F(FailedRead, OfATableBehindOneThatDeletesARangeDoesNoHarm) {
  const auto delete_range = [this](int begin, int end) {
    Apply({DeletionOf(begin, end)});
    ASSERT_TRUE(data_->Flush().ok());
  };
  Create({ShardId(3), storage::Generation(1)});  // It keeps six tables on level 0.
  WriteTable(0, 500);
  for (int first = 0; first < 400; first += 100) delete_range(first, first + 90);
  Restart();
  delete_range(400, 490);
  EXPECT_EQ(Count(0, 500, Depth::kMemory).status().code(), Code::kUnavailable);
  std::filesystem::rename(scratch_.data(), scratch_.data() + ".away");
  EXPECT_EQ(Count(0, 500, Depth::kDisk).status().code(), Code::kIoError);
  EXPECT_EQ(WalkCursor().code(), Code::kIoError);
  std::filesystem::rename(scratch_.data() + ".away", scratch_.data());
  EXPECT_EQ(Count(0, 500, Depth::kDisk).value(), 50U);
}

using Memtable = FailedRead;

// What rocks/insert_hints.h guards against.
TEST_F(Memtable, KeepsWhatIsWrittenAroundADeletedRange) {
  const auto write = [this](int first, int end) {
    for (int i = first; i < end; ++i) Apply({{storage::Mutation::Kind::kPut, KeyOf(i), "v"}});
  };
  write(0, 200);
  Apply({DeletionOf(50, 150)});  // Too many to be deleted one by one.
  write(100, 110);
  EXPECT_EQ(Count(0, 200, Depth::kDisk).value(), 110U);
  ASSERT_TRUE(data_->Flush().ok());
  EXPECT_EQ(Count(0, 200, Depth::kDisk).value(), 110U);
}

using LongRun = FailedRead;

TEST_F(LongRun, OfDeletedEntriesIsLeftWhenNobodyWaits) {
  // Runs about as long as a read passes over at once, and one that is several times that.
  std::vector<std::string> kept;
  std::vector<storage::Mutation> mutations;
  int next = 100'000;
  for (const int run : {9'999, 10'000, 10'001, 10'002, 35'000}) {
    for (int i = 0; i < run; ++i)
      mutations.push_back({storage::Mutation::Kind::kDelete, KeyOf(next++), ""});
    mutations.push_back({.key = kept.emplace_back(KeyOf(next++)), .value = "v"});
  }
  Apply(mutations);
  for (const bool reverse : {false, true}) {
    storage::RangeQuery query{.begin = KeyOf(100'000), .end = KeyOf(next), .reverse = reverse};
    query.is_over = [] { return true; };
    EXPECT_EQ(data_->Range(query, Depth::kDisk).status().code(), Code::kDeadlineExceeded);
    query.is_over = [] { return false; };
    const storage::RangePage page = data_->Range(query, Depth::kDisk).value();
    EXPECT_TRUE(std::ranges::equal(page.entries, kept, {}, &storage::RangeEntry::key)) << reverse;
    std::ranges::reverse(kept);
  }
}

// The run: 5,000 values of 256 KiB are deleted. One step of the iterator reads them all.
TEST_F(LongRun, OfFewLargeValuesIsLeftToo) {
  WriteTable(0, 600);
  for (int i = 1; i < 599; ++i) Apply({{storage::Mutation::Kind::kDelete, KeyOf(i), ""}});
  storage::RangeQuery query{.begin = KeyOf(0), .end = KeyOf(600)};
  query.is_over = [] { return true; };
  for (const bool reverse : {false, true}) {
    query.reverse = reverse;
    EXPECT_EQ(data_->Range(query, Depth::kDisk).status().code(), Code::kDeadlineExceeded);
  }
  query.is_over = [] { return false; };
  EXPECT_EQ(data_->Range(query, Depth::kDisk).value().entries.size(), 2U);
}

// The run: all entries but each thousandth are deleted. One page passes ten million.
TEST_F(LongRun, IsLeftAlsoWhereLivingEntriesDivideIt) {
  std::vector<storage::Mutation> mutations;
  for (int i = 100'000; i < 130'000; ++i) {
    using Kind = storage::Mutation::Kind;
    mutations.push_back({i % 1000 == 0 ? Kind::kPut : Kind::kDelete, KeyOf(i), "v"});
  }
  Apply(mutations);
  for (const bool reverse : {false, true}) {
    storage::RangeQuery query{.begin = KeyOf(100'000), .end = KeyOf(130'000), .reverse = reverse};
    query.is_over = [] { return true; };
    EXPECT_EQ(data_->Range(query, Depth::kDisk).status().code(), Code::kDeadlineExceeded);
    query.is_over = [] { return false; };
    EXPECT_EQ(data_->Range(query, Depth::kDisk).value().entries.size(), 30U);
  }
}

}  // namespace
}  // namespace ringfort::rocks
