// What the log hands to the kernel: the right bytes, in calls that need no read (decision 0060).
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/unit/wal/scratch_log.h"

namespace ringfort::wal {
namespace {

/// Plays a page cache that has nothing of a file when the log begins to write a segment into it.
class ColdDisk : public UnsyncedDisk {
 public:
  ssize_t Pwritev(int fd, std::span<const iovec> parts, off_t offset) override {
    const std::size_t count = TotalBytes(parts);
    const std::string name =
        std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd)).filename();
    if (name.starts_with(kSegmentPrefix) || name.starts_with(kSparePrefix)) {
      if (before_write) before_write();
      ++writes;
      for (const iovec& part : parts) sources.insert(ViewOf(part).data());
      if (offset == 0) cached_.clear();
      const auto begin = static_cast<std::size_t>(offset);
      for (std::size_t block = begin - begin % kBlockBytes; block < begin + count;
           block += kBlockBytes) {
        const bool is_whole = begin <= block && block + kBlockBytes <= begin + count;
        if (cached_.insert(block).second && !is_whole) ++reads;
      }
    }
    return Disk::Pwritev(fd, parts, offset);
  }

  std::function<void()> before_write;
  /// Where the parts of all writes to segments began.
  std::set<const char*> sources;
  int writes = 0;
  int reads = 0;

 private:
  std::set<std::size_t> cached_;
};

class LogWritesTest : public ::testing::Test {
 protected:
  void SetUp() override { Reopen(); }
  void Reopen() {
    wal_.reset();
    Options options = SmallLog(scratch_.PathOf("log"), &disk_);
    options.segment_bytes = 1 << 20;
    wal_ = Wal::Open(options).value();
  }

  const ShardId shard_{1};
  const ScratchDir scratch_;
  ColdDisk disk_;
  std::unique_ptr<Wal> wal_;
};

TEST_F(LogWritesTest, OfAnySizeNeedNoReadAndAreFoundAgain) {
  Random random(1);
  std::vector<raft::Entry> written;
  for (int batch = 0; batch < 300; ++batch) {
    std::vector<storage::LogUpdate> updates(1 + random.Below(4));
    for (storage::LogUpdate& update : updates) {
      update = OneEntry(shard_, 1, written.size() + 1, random.Below(800'000) >> random.Below(12));
      if (random.OneIn(3)) update.hard_state = raft::HardState{Term(1), {}, false, ReplicaId(1)};
      written.push_back(update.entries.front());
    }
    ASSERT_TRUE(AppendAndWait(*wal_, std::move(updates)).ok());
  }
  EXPECT_GT(disk_.writes, 300);
  EXPECT_EQ(disk_.reads, 0);
  const auto holds_them = [&] {
    return wal_->Read(shard_, LogIndex(1), LogIndex(written.size()), SIZE_MAX).value() == written;
  };
  EXPECT_TRUE(holds_them());
  Reopen();
  EXPECT_FALSE(wal_->TakeRecovery().suspect);
  EXPECT_TRUE(holds_them());
}

// Between two calls, the end of the process alone would tear it.
TEST_F(LogWritesTest, OfUpToAPieceAreOneCall) {
  const int before = disk_.writes;
  constexpr int kBatches = 14;
  for (int i = 1; i <= kBatches; ++i) {
    ASSERT_TRUE(AppendAndWait(*wal_, {OneEntry(shard_, 1, i, kPieceBytes - 200)}).ok());
  }
  EXPECT_EQ(disk_.writes - before, kBatches);
}

// Decision 0095.
TEST_F(LogWritesTest, TakeEntriesFromWhereTheyAreInOneCall) {
  std::vector<storage::LogUpdate> updates;
  for (std::uint64_t i = 1; i <= 50; ++i) {
    updates.push_back(OneEntry(shard_, 1, i, kSharedBytesMin + i % 9));
  }
  const int before = disk_.writes;
  ASSERT_TRUE(AppendAndWait(*wal_, updates).ok());
  EXPECT_EQ(disk_.writes - before, 1);
  for (const storage::LogUpdate& update : updates) {
    EXPECT_TRUE(disk_.sources.contains(update.entries.front().data.view().data()));
  }
}

TEST_F(LogWritesTest, ThatEndBetweenTwoCallsLeaveNoPartOfAnEntry) {
  const std::string dir = scratch_.PathOf("log");
  ASSERT_TRUE(AppendAndWait(*wal_, {OneEntry(shard_, 1, 1, 100)}).ok());
  std::vector<Image> crashes;
  disk_.before_write = [&] { crashes.push_back(LoadImage(dir)); };
  ASSERT_TRUE(AppendAndWait(*wal_, {OneEntry(shard_, 1, 2, 300'000)}).ok());
  disk_.before_write = nullptr;
  ASSERT_GE(crashes.size(), 5);
  for (std::size_t calls = 0; calls < crashes.size(); ++calls) {
    SCOPED_TRACE("calls before the crash: " + std::to_string(calls));
    wal_.reset();
    StoreImage(crashes[calls], dir);
    Reopen();
    const storage::Recovery recovery = wal_->TakeRecovery();
    ASSERT_EQ(recovery.shards.front().last, LogIndex(1));
    EXPECT_EQ(recovery.suspect, calls > 0);
    // What is left of the torn one lies behind this one.
    ASSERT_TRUE(AppendAndWait(*wal_, {OneEntry(shard_, 2, 2, 100)}).ok());
    Reopen();
    EXPECT_FALSE(wal_->TakeRecovery().suspect);
    EXPECT_EQ(wal_->Read(shard_, LogIndex(1), LogIndex(2), SIZE_MAX).value(),
              (std::vector{MakeEntry(1, 1, 100), MakeEntry(2, 2, 100)}));
  }
}

}  // namespace
}  // namespace ringfort::wal
