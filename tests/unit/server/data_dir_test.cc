// Whose a data directory is [identity.incarnation], and that the directory of a node that was
// removed is nobody's.
#include "server/data_dir.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>

#include "base/check.h"

namespace ringfort::server {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

class DataDirTest : public testing::Test {
 protected:
  DataDirTest() {
    std::string name = (fs::temp_directory_path() / "ringfort-data-dir-XXXXXX").string();
    RF_CHECK(::mkdtemp(name.data()) != nullptr);
    scratch_ = name;
  }
  ~DataDirTest() override { fs::remove_all(scratch_); }

  Result<std::unique_ptr<DataDir>> Open() {
    return DataDir::Open((scratch_ / "node").string(), NodeId(4), "");
  }
  /// As the node stores a map that it has taken over.
  void StoreMapWhereRemoved(std::uint32_t gone) {
    auto dir = Open();
    ASSERT_TRUE(dir.ok()) << dir.status().ToString();
    proto::Identity identity = (*dir)->identity();
    identity.set_cluster_name("test");
    identity.mutable_map()->clear_nodes();
    for (const std::uint32_t id : {3U, 4U}) {
      proto::MapNode* node = identity.mutable_map()->add_nodes();
      node->set_id(id);
      node->set_state(id == gone ? proto::REMOVED : proto::ACTIVE);
    }
    ASSERT_TRUE((*dir)->Save(identity.SerializeAsString()).ok());
  }

  fs::path scratch_;
};

TEST_F(DataDirTest, OnlyItsOwnUserWorksOnAStoppedNode) {
  StoreMapWhereRemoved(3);
  const fs::path dir = scratch_ / "node";
  EXPECT_TRUE(DataDir::OpenStopped(dir).ok());
  if (::chown((dir / "identity").c_str(), 4711, 4711) != 0) GTEST_SKIP() << "this needs root";
  EXPECT_THAT(DataDir::OpenStopped(dir).status().message(), HasSubstr("runs as user 4711"));
}

// The run: a disk for the log is mounted before the first start, and the node says that its
// identity is gone.
TEST_F(DataDirTest, ANewOneMayHaveEmptyDisksForItsStores) {
  const fs::path dir = scratch_ / "node";
  for (const fs::path& each : {dir, dir / "log", dir / "log/lost+found", dir / "data"}) {
    fs::create_directory(each);
    fs::permissions(each, fs::perms::owner_all);
  }
  for (const fs::path& foreign : {dir / "log/syslog", dir / "data/CURRENT", dir / "lib"}) {
    fs::create_directory(foreign);
    EXPECT_EQ(Open().status().code(), Code::kCorruption) << foreign;
    fs::remove(foreign);
  }
  const auto opened = Open();
  ASSERT_TRUE(opened.ok()) << opened.status().ToString();
  EXPECT_FALSE((*opened)->has_stores());
}

// The run: it starts, nobody hears it, and the operator waits.
TEST_F(DataDirTest, OfANodeThatWasRemovedIsRefused) {
  StoreMapWhereRemoved(3);
  EXPECT_TRUE(Open().ok()) << "another was removed";
  StoreMapWhereRemoved(4);
  const auto dir = Open();
  ASSERT_FALSE(dir.ok());
  EXPECT_EQ(dir.status().code(), Code::kConditionFailed);
  EXPECT_THAT(dir.status().message(), HasSubstr("node 4 was removed from cluster \"test\""));
  EXPECT_THAT(dir.status().message(), HasSubstr("--join"));
  fs::remove_all(scratch_ / "node");
  EXPECT_TRUE(Open().ok()) << "an empty one is as good as any";
}

}  // namespace
}  // namespace ringfort::server
