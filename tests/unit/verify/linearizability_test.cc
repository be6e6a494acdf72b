#include "verify/linearizability.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <vector>

#include "base/random.h"

namespace ringfort::verify {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

constexpr std::int64_t kNever = 1'000'000'000;

RegisterCall Get(std::int64_t start, std::int64_t end, std::optional<std::string> value) {
  return {.op = RegisterOp::kGet,
          .key = "k",
          .value = value.value_or(""),
          .found = value.has_value(),
          .outcome = Outcome::kDone,
          .start_ns = start,
          .end_ns = end};
}
RegisterCall Put(std::int64_t start, std::int64_t end, std::string value,
                 Outcome outcome = Outcome::kDone) {
  return {.op = RegisterOp::kPut,
          .key = "k",
          .value = std::move(value),
          .outcome = outcome,
          .start_ns = start,
          .end_ns = end};
}
RegisterCall Delete(std::int64_t start, std::int64_t end, std::optional<bool> found = std::nullopt,
                    Outcome outcome = Outcome::kDone) {
  return {.op = RegisterOp::kDelete,
          .key = "k",
          .found = found,
          .outcome = outcome,
          .start_ns = start,
          .end_ns = end};
}
RegisterCall Cas(std::int64_t start, std::int64_t end, std::optional<std::string> expected,
                 std::string value, bool equal = true, Outcome outcome = Outcome::kDone) {
  return {.op = RegisterOp::kCompareAndSet,
          .key = "k",
          .value = std::move(value),
          .expected = std::move(expected),
          .found = equal,
          .outcome = outcome,
          .start_ns = start,
          .end_ns = end};
}

bool Fits(const std::vector<RegisterCall>& calls) {
  return CheckRegister(calls) == Verdict::kLinearizable;
}

TEST(Linearizability, OneAfterTheOther) {
  EXPECT_TRUE(Fits({}));
  EXPECT_TRUE(Fits({Get(0, 1, std::nullopt), Put(2, 3, "a"), Get(4, 5, "a"), Delete(6, 7, true),
                    Get(8, 9, std::nullopt)}));
  EXPECT_FALSE(Fits({Put(0, 1, "a"), Put(2, 3, "b"), Get(4, 5, "a")})) << "stale";
  EXPECT_FALSE(Fits({Put(0, 1, "a"), Get(2, 3, std::nullopt)})) << "lost";
  EXPECT_FALSE(Fits({Get(0, 1, "a")})) << "from nowhere";
  EXPECT_FALSE(Fits({Get(0, 1, "a"), Put(2, 3, "a")})) << "of the future";
  EXPECT_FALSE(Fits({Put(0, 1, "a"), Delete(2, 3), Get(4, 5, "a")})) << "back from the dead";
}

TEST(Linearizability, AtTheSameTimeAnyOrderIsGood) {
  const std::vector<RegisterCall> writes = {Put(0, 10, "a"), Put(0, 10, "b")};
  for (const char* last : {"a", "b"}) {
    std::vector<RegisterCall> calls = writes;
    calls.push_back(Get(20, 21, last));
    EXPECT_TRUE(Fits(calls)) << last;
    calls.push_back(Get(22, 23, *last == 'a' ? "b" : "a"));
    EXPECT_FALSE(Fits(calls)) << "both orders at once";
  }
  // A moment that two calls share belongs to both.
  EXPECT_TRUE(Fits({Put(0, 5, "a"), Get(5, 6, std::nullopt)}));
}

TEST(Linearizability, CompareAndSet) {
  EXPECT_TRUE(Fits({Cas(0, 1, std::nullopt, "a"), Cas(2, 3, "a", "b"), Get(4, 5, "b")}));
  EXPECT_FALSE(Fits({Cas(0, 1, std::nullopt, "a"), Cas(2, 3, std::nullopt, "b")}));
  EXPECT_FALSE(Fits({Put(0, 1, "a"), Cas(2, 9, "a", "b"), Cas(2, 9, "a", "c")}))
      << "two that cannot both have found it";
  EXPECT_TRUE(Fits({Put(0, 1, "a"), Cas(2, 3, "b", "c", /*equal=*/false), Get(4, 5, "a")}));
  EXPECT_FALSE(Fits({Put(0, 1, "a"), Cas(2, 3, "a", "c", /*equal=*/false)}))
      << "it must have compared equal";
}

TEST(Linearizability, UnknownWritesMayHappenAtAnyTimeAfterTheirStartOrNever) {
  const RegisterCall lost = Put(2, 3, "b", Outcome::kUnknown);
  EXPECT_TRUE(Fits({Put(0, 1, "a"), lost, Get(4, 5, "a")}));
  EXPECT_TRUE(Fits({Put(0, 1, "a"), lost, Get(4, 5, "a"), Get(60, 61, "b")}));
  EXPECT_FALSE(Fits({Put(0, 1, "a"), lost, Get(4, 5, "b"), Get(60, 61, "a")})) << "and back";
  EXPECT_FALSE(Fits({Get(0, 1, "b"), lost})) << "not before";
  EXPECT_FALSE(Fits({Put(0, 1, "a", Outcome::kNotDone), Get(4, 5, "a")}));
  // One needs the other.
  EXPECT_TRUE(Fits({Put(0, 1, "a", Outcome::kUnknown), Cas(0, 1, "a", "b", true, Outcome::kUnknown),
                    Get(4, 5, "b")}));
  // Two that write the same are not the same, where one has a condition.
  EXPECT_TRUE(Fits({Put(0, 1, "b", Outcome::kUnknown), Cas(1, 2, "a", "b", true, Outcome::kUnknown),
                    Put(2, 3, "a"), Get(4, 5, "b"), Put(6, 7, "c"), Get(8, 9, "b")}));
  // Nobody reads it, and yet it explains why a comparison failed.
  EXPECT_TRUE(Fits({Put(0, 1, "a"), lost, Cas(4, 5, "a", "c", /*equal=*/false)}));
  EXPECT_TRUE(Fits(
      {Put(0, 1, "a"), Delete(2, 3, std::nullopt, Outcome::kUnknown), Get(4, 5, std::nullopt)}));
}

TEST(Linearizability, ValuesMayBeWrittenMoreThanOnce) {
  EXPECT_TRUE(Fits({Put(0, 1, "a"), Put(2, 3, "b"), Put(4, 5, "a"), Get(6, 7, "a")}));
  EXPECT_TRUE(
      Fits({Put(0, 1, "a"), Put(2, 20, "b"), Put(2, 20, "a"), Get(4, 5, "b"), Get(30, 31, "a")}));
  EXPECT_FALSE(Fits({Put(0, 1, "a"), Put(2, 20, "b"), Put(2, 20, "a"), Get(4, 5, "b"),
                     Get(6, 7, "a"), Get(8, 9, "b")}));
}

/// The definition, tried out: some order of all known calls and of some unknown writes.
bool FitsByDefinition(const std::vector<RegisterCall>& calls, std::vector<bool>* placed,
                      const std::optional<std::string>& state) {
  std::int64_t limit = kNever;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    if (!(*placed)[i] && calls[i].outcome == Outcome::kDone) {
      limit = std::min(limit, calls[i].end_ns);
    }
  }
  if (limit == kNever) return true;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const RegisterCall& call = calls[i];
    const bool counts = call.outcome == Outcome::kDone ||
                        (call.outcome == Outcome::kUnknown && call.op != RegisterOp::kGet);
    if ((*placed)[i] || !counts || call.start_ns > limit) continue;
    std::optional<std::string> next = state;
    const bool known = call.outcome == Outcome::kDone;
    if (call.op == RegisterOp::kGet) {
      if (*call.found != state.has_value() || (state && *state != call.value)) continue;
    } else if (call.op == RegisterOp::kPut) {
      next = call.value;
    } else if (call.op == RegisterOp::kDelete) {
      if (known && call.found && *call.found != state.has_value()) continue;
      next.reset();
    } else {
      const bool equal = state == call.expected;
      if (known && equal != *call.found) continue;
      if (equal) next = call.value;
    }
    (*placed)[i] = true;
    if (FitsByDefinition(calls, placed, next)) return true;
    (*placed)[i] = false;
  }
  return false;
}

TEST(Linearizability, AgreesWithTheDefinitionOnSmallHistories) {
  Random random(7);
  int good = 0;
  constexpr int kHistories = 30'000;
  for (int round = 0; round < kHistories; ++round) {
    std::vector<RegisterCall> calls;
    const auto value = [&random] {
      return std::string(1, static_cast<char>('a' + random.Below(3)));
    };
    for (std::uint64_t i = 0, count = 2 + random.Below(6); i < count; ++i) {
      const auto start = static_cast<std::int64_t>(random.Below(20));
      const auto end = start + 1 + static_cast<std::int64_t>(random.Below(8));
      const Outcome outcome = random.OneIn(4) ? Outcome::kUnknown : Outcome::kDone;
      const auto content = random.OneIn(3) ? std::nullopt : std::optional(value());
      switch (random.Below(5)) {
        case 0:
        case 1: calls.push_back(Get(start, end, content)); break;
        case 2: calls.push_back(Put(start, end, value(), outcome)); break;
        case 3:
          calls.push_back(Delete(start, end,
                                 random.OneIn(2) ? std::nullopt : std::optional(random.OneIn(2)),
                                 outcome));
          break;
        default: calls.push_back(Cas(start, end, content, value(), !random.OneIn(3), outcome));
      }
    }
    std::vector<bool> placed(calls.size());
    const bool fits = FitsByDefinition(calls, &placed, std::nullopt);
    good += fits ? 1 : 0;
    ASSERT_EQ(Fits(calls), fits) << "history " << round;
  }
  EXPECT_GT(good, kHistories / 10);
  EXPECT_LT(good, kHistories * 9 / 10);
}

/// What `clients` see of a register that works: each call takes effect somewhere in the middle.
std::vector<RegisterCall> HistoryOf(int calls, int clients, std::uint64_t seed) {
  Random random(seed);
  struct Pending {
    RegisterCall call;
    std::int64_t effect;
  };
  std::vector<Pending> all;
  std::vector<std::int64_t> free_at(static_cast<std::size_t>(clients));
  for (int i = 0; i < calls; ++i) {
    const auto client = std::min_element(free_at.begin(), free_at.end()) - free_at.begin();
    std::int64_t& now = free_at[static_cast<std::size_t>(client)];
    const auto start = now + 1 + static_cast<std::int64_t>(random.Below(50));
    const auto effect = start + static_cast<std::int64_t>(random.Below(500));
    now = effect + static_cast<std::int64_t>(random.Below(500));
    RegisterCall call = Get(start, now, std::nullopt);
    call.client = static_cast<std::uint32_t>(client);
    call.op = static_cast<RegisterOp>(random.Below(4));
    if (call.op != RegisterOp::kGet && random.OneIn(50)) call.outcome = Outcome::kUnknown;
    call.value = "v" + std::to_string(i);
    all.push_back({call, effect});
  }
  std::vector<std::size_t> order(all.size());
  std::iota(order.begin(), order.end(), 0);
  std::stable_sort(order.begin(), order.end(),
                   [&all](std::size_t a, std::size_t b) { return all[a].effect < all[b].effect; });
  std::optional<std::string> state;
  std::optional<std::string> before;
  for (const std::size_t index : order) {
    RegisterCall& call = all[index].call;
    // Some of those that nobody heard of never happened.
    if (call.outcome == Outcome::kUnknown && random.OneIn(2)) continue;
    const std::optional<std::string> now = state;
    if (call.op == RegisterOp::kGet) {
      call.value = state.value_or("");
      call.found = state.has_value();
    } else if (call.op == RegisterOp::kDelete) {
      call.value.clear();
      call.found.reset();
      state.reset();
    } else if (call.op == RegisterOp::kPut) {
      call.found.reset();
      state = call.value;
    } else {
      call.expected = random.OneIn(3) ? before : state;
      call.found = call.expected == state;
      if (*call.found) state = call.value;
    }
    before = now;
  }
  std::vector<RegisterCall> history;
  for (Pending& pending : all) history.push_back(std::move(pending.call));
  return history;
}

TEST(Linearizability, ChecksAHundredThousandCallsInSeconds) {
  const auto begin = std::chrono::steady_clock::now();
  std::vector<RegisterCall> calls;
  for (int key = 0; key < 5; ++key) {
    for (RegisterCall& call : HistoryOf(20'000, 10, 100 + key)) {
      call.key = "hot" + std::to_string(key);
      calls.push_back(std::move(call));
    }
  }
  EXPECT_THAT(CheckRegisters(calls), IsEmpty());
  // One read, in the middle of the third, shows what was there a while before.
  const std::size_t middle = 2 * 20'000 + 10'000;
  std::size_t reader = middle;
  while (calls[reader].op != RegisterOp::kGet || !*calls[reader].found) ++reader;
  std::size_t older = reader - 200;
  while (calls[older].op != RegisterOp::kGet || !*calls[older].found) --older;
  calls[reader].value = calls[older].value;
  const std::vector<KeyReport> reports = CheckRegisters(calls);
  ASSERT_THAT(reports, SizeIs(1));
  EXPECT_EQ(reports.front().key, "hot2");
  EXPECT_EQ(reports.front().verdict, Verdict::kViolation);
  EXPECT_LE(reports.front().proof.size(), 6U);
  EXPECT_GE(reports.front().proof.size(), 2U);
  EXPECT_EQ(CheckRegister(reports.front().proof), Verdict::kViolation);
  EXPECT_LT(std::chrono::steady_clock::now() - begin, std::chrono::seconds(60));
}

// Either of two unknown writes explains each failed comparison: 2^40 ways lead to the last read.
TEST(Linearizability, DecidesBehindManyUnknownCompareAndSets) {
  std::vector<RegisterCall> calls;
  for (int i = 0; i < 40; ++i) {
    const std::string value = "v" + std::to_string(i);
    calls.push_back(Put(10 * i, 10 * i + 1, value));
    calls.push_back(Cas(10 * i + 2, 10 * i + 3, value, value + "a", true, Outcome::kUnknown));
    calls.push_back(Put(10 * i + 2, 10 * i + 3, value + "b", Outcome::kUnknown));
    calls.push_back(Cas(10 * i + 4, 10 * i + 5, value, value + "c", false));
  }
  EXPECT_EQ(CheckRegister(calls, 100'000), Verdict::kLinearizable);
  // Each value is written twice, so it takes the search to see that the read is stale.
  calls.insert(calls.end(), {Put(1000, 1001, "y"), Put(1000, 1001, "y"), Put(1002, 1003, "z"),
                             Put(1002, 1003, "z"), Get(1004, 1005, "y")});
  EXPECT_EQ(CheckRegister(calls, 100'000), Verdict::kViolation);
}

TEST(Linearizability, TheProofIsShort) {
  std::vector<RegisterCall> calls;
  for (int i = 0; i < 100; ++i) {
    calls.push_back(Put(10 * i, 10 * i + 2, "v" + std::to_string(i)));
    calls.push_back(Get(10 * i + 3, 10 * i + 4, "v" + std::to_string(i)));
  }
  calls.push_back(Get(2000, 2001, "v50"));
  const std::vector<RegisterCall> proof = Counterexample(calls);
  ASSERT_THAT(proof, SizeIs(3)) << "its write, a later write, and the read";
  EXPECT_EQ(proof[0].value, "v50");
  EXPECT_EQ(proof[2].start_ns, 2000);

  const std::vector<RegisterCall> denied =
      Counterexample({Put(0, 1, "a"), Put(2, 3, "b", Outcome::kNotDone), Get(4, 5, "b")});
  ASSERT_THAT(denied, SizeIs(2)) << "the write that was said not to happen, and the read";
  EXPECT_THAT(Counterexample({Put(0, 1, "a"), Cas(2, 3, "a", "b", false), Get(4, 5, "b")}),
              SizeIs(2))
      << "a comparison that was said to have failed";
}

}  // namespace
}  // namespace ringfort::verify
