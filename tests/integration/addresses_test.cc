// Where nodes are, and who they are: nodes that move, all at once too, and two processes that both
// say that they are one node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "tests/integration/local_cluster.h"

namespace ringfort::integration {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

constexpr std::uint32_t kConfigured = 3;

class AddressesTest : public testing::Test {
 protected:
  void StartWithAFourth() {
    cluster_.StartAll();
    Client client = cluster_.Connect();
    ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.Serves(client); }));
    cluster_.StartJoining(4);
    ASSERT_TRUE(Eventually(seconds(60), [&] { return HoldsItsShare(client, 4); }))
        << cluster_.Output(4);
  }
  static bool HoldsItsShare(Client& client, std::uint32_t id) {
    const auto state = client.ClusterState({.timeout = seconds(2)});
    return state.ok() && state->moves.empty() &&
           std::ranges::any_of(state->nodes, [id](const NodeSummaryView& node) {
             return node.node.id == id && node.node.state == NodeState::kActive &&
                    node.replicas > 0 && node.replicas == node.replicas_planned;
           });
  }
  /// Whether the map has every node where it is.
  bool MapIsRight(Client& client, std::uint32_t nodes) const {
    const auto map = client.Map({.timeout = seconds(2)});
    return map.ok() && map->nodes.size() == nodes &&
           std::ranges::all_of(map->nodes, [this](const NodeView& node) {
             return node.address == cluster_.address(node.id);
           });
  }
  std::vector<std::string> WithNewAddresses(std::vector<std::string> moved, std::size_t count) {
    while (moved.size() < count) {
      const std::string address = cluster_.NewAddress();
      if (!std::ranges::contains(moved, address)) moved.push_back(address);
    }
    return moved;
  }
  void StopAll(std::uint32_t nodes) {
    for (std::uint32_t node = 1; node <= nodes; ++node) cluster_.Kill(node);
  }
  std::string NewFile() {
    return (scratch_.path() / ("file-" + std::to_string(++files_))).string();
  }

  ScratchDir scratch_;
  int files_ = 0;
  LocalCluster cluster_{kConfigured, 8};
};

TEST_F(AddressesTest, AllNodesMoveAtOnce) {
  StartWithAFourth();
  std::vector<std::string> moved = WithNewAddresses({}, 4);
  ClientOptions options{.seeds = moved, .timeout = seconds(30)};
  for (std::uint32_t node = 1; node <= 4; ++node) options.seeds.push_back(cluster_.address(node));
  auto sleeper = Client::Connect(options);
  ASSERT_TRUE(sleeper.ok()) << sleeper.status().ToString();
  ASSERT_TRUE(sleeper->Put("k", "v").ok());

  StopAll(4);
  cluster_.Move(moved);
  cluster_.StartAll();
  const auto found = sleeper->Get("k", {.timeout = seconds(30)});
  ASSERT_TRUE(found.ok()) << found.status().ToString() << cluster_.Output(1);
  EXPECT_EQ(found->value, "v");
  EXPECT_TRUE(Eventually(seconds(30), [&] {
    return MapIsRight(*sleeper, 4) && cluster_.CaughtUp(*sleeper);
  })) << cluster_.Output(2);

  // Now each is where the map has another.
  StopAll(4);
  std::rotate(moved.begin(), moved.begin() + 1, moved.end());
  cluster_.Move(moved);
  cluster_.StartAll();
  const auto put = sleeper->Put("k", "w", {.timeout = seconds(30)});
  ASSERT_TRUE(put.ok()) << put.status().ToString();
  EXPECT_TRUE(Eventually(seconds(30), [&] {
    return MapIsRight(*sleeper, 4) && cluster_.CaughtUp(*sleeper);
  })) << cluster_.Output(3);
  EXPECT_EQ(sleeper->Get("k")->value, "w");
}

// The others' configs, and what they dial, have it where it was.
TEST_F(AddressesTest, ANodeThatMovesAloneIsFound) {
  cluster_.StartAll();
  Client client = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(client); }));
  cluster_.Kill(2);
  cluster_.Move({cluster_.address(1), cluster_.NewAddress(), cluster_.address(3)});
  cluster_.Start(2);
  EXPECT_TRUE(Eventually(seconds(20), [&] {
    return MapIsRight(client, kConfigured) && cluster_.CaughtUp(client);
  })) << cluster_.Output(2);
}

// Its map has nobody where he is, and the others' map is right: they have nothing to tell.
TEST_F(AddressesTest, ANodeThatWasDownWhileAllOthersMovedFindsThem) {
  cluster_.StartAll();
  Client before = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(before); }));
  StopAll(kConfigured);
  cluster_.Move(WithNewAddresses({cluster_.address(1)}, kConfigured));
  for (const std::uint32_t node : {2U, 3U}) cluster_.Start(node);
  Client client = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return MapIsRight(client, kConfigured); }));
  ASSERT_TRUE(Eventually(seconds(30), [&] {
    const auto state = client.ClusterState({.timeout = seconds(2)});
    return state.ok() && std::ranges::all_of(state->nodes, [&](const NodeSummaryView& node) {
             return node.node.id == 1 || node.map_version == state->map_version;
           });
  })) << "both have that map";
  cluster_.Start(1);
  EXPECT_TRUE(Eventually(seconds(20), [&] { return cluster_.CaughtUp(client); }))
      << cluster_.Output(1);
}

TEST_F(AddressesTest, OfTwoThatJoinWithOneIdOneIsRefused) {
  cluster_.StartAll();
  Client client = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(client); }));
  // By then a node that the meta group's primary has not heard since its election may be dead.
  ASSERT_TRUE(Eventually(seconds(30), [&] {
    const auto state = client.ClusterState({.timeout = seconds(2)});
    if (!state.ok()) return false;
    const auto primary = client.NodeStatus(state->meta_primary, {.timeout = seconds(2)});
    return primary.ok() && primary->uptime > seconds(12);
  }));
  std::vector<std::unique_ptr<Process>> both;
  for (int i = 0; i < 2; ++i) {
    both.push_back(std::make_unique<Process>(
        std::vector<std::string>{ServerBinary(), "--node=9", "--log_segment_mb=8", "--log_mb=64",
                                 "--join=" + cluster_.address(1) + "," + cluster_.address(2),
                                 "--listen=" + cluster_.NewAddress(), "--data_dir=" + NewFile()},
        NewFile()));
  }
  const auto ended = [&](std::size_t i) { return both[i]->Wait(std::chrono::milliseconds(0)); };
  ASSERT_TRUE(Eventually(seconds(20), [&] { return ended(0) || ended(1); })) << "both run";
  const std::size_t refused = ended(0) ? 0 : 1;
  EXPECT_EQ(ended(refused), 1);
  EXPECT_THAT(both[refused]->Output(),
              HasSubstr("node 9 is a member already, with another data directory"));
  EXPECT_TRUE(Eventually(seconds(60), [&] { return HoldsItsShare(client, 9); }))
      << both[1 - refused]->Output();
  EXPECT_FALSE(ended(1 - refused));
}

// [lease.longest-promise]
TEST_F(AddressesTest, ANodeWithTooLongALeaseIsNotTakenIn) {
  cluster_.StartAll();
  Client client = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(client); }));
  Process joins({ServerBinary(), "--node=9", "--log_segment_mb=8", "--log_mb=64", "--lease_ms=5000",
                 "--election_timeout_ms=60000", "--join=" + cluster_.address(1),
                 "--listen=" + cluster_.NewAddress(), "--data_dir=" + NewFile()},
                NewFile());
  EXPECT_EQ(joins.Wait(seconds(30)), 1);
  EXPECT_THAT(joins.Output(), HasSubstr("--lease_ms=5000: the cluster was created with promises"));
  const auto state = client.ClusterState();
  ASSERT_TRUE(state.ok()) << state.status().ToString();
  EXPECT_EQ(state->nodes.size(), 3);
}

// As on two machines whose configs say the same, and where both listen on all addresses.
TEST_F(AddressesTest, OfTwoThatAreConfiguredAsOneNodeTheSecondIsRefused) {
  cluster_.StartAll();
  Client client = cluster_.Connect();
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(client); }));
  std::ifstream config(cluster_.config_file());
  std::string text(std::istreambuf_iterator<char>(config), {});
  const std::string address = "address: \"" + cluster_.address(2) + "\"";
  text.insert(text.find(address), "listen: \"" + cluster_.NewAddress() + "\" ");
  const std::string twin_config = NewFile();
  std::ofstream(twin_config) << text;
  Process twin({ServerBinary(), "--node=2", "--config=" + twin_config, "--data_dir=" + NewFile()},
               NewFile());
  EXPECT_EQ(twin.Wait(seconds(20)), 1);
  EXPECT_THAT(twin.Output(), HasSubstr("node 2 is up already, from another data directory"));
  EXPECT_TRUE(cluster_.Runs(2));
  EXPECT_TRUE(Eventually(seconds(10), [&] { return cluster_.CaughtUp(client); }));
  EXPECT_THAT(cluster_.Output(2), testing::Not(HasSubstr("old copy")));
}

}  // namespace
}  // namespace ringfort::integration
