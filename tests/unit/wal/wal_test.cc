// The running log: disks that fail or stall, recycling, and readers beside it.
#include "wal/wal.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <string_view>
#include <thread>

#include "features/features.h"
#include "tests/unit/base/heap_bytes.h"
#include "tests/unit/wal/scratch_log.h"

namespace ringfort::wal {
namespace {

using ::testing::HasSubstr;

constexpr ShardId kShard{1};

class WalTest : public ::testing::Test {
 protected:
  void Open(Durability durability = Durability::kSynced) {
    wal_.reset();
    Options options = SmallLog(dir_, &disk_);
    options.durability = durability;
    Result<std::unique_ptr<Wal>> wal = Wal::Open(options);
    ASSERT_TRUE(wal.ok()) << wal.status().ToString();
    wal_ = std::move(*wal);
  }
  Status Append(std::uint64_t index, std::size_t bytes = 3000, ShardId shard = kShard) {
    return AppendAndWait(*wal_, {OneEntry(shard, 1, index, bytes)});
  }

  const ScratchDir scratch_;
  const std::string dir_ = scratch_.PathOf("log");
  FaultyDisk disk_;
  std::unique_ptr<Wal> wal_;
};

// Room was reckoned for 8 bytes of a hard state where 12 were written: near the end of a segment
// the node aborted.
TEST_F(WalTest, WhateverABatchHoldsFitsIntoItsSegment) {
  Open();
  for (std::uint64_t term = 1; term <= 600; ++term) {
    std::vector<storage::LogUpdate> updates;
    for (std::uint32_t shard = 1; shard <= 64; ++shard) {
      storage::LogUpdate update;
      update.shard = ShardId(shard);
      update.hard_state = raft::HardState{Term(term), ReplicaId(1), false, ReplicaId(1)};
      if (term == 1) {
        update.base = raft::LogBase{};
        update.base->members.voters = {{ReplicaId(1), NodeId(1), kIncarnation}};
        update.generation = storage::Generation(1);
      }
      updates.push_back(std::move(update));
    }
    ASSERT_TRUE(AppendAndWait(*wal_, std::move(updates)).ok()) << term;
    // Batches of another length, so that ends of segments are met at every distance.
    ASSERT_TRUE(Append(term, term).ok()) << term;
  }
}

TEST_F(WalTest, ASegmentHasRoomBehindTheStatesOfManyShards) {
  Open();
  std::vector<storage::LogUpdate> updates;
  for (std::uint32_t shard = 1; shard <= 1000; ++shard) {
    updates.push_back(OneEntry(ShardId(shard), 1, 1, 1));
  }
  ASSERT_TRUE(AppendAndWait(*wal_, std::move(updates)).ok());
  for (std::uint64_t index = 2; index <= 100; ++index) {
    ASSERT_TRUE(Append(index, 3000, ShardId(1)).ok());
  }
  wal_.reset();
  EXPECT_LE(*ParseSegmentName(LastSegment(LoadImage(dir_))), 12U);
}

// The run: one shard after the other is the hot one, and each keeps 8 to 16 MiB for ever.
TEST_F(WalTest, ACutGivesBackTheMemoryOfItsEntries) {
  constexpr std::uint64_t kEntries = 200'000;
  Open();
  const std::size_t before = HeapBytes();
  for (std::uint64_t last = 0; last < kEntries;) {
    storage::LogUpdate update = OneEntry(kShard, 1, ++last, 1);
    while (last % 1000 != 0) update.entries.push_back(MakeEntry(1, ++last, 1));
    ASSERT_TRUE(AppendAndWait(*wal_, {std::move(update)}).ok());
  }
  wal_->TruncatePrefix(kShard, LogIndex(kEntries - 1), Term(1), {});
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_LT(HeapBytes(), before + 1'000'000);
}

// A node that stopped met replicas that were held by what the log had yet to clean up.
TEST_F(WalTest, WhatACallbackHoldsIsLetGoBeforeTheNextIsCalled) {
  Open();
  std::promise<void> begins;
  std::promise<void> both_wait;
  wal_->Append({OneEntry(kShard, 1, 1, 10)}, [&](const Status&) {
    begins.set_value();
    both_wait.get_future().wait();
  });
  begins.get_future().wait();  // What comes now goes into one batch.
  auto held = std::make_shared<int>();
  const std::weak_ptr<int> watched = held;
  wal_->Append({OneEntry(kShard, 1, 2, 10)}, [held = std::move(held)](const Status&) {});
  std::promise<bool> let_go;
  wal_->Append({OneEntry(kShard, 1, 3, 10)},
               [&](const Status&) { let_go.set_value(watched.expired()); });
  both_wait.set_value();
  EXPECT_TRUE(let_go.get_future().get());
}

// Rebello et al., "Can applications recover from fsync failures?" (ATC 2020): a second sync may
// succeed without the data of the first.
TEST_F(WalTest, AFailedSyncIsFinal) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  disk_.sync_error = EIO;
  const Status failed = Append(2);
  EXPECT_EQ(failed.code(), Code::kIoError);
  EXPECT_EQ(failed.effect(), Effect::kUnknown);
  EXPECT_THAT(failed.message(), HasSubstr("cannot sync " + dir_ + "/segment-"));
  disk_.sync_error = 0;
  EXPECT_EQ(Append(2).code(), Code::kIoError);
  EXPECT_EQ(wal_->Sync().code(), Code::kIoError);
  EXPECT_TRUE(wal_->Read(kShard, LogIndex(1), LogIndex(1), 0).ok());
}

TEST_F(WalTest, AFailedWriteIsFinal) {
  Open();
  disk_.write_error = ENOSPC;
  const Status failed = Append(1);
  EXPECT_EQ(failed.code(), Code::kIoError);
  EXPECT_THAT(failed.message(), HasSubstr("free space on this disk"));
  disk_.write_error = 0;
  EXPECT_EQ(Append(1).code(), Code::kIoError);
  Open();
  EXPECT_TRUE(Append(1).ok());
}

TEST_F(WalTest, AFullDiskIsFoundWhenTheNextSegmentIsNeededAndWhatWasSyncedStays) {
  Open();
  std::uint64_t last = 0;
  disk_.failing_write_bytes_min = 64 << 10;  // Filling a segment fails, appending does not.
  disk_.write_error = ENOSPC;
  Status status;
  while (status.ok() && last < 100) {
    status = Append(last + 1);
    if (status.ok()) ++last;
  }
  EXPECT_GT(last, 10U);
  EXPECT_LT(last, 100U);
  EXPECT_THAT(status.message(), HasSubstr("free space on this disk"));
  disk_.write_error = 0;
  Open();
  EXPECT_EQ(wal_->TakeRecovery().shards.at(0).last, LogIndex(last));
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(Append(++last).ok());
}

// The run: the disk is full, filling a file ahead fails, and the log, cut, must give back what it
// holds though nothing asks for another segment: else the node stays exhausted.
TEST_F(WalTest, AFullDiskGetsBackTheSegmentsThatAreCut) {
  constexpr std::size_t kSegment = 64 << 10;
  const auto await_files = [this](std::string_view prefix, int wanted) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    int found = -1;
    while (found != wanted && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::yield();
      found = 0;
      for (const auto& file : std::filesystem::directory_iterator(dir_)) {
        found += file.path().filename().string().starts_with(prefix) ? 1 : 0;
      }
    }
    EXPECT_EQ(found, wanted) << prefix;
  };
  Open();
  std::uint64_t last = 0;
  while (wal_->usage().bytes < 6 * kSegment) ASSERT_TRUE(Append(++last).ok());
  await_files(kSparePrefix, 1);
  disk_.failing_write_bytes_min = kSegment;  // Filling a segment fails, appending does not.
  disk_.write_error = ENOSPC;
  while (wal_->usage().bytes < 7 * kSegment) ASSERT_TRUE(Append(++last).ok());
  disk_.failed_writes.wait(0);  // The spare is used up, and there will be no other.
  wal_->TruncatePrefix(kShard, LogIndex(last), Term(1), {});
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_EQ(wal_->usage().bytes, kSegment);
  await_files("segment-", 1);
  // Two of them are spares now: the log goes on, though the disk is as full as it was.
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(Append(++last).ok());
}

// The run: the log ended the node, though the reader was about to let go.
TEST_F(WalTest, AFullDiskWaitsALittleForASegmentThatIsCutAndStillRead) {
  constexpr std::size_t kSegment = 64 << 10;
  const std::shared_ptr<Directory> directory = Directory::OpenOrCreate(dir_, disk_).value();
  File file = File::Create(directory->PathOf(SegmentName(1)), disk_).value();
  ASSERT_TRUE(file.WriteAt(0, std::string(kSegment, '\0')).ok());
  SegmentHeader header;
  header.sequence = 1;
  header.segment_bytes = kSegment;
  auto read = std::make_shared<Segment>(std::move(file), header);
  disk_.free_bytes = 0;
  SegmentPool pool(directory, disk_, kSegment, {});
  pool.Retire(read);
  EXPECT_EQ(pool.Take(0).status().code(), Code::kDiskFull) << "not for ever";
  auto taken = std::async(std::launch::async, [&pool] { return pool.Take(0).status(); });
  taken.wait_for(std::chrono::milliseconds(20));
  read.reset();
  EXPECT_TRUE(taken.get().ok());
}

// A file for the next segment was begun, and filled the disk for everybody before it failed.
TEST_F(WalTest, NothingIsWrittenForASegmentThatDoesNotFit) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  EXPECT_FALSE(wal_->usage().lacks_room);
  disk_.free_bytes = 1000;
  std::uint64_t last = 1;
  Status status;
  while (status.ok() && last < 100) status = Append(++last);
  EXPECT_THAT(status.message(), HasSubstr("free space on this disk"));
  EXPECT_TRUE(wal_->usage().lacks_room);
  for (const auto& file : std::filesystem::directory_iterator(dir_)) {
    EXPECT_NE(file.path().filename().string(), kFillingName);
  }
  disk_.free_bytes = std::uint64_t{1} << 40;
  Open();
  EXPECT_TRUE(Append(last).ok());
}

// [node.disk-reserve], the run: a void copy holds the oldest segment of a log on a full disk. Its
// entries are to be written again, which ends the node; and so it does after each start.
TEST_F(WalTest, WhatFindsNoRoomIsNotWrittenAgain) {
  Open();
  for (std::uint64_t index = 1; index <= 30; ++index) ASSERT_TRUE(Append(index).ok());
  disk_.free_bytes = 1000;
  ASSERT_GT(wal_->Relocate(kShard).value(), SmallLog(dir_, &disk_).segment_bytes);
  const Status status = Append(1, 10, ShardId(2));
  ASSERT_TRUE(status.ok()) << status.ToString();
  EXPECT_EQ(wal_->usage().relocated_bytes, 0U);
  disk_.free_bytes = std::uint64_t{1} << 40;
  ASSERT_TRUE(wal_->Relocate(kShard).ok());
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_GT(wal_->usage().relocated_bytes, 0U);
  Open();
  EXPECT_EQ(wal_->TakeRecovery().shards.size(), 2U);
  EXPECT_EQ(wal_->Read(kShard, LogIndex(1), LogIndex(30), SIZE_MAX).value().size(), 30U);
}

TEST_F(WalTest, ASpareWhoseNameCannotBeSyncedTakesNoRoom) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  disk_.fails_directory_syncs = true;
  // One is being made, or the next segment takes it and fails.
  for (std::uint64_t last = 2; disk_.failed_directory_syncs == 0 && Append(last).ok();) ++last;
  for (int seen = 0; seen < 3; seen = disk_.failed_directory_syncs) {
    disk_.failed_directory_syncs.wait(seen);
  }
  wal_.reset();
  for (const auto& file : std::filesystem::directory_iterator(dir_)) {
    EXPECT_FALSE(file.path().filename().string().starts_with(kSparePrefix)) << file;
  }
}

void AwaitSpare(const std::string& dir) {
  for (;; std::this_thread::yield()) {
    for (const auto& file : std::filesystem::directory_iterator(dir)) {
      if (file.path().filename().string().starts_with(kSparePrefix)) return;
    }
  }
}

// [log.failed-sync]. What was lost may be the name of the segment that the writer has just begun.
TEST_F(WalTest, TheWriterHearsOfAFailedDirectorySyncThoughTheHelperHeardFirst) {
  disk_.free_bytes = SmallLog(dir_, &disk_).segment_bytes;  // No spare is made ahead.
  Open();
  ASSERT_TRUE(Append(1).ok());
  disk_.has_lost_names = true;
  disk_.free_bytes = std::uint64_t{1} << 40;
  disk_.failed_directory_syncs.wait(0);
  const std::size_t one_segment = wal_->usage().bytes;
  Status status;
  for (std::uint64_t last = 2; status.ok() && wal_->usage().bytes == one_segment; ++last) {
    status = Append(last);
  }
  EXPECT_EQ(status.code(), Code::kIoError);
}

// Connections that say nothing had taken them all, and the node ended at its next segment.
TEST_F(WalTest, TheNextSegmentNeedsNoDescriptor) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  AwaitSpare(dir_);
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const int lowest = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  ::close(lowest);
  const rlimit none{static_cast<rlim_t>(lowest), before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  const std::size_t segment = wal_->usage().bytes;
  Status status;
  for (std::uint64_t last = 2; status.ok() && wal_->usage().bytes == segment; ++last) {
    status = Append(last);
  }
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// The run: each sync takes 250 ms. At each new segment the node gave up all its roles.
TEST_F(WalTest, TheSyncsOfANewSegmentAreNoStall) {
  using std::chrono::milliseconds;
  Open();
  ASSERT_TRUE(Append(1, 40'000).ok());
  AwaitSpare(dir_);
  disk_.sync_time = milliseconds(400);
  auto appended = std::async(std::launch::async, [this] { return Append(2, 40'000); });
  Duration longest{0};
  while (appended.wait_for(milliseconds(5)) == std::future_status::timeout) {
    longest = std::max(longest, wal_->stalled_for());
  }
  disk_.sync_time = milliseconds(0);
  EXPECT_TRUE(appended.get().ok());
  EXPECT_GT(longest, milliseconds(200));
  EXPECT_LT(longest, milliseconds(1000));
}

TEST_F(WalTest, AFileThatTheLogWaitsForIsNotSyncedPieceByPiece) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  const int before = disk_.syncs;
  ASSERT_TRUE(Append(2, 12 << 20).ok());
  EXPECT_LE(disk_.syncs - before, 8);
}

TEST_F(WalTest, AStalledSyncShowsForLiveness) {
  Open();
  disk_.Stall();
  std::promise<Status> outcome;
  wal_->Append({OneEntry(kShard, 1, 1, 10)},
               [&outcome](Status status) { outcome.set_value(std::move(status)); });
  disk_.AwaitStalled();
  const Duration first = wal_->stalled_for();
  while (wal_->stalled_for() <= first) std::this_thread::yield();
  EXPECT_EQ(wal_->Read(kShard, LogIndex(1), LogIndex(1), 0).status().code(), Code::kNotFound);
  disk_.Release();
  EXPECT_TRUE(outcome.get_future().get().ok());
  EXPECT_TRUE(wal_->Sync().ok());
}

TEST_F(WalTest, AppendsThatWaitShareOneSync) {
  Open();
  disk_.Stall();
  std::atomic<int> done{0};
  const auto count = [&done](Status status) { done += status.ok() ? 1 : 0; };
  wal_->Append({OneEntry(ShardId(0), 1, 1, 10)}, count);
  disk_.AwaitStalled();
  const int before = disk_.syncs;
  for (std::uint32_t shard = 1; shard <= 200; ++shard) {
    wal_->Append({OneEntry(ShardId(shard), 1, 1, 10)}, count);
  }
  disk_.Release();
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_EQ(done, 201);
  // One for the 200; the helper that fills the next segment may have been at it too.
  EXPECT_LE(disk_.syncs - before, 3);
}

TEST_F(WalTest, RelaxedSkipsTheSyncOfEntriesOnly) {
  Open(Durability::kRelaxed);
  ASSERT_TRUE(Append(1).ok());
  ASSERT_TRUE(wal_->Sync().ok());
  disk_.sync_error = EIO;
  EXPECT_TRUE(Append(2).ok());
  storage::LogUpdate vote;
  vote.shard = kShard;
  vote.hard_state = raft::HardState{Term(1), ReplicaId(1)};
  EXPECT_EQ(AppendAndWait(*wal_, {vote}).code(), Code::kIoError);
}

// [log.relaxed]: or a power cut takes a majority back to members that are none any more.
TEST_F(WalTest, RelaxedSyncsAChangeOfMembers) {
  Open(Durability::kRelaxed);
  disk_.sync_error = EIO;
  storage::LogUpdate change = OneEntry(kShard, 1, 1, 10);
  change.entries[0].kind = raft::EntryKind::kMembers;
  EXPECT_EQ(AppendAndWait(*wal_, {change}).code(), Code::kIoError);
}

/// Writes and cuts the log, so that its segments are given up one after the other.
class WalRetirement : public WalTest {
 protected:
  Status Round() {
    for (int i = 0; i < 25; ++i) {
      if (Status status = Append(++last_); !status.ok()) return status;
    }
    wal_->TruncatePrefix(kShard, LogIndex(last_), Term(1), {});
    return wal_->Sync();
  }

  std::uint64_t last_ = 0;
};

// The run: nobody hears of it, no segment is given up any more, and the disk fills up.
TEST_F(WalRetirement, OneThatFailsEndsTheLog) {
  // A file that is left from before, and that cannot be removed.
  std::filesystem::create_directories(dir_ + "/" + std::string(kSparePrefix) + "7");
  Options options = SmallLog(dir_, &disk_);
  Result<std::unique_ptr<Wal>> wal = Wal::Open(options);
  Status status = wal.status();
  if (wal.ok()) wal_ = *std::move(wal);
  for (int round = 0; round < 30 && status.ok(); ++round) status = Round();
  EXPECT_EQ(status.code(), Code::kIoError);
  EXPECT_THAT(status.message(), HasSubstr("cannot remove " + dir_));
}

// The run: the disk has no block for a spare's name, so no segment is given up, so it stays full.
TEST_F(WalRetirement, RemovesTheFileWhereItsNewNameFindsNoRoom) {
  Open();
  while (!std::filesystem::exists(dir_ + "/" + SegmentName(3))) ASSERT_TRUE(Append(++last_).ok());
  disk_.rename_error = ENOSPC;
  wal_->TruncatePrefix(kShard, LogIndex(last_), Term(1), {});
  ASSERT_TRUE(wal_->Sync().ok());
  wal_.reset();
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/" + SegmentName(1)));
}

TEST_F(WalRetirement, GoesOnWhereSomebodyHasRemovedTheFile) {
  Open();
  std::filesystem::remove(dir_ + "/" + SegmentName(1));
  for (int round = 0; round < 30; ++round) ASSERT_TRUE(Round().ok());
  wal_.reset();
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/" + SegmentName(2)));
}

// The power may fail seconds after a polite stop.
TEST_F(WalTest, ClosingSyncsRelaxedWritesToo) {
  Open(Durability::kRelaxed);
  ASSERT_TRUE(wal_->Sync().ok());
  ASSERT_TRUE(Append(1).ok());
  const Image note = LoadImage(dir_);
  wal_.reset();
  EXPECT_NE(LoadImage(dir_).at("synced"), note.at("synced")) << "the note of the sync";
}

// [log.relaxed]: what was written since the last sync is gone, and the end of the log looks whole.
TEST_F(WalTest, RelaxedKnowsThatItMayHaveForgotten) {
  Open(Durability::kRelaxed);
  ASSERT_TRUE(Append(1).ok());
  ASSERT_TRUE(wal_->Sync().ok());
  const Image on_disk = LoadImage(dir_);
  ASSERT_TRUE(Append(2).ok());
  const Image in_kernel = LoadImage(dir_);
  wal_.reset();
  ++disk_.boot;
  Open(Durability::kRelaxed);
  EXPECT_FALSE(wal_->TakeRecovery().suspect) << "it was closed";
  const auto recover = [this](const Image& image, std::uint64_t boot, Durability durability) {
    wal_.reset();
    StoreImage(image, dir_);
    disk_.boot = boot;
    Open(durability);
    return wal_->TakeRecovery();
  };
  for (const Durability next : {Durability::kRelaxed, Durability::kSynced}) {
    EXPECT_FALSE(recover(in_kernel, 2, next).suspect) << "only the process has ended";
    const storage::Recovery recovery = recover(on_disk, 3, next);
    EXPECT_EQ(recovery.shards.at(0).last, LogIndex(1));
    EXPECT_TRUE(recovery.suspect && recovery.shards.at(0).hard_state.suspect);
    Open(next);
    EXPECT_FALSE(wal_->TakeRecovery().suspect) << "the shards' own marks tell from now on";
  }
}

// [log.relaxed]: the machine stays up, and its kernel drops what it could not write. A sync of the
// log hears of that: its own, or that of the start after a kill.
TEST_F(WalTest, RelaxedKnowsThatAFailedSyncMayHaveForgotten) {
  for (const bool is_killed_before : {false, true}) {
    wal_.reset();
    std::filesystem::remove_all(dir_);
    Open(Durability::kRelaxed);
    ASSERT_TRUE(Append(1).ok());
    ASSERT_TRUE(wal_->Sync().ok());
    Image left = LoadImage(dir_);
    ASSERT_TRUE(Append(2).ok());
    const Image in_kernel = LoadImage(dir_);
    if (is_killed_before) {
      wal_.reset();
      StoreImage(in_kernel, dir_);
    }
    disk_.sync_error = EIO;
    EXPECT_FALSE(is_killed_before ? Wal::Open(SmallLog(dir_, &disk_)).ok() : wal_->Sync().ok());
    wal_.reset();
    disk_.sync_error = 0;
    left.at("synced") = LoadImage(dir_).at("synced");
    StoreImage(left, dir_);
    Open(Durability::kRelaxed);
    const storage::Recovery recovery = wal_->TakeRecovery();
    EXPECT_EQ(recovery.shards.at(0).last, LogIndex(1));
    EXPECT_TRUE(recovery.shards.at(0).hard_state.suspect) << is_killed_before;
  }
}

// [log.relaxed]. The node ends without a sync, so nobody learns what became of the batches before.
TEST_F(WalTest, RelaxedKnowsThatItMayHaveForgottenAfterAFailedWrite) {
  Open(Durability::kRelaxed);
  ASSERT_TRUE(Append(1).ok());
  ASSERT_TRUE(wal_->Sync().ok());
  Image left = LoadImage(dir_);
  ASSERT_TRUE(Append(2).ok());
  disk_.failing_write_bytes_min = 64;  // A note is shorter.
  disk_.write_error = EIO;
  const Status failed = Append(3);
  EXPECT_EQ(failed.code(), Code::kIoError);
  EXPECT_THAT(failed.message(), testing::Not(testing::HasSubstr("reboot")));
  wal_.reset();
  disk_.write_error = 0;
  left.at("synced") = LoadImage(dir_).at("synced");
  StoreImage(left, dir_);
  Open(Durability::kRelaxed);
  EXPECT_TRUE(wal_->TakeRecovery().shards.at(0).hard_state.suspect);
}

// [log.relaxed]. As on a file system that has turned read-only.
TEST_F(WalTest, RelaxedAsksForARebootWhereItCannotNoteAFailure) {
  Open(Durability::kRelaxed);
  ASSERT_TRUE(Append(1).ok());
  disk_.write_error = EROFS;
  EXPECT_THAT(Append(2).message(), testing::HasSubstr("reboot its machine"));
  wal_.reset();
  disk_.write_error = 0;
  ++disk_.boot;
  Open(Durability::kRelaxed);
  EXPECT_TRUE(wal_->TakeRecovery().shards.at(0).hard_state.suspect);
}

// [log.relaxed], the run: the power fails and tears the slot that names the boot. By the other one
// the log is whole, though it has lost what it acknowledged.
TEST_F(WalTest, RelaxedKnowsThatItMayHaveForgottenThoughASlotOfItsNoteIsDamaged) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  Open(Durability::kRelaxed);
  const Image synced = LoadImage(dir_);
  for (const std::size_t slot : {0U, 4096U}) {
    wal_.reset();
    Image left = synced;
    left.at("synced").at(slot + 20) ^= 1;
    StoreImage(left, dir_);
    ++disk_.boot;
    Open(Durability::kRelaxed);
    EXPECT_TRUE(wal_->TakeRecovery().shards.at(0).hard_state.suspect) << slot;
  }
}

// There releases up to 0.11.1 read whether the log was torn.
TEST_F(WalTest, RelaxedNotesItsBootInTheSixthWord) {
  disk_.boot = 0x0807'0605'0403'0201;
  Open(Durability::kRelaxed);
  for (std::uint64_t index = 1; index <= 2; ++index) {  // Both slots.
    ASSERT_TRUE(Append(index).ok());
    ASSERT_TRUE(wal_->Sync().ok());
  }
  const std::string note = LoadImage(dir_).at("synced");
  for (const std::size_t slot : {0U, 4096U})
    EXPECT_EQ(note.substr(slot + 40, 8), "\1\2\3\4\5\6\7\10");
}

TEST_F(WalTest, SegmentsAreRecycledAndTheDirectoryStaysSmall) {
  Open();
  std::uint64_t last = 0;
  for (int round = 0; round < 30; ++round) {
    for (int i = 0; i < 25; ++i) ASSERT_TRUE(Append(++last).ok());
    wal_->TruncatePrefix(kShard, LogIndex(last), Term(1), {});
    ASSERT_TRUE(wal_->Sync().ok());
    ASSERT_LE(wal_->usage().bytes, std::size_t{4 * (64 << 10)});
    if (round % 7 == 0) Open();
  }
  wal_.reset();
  const Image image = LoadImage(dir_);
  EXPECT_LE(image.size(), 12U);
  EXPECT_GT(*ParseSegmentName(LastSegment(image)), 20U);
  Open();
  const storage::Recovery recovery = wal_->TakeRecovery();
  EXPECT_FALSE(recovery.suspect);
  EXPECT_EQ(recovery.shards.at(0).last, LogIndex(last));
}

// Rewriting in the newest segment only moves an entry once the batch that does it is synced: until
// then a crash shows the old segments, so they stay.
TEST_F(WalTest, WhatIsWrittenAgainFreesItsSegmentOnlyOnceItIsSynced) {
  constexpr ShardId kStuck{9};
  Open(Durability::kRelaxed);
  ASSERT_TRUE(Append(1, 3000, kStuck).ok());
  std::uint64_t last = 0;
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(Append(++last).ok());
  wal_->TruncatePrefix(kShard, LogIndex(last), Term(1), {});
  ASSERT_TRUE(wal_->Sync().ok());
  ASSERT_THAT(wal_->usage().oldest, testing::ElementsAre(kStuck));
  ASSERT_TRUE(wal_->Relocate(kStuck).ok());
  ASSERT_TRUE(Append(++last, 10).ok());
  EXPECT_GT(wal_->usage().bytes, std::size_t{64 << 10}) << "written, but not synced";
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_LE(wal_->usage().bytes, std::size_t{2 * (64 << 10)});
  const Result<std::size_t> again = wal_->Relocate(kStuck);
  ASSERT_TRUE(again.ok());
  EXPECT_LT(*again, 3100U) << "one entry, not two";
  Open(Durability::kRelaxed);
  EXPECT_TRUE(wal_->Read(kStuck, LogIndex(1), LogIndex(1), 0).ok());
}

// [log.damage]. As an error of I/O it was tried again for ever, and a follower never got its
// entries.
TEST_F(WalTest, ABadSectorIsDamageAndNoReasonToStopWhereNobodyNeedsIt) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  const auto read = [this](int failures) {
    disk_.failing_reads = failures;
    return wal_->Read(kShard, LogIndex(1), LogIndex(1), 0).status().code();
  };
  EXPECT_EQ(read(1), Code::kOk);
  EXPECT_EQ(read(1000), Code::kCorruption);
  EXPECT_EQ(wal_->Relocate(kShard).value(), 0U);
  EXPECT_TRUE(Append(2).ok());
}

// What was read for it may be old when it is written: an entry that came since must not be cut off.
TEST_F(WalTest, AShardThatChangesMeanwhileIsNotWrittenAgain) {
  Open();
  for (std::uint64_t i = 1; i <= 3; ++i) ASSERT_TRUE(Append(i).ok());
  disk_.Stall();
  std::promise<Status> fourth;
  wal_->Append({OneEntry(kShard, 1, 4, 3000)}, [&](Status status) { fourth.set_value(status); });
  disk_.AwaitStalled();
  EXPECT_GT(*wal_->Relocate(kShard), 9000U);  // As it stood before the write in flight.
  disk_.Release();
  ASSERT_TRUE(fourth.get_future().get().ok());
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_TRUE(wal_->Read(kShard, LogIndex(1), LogIndex(4), 0).ok());
  Open();
  EXPECT_EQ(wal_->TakeRecovery().shards.at(0).last, LogIndex(4));
}

// A torn rewrite loses nothing: what it was to replace is still there.
TEST_F(WalTest, ATornRewriteLeavesTheEntriesWhereTheyWere) {
  constexpr ShardId kStuck{9};
  Open();
  for (std::uint64_t i = 1; i <= 3; ++i) ASSERT_TRUE(Append(i, 3000, kStuck).ok());
  std::uint64_t last = 0;
  while (wal_->usage().oldest.empty()) {
    ASSERT_TRUE(Append(++last).ok());
    wal_->TruncatePrefix(kShard, LogIndex(last), Term(1), {});
  }
  ASSERT_TRUE(wal_->Sync().ok());
  const Image before = LoadImage(dir_);
  ASSERT_TRUE(wal_->Relocate(kStuck).ok());
  ASSERT_TRUE(wal_->Sync().ok());
  Image torn = LoadImage(dir_);
  wal_.reset();
  const std::string segment = LastSegment(before);
  ASSERT_EQ(LastSegment(torn), segment);
  const std::string& old_bytes = before.at(segment);
  const std::string whole = torn.at(segment);
  const auto start = static_cast<std::size_t>(
      std::mismatch(old_bytes.begin(), old_bytes.end(), whole.begin()).first - old_bytes.begin());
  for (const std::size_t kept : {8, 60, 2000, 6000, 9000}) {
    SCOPED_TRACE("bytes kept of the torn write: " + std::to_string(kept));
    torn = before;
    torn[segment].replace(start, kept, whole, start, kept);
    StoreImage(torn, dir_);
    Open();
    const storage::Recovery recovery = wal_->TakeRecovery();
    EXPECT_TRUE(recovery.suspect);
    EXPECT_TRUE(wal_->Read(kStuck, LogIndex(1), LogIndex(3), 0).ok());
    wal_.reset();
  }
}

TEST_F(WalTest, ReadersBesideAWriterThatRecycles) {
  Open();
  std::atomic<std::uint64_t> acknowledged{0};
  std::atomic<bool> stop{false};
  std::atomic<int> served{0};
  const auto read = [&] {
    while (!stop) {
      const std::uint64_t last = acknowledged;
      if (last == 0) continue;
      const std::uint64_t first = last > 10 ? last - 10 : 1;
      const auto entries = wal_->Read(kShard, LogIndex(first), LogIndex(last), 1 << 20);
      if (!entries.ok()) {
        ASSERT_EQ(entries.status().code(), Code::kNotFound) << entries.status().ToString();
        continue;
      }
      for (const raft::Entry& entry : *entries) {
        ASSERT_EQ(entry, MakeEntry(1, entry.index.value(), 3000));
      }
      ++served;
    }
  };
  std::thread one(read);
  std::thread two(read);
  for (std::uint64_t index = 1; index <= 600 || served < 10; ++index) {
    ASSERT_TRUE(Append(index).ok());
    acknowledged = index;
    if (index % 15 == 0) wal_->TruncatePrefix(kShard, LogIndex(index - 8), Term(1), {});
  }
  stop = true;
  one.join();
  two.join();
}

std::vector<std::uint32_t> FormatsOf(const std::string& dir) {
  std::vector<std::uint32_t> formats;
  for (const auto& [name, bytes] : LoadImage(dir)) {
    if (!ParseSegmentName(name)) continue;
    const Result<SegmentHeader> header = DecodeSegmentHeader(bytes);
    EXPECT_TRUE(header.ok()) << name;
    if (header.ok()) formats.push_back(header->format);
  }
  return formats;
}

// Until the cluster's level is raised an older release can read the log; from then on it refuses it
// at once, not only where it meets what it does not know.
TEST_F(WalTest, TheFeatureLevelDecidesTheFormatOfSegments) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  wal_->SetFeatureLevel(FeatureLevel(0));
  ASSERT_TRUE(Append(2).ok());
  EXPECT_EQ(FormatsOf(dir_), (std::vector<std::uint32_t>{2}));
  wal_->SetFeatureLevel(FeatureLevel(1));
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_EQ(FormatsOf(dir_), (std::vector<std::uint32_t>{2, 3})) << "without any entry";
  Open();
  ASSERT_TRUE(Append(3).ok());
  wal_->SetFeatureLevel(FeatureLevel(1));
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_EQ(FormatsOf(dir_), (std::vector<std::uint32_t>{2, 3})) << "and only once";
  for (std::uint64_t i = 4; i < 30; ++i) ASSERT_TRUE(Append(i, 9000).ok());
  const std::vector<std::uint32_t> formats = FormatsOf(dir_);
  EXPECT_GT(formats.size(), 3U);
  EXPECT_EQ(std::count(formats.begin() + 1, formats.end(), 3),
            static_cast<std::ptrdiff_t>(formats.size() - 1));
  EXPECT_EQ(wal_->Read(kShard, LogIndex(1), LogIndex(29), 1 << 20)->size(), 29U);
}

/// Headers of batches far ahead, for the segments from `known` on. Its maker knows all but the
/// salt.
std::string ForgedBatches(SegmentHeader known, int segments) {
  known.salt = 0;
  std::string value;
  for (int i = 0; i < segments; ++i, ++known.sequence) {
    std::string batch(kBatchHeaderBytes, '\0');
    SealBatch({.segment = known.sequence, .number = 1ULL << 60, .synced_through = 1ULL << 60},
              known.seed(), &batch);
    value += batch;
  }
  return value;
}

// The run: a client puts such values. Their file is used again, and the node is restarted: behind
// the end of its log a "batch" says that much more was synced. So it is on every node of the shard
// [log.salt].
TEST_F(WalTest, AValueThatLooksLikeBatchesIsNoDamage) {
  Open();
  wal_->SetFeatureLevel(features::kLogSegments4);
  ASSERT_TRUE(Append(1).ok());
  wal_.reset();
  const Image image = LoadImage(dir_);
  const std::string forged =
      ForgedBatches(DecodeSegmentHeader(image.at(LastSegment(image))).value(), 50);
  Open();
  for (std::uint64_t index = 2; index < 300; ++index) {
    storage::LogUpdate update = OneEntry(kShard, 1, index, 0);
    update.entries.front().data = SharedBytes(std::string(forged));
    ASSERT_TRUE(AppendAndWait(*wal_, {update}).ok());
    if (index % 25 == 0) wal_->TruncatePrefix(kShard, LogIndex(index), Term(1), {});
    if (index % 40 != 0) continue;
    ASSERT_NO_FATAL_FAILURE(Open());
    ASSERT_FALSE(wal_->TakeRecovery().suspect);
  }
}

TEST_F(WalTest, SegmentsGetNoSaltBeforeItsLevel) {
  const auto format_at = [this](FeatureLevel level, std::uint64_t index) {
    Open();
    wal_->SetFeatureLevel(level);
    EXPECT_TRUE(Append(index).ok());
    wal_.reset();  // An open log renames the segments that it has left.
    return FormatsOf(dir_).back();
  };
  EXPECT_EQ(format_at(FeatureLevel(features::kLogSegments4.value() - 1), 1), 3U);
  EXPECT_EQ(format_at(features::kLogSegments4, 2), 4U);
  Open();
  EXPECT_EQ(wal_->Read(kShard, LogIndex(1), LogIndex(2), 1 << 20)->size(), 2U);
}

// What a newer release wrote is left as it is, and never quarantined.
TEST_F(WalTest, ALogOfANewerReleaseIsRefusedAndNotCalledDamaged) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  raft::Entry entry{Term(1), LogIndex(2), static_cast<raft::EntryKind>(9), SharedBytes("new")};
  storage::LogUpdate update;
  update.shard = kShard;
  update.entries.push_back(entry);
  ASSERT_TRUE(AppendAndWait(*wal_, {update}).ok());
  wal_.reset();
  const Image before = LoadImage(dir_);
  const Status error = Wal::Open(SmallLog(dir_, &disk_)).status();
  EXPECT_EQ(error.code(), Code::kUnsupported) << error.ToString();
  EXPECT_THAT(error.message(), HasSubstr("kind 9"));
  EXPECT_EQ(LoadImage(dir_), before);
}

TEST_F(WalTest, ClosingFinishesWhatWasHandedIn) {
  Open();
  std::atomic<int> done{0};
  for (std::uint64_t index = 1; index <= 300; ++index) {
    wal_->Append({OneEntry(kShard, 1, index, 500)}, [&done](Status) { ++done; });
  }
  wal_.reset();
  EXPECT_EQ(done, 300);
  Open();
  EXPECT_EQ(wal_->TakeRecovery().shards.at(0).last, LogIndex(300));
}

TEST_F(WalTest, AReadNoticesABadDisk) {
  Open();
  ASSERT_TRUE(Append(1).ok());
  const std::string name = LastSegment(LoadImage(dir_));
  Result<File> file = File::Open(dir_ + "/" + name, /*writable=*/true);
  ASSERT_TRUE(file.ok());
  ASSERT_TRUE(file->WriteAt(kSegmentHeaderBytes + 2 * kBatchHeaderBytes + 500, "rot").ok());
  const Status status = wal_->Read(kShard, LogIndex(1), LogIndex(1), 0).status();
  EXPECT_EQ(status.code(), Code::kCorruption);
  EXPECT_THAT(status.message(), HasSubstr(name));
}

}  // namespace
}  // namespace ringfort::wal
