// Replicas that come and go while a node runs [member.removal]: ids only grow, what was destroyed
// does not come back, and nobody's data are dropped under a reader or kept for ever.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ring/hash_ring.h"
#include "tests/unit/node/lone_node.h"
#include "tests/unit/node/whole_snapshot.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using Kind = proto::PeerMessage::BodyCase;
using testing::ElementsAre;
using testing::Gt;
using testing::IsEmpty;
using testing::Ne;
using testing::Not;
using testing::SizeIs;

constexpr std::uint32_t kNew = 9;

class Replicas : public LoneNodeTest {
 protected:
  using LoneNodeTest::LoneNodeTest;

  /// The first replica of shard 0 on this node.
  std::uint32_t Own() const {
    for (const proto::Member& member : identity_.stored.record().shards(0).members()) {
      if (member.node() == 1) return member.replica();
    }
    return 0;
  }
  /// The beginning of a snapshot for replica `to` of shard 0, and all of it.
  static proto::PeerMessage Begin(std::uint32_t to) { return WholeSnapshot({.to = to})[0]; }
  void Fill(const SnapshotRoute& route) {
    for (const proto::PeerMessage& message : WholeSnapshot(route)) HearAll(message);
  }
  void Fill(std::uint32_t to) { Fill({.to = to}); }

  static proto::PeerMessage NoMember(std::uint32_t replica, bool witness = false) {
    proto::PeerMessage message;
    message.mutable_stale_replica_answer()->set_replica(replica);
    message.mutable_stale_replica_answer()->set_witness(witness);
    return message;
  }
  /// This node's replica of shard 0 has heard no primary for long, and asks.
  void LetAsk() {
    process_->transport.sent.clear();
    process_->loop.Pass(8s);
    EXPECT_THAT(process_->transport.Take(Kind::kStaleReplicaQuestion), Not(IsEmpty()));
  }
  void HearFrom(std::uint32_t node, const proto::PeerMessage& message) {
    Hear(message, node);
    process_->loop.RunTasks();
  }
  /// Its primary, and another member, say that it was removed.
  void Destroy(std::uint32_t replica) {
    LetAsk();
    HearFrom(2, NoMember(replica));
    HearFrom(3, NoMember(replica, /*witness=*/true));
  }
  std::uint64_t Refused() {
    const proto::NodeStatus status = OwnStatus();
    for (const proto::Counter& counter : status.counters()) {
      if (counter.name() == "peer_2_refused") return counter.value();
    }
    return 0;
  }
  /// A map that has shard 0 on these nodes.
  void Place(const std::vector<NodeId>& nodes, std::uint32_t level = 0) {
    ring::ClusterMap map = *process_->node->map();
    ++map.version;
    map.placement[0] = nodes;
    map.feature_level = FeatureLevel(level);
    map.feature_release = "0.2.0";
    HearMap(map);
    process_->loop.RunTasks();
  }
  void HearAll(const proto::PeerMessage& message) {
    Hear(message);
    process_->loop.RunTasks();
  }
  /// The replica of shard 0 that the node says it has; 0: none.
  std::uint32_t Hosted() {
    proto::PeerMessage message;
    message.mutable_heartbeat()->set_sequence(++beats_);
    message.mutable_heartbeat()->set_list_version(1);
    message.mutable_heartbeat()->set_has_list(true);
    message.mutable_heartbeat()->add_leads()->set_term(99);
    process_->transport.sent.clear();
    HearAll(message);
    const auto acks = process_->transport.Take(Kind::kHeartbeatAck);
    EXPECT_THAT(acks, SizeIs(1));
    return acks.at(0).message.heartbeat_ack().not_followed(0).replica();
  }
  void Restart() {
    Crash();
    Start();
  }
  std::vector<std::uint64_t> Generations() const {
    std::vector<std::uint64_t> generations;
    for (const auto& name : shards_.List()) {
      if (name.shard == ShardId(0)) generations.push_back(name.generation.value());
    }
    return generations;
  }

  std::uint64_t beats_ = 0;
};

TEST_F(Replicas, ANewerIdReplacesAnOlderReplicaOnceAllOfItIsHere) {
  Start();
  EXPECT_EQ(Hosted(), Own());
  const std::vector<proto::PeerMessage> snapshot = WholeSnapshot({.to = kNew});
  ASSERT_THAT(snapshot, SizeIs(Gt(1U)));
  for (const proto::PeerMessage& message : snapshot) {
    EXPECT_EQ(Hosted(), Own()) << "it may be the last good copy";
    EXPECT_THAT(Generations(), ElementsAre(1));
    HearAll(message);
  }
  EXPECT_EQ(Hosted(), kNew);
  process_->loop.Pass(3s);
  EXPECT_THAT(Generations(), ElementsAre(Ne(1))) << "what the older had is gone";
  Restart();
  EXPECT_EQ(Hosted(), kNew);
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

// What cannot be read takes nobody's place.
TEST_F(Replicas, ASnapshotThatIsDamagedReplacesNothing) {
  Start();
  std::vector<proto::PeerMessage> snapshot = WholeSnapshot({.to = kNew});
  proto::SnapshotChunk* chunk = snapshot.back().mutable_snapshot()->mutable_chunk();
  chunk->mutable_data()->back() ^= 1;
  chunk->set_checksum(Hash64(chunk->data()));
  for (const proto::PeerMessage& message : snapshot) HearAll(message);
  process_->loop.Pass(3s);
  EXPECT_EQ(Hosted(), Own());
  EXPECT_THAT(Generations(), ElementsAre(1));
}

// One made-up number must not shut out the replicas that come after it.
TEST_F(Replicas, ABeginThatNothingFollowsIsForgotten) {
  Start();
  HearAll(Begin(UINT32_MAX));
  process_->loop.Pass(3s);
  EXPECT_EQ(Hosted(), Own());
  Fill({.to = kNew, .transfer = 78});
  EXPECT_EQ(Hosted(), kNew);
}

TEST_F(Replicas, AMadeUpTermIsForgottenWithItsBegin) {
  Start();
  HearAll(WholeSnapshot({.to = kNew, .term = 1000})[0]);
  process_->loop.Pass(70s);
  Fill({.to = kNew, .transfer = 78});
  EXPECT_EQ(Hosted(), kNew);
}

// The run: the shard has shrunk to one voter while this node was down, and comes back here.
TEST_F(Replicas, OneNodeSufficesWhereTheShardIsOnNoOther) {
  peers_know_ = FeatureLevel(1);
  Start();
  Place({NodeId(1), NodeId(2)}, /*level=*/1);
  Fill(kNew);
  EXPECT_EQ(Hosted(), kNew);
}

// What the map has elsewhere may be the last good copy.
TEST_F(Replicas, OneNodeDoesNotSufficeWhereTheShardIsOnTwoOthers) {
  peers_know_ = FeatureLevel(1);
  Start();
  Place({NodeId(2), NodeId(3)}, /*level=*/1);
  Fill(kNew);
  EXPECT_EQ(Hosted(), Own());
}

// From level 1 on members bear witness: a primary's word alone replaces nobody.
TEST_F(Replicas, OnlyOneThatTwoNodesCallReplacedGivesWay) {
  peers_know_ = FeatureLevel(1);
  Start();
  Place({NodeId(1), NodeId(2), NodeId(3)}, /*level=*/1);
  process_->transport.sent.clear();
  Fill(kNew);
  EXPECT_EQ(Hosted(), Own());
  Fill(kNew);
  EXPECT_EQ(Hosted(), Own()) << "the same node again";
  HearFrom(3, NoMember(Own(), /*witness=*/true));
  EXPECT_EQ(Hosted(), Own()) << "its data are not here yet";
  Fill(kNew);
  EXPECT_EQ(Hosted(), kNew);
}

// The run: a begin of the primary before is late, and the healthy replica that came after it is
// destroyed, with what it acknowledged.
TEST_F(Replicas, AnOlderIdNeverReplacesANewerReplica) {
  Start();
  Fill(kNew);
  for (const std::uint32_t older : {Own(), kNew - 1}) {
    Fill(older);
    EXPECT_EQ(Hosted(), kNew);
    Restart();
    Fill(older);
    EXPECT_EQ(Hosted(), kNew);
  }
}

TEST_F(Replicas, OnlyABeginThatMayMakesAReplica) {
  Start();
  Fill({.to = kNew, .creates = false});
  EXPECT_EQ(Hosted(), Own());
  for (const proto::PeerMessage& message : WholeSnapshot({.to = kNew})) {
    if (message.snapshot().has_chunk()) HearAll(message);
  }
  EXPECT_EQ(Hosted(), Own()) << "late chunks";
}

// A faulty peer cannot have a node filled with shards that are none of its business.
TEST_F(Replicas, NoneIsMadeWhereTheMapDoesNotPlaceTheShard) {
  Start();
  Place({NodeId(2), NodeId(3)});
  process_->transport.sent.clear();
  Fill(kNew);
  EXPECT_THAT(process_->transport.Take(Kind::kMapQuestion), Not(IsEmpty())) << "is it old?";
  EXPECT_EQ(Hosted(), Own());
  Place({NodeId(2), NodeId(3), NodeId(1)});
  Fill(kNew);
  EXPECT_EQ(Hosted(), kNew);
}

// Else `doctor` would warn of one message until the node is started again.
TEST_F(Replicas, WhatWasRefusedIsForgottenAfterADay) {
  Start();
  const auto send_nonsense = [this] { HearAll(proto::PeerMessage()); };
  send_nonsense();
  process_->loop.Hang(Refusals::kWindow / 2);
  send_nonsense();
  process_->loop.Hang(Refusals::kWindow / 2);
  EXPECT_EQ(Refused(), 2U);
  process_->loop.Hang(Refusals::kWindow / 2);
  EXPECT_EQ(Refused(), 0U);
  send_nonsense();
  EXPECT_EQ(Refused(), 1U);
}

// One made-up message, and a voter would be gone with its log and its data.
TEST_F(Replicas, NothingIsDestroyedOnOneNodesWord) {
  Start();
  HearAll(NoMember(Own()));
  EXPECT_EQ(Hosted(), Own()) << "it has not asked";
  EXPECT_EQ(Refused(), 0U) << "but the process before it may have, a moment ago";
  LetAsk();
  HearAll(NoMember(Own()));
  HearAll(NoMember(Own()));
  EXPECT_EQ(Hosted(), Own()) << "nobody else says so, and the map has it here";
  LetAsk();
  HearFrom(2, NoMember(Own(), /*witness=*/true));
  HearFrom(3, NoMember(Own(), /*witness=*/true));
  EXPECT_EQ(Hosted(), Own()) << "no primary says so";
  Place({NodeId(2), NodeId(3)});
  LetAsk();
  EXPECT_EQ(Hosted(), Own()) << "the map never orders it";
  HearAll(NoMember(Own()));
  EXPECT_EQ(Hosted(), 0U) << "but confirms it";
}

// The run: it has forgotten its votes, comes back under its id, and votes twice in a term.
TEST_F(Replicas, ADestroyedIdIsNotMadeAgainAlsoAfterARestart) {
  Start();
  Destroy(Own() + 1);
  EXPECT_EQ(Hosted(), Own()) << "that was said of another";
  Destroy(Own());
  EXPECT_EQ(Hosted(), 0U);
  Fill(Own());
  EXPECT_EQ(Hosted(), 0U);
  process_->loop.Pass(3s);
  EXPECT_THAT(Generations(), IsEmpty());
  Restart();
  EXPECT_EQ(Hosted(), 0U);
  Fill(Own());
  EXPECT_EQ(Hosted(), 0U);
  Fill(kNew);
  EXPECT_EQ(Hosted(), kNew);
  Restart();
  EXPECT_EQ(Hosted(), kNew);
  Destroy(kNew);
  Restart();
  Fill(kNew);
  EXPECT_EQ(Hosted(), 0U);
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

// The run: an import becomes a column family, which takes a sync for each table, when another takes
// its place. Its data took the name of that import, RocksDB refused the second of the two, and the
// node stopped.
TEST_F(Replicas, TheNameOfAnImportInHandIsNotGivenAway) {
  Start();
  HearAll(Begin(kNew));
  Fill({.to = kNew, .transfer = 78});
  EXPECT_EQ(Hosted(), kNew);
  process_->loop.Pass(3s);
  EXPECT_THAT(Generations(), ElementsAre(Gt((std::uint64_t{kNew} << 32) + 1)));
}

// A primary that hears nothing for a second begins anew, while the disk is slow.
TEST_F(Replicas, ABeginThatComesAgainMakesNoSecondReplica) {
  const auto hear = [this](std::uint32_t to, std::uint64_t transfer) {
    for (const auto& message : WholeSnapshot({.to = to, .transfer = transfer})) Hear(message);
  };
  for (int tasks = 0; tasks < 30; ++tasks) {
    EmptyLog();
    identity_.stored.set_replicas_made(false);
    Start();
    Hear(Begin(kNew));
    process_->loop.RunTasks();
    hear(kNew, 77);
    for (int i = 0; i < tasks; ++i) process_->loop.RunTask();
    hear(kNew, 77);
    hear(kNew + 1, 78);
    process_->loop.RunTasks();
    Fill({.to = kNew, .transfer = 79});
    EXPECT_GE(Hosted(), kNew) << "after " << tasks << " tasks";
    const std::uint32_t hosted = Hosted();
    Restart();
    EXPECT_EQ(Hosted(), hosted) << "after " << tasks << " tasks";
    EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
    Crash();
  }
}

// The run: the note that 1 was destroyed overtakes, on the disk, the record that 9 was made; 9
// acknowledges entries, the node restarts, and there is no 9.
TEST_F(Replicas, ABurialNeverOvertakesWhatIsMadeAfterIt) {
  Start(/*in_order=*/false);
  const auto run = [&] {
    do {
      process_->loop.RunTasks();
    } while (process_->pool.RunNewest());
  };
  run();
  Destroy(Own());
  for (int i = 0; i < 3; ++i) {  // As the primary does until it is answered.
    for (const proto::PeerMessage& message : WholeSnapshot({.to = kNew})) {
      Hear(message);
      run();
    }
  }
  EXPECT_EQ(Hosted(), kNew);
  run();
  Restart();
  EXPECT_EQ(Hosted(), kNew);
}

// The same, where the older one learns of its end while its successor is being made.
TEST_F(Replicas, NorWhatWasBegunBeforeIt) {
  const auto step = [&] { return process_->loop.RunTask() || process_->pool.RunNewest(); };
  const auto run = [&] {
    while (step()) {
    }
  };
  for (int steps = 0; steps < 40; ++steps) {
    EmptyLog();
    identity_.stored.set_replicas_made(false);
    Start(/*in_order=*/false);
    run();
    LetAsk();
    HearFrom(2, NoMember(Own()));
    for (const proto::PeerMessage& message : WholeSnapshot({.to = kNew})) {
      run();
      Hear(message);
    }
    for (int i = 0; i < steps; ++i) step();
    Hear(NoMember(Own(), /*witness=*/true), 3);
    run();
    const std::uint32_t hosted = Hosted();
    Restart();
    EXPECT_EQ(Hosted(), hosted) << "after " << steps << " steps";
    Crash();
  }
}

/// Every read goes to the disk.
class SlowReads : public Replicas {
 protected:
  SlowReads() : Replicas({.miss_one_in = 1}) {}
};

TEST_F(SlowReads, DataAreDroppedOnlyWhenNobodyReadsThem) {
  Start(/*in_order=*/false);
  const auto run = [&] {
    do {
      process_->loop.Pass(1s);
    } while (process_->pool.RunNewest());
  };
  run();
  int answers = 0;
  Incoming read;
  read.request.mutable_get()->set_consistency(proto::Get::ANY_REPLICA);
  std::string key = "a";
  while (ring::ShardOf(key, kShards) != ShardId(0)) key += "a";
  read.request.mutable_get()->add_keys()->set_shard_key(key);
  read.request.set_shard(0);
  read.request.set_timeout_ms(60'000);
  read.reply = [&](const proto::Response& response) {
    EXPECT_TRUE(response.has_got()) << response.error().message();
    ++answers;
  };
  process_->node->Handle({read});
  process_->loop.RunTasks();
  env::Task reading = process_->pool.TakeNewest();
  ASSERT_EQ(answers, 0);
  Destroy(Own());
  run();
  EXPECT_EQ(Hosted(), 0U);
  EXPECT_THAT(Generations(), ElementsAre(1)) << "it is being read";
  reading();
  reading = nullptr;
  run();
  EXPECT_EQ(answers, 1);
  EXPECT_THAT(Generations(), IsEmpty());
}

// The rest of an import that a crash ended [snapshot.log-decides].
TEST_F(Replicas, DataThatTheLogDoesNotNameAreDroppedAtTheStart) {
  Start();
  Crash();
  ASSERT_TRUE(shards_.Create({{ShardId(0), storage::Generation(7)}}).ok());
  Start();
  EXPECT_THAT(Generations(), ElementsAre(1));
  EXPECT_EQ(Hosted(), Own());
}

// Its vote and its log are whole [member.repair-in-place].
TEST_F(Replicas, OneWhoseDataAreGoneStaysTheMemberThatItIs) {
  Start();
  Crash();
  ASSERT_TRUE(shards_.Drop({ShardId(0), storage::Generation(1)}).ok());
  Start();
  EXPECT_EQ(Hosted(), Own());
  int damaged = 0;
  const proto::NodeStatus status = OwnStatus();
  for (const proto::ReplicaStatus& replica : status.replicas()) {
    damaged += replica.damage().empty() ? 0 : 1;
    EXPECT_EQ(replica.damage().empty(), replica.shard() != 0);
  }
  EXPECT_EQ(damaged, 1);
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

// The disk is bad, or the damage is a fault of ours: then the old data may be whole.
TEST_F(Replicas, OldDataOfManyThatWereDamagedAreKeptAlsoOverAStart) {
  Start();
  Crash();
  const auto leave_repaired = [this](std::uint32_t shard) {
    const storage::ShardStore::Name old{ShardId(shard), storage::Generation(7)};
    ASSERT_TRUE(shards_.Create({old}).ok());
    ASSERT_TRUE(shards_.MarkDamaged(old, Status(Code::kCorruption, "a block")).ok());
    shards_.Crash();
  };
  leave_repaired(0);
  Start();
  EXPECT_THAT(Generations(), ElementsAre(1)) << "one is a bad block";
  Crash();
  leave_repaired(0);
  leave_repaired(1);
  Start();
  EXPECT_THAT(Generations(), ElementsAre(1, 7));
  EXPECT_EQ(Hosted(), Own());
}

// A copy whose log lost something does not take the node down. Its primary makes another, never the
// same.
TEST_F(Replicas, OneWhoseLogLostSomethingIsQuarantinedAndReplaced) {
  Start();
  Crash();
  {
    const auto data = shards_.Open({ShardId(0), storage::Generation(1)}).value();
    ASSERT_TRUE(data->Apply({}, {LogIndex(50), Term(1)}, /*may_wait=*/true).ok());
    ASSERT_TRUE(data->Flush().ok());
  }
  Start();
  EXPECT_EQ(Hosted(), 0U);
  EXPECT_THAT(OwnStatus().replicas(), SizeIs(kShards - 1));
  Fill(Own());
  EXPECT_EQ(Hosted(), 0U);
  process_->loop.Pass(3s);
  EXPECT_THAT(Generations(), ElementsAre(1)) << "it may be the last good copy";
  Fill(kNew);
  EXPECT_EQ(Hosted(), kNew);
  process_->loop.Pass(3s);
  EXPECT_THAT(Generations(), ElementsAre(Ne(1))) << "or they take room until the next start";
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

// Its data are ahead of all its entries, which would keep every later segment of the log.
TEST_F(Replicas, OneThatIsQuarantinedKeepsNoEntriesAndStaysQuarantined) {
  Start();
  proto::PeerMessage batch;
  proto::LogEntry* entry = FromNode2(0, 3, &batch)->mutable_append_request()->add_entries();
  entry->set_term(3);
  entry->set_index(1);
  entry->set_kind(static_cast<std::uint32_t>(raft::EntryKind::kNoop));
  Hear(batch);
  process_->loop.Pass(100ms);
  Crash();
  ASSERT_EQ(log_->WrittenTerm(ShardId(0), LogIndex(1)), Term(3));
  {
    const auto data = shards_.Open({ShardId(0), storage::Generation(1)}).value();
    ASSERT_TRUE(data->Apply({}, {LogIndex(50), Term(3)}, /*may_wait=*/true).ok());
    ASSERT_TRUE(data->Flush().ok());
  }
  for (int start = 0; start < 2; ++start) {
    Start();
    EXPECT_EQ(log_->WrittenBase(ShardId(0))->index, LogIndex(1));
    EXPECT_EQ(Hosted(), 0U);
    Crash();
  }
  EXPECT_TRUE(fatal_.ok()) << fatal_.ToString();
}

// The run: somebody watches a rolling restart, and a polite stop ends by SIGSEGV.
TEST_F(Replicas, OneThatHasStoppedStillSaysHowItIs) {
  Start();
  Crash();
  ASSERT_TRUE(shards_.Drop({ShardId(0), storage::Generation(1)}).ok());  // One is damaged, too.
  Start();
  process_->node->Stop([](const auto&) {});
  process_->loop.RunTasks();
  EXPECT_THAT(OwnStatus().replicas(), SizeIs(kShards));
}

TEST_F(Replicas, NothingIsMadeOnceTheNodeStops) {
  Start();
  LetAsk();
  process_->node->Stop([](const auto&) {});
  Fill(kNew);
  HearFrom(2, NoMember(Own()));
  HearFrom(3, NoMember(Own(), /*witness=*/true));
  process_->loop.Pass(3s);
  Restart();
  EXPECT_EQ(Hosted(), Own());
}

}  // namespace
}  // namespace ringfort::node
