// The judge itself: each kind of lie is noticed, and the truth is not called one.
#include "tests/sim/checkers/history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace ringfort::sim {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Kind = Operation::Kind;

Operation Ended(Kind kind, std::uint64_t from, std::uint64_t to) {
  Operation operation;
  operation.kind = kind;
  operation.key = "k";
  operation.invoked_at = from;
  operation.ended_at = to;
  return operation;
}

Operation Put(const std::string& value, std::uint64_t version, std::uint64_t from,
              std::uint64_t to) {
  Operation operation = Ended(Kind::kPut, from, to);
  operation.value = value;
  operation.found = value;
  operation.version = version;
  return operation;
}

Operation Failed(Operation operation, Code code, Effect effect) {
  operation.code = code;
  operation.effect = effect;
  operation.found.reset();
  operation.version = 0;
  return operation;
}

Operation Get(const std::string& value, std::uint64_t version, std::uint64_t from,
              std::uint64_t to) {
  Operation operation = Ended(Kind::kGet, from, to);
  operation.found = value;
  operation.version = version;
  return operation;
}

TEST(HistoryTest, TheTruthPasses) {
  const Operation lost = Failed(Put("c", 0, 7, 9), Code::kDeadlineExceeded, Effect::kUnknown);
  EXPECT_THAT(CheckKeyHistory({Ended(Kind::kGet, 0, 1), Put("a", 5, 1, 4), Get("a", 5, 2, 3),
                               Put("b", 6, 5, 8), Get("a", 5, 6, 7), lost, Get("c", 9, 20, 21)}),
              IsEmpty());
}

TEST(HistoryTest, AReadOlderThanAnAcknowledgedWrite) {
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Put("b", 6, 3, 4), Get("a", 5, 5, 6)}),
              ElementsAre(HasSubstr("stale")));
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Ended(Kind::kGet, 3, 4)}),
              ElementsAre(HasSubstr("stale")));
}

TEST(HistoryTest, TwoReadsThatGoBack) {
  EXPECT_THAT(CheckKeyHistory(
                  {Put("a", 5, 1, 2), Put("b", 6, 3, 20), Get("b", 6, 4, 5), Get("a", 5, 6, 7)}),
              ElementsAre(HasSubstr("stale")));
}

TEST(HistoryTest, AWriteBehindOneThatEndedBeforeIt) {
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Put("b", 4, 3, 4)}),
              ElementsAre(HasSubstr("stale")));
}

Operation Delete(std::uint64_t version, std::uint64_t from, std::uint64_t to) {
  Operation operation = Ended(Kind::kDelete, from, to);
  operation.version = version;
  return operation;
}

TEST(HistoryTest, DeletesThatPass) {
  const Operation unknown = Failed(Delete(0, 5, 6), Code::kDeadlineExceeded, Effect::kUnknown);
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Delete(6, 3, 4), Ended(Kind::kGet, 5, 6),
                               Put("b", 7, 7, 8), Get("b", 7, 9, 10)}),
              IsEmpty());
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), unknown, Ended(Kind::kGet, 20, 21)}), IsEmpty());
  // Seen while the delete is still under way.
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Delete(6, 3, 20), Ended(Kind::kGet, 4, 5)}),
              IsEmpty());
}

TEST(HistoryTest, WhatWasDeletedComesBack) {
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Delete(6, 3, 4), Get("a", 5, 5, 6)}),
              ElementsAre(HasSubstr("stale")));
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Delete(6, 3, 20), Ended(Kind::kGet, 4, 5),
                               Get("a", 5, 6, 7)}),
              ElementsAre(HasSubstr("stale")));
  const Operation unknown = Failed(Delete(0, 1, 2), Code::kDeadlineExceeded, Effect::kUnknown);
  EXPECT_THAT(
      CheckKeyHistory({unknown, Put("a", 5, 3, 4), Ended(Kind::kGet, 5, 6), Get("a", 5, 7, 8)}),
      ElementsAre(HasSubstr("stale")));
}

TEST(HistoryTest, NothingIsThereThoughNobodyDeletedIt) {
  const Operation refused = Failed(Delete(0, 5, 6), Code::kUnavailable, Effect::kNotApplied);
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), refused, Ended(Kind::kGet, 7, 8)}),
              ElementsAre(HasSubstr("stale")));
  EXPECT_THAT(CheckKeyHistory({Delete(4, 1, 2), Put("a", 5, 3, 4), Ended(Kind::kGet, 7, 8)}),
              ElementsAre(HasSubstr("stale")));
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 3, 4), Ended(Kind::kGet, 5, 6), Delete(6, 7, 8)}),
              ElementsAre(HasSubstr("stale")));
}

TEST(HistoryTest, AnyReplicaMayBeOldButNotWrong) {
  Operation any = Get("a", 5, 5, 6);
  any.kind = Kind::kGetAny;
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Put("b", 6, 3, 4), any}), IsEmpty());
  any.version = 4;
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), any}), ElementsAre(HasSubstr("applied twice")));
}

TEST(HistoryTest, AValueFromNowhereOrTheFuture) {
  EXPECT_THAT(CheckKeyHistory({Get("x", 5, 1, 2)}), ElementsAre(HasSubstr("nobody wrote")));
  const Operation later = Failed(Put("a", 0, 3, 4), Code::kUnavailable, Effect::kUnknown);
  EXPECT_THAT(CheckKeyHistory({Get("a", 5, 1, 2), later}), ElementsAre(HasSubstr("future")));
}

TEST(HistoryTest, AWriteAppliedTwice) {
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Get("a", 7, 3, 4)}),
              ElementsAre(HasSubstr("applied twice")));
}

TEST(HistoryTest, ARefusedWriteThatHappened) {
  const Operation refused = Failed(Put("a", 0, 1, 2), Code::kUnavailable, Effect::kNotApplied);
  EXPECT_THAT(CheckKeyHistory({refused, Get("a", 5, 3, 4)}),
              ElementsAre(HasSubstr("said not to happen")));
}

TEST(HistoryTest, AConditionThatDidNotHold) {
  Operation conditional = Put("c", 9, 5, 6);
  conditional.kind = Kind::kPutIfVersion;
  conditional.if_version = 5;
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Put("b", 6, 3, 4), conditional}),
              ElementsAre(HasSubstr("wrote over version 6")));
  conditional.if_version = 0;
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), conditional}),
              ElementsAre(HasSubstr("wrote over version 5")));
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Delete(6, 3, 4), conditional}), IsEmpty());
  conditional.if_version = 6;
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), Put("b", 6, 3, 4), conditional}), IsEmpty());
}

Operation As(Kind kind, Operation operation) {
  operation.kind = kind;
  return operation;
}

TEST(HistoryTest, AConditionThatHeldAndWasRefused) {
  Operation refused = As(Kind::kPutIfVersion,
                         Failed(Put("c", 0, 3, 4), Code::kConditionFailed, Effect::kNotApplied));
  refused.if_version = 5;
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), refused, Get("a", 5, 5, 6)}),
              ElementsAre(HasSubstr("refused though version 5")));
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 4), refused, Get("a", 5, 5, 6)}), IsEmpty());
  EXPECT_THAT(CheckKeyHistory({Put("a", 5, 1, 2), refused, Get("a", 5, 3, 6), Put("b", 6, 3, 6)}),
              IsEmpty());
}

TEST(HistoryTest, APutReturnsWhatWasNotThere) {
  const auto returning = [](const std::string& value, std::uint64_t version) {
    Operation put = As(Kind::kPutReturning, Put("c", 9, 5, 6));
    put.previous = value;
    put.if_version = version;
    return CheckKeyHistory({Put("a", 5, 1, 2), put});
  };
  EXPECT_THAT(returning("a", 5), IsEmpty());
  EXPECT_THAT(returning("c", 9), ElementsAre(HasSubstr("wrote over version 5")));
  EXPECT_THAT(returning("a", 7), ElementsAre(HasSubstr("applied twice")));
  EXPECT_THAT(returning("x", 5), ElementsAre(HasSubstr("nobody wrote")));
}

TEST(HistoryTest, ALoosePutMayHappenTwiceButNothingElse) {
  const Operation a = As(Kind::kPutLoose, Put("a", 5, 1, 2));
  EXPECT_THAT(CheckHistory({a, Get("a", 7, 3, 4)}), IsEmpty());
  EXPECT_THAT(CheckHistory({a, As(Kind::kPutLoose, Put("b", 6, 3, 4)), Get("a", 6, 5, 6)}),
              ElementsAre(HasSubstr("two values have one version")));
  EXPECT_THAT(CheckHistory({Failed(a, Code::kUnavailable, Effect::kNotApplied), Get("a", 5, 3, 4)}),
              ElementsAre(HasSubstr("said not to happen")));
}

TEST(HistoryTest, AnEntryEndsEarlyOnlyByAWrongClock) {
  using std::chrono::seconds;
  Operation put = As(Kind::kPutEnding, Put("a", 5, 1, 2));
  put.lives_until = MonotonicTime() + seconds(2);
  Operation gone = Ended(Kind::kGet, 5, 6);
  gone.ended_when = MonotonicTime() + seconds(1);
  EXPECT_THAT(CheckHistory({put, gone}), ElementsAre(HasSubstr("ended early")));
  EXPECT_THAT(CheckHistory({put, gone}, /*walls_right_until=*/3), IsEmpty());
  const Operation brief =
      As(Kind::kPutEnding, Failed(Put("b", 0, 3, 4), Code::kDeadlineExceeded, Effect::kUnknown));
  EXPECT_THAT(CheckHistory({put, brief, gone}), IsEmpty());
  gone.ended_when = put.lives_until;
  EXPECT_THAT(CheckHistory({put, gone}), IsEmpty());
  EXPECT_THAT(CheckHistory({put, gone, Get("a", 5, 7, 8)}), ElementsAre(HasSubstr("it had ended")));
  EXPECT_THAT(CheckHistory({put, Get("x", 6, 3, 4)}), ElementsAre(HasSubstr("nobody wrote")));
}

TEST(HistoryTest, ARepeatThatMetItsOwnFirstAttempt) {
  Operation once = Failed(Put("a", 0, 1, 2), Code::kConditionFailed, Effect::kNotApplied);
  once.kind = Kind::kPutIfAbsent;
  EXPECT_THAT(CheckKeyHistory({once}), ElementsAre(HasSubstr("first outcome")));
}

// Client, from, to, and what it led to; 0: it failed, and may have happened.
Operation Count(std::uint64_t from, std::uint64_t to, int number) {
  Operation operation;
  operation.kind = Operation::Kind::kIncrement;
  operation.key = "n";
  operation.invoked_at = from;
  operation.ended_at = to;
  if (number > 0) {
    operation.found = std::to_string(number);
  } else {
    operation.code = Code::kDeadlineExceeded;
    operation.effect = Effect::kUnknown;
  }
  return operation;
}

TEST(CounterHistory, EachIncrementCountsOnce) {
  EXPECT_TRUE(CheckHistory({Count(1, 2, 1), Count(3, 6, 3), Count(4, 5, 2)}).empty());
  EXPECT_TRUE(CheckHistory({Count(1, 2, 0), Count(3, 4, 1)}).empty());
  EXPECT_TRUE(CheckHistory({Count(1, 2, 0), Count(3, 4, 2)}).empty());
  EXPECT_FALSE(CheckHistory({Count(1, 2, 0), Count(3, 4, 3)}).empty()) << "applied twice";
  EXPECT_FALSE(CheckHistory({Count(1, 2, 1), Count(3, 4, 1)}).empty()) << "one is lost";
  EXPECT_FALSE(CheckHistory({Count(1, 5, 1), Count(2, 4, 1)}).empty()) << "one number twice";
}

TEST(CounterHistory, AnUnknownIncrementThatWasSeenStays) {
  const auto with_read = [](const std::string& found) {
    return CheckCounterHistory({Count(1, 2, 0), Count(3, 4, 2), Get(found, 0, 5, 6)});
  };
  EXPECT_TRUE(with_read("2").empty());
  EXPECT_FALSE(with_read("1").empty());
}

}  // namespace
}  // namespace ringfort::sim
