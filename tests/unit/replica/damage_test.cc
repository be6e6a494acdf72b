// A replica whose data cannot be read and whose log is whole: it stays the member that it is, and
// is repaired from its primary.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "base/hash.h"
#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/lone_replica.h"
#include "tests/unit/replica/some_point_caller.h"
#include "wire/raft_codec.h"

namespace ringfort::replica {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using testing::HasSubstr;

/// A primary on node 1 of three, with an entry under "a" that it cannot read.
class DamagedPrimary : public testing::Test {
 protected:
  DamagedPrimary() {
    world_.Lead();
    const auto opened = world_.Ask(OpenRequest());
    Commit();
    session_ = opened->response.session_opened().session();
    world_.Ask(WriteRequest(session_, 1, {Put("a", "1")}));
    Commit();
    world_.DamageData();
    world_.replica().OnPromise({NodeId(2), {}, {}}, world_.replica().raft().term(), world_.Now(),
                               world_.Now());
    world_.replica().OnPromise({NodeId(3), {}, {}}, world_.replica().raft().term(), world_.Now(),
                               world_.Now());
  }
  void Commit() {
    world_.Settle();
    world_.Acknowledge(2);
    world_.Settle();
  }
  std::size_t Transfers() { return world_.Take<raft::TimeoutNow>().size(); }

  LoneReplica world_;
  std::uint64_t session_ = 0;
};

TEST_F(DamagedPrimary, HandsItsRoleOverAndSendsTheReaderThere) {
  const auto read = world_.Ask(GetRequest("a"));
  world_.Settle();
  ASSERT_EQ(read->calls, 1);
  EXPECT_EQ(read->code(), Code::kNotPrimary) << "who asks again is answered by the next primary";
  EXPECT_EQ(Transfers(), 1U);
  ASSERT_EQ(world_.said.size(), 1U);
  EXPECT_THAT(world_.said[0], HasSubstr("damaged"));
  EXPECT_FALSE(world_.replica().IsQuiesced());
}

// The run: node 2 is frozen with all entries. Each transfer to it ends and begins anew within one
// tick, so no write is ever proposed, nor answered.
TEST_F(DamagedPrimary, TurnsToAnotherWhenItsSuccessorIsSilent) {
  world_.Acknowledge(3);
  world_.Ask(GetRequest("a"));
  world_.Settle();
  ASSERT_EQ(world_.replica().raft().transferring_to(), LoneReplica::MemberOn(2));
  const auto put = world_.Ask(WriteRequest(session_, 2, {Put("b", "1")}), 100ms);
  const auto pass = [this](int ticks) {
    for (int tick = 0; tick < ticks; ++tick) {
      world_.Acknowledge(3);
      world_.Pass(20ms);
    }
  };
  pass(10);
  EXPECT_EQ(put->code(), Code::kDeadlineExceeded) << "[node.deadline]";
  EXPECT_EQ(put->effect(), Effect::kNotApplied);
  pass(30);
  EXPECT_EQ(world_.replica().raft().transferring_to(), LoneReplica::MemberOn(3));
}

TEST_F(DamagedPrimary, SaysSoWhereNobodyElseCanLead) {
  world_.replica().OnNodeDown(NodeId(2), world_.Now());
  world_.replica().OnNodeDown(NodeId(3), world_.Now());
  const auto read = world_.Ask(GetRequest("a"));
  world_.Settle();
  ASSERT_EQ(read->calls, 1);
  EXPECT_EQ(read->code(), Code::kCorruption);
  EXPECT_TRUE(world_.removed.empty()) << "its vote and its log are needed";
  EXPECT_FALSE(world_.failed()) << "the node's other shards go on";
}

TEST_F(DamagedPrimary, AWriteThatMustReadStopsThisReplicaAloneNotTheNode) {
  const auto write = world_.Ask(WriteRequest(session_, 2, {PutIfAbsent("a", "2")}));
  Commit();
  world_.Pass(100ms);
  EXPECT_FALSE(world_.failed());
  EXPECT_EQ(write->calls, 0) << "it is committed, and the next primary knows what came of it";
  EXPECT_EQ(Transfers(), 1U);
}

// It waited for the repair, or until its deadline.
TEST_F(DamagedPrimary, SendsOnAReadThatWaitedForTheApplyWhichMetTheDamage) {
  world_.Ask(WriteRequest(session_, 2, {PutIfAbsent("a", "2")}));
  world_.Settle();
  world_.Acknowledge(2);
  world_.RunReadyPasses();
  const auto read = world_.Ask(GetRequest("b"));
  world_.RunReadyPasses();
  ASSERT_EQ(read->calls, 0);
  world_.Settle();
  ASSERT_EQ(read->calls, 1);
  EXPECT_EQ(read->code(), Code::kNotPrimary);
}

/// The replica on node 2 follows node 1 in term 1 and has entries up to 3, all applied and flushed.
class DamagedFollower : public testing::Test {
 protected:
  DamagedFollower() {
    Append(0, {{Term(1), LogIndex(1), raft::EntryKind::kNoop, SharedBytes()},
               EntryOf(LogIndex(2), OpenSession()),
               EntryOf(LogIndex(3), replica::Write({2, 1}, {Put("a", "1")}))});
    PassAndSettle();
  }
  void SetUp() override { ASSERT_EQ(Applied(), LogIndex(3)); }

  /// The primary sends entries, all committed unless it is said up to where.
  void Append(std::uint64_t previous, std::vector<raft::Entry> entries,
              std::optional<std::uint64_t> commit = std::nullopt) {
    raft::AppendRequest append;
    append.previous_index = LogIndex(previous);
    append.previous_term = Term(previous == 0 ? 0 : 1);
    append.commit = LogIndex(commit.value_or(previous + entries.size()));
    append.entries = std::move(entries);
    follower_.Hear(1, Term(1), append);
    follower_.Settle();
  }
  void Write(std::uint64_t index, std::optional<std::uint64_t> commit = std::nullopt) {
    Append(index - 1,
           {EntryOf(LogIndex(index),
                    replica::Write({2, index - 2}, {Put("k", std::to_string(index))}))},
           commit);
  }
  /// Damage that an apply meets.
  void MeetDamage() {
    follower_.DamageData();
    Append(3, {EntryOf(LogIndex(4), replica::Write({2, 2}, {PutIfAbsent("a", "2")}))});
    PassAndSettle();
    EXPECT_FALSE(follower_.failed());
    EXPECT_EQ(follower_.damages, 1);
  }
  void PassAndSettle() {
    follower_.Pass(40ms);
    follower_.Settle();
  }
  std::vector<raft::AppendReply> Replies() { return follower_.Take<raft::AppendReply>(); }
  LogIndex Applied() { return follower_.replica().data()->applied().index; }
  const raft::Raft& Core() { return follower_.replica().raft(); }
  storage::LogUpdate OnDisk() { return follower_.log().SyncedEntries().at(0); }

  LoneReplica follower_{{.node = 2}};
};

TEST_F(DamagedFollower, VotesAndAcknowledgesAndKeepsItsLog) {
  MeetDamage();
  (void)Replies();
  Write(5);
  const auto replies = Replies();
  ASSERT_FALSE(replies.empty());
  EXPECT_TRUE(replies.back().accepted);
  EXPECT_EQ(replies.back().match, LogIndex(5));
  EXPECT_TRUE(replies.back().damaged);
  EXPECT_EQ(Applied(), LogIndex(3)) << "nothing is applied to what cannot be read";
  EXPECT_EQ(Core().commit(), LogIndex(5));
  follower_.replica().CompactLog(LogIndex(3), /*pressed=*/true);
  EXPECT_EQ(Core().log().base().index, LogIndex(0)) << "it may be all that is left of the data";
  EXPECT_TRUE(follower_.removed.empty());
  EXPECT_FALSE(follower_.replica().IsQuiesced());
  // The primary is gone; a candidate that has all of it gets the vote.
  follower_.Pass(700ms);
  (void)follower_.TakeMessages();
  follower_.Hear(3, Term(Core().term().value() + 1),
                 raft::VoteRequest{false, LogIndex(5), Term(1), ReplicaId()});
  follower_.Settle();
  const auto votes = follower_.Take<raft::VoteReply>();
  ASSERT_FALSE(votes.empty());
  EXPECT_TRUE(votes.back().granted);
}

TEST_F(DamagedFollower, ServesNoReadsAlsoOfWhatItCouldRead) {
  const auto before = follower_.Ask(GetRequest("b", proto::Get::ANY_REPLICA));
  follower_.Settle();
  EXPECT_EQ(before->code(), Code::kOk);
  MeetDamage();
  const auto after = follower_.Ask(GetRequest("b", proto::Get::ANY_REPLICA));
  follower_.Settle();
  EXPECT_EQ(after->code(), Code::kNotPrimary);
}

// Damage that no apply has met.
TEST_F(DamagedFollower, ServesNoPointGets) {
  const proto::Request get = GetRequest("b", proto::Get::ANY_REPLICA);
  EXPECT_TRUE(AnswersAsPoint(&follower_, get));
  follower_.replica().OnDamaged({Code::kCorruption, "a block cannot be read"});
  EXPECT_FALSE(AnswersAsPoint(&follower_, get));
}

TEST_F(DamagedFollower, AsksForASnapshotInItsTurnAndAgain) {
  auto other = follower_.repair_slots.Take();
  MeetDamage();
  follower_.Pass(1500ms);
  for (const raft::AppendReply& reply : Replies()) EXPECT_FALSE(reply.wants_snapshot);
  other.reset();
  for (int i = 0; i < 25; ++i) {
    Append(4, {});
    follower_.Pass(100ms);
  }
  int unasked = 0;
  for (const raft::AppendReply& reply : Replies()) unasked += reply.wants_snapshot ? 1 : 0;
  EXPECT_GE(unasked, 2);
}

TEST_F(DamagedFollower, HasTheMarkMadeThatOutlivesIt) {
  MeetDamage();
  follower_.Settle();
  EXPECT_TRUE(follower_.IsMarkedDamaged());
}

/// A snapshot that ends at `base` with what that takes, sent and installed.
class RepairedFollower : public DamagedFollower {
 protected:
  /// As the primary's data are at `base`: entries 1 to 3, and "k" of every later one.
  void MakeSource(std::uint64_t base) {
    ASSERT_TRUE(source_.Create({kSource}).ok());
    auto data = source_.Open(kSource).value();
    auto machine = StateMachine::Load(data).value();
    for (std::uint64_t i = 1; i <= base; ++i) {
      ASSERT_TRUE(machine->Apply(std::vector{EntryAt(i)}, true).ok());
    }
    snapshot_ = (data.reset(), machine.reset(), source_.Export(kSource).value());
  }
  static raft::Entry EntryAt(std::uint64_t i) {
    if (i == 1) return {Term(1), LogIndex(1), raft::EntryKind::kNoop, SharedBytes()};
    if (i == 2) return EntryOf(LogIndex(2), OpenSession());
    if (i == 3) return EntryOf(LogIndex(3), replica::Write({2, 1}, {Put("a", "1")}));
    if (i == 4) return EntryOf(LogIndex(4), replica::Write({2, 2}, {PutIfAbsent("a", "2")}));
    return EntryOf(LogIndex(i), replica::Write({2, i - 2}, {Put("k", std::to_string(i))}));
  }
  /// A snapshot is begun, and not gone on with.
  void Offer(std::uint64_t base) {
    MakeSource(base);
    proto::SnapshotMessage message = Part();
    proto::SnapshotBegin* begin = message.mutable_begin();
    begin->set_base_index(base);
    begin->set_base_term(1);
    wire::EncodeMembers(Core().members(), begin->mutable_members());
    for (const storage::SnapshotFile& file : snapshot_->files()) {
      begin->add_files()->set_bytes(file.bytes);
      begin->mutable_files()->rbegin()->set_checksum(file.checksum);
    }
    Say(message);
    follower_.Settle();
  }
  void SendSnapshot(std::uint64_t base) {
    Offer(base);
    proto::SnapshotMessage message;
    for (std::uint32_t file = 0; file < snapshot_->files().size(); ++file) {
      message = Part();
      message.mutable_chunk()->set_file(file);
      message.mutable_chunk()->set_data(
          snapshot_->Read(file, 0, snapshot_->files()[file].bytes).value());
      message.mutable_chunk()->set_checksum(Hash64(message.chunk().data()));
      Say(message);
    }
  }
  /// The log has not heard of it.
  void RepairInMemory(std::uint64_t base) {
    SendSnapshot(base);
    while (Core().damaged()) {
      follower_.RunReadyPasses();
      ASSERT_TRUE(follower_.RunPool());
    }
  }
  static proto::SnapshotMessage Part() {
    proto::SnapshotMessage message;
    message.set_shard(5);
    message.set_from(LoneReplica::MemberOn(1).value());
    message.set_to(LoneReplica::MemberOn(2).value());
    message.set_term(1);
    message.set_transfer(77);
    message.set_attempt(1);
    return message;
  }
  void Say(const proto::SnapshotMessage& message) {
    follower_.replica().OnSnapshot({NodeId(1), {}, BootNumber(1)}, message);
  }
  std::string Value(const char* key) {
    const auto answer = follower_.Ask(GetRequest(key, proto::Get::ANY_REPLICA));
    follower_.Settle();
    EXPECT_EQ(answer->code(), Code::kOk);
    return answer->response.got().entries(0).value();
  }

  static constexpr storage::ShardStore::Name kSource{ShardId(5), storage::Generation(99)};
  sim::MemoryShardStore source_;
  std::shared_ptr<storage::Snapshot> snapshot_;
};

TEST_F(RepairedFollower, KeepsEveryEntryAboveTheSnapshotAndItsCommit) {
  MeetDamage();
  for (std::uint64_t i = 5; i <= 7; ++i) Write(i);
  Write(8, /*commit=*/7);
  const raft::HardState before = *follower_.log().SyncedHardState(ShardId(5));
  SendSnapshot(5);
  (void)Replies();
  follower_.Settle();
  PassAndSettle();
  EXPECT_EQ(Core().commit(), LogIndex(7));
  EXPECT_EQ(Core().log().last_index(), LogIndex(8));
  EXPECT_FALSE(Core().damaged());
  EXPECT_EQ(Applied(), LogIndex(7)) << "what is committed above the snapshot is applied again";
  EXPECT_EQ(Value("a"), "1");
  EXPECT_EQ(Value("k"), "7");
  EXPECT_EQ(*follower_.log().SyncedHardState(ShardId(5)), before) << "id, term and vote stay";
  EXPECT_TRUE(follower_.log().HasSynced(ShardId(5), LogIndex(8)));
  EXPECT_EQ(OnDisk().entries.back().index, LogIndex(8));
  const auto replies = Replies();
  ASSERT_FALSE(replies.empty());
  EXPECT_FALSE(replies.back().damaged);
  EXPECT_EQ(replies.back().match, LogIndex(8));
  ASSERT_EQ(follower_.dropped.size(), 1U);
  EXPECT_EQ(follower_.dropped[0].generation, storage::Generation(1));
  // And it goes on.
  Append(8, {EntryAt(9)});
  PassAndSettle();
  EXPECT_EQ(Value("k"), "9");
  EXPECT_TRUE(follower_.repair_slots.Take() != nullptr) << "the next copy has its turn";
}

// The run: whenever a round of the repair ended, an apply to the old data was in the pool. It began
// anew, with one more flush, for as long as large writes came.
TEST_F(RepairedFollower, IsRepairedWhileLargeWritesKeepComing) {
  follower_.replica().OnDamaged({Code::kCorruption, "a block cannot be read"});
  Append(3, {EntryAt(4)});
  PassAndSettle();
  SendSnapshot(4);
  for (std::uint64_t i = 5; i < 55 && Core().damaged(); ++i) {
    const raft::Entry large =
        EntryOf(LogIndex(i), replica::Write({2, i - 2}, {Put("k", std::string(70'000, 'v'))}));
    follower_.Hear(1, Term(1),
                   raft::AppendRequest{
                       LogIndex(i - 1), Term(1), LogIndex(i), {large}, LogIndex(), LogIndex()});
    follower_.Move(20ms);
    follower_.RunReadyPasses();
    follower_.Sync();
    follower_.RunReadyPasses();
    follower_.RunPool();
  }
  EXPECT_FALSE(Core().damaged());
  PassAndSettle();
  EXPECT_EQ(Applied(), Core().log().last_index());
}

TEST_F(RepairedFollower, AStopEndsTheReplayAndLeavesTheLog) {
  MeetDamage();
  for (std::uint64_t i = 5; i <= 7; ++i) Write(i);
  follower_.SetStoreClosing();
  SendSnapshot(5);
  PassAndSettle();
  EXPECT_TRUE(Core().damaged());
  EXPECT_FALSE(follower_.failed());
  EXPECT_EQ(OnDisk().entries.size(), 7U);
}

TEST_F(RepairedFollower, WhatASumFindsInReplacedDataIsNoDamageOfTheNew) {
  follower_.DamageData();
  Append(3, {EntryOf(LogIndex(4), Verify())});
  follower_.Pass(40ms);
  ASSERT_TRUE(follower_.RunPool());  // It is applied, and the sum begins.
  env::Task sum = follower_.TakeFromPool();
  SendSnapshot(9);
  follower_.Settle();
  ASSERT_EQ(Applied(), LogIndex(9));
  sum();
  PassAndSettle();
  EXPECT_EQ(follower_.damages, 0);
  EXPECT_EQ(Value("k"), "9");
  EXPECT_THAT(follower_.said, testing::Contains(HasSubstr("no sum for a verify")));
}

// A snapshot was on its way when its turn went to another copy: its primary sends no more, and the
// replica, which still had it in hand, never asked again (simulator, seed 184).
TEST_F(RepairedFollower, AsksAgainThoughASnapshotWasBegunBeforeItsTurn) {
  auto other = follower_.repair_slots.Take();
  MeetDamage();
  Offer(4);
  follower_.Pass(1500ms);
  other.reset();
  (void)Replies();
  bool asks = false;
  for (int i = 0; i < 120 && !asks; ++i) {
    Append(4, {});
    follower_.Pass(100ms);
    for (const raft::AppendReply& reply : Replies()) asks = asks || reply.wants_snapshot;
  }
  EXPECT_TRUE(asks);
}

TEST_F(RepairedFollower, NamesTheNewDataInOneBatchWithTheEntriesAbove) {
  MeetDamage();
  for (std::uint64_t i = 5; i <= 7; ++i) Write(i, /*commit=*/5);
  ASSERT_NO_FATAL_FAILURE(RepairInMemory(4));
  follower_.RunReadyPasses();
  EXPECT_TRUE(follower_.dropped.empty()) << "a crash now leaves the old replica";
  EXPECT_EQ(follower_.log().WrittenGeneration(ShardId(5)), storage::Generation(1));
  follower_.log().ForgetUnsynced(sim::Unsynced::kLost);
  EXPECT_TRUE(follower_.log().HasSynced(ShardId(5), LogIndex(7)));
}

// [log.trim]. The run: the node stops now. Its next start takes the damaged data, and their log
// was cut by what the new ones hold.
TEST_F(RepairedFollower, CutsNothingBeforeTheLogNamesTheNewData) {
  MeetDamage();
  for (std::uint64_t i = 5; i <= 7; ++i) Write(i, /*commit=*/5);
  ASSERT_NO_FATAL_FAILURE(RepairInMemory(4));
  raft::AppendRequest append;
  append.previous_index = append.commit = append.replicated_to_all = LogIndex(7);
  append.previous_term = Term(1);
  follower_.Hear(1, Term(1), append);
  follower_.replica().ApplyBatch(follower_.Now());
  ASSERT_EQ(Core().applied(), LogIndex(7));
  EXPECT_FALSE(follower_.replica().LogCutAt(LogIndex(7), /*pressed=*/false).has_value());
  follower_.Settle();
  EXPECT_TRUE(follower_.replica().LogCutAt(LogIndex(7), /*pressed=*/false).has_value());
}

// Otherwise the entries between would be lost to a restart.
TEST_F(RepairedFollower, TakesNoSnapshotThatEndsBelowItsLog) {
  follower_.replica().CompactLog(LogIndex(3), /*pressed=*/true);
  follower_.Settle();
  ASSERT_EQ(Core().log().base().index, LogIndex(3));
  MeetDamage();
  SendSnapshot(2);
  follower_.Settle();
  EXPECT_TRUE(Core().damaged());
  std::string refused;
  for (const auto& [to, told] : follower_.told) refused += told.snapshot().ack().refused();
  EXPECT_THAT(refused, HasSubstr("ends before"));
}

TEST_F(RepairedFollower, SaysHowMuchRoomItLacks) {
  MeetDamage();
  follower_.rooms[NodeId(2)] = storage::DiskRoom::kExhausted;
  SendSnapshot(4);
  follower_.Settle();
  proto::ReplicaStatus status;
  std::size_t none = 0;
  follower_.replica().FillStatus(&status, follower_.Now(), &none);
  EXPECT_THAT(status.damage(), HasSubstr("damaged"));
  EXPECT_THAT(status.repair_waits_for(), HasSubstr("room"));
  EXPECT_GT(status.repair_bytes(), 0U);
  EXPECT_TRUE(Core().MayVote());
}

/// A read has met the damage, so it goes on to apply. All members have the log up to 5, of 6.
class DamagedForLong : public RepairedFollower {
 protected:
  void SetUp() override {
    RepairedFollower::SetUp();
    follower_.replica().OnDamaged(Status(Code::kCorruption, "block 7 is damaged"));
    Append(3, {EntryAt(4), EntryAt(5), EntryAt(6)});
    raft::AppendRequest append;
    append.previous_index = append.commit = LogIndex(6);
    append.previous_term = Term(1);
    append.replicated_to_all = LogIndex(5);
    follower_.Hear(1, Term(1), append);
    PassAndSettle();
  }
  void LackRoom() {
    follower_.rooms[NodeId(2)] = storage::DiskRoom::kExhausted;
    Offer(6);
    follower_.rooms.clear();
  }
  LogIndex Cut(bool pressed) {
    follower_.replica().CompactLog(LogIndex(6), pressed);
    return Core().log().base().index;
  }
};

// The run: one bad block, and no room for a second copy. The writes of all shards stay in the log,
// until the disk is full.
TEST_F(DamagedForLong, WithoutRoomItGivesUpWhatAllOthersHave) {
  EXPECT_EQ(Cut(/*pressed=*/true), LogIndex(0)) << "its snapshot may be on the way";
  LackRoom();
  EXPECT_EQ(Cut(/*pressed=*/false), LogIndex(0)) << "the log is within its budget";
  EXPECT_EQ(Cut(/*pressed=*/true), LogIndex(5)) << "a member lacks 6";
}

TEST_F(DamagedForLong, OnAnExhaustedDiskItWaitsForNoOffer) {
  follower_.rooms[NodeId(2)] = storage::DiskRoom::kExhausted;
  EXPECT_EQ(Cut(/*pressed=*/true), LogIndex(5));
}

TEST_F(DamagedForLong, WithoutAPrimaryItWaitsForNoOffer) {
  follower_.replica().OnNodeDown(NodeId(1), follower_.Now());
  EXPECT_EQ(Cut(/*pressed=*/true), LogIndex(5));
}

TEST_F(DamagedForLong, AfterASnapshotThatCameTooLateItsLogWaitsForTheNext) {
  LackRoom();
  follower_.replica().CompactLog(LogIndex(4), /*pressed=*/true);
  proto::SnapshotMessage late = Part();
  late.mutable_begin()->set_base_index(3);
  late.mutable_begin()->set_base_term(1);
  wire::EncodeMembers(Core().members(), late.mutable_begin()->mutable_members());
  Say(late);
  EXPECT_EQ(Cut(/*pressed=*/true), LogIndex(4));
}

TEST(DamagedOnlyCopy, DoesNotKeepAFullLogForEver) {
  LoneReplica world({.voters = 1});
  world.Lead();
  world.replica().OnDamaged(Status(Code::kCorruption, "block 7 is damaged"));
  world.Ask(OpenRequest());
  world.Pass(100ms);
  world.Settle();
  const raft::Raft& core = world.replica().raft();
  world.replica().CompactLog(core.applied(), /*pressed=*/true);
  EXPECT_EQ(core.log().base().index, core.log().last_index());
}

/// A primary on node 1 of three.
class PrimaryOfDamaged : public testing::Test {
 protected:
  PrimaryOfDamaged() {
    world_.Lead();
    world_.Acknowledge(3);
    world_.Settle();
  }
  void SayDamaged(std::uint32_t node, bool wants) {
    raft::AppendReply reply;
    reply.accepted = true;
    reply.match = reply.last_index = world_.replica().raft().log().last_index();
    reply.damaged = true;
    reply.wants_snapshot = wants;
    world_.Hear(node, world_.replica().raft().term(), reply);
    world_.Settle();
  }
  bool HasBegun() const {
    bool begun = false;
    for (const auto& [to, told] : world_.told) begun = begun || told.snapshot().has_begin();
    return begun;
  }

  LoneReplica world_;
};

TEST_F(PrimaryOfDamaged, SendsOneASnapshotWhileItGoesOnReplicating) {
  world_.hold_exports = true;
  SayDamaged(3, /*wants=*/false);
  EXPECT_EQ(world_.exports(), 0U) << "its turn has not come";
  SayDamaged(3, /*wants=*/true);
  EXPECT_EQ(world_.exports(), 1U);
  (void)world_.TakeMessages();
  world_.Ask(OpenRequest());
  world_.Settle();
  std::size_t to_3 = 0;
  for (const auto& outgoing : world_.TakeMessages()) {
    const auto* append = std::get_if<raft::AppendRequest>(&outgoing.message.body);
    if (append != nullptr && outgoing.to == NodeId(3)) to_3 += append->entries.size();
  }
  EXPECT_EQ(to_3, 1U);
  world_.RunExport();
  world_.Settle();
  EXPECT_TRUE(HasBegun());
}

// A copy that took more than 10 s to export was never repaired: each export was thrown away.
TEST_F(PrimaryOfDamaged, SendsWhatItHasExportedThoughTheTurnIsOver) {
  world_.hold_exports = true;
  SayDamaged(3, /*wants=*/true);
  SayDamaged(3, /*wants=*/false);
  world_.RunExport();
  world_.Settle();
  EXPECT_TRUE(HasBegun());
  SayDamaged(3, /*wants=*/true);
  EXPECT_EQ(world_.exports(), 0U) << "the next turn needs no other";
}

// Nor was one that is written to: during each export the log was cut beyond it.
TEST_F(PrimaryOfDamaged, SendsWhatItHasExportedThoughItsLogIsCutBeyond) {
  world_.hold_exports = true;
  SayDamaged(3, /*wants=*/true);
  const raft::Raft& raft = world_.replica().raft();
  const LogIndex exported = raft.applied();
  world_.RunExport([&] {
    world_.Ask(OpenRequest());
    world_.Settle();
    SayDamaged(3, /*wants=*/true);
    world_.replica().CompactLog(raft.applied(), /*pressed=*/true);
  });
  world_.Settle();
  ASSERT_GT(raft.log().base().index, exported);
  EXPECT_TRUE(HasBegun());
}

// The run: the primary dies before the snapshot is done, and the damaged copy is elected. Its log
// is all that can bring the other one up to date.
TEST_F(PrimaryOfDamaged, DoesNotSayThatAllHaveWhatOneIsSentASnapshotFor) {
  world_.hold_exports = true;
  const raft::Raft& raft = world_.replica().raft();
  const LogIndex all_have = raft.log().last_index();
  const auto write = [this] {
    world_.Ask(OpenRequest());
    world_.Settle();
    SayDamaged(3, /*wants=*/false);
  };
  write();
  world_.replica().CompactLog(raft.applied(), /*pressed=*/true);
  raft::AppendReply refusal;
  refusal.match = refusal.last_index = all_have;
  refusal.hint_term = raft.term();
  refusal.refused_index = all_have + 1;
  world_.Hear(2, raft.term(), refusal);
  write();
  ASSERT_EQ(raft.progress().at(LoneReplica::MemberOn(2)).state, raft::Progress::State::kSnapshot);
  write();
  EXPECT_LE(raft.replicated_to_all(), all_have);
}

TEST_F(PrimaryOfDamaged, HandsItsRoleToNoneOfThem) {
  SayDamaged(3, /*wants=*/false);
  const auto other = [](NodeId node) { return node == NodeId(3); };
  EXPECT_FALSE(world_.replica().HandOver(other, world_.Now()));
  EXPECT_TRUE(world_.replica().HandOver(nullptr, world_.Now()));
  EXPECT_EQ(*world_.replica().raft().transferring_to(), LoneReplica::MemberOn(2));
}

}  // namespace
}  // namespace ringfort::replica
