// What operators read of a night in which nobody looked.
#include "meta/chronicle.h"

#include <gmock/gmock.h>

#include "ring/placement.h"
#include "wire/raft_codec.h"

namespace ringfort::meta {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using testing::ElementsAre;
using testing::IsEmpty;

class ChronicleTest : public testing::Test {
 protected:
  ChronicleTest() {
    ring::ClusterConfig config;
    config.cluster_name = "test";
    config.shards = 4;
    for (std::uint32_t i = 1; i <= 3; ++i) {
      config.nodes.push_back({NodeId(i), "host-" + std::to_string(i) + ":1", "z", 1});
    }
    map_ = ring::FirstMap(config, ClusterId{1, 2});
    for (ring::NodeInfo& node : map_.nodes) node.state = ring::NodeState::kActive;
    reports_.emplace(map_.meta_shard());
    for (std::uint32_t node = 1; node <= 3; ++node) boots_[node] = 1;
    for (std::uint32_t shard = 0; shard <= 4; ++shard) primaries_[shard] = 2;
  }

  /// All nodes that run report, for so long; what is said of it.
  std::vector<std::string> Pass(Duration time) {
    std::vector<std::string> lines;
    for (const MonotonicTime end = now_ + time; now_ < end;) {
      now_ += 1s;
      for (const auto& [node, boot] : boots_) Report(node, boot);
      for (std::string& line : chronicle_.Look(map_, *reports_, slow_disks_, since_, now_)) {
        lines.push_back(std::move(line));
      }
    }
    return lines;
  }
  void Report(std::uint32_t node, std::uint64_t boot) {
    proto::NodeReport report;
    report.set_sequence(1);
    if (stalled_ == node) report.set_log_stalled_ms(1200);
    if (deaf_ == node) report.add_unheard_peers(3);
    if (node == 1) report.set_denied(denied_);
    report.set_denied_last("bob is readonly");
    for (const auto& [shard, primary] : primaries_) {
      if (primary != node) continue;
      proto::LedReport* led = report.add_led();
      led->set_shard(shard);
      led->set_term(++term_);
      raft::Members members;
      members.voters = {{ReplicaId(1), NodeId(1), Incarnation{1, 1}}};
      wire::EncodeMembers(members, led->mutable_members());
    }
    reports_->Take({NodeId(node), Incarnation{node, 1}, BootNumber(boot)}, report, now_, 0);
  }

  ring::ClusterMap map_;
  std::optional<Reports> reports_;
  MonotonicTime now_{1h};
  const MonotonicTime since_ = now_;
  std::uint64_t term_ = 0;
  /// Of the nodes that run.
  std::map<std::uint32_t, std::uint64_t> boots_;
  /// By shard.
  std::map<std::uint32_t, std::uint32_t> primaries_;
  /// Whose log waits for the disk, and who does not hear node 3; 0: nobody.
  std::uint32_t stalled_ = 0;
  std::uint32_t deaf_ = 0;
  SlowDisks slow_disks_;
  /// By node 1.
  std::uint64_t denied_ = 0;
  Chronicle chronicle_;
};

TEST_F(ChronicleTest, AQuietClusterHasNoStory) {
  EXPECT_THAT(Pass(20s), IsEmpty());
}

TEST_F(ChronicleTest, ANodeDiesOthersLeadAndItComesBack) {
  Pass(10s);
  boots_.erase(2);
  primaries_ = {{0, 1}, {1, 1}, {2, 3}, {3, 3}, {4, 3}};
  EXPECT_THAT(Pass(5s),
              ElementsAre("5 shards that node 2 led have another primary: node 1 leads 2, "
                          "node 3 leads 3",
                          "node 2 does not answer"));
  boots_[2] = 2;
  EXPECT_THAT(Pass(5s), ElementsAre("node 2 was started again, after 6.0 s"));
  boots_[2] = 3;
  EXPECT_THAT(Pass(5s), ElementsAre("node 2 was started again"));
  primaries_[3] = 2;
  EXPECT_THAT(Pass(5s), ElementsAre("node 2 leads shard 3 instead of node 3"));
}

TEST_F(ChronicleTest, WhoIsDownWhenANewPrimaryLooksIsNamedOnce) {
  boots_.erase(3);
  EXPECT_THAT(Pass(20s), ElementsAre("node 3 does not answer"));
}

// The list keeps a thousand lines, and they are there for what happens to the cluster.
TEST_F(ChronicleTest, WhoTriesAllDayIsToldOfLessAndLess) {
  Pass(10s);
  std::size_t lines = 0;
  for (int minute = 0; minute < 24 * 60; ++minute) {
    ++denied_;
    lines += Pass(60s).size();
  }
  EXPECT_GE(lines, 24U);
  EXPECT_LE(lines, 32U);
}

TEST_F(ChronicleTest, WhoMayNotIsToldOfOnceAMinute) {
  denied_ = 5;
  EXPECT_THAT(Pass(10s), IsEmpty()) << "another primary has told";
  denied_ = 6;
  EXPECT_THAT(
      Pass(2s),
      ElementsAre("node 1 refused 1 request for want of a proof or a right: bob is readonly"));
  denied_ = 1000;
  EXPECT_THAT(Pass(50s), IsEmpty());
  EXPECT_THAT(
      Pass(20s),
      ElementsAre("node 1 refused 994 requests for want of a proof or a right: bob is readonly"));
}

TEST_F(ChronicleTest, LinksAndDisksThatFailAndComeBack) {
  Pass(10s);
  deaf_ = 1;
  stalled_ = 2;
  EXPECT_THAT(Pass(4s), ElementsAre("the log of node 2 waits for its disk, for 1.2 s by now",
                                    "node 1 and node 3 do not hear each other"));
  deaf_ = stalled_ = 0;
  EXPECT_THAT(Pass(4s), ElementsAre("the disk of node 2 writes again, after more than 1.2 s",
                                    "node 1 and node 3 hear each other again, after 4.0 s"));
}

TEST_F(ChronicleTest, ASlowDiskIsToldOnce) {
  Pass(10s);
  slow_disks_[NodeId(2)] = 80ms;
  EXPECT_THAT(Pass(5s), ElementsAre("the disk of node 2 is slow: a sync of its log takes 80 ms"));
  slow_disks_.clear();
  EXPECT_THAT(Pass(5s), ElementsAre("the disk of node 2 no longer counts as slow"));
}

}  // namespace
}  // namespace ringfort::meta
