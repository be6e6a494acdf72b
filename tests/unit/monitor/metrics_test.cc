// What Prometheus is told: the names that the page lists, in a form that it can read.
#include "monitor/metrics.h"

#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <set>
#include <sstream>
#include <string>

namespace ringfort::monitor {
namespace {

using std::chrono::microseconds;

proto::NodeStatus SomeStatus() {
  proto::NodeStatus status;
  status.set_version("1.2.3");
  status.set_uptime_ms(1500);
  status.set_disk_room(proto::NodeStatus::FULL);
  const auto count = [&status](const std::string& name, std::uint64_t value) {
    proto::Counter* counter = status.add_counters();
    counter->set_name(name);
    counter->set_value(value);
  };
  for (const char* name : {"connections_accepted",
                           "connections_open",
                           "closed_malformed",
                           "client_bytes",
                           "peer_bytes",
                           "log_entries_bytes",
                           "client_bytes_max",
                           "client_bytes_in",
                           "client_bytes_out",
                           "leader_changes",
                           "elections_lost",
                           "snapshot_bytes_sent",
                           "map_version",
                           "moves",
                           "disk_spare_bytes",
                           "requests_limited",
                           "requests_overloaded",
                           "requests_unreadable",
                           "requests_denied",
                           "peer_malformed",
                           "raft_messages_dropped",
                           "peer_messages_too_large",
                           "replicas_quarantined",
                           "replicas_quiesced",
                           "apply_lag_ms",
                           "shards_behind",
                           "copies_damaged_lately",
                           "stores_quarantined",
                           "expired_entries",
                           "certificate_expires_in_s",
                           "tls_files_refused",
                           "unprotected",
                           "pages_unprotected",
                           "insecure_flag",
                           "half_protected",
                           "log_lines_dropped",
                           "slow_requests",
                           "trace_spans_sent",
                           "trace_spans_dropped"}) {
    count(name, 1);
  }
  count("closed_too_many", 7);
  count("peer_3_acknowledged_ms_ago", 250);
  count("peer_3_round_trip_us", 1500);
  count("peer_3_refused", 1);
  proto::ReplicaStatus* replica = status.add_replicas();
  replica->set_shard(5);
  replica->set_role(proto::ReplicaStatus::PRIMARY);
  replica->set_primary(1);
  replica->set_commit(10);
  replica->set_applied(8);
  replica->add_followers()->set_lag_entries(3);
  replica->mutable_followers(0)->set_alive(true);
  replica->add_followers()->set_lag_entries(4);
  status.add_replicas()->set_damage("unreadable");
  return status;
}

TEST(Metrics, ASumOfTimesNeverTurnsNegative) {
  DurationHistogram times;
  times.Count(Duration::max());
  DurationHistogram::Counts before = times.Read();
  times.Count(microseconds(1));
  DurationHistogram::Counts after = times.Read();
  EXPECT_EQ(after.sum.count(), 999);
  EXPECT_EQ((after -= before).sum, microseconds(1));
  EXPECT_EQ((before += after).sum.count(), 999);
}

Figures SomeFigures() {
  DurationHistogram times;
  times.Count(microseconds(50));
  times.Count(microseconds(51));
  times.Count(std::chrono::seconds(60));
  Figures figures;
  figures.requests.push_back({"get", times.Read(), {{"OK", 2}, {"Overloaded", 1}}});
  figures.steps.push_back({"write", "log", times.Read()});
  figures.steps.push_back({"read", "lease", times.Read()});
  figures.store.emplace_back("block-cache-usage", 9);
  figures.memory.emplace_back("cache", 9);
  figures.log_holders.push_back(5);
  figures.pools = {{"applies",
                    {.threads_max = 32,
                     .queued = 7,
                     .running = 2,
                     .waiting = 30,
                     .mean_wait = std::chrono::milliseconds(1)}}};
  figures.files_by_level = {3, 1};
  return figures;
}

std::string Text(bool by_shard) {
  return MetricsText(SomeStatus(), SomeFigures(), by_shard);
}

bool HasLine(const std::string& text, const std::string& line) {
  return text.contains("\n" + line + "\n");
}

TEST(Metrics, ThePageListsThemAll) {
  std::ifstream file(METRICS_PAGE);
  std::map<std::string, std::string> listed;
  const std::regex row(R"(^\| `(\w+)` \| (counter|gauge|histogram) \| (.*) \|$)");
  for (std::string line; std::getline(file, line);) {
    std::smatch found;
    if (std::regex_match(line, found, row)) {
      listed.emplace(found[1], found[2].str() + " " + found[3].str());
    }
  }
  std::map<std::string, std::string> told;
  std::istringstream text(Text(/*by_shard=*/true));
  std::string help;
  for (std::string line; std::getline(text, line);) {
    std::smatch found;
    if (std::regex_match(line, found, std::regex(R"(^# HELP \w+ (.*)$)"))) help = found[1];
    if (std::regex_match(line, found, std::regex(R"(^# TYPE (\w+) (\w+)$)"))) {
      told.emplace(found[1], found[2].str() + " " + help);
    }
  }
  EXPECT_EQ(listed, told) << "src/monitor/metrics.md and src/monitor/metrics.cc differ";
}

TEST(Metrics, ShowWhatAPoolWaitsFor) {
  const std::string text = Text(/*by_shard=*/false);
  EXPECT_TRUE(HasLine(text, R"(ringfort_pool_tasks{pool="applies",state="queued"} 7)"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_pool_tasks{pool="applies",state="waiting"} 30)"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_pool_disk_wait_seconds{pool="applies"} 0.001)"));
}

// Grafana shows nothing, without a word, where a name has changed.
TEST(Metrics, AreWhatTheDashboardOfGrafanaNames) {
  std::ifstream file(GRAFANA_DASHBOARD);
  const std::string text((std::istreambuf_iterator<char>(file)), {});
  const std::string told = Text(/*by_shard=*/false);
  const std::regex name(R"((ringfort|process)_[a-z_]+)");
  std::set<std::string> names;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (!line.contains("\"expr\"")) continue;
    for (std::sregex_iterator found(line.begin(), line.end(), name);
         found != std::sregex_iterator(); ++found) {
      names.insert(found->str());
    }
  }
  EXPECT_GT(names.size(), 15U);
  for (const std::string& one : names) {
    EXPECT_NE(told.find("\n" + one), std::string::npos) << one << " is none of the metrics";
  }
}

TEST(Metrics, AreSummedUpOverReplicas) {
  const std::string text = Text(/*by_shard=*/false);
  EXPECT_TRUE(HasLine(text, R"(ringfort_replicas{role="primary"} 1)"));
  EXPECT_TRUE(HasLine(text, "ringfort_replicas_damaged 1"));
  EXPECT_TRUE(HasLine(text, "ringfort_disk_full 1"));
  EXPECT_TRUE(HasLine(text, "ringfort_replicas_without_primary 1"));
  EXPECT_TRUE(HasLine(text, "ringfort_follower_lag_entries 4"));
  EXPECT_TRUE(HasLine(text, "ringfort_unapplied_entries 2"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_connections_closed_total{reason="too_many"} 7)"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_peer_silence_seconds{node="3"} 0.25)"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_peer_round_trip_seconds{node="3"} 0.0015)"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_write_step_duration_seconds_count{step="log"} 3)"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_read_duration_seconds_count{way="lease"} 3)"));
  EXPECT_EQ(text.find("ringfort_shard_"), std::string::npos) << "there may be thousands";
  EXPECT_TRUE(HasLine(Text(true), R"(ringfort_shard_leads{shard="5"} 1)"));
  EXPECT_TRUE(HasLine(Text(true), R"(ringfort_shard_holds_log{shard="5"} 1)"));
  EXPECT_TRUE(HasLine(text, "ringfort_log_holders 1"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_store_files{level="0"} 3)"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_memory_bytes{owner="cache"} 9)"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_memory_bytes{owner="peers"} 1)"));
}

// The run: the meta group has lost its majority, every shard serves, and no alert fires.
TEST(Metrics, ShowTheTroublesOfTheMetaGroup) {
  proto::NodeStatus status;
  status.mutable_meta_replica()->set_damage("a bad block");
  const std::string text = MetricsText(status, {}, /*by_shard=*/false);
  EXPECT_TRUE(HasLine(text, "ringfort_replicas_damaged 1"));
  EXPECT_TRUE(HasLine(text, "ringfort_replicas_without_primary 1"));
  EXPECT_TRUE(HasLine(text, R"(ringfort_replicas{role="follower"} 0)"));
}

TEST(Metrics, APrimaryWithoutAMajorityIsNone) {
  proto::ReplicaStatus replica;
  EXPECT_TRUE(LacksPrimary(replica));
  replica.set_primary(2);
  EXPECT_FALSE(LacksPrimary(replica));
  replica.set_role(proto::ReplicaStatus::CANDIDATE);
  EXPECT_TRUE(LacksPrimary(replica)) << "it no longer hears of node 2";
  replica.set_role(proto::ReplicaStatus::PRIMARY);
  EXPECT_FALSE(LacksPrimary(replica)) << "alone, it is the majority";
  replica.add_followers();
  replica.add_followers();
  EXPECT_TRUE(LacksPrimary(replica));
  proto::FollowerLag* learner = replica.add_followers();
  learner->set_alive(true);
  learner->set_learner(true);
  EXPECT_TRUE(LacksPrimary(replica));
  replica.mutable_followers(0)->set_alive(true);
  EXPECT_FALSE(LacksPrimary(replica));
}

TEST(Metrics, HistogramsAreCumulativeAndBoundsInclusive) {
  const std::string text = Text(false);
  const std::string name = "ringfort_request_duration_seconds";
  EXPECT_TRUE(HasLine(text, name + R"(_bucket{kind="get",le="5e-05"} 1)"));
  EXPECT_TRUE(HasLine(text, name + R"(_bucket{kind="get",le="0.0001"} 2)"));
  EXPECT_TRUE(HasLine(text, name + R"(_bucket{kind="get",le="10"} 2)"));
  EXPECT_TRUE(HasLine(text, name + R"(_bucket{kind="get",le="+Inf"} 3)"));
  EXPECT_TRUE(HasLine(text, name + R"(_count{kind="get"} 3)"));
}

}  // namespace
}  // namespace ringfort::monitor
