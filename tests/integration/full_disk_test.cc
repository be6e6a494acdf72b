// A full disk is a state, kept off by a reserve [node.disk-reserve]: puts are refused with
// DiskFull, reads and deletes go on, no process dies, and it ends by itself when there is room. On
// small file systems in memory, which only this process and its children see.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>

#include "base/random.h"
#include "tests/integration/local_cluster.h"
#include "tools/chaos/separate_machines.h"

namespace ringfort::integration {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Clock = std::chrono::steady_clock;

/// Makes this process's mounts its own. Not ok: why the machine does not allow it.
std::string OwnMounts() {
  if (!chaos::Unshare(CLONE_NEWNS))
    return std::string("no mount namespace: ") + std::strerror(errno);
  if (::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
    return std::string("no private mounts: ") + std::strerror(errno);
  }
  return {};
}

class FullDisk : public testing::Test {
 protected:
  /// 128 MiB: a tenth of it is the reserve.
  // A file system's own directory, as a node wants it: tmpfs lets everybody write by default.
  static constexpr char kMount[] = "size=128m,mode=0700";
  static constexpr std::uint64_t kFullMiB = 10;
  static constexpr std::uint64_t kExhaustedMiB = 4;

  static void SetUpTestSuite() { *why_not_ = OwnMounts(); }

  /// Nodes 1 to `small` of the cluster have a small disk.
  void StartCluster(std::uint32_t nodes, std::uint32_t small, std::uint32_t log_mb = 32) {
    cluster_ = std::make_unique<LocalCluster>(nodes, 8);
    cluster_->AddFlags({"--write_buffer_mb=8", "--log_segment_mb=" + std::to_string(log_mb / 8),
                        "--log_mb=" + std::to_string(log_mb)});
    for (std::uint32_t node = 1; node <= small; ++node) {
      MountSmallDisk(cluster_->data_dir(node));
    }
    cluster_->StartAll();
    client_ = std::make_unique<Client>(cluster_->Connect(seconds(20)));
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_->CaughtUp(*client_); }));
    for (int i = 0; i < 64; ++i) ASSERT_TRUE(client_->Put(KeyOf(i), "before").ok());
  }
  void MountSmallDisk(const std::filesystem::path& dir) {
    std::filesystem::create_directories(dir);
    ASSERT_EQ(::mount("tmpfs", dir.c_str(), "tmpfs", 0, kMount), 0) << std::strerror(errno);
    mounted_.push_back(dir);
  }
  void SetUp() override {
    if (!why_not_->empty()) GTEST_SKIP() << *why_not_;
  }
  void TearDown() override {
    for (const auto& dir : mounted_) EXPECT_EQ(::umount2(dir.c_str(), MNT_DETACH), 0);
  }

  static std::string KeyOf(int i) { return "key-" + std::to_string(i); }
  std::filesystem::path Ballast(std::uint32_t node) { return cluster_->data_dir(node) / "ballast"; }
  /// Leaves so much room on the node's disk, and waits until the node says what that is.
  void Fill(std::uint32_t node, std::uint64_t leave_mib, DiskRoom room) {
    // Again and again: the node's own files come and go, too.
    EXPECT_TRUE(Eventually(seconds(20), [&] {
      struct statvfs found{};
      EXPECT_EQ(::statvfs(cluster_->data_dir(node).c_str(), &found), 0);
      const std::uint64_t free = found.f_bavail * found.f_frsize;
      const int fd = ::open(Ballast(node).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
      const auto end = static_cast<std::uint64_t>(::lseek(fd, 0, SEEK_END));
      if (free > (leave_mib << 20)) {
        EXPECT_EQ(::posix_fallocate(fd, 0, static_cast<off_t>(end + free - (leave_mib << 20))), 0);
      }
      ::close(fd);
      auto status = client_->NodeStatus(node);
      return status.ok() && status->disk_room == room;
    }));
  }
  /// No byte is left.
  static void FillUp(const std::filesystem::path& dir) {
    const std::string zeros(std::size_t{1} << 20, '\0');
    const int fd =
        ::open((dir / "ballast").c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    for (std::size_t bytes = zeros.size(); bytes > 0; bytes /= 2) {
      while (::write(fd, zeros.data(), bytes) > 0) continue;
    }
    ::close(fd);
  }
  void Empty(std::uint32_t node) { std::filesystem::remove(Ballast(node)); }

  void ExpectPut(int key, Code code) {
    const auto begin = Clock::now();
    const auto put = client_->Put(KeyOf(key), "after");
    EXPECT_EQ(put.status().code(), code) << KeyOf(key) << ": " << put.status().ToString();
    if (code == Code::kOk) return;
    EXPECT_EQ(put.status().effect(), Effect::kNotApplied);
    EXPECT_LT(Clock::now() - begin, seconds(10)) << "it is told at once, not at its deadline";
  }
  bool AllPutsWork() {
    for (int i = 0; i < 64; ++i) {
      if (!client_->Put(KeyOf(i), "after").ok()) return false;
    }
    return true;
  }
  void ExpectReads() {
    for (int i = 32; i < 64; ++i) {
      const auto read = client_->Get(KeyOf(i));
      ASSERT_TRUE(read.ok()) << KeyOf(i) << ": " << read.status().ToString();
      EXPECT_EQ(read->value, "before");
    }
  }

  /// Of the process: the first suite to run makes its mounts its own.
  static inline std::string* const why_not_ = new std::string;
  std::unique_ptr<LocalCluster> cluster_;
  std::unique_ptr<Client> client_;
  std::vector<std::filesystem::path> mounted_;
};

/// 32 MB in files, on the only node, whose disk is full.
class FullOfEntries : public FullDisk {
 protected:
  void FillWith(const PutOptions& options, int shard_keys = 16) {
    StartCluster(1, 1, /*log_mb=*/8);
    Random random(1);
    std::string value(100'000, '\0');
    for (int i = 0; i < 320; ++i) {
      for (char& byte : value) byte = static_cast<char>(random.Next());
      ASSERT_TRUE(
          client_->Put({KeyOf(i % shard_keys), "large-" + std::to_string(i)}, value, options).ok());
    }
    ASSERT_EQ(cluster_->Stop(1), 0);
    cluster_->Start(1);
    ASSERT_TRUE(Eventually(seconds(30), [&] { return AllPutsWork(); }));
    // What the log may still give back is too little to end it.
    ASSERT_TRUE(
        Eventually(seconds(30), [&] { return client_->NodeStatus(1)->log_bytes <= 4U << 20; }));
    // RocksDB may begin a merge 2 s after the start (decision 0055), which looks for no room.
    ASSERT_TRUE(Eventually(seconds(30), [this] {
      const std::uintmax_t before = TableBytes();
      return !Eventually(seconds(3), [&] { return TableBytes() != before; });
    }));
    Fill(1, kFullMiB, DiskRoom::kFull);
  }
  std::uintmax_t TableBytes() {
    std::uintmax_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(cluster_->data_dir(1) / "data")) {
      std::error_code gone;
      const std::uintmax_t size = file.file_size(gone);
      if (!gone && file.path().extension() == ".sst") bytes += size;
    }
    return bytes;
  }
  void ExpectRoomSoon() {
    const auto is_emptied = [this] { return TableBytes() < 28'000'000; };
    EXPECT_TRUE(Eventually(seconds(60), is_emptied)) << cluster_->Output(1);
    EXPECT_TRUE(Eventually(seconds(30), [&] { return AllPutsWork(); })) << cluster_->Output(1);
  }
};

// [node.reclaim]
TEST_F(FullOfEntries, TakesPutsAgainOnceTheyAreDeleted) {
  FillWith({});
  ExpectPut(0, Code::kDiskFull);
  for (int i = 0; i < 16; ++i) ASSERT_TRUE(client_->DeleteRange(KeyOf(i), {}).ok());
  ExpectRoomSoon();
}

TEST_F(FullOfEntries, TakesPutsAgainOnceTheyHaveEnded) {
  PutOptions options;
  options.ttl = seconds(15);
  FillWith(options);
  ExpectRoomSoon();
}

// Its merge would write more than is left above half of the reserve, and then wait for ever.
TEST_F(FullOfEntries, IsNotFilledByAMergeThatHasNoRoom) {
  FillWith({}, /*shard_keys=*/1);
  const auto worsens = [&] { return client_->NodeStatus(1)->disk_room == DiskRoom::kExhausted; };
  // Each is seen by itself. Were each flushed, RocksDB would begin that merge.
  for (int step = 10; step < 17; ++step) {
    const ScanRange some{.begin = "large-" + std::to_string(step),
                         .end = "large-" + std::to_string(step + 1)};
    ASSERT_TRUE(client_->DeleteRange(KeyOf(0), some).ok());
    ASSERT_FALSE(Eventually(milliseconds(2200), worsens)) << cluster_->Output(1);
  }
  ASSERT_TRUE(client_->DeleteRange(KeyOf(0), {}).ok());
  ExpectRoomSoon();
}

// A snapshot was on its way when the node ended.
TEST_F(FullDisk, OfWhatTheNodeItselfHasLeftDoesNotKeepItFromStarting) {
  StartCluster(1, 1);
  ASSERT_EQ(cluster_->Stop(1), 0);
  const auto left = cluster_->data_dir(1) / "data" / "snapshots" / "1";
  ASSERT_TRUE(std::filesystem::create_directory(left));
  FillUp(left);
  cluster_->Start(1);
  EXPECT_TRUE(Eventually(seconds(30), [&] { return AllPutsWork(); })) << cluster_->Output(1);
}

// A compaction waited for room when the node ended. No operator can tell its tables from the
// others.
TEST_F(FullDisk, OfTablesThatNoManifestNamesDoesNotKeepItFromStarting) {
  StartCluster(1, 1);
  for (const char* name : {"999999.sst", "999998.sst.trash"}) {
    ASSERT_EQ(cluster_->Stop(1), 0);
    const auto data = cluster_->data_dir(1) / "data";
    FillUp(data);
    std::filesystem::rename(data / "ballast", data / name);
    cluster_->Start(1);
    ASSERT_TRUE(Eventually(seconds(30), [&] { return client_->Put("other", "v").ok(); }))
        << cluster_->Output(1);
    ExpectReads();
  }
}

TEST_F(FullDisk, WithoutInodes) {
  StartCluster(1, 1);
  const auto limit_inodes = [&](std::uint64_t free, DiskRoom room) {
    struct statvfs found{};
    ASSERT_EQ(::statvfs(cluster_->data_dir(1).c_str(), &found), 0);
    const std::string limit = "nr_inodes=" + std::to_string(found.f_files - found.f_ffree + free);
    ASSERT_EQ(::mount("", cluster_->data_dir(1).c_str(), "", MS_REMOUNT, limit.c_str()), 0);
    ASSERT_TRUE(Eventually(seconds(20), [&] { return client_->NodeStatus(1)->disk_room == room; }));
  };
  std::filesystem::create_directory(Ballast(1));
  for (int i = 0; i < 1000; ++i) std::ofstream(Ballast(1) / std::to_string(i));
  limit_inodes(80, DiskRoom::kFull);
  ExpectPut(0, Code::kDiskFull);
  ExpectReads();
  EXPECT_TRUE(cluster_->Says(1, "df -i")) << cluster_->Output(1);
  limit_inodes(10'000, DiskRoom::kEnough);
  limit_inodes(0, DiskRoom::kExhausted);  // Between two looks.
  limit_inodes(10'000, DiskRoom::kEnough);
  EXPECT_TRUE(AllPutsWork());
}

TEST_F(FullDisk, OfTheOnlyNode) {
  StartCluster(1, 1);
  Fill(1, kFullMiB, DiskRoom::kFull);
  for (int i = 0; i < 16; ++i) ExpectPut(i, Code::kDiskFull);
  ExpectReads();
  for (int i = 0; i < 16; ++i) EXPECT_TRUE(client_->Delete(KeyOf(i)).ok());
  EXPECT_EQ(client_->Get(KeyOf(0)).status().code(), Code::kNotFound);
  const auto weigh = [&](std::uint32_t weight) {
    const auto change =
        NodeChange{.kind = NodeChange::Kind::kSetWeight, .node = 1, .weight = weight};
    return client_->ChangeNode(change).status().code();
  };
  EXPECT_EQ(weigh(2), Code::kOk) << "operators may still make room";

  Fill(1, kExhaustedMiB, DiskRoom::kExhausted);
  for (int i = 16; i < 32; ++i) ExpectPut(i, Code::kDiskFull);
  EXPECT_EQ(client_->Delete(KeyOf(16)).status().code(), Code::kDiskFull);
  EXPECT_EQ(weigh(3), Code::kDiskFull);
  ExpectReads();

  EXPECT_TRUE(cluster_->Runs(1)) << cluster_->Output(1);
  Empty(1);
  EXPECT_TRUE(Eventually(seconds(20), [&] { return AllPutsWork(); }));
}

// An assertion of RocksDB ended the node: at a stop, and at each start until there was room.
TEST_F(FullDisk, ToTheLastByteAStopAndAStartEndInOrder) {
  StartCluster(1, 1);
  FillUp(cluster_->data_dir(1));
  ExpectReads();
  EXPECT_EQ(cluster_->Stop(1), 0) << cluster_->Output(1);
  FillUp(cluster_->data_dir(1));
  cluster_->Start(1);
  EXPECT_EQ(cluster_->AwaitEnd(1, seconds(20)), 1);
  EXPECT_NE(cluster_->Output(1).find("make room there, then start the node again"),
            std::string::npos)
      << cluster_->Output(1);
  Empty(1);
  cluster_->Start(1);
  EXPECT_TRUE(Eventually(seconds(30), [&] { return AllPutsWork(); }));
}

// The data lie on a disk of their own, which others fill between two looks of the node.
TEST_F(FullDisk, AFlushThatFindsNoRoomWaitsForIt) {
  StartCluster(1, 1);
  ASSERT_EQ(cluster_->Stop(1), 0);
  const ScratchDir elsewhere;
  const auto data = cluster_->data_dir(1);
  const auto log = elsewhere.path() / "log";
  std::filesystem::copy(data / "log", log, std::filesystem::copy_options::recursive);
  std::filesystem::permissions(log, std::filesystem::perms::owner_all);
  ASSERT_EQ(::mount(log.c_str(), (data / "log").c_str(), nullptr, MS_BIND, nullptr), 0)
      << std::strerror(errno);
  mounted_.insert(mounted_.begin(), data / "log");
  cluster_->AddFlags({"--disk_reserve_mb=1"});
  cluster_->Start(1);
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_->Serves(*client_); }));
  const std::string value(100 << 10, 'v');
  std::atomic<int> left{0};
  const auto put_at_once = [&](Timeout timeout) {
    left = 400;
    for (int i = 0; i < 400; ++i) {
      client_->AsyncPut("large-" + std::to_string(i), value, {.timeout = timeout},
                        [&](const Result<Version>& /*put*/) { --left; });
    }
    EXPECT_TRUE(Eventually(seconds(20), [&] { return left == 0; }));
  };
  // Nearly as much as the memtables hold, and then far more, before the node looks at its disk. Now
  // and then it looks sooner, and refuses the puts.
  const auto waits = [&] {
    return cluster_->Output(1).find("waits for room") != std::string::npos;
  };
  for (int tries = 0; tries < 5 && !waits(); ++tries) {
    std::filesystem::remove(data / "ballast");
    ASSERT_TRUE(Eventually(seconds(30), [&] { return client_->Put("large-0", value).ok(); }));
    for (int i = 0; i < 50; ++i) {
      ASSERT_TRUE(client_->Put("large-" + std::to_string(i), value).ok());
    }
    FillUp(data);
    put_at_once(seconds(2));
  }
  EXPECT_TRUE(cluster_->Runs(1)) << cluster_->Output(1);
  EXPECT_TRUE(waits()) << cluster_->Output(1);
  ExpectReads();
  std::filesystem::remove(data / "ballast");
  EXPECT_TRUE(Eventually(seconds(30), [&] { return AllPutsWork(); })) << cluster_->Output(1);
  // While one waits, the node can be stopped: what is in memory is in the log.
  FillUp(data);
  put_at_once(milliseconds(500));
  EXPECT_EQ(cluster_->Stop(1), 0) << cluster_->Output(1);
  std::filesystem::remove(data / "ballast");
  cluster_->Start(1);
  EXPECT_TRUE(Eventually(seconds(30), [&] { return AllPutsWork(); })) << cluster_->Output(1);
}

TEST_F(FullDisk, OfAMajorityStopsThePutsOfAll) {
  StartCluster(3, 2);
  Fill(1, kFullMiB, DiskRoom::kFull);
  Fill(2, kFullMiB, DiskRoom::kFull);
  // Shards that node 3 leads hear of it with the next heartbeats.
  EXPECT_TRUE(Eventually(seconds(20), [&] {
    for (int i = 0; i < 32; ++i) {
      if (client_->Put(KeyOf(i), "after").status().code() != Code::kDiskFull) return false;
    }
    return true;
  }));
  for (int i = 0; i < 32; ++i) ExpectPut(i, Code::kDiskFull);
  ExpectReads();
  for (int i = 0; i < 32; ++i) EXPECT_TRUE(client_->Delete(KeyOf(i)).ok());
  for (std::uint32_t node = 1; node <= 3; ++node) EXPECT_TRUE(cluster_->Runs(node));
  Empty(1);
  Empty(2);
  EXPECT_TRUE(Eventually(seconds(20), [&] { return AllPutsWork(); }));
}

// Seen once: two of three disks were full to the last byte, and an operator who asked why was told
// that the meta group does not answer.
TEST_F(FullDisk, OfAMajorityToTheLastByteTheMetaGroupAnswers) {
  StartCluster(3, 2);
  FillUp(cluster_->data_dir(1));
  FillUp(cluster_->data_dir(2));
  // A node looks twice a second: what it takes before that, its log may have no room for, and then
  // it stops.
  for (const std::uint32_t node : {1U, 2U}) {
    EXPECT_TRUE(Eventually(seconds(5), [&] {
      const auto status = client_->NodeStatus(node);
      return status.ok() && status->disk_room == DiskRoom::kExhausted;
    }));
  }
  // [node.map-without-room]: also while the nodes learn of each other's disks.
  EXPECT_TRUE(Eventually(seconds(20), [&] {
    const auto state = client_->ClusterState({.timeout = seconds(5)});
    EXPECT_TRUE(state.ok()) << state.status().ToString();
    return state.ok() &&
           std::ranges::count(state->nodes, DiskRoom::kExhausted, &NodeSummaryView::disk_room) == 2;
  }));
  const std::string value(100 << 10, 'v');
  std::atomic<int> left{400};
  for (int i = 0; i < 400; ++i) {
    client_->AsyncPut("large-" + std::to_string(i), value, {.timeout = seconds(2)},
                      [&](const Result<Version>& /*put*/) { --left; });
  }
  EXPECT_TRUE(Eventually(seconds(20), [&] { return left == 0; }));
  for (int i = 0; i < 5; ++i) {
    const auto state = client_->ClusterState({.timeout = seconds(5)});
    EXPECT_TRUE(state.ok()) << state.status().ToString();
  }
  ExpectReads();
  for (std::uint32_t node = 1; node <= 3; ++node) {
    EXPECT_TRUE(cluster_->Runs(node)) << cluster_->Output(node);
  }
  for (const std::uint32_t node : {1U, 2U}) Empty(node);
  EXPECT_TRUE(Eventually(seconds(30), [&] { return AllPutsWork(); }));
}

// The run: the log's free bytes stood for the node's, and no shard ever moved there.
TEST_F(FullDisk, ASmallDiskForTheLogKeepsNoShardAway) {
  StartCluster(3, 0);
  ASSERT_TRUE(client_->Rebalance(RebalanceAction::kPause).ok());
  cluster_->StartJoining(4);
  ASSERT_TRUE(Eventually(seconds(30), [&] {
    return client_->Map().ok() && client_->NodeStatus(4).ok();
  })) << cluster_->Output(4);
  ASSERT_EQ(cluster_->Stop(4), 0);
  const auto log = cluster_->data_dir(4) / "log";
  const auto before = cluster_->data_dir(4).parent_path() / "log-before";
  std::filesystem::rename(log, before);
  MountSmallDisk(log);
  std::filesystem::copy(before, log, std::filesystem::copy_options::recursive);
  cluster_->Start(4);
  ASSERT_TRUE(client_->Rebalance(RebalanceAction::kResume).ok());
  EXPECT_TRUE(Eventually(seconds(60), [&] {
    const auto status = client_->NodeStatus(4);
    return status.ok() && !status->replicas.empty();
  })) << cluster_->Output(4);
}

// The others go on, with far more than its disk could take, and it catches up later.
TEST_F(FullDisk, OfAFollowerHarmsNobody) {
  StartCluster(3, 1);
  Fill(1, kExhaustedMiB, DiskRoom::kExhausted);
  const std::string value(256 << 10, 'v');
  int put_by_others = 0;
  ASSERT_TRUE(Eventually(seconds(100), [&] {
    for (int i = 0; i < 32 && put_by_others < 100; ++i) {
      const auto put = client_->Put(KeyOf(i), value);
      if (put.ok()) {
        ++put_by_others;
      } else {
        // Of shards that node 1 leads.
        EXPECT_EQ(put.status().code(), Code::kDiskFull) << put.status().ToString();
      }
    }
    return put_by_others == 100;
  })) << put_by_others;
  EXPECT_TRUE(cluster_->Runs(1)) << cluster_->Output(1);
  ExpectReads();
  Empty(1);
  EXPECT_TRUE(Eventually(seconds(60), [&] { return cluster_->CaughtUp(*client_); }));
  EXPECT_TRUE(AllPutsWork());
}

}  // namespace
}  // namespace ringfort::integration
