// Tables are removed in pieces where the disk has room (decision 0063).
#include "rocks/trash.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <memory>
#include <string>

#include "rocks/rocks_store.h"
#include "server/store_chores.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/loop_by_hand.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

/// Notes how large the last table was at the moment when it lost its name.
class RemovalWatch final : public rocksdb::FileSystemWrapper {
 public:
  RemovalWatch() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  [[nodiscard]] const char* Name() const override { return "RemovalWatch"; }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
    if (path.contains(".sst")) bytes = std::filesystem::file_size(path);
    return target()->DeleteFile(path, options, context);
  }

  std::atomic<std::uint64_t> bytes{0};
};

/// One replica with one table.
class TrashTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kValueBytes = std::uint64_t{7} << 20;

  void SetUp() override {
    options_.file_system = watch_;
    Reopen();
    ASSERT_TRUE(store_->Create({name_}).ok());
    const auto data = store_->Open(name_).value();
    const storage::Mutation put{
        storage::Mutation::Kind::kPut, storage::EncodeDataKey("key", ""),
        storage::EncodeValue(LogIndex(1), std::string(kValueBytes, 'x'), {})};
    ASSERT_TRUE(data->Apply({put}, At(1), true).ok());
    ASSERT_TRUE(data->Flush().ok());
  }
  void Reopen() {
    store_.reset();
    store_ = RocksStore::Open(options_).value();
  }
  /// In bytes, when a server drops the replica.
  std::uint64_t RemovedAtOnce() {
    LoopByHand loop;
    server::StoreChores chores(store_.get(), &loop, &loop);
    chores.Start();
    loop.FireAfter(2000);
    EXPECT_TRUE(store_->Drop(name_).ok());
    const auto is_removed = [&] {
      store_->FinishDrops();  // As the next chore would: the flush may not have been over.
      return watch_->bytes > 0;
    };
    EXPECT_TRUE(Await(is_removed, std::chrono::seconds(60)));
    return watch_->bytes;
  }

  const storage::ShardStore::Name name_{ShardId(1), storage::Generation(1)};
  const std::shared_ptr<RemovalWatch> watch_ = std::make_shared<RemovalWatch>();
  ScratchDir scratch_;
  Options options_ = scratch_.options();
  std::unique_ptr<RocksStore> store_;
};

TEST_F(TrashTest, ATableGoesInPieces) {
  if (FreeBytes(scratch_.data()) < std::uint64_t{2} << 30) GTEST_SKIP() << "needs 2 GiB of room";
  EXPECT_LE(RemovedAtOnce(), 2 << 20);
}

TEST_F(TrashTest, ATableOfASnapshotIsNotCut) {
  const auto snapshot = store_->Export(name_).value();
  EXPECT_GT(RemovedAtOnce(), kValueBytes);
}

TEST_F(TrashTest, WhatAnEarlierRunHasLeftGoesAtTheStart) {
  const std::string left = scratch_.data() + "/999999.sst.trash";
  std::filesystem::copy_file(scratch_.data_files().front(), left);
  Reopen();
  EXPECT_FALSE(std::filesystem::exists(left));
}

TEST(Trash, NothingWaitsWhereRoomIsShort) {
  const Trash trash(rocksdb::FileSystem::Default());
  EXPECT_EQ(trash.manager()->GetDeleteRateBytesPerSecond(), 0);
  trash.SetRoom(1 << 30);
  EXPECT_GT(trash.manager()->GetDeleteRateBytesPerSecond(), 0);
  trash.SetRoom((1 << 30) - 1);
  EXPECT_EQ(trash.manager()->GetDeleteRateBytesPerSecond(), 0);
}

}  // namespace
}  // namespace ringfort::rocks
