// A point get that needs the disk (decision 0039).
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <memory>
#include <string_view>

#include "features/features.h"
#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/lone_replica.h"
#include "tests/unit/replica/some_point_caller.h"

namespace ringfort::replica {
namespace {

using std::chrono::milliseconds;

/// A primary with the entry "a", which ends in 100 ms. Two reads may wait.
class ColdPointGet : public testing::Test {
 protected:
  static constexpr Duration kTimeout = milliseconds(50);

  static LoneReplicaSetup Cold() {
    LoneReplicaSetup setup{.whims = {.miss_one_in = 1}};
    setup.options.waiting_reads_max = 2;
    return setup;
  }
  ColdPointGet() {
    world_.level = features::kExpiry;
    world_.time_of_day = ShardTime(1'000'000);
    world_.Lead();
    const auto opened = world_.Ask(OpenRequest());
    Commit();
    world_.Ask(
        WriteRequest(opened->response.session_opened().session(), 1, {Ending(Put("a", "1"), 100)}));
    Commit();
  }
  ~ColdPointGet() override {
    for (const SomePointCaller& caller : callers_) EXPECT_EQ(caller.answer->calls, 1);
  }

  void Commit() {
    world_.Settle();
    world_.Acknowledge(2);
    world_.Settle();
  }
  const SomePointCaller& Get(std::string_view sort_key) {
    const MonotonicTime now = world_.Now();
    world_.replica().OnPromise({NodeId(2), {}, {}}, world_.replica().raft().term(), now, now);
    SomePointCaller& caller = callers_.emplace_back(GetRequest(sort_key), now + kTimeout);
    caller.requester = std::make_shared<SomeRequester>();
    world_.replica().Get(caller.point(), {.arrived = now, .began = now, .ended = now}, &caller);
    return caller;
  }

  std::deque<SomePointCaller> callers_;
  LoneReplica world_{Cold()};
};

TEST_F(ColdPointGet, IsAnsweredAsARequestIsWithoutBecomingOne) {
  for (const std::string_view key : {"a", "absent"}) {
    const SomePointCaller& get = Get(key);
    const auto asked = world_.Ask(GetRequest(key));
    EXPECT_EQ(get.answer->calls, 0);
    world_.Settle();
    EXPECT_FALSE(get.was_unpacked);
    EXPECT_TRUE(get.got_entry);
    EXPECT_EQ(get.answer->response.SerializeAsString(), asked->response.SerializeAsString());
    EXPECT_EQ(get.requester->charged, 0U) << "the answer counts where it is sent";
  }
}

TEST_F(ColdPointGet, CountsAsAWaitingRead) {
  Get("a");
  Get("a");
  EXPECT_EQ(Get("a").answer->code(), Code::kOverloaded);
  world_.Settle();
}

TEST_F(ColdPointGet, IsNotReadForNobody) {
  const SomePointCaller& late = Get("a");
  world_.Move(kTimeout);
  const SomePointCaller& left = Get("a");
  left.requester->left = true;
  world_.Settle();
  EXPECT_EQ(late.answer->code(), Code::kDeadlineExceeded);
  EXPECT_EQ(left.answer->code(), Code::kDeadlineExceeded);
}

TEST_F(ColdPointGet, IsNotReadBeyondTheAllowance) {
  const SomePointCaller& get = Get("a");
  get.requester->wait = milliseconds(1);
  world_.Settle();
  EXPECT_EQ(get.answer->code(), Code::kOverloaded);
}

// [expiry.read]
TEST_F(ColdPointGet, MovesTheShardsTimeBeforeItCallsAnEntryGone) {
  world_.Move(milliseconds(150));
  const SomePointCaller& get = Get("a");
  world_.Settle();
  EXPECT_FALSE(get.was_unpacked);
  EXPECT_EQ(get.answer->calls, 0);
  Commit();
  ASSERT_EQ(get.answer->response.got().entries_size(), 1);
  EXPECT_FALSE(get.answer->response.got().entries(0).found());
}

TEST_F(ColdPointGet, ReportsDamage) {
  const SomePointCaller& get = Get("a");
  world_.DamageData();
  world_.Settle();
  EXPECT_NE(get.answer->code(), Code::kOk);
  EXPECT_EQ(world_.damages, 1);
}

}  // namespace
}  // namespace ringfort::replica
