// What a loop reads of the tables' files, and what it leaves to the pool [node.loop-reads].
#include <gtest/gtest.h>
#include <rocksdb/sst_file_reader.h>

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <string>

#include <rocksdb/iostats_context.h>

#include "base/disk_wait.h"
#include "rocks/read_breaker.h"
#include "rocks/rocks_store.h"
#include "storage/encoding.h"
#include "tests/unit/base/some_disk_listener.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

class ColdTables : public testing::Test {
 protected:
  using Depth = storage::ReadDepth;
  static constexpr storage::ShardStore::Name kName{ShardId(0), storage::Generation(1)};

  static std::string KeyOf(const std::string& name) { return storage::EncodeDataKey("k", name); }

  /// Its cache keeps nothing.
  void Open(bool page_cache_reads = true) {
    Options options = scratch_.options();
    options.block_cache_bytes = 1;
    options.page_cache_reads = page_cache_reads;
    store_ = RocksStore::Open(options).value();
    ASSERT_TRUE(store_->Create({kName}).ok());
    data_ = store_->Open(kName).value();
  }
  /// Its file.
  std::string WriteTable(const std::vector<storage::Mutation>& mutations) {
    EXPECT_TRUE(data_->Apply(mutations, At(data_->applied().index.value() + 1), true).ok());
    EXPECT_TRUE(data_->Flush().ok());
    return std::ranges::max(scratch_.data_files());
  }
  /// Below level 0: it is compressed, and its index and filter leave the cache.
  void WriteMergedTable(const std::vector<storage::Mutation>& mutations) {
    const std::string first = WriteTable(mutations);
    for (int i = 0; i < 2; ++i) WriteTable(mutations);
    ASSERT_TRUE(Await([&] { return !std::filesystem::exists(first); }, std::chrono::seconds(30)));
  }
  Code CodeOfGet(const std::string& name, Depth depth) {
    return data_->Get(KeyOf(name), depth).status().code();
  }

  const ScratchDir scratch_;
  std::unique_ptr<RocksStore> store_;
  std::shared_ptr<storage::ShardData> data_;
};

TEST_F(ColdTables, AScanOnALoopReadsNoIndex) {
  Open();
  WriteMergedTable({{.key = KeyOf("a"), .value = "1"}});
  const std::uint64_t& bytes_read = rocksdb::get_iostats_context()->bytes_read;
  const std::uint64_t before = bytes_read;
  for (const bool reverse : {false, true}) {
    EXPECT_EQ(
        data_->Range({.begin = KeyOf("a"), .end = KeyOf("b"), .reverse = reverse}, Depth::kMemory)
            .status()
            .code(),
        Code::kUnavailable);
  }
  EXPECT_EQ(bytes_read, before);
  EXPECT_TRUE(data_->Range({}, Depth::kDisk).ok());
  EXPECT_GT(bytes_read, before);
}

TEST_F(ColdTables, NeedThePoolWithoutPageCacheReads) {
  Open(/*page_cache_reads=*/false);
  WriteTable({{.key = KeyOf("a"), .value = "1"}});
  EXPECT_EQ(CodeOfGet("a", Depth::kPageCache), Code::kUnavailable);
  EXPECT_EQ(data_->Range({}, Depth::kPageCache).status().code(), Code::kUnavailable);
}

TEST_F(ColdTables, AreNotOpenedOnALoop) {
  Open();
  const std::string path = WriteTable({{.key = KeyOf("a"), .value = "1"}});
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  PageCacheOnly scope(SIZE_MAX);
  EXPECT_TRUE(Options().file_system->NewRandomAccessFile(path, {}, &file, nullptr).IsBusy());
  EXPECT_TRUE(scope.missed());
}

// [node.disk-threads]
TEST_F(ColdTables, TellOnlyOfSmallReads) {
  SomeDiskListener listener;
  Open();
  const std::string path = WriteTable({{.key = KeyOf("a"), .value = "1"}});
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  ASSERT_TRUE(Options().file_system->NewRandomAccessFile(path, {}, &file, nullptr).ok());
  const DiskWait::ShortWork is_short;
  for (const std::size_t kib : {64U, 65U}) {
    std::string buffer(kib << 10, '\0');
    rocksdb::Slice read;
    EXPECT_TRUE(file->Read(0, buffer.size(), {}, &read, buffer.data(), nullptr).ok());
    EXPECT_EQ(listener.waits, "()");
  }
}

TEST_F(ColdTables, AreOpenedWholeOrNotAtAll) {
  Open();
  const std::string path = WriteTable({{.key = KeyOf("a"), .value = "1"}});
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(Options().file_system);
  rocksdb::Options options;
  options.env = env.get();
  const std::function<bool()> is_over = [] { return true; };
  ReadBreaker breaker(is_over);
  breaker.OnRead((1 << 20) - 1);  // It is due to ask after the first read.
  EXPECT_TRUE(rocksdb::SstFileReader(options).Open(path).ok());
  EXPECT_FALSE(breaker.has_broken());
  EXPECT_FALSE(rocksdb::SstFileReader(options).Open(path).ok());
  EXPECT_TRUE(breaker.has_broken());
}

class PageCache : public ColdTables {
 protected:
  void SetUp() override {
    Open();
    if (!MachineCan()) GTEST_SKIP() << "this kernel or file system reads nothing without waiting";
    ASSERT_TRUE(store_->page_cache_reads().ok());
  }
  /// Not by the store's own probe: a mistake in that would skip all tests.
  [[nodiscard]] bool MachineCan() const {
    constexpr int kCachestat = 451;
    const int fd = ::open((scratch_.data() + "/CURRENT").c_str(), O_RDONLY);
    const std::uint64_t whole[2] = {};
    std::uint64_t pages[5] = {};
    const iovec byte{pages, 1};
    const bool can = ::preadv2(fd, &byte, 1, 0, RWF_NOWAIT) == 1 &&
                     ::syscall(kCachestat, fd, whole, pages, 0) == 0 && pages[0] > 0;
    ::close(fd);
    return can;
  }
  static void Evict(const std::string& file) {
    const int fd = ::open(file.c_str(), O_RDONLY);
    EXPECT_EQ(::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    ::close(fd);
  }
  static std::int64_t SectorsRead() {
    rusage usage{};
    ::getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_inblock;
  }
};

TEST_F(PageCache, ServesWhatTheBlockCacheLacks) {
  WriteMergedTable(
      {{.key = KeyOf("a"), .value = std::string(5000, 'a')}, {.key = KeyOf("b"), .value = "2"}});
  WriteTable({{storage::Mutation::Kind::kDelete, KeyOf("b"), ""}});
  EXPECT_EQ(CodeOfGet("a", Depth::kMemory), Code::kUnavailable);
  EXPECT_EQ(data_->Get(KeyOf("a"), Depth::kPageCache).value(), std::string(5000, 'a'));
  EXPECT_EQ(data_->Get(KeyOf("b"), Depth::kPageCache).value(), std::nullopt);
}

TEST_F(PageCache, AMissNeitherAsksTheDiskNorShowsAnOlderValue) {
  WriteTable({{.key = KeyOf("a"), .value = "old"}});
  const std::string newer = WriteTable({{.key = KeyOf("a"), .value = "new"}});
  Evict(newer);
  EXPECT_EQ(CodeOfGet("a", Depth::kPageCache),
            Code::kUnavailable);  // This may read the program itself.
  Evict(newer);
  const std::int64_t before = SectorsRead();
  EXPECT_EQ(CodeOfGet("a", Depth::kPageCache), Code::kUnavailable);
  EXPECT_EQ(SectorsRead(), before);
  EXPECT_EQ(data_->Range({}, Depth::kPageCache).status().code(), Code::kUnavailable);
  EXPECT_EQ(data_->Get(KeyOf("a"), Depth::kDisk).value(), "new");
  EXPECT_EQ(data_->Get(KeyOf("a"), Depth::kPageCache).value(), "new");
}

TEST_F(PageCache, LeavesALargeBlockToThePoolAlsoWhenItIsCompressed) {
  const std::string large(std::size_t{1} << 20, 'v');
  WriteMergedTable({{.key = KeyOf("compressed"), .value = large}});
  WriteTable({{.key = KeyOf("plain"), .value = large}});
  for (const char* name : {"compressed", "plain"}) {
    EXPECT_EQ(CodeOfGet(name, Depth::kDisk), Code::kOk);
    EXPECT_EQ(CodeOfGet(name, Depth::kPageCache), Code::kUnavailable) << name;
  }
}

TEST_F(PageCache, LeavesDamageToThePool) {
  FlipByte(WriteTable({{.key = KeyOf("a"), .value = "1"}}), 10);
  EXPECT_EQ(CodeOfGet("a", Depth::kPageCache), Code::kUnavailable);
  EXPECT_EQ(data_->Range({}, Depth::kPageCache).status().code(), Code::kUnavailable);
  EXPECT_EQ(CodeOfGet("a", Depth::kDisk), Code::kCorruption);
}

TEST_F(PageCache, ServesOnlyShortRanges) {
  std::vector<storage::Mutation> puts;
  for (char name = 'a'; name < 'k'; ++name) {
    puts.push_back({.key = KeyOf({name}), .value = std::string(9000, name)});
  }
  WriteMergedTable(puts);
  for (const bool reverse : {false, true}) {
    storage::RangeQuery query{.begin = KeyOf("a"), .end = KeyOf("d"), .reverse = reverse};
    EXPECT_EQ(data_->Range(query, Depth::kPageCache).value().entries.size(), 3U);
    query.end = KeyOf("k");
    EXPECT_EQ(data_->Range(query, Depth::kPageCache).status().code(), Code::kUnavailable);
  }
}

TEST_F(PageCache, IsNotFilledAheadFromALoop) {
  const std::string path = WriteTable({{.key = KeyOf("a"), .value = "1"}});
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  ASSERT_TRUE(Options().file_system->NewRandomAccessFile(path, {}, &file, nullptr).ok());
  Evict(path);
  PageCacheOnly scope(SIZE_MAX);
  const std::int64_t before = SectorsRead();
  EXPECT_TRUE(file->Prefetch(0, 100, {}, nullptr).ok());
  EXPECT_EQ(SectorsRead(), before);
}

}  // namespace
}  // namespace ringfort::rocks
