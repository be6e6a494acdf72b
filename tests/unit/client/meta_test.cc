// What the meta group is asked: whom, how long, and what its answers say.
#include <gmock/gmock.h>

#include <limits>

#include "client/meta_messages.h"
#include "tests/unit/client/client_fixture.h"

namespace ringfort::client {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class MetaTest : public ClientFixture {
 protected:
  Handle<Result<ClusterStateView>> State(const CallOptions& options = {}) {
    auto handle = std::make_shared<Awaited<Result<ClusterStateView>>>();
    frontend_->ClusterState(options, Into(handle));
    return handle;
  }
  Handle<Result<PlanView>> Change(const NodeChange& change, const CallOptions& options = {}) {
    auto handle = std::make_shared<Awaited<Result<PlanView>>>();
    frontend_->ChangeNode(change, options, Into(handle));
    return handle;
  }
  static bool IsMeta(const FakeCluster::Arrival& arrival) { return arrival.request.has_meta(); }
  std::size_t Asked() { return cluster_.CountArrivals(IsMeta); }
  /// Every meta request is answered so by every node, while it is set.
  void AnswerAll(const proto::Response& response) {
    cluster_.answer = [response](std::uint32_t,
                                 const proto::Request& request) -> std::optional<proto::Response> {
      if (!request.has_meta()) return std::nullopt;
      return response;
    };
  }
};

TEST_F(MetaTest, AnyNodeNamesThePrimaryAndItIsRemembered) {
  for (std::uint32_t primary : {1u, 2u, 3u}) {
    cluster_.meta_primary = primary;
    const MonotonicTime start = loop_.Now();
    const auto state = Wait(State());
    ASSERT_TRUE(state.ok()) << state.status().ToString();
    EXPECT_EQ(state->meta_primary, primary);
    EXPECT_LE(loop_.Now() - start, 4 * FakeCluster::kOneWay) << "at most one hint on the way";
    cluster_.arrivals.clear();
    ASSERT_TRUE(Wait(State()).ok());
    ASSERT_EQ(Asked(), 1u);
    EXPECT_EQ(cluster_.arrivals[0].node, primary);
  }
}

// A lost answer raised the cluster by two levels, and there is no way back.
TEST_F(MetaTest, EveryTryOfAFinalizeNamesTheLevelThatItIsFor) {
  proto::Response finalized;
  finalized.mutable_meta()->mutable_finalized()->set_level(3);
  AnswerAll(finalized);
  auto raised = std::make_shared<Awaited<Result<FeatureView>>>();
  frontend_->FinalizeUpgrade(/*dry_run=*/false, {}, Into(raised));
  frontend_->TakeNoMore();  // The second step is no new call.
  EXPECT_EQ(Wait(raised)->level, 3U);
  ASSERT_EQ(Asked(), 2U);
  const proto::FinalizeUpgrade& last = cluster_.arrivals.back().request.meta().finalize_upgrade();
  EXPECT_FALSE(last.dry_run());
  EXPECT_EQ(last.to_level(), 3U);
}

TEST_F(MetaTest, CarriesWhoAsksAndNoSession) {
  ASSERT_TRUE(Wait(Change({.kind = NodeChange::Kind::kDrain, .node = 2})).ok());
  const proto::Request& request = cluster_.arrivals.back().request;
  EXPECT_EQ(request.meta().who(), "ada@host");
  EXPECT_EQ(cluster_.CountArrivals([](const auto& a) { return a.request.has_open_session(); }), 0u);
}

TEST_F(MetaTest, WithoutAHintEveryNodeIsAskedOnceARound) {
  cluster_.gives_hints = false;
  cluster_.meta_primary = 0;
  const auto state = State({.timeout = 200ms});
  loop_.RunFor(1ms);
  std::set<std::uint32_t> asked;
  for (const auto& arrival : cluster_.arrivals) {
    if (!IsMeta(arrival)) continue;
    EXPECT_TRUE(asked.insert(arrival.node).second) << "twice in one round";
  }
  EXPECT_EQ(asked.size(), 3u);
  const Status status = Wait(state).status();
  EXPECT_EQ(status.code(), Code::kUnavailable);
  EXPECT_THAT(status.message(), HasSubstr("no node could answer within 200 ms"));
}

TEST_F(MetaTest, HintsThatPointAtEachOtherCostABoundedNumberOfRequests) {
  cluster_.meta_primary = 0;
  cluster_.hints = {{1, 2}, {2, 1}, {3, 1}};
  const auto state = State({.timeout = 2s});
  EXPECT_EQ(Wait(state).status().code(), Code::kUnavailable);
  EXPECT_LT(Asked(), 3u * 60u);
  EXPECT_GT(Asked(), 3u * 20u);
}

TEST_F(MetaTest, AHintAtANodeOutsideTheMapRefreshesTheMap) {
  cluster_.meta_primary = 0;
  cluster_.hints = {{1, 9}, {2, 9}, {3, 9}};
  EXPECT_EQ(Wait(State({.timeout = 100ms})).status().code(), Code::kUnavailable);
  EXPECT_EQ(cluster_.CountArrivals(IsMapQuestion), 1u);
}

TEST_F(MetaTest, APrimaryThatNeedsTimeIsAskedAgainUntilTheDeadline) {
  AnswerAll(
      FakeCluster::Error(Code::kUnavailable, "not every node has reported", Effect::kNotApplied));
  const auto state = State();
  loop_.RunFor(1s);
  EXPECT_FALSE(state->value.has_value());
  EXPECT_LT(Asked(), 60u) << "with pauses, not in a hurry";
  cluster_.answer = nullptr;
  EXPECT_TRUE(Wait(state).ok());

  AnswerAll(
      FakeCluster::Error(Code::kUnavailable, "not every node has reported", Effect::kNotApplied));
  const Status late = Wait(State({.timeout = 300ms})).status();
  EXPECT_EQ(late.code(), Code::kUnavailable);
  EXPECT_THAT(late.message(), HasSubstr("not every node has reported"));
}

TEST_F(MetaTest, ARefusalComesThroughAsItIs) {
  AnswerAll(FakeCluster::Error(Code::kConditionFailed,
                               "shard 3 would have 2 copies (give --accept-fewer-copies)",
                               Effect::kNotApplied));
  const Status status = Wait(Change({.kind = NodeChange::Kind::kRemove, .node = 2})).status();
  EXPECT_EQ(status.code(), Code::kConditionFailed);
  EXPECT_EQ(status.message(), "shard 3 would have 2 copies (give --accept-fewer-copies)");
  EXPECT_EQ(status.effect(), Effect::kNotApplied);
  EXPECT_EQ(Asked(), 1u);
}

TEST_F(MetaTest, ADeadPrimaryIsLeftForItsSuccessor) {
  ASSERT_TRUE(Wait(State()).ok());
  cluster_.Kill(1);
  cluster_.meta_primary = 3;
  const MonotonicTime start = loop_.Now();
  const auto state = Wait(State());
  ASSERT_TRUE(state.ok()) << state.status().ToString();
  EXPECT_EQ(state->meta_primary, 3u);
  EXPECT_LE(loop_.Now() - start, 1ms);
}

// A plan for a large cluster takes up to two seconds (issue 4): no second copy is asked for at
// once.
TEST_F(MetaTest, AFrozenPrimaryIsGivenTimeForAPlanAndThenLeft) {
  ASSERT_TRUE(Wait(State()).ok());
  cluster_.Freeze(1);
  cluster_.meta_primary = 2;
  const MonotonicTime start = loop_.Now();
  ASSERT_TRUE(Wait(State()).ok());
  EXPECT_GE(loop_.Now() - start, 1200ms);
  EXPECT_LE(loop_.Now() - start, 1202ms);
  cluster_.arrivals.clear();
  ASSERT_TRUE(Wait(State()).ok());
  EXPECT_EQ(Asked(), 1u);
}

TEST_F(MetaTest, AFailedChangeSaysWhetherItMayHaveBeenMade) {
  cluster_.fate = [](std::uint32_t, const proto::Request& request) {
    return request.has_meta() ? Fate::kLoseAnswer : Fate::kServe;
  };
  const NodeChange drain{.kind = NodeChange::Kind::kDrain, .node = 2};
  EXPECT_EQ(Wait(Change(drain, {.timeout = 100ms})).status().effect(), Effect::kUnknown);
  NodeChange only_looked_at = drain;
  only_looked_at.dry_run = true;
  EXPECT_EQ(Wait(Change(only_looked_at, {.timeout = 100ms})).status().effect(),
            Effect::kNotApplied);
  EXPECT_EQ(Wait(State({.timeout = 100ms})).status().effect(), Effect::kNotApplied);
}

TEST_F(MetaTest, AChangeWhoseAnswerWasLostIsRepeated) {
  int lost = 0;
  cluster_.fate = [&lost](std::uint32_t, const proto::Request& request) {
    return request.has_meta() && lost++ == 0 ? Fate::kReset : Fate::kServe;
  };
  EXPECT_TRUE(Wait(Change({.kind = NodeChange::Kind::kDrain, .node = 2})).ok());
  EXPECT_GE(Asked(), 2u);
}

TEST_F(MetaTest, AllThatIsAskedArrives) {
  NodeChange replace{.kind = NodeChange::Kind::kReplace, .node = 2, .replacement = 5};
  replace.accept_fewer_copies = true;
  ASSERT_TRUE(Wait(Change(replace)).ok());
  const proto::ChangeNode& change = cluster_.arrivals.back().request.meta().change_node();
  EXPECT_EQ(change.kind(), proto::ChangeNode::REPLACE);
  EXPECT_EQ(change.node(), 2u);
  EXPECT_EQ(change.replacement(), 5u);
  EXPECT_TRUE(change.accept_fewer_copies());
  EXPECT_FALSE(change.dry_run());

  auto plan = std::make_shared<Awaited<Result<PlanView>>>();
  frontend_->Rebalance(RebalanceAction::kCancel, {}, Into(plan));
  EXPECT_EQ(Wait(plan)->map_version, 1u);
  EXPECT_EQ(cluster_.arrivals.back().request.meta().rebalance().kind(), proto::Rebalance::CANCEL);

  auto ordered = std::make_shared<Awaited<Status>>();
  frontend_->TransferPrimary(3, 2, {}, Into(ordered));
  EXPECT_TRUE(Wait(ordered).ok());
  EXPECT_EQ(cluster_.arrivals.back().request.meta().transfer().shard(), 3u);
  EXPECT_EQ(cluster_.arrivals.back().request.meta().transfer().to(), 2u);

  auto events = std::make_shared<Awaited<Result<std::vector<EventView>>>>();
  frontend_->Events({.after = 7, .limit = 10, .list = EventList::kCluster}, Into(events));
  EXPECT_TRUE(Wait(events).ok());
  EXPECT_EQ(cluster_.arrivals.back().request.meta().get_events().after(), 7u);
  EXPECT_EQ(cluster_.arrivals.back().request.meta().get_events().limit(), 10u);
  EXPECT_EQ(cluster_.arrivals.back().request.meta().get_events().list(), proto::GetEvents::CLUSTER);
}

TEST_F(MetaTest, AnAnswerToAnotherQuestionIsAnError) {
  proto::Response events;
  events.mutable_meta()->mutable_events();
  AnswerAll(events);
  EXPECT_EQ(Wait(State()).status().code(), Code::kInternal);
  EXPECT_EQ(Wait(Change({})).status().code(), Code::kInternal);
  auto ordered = std::make_shared<Awaited<Status>>();
  frontend_->TransferPrimary(0, 1, {}, Into(ordered));
  EXPECT_EQ(Wait(ordered).code(), Code::kInternal);
  AnswerAll(proto::Response());
  auto list = std::make_shared<Awaited<Result<std::vector<EventView>>>>();
  frontend_->Events({}, Into(list));
  EXPECT_EQ(Wait(list).status().code(), Code::kInternal);
}

TEST(MetaMessages, AStateKeepsEveryField) {
  proto::Response response;
  proto::ClusterState* state = response.mutable_meta()->mutable_state();
  state->set_map_version(9);
  state->set_cluster_id(std::string(16, '\x0a'));
  state->set_paused(true);
  state->add_meta_voters(2);
  proto::NodeSummary* node = state->add_nodes();
  node->set_id(3);
  node->set_zone("z");
  node->set_weight(2);
  node->set_state(proto::DRAINING);
  node->set_repair_in_ms(1500);
  node->set_disk_room(proto::NodeStatus::EXHAUSTED);
  node->set_clock_ahead_ms(-40);
  // No clock says so; it must not overflow.
  node->set_since_heard_ms(std::numeric_limits<std::uint64_t>::max());
  proto::MoveSummary* move = state->add_moves();
  move->set_shard(4);
  move->add_from(1);
  move->add_to(3);
  move->set_cause(proto::REPAIR);
  move->set_stuck("node 3 has no room");
  proto::ShardSummary* shard = state->add_shard_list();
  shard->set_shard(4);
  shard->add_healthy_voters(1);
  shard->set_load_ns(2'000'000);

  const Result<ClusterStateView> view = ToClusterState(response);
  ASSERT_TRUE(view.ok());
  EXPECT_EQ(view->cluster_id, "0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a");
  EXPECT_TRUE(view->paused);
  EXPECT_THAT(view->meta_voters, ElementsAre(2u));
  ASSERT_EQ(view->nodes.size(), 1u);
  EXPECT_EQ(view->nodes[0].node.state, NodeState::kDraining);
  EXPECT_EQ(view->nodes[0].repair_in, 1500ms);
  EXPECT_EQ(view->nodes[0].disk_room, DiskRoom::kExhausted);
  EXPECT_EQ(view->nodes[0].clock_ahead, -40ms);
  EXPECT_GT(std::chrono::nanoseconds(view->nodes[0].since_heard), 0ns);
  ASSERT_EQ(view->moves.size(), 1u);
  EXPECT_EQ(view->moves[0].cause, MoveCause::kRepair);
  EXPECT_THAT(view->moves[0].to, ElementsAre(3u));
  EXPECT_EQ(view->moves[0].stuck, "node 3 has no room");
  ASSERT_EQ(view->shards.size(), 1u);
  EXPECT_THAT(view->shards[0].healthy_voters, ElementsAre(1u));
  EXPECT_EQ(view->shards[0].load, 2ms);
}

TEST(MetaMessages, APlanAndEventsKeepEveryField) {
  proto::Response response;
  proto::PlannedMove* move = response.mutable_meta()->mutable_plan()->add_moves();
  move->set_shard(5);
  move->set_bytes(77);
  move->set_cause(proto::REPLACE);
  response.mutable_meta()->mutable_plan()->set_transfers(2);
  response.mutable_meta()->mutable_plan()->set_taken_back(3);
  proto::MovesOfCause* left = response.mutable_meta()->mutable_plan()->add_left_alone();
  left->set_cause(proto::DRAIN);
  left->set_moves(4);
  const Result<PlanView> plan = ToPlan(response);
  ASSERT_TRUE(plan.ok());
  EXPECT_EQ(plan->map_version, 0u);
  EXPECT_EQ(plan->transfers, 2u);
  EXPECT_EQ(plan->taken_back, 3u);
  ASSERT_EQ(plan->left_alone.size(), 1u);
  EXPECT_EQ(plan->left_alone[0].cause, MoveCause::kDrain);
  EXPECT_EQ(plan->left_alone[0].moves, 4u);
  ASSERT_EQ(plan->moves.size(), 1u);
  EXPECT_EQ(plan->moves[0].shard, 5u);
  EXPECT_EQ(plan->moves[0].bytes, 77u);
  EXPECT_EQ(plan->moves[0].cause, MoveCause::kReplace);

  proto::MetaEvent* event = response.mutable_meta()->mutable_events()->add_events();
  event->set_number(12);
  event->set_at_unix_ms(std::numeric_limits<std::uint64_t>::max());
  event->set_who("ada@host");
  event->set_what("drain node 2");
  const auto events = ToEvents(response);
  ASSERT_TRUE(events.ok());
  ASSERT_EQ(events->size(), 1u);
  EXPECT_EQ(events->front().number, 12u);
  EXPECT_EQ(events->front().what, "drain node 2");
  EXPECT_GT(events->front().at.time_since_epoch(), 0ns);
}

}  // namespace
}  // namespace ringfort::client
