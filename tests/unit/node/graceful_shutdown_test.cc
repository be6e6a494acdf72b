// A polite stop [shutdown.hand-over], [shutdown.needed]: for whom a node waits, and for whom it
// does not.
#include "node/graceful_shutdown.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <utility>

#include "tests/unit/node/lone_loop.h"

namespace ringfort::node {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

class GracefulShutdownTest : public testing::Test {
 protected:
  explicit GracefulShutdownTest(LivenessOptions options = {}) : options_(options) {
    liveness_.SetPeers({NodeId(1), NodeId(2), NodeId(3)});
    for (const std::uint32_t node : {2U, 3U}) liveness_.OnConnected(Peer(node));
  }

  void Leave() {
    leaving_.Start(30s, [this] { ++ended_; });
  }
  /// The node's heartbeats go on from now on.
  void Follow(std::uint32_t node, Term term) {
    world_.Follow(node, term);
    leader_ = {NodeId(node), LoneLoop::List(term)};
  }
  /// Time passes, and the peers acknowledge heartbeats and answer every question; as needed_by
  /// says, or not at all.
  void Pass(Duration time) {
    for (const MonotonicTime end = loop_.Now() + time; loop_.Now() < end;) {
      if (leader_.second != nullptr) {
        world_.shards().OnHeartbeat(leader_.first, world_.loop().Now(), leader_.second,
                                    LoneLoop::Nothing());
      }
      for (const std::uint32_t node : heard_) {
        proto::HeartbeatAck ack;
        ack.set_boot(1);
        liveness_.OnAck(Peer(node), ack);
      }
      loop_.Pass(10ms);
      for (const auto& sent : world_.transport().Take(proto::PeerMessage::kLeaveQuestion)) {
        if (!needed_by_.contains(sent.to)) continue;
        proto::LeaveAnswer answer;
        answer.set_needed_by(needed_by_[sent.to]);
        answer.set_round(sent.message.leave_question().round());
        leaving_.OnAnswer(sent.to, answer);
      }
    }
  }
  void SayThatItLeaves(std::uint32_t node) {
    proto::Heartbeat heartbeat;
    heartbeat.set_sequence(1);
    heartbeat.set_has_list(true);
    heartbeat.set_shutting_down(true);
    liveness_.OnHeartbeat(Peer(node), heartbeat);
  }

  const LivenessOptions options_;
  LoneLoop world_;
  HandLoop& loop_ = world_.loop();
  ScriptedLog log_;
  replica::LivenessCells cells_;
  StoppedWallClock wall_;
  Liveness liveness_{options_,
                     NodeId(1),
                     BootNumber(1),
                     {&loop_,
                      &world_.transport(),
                      &cells_,
                      {&world_.shards()},
                      &log_,
                      600ms,
                      [] { return storage::DiskRoom::kEnough; },
                      [](NodeId, const std::string&) {},
                      &wall_}};
  HandLoop hung_loop_;
  std::vector<std::string> lines_;
  GracefulShutdown leaving_{{&loop_,
                             &world_.transport(),
                             &liveness_,
                             {&world_.shards()},
                             [this](const std::string& line) { lines_.push_back(line); }}};
  std::map<NodeId, std::uint32_t> needed_by_{{NodeId(2), 0}, {NodeId(3), 0}};
  std::set<std::uint32_t> heard_{2, 3};
  std::pair<NodeId, LedShardsPtr> leader_;
  int ended_ = 0;
};

TEST_F(GracefulShutdownTest, LeavesWhenNobodyNeedsIt) {
  Follow(2, Term(3));
  Leave();
  EXPECT_EQ(ended_, 0) << "nobody was asked yet";
  Pass(100ms);
  EXPECT_EQ(ended_, 1);
  Pass(60s);
  EXPECT_EQ(ended_, 1);
}

// The run: A is back but still catching up when B gets SIGTERM; C, which leads, must keep B.
TEST_F(GracefulShutdownTest, WaitsForWhomItIsNeededBy) {
  Follow(3, Term(3));
  needed_by_[NodeId(3)] = 2;
  Leave();
  Pass(20s);
  EXPECT_EQ(ended_, 0);
  ASSERT_EQ(lines_.size(), 6U) << "every three seconds";
  EXPECT_EQ(lines_[0], "the stop waits for node 3, which needs this one for 2 shards");
  needed_by_[NodeId(3)] = 0;
  Pass(100ms);
  EXPECT_EQ(ended_, 1);
}

class ShutdownWithSlowHeartbeats : public GracefulShutdownTest {
 protected:
  ShutdownWithSlowHeartbeats() : GracefulShutdownTest({.interval = 3s}) {}
};

TEST_F(ShutdownWithSlowHeartbeats, TakesNobodyForLostBetweenTwoOfThem) {
  Follow(3, Term(3));
  needed_by_[NodeId(3)] = 2;
  Leave();
  Pass(100ms);
  heard_.clear();
  Pass(3s);
  EXPECT_EQ(ended_, 0);
}

TEST_F(GracefulShutdownTest, WaitsForAnAnswerOfEveryConnectedPeer) {
  Follow(2, Term(3));
  needed_by_.erase(NodeId(3));
  Leave();
  Pass(5s);
  EXPECT_EQ(ended_, 0);
  liveness_.OnProcessDown(Peer(3));
  Pass(100ms);
  EXPECT_EQ(ended_, 0) << "the others may not know yet, and count on it";
  Pass(200ms);
  EXPECT_EQ(ended_, 1) << "who is gone is not waited for";
}

TEST_F(GracefulShutdownTest, DoesNotWaitForWhoVanishedWithoutAWord) {
  Follow(2, Term(3));
  needed_by_.erase(NodeId(3));
  heard_.erase(3);
  Leave();
  Pass(900ms);
  EXPECT_EQ(ended_, 0) << "it may be slow";
  Pass(500ms);
  EXPECT_EQ(ended_, 1);
}

// [shutdown.dead-primary], the run: C, which leads, is killed, and A gets SIGTERM before another is
// elected. Nobody leads who could say that A is needed, A goes, and the shard is left to B alone.
TEST_F(GracefulShutdownTest, WaitsUntilTheShardOfADeadPrimaryHasAnother) {
  Follow(3, Term(3));
  liveness_.OnProcessDown(Peer(3));
  leader_ = {};
  Leave();
  Pass(500ms);
  EXPECT_EQ(ended_, 0) << "nobody leads it";
  raft::AppendRequest append;
  append.previous_index = append.commit = LogIndex(1);
  append.previous_term = Term(3);
  needed_by_[NodeId(2)] = 1;
  world_.Hear(2, Term(9), append);
  leader_ = {NodeId(2), LoneLoop::List(Term(9))};
  Pass(1s);
  EXPECT_EQ(ended_, 0) << "it is needed";
  needed_by_[NodeId(2)] = 0;
  Pass(100ms);
  EXPECT_EQ(ended_, 1);
}

TEST_F(GracefulShutdownTest, DoesNotWaitWhereNobodyIsHeard) {
  Follow(3, Term(3));
  needed_by_.clear();
  heard_.clear();
  leader_ = {};
  Leave();
  Pass(1200ms);
  EXPECT_EQ(ended_, 1);
}

TEST_F(GracefulShutdownTest, DoesNotWaitForWhoLeavesToo) {
  Follow(3, Term(3));
  needed_by_ = {{NodeId(2), 1}, {NodeId(3), 1}};
  Leave();
  Pass(1s);
  SayThatItLeaves(2);
  Pass(1s);
  EXPECT_EQ(ended_, 0);
  SayThatItLeaves(3);
  Pass(100ms);
  EXPECT_EQ(ended_, 1);
}

TEST_F(GracefulShutdownTest, EndsAfterItsTimeout) {
  needed_by_.clear();
  Leave();
  Pass(29900ms);
  EXPECT_EQ(ended_, 0);
  Pass(200ms);
  EXPECT_EQ(ended_, 1);
}

TEST_F(GracefulShutdownTest, EndsAfterItsTimeoutAlsoWhenALoopHangs) {
  ShardLoop hung(ShardLoopOptions(), {NodeId(1),
                                      &hung_loop_,
                                      {},
                                      &world_.transport(),
                                      &log_,
                                      {},
                                      {},
                                      {},
                                      {},
                                      {},
                                      {},
                                      {},
                                      {},
                                      {},
                                      {},
                                      {}});
  GracefulShutdown leaving({&loop_,
                            &world_.transport(),
                            &liveness_,
                            {&world_.shards(), &hung},
                            [](const std::string& /*line*/) {}});
  leaving.Start(30s, [this] { ++ended_; });
  Pass(30100ms);
  EXPECT_EQ(ended_, 1);
}

TEST_F(GracefulShutdownTest, HandsItsRoleOverToWhoStays) {
  world_.Lead();
  SayThatItLeaves(2);
  Leave();
  loop_.RunTasks();
  EXPECT_EQ(world_.raft().transferring_to(), LoneLoop::MemberOn(3));
  Pass(300ms);
  EXPECT_EQ(ended_, 0) << "it still leads";
}

// On an idle shard a frozen follower has all entries, too. Writes would wait until it is given up.
TEST_F(GracefulShutdownTest, HandsItsRoleOverToWhoIsHeard) {
  world_.Lead();
  world_.Ack(3, loop_.Now(), LoneLoop::List(world_.raft().term()));
  Leave();
  loop_.RunTasks();
  EXPECT_EQ(world_.raft().transferring_to(), LoneLoop::MemberOn(3));
}

// The run: B hands its role over to C while A is catching up. C answered "nobody needs you" before
// it led; B goes, and the shard is without a majority.
TEST_F(GracefulShutdownTest, WhatASuccessorSaidBeforeItLedDoesNotCount) {
  world_.Lead();
  Leave();
  Pass(100ms);
  const ReplicaId successor = world_.raft().transferring_to().value_or(ReplicaId());
  const std::uint32_t node = world_.replica().NodeOf(successor).value();
  const Term next = world_.raft().term() + 1;
  raft::VoteRequest request;
  request.last_index = world_.raft().log().last_index();
  request.last_term = world_.raft().term();
  request.transfer_from = LoneLoop::MemberOn(1);
  world_.Hear(node, next, request);
  ASSERT_EQ(world_.raft().role(), raft::Role::kFollower);
  Pass(100ms);
  EXPECT_EQ(ended_, 0) << "nobody leads yet";
  needed_by_[NodeId(node)] = 1;  // As it says once it leads.
  leader_ = {NodeId(node), LoneLoop::List(next)};
  raft::AppendRequest append;
  append.previous_index = request.last_index;
  append.previous_term = request.last_term;
  world_.Hear(node, next, append);
  Pass(1s);
  EXPECT_EQ(ended_, 0);
  needed_by_[NodeId(node)] = 0;
  Pass(100ms);
  EXPECT_EQ(ended_, 1);
}

TEST_F(GracefulShutdownTest, OfTwoFollowersThatLeaveOneStays) {
  world_.Lead();
  LeaveAnswers answers(&loop_, &world_.transport(), &liveness_);
  // Who of them is told that it may go.
  const auto freed_of = [&](const std::vector<std::uint32_t>& asking) {
    loop_.Pass(50ms);
    for (const std::uint32_t node : {2U, 3U}) {
      world_.Ack(node, loop_.Now(), LoneLoop::List(world_.raft().term()));
    }
    for (const std::uint32_t node : asking) answers.Answer({&world_.shards()}, NodeId(node), 7);
    loop_.RunTasks();
    std::string freed;
    for (const auto& sent : world_.transport().Take(proto::PeerMessage::kLeaveAnswer)) {
      if (sent.message.leave_answer().needed_by() == 0) freed += std::to_string(sent.to.value());
    }
    return freed;
  };
  EXPECT_EQ(freed_of({3}), "3");
  for (int round = 0; round < 3; ++round) EXPECT_EQ(freed_of({3, 2}), "") << "3 may be about to go";
  EXPECT_EQ(freed_of({3, 2}), "2") << "it has not gone: the lower one goes first";
  for (int round = 0; round < 4; ++round) freed_of({});
  EXPECT_EQ(freed_of({3, 2}), "2") << "also where both ask at once";
  SayThatItLeaves(2);
  for (int round = 0; round < 10; ++round) EXPECT_EQ(freed_of({3}), "") << "2 is slow to end";
}

// The other side: whether a primary needs the node that asks.
TEST_F(GracefulShutdownTest, APrimaryCountsWhoHasEverything) {
  const auto needed_by = [this](std::uint32_t leaver) {
    LeaveAnswers answers(&loop_, &world_.transport(), &liveness_);
    answers.Answer({&world_.shards()}, NodeId(leaver), 7);
    loop_.RunTasks();
    const auto sent = world_.transport().Take(proto::PeerMessage::kLeaveAnswer);
    EXPECT_EQ(sent.size(), 1U);
    EXPECT_EQ(sent.at(0).to, NodeId(leaver));
    EXPECT_EQ(sent.at(0).message.leave_answer().round(), 7U);
    return sent.at(0).message.leave_answer().needed_by();
  };
  EXPECT_EQ(needed_by(2), 0U) << "a follower needs nobody";
  world_.Lead();
  const auto acknowledge = [this](std::uint32_t node) {
    world_.Ack(node, loop_.Now(), LoneLoop::List(world_.raft().term()));
  };
  for (const std::uint32_t node : {2U, 3U}) acknowledge(node);
  EXPECT_EQ(needed_by(2), 0U) << "3 is connected and has everything";
  for (int i = 0; i < 12; ++i) {
    loop_.Pass(50ms);
    acknowledge(2);
  }
  EXPECT_EQ(needed_by(2), 1U) << "3 may have vanished without a word";
  acknowledge(3);
  EXPECT_EQ(needed_by(2), 0U);
  world_.shards().OnNodeDown(NodeId(3));
  EXPECT_EQ(needed_by(2), 1U);
  EXPECT_EQ(needed_by(3), 0U) << "it is of no use now";
  EXPECT_EQ(needed_by(4), 0U) << "no member";
  world_.shards().OnNodeConnected(NodeId(3));
  EXPECT_EQ(needed_by(2), 1U) << "it is back, and has not said yet what it has";
  world_.Acknowledge();
  EXPECT_EQ(needed_by(2), 0U);

  replica::Request write;
  write.body.mutable_open_session();
  write.reply = [](const proto::Response&) {};
  world_.shards().Find(LoneLoop::kShard)->Submit(std::move(write));
  const auto pass_beats = [&](int beats) {
    for (int i = 0; i < beats; ++i) {
      loop_.Pass(50ms);
      for (const std::uint32_t node : {2U, 3U}) acknowledge(node);
    }
  };
  pass_beats(5);
  EXPECT_EQ(needed_by(2), 0U) << "3 may be far away";
  pass_beats(7);
  EXPECT_EQ(needed_by(2), 1U) << "3 takes no entries";
}

/// It leads, and is stopped soon after others were started [log.successor-applied].
class StopBesideBacklogs : public GracefulShutdownTest {
 protected:
  StopBesideBacklogs() {
    world_.Lead();
    SuccessorWithin(20ms, {2, 3});
    Leave();
  }
  std::optional<ReplicaId> SuccessorWithin(Duration time,
                                           const std::set<std::uint32_t>& with_backlog) {
    const MonotonicTime end = loop_.Now() + time;
    while (loop_.Now() < end && !world_.raft().transferring_to()) {
      for (const std::uint32_t node : heard_) {
        world_.Ack(node, loop_.Now(), LoneLoop::List(world_.raft().term()));
      }
      world_.Acknowledge(with_backlog);
      Pass(10ms);
    }
    return world_.raft().transferring_to();
  }
};

TEST_F(StopBesideBacklogs, ServesUntilOneIsApplied) {
  EXPECT_EQ(SuccessorWithin(5s, {2, 3}), std::nullopt);
  EXPECT_EQ(ended_, 0);
  EXPECT_EQ(SuccessorWithin(50ms, {2}), LoneLoop::MemberOn(3));
}

TEST_F(StopBesideBacklogs, WaitsForHalfOfItsTime) {
  EXPECT_EQ(SuccessorWithin(14s, {2, 3}), std::nullopt);
  EXPECT_EQ(SuccessorWithin(2s, {2, 3}), LoneLoop::MemberOn(2));
}

// The message that says so may be lost.
TEST_F(StopBesideBacklogs, AsksWhetherTheyAreApplied) {
  world_.Sent(proto::RaftMessage::kAppendRequest);
  loop_.Pass(300ms);
  EXPECT_GE(world_.Sent(proto::RaftMessage::kAppendRequest), 2);
}

}  // namespace
}  // namespace ringfort::node
