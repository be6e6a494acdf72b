// An operator's way back: two of three nodes are gone for good, with the majority of every shard
// and of the meta group. Everything begins anew from the copies that are left, everything that
// those had is there, the cluster grows back by itself, and a node that comes back after all counts
// for nothing and keeps what it has.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/integration/local_cluster.h"
#include "tests/integration/stored_map.h"
#include "tools/ctl/program.h"

namespace ringfort::integration {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr std::uint32_t kShards = 4;

class Recovery : public testing::Test {
 protected:
  /// Of `ringfortd --recover_cluster_from_this_copy`: the exit code and what it printed.
  std::pair<int, std::string> RecoverMeta(std::uint32_t node, bool dry_run) {
    std::vector<std::string> words = {ServerBinary(), "--recover_cluster_from_this_copy",
                                      "--data_dir=" + cluster_.data_dir(node).string()};
    if (dry_run) words.emplace_back("--dry_run");
    const auto output = scratch_.path() / ("recover-" + std::to_string(++runs_));
    Process process(words, output.string());
    const auto code = process.Wait(seconds(60));
    return {code.value_or(-1), process.Output()};
  }
  struct Said {
    int code = -1;
    std::string out;
    std::string err;
  };
  Said Ctl(std::vector<std::string> words) {
    words.push_back("--seeds=" + cluster_.address(1));
    std::ostringstream out;
    std::ostringstream err;
    ctl::Terminal terminal{.out = out, .err = err};
    const int code = ctl::Main(words, terminal);
    return {code, out.str(), err.str()};
  }
  void PutAll(Client& client) {
    for (int i = 0; i < 200; ++i) {
      const std::string key = "key-" + std::to_string(i);
      auto put = client.Put(key, "value of " + key, {.timeout = seconds(20)});
      ASSERT_TRUE(put.ok()) << put.status().ToString();
      versions_[key] = *put;
    }
  }
  void ExpectAll(Client& client) {
    for (const auto& [key, version] : versions_) {
      auto read = client.Get(key, {.timeout = seconds(20)});
      ASSERT_TRUE(read.ok()) << key << ": " << read.status().ToString();
      EXPECT_EQ(read->value, "value of " + key);
      EXPECT_EQ(read->version, version);
    }
  }
  /// Every shard, the meta group too, has three copies that are whole, none of them on `without`.
  static bool IsWhole(Client& client, const std::vector<std::uint32_t>& without) {
    auto state = client.ClusterState({.timeout = seconds(2)});
    if (!state.ok() || !state->moves.empty()) return false;
    for (const ShardSummaryView& shard : state->shards) {
      if (shard.primary == 0 || shard.healthy_voters.size() != 3) return false;
      for (const std::uint32_t node : without) {
        if (std::ranges::contains(shard.voters, node)) return false;
      }
    }
    return true;
  }
  /// The shards may serve before the meta group has its first map, and a copy without one is of no
  /// use.
  static bool AllMetaCopiesHaveTheMap(Client& client) {
    if (!client.ClusterState({.timeout = seconds(2)}).ok()) return false;  // Its primary has.
    std::set<std::uint64_t> applied;
    for (const std::uint32_t node : {1U, 2U, 3U}) {
      const auto status = client.NodeStatus(node, {.timeout = seconds(2)});
      if (!status.ok() || !status->meta_replica) return false;
      applied.insert(status->meta_replica->applied);
    }
    return applied.size() == 1;
  }

  ScratchDir scratch_;
  LocalCluster cluster_{3, kShards};
  int runs_ = 0;
  std::map<std::string, Version> versions_;
};

TEST_F(Recovery, FromOneNodeOfThree) {
  cluster_.AddFlags({"--repair_after_s=5"});
  cluster_.StartAll();
  {
    Client client = cluster_.Connect();
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.CaughtUp(client); }));
    ASSERT_TRUE(Eventually(seconds(60), [&] { return AllMetaCopiesHaveTheMap(client); }));
    PutAll(client);
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.CaughtUp(client); }));
    // As long as there is a majority nothing is begun anew.
    for (const bool dry_run : {true, false}) {
      auto refused = client.RecoverShard(0, 1, {.dry_run = dry_run, .accept_loss = true});
      if (dry_run) {
        ASSERT_TRUE(refused.ok()) << refused.status().ToString();
        EXPECT_THAT(refused->refused, HasSubstr("has a primary"));
        EXPECT_EQ(refused->copies.size(), 3U);
      } else {
        EXPECT_EQ(refused.status().code(), Code::kConditionFailed);
      }
    }
    ASSERT_TRUE(client.Put("lock", "x", {.ttl = seconds(3)}).ok());
  }
  const auto lock_ends = std::chrono::steady_clock::now() + seconds(3);
  EXPECT_EQ(RecoverMeta(1, false).first, 1) << "the node runs";

  // Two nodes are lost, and node 3's disk turns up again later.
  cluster_.Kill(2);
  cluster_.Kill(3);
  const auto found_again = scratch_.path() / "node-3";
  std::filesystem::rename(cluster_.data_dir(3), found_again);
  std::filesystem::remove_all(cluster_.data_dir(2));
  cluster_.Kill(1);

  const auto [dry_code, dry] = RecoverMeta(1, true);
  EXPECT_EQ(dry_code, 0) << dry;
  EXPECT_THAT(dry, HasSubstr("has a copy of the meta group of cluster \"test\""));
  EXPECT_THAT(dry, HasSubstr("nothing was changed"));
  const auto [code, done] = RecoverMeta(1, false);
  ASSERT_EQ(code, 0) << done;
  EXPECT_THAT(done, HasSubstr("as epoch 1"));
  EXPECT_THAT(done, HasSubstr("the copies on nodes 2, 3"));
  EXPECT_EQ(RecoverMeta(1, false).first, 1) << "it is done already";

  std::this_thread::sleep_until(lock_ends);
  cluster_.Start(1);
  Client client = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] {
    return client.ClusterState({.timeout = seconds(2)}).ok();
  })) << cluster_.Output(1);

  const Said unsaid = Ctl({"shard", "0", "recover"});
  EXPECT_EQ(unsaid.code, 1);
  EXPECT_THAT(unsaid.out, HasSubstr("no answer from nodes 2, 3"));
  EXPECT_THAT(unsaid.err, HasSubstr("--yes"));
  const Said one = Ctl({"shard", "0", "recover", "--yes"});
  EXPECT_EQ(one.code, 0) << one.out << one.err;
  EXPECT_THAT(one.out, HasSubstr("it is begun anew from the copy on node 1, as epoch 1"));
  const Said all = Ctl({"recover", "--all-lost", "--yes"});
  EXPECT_EQ(all.code, 0) << all.out << all.err;
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.Serves(client); }));
  // [expiry.primary-clock]: a time that lagged would jump when the next node joins.
  EXPECT_EQ(client.Get("lock").status().code(), Code::kNotFound);
  ExpectAll(client);
  auto put = client.Put("after", "x", {.timeout = seconds(20)});
  ASSERT_TRUE(put.ok()) << put.status().ToString();
  EXPECT_GT(*put, std::uint64_t{1} << 32);
  EXPECT_THAT(Ctl({"doctor"}).out, HasSubstr("keeps old data of shards"));

  // Two fresh nodes, and the cluster does the rest.
  for (const std::uint32_t node : {4U, 5U}) cluster_.StartJoining(node);
  ASSERT_TRUE(Eventually(seconds(90), [&] { return IsWhole(client, {2, 3}); }))
      << Ctl({"top", "--once"}).out << cluster_.Output(1);
  ExpectAll(client);

  // What node 3 had is void: it is not counted, and not deleted.
  std::filesystem::rename(found_again, cluster_.data_dir(3));
  cluster_.Start(3);
  ASSERT_TRUE(Eventually(seconds(30), [&] {
    auto status = client.NodeStatus(3, {.timeout = seconds(2)});
    return status.ok() && status->void_copies.size() == kShards + 1;
  })) << cluster_.Output(3);
  EXPECT_TRUE(client.NodeStatus(3)->replicas.empty());
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.Serves(client); }));
  ExpectAll(client);
  const Said doctor = Ctl({"doctor"});
  EXPECT_THAT(doctor.out, HasSubstr("node 3 keeps void copies of shards"));
  // Nor after a restart.
  cluster_.Kill(3);
  cluster_.Start(3);
  ASSERT_TRUE(Eventually(seconds(30), [&] {
    auto status = client.NodeStatus(3, {.timeout = seconds(2)});
    return status.ok() && status->void_copies.size() == kShards + 1;
  })) << cluster_.Output(3);
  const auto state = client.ClusterState();
  ASSERT_TRUE(state.ok());
  for (const ShardSummaryView& shard : state->shards) {
    EXPECT_EQ(std::ranges::count(shard.voters, 3U), 0) << shard.shard;
    EXPECT_EQ(std::ranges::count(shard.learners, 3U), 0) << shard.shard;
  }
  // It takes its share again once an operator has discarded what is void.
  for (const std::string shard : {"0", "1", "2", "3", "meta"}) {
    const Said discarded = Ctl({"shard", shard, "discard-void", "--node=3", "--yes"});
    EXPECT_EQ(discarded.code, 0) << discarded.out << discarded.err;
  }
  EXPECT_TRUE(client.NodeStatus(3)->void_copies.empty());
  EXPECT_EQ(Ctl({"shard", "0", "discard-void", "--node=3", "--yes"}).code, 1) << "there is none";
  // Until the first move is planned, the cluster is whole without it.
  ASSERT_TRUE(Eventually(seconds(90), [&] {
    return !client.NodeStatus(3)->replicas.empty() && IsWhole(client, {});
  })) << Ctl({"top", "--once"}).out;
  EXPECT_FALSE(client.NodeStatus(3)->replicas.empty());
  ExpectAll(client);
}

// Nodes take no map whose version is not above their own.
TEST_F(Recovery, FromAVoidCopyTheMapIsNewerThanAllThatItsNodeHasSeen) {
  cluster_.StartAll();
  {
    Client client = cluster_.Connect();
    ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster_.CaughtUp(client); }));
    ASSERT_TRUE(Eventually(seconds(60), [&] { return AllMetaCopiesHaveTheMap(client); }));
  }
  for (const std::uint32_t node : {1U, 2U, 3U}) cluster_.Kill(node);
  const auto begin_anew = [&](std::uint32_t node) {
    const auto [code, said] = RecoverMeta(node, false);
    EXPECT_EQ(code, 0) << said;
    cluster_.Start(node);
  };
  const auto change_map = [&](std::uint32_t weight) {
    Client client = cluster_.Connect();
    Result<PlanView> plan = Status(Code::kUnavailable, "not asked");
    EXPECT_TRUE(Eventually(seconds(30), [&] {
      plan = client.ChangeNode({.kind = NodeChange::Kind::kSetWeight, .node = 2, .weight = weight},
                               {.timeout = seconds(2)});
      return plan.ok();
    })) << plan.status().ToString();
    return plan.ok() ? plan->map_version : 0;
  };
  begin_anew(1);
  std::uint64_t seen = 0;
  for (std::uint32_t weight = 2; weight < 10; ++weight) seen = change_map(weight);
  cluster_.Start(3);
  {
    Client client = cluster_.Connect();
    ASSERT_TRUE(Eventually(seconds(30), [&] {
      auto status = client.NodeStatus(3, {.timeout = seconds(2)});
      return status.ok() && !status->void_copies.empty();
    })) << cluster_.Output(3);
  }
  ASSERT_TRUE(
      Eventually(seconds(30), [&] { return StoredMap(cluster_.data_dir(3)).version() >= seen; }));
  for (const std::uint32_t node : {1U, 3U}) cluster_.Kill(node);
  begin_anew(3);
  {
    Client client = cluster_.Connect();
    const auto map = client.Map();
    ASSERT_TRUE(map.ok()) << map.status().ToString();
    EXPECT_EQ(map->nodes[1].weight, 9U) << "what its node has heard of stays";
  }
  EXPECT_GT(change_map(11), seen);
}

}  // namespace
}  // namespace ringfort::integration
