// Nodes that are known by names, on a machine whose name server never answers, and whose hosts file
// changes.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

#include "base/check.h"
#include "tests/integration/local_cluster.h"
#include "tools/chaos/separate_machines.h"

namespace ringfort::integration {
namespace {

using chaos::SeparateMachines;

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;

class NamesTest : public testing::Test {
 protected:
  void SetUp() override {
    const std::string why = SeparateMachines::Enter();
    if (!why.empty()) GTEST_SKIP() << why;
    RF_CHECK(std::system("ip link set lo up") == 0);
    // A thread may have mounts of its own once it shares nothing of the file system.
    if (::unshare(CLONE_FS | CLONE_NEWNS) != 0 ||
        ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
      GTEST_SKIP() << "this process may not mount files";
    }
    WriteHosts({1, 2, 3});
    std::ofstream(Resolv()) << "nameserver 127.0.0.1\n";
    RF_CHECK(::mount(Hosts().c_str(), "/etc/hosts", nullptr, MS_BIND, nullptr) == 0);
    RF_CHECK(::mount(Resolv().c_str(), "/etc/resolv.conf", nullptr, MS_BIND, nullptr) == 0);
    // Whatever is asked, it says nothing.
    name_server_ = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    sockaddr_in own{};
    own.sin_family = AF_INET;
    own.sin_port = htons(53);
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    RF_CHECK(::bind(name_server_, reinterpret_cast<sockaddr*>(&own), sizeof own) == 0);
    cluster_.Move({"rf1:7101", "rf2:7101", "rf3:7101"});
  }
  ~NamesTest() override {
    if (name_server_ < 0) return;
    ::close(name_server_);
    ::umount("/etc/hosts");
    ::umount("/etc/resolv.conf");
  }

  /// rfN is at the place of that number; 0: the file does not have it. Written in place: it is
  /// mounted.
  void WriteHosts(const std::vector<int>& places) {
    std::ofstream hosts(Hosts());
    hosts << "127.0.0.1 localhost\n";
    for (std::size_t i = 0; i < places.size(); ++i) {
      if (places[i] != 0) hosts << "127.0.0.1" << places[i] << " rf" << i + 1 << "\n";
    }
  }
  std::string Hosts() { return (scratch_.path() / "hosts").string(); }
  std::string Resolv() { return (scratch_.path() / "resolv.conf").string(); }

  /// How long it takes, and whether it succeeds, to connect, read "k" and end the client.
  struct Taken {
    Status status;
    milliseconds time;
  };
  static Taken Read(std::vector<std::string> seeds, milliseconds timeout) {
    const auto begin = std::chrono::steady_clock::now();
    Status status;
    {
      auto client = Client::Connect({.seeds = std::move(seeds), .timeout = timeout});
      status = client.ok() ? client->Get("k").status() : client.status();
    }
    return {status,
            std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - begin)};
  }

  ScratchDir scratch_;
  int name_server_ = -1;
  LocalCluster cluster_{3, 8};
};

TEST_F(NamesTest, ANameWithoutAnAnswerHoldsUpNobody) {
  cluster_.StartAll();
  {
    Client client = cluster_.Connect();
    ASSERT_TRUE(client.Put("k", "v", {.timeout = seconds(20)}).ok());
  }
  Taken taken = Read({"old.example:7101", "rf1:7101", "rf2:7101"}, seconds(5));
  EXPECT_TRUE(taken.status.ok()) << taken.status.ToString();
  EXPECT_LT(taken.time, milliseconds(1500));
  taken = Read({"old.example:7101"}, seconds(1));
  EXPECT_EQ(taken.status.code(), Code::kUnavailable);
  EXPECT_LT(taken.time, milliseconds(2000));
  EXPECT_THAT(Read({"old.example:7101"}, seconds(2)).status.message(),
              HasSubstr("no name server has told in time where old.example:7101 is"));

  // Node 3's name has left the hosts file with it; the others start anew.
  for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Kill(node);
  WriteHosts({1, 2, 0});
  cluster_.Start(1);
  cluster_.Start(2);
  EXPECT_TRUE(Eventually(seconds(6), [&] {
    taken = Read({"rf1:7101", "rf2:7101"}, seconds(5));
    return taken.status.ok();
  })) << taken.status.ToString();
}

// It counted as up, and its copies as equal to the others.
TEST_F(NamesTest, ADeadNodeWhoseNameLeadsToAnotherIsDown) {
  cluster_.StartAll();
  Client client = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(client); }));
  cluster_.Kill(3);
  WriteHosts({1, 2, 2});
  ASSERT_FALSE(client.NodeStatus(3, {.timeout = seconds(2)}).ok());
  Client fresh = cluster_.Connect();
  const auto status = fresh.NodeStatus(3, {.timeout = seconds(2)});
  ASSERT_FALSE(status.ok()) << "node " << status->node << " answered";
  EXPECT_THAT(status.status().message(), HasSubstr("dialed node 3 and reached node 2"));
  // Where it is back, it is found, though a moment ago the name led elsewhere.
  WriteHosts({1, 2, 3});
  cluster_.Start(3);
  EXPECT_TRUE(Eventually(seconds(20), [&] { return cluster_.CaughtUp(client); }));
}

// A name with two addresses is dialed at either.
TEST_F(NamesTest, ANodeListensOnAllThatItsNameHas) {
  std::ofstream(Hosts(), std::ios::app) << "127.0.0.21 rf1\n";
  cluster_.StartAll();
  for (const char* seed : {"127.0.0.11:7101", "127.0.0.21:7101"}) {
    ASSERT_TRUE(Eventually(seconds(20), [&] {
      return Client::Connect({.seeds = {seed}, .timeout = seconds(2)}).ok();
    })) << seed;
  }
}

}  // namespace
}  // namespace ringfort::integration
