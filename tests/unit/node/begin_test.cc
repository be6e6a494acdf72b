// From a stored record to replicas: they are made as voters once, and never in the place of lost
// ones [identity.replica-id], [log.damage].
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "node/status_queue.h"
#include "tests/unit/node/lone_node.h"
#include "wire/status_codec.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using Kind = proto::PeerMessage::BodyCase;
using testing::SizeIs;

struct Client final : env::Requester {
  [[nodiscard]] std::uint64_t number() const override { return 1; }
  [[nodiscard]] bool has_left() const override { return left; }
  [[nodiscard]] bool has_limits() const override { return false; }
  [[nodiscard]] Duration WaitToRead(MonotonicTime /*now*/) const override { return {}; }
  void Charge(std::size_t /*bytes*/, MonotonicTime /*now*/) const override {}
  bool left = false;
};

class BeginTest : public LoneNodeTest {
 protected:
  /// What node 2 hears when it says that it leads shard 0 in term 7.
  proto::HeartbeatAck AnswerToNode2() {
    proto::PeerMessage message;
    message.mutable_heartbeat()->set_sequence(1);
    message.mutable_heartbeat()->set_list_version(1);
    message.mutable_heartbeat()->set_has_list(true);
    message.mutable_heartbeat()->add_leads()->set_term(7);
    process_->node->OnMessage(Peer(2), env::Lane::kLiveness, message.SerializeAsString());
    const auto acks = process_->transport.Take(Kind::kHeartbeatAck);
    EXPECT_THAT(acks, SizeIs(1));
    return acks.empty() ? proto::HeartbeatAck() : acks[0].message.heartbeat_ack();
  }

  /// Its answers when node 2 asks for its vote in every shard.
  std::vector<proto::RaftMessage> AskForVotes() {
    proto::PeerMessage message;
    for (int shard = 0; shard < kShards; ++shard) {
      proto::RaftMessage* request = FromNode2(shard, 9, &message);
      request->mutable_vote_request()->set_last_index(100);
      request->mutable_vote_request()->set_last_term(8);
    }
    process_->transport.sent.clear();
    Hear(message);
    // Less than until a replica asks for votes by itself.
    std::vector<proto::RaftMessage> sent = SentIn(15ms);
    std::erase_if(sent, [](const auto& one) { return !one.has_vote_reply(); });
    return sent;
  }
  std::size_t AnswersToVoteRequests() { return AskForVotes().size(); }
};

TEST_F(BeginTest, TheFirstStartMakesVotersAndNotesIt) {
  Start();
  EXPECT_TRUE(identity_.stored.replicas_made());
  EXPECT_THAT(OwnStatus().replicas(), SizeIs(kShards));
  EXPECT_EQ(AnswersToVoteRequests(), kShards);
  Crash();
  Start();
  EXPECT_THAT(OwnStatus().replicas(), SizeIs(kShards)) << "and they last";
}

// [node.bounded]. Each question began a walk over all replicas at once, and all had their turn
// between two requests.
TEST_F(BeginTest, OnlyAFewWaitForTheStatusAndTheyTakeTurns) {
  Start();
  std::vector<std::shared_ptr<Client>> answered;
  const auto ask = [&](const std::shared_ptr<Client>& client, std::size_t times) {
    std::vector<Incoming> requests(times);
    for (Incoming& one : requests) {
      one.request.mutable_get_node_status();
      one.requester = client;
      one.reply = [&, client](const proto::Response& response) {
        if (response.has_node_status()) answered.push_back(client);
      };
    }
    process_->node->Handle(std::move(requests));
  };
  const auto greedy = std::make_shared<Client>();
  const auto gone = std::make_shared<Client>();
  const auto modest = std::make_shared<Client>();
  ask(greedy, 1000);
  ask(gone, 1);
  gone->left = true;
  ask(modest, 1);
  for (int i = 0; i < 30; ++i) ask(std::make_shared<Client>(), 16);
  ask(nullptr, 1);
  process_->loop.RunTasks();
  EXPECT_EQ(std::ranges::count(answered, greedy), 16);
  EXPECT_EQ(std::ranges::count(answered, gone), 0);
  ASSERT_THAT(answered, SizeIs(256 + 15 + 1)) << "those who come late get one place each";
  EXPECT_EQ(answered[1], nullptr) << "the node's own pages";
  EXPECT_EQ(answered[2], modest);
}

// Where a loop hangs, a client's old questions must not keep out his new ones.
TEST(StatusQueue, AQuestionGivesUpItsPlaceAtItsDeadline) {
  StatusQueue queue;
  std::vector<Code> told;
  const auto reply = [&told](const proto::Response& response) {
    told.push_back(wire::DecodeStatus(response.error()).code());
  };
  MonotonicTime now;
  for (int i = 0; i < 100; ++i, now += 1s) queue.Add({{}, reply, nullptr, now + 700ms}, now);
  EXPECT_EQ(told, std::vector(99, Code::kDeadlineExceeded));
}

// The run: this node votes, its log is lost, and a new voter at term 0 in its place votes again.
TEST_F(BeginTest, ALogThatLostItsReplicasGetsNoNewOnes) {
  Start();
  Crash();
  EmptyLog();
  Start();
  const proto::NodeStatus status = OwnStatus();
  EXPECT_TRUE(status.waiting_for().empty()) << status.waiting_for();
  EXPECT_THAT(status.replicas(), SizeIs(0));
  EXPECT_EQ(AnswersToVoteRequests(), 0U);
  const proto::HeartbeatAck ack = AnswerToNode2();
  ASSERT_THAT(ack.not_followed(), SizeIs(1)) << "the shard is named as absent";
  EXPECT_EQ(ack.not_followed(0).term(), 0U);
  process_->loop.Pass(5s);
  EXPECT_THAT(process_->transport.Take(Kind::kRaft), SizeIs(0)) << "it asks nobody for votes";
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

// The run: three nodes are created with different leases, by one with the shortest. Were this one
// to ask for longer promises, those that start anew would wait too short [lease.longest-promise].
TEST_F(BeginTest, ALongerLeaseThanTheClusterWasCreatedWithEndsTheNode) {
  identity_.stored.mutable_record()->set_longest_promise_ms(199);
  Start();
  EXPECT_EQ(fatal_.code(), Code::kInvalidArgument);
  EXPECT_THAT(fatal_.message(), testing::HasSubstr("--lease_ms=200"));
  EXPECT_EQ(AnswersToVoteRequests(), 0U);
}

TEST_F(BeginTest, TheReplicasLastBeforeTheNoteThatTheyWereMade) {
  identity_.failure = Status(Code::kIoError, "no");
  Start();
  EXPECT_EQ(fatal_.code(), Code::kIoError) << "no vote without the note";
  EXPECT_EQ(AnswersToVoteRequests(), 0U);
  Crash();
  EXPECT_THAT(log_->TakeRecovery().shards, SizeIs(kShards + 1)) << "and the meta group";
}

TEST_F(BeginTest, ACrashBeforeTheNoteIsMadeGood) {
  for (const bool made : {false, true}) {
    EmptyLog();
    if (made) {
      Start();
      Crash();
    }
    identity_.stored.set_replicas_made(false);
    Start();
    EXPECT_TRUE(identity_.stored.replicas_made());
    EXPECT_THAT(OwnStatus().replicas(), SizeIs(kShards));
    EXPECT_EQ(AnswersToVoteRequests(), kShards);
    Crash();
  }
}

TEST_F(BeginTest, SaysThatItsLogWasTorn) {
  const auto said = testing::Contains(testing::HasSubstr("torn write"));
  Start();
  Crash();
  Start();
  EXPECT_THAT(lines_, testing::Not(said));
  Crash(sim::Unsynced::kTorn);
  Start();
  EXPECT_THAT(lines_, said);
}

// [log.relaxed], the run: nodes store a new map, the meta group forgets it, and makes another of
// the same version.
TEST_F(BeginTest, TheMetaGroupSyncsAlsoWithRelaxedDurability) {
  EmptyLog(/*relaxed=*/true);
  Start();
  for (const int shard : {0, MetaShard()}) {
    proto::PeerMessage batch;
    proto::AppendRequest* append = FromNode2(shard, 3, &batch)->mutable_append_request();
    Hear(batch);  // The term is synced in any case.
    process_->loop.Pass(100ms);
    proto::LogEntry* entry = append->add_entries();
    entry->set_term(3);
    entry->set_index(1);
    entry->set_kind(static_cast<std::uint32_t>(raft::EntryKind::kCommand));
    Hear(batch);
    process_->loop.Pass(100ms);
    const ShardId id(static_cast<std::uint32_t>(shard));
    ASSERT_TRUE(log_->Read(id, LogIndex(1), LogIndex(1), 0).ok());
    EXPECT_EQ(log_->HasSynced(id, LogIndex(1)), shard == MetaShard());
  }
}

// [lease.new-replica]
TEST_F(BeginTest, TheLockoutCountsFromTheLockOfTheDirectory) {
  Start();
  const MonotonicTime start = process_->loop.Now();  // Of each process.
  for (const auto& [locked_at, left] :
       {std::pair(kForever, 200ms), {start, 200ms}, {start - 150ms, 50ms}, {start - 300ms, 0ms}}) {
    Crash();
    options_.directory_locked_at = locked_at;
    Start();
    const std::vector<proto::RaftMessage> votes = AskForVotes();
    ASSERT_THAT(votes, SizeIs(kShards));
    for (const proto::RaftMessage& vote : votes) {
      EXPECT_TRUE(vote.vote_reply().granted());
      EXPECT_EQ(vote.vote_reply().lockout_left_ns(), Duration(left).count());
    }
  }
}

using EarlyPeers = LoneNodeTest;

TEST_F(EarlyPeers, ARecordBeforeTheStartBeginsTheNodeOnce) {
  proto::PeerMessage message;
  *message.mutable_bootstrap_record() = identity_.stored.record();
  identity_.stored.clear_record();
  Make();
  process_->node->OnMessage(Peer(2), env::Lane::kLiveness, message.SerializeAsString());
  process_->loop.Pass(std::chrono::seconds(5));
  const int replicas = OwnStatus().replicas_size();
  ASSERT_GT(replicas, 0);
  const std::size_t said = lines_.size();
  process_->node->Start();
  process_->loop.RunTasks();
  EXPECT_EQ(lines_.size(), said) << lines_.back();
  EXPECT_EQ(OwnStatus().replicas_size(), replicas);
}

// The run: a node starts again, and its port is open before it has begun. A peer hands it the
// record, and it said that it serves. Then somebody asks for its status, which looked into a map
// that is not there.
TEST_F(EarlyPeers, DoNotMakeANodeServeThatHasNotBegun) {
  proto::PeerMessage message;
  *message.mutable_bootstrap_record() = identity_.stored.record();
  Make();
  process_->node->OnConnected(Peer(2), /*has_record=*/true);
  EXPECT_THAT(OwnStatus().waiting_for(), testing::HasSubstr("starting"));
  process_->node->OnMessage(Peer(2), env::Lane::kLiveness, message.SerializeAsString());
  EXPECT_THAT(OwnStatus().waiting_for(), testing::HasSubstr("starting"));
}

// The run: his right is a grant, and a denial is final for a client.
TEST_F(BeginTest, DeniesNothingBeforeItKnowsTheGrants) {
  Make();
  const auto ask = [this] {
    std::vector<Incoming> requests(1);
    requests[0].request.mutable_meta()->mutable_change_access();
    requests[0].who = std::make_shared<auth::Identity>(auth::Identity{.name = "ada"});
    Code code = Code::kOk;
    requests[0].reply = [&code](const proto::Response& response) {
      code = wire::DecodeStatus(response.error()).code();
    };
    process_->node->Handle(std::move(requests));
    return code;
  };
  EXPECT_EQ(ask(), Code::kUnavailable);
  process_->node->Start();
  process_->loop.RunTasks();
  EXPECT_EQ(ask(), Code::kPermissionDenied);
}

// /readyz and the tools take an empty line for "it serves".
TEST_F(BeginTest, SaysWhatItWaitsForUntilItsReplicasAreLoaded) {
  Make(/*in_order=*/false);
  EXPECT_THAT(OwnStatus().waiting_for(), testing::HasSubstr("starting"));
  process_->node->Start();
  EXPECT_THAT(OwnStatus().waiting_for(), testing::HasSubstr("being loaded"));
  EXPECT_THAT(lines_, testing::Not(testing::Contains("serving")));
}

// The run: four long scans fill the pool. Nothing that a restarted peer says counts before its
// start is stored, and that waited for them.
TEST_F(BeginTest, APeersNewStartIsStoredThoughReadsFillThePool) {
  log_pool_is_free_ = true;
  Start(/*in_order=*/false);
  while (process_->pool.RunNewest()) process_->loop.RunTasks();
  env::PeerIdentity restarted = Knowing(2);
  restarted.boot = BootNumber(2);
  process_->node->OnConnected(restarted, true);
  process_->loop.RunTasks();
  EXPECT_TRUE(std::ranges::any_of(identity_.stored.seen(), [](const proto::SeenLife& seen) {
    return seen.node() == 2 && seen.life().boot() == 2;
  }));
}

// Thousands of clients ask again and again while one shard has no primary.
TEST_F(BeginTest, AClientThatHasTheMapIsNotSentIt) {
  Start();
  const auto shards_sent = [this](std::uint64_t newer_than) {
    int shards = -1;
    std::vector<Incoming> requests(1);
    requests[0].request.mutable_get_map()->set_newer_than(newer_than);
    requests[0].reply = [&](const proto::Response& answer) { shards = answer.map().shards_size(); };
    process_->node->Handle(std::move(requests));
    return shards;
  };
  EXPECT_EQ(shards_sent(0), kShards);
  EXPECT_EQ(shards_sent(ring::kFirstMapVersion.value()), 0);
}

// One read of a connection held 1,800 of them: with thousands of shards the loop stood for a
// second.
TEST_F(BeginTest, OnlyAFewMapsAreMadeAtOnce) {
  Start();
  int maps = 0;
  int refused = 0;
  std::vector<Incoming> requests(1000);
  for (Incoming& one : requests) {
    one.request.mutable_get_map();
    one.reply = [&](const proto::Response& answer) { ++(answer.has_map() ? maps : refused); };
  }
  process_->node->Handle(std::move(requests));
  EXPECT_EQ(maps, 16);
  EXPECT_EQ(refused, 984);
}

}  // namespace
}  // namespace ringfort::node
