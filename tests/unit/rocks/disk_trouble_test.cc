// A store on a disk that is slow to sync, fails reads, or has no room for another file.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <rocksdb/file_system.h>

#include "base/random.h"
#include "rocks/rocks_store.h"
#include "tests/unit/rocks/await.h"
#include "tests/unit/rocks/scratch_dir.h"
#include "tests/unit/rocks/stalling_disk.h"

namespace ringfort::rocks {
namespace {

std::uint64_t NumberOf(const std::filesystem::path& table) {
  return std::strtoull(table.filename().c_str(), nullptr, 10);
}

class TroubledDisk final : public rocksdb::FileSystemWrapper {
 public:
  /// The disk below does not sync: no test here depends on how long that takes.
  TroubledDisk() : FileSystemWrapper(std::make_shared<StallingDisk>(Options().file_system)) {}

  /// Syncs of the manifest do not end meanwhile. (A mutex would be in a cycle with RocksDB's.)
  std::atomic<bool> manifest_stalls{false};
  std::atomic<int> manifest_syncs{0};
  /// Nor do looks at a directory, nor removals of tables with a higher number than this.
  std::atomic<bool> names_stall{false};
  std::atomic<std::uint64_t> last_removable{0};
  std::atomic<int> stalled_on_names{0};
  /// Each new table counts it down. The one that finds 1 cannot be made.
  std::atomic<int> tables_until_failure{0};
  /// No table can be made.
  std::atomic<bool> full{false};
  /// So many of the next renames find no room.
  std::atomic<int> failing_renames{0};
  /// The next read of a table that begins takes this, and waits until it is ready.
  std::atomic<std::future<void>*> next_read_waits_for{nullptr};
  /// So many of the next reads of tables fail.
  std::atomic<int> failing_reads{0};
  /// Reads of this table that touch this byte end with EIO, so many times.
  std::atomic<std::uint64_t> bad_table{0};
  std::atomic<std::uint64_t> bad_byte{0};
  std::atomic<int> bad_reads{0};

  [[nodiscard]] const char* Name() const override { return "TroubledDisk"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    if (path.ends_with(".sst") && (tables_until_failure-- == 1 || full)) {
      return rocksdb::IOStatus::NoSpace("no inode is free");
    }
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, context);
    if (status.ok() && path.contains("/MANIFEST-")) {
      *file = std::make_unique<Manifest>(std::move(*file), this);
    }
    return status;
  }
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
    if (failing_renames-- > 0) return rocksdb::IOStatus::NoSpace("no room for a name");
    return target()->RenameFile(from, to, options, context);
  }
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
    if (NumberOf(path) > last_removable) AwaitNames();
    return target()->DeleteFile(path, options, context);
  }
  rocksdb::IOStatus CreateDirIfMissing(const std::string& dir, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* context) override {
    AwaitNames();
    return target()->CreateDirIfMissing(dir, options, context);
  }
  rocksdb::IOStatus GetChildren(const std::string& dir, const rocksdb::IOOptions& options,
                                std::vector<std::string>* names,
                                rocksdb::IODebugContext* context) override {
    AwaitNames();
    return target()->GetChildren(dir, options, names, context);
  }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, context);
    if (status.ok()) *file = std::make_unique<Table>(std::move(*file), path, this);
    return status;
  }

 private:
  void AwaitNames() {
    if (names_stall) ++stalled_on_names;
    while (names_stall) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }

  class Table final : public rocksdb::FSRandomAccessFileOwnerWrapper {
   public:
    Table(std::unique_ptr<rocksdb::FSRandomAccessFile> file, const std::string& path,
          TroubledDisk* disk)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), number_(NumberOf(path)), disk_(disk) {}
    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes,
                           const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* context) const override {
      if (auto* const go_on = disk_->next_read_waits_for.exchange(nullptr)) go_on->wait();
      if (disk_->failing_reads-- > 0) return rocksdb::IOStatus::IOError("the disk does not answer");
      if (number_ == disk_->bad_table && offset <= disk_->bad_byte &&
          offset + bytes > disk_->bad_byte && disk_->bad_reads-- > 0) {
        return rocksdb::IOStatus::IOError("While pread", std::generic_category().message(EIO));
      }
      return target()->Read(offset, bytes, options, result, scratch, context);
    }

   private:
    const std::uint64_t number_;
    TroubledDisk* const disk_;
  };

  class Manifest final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    Manifest(std::unique_ptr<rocksdb::FSWritableFile> file, TroubledDisk* disk)
        : FSWritableFileOwnerWrapper(std::move(file)), disk_(disk) {}
    rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* context) override {
      ++disk_->manifest_syncs;
      while (disk_->manifest_stalls) std::this_thread::sleep_for(std::chrono::milliseconds(1));
      return target()->Sync(options, context);
    }

   private:
    TroubledDisk* const disk_;
  };
};

class DiskTrouble : public testing::Test {
 protected:
  using Name = storage::ShardStore::Name;
  static constexpr Name kServed{ShardId(1), storage::Generation(1)};
  static constexpr Name kOther{ShardId(2), storage::Generation(1)};
  static constexpr Name kNew{ShardId(3), storage::Generation(1)};

  void Open(WriteFailureHooks hooks = {}, bool creates = true) {
    served_.reset();
    store_.reset();
    Options options = scratch_.options();
    options.file_system = disk_;
    options.write_failures = std::move(hooks);
    options.replay_within = replay_within_;
    store_ = RocksStore::Open(options).value();
    ASSERT_TRUE(!creates || store_->Create({kServed, kOther}).ok());
    served_ = store_->Open(kServed).value();
  }
  /// Too large to wait outside of RocksDB.
  static storage::Mutation Large() { return {.key = "large", .value = std::string(70'000, 'v')}; }

  /// Of the served replica, which is closed then.
  void BeginLastFlush() {
    std::static_pointer_cast<RocksShard>(std::exchange(served_, {}))->FlushUntil({}).IgnoreError();
  }
  /// One table is the store's own.
  bool ComesDownTo(std::size_t tables) {
    const auto is_there = [&] {
      store_->FinishDrops();
      return scratch_.data_files().size() == tables;
    };
    return Await(is_there, kPatience);
  }

  /// While `change` waits for the disk, what a loop does with another replica ends. So does a
  /// look at the figures, which would take a thread from the reads each time.
  void ExpectNoLoopWaitsFor(const std::function<Status()>& change) {
    ASSERT_TRUE(served_->Apply({{.key = "small", .value = "1"}}, At(1), false).ok());
    disk_->manifest_stalls = true;
    const int syncs = disk_->manifest_syncs;
    auto changed = std::async(std::launch::async, change);
    EXPECT_TRUE(Await([&] { return disk_->manifest_syncs > syncs; }, kPatience));
    auto loop = std::async(std::launch::async, [this] {
      EXPECT_EQ(served_->Apply({Large()}, At(2), false).code(), Code::kOverloaded);
      EXPECT_EQ(served_->Range({}, storage::ReadDepth::kMemory).status().code(),
                Code::kUnavailable);
      EXPECT_TRUE(served_->Apply({{.key = "small", .value = "2"}}, At(2), false).ok());
      EXPECT_EQ(served_->Get("small", storage::ReadDepth::kMemory).value(), "2");
      EXPECT_FALSE(store_->FilesByLevel().empty());
      EXPECT_FALSE(store_->Describe(kServed.shard).empty());
    });
    EXPECT_EQ(loop.wait_for(kPatience), std::future_status::ready);
    disk_->manifest_stalls = false;
    EXPECT_TRUE(changed.get().ok());
    loop.get();
    EXPECT_TRUE(served_->Apply({Large()}, At(3), false).ok());
  }

  /// `other` ends while the first read of `reader` waits for the disk.
  void ExpectToPass(const std::function<void()>& reader, const std::function<void()>& other) {
    std::promise<void> go_on;
    std::future<void> goes_on = go_on.get_future();
    disk_->next_read_waits_for = &goes_on;
    const auto read = std::async(std::launch::async, reader);
    EXPECT_TRUE(Await([this] { return disk_->next_read_waits_for == nullptr; }, kPatience));
    const auto passed = std::async(std::launch::async, other);
    EXPECT_EQ(passed.wait_for(kPatience), std::future_status::ready);
    go_on.set_value();
    read.wait();
  }

  static constexpr std::chrono::seconds kPatience{10};
  const ScratchDir scratch_;
  std::chrono::milliseconds replay_within_{0};
  const std::shared_ptr<TroubledDisk> disk_ = std::make_shared<TroubledDisk>();
  std::unique_ptr<RocksStore> store_;
  std::shared_ptr<storage::ShardData> served_;
};

TEST_F(DiskTrouble, NoLoopWaitsForAReplicaThatIsDropped) {
  Open();
  ExpectNoLoopWaitsFor([this] { return store_->Drop(kOther); });
}

TEST_F(DiskTrouble, NoLoopWaitsForAReplicaThatIsMade) {
  Open();
  ExpectNoLoopWaitsFor([this] { return store_->Create({kNew}); });
}

TEST_F(DiskTrouble, NoLoopWaitsForAReplicaThatIsMarkedAsDamaged) {
  Open();
  ExpectNoLoopWaitsFor([this] { return store_->MarkDamaged(kOther, {Code::kCorruption, "bad"}); });
}

// RocksDB would do so with its mutex held (decision 0086).
TEST_F(DiskTrouble, NeitherAnExportNorANewReplicaLooksAtTheDirectory) {
  Open();
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  disk_->names_stall = true;
  auto both = std::async(std::launch::async, [this] {
    return store_->Export(kServed).ok() && store_->Create({kNew}).ok();
  });
  EXPECT_EQ(both.wait_for(kPatience), std::future_status::ready);
  disk_->names_stall = false;
  EXPECT_TRUE(both.get());
}

// The compaction read freed memory (decision 0086).
TEST_F(DiskTrouble, AReplicaOutlivesTheCompactionThatEndsItsWriteStall) {
  Open();
  replay_within_ = std::chrono::minutes(1);  // Compactions wait until writes are slowed, for 5 s.
  Open();
  const auto flush = [](storage::ShardData& data, std::uint64_t times) {
    for (std::uint64_t index = 1; index <= times; ++index) {
      ASSERT_TRUE(data.Apply({Large()}, At(index), true).ok() && data.Flush().ok());
    }
  };
  // It goes first, so that the next one takes all tables: a third would keep the replica alive.
  flush(*store_->Open(kOther).value(), 5);
  disk_->last_removable = NumberOf(std::ranges::max(scratch_.data_files()));
  disk_->names_stall = true;
  flush(*served_, 20);
  served_.reset();
  EXPECT_TRUE(Await([this] { return disk_->stalled_on_names > 0; }, kPatience));
  auto dropped = std::async(std::launch::async, [this] { return store_->Drop(kServed); });
  EXPECT_EQ(dropped.wait_for(kPatience), std::future_status::ready);
  EXPECT_EQ(disk_->stalled_on_names, 1) << "the replica's own table is being removed";
  disk_->names_stall = false;
  EXPECT_TRUE(dropped.get().ok());
  EXPECT_TRUE(ComesDownTo(/*tables=*/2));
}

// RocksDB would find it after six hours.
TEST_F(DiskTrouble, ADropRemovesTheTableThatWasBeingWritten) {
  Open();
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  std::promise<void> go_on;
  std::future<void> goes_on = go_on.get_future();
  disk_->next_read_waits_for = &goes_on;
  BeginLastFlush();  // It ends with a read of its table.
  EXPECT_TRUE(Await([this] { return disk_->next_read_waits_for == nullptr; }, kPatience));
  EXPECT_TRUE(store_->Drop(kServed).ok());
  go_on.set_value();
  EXPECT_TRUE(ComesDownTo(/*tables=*/1));
}

TEST_F(DiskTrouble, DropsMakeRoomWhileAFlushWaitsForIt) {
  std::atomic<bool> waits{false};
  Open({.on_failed = [](const Status&) { std::abort(); },
        .on_closed_while_full = [] { std::abort(); },
        .on_waiting = [&waits](const std::string&) { waits = true; }});
  ASSERT_TRUE(store_->Open(kOther).value()->Apply({Large()}, At(1), true).ok());
  ASSERT_TRUE(store_->Open(kOther).value()->Flush().ok());
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  disk_->full = true;
  BeginLastFlush();
  EXPECT_TRUE(Await([&] { return waits.load(); }, kPatience));
  auto both = std::async(std::launch::async, [this] {
    return store_->Drop(kServed).ok() && store_->Drop(kOther).ok();
  });
  EXPECT_TRUE(ComesDownTo(/*tables=*/1));
  disk_->full = false;
  EXPECT_TRUE(both.get());
  EXPECT_TRUE(store_->Create({kNew}).ok() &&
              store_->Open(kNew).value()->Apply({Large()}, At(1), true).ok());
  EXPECT_TRUE(store_->Open(kNew).value()->Flush().ok());  // So the first no longer waits.
}

// [log.parallel-load]
TEST_F(DiskTrouble, AMapThatIsBeingOpenedHoldsUpOnlyItsOwnOpeners) {
  Open();
  ASSERT_TRUE(store_->Create({kNew}).ok());
  ASSERT_TRUE(store_->Open(kOther).value()->Apply({Large()}, At(1), true).ok());
  ASSERT_TRUE(store_->Open(kOther).value()->Flush().ok());
  Open();
  const auto open = [this] { return store_->Open(kOther).value(); };
  std::shared_ptr<storage::ShardData> first;
  std::future<std::shared_ptr<storage::ShardData>> second;
  ExpectToPass([&] { first = open(); },
               [&] {
                 second = std::async(std::launch::async, open);
                 EXPECT_TRUE(store_->Open(kNew).ok());
                 EXPECT_EQ(second.wait_for(std::chrono::milliseconds(50)),
                           std::future_status::timeout);
               });
  EXPECT_EQ(second.get(), first);
  EXPECT_EQ(first->applied(), At(1));
}

// [node.loop-writes]. The apply of one replica begins the flush of a larger one. Or a snapshot
// replaces its state.
TEST_F(DiskTrouble, NoLoopWaitsForAScanThatOpensATable) {
  Open();
  // RocksDB opens 16 tables at a start, and the others when they are read.
  Name name = kNew;
  for (int map = 0; map < 10; ++map) {
    name.generation = name.generation + 1;
    ASSERT_TRUE(store_->Create({name}).ok());
    const auto data = store_->Open(name).value();
    for (const std::uint64_t index : {1U, 2U}) {
      ASSERT_TRUE(data->Apply({Large()}, At(index), true).ok() && data->Flush().ok());
    }
  }
  Open();
  const auto cold = std::static_pointer_cast<RocksShard>(store_->Open(name).value());
  ASSERT_TRUE(cold->Apply({Large()}, At(3), true).ok());
  auto& member = (FlushPolicy::Member&)*cold;  // NOLINT: no other cast reaches a private base
  ExpectToPass([&] { EXPECT_TRUE(cold->Range({}, storage::ReadDepth::kDisk).ok()); },
               [&] {
                 EXPECT_TRUE(member.TryFlush());
                 cold->Detach(nullptr);
               });
  EXPECT_TRUE(Await([&] { return cold->flushed_applied().value() == At(3); }, kPatience));
}

// After a failed rename of CURRENT, RocksDB 7 removes the manifest that it still names.
TEST_F(DiskTrouble, ANewManifestWaitsForRoomForItsName) {
  Options options = scratch_.options();
  options.file_system = disk_;
  options.write_failures.on_closed_while_full = [] { std::abort(); };
  const Budgets budgets(options);
  rocksdb::Options plain(budgets.db, budgets.column_family);
  plain.create_if_missing = true;
  plain.max_manifest_file_size = 1;  // Each change begins a new one.
  for (int start = 0; start < 2; ++start) {
    rocksdb::DB* opened = nullptr;
    ASSERT_EQ(rocksdb::DB::Open(plain, options.dir, &opened).ToString(), "OK");
    const std::unique_ptr<rocksdb::DB> db(opened);
    budgets.writes->BeginToWait();
    ASSERT_TRUE(db->Put({}, "key", "value").ok() && db->Flush({}).ok());
    disk_->failing_renames = 1;
    std::vector<rocksdb::LiveFileMetaData> tables;
    db->GetLiveFilesMetaData(&tables);
    EXPECT_TRUE(db->CompactFiles({}, {tables.at(0).name}, db->NumberLevels() - 1).ok());
    EXPECT_LT(disk_->failing_renames, 1);
  }
}

TEST_F(DiskTrouble, NeitherAScanNorTheEndOfAReplicaWaitsForAnExport) {
  Open();
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  auto held = std::static_pointer_cast<RocksShard>(served_)->HoldForFlush(Status::Ok).value();
  auto others = std::async(std::launch::async, [this] {
    EXPECT_FALSE(served_->Range({}, storage::ReadDepth::kDisk).value().entries.empty());
    served_->Detach(nullptr);
  });
  EXPECT_EQ(others.wait_for(kPatience), std::future_status::ready);
  held.unlock();
}

// [log.last-batch]: RocksDB would resume once there is room, and for that flush every memtable.
TEST_F(DiskTrouble, NothingIsFlushedUnaskedAfterAFlushFoundNoRoom) {
  Open();
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  auto other = store_->Open(kOther).value();
  ASSERT_TRUE(other->Apply({Large()}, At(1), true).ok());
  disk_->tables_until_failure = 1;
  EXPECT_FALSE(other->Flush().ok());
  other.reset();
  EXPECT_FALSE(Await([this] { return disk_->tables_until_failure < 0; }, std::chrono::seconds(1)));
  Open();
  EXPECT_EQ(served_->applied(), storage::Applied());
  EXPECT_EQ(served_->Get("large", storage::ReadDepth::kDisk).value(), std::nullopt);
}

// The run: the store failed while a snapshot was made. That had an entry which its mark had not, so
// the follower applied it twice [log.last-batch].
TEST_F(DiskTrouble, AStoreThatHasFailedShowsNoDataAheadOfTheirMark) {
  Open();
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  const auto other = store_->Open(kOther).value();
  ASSERT_TRUE(other->Apply({Large()}, At(1), true).ok());
  disk_->tables_until_failure = 1;
  ASSERT_FALSE(other->Flush().ok());
  const auto visit = [](std::string_view key, std::string_view) { ADD_FAILURE() << key; };
  EXPECT_EQ(served_->OpenCursor()->Next(1 << 20, visit).status().code(), Code::kUnavailable);
}

TEST_F(DiskTrouble, ATableThatCannotBeMadeWaitsForRoom) {
  std::atomic<int> lines{0};
  Open({.on_failed = [](const Status&) { std::abort(); },
        .on_closed_while_full = [] { std::abort(); },
        .on_waiting = [&lines](const std::string&) { ++lines; }});
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  disk_->tables_until_failure = 1;
  EXPECT_TRUE(served_->Flush().ok());
  EXPECT_EQ(served_->flushed_applied().value(), At(1));
  EXPECT_EQ(lines, 1);
}

// [log.cut-without-room]
TEST_F(DiskTrouble, AFlushGoesOnWithoutACallerWhoDoesNotWaitForRoom) {
  Open({.on_failed = [](const Status&) { std::abort(); },
        .on_closed_while_full = [] { std::abort(); },
        .on_waiting = {}});
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  disk_->full = true;
  EXPECT_EQ(served_->FlushUnlessFull().code(), Code::kDiskFull);
  disk_->full = false;
  EXPECT_TRUE(Await([this] { return served_->flushed_applied().value() == At(1); }, kPatience));
  EXPECT_TRUE(served_->FlushUnlessFull().ok());
}

// Else every linearizable read of the shard would wait for room, too (decision 0006).
TEST_F(DiskTrouble, EntriesAreAppliedWhileAnExportWaitsForRoom) {
  std::atomic<bool> waits{false};
  Open({.on_failed = [](const Status&) { std::abort(); },
        .on_closed_while_full = [] { std::abort(); },
        .on_waiting = [&waits](const std::string&) { waits = true; }});
  ASSERT_TRUE(served_->Apply({Large()}, At(1), true).ok());
  disk_->manifest_stalls = true;
  const int syncs = disk_->manifest_syncs;
  auto exported = std::async(std::launch::async, [this] { return store_->Export(kServed); });
  EXPECT_TRUE(Await([&] { return disk_->manifest_syncs > syncs; }, kPatience));
  // It comes too late for the export's first flush, and the second finds no room.
  EXPECT_TRUE(served_->Apply({Large()}, At(2), true).ok());
  disk_->full = true;
  disk_->manifest_stalls = false;
  EXPECT_TRUE(Await([&] { return waits.load(); }, kPatience));
  auto applied =
      std::async(std::launch::async, [this] { return served_->Apply({Large()}, At(3), true); });
  EXPECT_EQ(applied.wait_for(kPatience), std::future_status::ready);
  disk_->full = false;
  EXPECT_TRUE(applied.get().ok());
  EXPECT_EQ(exported.get().value()->applied(), At(3));
}

// The run: gets failed for ever, and the first merge ended the node, again after each start.
TEST_F(DiskTrouble, ABadSectorIsDamageOfOneReplica) {
  Open();
  std::uint64_t index = 0;
  const auto flush = [&](const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
      std::string value;
      for (Random random(++index); value.size() < 9000;) value += std::to_string(random.Next());
      ASSERT_TRUE(served_->Apply({{.key = key, .value = value}}, At(index), true).ok());
    }
    ASSERT_TRUE(served_->Flush().ok());
  };
  flush({"a", "b", "c", "d", "e"});
  for (const auto& file : std::filesystem::directory_iterator(scratch_.options().dir)) {
    if (file.path().extension() != ".sst" || NumberOf(file.path()) < disk_->bad_table) continue;
    disk_->bad_table = NumberOf(file.path());
    disk_->bad_byte = file.file_size() / 2;
  }
  const auto get_after_a_start = [this](int bad_reads) {
    disk_->bad_reads = 0;
    Open({}, /*creates=*/false);
    disk_->bad_reads = bad_reads;
    return served_->Get("c", storage::ReadDepth::kDisk).status().code();
  };
  EXPECT_EQ(get_after_a_start(1), Code::kOk);
  EXPECT_EQ(get_after_a_start(1'000'000), Code::kCorruption);
  EXPECT_TRUE(served_->Get("e", storage::ReadDepth::kDisk).ok());
  for (int i = 0; i < 6; ++i) flush({"0", "z"});
  EXPECT_TRUE(Await([this] { return served_->damage().code() == Code::kCorruption; }, kPatience));
  flush({"0", "z"});
  EXPECT_TRUE(store_->health().ok()) << store_->health().ToString();
}

// [member.damage-believed]
TEST_F(DiskTrouble, ACursorTellsAReadThatFailsTwiceFromTwoThatFailOnce) {
  Open();
  for (int i = 100; i < 140; ++i) {  // Each has a block of its own.
    const storage::Mutation put{.key = "key" + std::to_string(i), .value = std::string(9000, 'v')};
    ASSERT_TRUE(served_->Apply({put}, At(1), true).ok());
  }
  ASSERT_TRUE(served_->Flush().ok());
  // Behind each of these keys, so many reads fail.
  const auto walk = [this](const std::map<std::string_view, int>& failures) {
    const auto visit = [&](std::string_view key, std::string_view /*value*/) {
      if (failures.contains(key)) disk_->failing_reads = failures.at(key);
    };
    return served_->OpenCursor()->Next(SIZE_MAX, visit).status().code();
  };
  EXPECT_EQ(walk({{"key110", 1}}), Code::kOk);
  EXPECT_EQ(walk({{"key110", 2}}), Code::kIoError);
  EXPECT_EQ(walk({{"key110", 1}, {"key130", 1}}), Code::kUnavailable);
}

}  // namespace
}  // namespace ringfort::rocks
