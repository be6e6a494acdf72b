// A node of three that is left alone: an operator begins a shard anew from its copy. A crash
// between any two steps leaves the old copy or the new one, the old data are kept, and a replica of
// an epoch that is over takes part in nothing and is not deleted [member.new-epoch].
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/meta_recovery.h"
#include "storage/encoding.h"
#include "tests/unit/node/lone_node.h"
#include "tests/unit/node/whole_snapshot.h"
#include "wire/raft_codec.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using Kind = proto::PeerMessage::BodyCase;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr std::uint64_t kFirstEpoch = raft::MakeEpoch(1, NodeId(1));

class NodeRecovery : public LoneNodeTest {
 protected:
  NodeRecovery() { identity_.stored.mutable_record()->set_feature_level(1); }

  std::optional<proto::Response> asked_;
  void AskToRecover(bool dry_run = false, bool accept_loss = false) {
    asked_.reset();
    std::vector<Incoming> requests(1);
    requests[0].request.set_shard(0);
    requests[0].request.mutable_recover_shard()->set_dry_run(dry_run);
    requests[0].request.mutable_recover_shard()->set_accept_loss(accept_loss);
    requests[0].reply = [this](const proto::Response& response) { asked_ = response; };
    process_->node->Handle(std::move(requests));
  }
  proto::Response Recover(bool dry_run = false) {
    AskToRecover(dry_run);
    process_->loop.Pass(3s);
    EXPECT_TRUE(asked_.has_value());
    return asked_.value_or(proto::Response());
  }
  proto::ReplicaStatus OwnReplica() {
    const proto::NodeStatus status = OwnStatus();
    for (const proto::ReplicaStatus& replica : status.replicas()) {
      if (replica.shard() == 0) return replica;
    }
    return {};
  }
  std::vector<storage::Generation> Generations() const {
    std::vector<storage::Generation> generations;
    for (const auto& name : shards_.List()) {
      if (name.shard == ShardId(0)) generations.push_back(name.generation);
    }
    return generations;
  }
  void Restart() {
    Crash();
    Start();
  }
  void HearAll(const proto::PeerMessage& message) {
    env::PeerIdentity from = Peer(2);
    from.knows = FeatureLevel(1);
    process_->node->OnMessage(from, env::Lane::kBulk, message.SerializeAsString());
    process_->loop.RunTasks();
  }
  static proto::PeerMessage EpochOfShard0(std::uint64_t epoch) {
    proto::PeerMessage message;
    message.mutable_epoch()->set_shard(0);
    message.mutable_epoch()->set_epoch(epoch);
    return message;
  }
  /// Recover, where node 2 answers the survey with `copy`.
  proto::Response RecoverBeside(const proto::ShardCopy& copy, bool accept_loss = false) {
    process_->transport.sent.clear();
    AskToRecover(/*dry_run=*/false, accept_loss);
    process_->loop.RunTasks();
    return AnswerSurvey(copy);
  }
  /// As node 2. Returns what the operator hears then.
  proto::Response AnswerSurvey(const proto::ShardCopy& copy) {
    proto::PeerMessage message;
    proto::ShardCopyAnswer* answer = message.mutable_epoch()->mutable_answer();
    for (const auto& sent : process_->transport.Take(Kind::kEpoch)) {
      answer->set_question(sent.message.epoch().question());
    }
    *answer->mutable_copy() = copy;
    answer->mutable_copy()->set_node(2);
    HearAll(message);
    process_->loop.Pass(3s);
    return asked_.value();
  }
  void Fill(const SnapshotRoute& route) {
    for (const proto::PeerMessage& message : WholeSnapshot(route)) HearAll(message);
  }
  /// How many copies were discarded.
  std::uint32_t DiscardVoid() {
    std::vector<Incoming> requests(1);
    requests[0].request.mutable_discard_void();
    std::optional<proto::Response> answer;
    requests[0].reply = [&](const proto::Response& response) { answer = response; };
    process_->node->Handle(std::move(requests));
    process_->loop.Pass(3s);
    return answer.value().void_discarded().copies();
  }
};

TEST_F(NodeRecovery, ADryRunChangesNothing) {
  Start();
  const proto::Response answer = Recover(/*dry_run=*/true);
  ASSERT_TRUE(answer.has_shard_recovery()) << answer.error().message();
  const proto::ShardRecovery& found = answer.shard_recovery();
  EXPECT_EQ(found.refused(), "");
  EXPECT_THAT(found.copies(), SizeIs(1));
  EXPECT_EQ(found.newest(), 1U);
  EXPECT_THAT(found.unresponsive(), ElementsAre(2, 3));
  EXPECT_EQ(found.epoch(), kFirstEpoch);
  EXPECT_EQ(OwnReplica().epoch(), 0U);
  EXPECT_THAT(Generations(), ElementsAre(storage::Generation(1)));
}

TEST_F(NodeRecovery, BeginsTheShardAnewAsItsOnlyVoter) {
  Start();
  const proto::Response answer = Recover();
  ASSERT_TRUE(answer.has_shard_recovery()) << answer.error().message();
  process_->loop.Pass(5s);
  for (int start = 0; start < 2; ++start) {
    const proto::ReplicaStatus replica = OwnReplica();
    EXPECT_EQ(replica.epoch(), kFirstEpoch);
    EXPECT_EQ(replica.role(), proto::ReplicaStatus::PRIMARY);
    EXPECT_TRUE(replica.serving());
    EXPECT_GT(replica.last(), std::uint64_t{1} << 32);
    EXPECT_GE(replica.term(), answer.shard_recovery().term());
    EXPECT_THAT(Generations(), SizeIs(2)) << "the old data are kept";
    const proto::NodeStatus status = OwnStatus();
    ASSERT_THAT(status.void_copies(), SizeIs(1));
    EXPECT_TRUE(status.void_copies(0).data_only());
    Restart();
    process_->loop.Pass(5s);
  }
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
  // It leads, so it is not done twice.
  EXPECT_THAT(Recover().error().message(), HasSubstr("has a primary"));
}

// The run: x is on {2, 3}; 3 is gone, 2 has started and still reads its replicas. Was it taken for
// a node without a copy, x would be lost though a majority may form.
TEST_F(NodeRecovery, IsRefusedWhileANodeCannotSayWhatCopyItHas) {
  peers_know_ = FeatureLevel(1);
  Start();
  proto::ShardCopy copy;
  copy.set_busy("it is starting");
  EXPECT_THAT(RecoverBeside(copy).error().message(), HasSubstr("node 2 may have a newer copy"));
  EXPECT_EQ(OwnReplica().epoch(), 0U);
}

// The run: node 3 began the shard anew and is down now; only node 2 has heard of it. A beginning
// here got a lower epoch, took writes, and was void as soon as node 2 spoke.
TEST_F(NodeRecovery, HeedsTheEpochThatANodeWithoutACopyKnows) {
  peers_know_ = FeatureLevel(1);
  Start();
  proto::ShardCopy none;
  none.set_known_epoch(raft::MakeEpoch(1, NodeId(3)));
  EXPECT_THAT(RecoverBeside(none).error().message(), HasSubstr("is void"));
  EXPECT_EQ(RecoverBeside(none, /*accept_loss=*/true).shard_recovery().epoch(),
            raft::MakeEpoch(2, NodeId(1)));
}

// The run: two operators at once. The other's new beginning serves, and this one would void it.
TEST_F(NodeRecovery, IsRefusedWhenAnotherBeginsTheShardAnewDuringTheSurvey) {
  peers_know_ = FeatureLevel(1);
  Start();
  AskToRecover();
  process_->loop.RunTasks();
  HearAll(EpochOfShard0(1));
  process_->loop.Pass(3s);
  ASSERT_TRUE(asked_.has_value());
  EXPECT_THAT(asked_->error().message(), HasSubstr("changed meanwhile"));
}

TEST_F(NodeRecovery, AcceptsNoLossOfWhatWasBegunDuringTheSurvey) {
  peers_know_ = FeatureLevel(1);
  Start();
  AskToRecover(/*dry_run=*/false, /*accept_loss=*/true);
  process_->loop.RunTasks();
  HearAll(EpochOfShard0(1));
  proto::ShardCopy late;
  late.set_known_epoch(1);
  EXPECT_THAT(AnswerSurvey(late).error().message(), HasSubstr("changed meanwhile"));
}

TEST_F(NodeRecovery, ANodeThatIsStartingSaysSo) {
  Start();
  Crash();
  introduces_ = false;
  Start();
  process_->transport.sent.clear();
  proto::PeerMessage question;
  question.mutable_epoch()->set_question(7);
  env::PeerIdentity from = Peer(2);
  from.knows = FeatureLevel(1);
  process_->node->OnMessage(from, env::Lane::kBulk, question.SerializeAsString());
  const auto answers = process_->transport.Take(Kind::kEpoch);
  ASSERT_THAT(answers, SizeIs(1));
  EXPECT_EQ(answers[0].message.epoch().answer().question(), 7U);
  EXPECT_EQ(answers[0].message.epoch().answer().copy().busy(), "it is starting");
}

TEST_F(NodeRecovery, IsRefusedBeforeTheUpgradeIsFinalized) {
  identity_.stored.mutable_record()->set_feature_level(0);
  Start();
  const proto::Response answer = Recover();
  EXPECT_EQ(static_cast<Code>(answer.error().code()), Code::kUnsupported);
  EXPECT_THAT(answer.error().message(), HasSubstr("upgrade finalize"));
}

// The run: the identity says that the new epoch is in force, the log does not know of it yet, and
// the only copy is called void at the next start.
TEST_F(NodeRecovery, ACrashBetweenAnyTwoStepsLeavesTheOldCopyOrTheNewOne) {
  int old_ones = 0;
  int new_ones = 0;
  for (int tasks = 0; tasks < 60; ++tasks) {
    EmptyLog();
    shards_.Wipe();
    identity_.stored.set_replicas_made(false);
    identity_.stored.clear_epochs();
    identity_.stored.clear_kept();
    Start();
    AskToRecover();
    for (int i = 0; i < tasks; ++i) process_->loop.RunTask();
    Crash();
    Start();
    const proto::NodeStatus status = OwnStatus();
    ASSERT_THAT(status.replicas(), SizeIs(kShards)) << "after " << tasks << " tasks";
    const std::uint64_t epoch = OwnReplica().epoch();
    (epoch == 0 ? old_ones : new_ones) += 1;
    EXPECT_THAT(Generations(), SizeIs(epoch == 0 ? 1 : 2)) << "after " << tasks << " tasks";
    EXPECT_EQ(status.void_copies_size(), epoch == 0 ? 0 : 1) << "after " << tasks << " tasks";
    EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
    Crash();
  }
  EXPECT_GT(old_ones, 0);
  EXPECT_GT(new_ones, 0);
}

TEST_F(NodeRecovery, AReplicaOfAnEpochThatIsOverTakesPartInNothing) {
  Start();
  HearAll(EpochOfShard0(1));
  for (int start = 0; start < 2; ++start) {
    const proto::NodeStatus status = OwnStatus();
    EXPECT_THAT(status.replicas(), SizeIs(kShards - 1));
    ASSERT_THAT(status.void_copies(), SizeIs(1));
    EXPECT_EQ(status.void_copies(0).shard_epoch(), 1U);
    EXPECT_FALSE(status.void_copies(0).data_only());
    for (const proto::RaftMessage& message : SentIn(5s)) EXPECT_NE(message.shard(), 0U);
    EXPECT_THAT(Generations(), ElementsAre(storage::Generation(1))) << "nothing is deleted";
    Restart();
  }
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

// Nobody destroys it, and nothing is put in its place, before an operator says so.
TEST_F(NodeRecovery, AVoidReplicaStaysUntilItIsDiscarded) {
  Start();
  HearAll(EpochOfShard0(1));
  const std::uint32_t own = OwnStatus().void_copies(0).replica();
  proto::PeerMessage no_member;
  no_member.mutable_stale_replica_answer()->set_replica(own);
  HearAll(no_member);
  const SnapshotRoute route{.to = 70'001, .from = 70'000, .term = 1 << 20, .epoch = 1};
  Fill(route);
  EXPECT_THAT(OwnStatus().void_copies(), SizeIs(1));
  EXPECT_THAT(Generations(), ElementsAre(storage::Generation(1)));

  EXPECT_EQ(DiscardVoid(), 1U);
  EXPECT_THAT(OwnStatus().void_copies(), IsEmpty());
  EXPECT_THAT(Generations(), IsEmpty());
  Fill(route);
  EXPECT_EQ(OwnReplica().epoch(), 1U) << "now another is made there";
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

// The run: two beginnings of the same count. The one that lost had come further with its ids and
// terms, and the move of the other waited for this node for ever.
class AfterTwoBeginnings : public NodeRecovery {
 protected:
  static constexpr SnapshotRoute kLoser{.to = 70'002, .from = 70'000, .term = 1 << 21, .epoch = 1};
  static constexpr SnapshotRoute kWinner{
      .to = 70'001, .from = 70'000, .term = 1 << 20, .epoch = 2, .transfer = 78};

  void DiscardTheLoser() {
    Start();
    HearAll(EpochOfShard0(kLoser.epoch));
    ASSERT_EQ(DiscardVoid(), 1U);
    Fill(kLoser);
    ASSERT_EQ(OwnReplica().epoch(), kLoser.epoch);
    HearAll(EpochOfShard0(kWinner.epoch));
    ASSERT_EQ(DiscardVoid(), 1U);
  }
};

TEST_F(AfterTwoBeginnings, TheWinnerMayUseLowerIdsAndTerms) {
  DiscardTheLoser();
  Fill(kWinner);
  EXPECT_EQ(OwnReplica().epoch(), kWinner.epoch);
}

TEST_F(AfterTwoBeginnings, ASnapshotOfTheLoserDoesNotReplaceTheWinnersCopy) {
  DiscardTheLoser();
  Fill(kWinner);
  Fill({.to = kWinner.to,
        .from = 69'999,
        .term = kLoser.term,
        .epoch = kLoser.epoch,
        .transfer = 79,
        .index = 50});
  process_->loop.Pass(1s);
  EXPECT_EQ(OwnReplica().epoch(), kWinner.epoch);
  EXPECT_EQ(OwnReplica().last(), kWinner.index);
}

TEST_F(AfterTwoBeginnings, OnlyTheWinnerIsTakenAfterARestart) {
  DiscardTheLoser();
  Restart();
  Fill(kLoser);
  EXPECT_EQ(OwnReplica().epoch(), 0U);
  Fill(kWinner);
  EXPECT_EQ(OwnReplica().epoch(), kWinner.epoch);
}

/// Shard 0 has a put that is not committed, in the oldest segment of a log that is over its budget.
class VoidCopyInAFullLog : public NodeRecovery {
 protected:
  VoidCopyInAFullLog() {
    options_.log_compactor.log_bytes_max = 1;
    peers_know_ = FeatureLevel(1);
  }
  void StartWithAPut() {
    Start();
    proto::Command open;
    open.mutable_open_session();
    proto::Command put;
    put.mutable_write()->set_session(1);
    put.mutable_write()->set_sequence(1);
    put.mutable_write()->add_operations()->mutable_key()->set_shard_key("k");
    proto::PeerMessage batch;
    proto::AppendRequest* append = FromNode2(0, 3, &batch)->mutable_append_request();
    for (const proto::Command& command : {open, put}) {
      proto::LogEntry* entry = append->add_entries();
      entry->set_term(3);
      entry->set_index(static_cast<std::uint64_t>(append->entries_size()));
      entry->set_kind(static_cast<std::uint32_t>(raft::EntryKind::kCommand));
      entry->set_data(command.SerializeAsString());
    }
    HearAll(batch);
    BeginSegment();
    process_->loop.Pass(3s);  // They are written again, and then nothing more may be.
    BeginSegment();
  }
  void BeginSegment() {
    while (log_->usage().oldest.empty()) {
      proto::PeerMessage batch;
      FromNode2(1, ++term_, &batch)->mutable_append_request();
      HearAll(batch);
    }
  }
  bool HasThePut(storage::Generation generation) {
    const auto data = shards_.Open({ShardId(0), generation}).value();
    return data->Get(storage::EncodeDataKey("k", ""), storage::ReadDepth::kDisk)->has_value();
  }
  bool IsCut() const { return log_->WrittenBase(ShardId(0))->index == LogIndex(2); }

  std::uint64_t term_ = 3;
};

// [member.void-log]. The run: nobody cuts its log, so no later segment can go either, and the disk
// fills up.
TEST_F(VoidCopyInAFullLog, GivesItsEntriesToItsData) {
  StartWithAPut();
  ASSERT_FALSE(HasThePut(storage::Generation(1)));
  HearAll(EpochOfShard0(1));
  process_->loop.Pass(3s);
  EXPECT_TRUE(IsCut());
  Restart();
  const proto::NodeStatus status = OwnStatus();
  ASSERT_THAT(status.void_copies(), SizeIs(1));
  EXPECT_EQ(status.void_copies(0).last_index(), 2U);
  EXPECT_EQ(status.void_copies(0).last_term(), 3U);
  AskToRecover(/*dry_run=*/false, /*accept_loss=*/true);
  process_->loop.Pass(3s);
  ASSERT_TRUE(asked_->has_shard_recovery()) << asked_->error().message();
  EXPECT_TRUE(HasThePut(log_->WrittenGeneration(ShardId(0))));
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

TEST_F(VoidCopyInAFullLog, HasInItsLogWhatCameRightBehindTheEpoch) {
  StartWithAPut();
  proto::PeerMessage batch;
  proto::AppendRequest* append = FromNode2(0, 3, &batch)->mutable_append_request();
  append->set_previous_index(2);
  append->set_previous_term(3);
  append->add_entries()->set_index(3);
  append->mutable_entries(0)->set_term(3);
  Hear(EpochOfShard0(1));
  Hear(batch);
  process_->loop.Pass(3s);
  EXPECT_EQ(log_->WrittenBase(ShardId(0))->index, LogIndex(3));
}

// The run: after a crash it is a replica again, and has applied what is not committed.
TEST_F(VoidCopyInAFullLog, StaysAsItIsUntilTheEpochIsStored) {
  StartWithAPut();
  identity_.failure = Status(Code::kDiskFull, "no room");
  HearAll(EpochOfShard0(1));
  process_->loop.Pass(3s);
  EXPECT_FALSE(HasThePut(storage::Generation(1)));
  identity_.failure = Status::Ok();
  process_->loop.Pass(3s);
  EXPECT_TRUE(IsCut());
}

// The run: the void replica is still counted as a follower by what its cell says to heartbeats, and
// the primary of the epoch that is over keeps its lease by it.
TEST_F(NodeRecovery, AVoidReplicaIsNotCountedByHeartbeats) {
  Start();
  proto::PeerMessage append;
  proto::RaftMessage* message = FromNode2(0, 9, &append);
  message->mutable_append_request();
  HearAll(append);
  proto::PeerMessage beat;
  beat.mutable_heartbeat()->set_sequence(1);
  beat.mutable_heartbeat()->set_list_version(1);
  beat.mutable_heartbeat()->set_has_list(true);
  proto::LedShard* led = beat.mutable_heartbeat()->add_leads();
  led->set_shard(0);
  led->set_term(9);
  const auto named = [&] {
    process_->transport.sent.clear();
    beat.mutable_heartbeat()->set_sequence(beat.heartbeat().sequence() + 1);
    HearAll(beat);
    const auto acks = process_->transport.Take(Kind::kHeartbeatAck);
    return acks.empty() ? -1 : acks.back().message.heartbeat_ack().not_followed_size();
  };
  EXPECT_EQ(named(), 0) << "it follows";
  HearAll(EpochOfShard0(1));
  EXPECT_EQ(named(), 1);
}

TEST_F(NodeRecovery, TheMetaGroupBeginsWithTheNewestMapInWhichItsNodeHasAPlace) {
  const ring::ClusterMap of_copy = *MapOf(identity_.stored.record());
  ring::ClusterMap known = of_copy;
  known.access.only_granted = true;
  EXPECT_EQ(MapToBeginWith(known, of_copy, NodeId(1)), known) << "the copy's was not committed";
  known.version = known.version + 1;
  EXPECT_EQ(MapToBeginWith(of_copy, known, NodeId(1)), known);
  ring::ClusterMap without = known;
  without.nodes[0].state = ring::NodeState::kRemoved;
  without.nodes.erase(without.nodes.begin() + 1);
  EXPECT_EQ(MapToBeginWith(without, of_copy, NodeId(1)), known);
}

TEST_F(NodeRecovery, WhoSpeaksInAnOlderEpochIsToldSo) {
  Start();
  ASSERT_TRUE(Recover().has_shard_recovery());
  process_->transport.sent.clear();
  proto::PeerMessage batch;
  FromNode2(0, 9, &batch)->mutable_vote_request()->set_last_term(8);
  HearAll(batch);
  HearAll(batch);
  std::vector<std::uint64_t> told;
  for (const auto& sent : process_->transport.Take(Kind::kEpoch)) {
    EXPECT_EQ(sent.to, NodeId(2));
    told.push_back(sent.message.epoch().epoch());
  }
  EXPECT_THAT(told, ElementsAre(kFirstEpoch)) << "and not again at once";
  EXPECT_EQ(OwnReplica().epoch(), kFirstEpoch);
}

}  // namespace
}  // namespace ringfort::node
