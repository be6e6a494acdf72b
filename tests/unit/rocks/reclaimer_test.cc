// The space of deleted entries comes back though nothing more is written [node.reclaim]. Of expired
// ones: expiry_filters_test.cc.
#include "rocks/reclaimer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "rocks/rocks_store.h"
#include "storage/encoding.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/scratch_dir.h"

namespace ringfort::rocks {
namespace {

class DeletedEntries : public testing::Test {
 protected:
  using Kind = storage::Mutation::Kind;
  static constexpr storage::ShardStore::Name kName{ShardId(1), storage::Generation(1)};

  DeletedEntries() { Open(); }

  /// To close it is a crash.
  void Open() {
    data_.reset();
    store_.reset();
    store_ = RocksStore::Open(scratch_.options()).value();
    EXPECT_TRUE(store_->Create({kName}).ok());
    data_ = store_->Open(kName).value();
  }
  static std::string KeyOf(std::uint64_t number) {
    return storage::EncodeDataKey("shard", std::to_string(1'000'000 + number));
  }
  void Apply(const storage::Mutation& mutation) {
    ASSERT_TRUE(data_->Apply({mutation}, At(++index_), true).ok());
  }
  /// Of bytes that cannot be compressed.
  void Put(std::uint64_t first, std::uint64_t end, std::size_t bytes = 1000) {
    for (std::uint64_t number = first; number < end; ++number) {
      std::string value(bytes, '\0');
      for (char& byte : value) byte = static_cast<char>(random_.Next());
      Apply({Kind::kPut, KeyOf(number), storage::EncodeValue(LogIndex(1), value, {})});
    }
  }
  void Delete(std::uint64_t first, std::uint64_t end) {
    for (std::uint64_t number = first; number < end; ++number) {
      Apply({Kind::kDelete, KeyOf(number), {}});
    }
  }
  void DeleteRange(std::uint64_t first, std::uint64_t end) {
    Apply({Kind::kDeleteRange, KeyOf(first), KeyOf(end)});
  }
  void Flush() { ASSERT_TRUE(data_->Flush().ok()); }
  [[nodiscard]] bool Has(std::uint64_t number) const {
    return data_->Get(KeyOf(number), storage::ReadDepth::kDisk).value().has_value();
  }
  /// Files are deleted in the background.
  [[nodiscard]] bool ShrinksTo(std::uint64_t bytes_max) const {
    return Await(
        [&] {
          std::uint64_t bytes = 0;
          for (const std::string& file : scratch_.data_files()) {
            std::error_code gone;
            const std::uintmax_t size = std::filesystem::file_size(file, gone);
            if (!gone) bytes += size;
          }
          return bytes <= bytes_max;
        },
        std::chrono::seconds(10));
  }

  const ScratchDir scratch_;
  std::unique_ptr<RocksStore> store_;
  std::shared_ptr<storage::ShardData> data_;
  Random random_{1};
  std::uint64_t index_ = 0;
};

TEST_F(DeletedEntries, OneByOneGiveTheirSpaceBack) {
  Put(0, 4000);
  Flush();
  Delete(0, 3000);
  store_->Reclaim();
  EXPECT_TRUE(ShrinksTo(1'100'000));
  Open();
  EXPECT_EQ(data_->applied(), At(index_)) << "[log.last-batch]";
  EXPECT_FALSE(Has(2999));
  EXPECT_TRUE(Has(3000));
}

TEST_F(DeletedEntries, OfARangeGiveTheirSpaceBackAlsoAfterARestart) {
  Put(0, 4000);
  Flush();
  DeleteRange(0, 3000);
  Flush();
  Open();
  store_->Reclaim();
  EXPECT_TRUE(ShrinksTo(1'100'000));
  EXPECT_FALSE(Has(2999));
  EXPECT_TRUE(Has(3000));
}

TEST_F(DeletedEntries, ThatAreFewAreWorthAMergeOnlyOnAFullDisk) {
  Put(0, 8000);
  Flush();
  const std::string table = std::ranges::max(scratch_.data_files());
  DeleteRange(0, 800);
  store_->Reclaim();
  EXPECT_EQ(std::ranges::max(scratch_.data_files()), table) << "not even a flush";
  store_->Reclaim(storage::DiskRoom::kFull);
  EXPECT_TRUE(ShrinksTo(7'700'000));
}

TEST_F(DeletedEntries, ThatAreFewAndLargeAreFoundOnAFullDisk) {
  Put(0, 4, 1'000'000);
  Put(4, 4000, 10);
  Flush();
  Delete(0, 4);
  store_->Reclaim(storage::DiskRoom::kFull);
  EXPECT_TRUE(ShrinksTo(200'000));
}

// The merge asked for room for the small values, and wrote all the large ones again.
TEST_F(DeletedEntries, ThatWereOverwrittenInMemoryAreNotMergedAsLiveOnes) {
  Put(0, 8000);
  Flush();
  Delete(0, 1);
  Flush();
  Put(1, 8000, 10);
  store_->Reclaim(storage::DiskRoom::kFull);
  EXPECT_TRUE(ShrinksTo(1'000'000));
}

// Debian's RocksDB asserts that two merges do not cross.
TEST_F(DeletedEntries, AreReclaimedBesideWritesAndTheMergesOfRocksDb) {
  constexpr std::uint64_t kKeys = 3000;
  std::jthread reclaims([this](const std::stop_token& stop) {
    while (!stop.stop_requested()) store_->Reclaim(storage::DiskRoom::kFull);
  });
  std::vector<bool> there(kKeys);
  for (int round = 0; round < 150; ++round) {
    const std::uint64_t first = random_.Below(kKeys - 600);
    const std::uint64_t end = first + 1 + random_.Below(600);
    const std::uint64_t what = random_.Below(4);
    what == 0 ? Delete(first, end) : what == 1 ? DeleteRange(first, end) : Put(first, end, 500);
    for (std::uint64_t number = first; number < end; ++number) there[number] = what > 1;
    if (random_.Below(2) == 0) Flush();
  }
  reclaims.request_stop();
  reclaims.join();
  EXPECT_TRUE(store_->health().ok());
  for (std::uint64_t number = 0; number < kKeys; ++number) ASSERT_EQ(Has(number), there[number]);
}

}  // namespace
}  // namespace ringfort::rocks
