// In which order, and in which turns, the loop starts what it is handed.
#include "client/intake.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

#include "tests/unit/client/virtual_loop.h"

namespace ringfort::client {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only

class IntakeTest : public testing::Test {
 protected:
  static constexpr std::size_t kTurn = Intake::kCallsPerTurn;

  void Add(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) {
      auto call = std::make_unique<Call>();
      call->number = added_++;
      call->timeout = 100ms;
      call->deadline = loop_.Now() + call->timeout;
      call->done = [this](wire::Answer&& answer) { refusal_ = answer.status(); };
      intake_.Add({&call, 1});
    }
  }

  VirtualLoop loop_;
  std::size_t added_ = 0;
  std::vector<std::uint64_t> started_;
  Status refusal_;
  std::function<void(const Call&)> on_start_ = [](const Call&) {};
  Intake intake_{loop_, [this](std::unique_ptr<Call> call) {
                   started_.push_back(call->number);
                   on_start_(*call);
                 }};
};

TEST_F(IntakeTest, ABurstKeepsItsOrderAndLetsOtherTasksRun) {
  Add(3 * kTurn + 1);
  std::size_t before_task = 0;
  loop_.Post([&] { before_task = started_.size(); });
  loop_.RunFor(0s);
  EXPECT_EQ(before_task, kTurn);
  EXPECT_EQ(started_.size(), added_);
  EXPECT_TRUE(std::ranges::is_sorted(started_));
}

TEST_F(IntakeTest, AFewLateCallsKeepTheirOrder) {
  Add(kTurn);
  loop_.Skip(90ms);
  loop_.RunFor(0s);
  EXPECT_EQ(started_.size(), added_);
  EXPECT_TRUE(std::ranges::is_sorted(started_));
}

// The run: 300,000 gets a second from a thread of the service. Each batch took longer than the one
// before, until each call's time was over before it started.
TEST_F(IntakeTest, WhereCallsComeTooFastMostOfThoseThatStartHaveTime) {
  const MonotonicTime end = loop_.Now() + 1s;
  std::size_t with_time = 0;
  Duration late_max{};
  on_start_ = [&](const Call& call) {
    late_max = std::max(late_max, loop_.Now() - call.deadline);
    if (loop_.Now() >= std::min(end, call.deadline)) return;
    if (call.deadline - loop_.Now() > 30ms) ++with_time;
    loop_.Skip(20us);
    Add(2);
  };
  Add(1);
  loop_.RunFor(2s);
  EXPECT_GT(with_time, 45'000U);
  EXPECT_LT(late_max, 30ms);
  EXPECT_EQ(started_.size(), added_);
}

// The run: each callback makes the next call, and the loop stands still once. The newest calls went
// first from then on, until the time of all others was over.
TEST_F(IntakeTest, ABacklogThatIsSoonServedKeepsItsOrderAfterAPause) {
  Add(8 * kTurn);
  loop_.Skip(60ms);
  const MonotonicTime end = loop_.Now() + 100ms;
  std::size_t expired = 0;
  on_start_ = [&](const Call& call) {
    if (loop_.Now() >= call.deadline) ++expired;
    loop_.Skip(1us);
    if (loop_.Now() < end) Add(1);
  };
  loop_.RunFor(1s);
  EXPECT_EQ(expired, 0U);
  EXPECT_EQ(started_.size(), added_);
}

TEST_F(IntakeTest, WhereCallsComeALittleTooFastMostOfThoseThatStartHaveTime) {
  const MonotonicTime end = loop_.Now() + 4s;
  std::size_t served = 0;
  std::size_t with_time = 0;
  on_start_ = [&](const Call& call) {
    if (loop_.Now() >= std::min(end, call.deadline)) return;
    if (call.deadline - loop_.Now() > 30ms) ++with_time;
    loop_.Skip(20us);
    Add(++served % 10 == 0 ? 2 : 1);
  };
  Add(1);
  loop_.RunFor(5s);
  EXPECT_GT(with_time, served / 10 * 9);
}

TEST_F(IntakeTest, AtItsEndAllThatWaitStartAndLaterOnesAreRefused) {
  Add(3 * kTurn);
  loop_.Post([&] {
    Add(1);
    intake_.RefuseFromNowOn({Code::kCancelled, "closed"});
    intake_.Flush();
    EXPECT_EQ(started_.size(), added_);
    Add(1);
  });
  loop_.RunFor(0s);
  EXPECT_EQ(started_.size(), added_ - 1);
  EXPECT_EQ(refusal_.code(), Code::kCancelled);
}

}  // namespace
}  // namespace ringfort::client
