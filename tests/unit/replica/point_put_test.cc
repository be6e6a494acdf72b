// A point put, beside the same put as a request like any other (decision 0039).
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "features/features.h"
#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/lone_replica.h"
#include "tests/unit/replica/some_point_caller.h"
#include "wire/status_codec.h"

namespace ringfort::replica {
namespace {

void CommitAll(LoneReplica* world) {
  world->Settle();
  if (world->leads()) world->Acknowledge(2);
  world->Settle();
}

using Step = std::function<void(LoneReplica&)>;

/// What is done to a primary before two puts come, and right after them.
struct PutCase {
  const char* name;
  Step before;
  Step after;
  /// How many of the two need no request.
  int at_once;
};

/// What a primary's clients and followers get to see of the case.
std::vector<std::string> PlayPuts(const PutCase& played, FeatureLevel level, bool as_points) {
  constexpr Duration kTimeout = std::chrono::milliseconds(100);
  LoneReplicaSetup setup;
  setup.options.write_bytes_max = 3 * 512;  // Two small writes, each with 512 beside its bytes.
  LoneReplica world(setup);
  world.level = level;
  world.Lead();
  const auto opened = world.Ask(OpenRequest());
  CommitAll(&world);
  const std::uint64_t session = opened->response.session_opened().session();
  played.before(world);

  std::vector<std::shared_ptr<Answer>> answers;
  int at_once = 0;
  for (const std::uint64_t sequence : {1U, 2U}) {
    const proto::Request request = WriteRequest(session, sequence, {Put("key", "value")});
    if (!as_points) {
      answers.push_back(world.Ask(request, kTimeout));
      continue;
    }
    const MonotonicTime now = world.Now();
    SomePointCaller caller(request, now + kTimeout);
    world.replica().Put(caller.point(), {now, now}, now + kTimeout, &caller);
    answers.push_back(caller.answer);
    at_once += caller.was_unpacked ? 0 : 1;
  }
  EXPECT_EQ(at_once, as_points ? played.at_once : 0);
  world.RunReadyPasses();
  played.after(world);

  std::vector<std::string> seen;
  for (const auto& answer : answers) {
    EXPECT_EQ(answer->calls, 1);
    seen.push_back(answer->response.SerializeAsString());
  }
  for (const raft::AppendRequest& append : world.Take<raft::AppendRequest>()) {
    for (const raft::Entry& entry : append.entries) seen.emplace_back(entry.data.view());
  }
  return seen;
}

/// Returns what asks for a put with a timeout.
auto LeadForPuts(LoneReplica* world) {
  world->Lead();
  const auto opened = world->Ask(OpenRequest());
  CommitAll(world);
  return [world, session = opened->response.session_opened().session(),
          sequence = std::uint64_t{0}](Duration timeout) mutable {
    auto answer = world->Ask(WriteRequest(session, ++sequence, {Put("key", "value")}), timeout);
    world->RunReadyPasses();
    return answer;
  };
}

// [node.admission]
TEST(AWrite, IsRefusedWhileAnEarlierOneHasWaitedLongerThanItMay) {
  using std::chrono::milliseconds;
  LoneReplica world;
  auto put = LeadForPuts(&world);
  put(milliseconds(100));  // It counts after its deadline, too.
  world.Pass(milliseconds(40));
  EXPECT_EQ(put(milliseconds(10))->calls, 0) << "that is no queue yet";
  world.Pass(milliseconds(160));
  const LogIndex last = world.replica().raft().log().last_index();
  const Status refused = wire::DecodeStatus(put(milliseconds(190))->response.error());
  EXPECT_EQ(refused.code(), Code::kOverloaded);
  EXPECT_EQ(refused.effect(), Effect::kNotApplied);
  EXPECT_EQ(world.replica().raft().log().last_index(), last);
  EXPECT_EQ(put(milliseconds(210))->calls, 0);
  CommitAll(&world);
  EXPECT_EQ(put(milliseconds(10))->calls, 0);
}

// [node.shedding]
TEST(AWrite, IsShedBehindThoseOfOtherShards) {
  using std::chrono::milliseconds;
  LoneReplica world;
  auto put = LeadForPuts(&world);
  WriteBacklog::Shard other;
  const std::size_t of_others = world.backlog.Enter(WriteBacklog::kBytesMin, world.Now(), &other);
  put(milliseconds(100));
  world.Pass(milliseconds(200));
  CommitAll(&world);
  EXPECT_EQ(world.backlog.bytes(), of_others);
  EXPECT_EQ(put(milliseconds(300))->calls, 0) << "it is a probe";
  const std::size_t with_probe = world.backlog.bytes();
  const Status refused = wire::DecodeStatus(put(milliseconds(300))->response.error());
  EXPECT_EQ(refused.code(), Code::kOverloaded);
  EXPECT_EQ(refused.effect(), Effect::kNotApplied);
  EXPECT_EQ(refused.retry_after(), milliseconds(150));
  EXPECT_EQ(world.backlog.bytes(), with_probe);
  EXPECT_EQ(put(milliseconds(500))->calls, 0);
  EXPECT_GT(world.backlog.bytes(), with_probe);
  world.replica().Stop();
  EXPECT_EQ(world.backlog.bytes(), of_others);
}

TEST(APointPut, LeadsToTheEntriesAndAnswersOfItsRequest) {
  const Step nothing = [](LoneReplica&) {};
  const Step commit = [](LoneReplica& world) { CommitAll(&world); };
  const Step wait = [](LoneReplica& world) { world.Pass(std::chrono::seconds(2)); };
  const Step expire = [](LoneReplica& world) { world.Pass(std::chrono::milliseconds(200)); };
  const Step step_down = [](LoneReplica& world) { world.replica().StepDown(world.Now()); };
  const Step stop = [](LoneReplica& world) { world.replica().Stop(); };
  const Step fill_disk = [](LoneReplica& world) {
    world.rooms[NodeId(1)] = storage::DiskRoom::kFull;
  };
  const Step transfer = [](LoneReplica& world) {
    EXPECT_TRUE(world.replica().TransferTo(NodeId(2), world.Now()).ok());
  };
  const Step queue_one = [](LoneReplica& world) { world.Ask(OpenRequest()); };
  const Step propose_one = [](LoneReplica& world) {
    world.Ask(OpenRequest());
    world.RunReadyPasses();
  };
  const Step lag = [&](LoneReplica& world) {
    propose_one(world);
    expire(world);
  };
  for (const PutCase& played : std::vector<PutCase>{
           {"all is well", nothing, commit, 2},
           {"nobody acknowledges", nothing, expire, 2},
           {"the role is lost", nothing, wait, 2},
           {"it stops then", nothing, stop, 2},
           {"there is room for one", propose_one, commit, 1},
           {"another write has taken longer than they may", lag, commit, 0},
           {"another write waits for its turn", queue_one, commit, 0},
           {"it has just stepped down", step_down, nothing, 0},
           {"it has stopped", stop, nothing, 0},
           {"its disk is full", fill_disk, nothing, 0},
           {"it hands its role over", transfer, wait, 0},
       }) {
    for (const FeatureLevel level : {FeatureLevel(), features::kDrawnSessions, features::kNewest}) {
      SCOPED_TRACE(std::string(played.name) + ", level " + std::to_string(level.value()));
      EXPECT_EQ(PlayPuts(played, level, true), PlayPuts(played, level, false));
    }
  }
}

TEST(APointPut, WaitsWhenTheNextTurnHasEnoughBytes) {
  LoneReplica world;
  world.level = features::kNewest;
  world.Lead();
  const std::string value(wire::kInlineValueBytesMax, 'v');
  const wire::PointRequest point{0, {}, 0, kShardKey, "", wire::PointPut{{}, {}, {}, value}};
  const auto is_at_once = [&] {
    SomePointCaller caller(wire::RequestOf(point), kForever);
    world.replica().Put(point, {world.Now(), world.Now()}, kForever, &caller);
    return !caller.was_unpacked;
  };
  for (std::size_t bytes = 0; bytes < kPassBytesMax; bytes += value.size()) {
    ASSERT_TRUE(is_at_once());
  }
  EXPECT_FALSE(is_at_once());
  world.RunReadyPasses();
  EXPECT_TRUE(is_at_once());
}

}  // namespace
}  // namespace ringfort::replica
