// What a faulty or stolen peer says with one number near the end of its range: it is refused and
// counted, and what the node stored stays as it was [node.claims].
#include "node/claims.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/ids.h"
#include "tests/unit/node/lone_node.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

constexpr std::uint64_t kHuge = UINT64_MAX - 1;

class ClaimsTest : public LoneNodeTest {
 protected:
  std::uint64_t Refused() {
    const proto::NodeStatus status = OwnStatus();
    for (const proto::Counter& counter : status.counters()) {
      if (counter.name() == "peer_malformed") return counter.value();
    }
    ADD_FAILURE() << "nothing counts what is refused";
    return 0;
  }
  /// Node 2 votes for this node's replica of the shard, and has all of its log.
  void Lead(int shard) {
    for (int i = 0; i < 100; ++i) {
      for (const proto::RaftMessage& sent : SentIn(20ms)) {
        if (std::cmp_not_equal(sent.shard(), shard)) continue;
        proto::PeerMessage batch;
        proto::RaftMessage* answer = FromNode2(shard, sent.term(), &batch);
        if (sent.to() != answer->from()) continue;
        if (sent.has_vote_request()) {
          answer->mutable_vote_reply()->set_granted(true);
          answer->mutable_vote_reply()->set_pre_vote(sent.vote_request().pre_vote());
        } else if (sent.has_append_request()) {
          const proto::AppendRequest& append = sent.append_request();
          const std::uint64_t last =
              append.previous_index() + static_cast<std::uint64_t>(append.entries_size());
          answer->mutable_append_reply()->set_accepted(true);
          answer->mutable_append_reply()->set_match(last);
          answer->mutable_append_reply()->set_last_index(last);
          answer->mutable_append_reply()->set_commit(append.commit());
        }
        Hear(batch);
      }
      const proto::NodeStatus status = OwnStatus();
      for (const proto::ReplicaStatus& replica : status.replicas()) {
        if (std::cmp_equal(replica.shard(), shard) && replica.serving()) return;
      }
      if (shard == MetaShard() && status.meta_replica().serving()) return;
    }
    FAIL() << "it does not lead";
  }
};

TEST_F(ClaimsTest, AMapVersionStepsByABound) {
  Start();
  ring::ClusterMap map = *MapOf(identity_.stored.record());
  map.version = MapVersion(kHuge);
  HearMap(map);
  EXPECT_EQ(process_->node->map()->version, MapVersion(1));
  EXPECT_EQ(Refused(), 1U);
  map.version = MapVersion(kClaimStepMax);
  HearMap(map);
  EXPECT_EQ(process_->node->map()->version, map.version) << "whoever was away for long";
}

TEST_F(ClaimsTest, AMapThatPlacesAShardOnANodeThatIsGoneIsNone) {
  Start();
  ring::ClusterMap map = *MapOf(identity_.stored.record());
  map.version = MapVersion(2);
  map.nodes[0].state = ring::NodeState::kRemoved;
  HearMap(map);
  EXPECT_EQ(process_->node->map()->version, MapVersion(1));
  EXPECT_EQ(removed_, 0);
  EXPECT_EQ(Refused(), 1U);
}

TEST_F(ClaimsTest, ATermOfAShardStepsByABound) {
  Start();
  const Term before = log_->SyncedHardState(ShardId(0))->term;
  proto::PeerMessage batch;
  FromNode2(0, kHuge, &batch)->mutable_vote_request();
  Hear(batch);
  process_->loop.Pass(20ms);
  EXPECT_LT(log_->SyncedHardState(ShardId(0))->term, before + 100);
  EXPECT_EQ(Refused(), 1U);
  batch.Clear();
  FromNode2(0, 1000, &batch)->mutable_vote_request();
  Hear(batch);
  process_->loop.Pass(20ms);
  EXPECT_GE(log_->SyncedHardState(ShardId(0))->term, Term(1000));
}

TEST_F(ClaimsTest, ATermOfTheMetaGroupStepsByABound) {
  Start();
  proto::PeerMessage heartbeat;
  heartbeat.mutable_meta_heartbeat()->set_term(kHuge);
  Hear(heartbeat);
  EXPECT_EQ(Refused(), 1U);
  process_->transport.sent.clear();
  heartbeat.mutable_meta_heartbeat()->set_term(5);
  Hear(heartbeat);
  process_->loop.Pass(20ms);
  EXPECT_FALSE(process_->transport.Take(proto::PeerMessage::kNodeReport).empty())
      << "the primary of the meta group is heard all the same";
}

// An epoch makes every copy of a shard void: a number near the end of its range would do so for
// ever, since nothing could come after it.
TEST_F(ClaimsTest, AnEpochOfAShardStepsByABound) {
  Start();
  const std::size_t replicas = static_cast<std::size_t>(OwnStatus().replicas_size());
  const auto claim = [this](std::uint64_t count) {
    proto::PeerMessage message;
    message.mutable_epoch()->set_shard(0);
    message.mutable_epoch()->set_epoch(raft::MakeEpoch(count, NodeId(2)));
    Hear(message);
    process_->loop.Pass(20ms);
  };
  claim(kEpochStepMax + 1);
  EXPECT_EQ(Refused(), 1U);
  EXPECT_EQ(static_cast<std::size_t>(OwnStatus().replicas_size()), replicas);
  EXPECT_EQ(OwnStatus().void_copies_size(), 0);
  claim(1);
  EXPECT_EQ(OwnStatus().void_copies_size(), 1);
}

TEST_F(ClaimsTest, AMapWithAnEpochThatCannotBeTrueIsNotTaken) {
  Start();
  ring::ClusterMap map = *MapOf(identity_.stored.record());
  map.version = MapVersion(2);
  map.epochs[ShardId(0)] = raft::MakeEpoch(kEpochStepMax + 1, NodeId(2));
  HearMap(map);
  EXPECT_EQ(process_->node->map()->version, MapVersion(1));
  EXPECT_EQ(Refused(), 1U);
}

// 49 days were obeyed: nobody would have been elected for so long.
TEST_F(ClaimsTest, APromiseIsNoLongerThanTheClusterAllows) {
  EXPECT_EQ(CrediblePromise(200, 300ms), 200ms);
  EXPECT_EQ(CrediblePromise(UINT32_MAX, 300ms), 300ms);
  Start();
  proto::PeerMessage batch;
  FromNode2(0, 3, &batch)->mutable_append_request();
  Hear(batch);
  process_->loop.Pass(20ms);
  proto::PeerMessage beat;
  beat.mutable_heartbeat()->set_promise_ms(UINT32_MAX);
  Hear(beat);
  process_->loop.Pass(5s);
  const std::vector<proto::RaftMessage> sent = SentIn(3s);
  EXPECT_TRUE(std::ranges::any_of(sent, [](const auto& one) { return one.has_vote_request(); }));
  batch.Clear();
  FromNode2(0, 900, &batch)->mutable_vote_request()->set_last_index(9);
  batch.mutable_raft()->mutable_messages(0)->mutable_vote_request()->set_last_term(9);
  Hear(batch);
  bool voted = false;
  for (const proto::RaftMessage& message : SentIn(20ms)) {
    if (message.shard() != 0 || !message.has_vote_reply()) continue;
    voted = voted || message.vote_reply().granted();
    EXPECT_EQ(message.vote_reply().lockout_left_ns(), 0U);
  }
  EXPECT_TRUE(voted);
}

// Eight million empty messages in one batch took 1.1 GB.
TEST_F(ClaimsTest, ABatchOfMillionsIsNotLookedInto) {
  Start();
  proto::PeerMessage batch;
  for (int i = 0; i < 2'000'000; ++i) batch.mutable_raft()->add_messages();
  Hear(batch);
  EXPECT_EQ(Refused(), 1U);
}

// Anybody else would have shards moved, and copies taken away.
TEST_F(ClaimsTest, OnlyWhoLeadsTheMetaGroupGivesOrders) {
  Start();
  Lead(0);
  proto::PeerMessage heartbeat;
  heartbeat.mutable_meta_heartbeat()->set_term(5);
  Hear(heartbeat);
  const auto hands_over = [this](std::uint32_t from, std::uint64_t meta_term) {
    proto::PeerMessage order;
    order.mutable_shard_order()->set_meta_term(meta_term);
    order.mutable_shard_order()->set_transfer_to(2);
    Hear(order, from);
    const std::vector<proto::RaftMessage> sent = SentIn(20ms);
    return std::ranges::any_of(sent, [](const auto& one) { return one.has_timeout_now(); });
  };
  EXPECT_FALSE(hands_over(3, 5));
  EXPECT_FALSE(hands_over(2, 6));
  EXPECT_TRUE(hands_over(2, 5));
}

// Each dial holds a descriptor for seconds.
TEST_F(ClaimsTest, WhereANodeSaysToBeIsDialedOnceAtATime) {
  Start();
  Lead(MetaShard());
  const auto say = [this](int port) {
    proto::PeerMessage question;
    question.mutable_map_question()->set_address("elsewhere:" + std::to_string(port));
    Hear(question);
  };
  auto& dials = process_->transport.held_identifications.emplace();
  for (int port = 1; port <= 100; ++port) say(port);
  ASSERT_EQ(dials.size(), 1U);
  dials.front()(Status(Code::kUnavailable, "nobody is there"));
  say(101);
  EXPECT_EQ(dials.size(), 2U);
}

// A follower names its own term where it does not follow, and the primary steps down to that.
TEST_F(ClaimsTest, ATermThatAnAcknowledgementNamesStepsByABound) {
  Start();
  Lead(0);
  const Term before = log_->SyncedHardState(ShardId(0))->term;
  process_->transport.sent.clear();
  process_->loop.Pass(50ms);
  for (const auto& sent : process_->transport.Take(proto::PeerMessage::kHeartbeat)) {
    if (sent.to != NodeId(2)) continue;
    proto::PeerMessage message;
    proto::HeartbeatAck* ack = message.mutable_heartbeat_ack();
    ack->set_boot(identity_.stored.boot());
    ack->set_sequence(sent.message.heartbeat().sequence());
    ack->set_list_version(sent.message.heartbeat().list_version());
    ack->add_not_followed()->set_term(kHuge);
    proto::PeerMessage batch;
    ack->mutable_not_followed(0)->set_replica(FromNode2(0, 1, &batch)->from());
    Hear(message);
  }
  process_->loop.Pass(20ms);
  EXPECT_GE(Refused(), 1U);
  EXPECT_EQ(log_->SyncedHardState(ShardId(0))->term, before);
}

// The primary's own term, and what the meta group believes, must not follow one lie.
TEST_F(ClaimsTest, AReportOfATermThatCannotBeTrueIsLost) {
  Start();
  proto::PeerMessage report;
  report.mutable_node_report()->add_led()->set_term(kHuge);
  Hear(report);
  EXPECT_EQ(Refused(), 1U);
}

}  // namespace
}  // namespace ringfort::node
