// A config that was changed after its cluster was made.
#include "server/config_drift.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/placement.h"

namespace ringfort::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ConfigDriftTest : public ::testing::Test {
 protected:
  ConfigDriftTest() {
    config_.cluster_name = "c";
    config_.shards = 16;
    for (std::uint32_t id = 1; id <= 3; ++id) {
      config_.nodes.push_back({NodeId(id), "h" + std::to_string(id) + ":1", "z", 1});
    }
    map_ = ring::FirstMap(config_, ClusterId{1, 2});
  }
  [[nodiscard]] Result<std::vector<std::string>> Find() const {
    return FindDrift("FILE", config_, map_, NodeId(1));
  }

  ring::ClusterConfig config_;
  ring::ClusterMap map_;
};

TEST_F(ConfigDriftTest, WhatTheClusterWasMadeWithIsFine) {
  EXPECT_THAT(*Find(), IsEmpty());
  config_.nodes[0].address = "elsewhere:1";  // It moves.
  EXPECT_THAT(*Find(), IsEmpty());
}

TEST_F(ConfigDriftTest, AnotherNumberOfShardsIsRefused) {
  config_.shards = 32;
  const Status refused = Find().status();
  EXPECT_EQ(refused.code(), Code::kInvalidArgument);
  EXPECT_THAT(refused.message(), HasSubstr("FILE: shards: 32, but cluster \"c\" is there already, "
                                           "and has 16"));
}

TEST_F(ConfigDriftTest, WhatElseDoesNotCountIsSaid) {
  config_.replicas = 2;
  config_.nodes[0].zone = "y";
  config_.nodes[1].zone = "y";  // For that node to say.
  config_.nodes.push_back({NodeId(4), "h4:1", "z", 1});
  EXPECT_THAT(*Find(), ElementsAre(HasSubstr("replicas: 2"), HasSubstr("zone: \"y\" of node 1"),
                                   HasSubstr("node 4")));
}

TEST_F(ConfigDriftTest, FlagsOfAJoinThatDoNotCountAreSaid) {
  ring::NodeInfo known = map_.nodes[0];
  known.weight = 2;
  EXPECT_THAT(FindDriftOfFlags("z", 2, known), IsEmpty());
  EXPECT_THAT(FindDriftOfFlags("", 1, known), IsEmpty());
  EXPECT_THAT(FindDriftOfFlags("y", 3, known),
              ElementsAre(HasSubstr("--zone=y of node 1 does not count: it is in \"z\""),
                          HasSubstr("--weight=3 of node 1 does not count: it has 2")));
}

}  // namespace
}  // namespace ringfort::server
