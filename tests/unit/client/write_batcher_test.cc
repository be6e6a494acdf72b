// When the writes of a closed loop wait for each other, and when they do not (decision 0097).
#include <gtest/gtest.h>

#include <algorithm>
#include <stop_token>

#include "base/random.h"
#include "tests/unit/client/client_fixture.h"

namespace ringfort::client {
namespace {

class WriteBatcherTest : public ClientFixture {
 protected:
  static constexpr int kChains = 16;

  /// What the chains have done in some time.
  struct Done {
    double calls = 0;
    double writes = 0;
    /// The moments at which writes have arrived.
    double batches = 0;
    Duration write_max{};
  };

  void SetUp() override {
    ClientFixture::SetUp();
    cluster_.SetPrimary(1, 2);
    for (const Key& key : keys_) ASSERT_TRUE(Wait(Put(key, "v")).ok());
    cluster_.fate = [this](std::uint32_t /*node*/, const proto::Request& request) {
      if (request.has_write() && std::exchange(arrived_at_, loop_.Now()) != loop_.Now()) {
        ++done_.batches;
      }
      return Fate::kServe;
    };
  }
  void TearDown() override {
    goes_on_ = false;
    ClientFixture::TearDown();
  }

  /// Writes cost the cluster half a millisecond for each moment at which some arrive.
  void ShortOfProcessors() {
    cluster_.service_time = [this, last = kNever, busy_until = kNever](
                                std::uint32_t /*node*/, const proto::Request& request) mutable {
      const MonotonicTime now = loop_.Now();
      if (!request.has_write()) return Jitter();
      if (std::exchange(last, now) != now) busy_until = std::max(busy_until, now) + 500us;
      return busy_until - now + Jitter();
    };
  }
  /// Nothing waits for anything else.
  void FarAway() {
    cluster_.service_time = [this](std::uint32_t /*node*/, const proto::Request& request) {
      return (request.has_write() ? 1ms : 400us) + Jitter();
    };
  }
  Duration Jitter() { return 1us * static_cast<int>(random_.Below(20)); }

  /// Each makes its next call in the callback of the last; every other one is on node 2.
  void StartChains(int chains = kChains) {
    for (int i = 0; i < chains; ++i) Next(keys_[static_cast<std::size_t>(i % 2)]);
  }
  void ReadOnAndOn() {
    if (goes_on_) frontend_->Get(keys_[0], {}, [this](const auto& /*found*/) { ReadOnAndOn(); });
  }
  void Next(const Key& key) {
    if (!goes_on_) return;
    const bool writes = random_.Below(100) < write_percent_;
    const auto done = [this, &key, writes, began = loop_.Now()](const auto& answer) {
      if (!answer.ok()) failures_.push_back(answer.status());
      ++done_.calls;
      if (writes) {
        ++done_.writes;
        done_.write_max = std::max(done_.write_max, loop_.Now() - began);
      }
      Next(key);
    };
    writes ? frontend_->Put(key, value_, options_, done) : frontend_->Get(key, {}, done);
  }
  Done Run(Duration time) {
    done_ = {};
    loop_.RunFor(time);
    cluster_.arrivals.clear();
    return done_;
  }
  Done RunWithoutBatches(Duration time) {
    engine_.SetBatchWrites(false);
    Run(20ms);
    const Done done = Run(time);
    engine_.SetBatchWrites(true);
    return done;
  }
  /// Until some writes are held, and will be for as long as node 2 is frozen.
  void HoldSome() {
    ShortOfProcessors();
    write_percent_ = 100;
    StartChains();
    Run(150ms);
    cluster_.Freeze(2);
    Run(2ms);
    ASSERT_EQ(Run(1ms).batches, 0);
  }
  /// The chains' writes, made as they are set now, travel as they do without batches.
  void ExpectNoneHeld() {
    FarAway();
    StartChains();
    const Done done = Run(100ms);
    EXPECT_GT(done.writes, 0);
    EXPECT_LE(done.write_max, 1220us);
    EXPECT_TRUE(failures_.empty());
  }

  const std::vector<Key> keys_{KeyIn(0), KeyIn(1)};
  std::uint64_t write_percent_ = 50;
  std::string value_ = "v";
  PutOptions options_;
  bool goes_on_ = true;
  std::vector<Status> failures_;

 private:
  Random random_{1};
  Done done_;
  MonotonicTime arrived_at_;
};

TEST_F(WriteBatcherTest, WritesOfAClosedLoopLeaveTogether) {
  ShortOfProcessors();
  StartChains();
  const Done without = RunWithoutBatches(500ms);
  Run(100ms);
  const Done with = Run(500ms);
  EXPECT_LT(without.writes / without.batches, 2);
  EXPECT_GT(with.writes / with.batches, kChains / 2);
  EXPECT_GT(with.calls, 3 * without.calls);
  EXPECT_TRUE(failures_.empty());
}

TEST_F(WriteBatcherTest, WhereBatchesCostTheyEndAndWhereTheyPayTheyComeBack) {
  FarAway();
  StartChains();
  const Done without = RunWithoutBatches(1s);
  EXPECT_LT(Run(100ms).calls, 0.8 * without.calls / 10) << "they cost nothing here";
  Run(400ms);
  EXPECT_GT(Run(1s).calls, 0.98 * without.calls);

  ShortOfProcessors();
  Run(10s);
  const Done later = Run(500ms);
  EXPECT_GT(later.writes / later.batches, kChains / 2);
}

// The run: each call from outside began the trial's period anew, so none ever ended.
TEST_F(WriteBatcherTest, CallsFromOutsideDoNotPreventTrials) {
  FarAway();
  StartChains(4 * kChains);
  Duration write_max{};
  for (int i = 0; i < 35; ++i) {
    Get(keys_[0]);
    const Done done = Run(18ms);
    if (i >= 30) write_max = std::max(write_max, done.write_max);
  }
  EXPECT_LE(write_max, 1220us);
}

// The run: all who write were held, and waited for chains that only read. The mean hid it.
TEST_F(WriteBatcherTest, WritersDoNotWaitForReaders) {
  FarAway();
  write_percent_ = 100;
  StartChains();
  for (int i = 0; i < 8 * kChains; ++i) ReadOnAndOn();
  const Done without = RunWithoutBatches(50ms);
  EXPECT_LT(Run(50ms).writes, 0.7 * without.writes) << "they do not wait at first";
  Run(500ms);  // Until the first trial with batches is over, too.
  EXPECT_GT(Run(50ms).writes, 0.95 * without.writes);
}

TEST_F(WriteBatcherTest, AFullBatchLeaves) {
  ShortOfProcessors();
  write_percent_ = 100;
  StartChains(200);
  Run(50ms);
  const Done done = Run(50ms);
  EXPECT_GT(done.writes / done.batches, 50);
  EXPECT_LT(done.writes / done.batches, 100);
}

TEST_F(WriteBatcherTest, NoWriteOvertakesThoseThatAreHeld) {
  HoldSome();
  loop_.Post([this] { Put(keys_[0], std::string(5000, 'v')); });
  loop_.RunFor(200us);
  ASSERT_EQ(cluster_.arrivals.size(), kChains / 2 + 1);
  EXPECT_EQ(cluster_.arrivals.back().request.write().operations(0).value().size(), 5000);
}

TEST_F(WriteBatcherTest, NoWriteIsHeldForLongerThanPromised) {
  FarAway();
  write_percent_ = 100;
  StartChains();
  Run(50ms);
  cluster_.Freeze(2);
  const Duration longest = Run(50ms).write_max;
  EXPECT_GT(longest, 5ms);
  EXPECT_LE(longest, 6ms + 1220us);
}

// The run: half of the chains wait for a frozen node. Each write of the others waited 5 ms for
// them.
TEST_F(WriteBatcherTest, CallsThatDoNotEndHoldOthersUpOnlyThrice) {
  FarAway();
  write_percent_ = 100;
  StartChains();
  Run(50ms);
  cluster_.Freeze(2);
  Run(25ms);
  EXPECT_LE(Run(100ms).write_max, 1220us);
}

TEST_F(WriteBatcherTest, ACallOfAnotherThreadSendsWhatIsHeldAndIsNotHeld) {
  HoldSome();
  const MonotonicTime began = loop_.Now();
  const auto put = Put(keys_[0], "from outside");
  Await(put);
  EXPECT_LT(put->at - began, 1ms);
  ASSERT_GT(cluster_.arrivals.size(), kChains / 2);
  EXPECT_EQ(cluster_.arrivals[kChains / 2].request.write().operations(0).value(), "from outside");
}

TEST_F(WriteBatcherTest, AHeldWriteThatIsStoppedHasNotHappened) {
  const std::stop_source stop;
  options_.stop = stop.get_token();
  HoldSome();
  goes_on_ = false;
  stop.request_stop();
  EXPECT_EQ(Run(20ms).batches, 0);
  ASSERT_EQ(failures_.size(), kChains);
  EXPECT_EQ(std::ranges::count(failures_, Effect::kNotApplied, &Status::effect), kChains / 2);
  EXPECT_EQ(std::ranges::count(failures_, Code::kCancelled, &Status::code), kChains);

  cluster_.Thaw(2);
  options_ = {};
  goes_on_ = true;
  StartChains();
  Run(150ms);
  const Done later = Run(100ms);
  EXPECT_GT(later.writes / later.batches, kChains / 2) << "it waited for calls that have ended";
}

TEST_F(WriteBatcherTest, AHeldWriteWhoseTimeIsOverIsNotSent) {
  HoldSome();
  goes_on_ = false;
  loop_.Skip(6s);
  const auto get = Get(keys_[0]);
  EXPECT_EQ(Run(20ms).batches, 0);
  EXPECT_EQ(std::ranges::count(failures_, Effect::kNotApplied, &Status::effect), kChains / 2);
}

TEST_F(WriteBatcherTest, WritesWithoutASessionAreHeldToo) {
  cluster_.answer = [](std::uint32_t /*node*/, const proto::Request& /*write*/) {
    proto::Response written;
    written.mutable_written()->set_version(1);
    return written;
  };
  options_.at_least_once = true;
  HoldSome();
  EXPECT_GE(Run(10ms).writes, kChains / 2);
  EXPECT_TRUE(failures_.empty());
}

TEST_F(WriteBatcherTest, AWriteWithLittleTimeIsNotHeld) {
  options_.timeout = 50ms;
  ExpectNoneHeld();
}

TEST_F(WriteBatcherTest, ALargeWriteIsNotHeld) {
  value_.assign(5000, 'v');
  ExpectNoneHeld();
}

TEST_F(WriteBatcherTest, RareWritesAreNotHeld) {
  write_percent_ = 3;
  ExpectNoneHeld();
}

TEST_F(WriteBatcherTest, AClientThatRefusesToWaitHoldsNothing) {
  when_busy_ = WhenBusy::kRefuse;
  MakeFrontend(std::size_t{64} << 20);
  ExpectNoneHeld();
}

}  // namespace
}  // namespace ringfort::client
