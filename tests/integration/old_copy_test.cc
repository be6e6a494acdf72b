// Directories that are put back from copies, and clusters of which one copy is left, on real
// processes [identity.old-copy], [identity.absent-store].
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "ringfort/disk.pb.h"
#include "tests/integration/local_cluster.h"
#include "tests/unit/ctl/run_ctl.h"
#include "wal/identity_file.h"
#include "wal/synced_note.h"

namespace ringfort::integration {
namespace {

namespace fs = std::filesystem;
using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;
using testing::Not;

constexpr int kEntries = 40;

std::string KeyOf(int i) {
  return "key-" + std::to_string(i);
}

class OldCopies : public testing::Test {
 protected:
  void StartAndFill() {
    cluster_.StartAll();
    Client client = cluster_.Connect();
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.CaughtUp(client); }));
    Write("x");
  }
  void Write(const std::string& value) {
    Client client = cluster_.Connect();
    for (int i = 0; i < kEntries; ++i) {
      ASSERT_TRUE(client.Put(KeyOf(i), value, {.timeout = seconds(20)}).ok());
    }
  }
  void ExpectEverywhere(const std::string& value) {
    Client client = cluster_.Connect();
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.Serves(client); }));
    for (int i = 0; i < kEntries; ++i) {
      const auto read = client.Get(KeyOf(i), {.timeout = seconds(10)});
      ASSERT_TRUE(read.ok()) << read.status().ToString();
      EXPECT_EQ(read->value, value);
    }
  }
  /// One of the two starts of node 1 is from a copy of before the other.
  void PutBackNode1(int starts) {
    ASSERT_TRUE(cluster_.Stop(1).has_value());
    fs::copy(cluster_.data_dir(1), copy_, fs::copy_options::recursive);
    for (int i = 0; i < starts; ++i) {
      if (i > 0) {
        ASSERT_TRUE(cluster_.Stop(1).has_value());
      }
      cluster_.Start(1);
      Client client = cluster_.Connect();
      ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.CaughtUp(client); }));
    }
    ASSERT_TRUE(Eventually(seconds(20), [&] { return Remembers(3); }));
    cluster_.Kill(3);
    Write("y");  // On nodes 1 and 2.
    cluster_.Kill(1);
    fs::remove_all(cluster_.data_dir(1));
    fs::rename(copy_, cluster_.data_dir(1));
    cluster_.Kill(2);
  }
  /// Of a relaxed node that was killed: its log was written in another boot of the machine.
  void Reboot(std::uint32_t node) const {
    const auto log = wal::Directory::Open((cluster_.data_dir(node) / "log").string()).value();
    auto file = wal::SyncedNote::Open(*log, /*writable=*/true, wal::Disk::Real()).value();
    wal::Note note = file.note();
    ASSERT_EQ(note.relaxed_in_boot, wal::Disk::Real().BootId());
    ++note.relaxed_in_boot;
    ASSERT_TRUE(file.Write(note, /*sync=*/false).ok());
  }
  proto::Identity IdentityOf(std::uint32_t node) const {
    const auto stored = wal::LoadBlob((cluster_.data_dir(node) / "identity").string());
    proto::Identity identity;
    EXPECT_TRUE(stored.ok() && *stored && identity.ParseFromString(**stored));
    return identity;
  }
  /// Whether the peer has stored that it has heard of node 1's newest start.
  bool Remembers(std::uint32_t peer) const {
    const proto::Identity own = IdentityOf(1);
    const std::uint64_t newest = own.lineage().lives().rbegin()->nonce();
    const proto::Identity identity = IdentityOf(peer);
    return std::ranges::any_of(identity.seen(), [newest](const proto::SeenLife& seen) {
      return seen.node() == 1 && seen.life().nonce() == newest;
    });
  }
  bool SaysOldCopy() {
    Client client = cluster_.Connect(milliseconds(500));
    const auto status = client.NodeStatus(1);
    return status.ok() && status->waiting_for.contains("old copy");
  }

  LocalCluster cluster_{3, 4};
  ScratchDir scratch_;
  const fs::path copy_ = scratch_.path() / "copy";
};

// [log.relaxed], the run: only node 1 loses power. With node 3, which lacks what 1 and 2
// acknowledged, it would be a majority.
TEST_F(OldCopies, OfARelaxedLogAfterALossOfPowerElectNobody) {
  cluster_.AddFlags({"--durability=relaxed"});
  StartAndFill();
  ASSERT_TRUE(cluster_.Stop(3).has_value());
  Write("x");  // The two others have voted by now.
  const fs::path log = cluster_.data_dir(1) / "log";
  fs::copy(log, copy_, fs::copy_options::recursive);
  Write("y");
  cluster_.Kill(1);
  fs::remove_all(log);
  fs::rename(copy_, log);
  Reboot(1);
  ASSERT_TRUE(cluster_.Stop(2).has_value());

  cluster_.Start(1);
  cluster_.Start(3);
  EXPECT_TRUE(cluster_.Says(1, "its machine went down"));
  const auto read = cluster_.Connect().Get(KeyOf(0), {.timeout = seconds(5)});
  EXPECT_FALSE(read.ok()) << read->value;
  cluster_.Start(2);
  ExpectEverywhere("y");

  for (const std::uint32_t node : {1U, 2U, 3U}) cluster_.Kill(node);
  for (const std::uint32_t node : {1U, 2U, 3U}) Reboot(node);
  cluster_.StartAll();  // None is trusted, but all are there.
  ExpectEverywhere("y");
}

TEST_F(OldCopies, AreNotLeftByAKillOfARelaxedNode) {
  cluster_.AddFlags({"--durability=relaxed"});
  StartAndFill();
  for (const std::uint32_t node : {1U, 2U, 3U}) cluster_.Kill(node);
  cluster_.Start(1);
  cluster_.Start(2);
  ExpectEverywhere("x");
}

/// The run: node 1 is put back, and with node 3, which lacks what 1 and 2 acknowledged, it would be
/// a majority.
class PutBack : public OldCopies, public testing::WithParamInterface<int> {};

TEST_P(PutBack, LosesNothingAndSaysSo) {
  StartAndFill();
  PutBackNode1(GetParam());
  cluster_.Start(3);  // It remembers the later start from its directory alone.
  cluster_.Start(1);
  ASSERT_TRUE(Eventually(seconds(20), [&] { return SaysOldCopy(); })) << cluster_.Output(1);
  EXPECT_THAT(cluster_.Output(1), Not(HasSubstr("delete")));
  {
    Client client = cluster_.Connect(milliseconds(500));
    EXPECT_FALSE(client.Put("other", "z", {.timeout = seconds(1)}).ok());
  }
  // It does not come to pass by starting again and again, nor while the peer that knows is down.
  cluster_.Kill(1);
  cluster_.Start(1);
  ASSERT_TRUE(Eventually(seconds(20), [&] { return SaysOldCopy(); })) << cluster_.Output(1);
  cluster_.Start(2);
  ExpectEverywhere("y");
  const ctl::Outcome doctor = ctl::Ctl({"--seeds=" + cluster_.address(2), "doctor"});
  EXPECT_NE(doctor.code, 0);
  EXPECT_THAT(doctor.out, HasSubstr("node 1 runs from an old copy of its data directory"));
  // Its operator gives it up.
  ASSERT_TRUE(cluster_.Stop(1).has_value());
  cluster_.Start(1, {"--start_empty"});
  // Caught up is not enough: no change of members may be under way when the next node fails.
  const auto is_well = [&] {
    return ctl::Ctl({"--seeds=" + cluster_.address(2), "doctor"}).code == 0;
  };
  Client client = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.CaughtUp(client) && is_well(); }))
      << cluster_.Output(1);
  cluster_.Kill(3);
  ExpectEverywhere("y");
}

INSTANTIATE_TEST_SUITE_P(Starts, PutBack, testing::Values(1, 2));

// Two of three disks are lost for good.
TEST_F(OldCopies, TheCopyThatIsLeftIsExported) {
  StartAndFill();
  {
    Client client = cluster_.Connect();
    // In its log is not enough: without a primary it never learns that the newest is committed.
    const auto has_applied_all = [&] {
      const Result<NodeStatusView> status = client.NodeStatus(3);
      return status.ok() && std::ranges::all_of(status->replicas, [](const ReplicaView& replica) {
               return replica.applied == replica.last;
             });
    };
    ASSERT_TRUE(Eventually(seconds(60), [&] {
      if (!cluster_.CaughtUp(client)) return false;
      // First: an election after the look would leave an entry that is never committed.
      for (const std::uint32_t node : {1U, 2U}) cluster_.Pause(node);
      if (has_applied_all()) return true;
      for (const std::uint32_t node : {1U, 2U}) cluster_.Resume(node);
      return false;
    }));
  }
  for (const std::uint32_t node : {1U, 2U}) {
    cluster_.Kill(node);
    fs::remove_all(cluster_.data_dir(node));
  }
  const std::string seeds = "--seeds=" + cluster_.address(3);
  const ctl::Outcome strict = ctl::Ctl({seeds, "--timeout=1s", "export"});
  EXPECT_NE(strict.code, 0);
  const fs::path file = cluster_.data_dir(3).parent_path() / "export.tsv";
  const ctl::Outcome any =
      ctl::Ctl({seeds, "--timeout=2s", "export", file.string(), "--consistency=any-replica"});
  EXPECT_EQ(any.code, 0) << any.err;
  EXPECT_THAT(any.err,
              HasSubstr("read from node 3, as its copy is, perhaps old: shards 0, 1, 2, 3"));
  std::ifstream in(file);
  const std::string entries((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
  for (int i = 0; i < kEntries; ++i) EXPECT_THAT(entries, HasSubstr(KeyOf(i) + "\tx"));

  // After a crash the data are only in its log: an empty file must not take the last one's place.
  cluster_.Kill(3);
  cluster_.Start(3);
  ctl::Outcome restarted;
  ASSERT_TRUE(Eventually(seconds(60), [&] {
    restarted =
        ctl::Ctl({seeds, "--timeout=2s", "export", file.string(), "--consistency=any-replica"});
    return restarted.err.contains("read from node 3");
  })) << restarted.err;
  EXPECT_NE(restarted.code, 0);
  EXPECT_THAT(restarted.err, HasSubstr("more entries in its log"));
  EXPECT_EQ(fs::file_size(file), entries.size());
}

// The logs' disks are late on all nodes, and their operator gives all up; then the disks are back.
TEST_F(OldCopies, WhatWasGivenUpOnAllNodesIsBroughtBack) {
  StartAndFill();
  for (const std::uint32_t node : {1U, 2U, 3U}) cluster_.Kill(node);
  for (const std::uint32_t node : {1U, 2U, 3U}) {
    const fs::path dir = cluster_.data_dir(node);
    fs::rename(dir / "log", dir / "unmounted");
    cluster_.Start(node, {"--start_empty"});
  }
  {
    Client client = cluster_.Connect(milliseconds(500));
    EXPECT_TRUE(Eventually(seconds(20), [&] {
      const auto status = client.NodeStatus(3);
      return status.ok() && status->waiting_for.empty();
    }));
  }
  const ctl::Outcome doctor =
      ctl::Ctl({"--seeds=" + cluster_.address(3), "--timeout=1s", "doctor"});
  EXPECT_THAT(doctor.out, HasSubstr("--bring_back=2"));
  for (const std::uint32_t node : {1U, 2U, 3U}) {
    cluster_.Kill(node);
    const fs::path dir = cluster_.data_dir(node);
    fs::remove_all(dir / "log");
    fs::rename(dir / "unmounted", dir / "log");
    Process bring({ServerBinary(), "--data_dir=" + dir.string(), "--bring_back=2"},
                  (scratch_.path() / "bring.log").string());
    EXPECT_EQ(bring.Wait(seconds(60)), 0) << bring.Output();
  }
  cluster_.StartAll();
  ExpectEverywhere("x");
}

}  // namespace
}  // namespace ringfort::integration
