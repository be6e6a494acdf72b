// The cluster's feature level at one node [release.level]: what it does not know stops it, and who
// does not know it is sent nothing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/unit/node/lone_node.h"
#include "wire/map_codec.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class FeatureLevelTest : public LoneNodeTest {
 protected:
  ring::ClusterMap At(std::uint32_t level, std::uint64_t version = 2) const {
    ring::ClusterMap map = *MapOf(identity_.stored.record());
    map.version = MapVersion(version);
    map.feature_level = FeatureLevel(level);
    map.feature_release = "9.9.9";
    return map;
  }
  static env::PeerIdentity Knowing(std::uint32_t node, std::uint32_t level) {
    env::PeerIdentity peer = Peer(node);
    peer.knows = FeatureLevel(level);
    return peer;
  }
  void AddAppendOfLevel1(int shard, proto::PeerMessage* batch) const {
    proto::LogEntry* entry = FromNode2(shard, 3, batch)->mutable_append_request()->add_entries();
    entry->set_term(3);
    entry->set_index(1);
    entry->set_kind(static_cast<std::uint32_t>(raft::EntryKind::kCommand));
    proto::Command command;
    command.set_level(1);
    command.mutable_open_session();
    command.set_drawn_session(77);
    entry->set_data(command.SerializeAsString());
  }
  std::size_t HeartbeatsTo(std::uint32_t node, Duration time) {
    process_->transport.sent.clear();
    process_->loop.Pass(time);
    std::size_t count = 0;
    for (const auto& sent : process_->transport.Take(proto::PeerMessage::kHeartbeat)) {
      if (sent.to == NodeId(node)) ++count;
    }
    return count;
  }
};

// The cluster agrees on no level that this node does not know while it reports: so one faulty peer
// cannot end it by such a map.
TEST_F(FeatureLevelTest, AMapOfANewerLevelStopsTheNodeOnceTwoHaveItAndIsNotStored) {
  Start();
  const ring::ClusterMap newer = At(features::kNewest.value() + 1);
  HearMap(newer);
  HearMap(newer);
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
  EXPECT_THAT(process_->transport.Take(proto::PeerMessage::kMapQuestion), Not(IsEmpty()))
      << "the others are asked";
  HearMap(newer, /*from=*/3);
  EXPECT_EQ(fatal_.code(), Code::kUnsupported) << fatal_.ToString();
  EXPECT_THAT(fatal_.message(), HasSubstr("run ringfortd 9.9.9 or newer"));
  EXPECT_THAT(fatal_.message(), HasSubstr("its data stay as they are"));
  process_->loop.Pass(2s);
  EXPECT_FALSE(identity_.stored.has_map());
}

TEST_F(FeatureLevelTest, WithAStoredMapOfANewerLevelItDoesNotBegin) {
  wire::EncodeMap(At(features::kNewest.value() + 1), identity_.stored.mutable_map());
  Start();
  EXPECT_EQ(fatal_.code(), Code::kUnsupported);
  EXPECT_THAT(shards_.List(), IsEmpty()) << "nothing was made";
}

// [release.level-first]
TEST_F(FeatureLevelTest, TheLogFollowsTheMap) {
  Start();
  EXPECT_EQ(log_->feature_level(), FeatureLevel(0));
  HearMap(At(1));
  process_->loop.RunTasks();
  EXPECT_EQ(log_->feature_level(), FeatureLevel(1));
  EXPECT_EQ(identity_.stored.map().feature_level(), 1U) << "stored before anything of that level";
  process_->loop.Pass(2s);
  Crash();
  EmptyLog();
  identity_.stored.set_replicas_made(false);
  Start();
  EXPECT_EQ(log_->feature_level(), FeatureLevel(1)) << "as the stored map says, from the start";
}

// A process of an older release that was connected when the level was raised would not understand
// the next entry.
TEST_F(FeatureLevelTest, WhoDoesNotKnowTheLevelIsSentNothingAndNotHeard) {
  Start();
  process_->node->OnConnected(Knowing(2, 1), true);
  process_->node->OnConnected(Knowing(3, 0), true);
  process_->loop.RunTasks();
  EXPECT_GT(HeartbeatsTo(3, 500ms), 0U);
  HearMap(At(1));
  EXPECT_GT(HeartbeatsTo(2, 500ms), 0U);
  process_->transport.sent.clear();
  process_->node->OnConnected(Knowing(3, 0), true);
  process_->loop.RunTasks();
  const auto maps = process_->transport.Take(proto::PeerMessage::kMapAnswer);
  ASSERT_EQ(maps.size(), 1U) << "it learns why";
  EXPECT_EQ(maps.front().to, NodeId(3));
  proto::PeerMessage question;
  question.mutable_leave_question()->set_round(1);
  process_->node->OnMessage(Knowing(3, 0), env::Lane::kBulk, question.SerializeAsString());
  process_->loop.RunTasks();
  EXPECT_THAT(process_->transport.Take(proto::PeerMessage::kLeaveAnswer), IsEmpty());
  process_->node->OnMessage(Knowing(2, 1), env::Lane::kBulk, question.SerializeAsString());
  process_->loop.RunTasks();
  EXPECT_THAT(process_->transport.Take(proto::PeerMessage::kLeaveAnswer), Not(IsEmpty()));
}

// The run: the level is raised, this node has not heard of it, stores an entry of the new level,
// and goes back to the older release, which applies it in another way.
TEST_F(FeatureLevelTest, AnEntryOfTheNextLevelWaitsForTheMap) {
  Start();
  proto::PeerMessage batch;
  AddAppendOfLevel1(0, &batch);
  const auto accepted = [&] {
    process_->node->OnConnected(Knowing(2, 1), true);
    process_->node->OnMessage(Knowing(2, 1), env::Lane::kBulk, batch.SerializeAsString());
    const std::vector<proto::RaftMessage> sent = SentIn(100ms);
    return std::ranges::any_of(sent, [](const proto::RaftMessage& one) {
      return one.has_append_reply() && one.append_reply().accepted();
    });
  };
  EXPECT_FALSE(accepted());
  process_->node->OnConnected(Peer(2), true);
  HearMap(At(1));
  process_->loop.RunTasks();
  EXPECT_TRUE(accepted());
}

// Each answer is a whole map, on the lane of the heartbeats.
TEST_F(FeatureLevelTest, EntriesOfManyShardsAskForTheMapOnce) {
  peers_know_ = FeatureLevel(1);
  Start();
  proto::PeerMessage batch;
  for (int shard = 0; shard < kShards; ++shard) AddAppendOfLevel1(shard, &batch);
  for (int round = 0; round < 2; ++round) {
    process_->transport.sent.clear();
    Hear(batch);
    Hear(batch);
    EXPECT_THAT(process_->transport.Take(proto::PeerMessage::kMapQuestion), testing::SizeIs(1));
    process_->loop.Pass(1s);
  }
}

// [release.level-stays]: the meta group is begun anew from a copy that has missed a raise.
TEST_F(FeatureLevelTest, ANewerMapDoesNotLowerTheLevel) {
  peers_know_ = FeatureLevel(2);
  Start();
  HearMap(At(2, /*version=*/2));
  HearMap(At(1, /*version=*/3));
  process_->loop.Pass(3s);
  EXPECT_EQ(identity_.stored.map().version(), 3U);
  EXPECT_EQ(identity_.stored.map().feature_level(), 2U);
}

// The same run, at the node of that copy: its map is the newest, and it must take others' entries.
TEST_F(FeatureLevelTest, AMapThatIsNoNewerRaisesTheLevel) {
  peers_know_ = FeatureLevel(1);
  Start();
  HearMap(At(0, /*version=*/3));
  process_->transport.sent.clear();
  proto::PeerMessage batch;
  AddAppendOfLevel1(0, &batch);
  Hear(batch);
  const auto questions = process_->transport.Take(proto::PeerMessage::kMapQuestion);
  ASSERT_THAT(questions, testing::SizeIs(1));
  EXPECT_LT(questions[0].message.map_question().newer_than(), 3U) << "or nobody answers";
  HearMap(At(1, /*version=*/3));
  process_->loop.Pass(3s);
  EXPECT_EQ(log_->feature_level(), FeatureLevel(1));
  EXPECT_EQ(identity_.stored.map().version(), 3U);
}

// An entry of a kind that is not known is of a newer level, or of a faulty peer: the map tells.
TEST_F(FeatureLevelTest, AnEntryOfAnUnknownKindIsNotTakenAndTheMapAskedFor) {
  Start();
  const Term before = log_->SyncedHardState(ShardId(0))->term;
  proto::PeerMessage batch;
  proto::RaftMessage* message = FromNode2(0, 3, &batch);
  proto::AppendRequest* append = message->mutable_append_request();
  proto::LogEntry* entry = append->add_entries();
  entry->set_term(3);
  entry->set_index(1);
  entry->set_kind(3);
  process_->transport.sent.clear();
  Hear(batch);
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
  EXPECT_EQ(log_->SyncedHardState(ShardId(0))->term, before);
  EXPECT_THAT(process_->transport.Take(proto::PeerMessage::kMapQuestion), testing::SizeIs(2));
  for (const std::uint32_t node : {2U, 3U}) HearMap(At(features::kNewest.value() + 1), node);
  EXPECT_EQ(fatal_.code(), Code::kUnsupported) << fatal_.ToString();
}

}  // namespace
}  // namespace ringfort::node
