#include "tools/chaos/script_nodes.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "tests/unit/chaos/with_folder.h"
#include "tools/chaos/process.h"

namespace ringfort::chaos {
namespace {

using ScriptNodesTest = WithFolder;

TEST_F(ScriptNodesTest, ACrashIsToldThoughTheScriptStartsAllNodes) {
  std::filesystem::copy_file("/bin/sleep", dir_ / "ringfortd");
  const std::vector<std::string> words = {(dir_ / "ringfortd").string(), "60"};
  Process one(words, "/dev/null");
  Process two(words, "/dev/null");
  const Process two_again(words, "/dev/null");
  std::ofstream(dir_ / "config.textproto") << R"(address: "a:1" address: "a:2")";
  std::ofstream(dir_ / "node-1.pid") << one.pid();
  std::ofstream(dir_ / "node-2.pid") << two.pid();
  std::ofstream(dir_ / "up") << "#!/bin/sh\necho " << two_again.pid() << " >"
                             << dir_ / "node-2.pid";
  std::filesystem::permissions(dir_ / "up", std::filesystem::perms::owner_all);
  const auto open = [this] { return ScriptNodes::Open(dir_ / "up", dir_, "/dev/null"); };
  while (!open().ok()) ASSERT_FALSE(one.Wait(std::chrono::milliseconds(10)));  // They start.
  const auto nodes = open();

  (*nodes)->Kill(1);
  two.Kill();
  (*nodes)->Start(1);
  EXPECT_TRUE((*nodes)->EndedByItself(2).has_value());
}

}  // namespace
}  // namespace ringfort::chaos
