// Many calls wait for a shard that cannot serve them.
#include <functional>
#include <optional>
#include <vector>

#include "tests/unit/client/client_fixture.h"

namespace ringfort::client {
namespace {

/// The parameter: how the calls read.
class WaitingGets : public ClientFixture, public testing::WithParamInterface<GetOptions> {
 protected:
  static constexpr std::size_t kCalls = 500;

  void SetUp() override {
    ClientFixture::SetUp();
    cluster_.answer = [this](std::uint32_t /*node*/, const proto::Request& request) {
      const bool is_refused = request.has_get() && refuses_(request.get());
      return is_refused ? std::optional(FakeCluster::Error(refusal_, "no", Effect::kNotApplied))
                        : std::nullopt;
    };
    for (std::size_t i = 0; i < kCalls; ++i) gets_.push_back(Get(KeyIn(0), GetParam()));
    loop_.RunFor(1s);
    cluster_.arrivals.clear();
  }
  void ExpectAllToEnd(Code code, Duration within) {
    const MonotonicTime start = loop_.Now();
    for (const auto& get : gets_) ASSERT_EQ(Wait(get).status().code(), code);
    EXPECT_LE(loop_.Now() - start, within);
  }
  void ServeAll() {
    refuses_ = [](const proto::Get& /*get*/) { return false; };
  }

  std::function<bool(const proto::Get&)> refuses_ = [](const proto::Get& /*get*/) { return true; };
  Code refusal_ = Code::kNotPrimary;
  std::vector<Handle<Result<Found>>> gets_;
};

INSTANTIATE_TEST_SUITE_P(OfEachKind, WaitingGets,
                         testing::Values(GetOptions{}, GetOptions{.max_age = 1s},
                                         GetOptions{.consistency = Consistency::kAnyReplica}));

// The run: a cluster is down for seconds under 40,000 gets a second. Each call woke up 16 times a
// second, and the client's thread did nothing else.
TEST_P(WaitingGets, CostNoMoreThanAFewWould) {
  const std::size_t readings_before = loop_.clock_readings();
  loop_.RunFor(2s);
  EXPECT_LE(cluster_.arrivals.size(), 300U) << "one alone asks 100 times";
  // A call that wakes up reads the clock. So does the wheel of alarms, for each slot in use.
  EXPECT_LE(loop_.clock_readings() - readings_before, 10 * kCalls);
}

TEST_P(WaitingGets, AllGoOnSoonAfterTheOutage) {
  ServeAll();
  ExpectAllToEnd(Code::kNotFound, 1000ms / 32 + 9 * tuning_.no_primary.first + 2ms);
}

TEST_P(WaitingGets, AllHearAnError) {
  refusal_ = Code::kInvalidArgument;
  ExpectAllToEnd(Code::kInvalidArgument, 1000ms / 32 + 9 * tuning_.no_primary.first + 2ms);
}

TEST_P(WaitingGets, EndAtTheirDeadline) {
  loop_.RunFor(3999ms);
  for (const auto& get : gets_) ASSERT_FALSE(get->value.has_value());
  loop_.RunFor(2ms);
  for (const auto& get : gets_) ASSERT_TRUE(get->value.has_value());
}

TEST_P(WaitingGets, AreNotHeldBackByCallsThatNeedMore) {
  refuses_ = [](const proto::Get& get) { return get.max_age_ms() == 100; };
  for (int ms = 0; ms < 100; ++ms) {
    Get(KeyIn(0), {.max_age = 100ms});
    loop_.RunFor(1ms);
  }
  ExpectAllToEnd(Code::kNotFound, 0ms);
}

// The run: ages of 600 ms and of 1 s are in one search. Each round in vain put its poll off.
TEST_P(WaitingGets, AreNotHeldBackByCallsThatNeedALittleMore) {
  refuses_ = [](const proto::Get& get) { return get.max_age_ms() == 600; };
  for (int ms = 0; ms < 300; ++ms) {
    Get(KeyIn(0), {.max_age = 600ms});
    loop_.RunFor(1ms);
  }
  ExpectAllToEnd(Code::kNotFound, 0ms);
}

TEST_P(WaitingGets, AreNotHeldBackByAKeyThatIsNotServedWhileOthersAre) {
  refuses_ = [](const proto::Get& get) { return get.keys(0).shard_key() == KeyIn(0, 1); };
  for (int ms = 0; ms < 100; ++ms) {
    Get(KeyIn(0, 1), GetParam());
    Get(KeyIn(0, 2), GetParam());
    loop_.RunFor(1ms);
  }
  ExpectAllToEnd(Code::kNotFound, 0ms);
}

TEST_P(WaitingGets, AreNotHeldBackByADamagedKey) {
  refuses_ = [](const proto::Get& get) { return get.keys(0).shard_key() == KeyIn(0, 1); };
  refusal_ = Code::kCorruption;
  for (int ms = 0; ms < 100; ++ms) {
    Get(KeyIn(0, 1), GetParam());
    loop_.RunFor(1ms);
  }
  ExpectAllToEnd(Code::kNotFound, 0ms);
}

// Two that begin together, so that one leaves rounds out.
TEST_P(WaitingGets, DoNotSlowDownThoseThatHaveJustBegun) {
  loop_.RunFor(2s);
  const std::vector young = {Get(KeyIn(0), GetParam()), Get(KeyIn(0), GetParam())};
  loop_.RunFor(7ms);
  ServeAll();
  const MonotonicTime start = loop_.Now();
  for (const auto& get : young) EXPECT_EQ(Wait(get).status().code(), Code::kNotFound);
  EXPECT_LE(loop_.Now() - start, 30ms);
}

}  // namespace
}  // namespace ringfort::client
