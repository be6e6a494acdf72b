// Writes of several operations, and counters: all or nothing, once.
#include <gtest/gtest.h>

#include <cstdint>
#include <ctime>
#include <limits>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "storage/encoding.h"
#include "tests/unit/replica/commands.h"

namespace ringfort::replica {
namespace {

using Found = LoneMachine::Found;
using Numbers = std::vector<std::int64_t>;
constexpr std::int64_t kMost = std::numeric_limits<std::int64_t>::max();

class Batches : public testing::Test {
 protected:
  Batches() { shard_.Do(Newer(OpenSession(), kSession)); }

  Outcome Do(const std::vector<proto::Operation>& operations) {
    return shard_.Do(Newer(Write({kSession, ++sequence_, 1}, operations)));
  }
  Outcome Again(const std::vector<proto::Operation>& operations) {
    return shard_.Do(Newer(Write({kSession, sequence_, 1}, operations)));
  }
  static void ExpectRefused(const Outcome& outcome, std::uint32_t operation, Refusal::Why why) {
    EXPECT_EQ(outcome.code, Code::kConditionFailed);
    EXPECT_EQ(outcome.refusal().operation, operation);
    EXPECT_EQ(outcome.refusal().why, why);
  }

  static constexpr std::uint64_t kSession = 77;
  LoneMachine shard_;
  std::uint64_t sequence_ = 0;
};

TEST_F(Batches, AllOfItHappensOrNothing) {
  EXPECT_EQ(Do({Put("a", "1"), Put("b", "1"), Delete("c")}).code, Code::kOk);
  EXPECT_EQ(shard_.Get("a"), (Found{"1", 2}));
  EXPECT_EQ(shard_.Get("b"), (Found{"1", 2}));
  ExpectRefused(Do({Put("a", "2"), PutIfAbsent("b", "2"), Put("c", "2")}), 1,
                Refusal::Why::kCondition);
  EXPECT_EQ(shard_.Get("a"), (Found{"1", 2}));
  EXPECT_EQ(shard_.Get("c"), std::nullopt);
}

TEST_F(Batches, ConditionsAreJudgedByWhatWasBefore) {
  EXPECT_EQ(Do({Put("a", "1"), PutIfAbsent("a", "2")}).code, Code::kOk);
  EXPECT_EQ(shard_.Get("a"), (Found{"2", 2}));
  EXPECT_EQ(Do({Check("a", proto::Condition::IF_PRESENT), Put("b", "1")}).code, Code::kOk);
  ExpectRefused(Do({Put("b", "2"), Check("c", proto::Condition::IF_PRESENT)}), 1,
                Refusal::Why::kCondition);
  EXPECT_EQ(shard_.Get("b"), (Found{"1", 3}));
}

/// The word that libstdc++'s hash (MurmurHash64A) turns into `mixed` before it takes it in.
std::uint64_t Unmixed(std::uint64_t mixed) {
  constexpr std::uint64_t kInverse = 0x5f7a0ea7e59b19bd;  // Of its multiplier.
  mixed *= kInverse;
  return (mixed ^ (mixed >> 47)) * kInverse;
}

/// Long keys that differ at their ends. With bit 63, two words undo each other in that hash.
std::vector<proto::Operation> ChecksOfKeysThatDifferIn(int bit) {
  const std::size_t stored_before =
      storage::EncodeDataKey(Put("", "").key().shard_key(), "").size();
  std::vector<proto::Operation> checks;
  for (std::uint64_t i = 0; i < 4096; ++i) {
    std::string key(800 - stored_before, 'k');
    for (int word = 0; word < 24; ++word) {
      AppendLittle(&key, Unmixed(((i >> (word / 2)) & 1) << bit));
    }
    checks.push_back(Check(key, proto::Condition::IF_ABSENT));
  }
  return checks;
}

// The run: each key is compared with all before it, on every replica, and again after a restart.
TEST_F(Batches, KeysThatAreMadeToCollideCostNoMore) {
  const auto cost_of = [this](const std::vector<proto::Operation>& checks) {
    const std::clock_t before = std::clock();
    EXPECT_EQ(Do(checks).code, Code::kOk);
    return std::clock() - before;
  };
  const std::clock_t usual = cost_of(ChecksOfKeysThatDifferIn(1));
  EXPECT_LT(cost_of(ChecksOfKeysThatDifferIn(63)), 8 * usual);
}

TEST_F(Batches, ACounterBeginsAtNothingAndIsADecimalNumber) {
  EXPECT_EQ(Do({Increment("n", 5)}).numbers, Numbers({5}));
  EXPECT_EQ(Do({Increment("n", -7)}).numbers, Numbers({-2}));
  EXPECT_EQ(shard_.Get("n"), (Found{"-2", 3}));
  Do({Put("n", "41")});
  EXPECT_EQ(Do({Increment("n", 1), Increment("n", 1), Increment("m", 9)}).numbers,
            Numbers({42, 43, 9}));
}

TEST_F(Batches, ARetryOfAnIncrementGetsTheFirstNumber) {
  const Outcome first = Do({Increment("n", 5)});
  shard_.Do(Newer(Write({kSession, 99, 1}, {Increment("n", 1)})));
  EXPECT_EQ(Again({Increment("n", 5)}), first);
  shard_.Reload();
  EXPECT_EQ(Again({Increment("n", 5)}), first);
  EXPECT_EQ(shard_.Get("n")->value, "6");
  EXPECT_EQ(Again({Increment("n", 6)}).code, Code::kSessionExpired) << "it is another write";
}

TEST_F(Batches, WhatIsNoCounterStaysAsItIs) {
  for (const char* text : {"", "five", "5 ", " 5", "+5", "5.0", "9223372036854775808"}) {
    Do({Put("n", text)});
    ExpectRefused(Do({Put("other", "x"), Increment("n", 1)}), 1, Refusal::Why::kNoCounter);
    EXPECT_EQ(shard_.Get("n")->value, text);
    EXPECT_EQ(shard_.Get("other"), std::nullopt) << "the put before it was taken back";
  }
}

TEST_F(Batches, ACounterPassesNoLimit) {
  Do({Put("n", std::to_string(kMost))});
  const Outcome over = Do({Increment("n", 1)});
  ExpectRefused(over, 0, Refusal::Why::kLimit);
  EXPECT_EQ(over.refusal().counter, kMost);
  EXPECT_EQ(Again({Increment("n", 1)}), over);
  EXPECT_EQ(shard_.Get("n")->value, std::to_string(kMost));

  proto::Operation bounded = Increment("m", 6);
  bounded.mutable_increment()->set_initial(5);
  bounded.mutable_increment()->set_floor(0);
  bounded.mutable_increment()->set_ceiling(11);
  EXPECT_EQ(Do({bounded}).numbers, Numbers({11}));
  bounded.mutable_increment()->set_by(1);
  ExpectRefused(Do({bounded}), 0, Refusal::Why::kLimit);
  bounded.mutable_increment()->set_by(-12);
  ExpectRefused(Do({bounded}), 0, Refusal::Why::kLimit);
  // From beyond a limit the way back is open.
  Do({Put("m", "100")});
  bounded.mutable_increment()->set_by(-1);
  EXPECT_EQ(Do({bounded}).numbers, Numbers({99}));
}

TEST_F(Batches, ARangeIsDeletedAmongOtherChanges) {
  Do({Put("a", "1"), Put("b", "1"), Put("c", "1"), Put("d", "1")});
  EXPECT_EQ(Do({Put("b", "2"), DeleteRange("b", "d"), Put("c", "2")}).code, Code::kOk);
  EXPECT_EQ(shard_.Get("a"), (Found{"1", 2}));
  EXPECT_EQ(shard_.Get("b"), std::nullopt);
  EXPECT_EQ(shard_.Get("c"), (Found{"2", 3}));
  EXPECT_EQ(shard_.Get("d"), (Found{"1", 2}));
  // An increment sees it, and so does the next write of the same piece.
  EXPECT_EQ(Do({Put("n", "5"), DeleteRange("a", ""), Increment("n", 1)}).numbers, Numbers({1}));
  const std::vector<proto::Command> piece = {
      Newer(Write({kSession, ++sequence_, 1}, {DeleteRange("", "z")})),
      Newer(Write({kSession, ++sequence_, 1}, {PutIfAbsent("n", "new")}))};
  EXPECT_EQ(shard_.DoAll(piece)[1].code, Code::kOk);
  // What is taken back is not deleted.
  ExpectRefused(Do({Put("t", "text"), DeleteRange("n", "o"), Increment("t", 1)}), 2,
                Refusal::Why::kNoCounter);
  EXPECT_EQ(shard_.Get("n")->value, "new");
}

// Only a faulty primary proposes it. RocksDB would refuse the whole write, at each replay again.
TEST_F(Batches, ARangeThatEndsBeforeItBeginsHoldsNothing) {
  Do({Put("a", "1"), Put("c", "1"), Put("e", "1")});
  EXPECT_EQ(Do({DeleteRange("d", "b"), DeleteRange("c", "c"), Put("b", "2")}).code, Code::kOk);
  for (const char* key : {"a", "b", "c", "e"}) EXPECT_NE(shard_.Get(key), std::nullopt) << key;
}

TEST_F(Batches, AWriteWithoutASessionHappensAsOftenAsItComes) {
  const proto::Command count = Write({0, 0, 0}, {Increment("n", 1)});
  EXPECT_EQ(shard_.Do(Newest(count)).numbers, Numbers({1}));
  EXPECT_EQ(shard_.Do(Newest(count)).numbers, Numbers({2}));
  ExpectRefused(shard_.Do(Newest(Write({0, 0, 0}, {PutIfAbsent("n", "1")}))), 0,
                Refusal::Why::kCondition);
  EXPECT_EQ(shard_.Do(Newer(count)).code, Code::kSessionExpired) << "as older releases have it";
}

TEST_F(Batches, TellWhatTheyFoundTheFirstTimeOnly) {
  Do({Put("a", "1")});
  proto::Command command =
      Newest(Write({kSession, ++sequence_, 1}, {Put("a", "2"), Delete("a"), Put("a", "3")}));
  command.mutable_write()->set_return_previous(true);
  const auto apply = [&] {
    return shard_.machine()
        .Apply(std::vector{EntryOf(shard_.next(), command)}, true)
        .value()
        .front();
  };
  const AppliedEntry first = apply();
  ASSERT_EQ(first.previous.size(), 3U);
  EXPECT_EQ(first.previous[0].value(), "1");
  EXPECT_EQ(first.previous[0].version(), 2U);
  EXPECT_EQ(first.previous[1].value(), "2");
  EXPECT_FALSE(first.previous[2].found());
  const AppliedEntry again = apply();
  EXPECT_EQ(again.outcome, first.outcome);
  EXPECT_TRUE(again.previous.empty());
}

}  // namespace
}  // namespace ringfort::replica
