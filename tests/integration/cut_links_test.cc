// A link that was cut is back as soon as the way is free, not when TCP next tries.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "ringfort/client.h"
#include "tests/integration/local_cluster.h"
#include "tools/chaos/separate_machines.h"

namespace ringfort::integration {
namespace {

using chaos::SeparateMachines;

using std::chrono::milliseconds;
using std::chrono::seconds;
using Clock = std::chrono::steady_clock;

constexpr std::uint32_t kNodes = 3;
constexpr milliseconds kBackWithin{500};

std::string AddressOf(std::uint32_t node) {
  return SeparateMachines::AddressOf(node) + ":7101";
}

/// Three nodes on three machines, and clients on the switch that write a little all the time.
class CutLinks : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    // The links' time is measured, not that of what else the machine does. Best effort.
    static_cast<void>(::setpriority(PRIO_PROCESS, 0, -15));
  }

  void SetUp() override {
    if (const std::string cannot = SeparateMachines::Enter(); !cannot.empty())
      GTEST_SKIP() << cannot;
    const std::string dir = dir_.path().string();
    machines_ = std::make_unique<SeparateMachines>(kNodes, dir);
    std::ofstream config(dir + "/cluster.textproto");
    config << "cluster_name: \"cut\"\nshards: " << shards_ << "\n";
    for (std::uint32_t node = 1; node <= kNodes; ++node) {
      config << "nodes { id: " << node << " address: \"" << AddressOf(node) << "\" zone: \"z"
             << node << "\" }\n";
    }
    config.close();
    for (std::uint32_t node = 1; node <= kNodes; ++node) {
      const std::string name = dir + "/node-" + std::to_string(node);
      std::vector<std::string> words = machines_->RunOn(node);
      words.insert(words.end(), {ServerBinary(), "--config=" + dir + "/cluster.textproto",
                                 "--insecure", "--node=" + std::to_string(node),
                                 "--data_dir=" + name, "--log_segment_mb=8", "--log_mb=64"});
      nodes_.push_back(std::make_unique<Process>(words, name + ".log"));
    }
    ASSERT_TRUE(Eventually(seconds(60), [&] {
      client_.emplace(Connect());
      return client_->ok();
    })) << client_->status().ToString();
    for (int i = 0; i < 8; ++i) writers_.emplace_back([this, i] { Write(i); });
    const Clock::time_point now = Clock::now();
    ASSERT_TRUE(Eventually(seconds(60), [&] { return Quietest(now).empty(); })) << Quietest(now);
  }

  void TearDown() override {
    stop_ = true;
    for (std::thread& writer : writers_) writer.join();
  }

  static Result<Client> Connect() {
    ClientOptions options;
    options.timeout = seconds(2);
    for (std::uint32_t node = 1; node <= kNodes; ++node) {
      options.seeds.push_back(AddressOf(node));
    }
    return Client::Connect(options);
  }

  void Write(int writer) {
    for (int i = 0; !stop_; ++i) {
      const std::string key = "key-" + std::to_string(writer) + "-" + std::to_string(i % 100);
      // Some fail while their shard has no primary that is reached.
      static_cast<void>((*client_)->Put(key, "value", {.timeout = milliseconds(200)}));
      // Something for each link to carry, and not a machine with no time left.
      std::this_thread::sleep_for(milliseconds(10));
    }
  }

  using Counters = std::map<std::string, std::uint64_t>;
  std::optional<Counters> CountersOf(std::uint32_t node) {
    auto status = (*client_)->NodeStatus(node, {.timeout = seconds(2)});
    if (!status.ok()) return std::nullopt;
    Counters counters;
    for (const CounterView& counter : status->counters) counters[counter.name] = counter.value;
    return counters;
  }

  /// Among the links over which something is certain to have come since then, which one lacks it:
  /// an acknowledged heartbeat, or messages on either lane. Empty: none.
  std::string Quietest(Clock::time_point since) {
    for (std::uint32_t node = 1; node <= kNodes; ++node) {
      const Clock::time_point asked_at = Clock::now();
      const std::optional<Counters> counters = CountersOf(node);
      if (!counters) return "node " + std::to_string(node) + " does not answer";
      for (std::uint32_t peer = 1; peer <= kNodes; ++peer) {
        if (peer == node) continue;
        for (const char* what : {"acknowledged", "liveness_heard", "bulk_heard"}) {
          const std::string name = "peer_" + std::to_string(peer) + "_" + what + "_ms_ago";
          const auto found = counters->find(name);
          // A millisecond was rounded off.
          if (found != counters->end() && asked_at - milliseconds(found->second + 1) > since) {
            continue;
          }
          return "node " + std::to_string(node) + ": " + name +
                 (found == counters->end() ? " is not there"
                                           : " is " + std::to_string(found->second));
        }
      }
    }
    return "";
  }

  /// How long after the heal the last link was back, but for how long it took to find out.
  milliseconds CutFor(milliseconds time, const std::vector<chaos::Way>& ways) {
    machines_->Set(ways, {.cut = true});
    std::this_thread::sleep_for(time);  // This is what is tested.
    const Clock::time_point healed_at = Clock::now();
    machines_->Heal();
    std::string last = "nothing";
    milliseconds slowest_look{0};
    const auto back = [&] {
      const Clock::time_point asked_at = Clock::now();
      const std::string quietest = Quietest(healed_at);
      slowest_look = std::max(slowest_look, SinceThen(asked_at));
      if (!quietest.empty()) last = quietest;
      return quietest.empty();
    };
    while (!back() && Clock::now() - healed_at < seconds(30)) {
      std::this_thread::sleep_for(milliseconds(2));  // Between two looks at the condition.
    }
    const milliseconds took = SinceThen(healed_at);
    std::cout << "  back after " << took.count() << " ms, the slowest look at the nodes took "
              << slowest_look.count() << " ms; the last: " << last << std::endl;
    // What a look takes on a busy machine is not the links' fault.
    return std::max(milliseconds(0), took - slowest_look);
  }

  /// On the switch, or on that machine.
  void Run(const std::string& command, std::uint32_t machine = 0) const {
    std::string there;
    if (machine != 0) {
      for (const std::string& word : machines_->RunOn(machine)) there += word + " ";
    }
    ASSERT_EQ(std::system((there + command).c_str()), 0) << command;
  }

  /// To many shards, one after the other.
  void PutAllWithin(seconds time, const std::string& value) {
    const Clock::time_point start = Clock::now();
    for (int i = 0; i < 48; ++i) {
      const milliseconds left = std::max(milliseconds(1), time - SinceThen(start));
      const auto put = (*client_)->Put("all-" + std::to_string(i), value, {.timeout = left});
      ASSERT_TRUE(put.ok()) << put.status().ToString();
    }
    std::cout << "  all stored after " << SinceThen(start).count() << " ms" << std::endl;
  }

  static milliseconds SinceThen(Clock::time_point then) {
    return std::chrono::duration_cast<milliseconds>(Clock::now() - then);
  }

  void CutEachWay(milliseconds time) {
    const struct {
      const char* name;
      std::vector<chaos::Way> ways;
    } kCuts[] = {{"both ways", {{1, 2}, {2, 1}, {1, 3}, {3, 1}}},
                 {"node 1 is not heard", {{1, 2}, {1, 3}}},
                 {"node 1 does not hear", {{2, 1}, {3, 1}}}};
    for (const auto& cut : kCuts) {
      std::cout << "cut for " << time.count() << " ms, " << cut.name << ":" << std::endl;
      EXPECT_LE(CutFor(time, cut.ways).count(), kBackWithin.count());
    }
  }

  std::uint32_t shards_ = 16;
  ScratchDir dir_;
  std::unique_ptr<SeparateMachines> machines_;
  std::vector<std::unique_ptr<Process>> nodes_;
  std::optional<Result<Client>> client_;
  std::vector<std::thread> writers_;
  std::atomic<bool> stop_{false};
};

TEST_F(CutLinks, AreBackWithin500MillisecondsOfTheHeal) {
  CutEachWay(seconds(1));
  CutEachWay(seconds(5));
}

// [liveness.cut-link]. The run: two thirds of the shards had two current copies, the meta group
// took node 2 for dead, and a polite stop of either end took its whole 30 s.
TEST_F(CutLinks, TheNodeThatHearsBothEndsLeads) {
  Client& client = **client_;
  ASSERT_TRUE(Eventually(seconds(30), [&] { return Settled(client); }));
  const auto third_leads_all = [&] {
    const auto state = client.ClusterState();
    const auto is_well = [](const NodeSummaryView& node) { return node.alive && node.ready; };
    return state.ok() && state->meta_primary == 3 && state->nodes[2].primaries == shards_ &&
           std::ranges::all_of(state->nodes, is_well);
  };
  machines_->Set({{1, 2}, {2, 1}}, {.cut = true});
  ASSERT_TRUE(Eventually(seconds(40), third_leads_all));
  nodes_[1]->Signal(SIGTERM);
  EXPECT_EQ(nodes_[1]->Wait(seconds(15)), 0) << nodes_[1]->Output();
  PutAllWithin(seconds(10), "value");
}

// The run: another continent. No SYN was waited for long enough, and no round of a read.
TEST_F(CutLinks, NodesThatAreFarApartLinkAndAnswerReads) {
  machines_->Set({{1, 2}, {2, 1}, {1, 3}, {3, 1}, {2, 3}, {3, 2}}, {.delay = milliseconds(150)});
  for (std::uint32_t node = 1; node <= kNodes; ++node) machines_->Reset(node, node % kNodes + 1);
  const Clock::time_point since = Clock::now() + milliseconds(500);
  ASSERT_TRUE(Eventually(seconds(30), [&] { return Quietest(since).empty(); })) << Quietest(since);
  const auto put = (*client_)->Put("far", "away", {.timeout = seconds(20)});
  ASSERT_TRUE(put.ok()) << put.status().ToString();
  const Result<Found> found = (*client_)->Get("far", {.timeout = seconds(20)});
  ASSERT_TRUE(found.ok()) << found.status().ToString();
  EXPECT_EQ(found->value, "away");
}

/// The list of those that a node leads does not fit into a packet.
class CutLinksOfManyShards : public CutLinks {
 protected:
  CutLinksOfManyShards() { shards_ = 1024; }
};

// The run: a tunnel drops full packets and tells nobody. Heartbeats passed, so the primaries
// stayed, and committed nothing any more.
TEST_F(CutLinksOfManyShards, LargeMessagesPassAWayWithAWrongMtu) {
  for (std::uint32_t node = 1; node <= kNodes; ++node) {
    Run("ip link set eth0 gso_max_segs 1", node);  // Or the switch would not see single packets.
    const std::string port = "port" + std::to_string(node);
    Run("nft 'add table netdev tunnel; add chain netdev tunnel " + port +
        " { type filter hook ingress device " + port + " priority 0; }; add rule netdev tunnel " +
        port + " ip daddr != " + SeparateMachines::AddressOf(254) + " ip length > 1280 drop'");
  }
  for (std::uint32_t node = 1; node <= kNodes; ++node) machines_->Reset(node, node % kNodes + 1);
  // Many at once: the links learn side by side.
  std::vector<std::jthread> first;
  for (int i = 0; i < 16; ++i) {
    first.emplace_back([this, i] {
      static_cast<void>((*client_)->Put("all-" + std::to_string(i), std::string(5000, 'x')));
    });
  }
  PutAllWithin(seconds(30), std::string(5000, 'x'));
  const auto dials = [this] { return CountersOf(1).value_or(Counters())["connections_accepted"]; };
  const auto rests = [&] {
    const std::uint64_t before = dials();
    std::this_thread::sleep_for(milliseconds(1500));  // Longer than a link lasts that is of no use.
    return before != 0 && dials() == before;
  };
  EXPECT_TRUE(Eventually(seconds(30), rests));
  EXPECT_TRUE(std::ranges::any_of(
      nodes_, [](const auto& node) { return node->Output().contains("check the MTU"); }));
}

// The run: the clients' NAT gateway is replaced. One that kept calling waited 15 s for TCP.
TEST_F(CutLinks, ABusyClientLeavesConnectionsThatLeadNowhere) {
  std::vector<std::jthread> callers;
  for (std::uint32_t node = 1; node <= kNodes; ++node) {
    for (int i = 0; i < 2; ++i) {
      callers.emplace_back([this, node, i](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
          static_cast<void>((*client_)->NodeStatus(node, {.timeout = milliseconds(300 + 70 * i)}));
          std::this_thread::sleep_for(milliseconds(5));
        }
      });
    }
  }
  const std::string address = SeparateMachines::AddressOf(253);
  Run("ip address add " + address + " dev switch");
  Run("ip route replace " + SeparateMachines::AddressOf(0) + "/24 dev switch src " + address);
  machines_->Set({{1, 254}, {2, 254}, {3, 254}}, {.cut = true});
  PutAllWithin(seconds(10), "value");
}

/// Takes five minutes: RINGFORT_LONG_CUTS=1 tests/integration_cut_links --gtest_filter='Long*'
class LongCutLinks : public CutLinks {
 protected:
  void SetUp() override {
    if (std::getenv("RINGFORT_LONG_CUTS") == nullptr) {
      GTEST_SKIP() << "set RINGFORT_LONG_CUTS=1 to cut for up to 20 s";
    }
    CutLinks::SetUp();
  }
};

TEST_F(LongCutLinks, AreBackWithin500MillisecondsOfTheHeal) {
  for (const int cut : {1, 2, 3, 5, 8, 12, 16, 20}) CutEachWay(seconds(cut));
}

}  // namespace
}  // namespace ringfort::integration
