#include "tools/chaos/script_nodes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "tests/unit/chaos/with_folder.h"
#include "tools/chaos/aftermath.h"
#include "tools/chaos/process.h"

namespace ringfort::chaos {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;

class ScriptNodesTest : public WithFolder {
 protected:
  void SetUp() override {
    WithFolder::SetUp();
    std::filesystem::copy_file("/bin/sh", dir_ / "ringfortd");
    std::ofstream(dir_ / "config.textproto") << R"(address: "a:1" address: "a:2")";
  }

  /// A process that looks like a node with that data directory.
  Process& Pretend(const std::string& name) {
    std::filesystem::create_directories(dir_ / name);
    Process& process = processes_.emplace_back(
        std::vector<std::string>{(dir_ / "ringfortd").string(), "-c", "echo runs; kill -STOP $$",
                                 "--data_dir=" + (dir_ / name).string()},
        (dir_ / ("output-" + std::to_string(processes_.size()))).string());
    while (process.Output().empty() && !process.Wait(milliseconds(1))) continue;
    return process;
  }
  void WriteScript(const std::string& name, const std::string& lines) {
    std::ofstream(dir_ / name) << "#!/bin/sh\n" << lines;
    std::filesystem::permissions(dir_ / name, std::filesystem::perms::owner_all);
  }
  /// With these as nodes 1 and 2.
  Result<std::unique_ptr<ScriptNodes>> Open(const Process& one, const Process& two) {
    std::ofstream(dir_ / "node-1.pid") << one.pid();
    std::ofstream(dir_ / "node-2.pid") << two.pid();
    return ScriptNodes::Open(dir_ / "up", dir_, "/dev/null");
  }

  std::list<Process> processes_;
};

TEST_F(ScriptNodesTest, ACrashIsToldThoughTheScriptStartsAllNodes) {
  Process& two = Pretend("node-2");
  WriteScript("up", "echo " + std::to_string(Pretend("node-2").pid()) + " >" +
                        (dir_ / "node-2.pid").string());
  const auto nodes = Open(Pretend("node-1"), two);
  ASSERT_TRUE(nodes.ok());

  (*nodes)->Kill(1);
  two.Kill();
  (*nodes)->Start(1);
  EXPECT_TRUE((*nodes)->EndedByItself(2).has_value());
}

// The run: the file with the id is from before a reboot, and another cluster's node has that id.
TEST_F(ScriptNodesTest, ANodeOfAnotherClusterIsNotTakenForOurs) {
  WriteScript("up", "");
  std::filesystem::create_directories(dir_ / "node-2");
  const auto nodes = Open(Pretend("node-1"), Pretend("other/node-2"));
  EXPECT_THAT(nodes.status().message(), HasSubstr("node 2 does not run"));
}

// The run: a copy differs in a key that is written again before the next look.
TEST_F(ScriptNodesTest, CopiesThatDifferedOnceAreAViolation) {
  WriteScript("up", "");
  WriteScript("ringfortctl", R"([ -e "$0.ran" ] && exit 0; touch "$0.ran"
      echo "shard 3: node 2 holds other data than nodes 1 and 3 at index 7"; echo "1 of 8"; exit 1)");
  const auto nodes = Open(Pretend("node-1"), Pretend("node-2"));
  ASSERT_TRUE(nodes.ok());
  EXPECT_THAT(AwaitEqualCopies(dir_, **nodes, dir_, /*may_be_damaged=*/true).message(),
              HasSubstr("shard 3: node 2 holds"));
}

// The run: a node writes a bad table all by itself, and the repair hides it.
TEST_F(ScriptNodesTest, DamageThatNoFaultHasDoneIsAViolation) {
  WriteScript("up", "");
  WriteScript("ringfortctl", R"(rm "$0.ran" && exit 0; touch "$0.ran"
      echo "shard 3: the copy on node 2 is damaged: a bad block"; exit 1)");
  const auto nodes = Open(Pretend("node-1"), Pretend("node-2"));
  ASSERT_TRUE(nodes.ok());
  EXPECT_TRUE(AwaitEqualCopies(dir_, **nodes, dir_, /*may_be_damaged=*/true).ok());
  EXPECT_THAT(AwaitEqualCopies(dir_, **nodes, dir_, /*may_be_damaged=*/false).message(),
              HasSubstr("no fault damages files"));
}

// The run: Ctrl-C came while a node was started, and the start was taken for one that failed.
TEST(Process, ASignalDoesNotEndTheWaitForIt) {
  const auto before = std::signal(SIGUSR1, [](int /*signal*/) {});
  Process child({"/bin/sh", "-c", "sleep 0.1; kill -USR1 $PPID; sleep 0.1; exit 3"}, "/dev/null");
  EXPECT_EQ(child.Wait(std::chrono::seconds(60)), 3);
  static_cast<void>(std::signal(SIGUSR1, before));
}

}  // namespace
}  // namespace ringfort::chaos
