// A primary whose store holds its writes up lets another lead [liveness.stalled-apply].
#include "replica/apply_lag.h"

#include <gtest/gtest.h>

#include "tests/unit/replica/lone_replica.h"

namespace ringfort::replica {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

TEST(ApplyLag, OfAStoreThatStaysBehindDoesNotFlicker) {
  ApplyLag lag;
  for (std::uint64_t second = 0; second < 20; ++second) {
    lag.Look(LogIndex(second), LogIndex(second + 3), MonotonicTime(std::chrono::seconds(second)));
    EXPECT_EQ(lag.lately(), std::chrono::seconds(std::min<std::uint64_t>(second, 3)));
  }
  lag.Look(LogIndex(22), LogIndex(22), MonotonicTime(20s));
  lag.Look(LogIndex(22), LogIndex(23), MonotonicTime(1h));
  EXPECT_EQ(lag.lately(), 0s);
}

/// A committed entry waits in the pool. Node 3 is silent.
class StalledPrimary : public testing::Test {
 protected:
  StalledPrimary() {
    world_.Lead();
    proto::Request request;
    request.mutable_verify_shard();
    world_.Ask(request);
    world_.Settle();
    world_.Acknowledge(2);
    world_.RunReadyPasses();
  }

  bool HandsOverWithin(Duration time) {
    const raft::Raft& raft = world_.replica().raft();
    for (const auto end = world_.Now() + time; world_.Now() < end && !raft.transferring_to();) {
      world_.Hear(2, raft.term(), reply_);
      world_.Pass(20ms);
    }
    EXPECT_TRUE(raft.serving());
    return raft.transferring_to().has_value();
  }

  LoneReplica world_;
  raft::AppendReply reply_ = [] {
    raft::AppendReply reply;
    reply.accepted = true;
    reply.match = reply.last_index = reply.commit = LogIndex(2);
    return reply;
  }();
};

TEST_F(StalledPrimary, HandsOverAfterTwoElectionTimeouts) {
  EXPECT_FALSE(HandsOverWithin(2 * raft::Options().election_timeout));
  EXPECT_TRUE(HandsOverWithin(60ms));
  world_.Pass(100ms);
  EXPECT_EQ(world_.said.size(), 1U);
}

TEST_F(StalledPrimary, SendsReadsThatWaitToItsSuccessor) {
  const Term term = world_.replica().raft().term();
  const auto read = world_.Ask(GetRequest("a"));
  world_.RunReadyPasses();
  for (const raft::ReadProbe& probe : world_.Take<raft::ReadProbe>()) {
    world_.Hear(2, term, raft::ReadProbeReply{probe.round});
  }
  ASSERT_TRUE(HandsOverWithin(2s));
  EXPECT_EQ(read->calls, 0);
  world_.replica().StepDown(world_.Now());
  world_.RunReadyPasses();
  EXPECT_EQ(read->response.error().primary_hint(), 2U);
}

TEST_F(StalledPrimary, ThatGetsOnInTimeKeepsItsRole) {
  EXPECT_FALSE(HandsOverWithin(1s));
  world_.Settle();
  EXPECT_FALSE(HandsOverWithin(5s));
}

TEST_F(StalledPrimary, WaitsForASuccessorThatDoesBetter) {
  reply_.commit = LogIndex(1);
  EXPECT_FALSE(HandsOverWithin(5s)) << "it has not tried to apply the entry";
  reply_.commit = LogIndex(2);
  reply_.apply_backlog = true;
  EXPECT_FALSE(HandsOverWithin(1s));
  reply_.apply_backlog = false;
  EXPECT_TRUE(HandsOverWithin(20ms));
}

TEST_F(StalledPrimary, WaitsLongBeforeItTakesASuccessorThatRefusesPuts) {
  world_.rooms[NodeId(2)] = storage::DiskRoom::kFull;
  EXPECT_FALSE(HandsOverWithin(20 * raft::Options().election_timeout));
  EXPECT_TRUE(HandsOverWithin(60ms));
}

TEST_F(StalledPrimary, WaitsForASuccessorThatStays) {
  for (std::optional<NodeId>* unfit : {&world_.shutting_down, &world_.unreachable}) {
    *unfit = NodeId(2);
    EXPECT_FALSE(HandsOverWithin(15s));
    unfit->reset();
  }
  EXPECT_TRUE(HandsOverWithin(20ms));
}

}  // namespace
}  // namespace ringfort::replica
