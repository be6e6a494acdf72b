// A fixed set of seeds of the simulated cluster.
#include <gtest/gtest.h>

#include <iostream>
#include <string>
#include <vector>

#include "ringfort/peer.pb.h"
#include "tests/sim/cluster/world.h"

namespace ringfort::sim {
namespace {

WorldOptions Options(std::uint64_t seed) {
  WorldOptions options;
  options.seed = seed;
  options.nodes = seed % 2 == 0 ? 5 : 3;
  return options;
}

Outcome RunChecked(const WorldOptions& options) {
  std::cout << "again: " << RepeatCommand(options) << std::endl;  // Also where a check aborts.
  Outcome outcome = RunWorld(options);
  for (const std::string& line : outcome.wrong) ADD_FAILURE() << line;
  EXPECT_GT(outcome.writes, 500U);  // A run in which nothing happens proves nothing.
  return outcome;
}

class ClusterTest : public testing::TestWithParam<std::uint64_t> {};

TEST_P(ClusterTest, KeepsItsPromisesAmidFaultsAndServesAfterThem) {
  const WorldOptions options = Options(GetParam());
  const Outcome outcome = RunChecked(options);
  EXPECT_GT(outcome.reads, 500U);
  EXPECT_GT(outcome.states_compared, 100U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, ClusterTest, testing::Range<std::uint64_t>(1, 13));

// The run: the copy's last entry was on no other node, and its apply was taken for a commit.
TEST(RecoveryTest, TheMetaGroupIsBegunAnewWithAnEntryThatIsNotCommitted) {
  WorldOptions options = Options(5028);
  options.nodes = 5;
  options.safety_phase = std::chrono::seconds(12);
  RunChecked(options);
}

class OperatedClusterTest : public testing::TestWithParam<std::vector<int>> {};

// While nodes join, are drained, taken back and weighed anew, and the place of those that are away
// for long is taken by others.
TEST_P(OperatedClusterTest, KeepsItsPromisesWhileReplicasMove) {
  std::uint64_t repairs = 0;
  for (const std::uint64_t seed : GetParam()) {
    WorldOptions options = Options(seed);
    options.spares = 7 - options.nodes;
    options.safety_phase = std::chrono::seconds(40);
    const Outcome outcome = RunChecked(options);
    EXPECT_GT(outcome.reads, 500U);
    EXPECT_GT(outcome.states_compared, 100U);
    EXPECT_GT(outcome.requests_taken, 0U);
    EXPECT_GT(outcome.moves, 0U);
    repairs += outcome.repairs;
  }
  EXPECT_GT(repairs, 0U);
}

// In groups: not every run has a repair.
INSTANTIATE_TEST_SUITE_P(Seeds, OperatedClusterTest,
                         testing::Values(std::vector{1, 2, 5}, std::vector{3, 4, 6}));

class HostilePeersTest : public ClusterTest {};

// One node lies, and so do strangers: no other ends, nothing acknowledged is lost, and all serve
// afterwards.
TEST_P(HostilePeersTest, HarmNobodyElse) {
  const std::uint64_t seed = GetParam();
  WorldOptions options = Options(seed);
  options.hostile = true;
  options.safety_phase = std::chrono::seconds(30);
  options.spares = seed % 4 == 0 ? 2 : 0;
  const Outcome outcome = RunChecked(options);
  EXPECT_GT(outcome.lies.of_members + outcome.lies.of_strangers, 500U);
  EXPECT_GT(outcome.lies.of_members, 100U);
  EXPECT_GT(outcome.lies.of_strangers, 100U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, HostilePeersTest, testing::Range<std::uint64_t>(1, 9));

class OtherDisksTest : public ClusterTest {
 protected:
  static void RunWith(bool WorldOptions::* option) {
    WorldOptions options = Options(GetParam());
    options.*option = true;
    options.spares = GetParam() > 2 ? 2 : 0;
    RunChecked(options);
  }
};

// [log.relaxed]
TEST_P(OtherDisksTest, RelaxedLogsLoseNothingWhileOneNodeAtATimeForgets) {
  RunWith(&WorldOptions::relaxed);
}

// [node.disk-reserve]
TEST_P(OtherDisksTest, WhatADiskRefusesIsWrittenLater) {
  RunWith(&WorldOptions::last_byte);
}

INSTANTIATE_TEST_SUITE_P(Seeds, OtherDisksTest, testing::Range<std::uint64_t>(1, 5));

// [log.amnesia]
TEST(TornLogsTest, LoseNothingWhileOneNodeAtATimeForgetsWhatItHasAnswered) {
  std::uint64_t votes = 0;  // Not every run loses one.
  for (const std::uint64_t seed : {2, 3, 4}) {
    WorldOptions options = Options(seed);
    options.torn = true;
    options.spares = seed > 2 ? 2 : 0;
    votes += RunChecked(options).tears.votes;
  }
  EXPECT_GT(votes, 0U);
}

class UpgradeTest : public ClusterTest {};

// The parameter is the level of the older release, and the seed [release.level].
TEST_P(UpgradeTest, NothingNewerIsWrittenBeforeAllKnowIt) {
  WorldOptions options = Options(GetParam());
  options.old_level = FeatureLevel(static_cast<std::uint32_t>(GetParam()));
  RunChecked(options);
}

INSTANTIATE_TEST_SUITE_P(Levels, UpgradeTest,
                         testing::Range<std::uint64_t>(1, features::kNewest.value()));

// The short run that fuzzers take.
constexpr std::uint32_t kHearingNodes = 3;

Outcome Hear(const std::vector<std::string>& lies, Speaker speaker) {
  return World({.nodes = kHearingNodes, .shards = 1, .clients = 1, .hostile = true})
      .Hear(lies, speaker);
}

/// From each replica to each: that it leads a later term, in which an entry is committed. It is
/// tried at each of the first indexes.
std::vector<std::string> ForgedAppends() {
  std::vector<std::string> lies;
  for (std::uint64_t previous = 1; previous < 20; ++previous) {
    proto::PeerMessage message;
    for (std::uint32_t pair = 0; pair < kHearingNodes * kHearingNodes; ++pair) {
      proto::RaftMessage* raft = message.mutable_raft()->add_messages();
      raft->set_from(1 + pair / kHearingNodes);
      raft->set_to(1 + pair % kHearingNodes);
      raft->set_term(100);
      proto::AppendRequest* append = raft->mutable_append_request();
      append->set_previous_index(previous);
      append->set_previous_term(1);
      append->set_commit(previous + 1);
      proto::LogEntry* entry = append->add_entries();
      entry->set_index(previous + 1);
      entry->set_term(100);
    }
    lies.push_back(message.SerializeAsString());
  }
  return lies;
}

TEST(HeardLiesTest, HarmNobodyWhenTamed) {
  EXPECT_EQ(Hear(ForgedAppends(), Speaker::kTamedPeers).wrong, std::vector<std::string>());
}

TEST(HeardLiesTest, AreNotLetPastTheTamingByAPartThatCannotBeRead) {
  std::vector<std::string> lies = ForgedAppends();
  for (std::string& lie : lies) lie += "\x12\x01\xff";
  EXPECT_EQ(Hear(lies, Speaker::kTamedPeers).wrong, std::vector<std::string>());
}

// So lies reach the shards, and the run notices harm.
TEST(HeardLiesTest, DoHarmButFailNoCheckWhenBelieved) {
  EXPECT_NE(Hear(ForgedAppends(), Speaker::kPeers).wrong, std::vector<std::string>());
}

TEST(RepeatabilityTest, EqualSeedsGiveEqualRuns) {
  for (const std::uint64_t seed : {101, 102}) {
    WorldOptions options = Options(seed);
    options.safety_phase = std::chrono::seconds(5);
    const std::uint64_t first = RunWorld(options).trace_hash;
    EXPECT_EQ(first, RunWorld(options).trace_hash) << RepeatCommand(options);
  }
}

TEST(RepeatabilityTest, OtherSeedsGiveOtherRuns) {
  WorldOptions options = Options(103);
  options.safety_phase = std::chrono::seconds(1);
  const std::uint64_t first = RunWorld(options).trace_hash;
  options.seed = 104;
  EXPECT_NE(first, RunWorld(options).trace_hash);
}

}  // namespace
}  // namespace ringfort::sim
