// The table of sessions by itself: what is stored of them, and which leave.
#include "replica/sessions.h"

#include <gtest/gtest.h>

#include "base/random.h"
#include "ringfort/disk.pb.h"
#include "ringfort/limits.h"
#include "storage/encoding.h"
#include "tests/unit/base/heap_bytes.h"

namespace ringfort::replica {
namespace {

Session SampleSession() {
  Session session;
  session.last_used = SessionTime(77);
  session.first_unanswered = Sequence(5);
  session.outcomes[Sequence(5)] = {Code::kOk, LogIndex(100)};
  session.outcomes[Sequence(9)] = {Code::kConditionFailed, LogIndex(101)};
  return session;
}

TEST(SessionRecord, ComesBackAsItWas) {
  EXPECT_EQ(DecodeSession(EncodeSession(SampleSession())).value(), SampleSession());
  EXPECT_EQ(DecodeSession(EncodeSession(Session())).value(), Session());
}

TEST(SessionRecord, KeepsWhichWriteEachOutcomeAnswers) {
  Session session = SampleSession();
  proto::SessionRecord record;
  record.ParseFromString(EncodeSession(session));
  EXPECT_EQ(record.format(), 0U) << "as release 0.1.0 has it";
  session.outcomes[Sequence(9)].write = 0x1234'5678'9abc'def0;
  EXPECT_EQ(DecodeSession(EncodeSession(session)).value(), session);
  record.ParseFromString(EncodeSession(session));
  EXPECT_EQ(record.format(), 1U);
  record.clear_writes();
  EXPECT_EQ(DecodeSession(record.SerializeAsString()).status().code(), Code::kCorruption);
  record.set_format(4);
  EXPECT_EQ(DecodeSession(record.SerializeAsString()).status().code(), Code::kUnsupported);
}

TEST(SessionRecord, KeepsItsOwner) {
  Session session = SampleSession();
  session.owner = 7;
  EXPECT_EQ(DecodeSession(EncodeSession(session)).value(), session);
  proto::SessionRecord record;
  record.ParseFromString(EncodeSession(session));
  EXPECT_EQ(record.format(), 3U);
}

TEST(SessionRecord, KeepsNoMoreThan32BytesAnOutcome) {
  Session session;
  const std::size_t empty = EncodeSession(session).size();
  const std::uint64_t far = std::uint64_t{1} << 55;
  for (std::uint64_t i = 0; i < 1024; ++i) {
    session.outcomes[Sequence(far + i)] = {Code::kConditionFailed, LogIndex(far + i)};
  }
  EXPECT_LE(EncodeSession(session).size(), empty + 1024 * 32);
}

TEST(SessionRecord, RefusesWhatIsNeverWritten) {
  EXPECT_EQ(DecodeSession("\xff").status().code(), Code::kCorruption);
  auto code_after = [](auto change) {
    proto::SessionRecord record;
    record.ParseFromString(EncodeSession(SampleSession()));
    change(&record);
    return DecodeSession(record.SerializeAsString()).status().code();
  };
  using Record = proto::SessionRecord;
  EXPECT_EQ(code_after([](Record*) {}), Code::kOk);
  EXPECT_EQ(code_after([](Record* r) { r->add_sequences(12); }), Code::kCorruption);
  EXPECT_EQ(code_after([](Record* r) { r->add_codes(0); }), Code::kCorruption);
  // An outcome below what the client has every answer of, two in the wrong order, two of one write.
  EXPECT_EQ(code_after([](Record* r) { r->set_first_unanswered(6); }), Code::kCorruption);
  EXPECT_EQ(code_after([](Record* r) { r->set_sequences(0, 10); }), Code::kCorruption);
  EXPECT_EQ(code_after([](Record* r) { r->set_sequences(0, 9); }), Code::kCorruption);
  // A code that would be cut to another one.
  EXPECT_EQ(code_after([](Record* r) { r->set_codes(0, 256); }), Code::kCorruption);
}

TEST(Sessions, WhatIsDiscardedNeverWas) {
  Sessions sessions;
  sessions.Open(SessionId(1), SessionTime(10), Leaves::kLongestUnused);
  sessions.Commit();
  sessions.Open(SessionId(2), SessionTime(20), Leaves::kLongestUnused);
  const Session* used = sessions.Use(SessionId(1), Sequence(4), SessionTime(20));
  ASSERT_NE(used, nullptr);
  sessions.Discard();
  EXPECT_EQ(sessions.size(), 1U);
  EXPECT_EQ(sessions.Use(SessionId(2), Sequence(1), SessionTime(20)), nullptr);
  EXPECT_EQ(sessions.Use(SessionId(1), Sequence(1), SessionTime(20))->first_unanswered,
            Sequence(1));
}

TEST(Sessions, AnUnknownSessionIsNotMadeByUse) {
  Sessions sessions;
  EXPECT_EQ(sessions.Use(SessionId(8), Sequence(1), SessionTime(1)), nullptr);
  sessions.Commit();
  EXPECT_EQ(sessions.size(), 0U);
}

TEST(Sessions, FirstUnansweredNeverGoesBack) {
  Sessions sessions;
  sessions.Open(SessionId(1), SessionTime(1), Leaves::kLongestUnused);
  EXPECT_EQ(sessions.Use(SessionId(1), Sequence(7), SessionTime(1))->first_unanswered, Sequence(7));
  EXPECT_EQ(sessions.Use(SessionId(1), Sequence(3), SessionTime(1))->first_unanswered, Sequence(7));
}

TEST(Sessions, EqualAgesLeaveByTheirIds) {
  // Replicas that loaded the table and replicas that built it up must drop the same one.
  Sessions sessions;
  for (std::uint64_t id = kSessionsMax + 10; id > 10; --id) {
    sessions.Load(SessionId(id), Session{SessionTime(5), Sequence(1), {}});
  }
  sessions.Open(SessionId(kSessionsMax + 11), SessionTime(5), Leaves::kLongestUnused);
  EXPECT_EQ(sessions.Find(SessionId(11)), nullptr);
  EXPECT_NE(sessions.Find(SessionId(12)), nullptr);
  sessions.Commit();
  EXPECT_EQ(sessions.size(), kSessionsMax);
}

TEST(Sessions, WhatHasChangedIsWrittenOnce) {
  const auto keys = [](const Sessions& sessions) {
    std::vector<std::pair<std::uint64_t, bool>> found;
    for (const storage::Mutation& change : sessions.Unwritten()) {
      found.emplace_back(storage::DecodeSessionKey(change.key)->value(),
                         change.kind == storage::Mutation::Kind::kPut);
    }
    return found;
  };
  using Changes = std::vector<std::pair<std::uint64_t, bool>>;
  Sessions sessions;
  sessions.Load(SessionId(1), Session{SessionTime(1), Sequence(1), {}});
  sessions.Load(SessionId(2), Session{SessionTime(1), Sequence(1), {}});
  sessions.Open(SessionId(3), SessionTime(2), Leaves::kLongestUnused);
  EXPECT_EQ(keys(sessions), Changes()) << "staged only";
  sessions.Commit();
  EXPECT_EQ(keys(sessions), Changes({{3, true}}));
  // A day later all are forgotten. Of the one that was never written nothing remains to be said.
  const SessionTime later(2 * kSessionLifetimeUs);
  sessions.Open(SessionId(4), later, Leaves::kLongestUnused);
  sessions.Commit();
  EXPECT_EQ(keys(sessions), Changes({{1, false}, {2, false}, {4, true}}));
  sessions.MarkWritten();
  EXPECT_EQ(keys(sessions), Changes());
  sessions.Use(SessionId(4), Sequence(2), later);
  sessions.Commit();
  EXPECT_EQ(keys(sessions), Changes({{4, true}}));
}

TEST(Sessions, ABurstThatIsAppliedAtOnceLeavesTheNewest) {
  Sessions sessions;
  constexpr std::uint64_t kBurst = 200'000;  // Minutes, if the cost of one grew with the burst.
  for (std::uint64_t i = 1; i <= kBurst; ++i)
    sessions.Open(SessionId(i), SessionTime(i), Leaves::kLongestUnused);
  ASSERT_NE(sessions.Use(SessionId(kBurst - kSessionsMax + 1), Sequence(1), SessionTime(kBurst)),
            nullptr);
  sessions.Open(SessionId(kBurst + 1), SessionTime(kBurst + 1), Leaves::kLongestUnused);
  EXPECT_EQ(sessions.Find(SessionId(kBurst - kSessionsMax)), nullptr);
  EXPECT_EQ(sessions.Find(SessionId(kBurst - kSessionsMax + 2)), nullptr) << "longest unused";
  EXPECT_NE(sessions.Find(SessionId(kBurst - kSessionsMax + 1)), nullptr) << "used meanwhile";
  sessions.Commit();
  EXPECT_EQ(sessions.size(), kSessionsMax);
}

// The run: 16,000 sessions are opened in one write, and every other client's of the shard are gone.
TEST(Sessions, WhoNeverWroteLeavesFirst) {
  Sessions sessions;
  sessions.Open(SessionId(1), SessionTime(1), Leaves::kNeverWrote);
  sessions.AddOutcome(SessionId(1), Sequence(1), Outcome());
  sessions.Commit();
  sessions.Open(SessionId(2), SessionTime(2), Leaves::kNeverWrote);
  sessions.Use(SessionId(2), Sequence(3), SessionTime(2));  // Its writes are answered.
  for (std::uint64_t i = 0; i < 2 * kSessionsMax; ++i) {
    sessions.Open(SessionId(100 + i), SessionTime(100 + i), Leaves::kNeverWrote);
    if (i % 1000 == 0) sessions.Commit();
  }
  sessions.Commit();
  EXPECT_EQ(sessions.size(), kSessionsMax);
  EXPECT_NE(sessions.Find(SessionId(1)), nullptr);
  EXPECT_NE(sessions.Find(SessionId(2)), nullptr);
  EXPECT_EQ(sessions.Find(SessionId(100)), nullptr);
  EXPECT_NE(sessions.Find(SessionId(99 + 2 * kSessionsMax)), nullptr) << "the newest may yet write";
  sessions.Open(SessionId(99), SessionTime(1'000'000), Leaves::kLongestUnused);
  EXPECT_EQ(sessions.Find(SessionId(1)), nullptr) << "as below that feature level";
}

void OpenAndWrite(Sessions* sessions, std::uint64_t id, std::uint64_t at, std::uint64_t owner,
                  Leaves leaves = Leaves::kOfLargestOwner) {
  sessions->Open(SessionId(id), SessionTime(at), leaves, owner);
  if (sessions->Use(SessionId(id), Sequence(1), SessionTime(at)) != nullptr) {
    sessions->AddOutcome(SessionId(id), Sequence(1), Outcome());
  }
}

// The run: a command line that writes once, some thousand times a day.
TEST(Sessions, WhereAllHaveWrittenANewOneStillFindsAPlace) {
  for (const Leaves leaves : {Leaves::kNeverWrote, Leaves::kOfLargestOwner}) {
    Sessions sessions;
    for (std::uint64_t i = 1; i <= kSessionsMax; ++i) OpenAndWrite(&sessions, i, i, 0, leaves);
    sessions.Commit();
    const SessionId newest(kSessionsMax + 1);
    sessions.Open(newest, SessionTime(kSessionsMax + 1), leaves);
    const bool has_place = leaves == Leaves::kOfLargestOwner;
    EXPECT_EQ(sessions.Find(newest) != nullptr, has_place) << "as below that feature level";
    EXPECT_EQ(sessions.Find(SessionId(1)) == nullptr, has_place);
  }
}

TEST(Sessions, AFloodPushesOutOnlyItsOwn) {
  constexpr std::uint64_t kGood = 7;
  constexpr std::uint64_t kBad = 9;
  Sessions sessions;
  for (std::uint64_t i = 1; i <= 1000; ++i) OpenAndWrite(&sessions, i, i, kGood);
  sessions.Open(SessionId(1001), SessionTime(1001), Leaves::kOfLargestOwner, kGood);
  sessions.Commit();
  for (std::uint64_t i = 2000; i < 2000 + 3 * kSessionsMax; ++i) {
    OpenAndWrite(&sessions, i, i, kBad);
    if (i % 777 == 0) sessions.Commit();
    if (i % 1000 == 0) sessions.Discard();
  }
  sessions.Commit();
  EXPECT_EQ(sessions.size(), kSessionsMax);
  for (std::uint64_t i = 1; i <= 1001; ++i) ASSERT_NE(sessions.Find(SessionId(i)), nullptr) << i;
}

TEST(Sessions, OneWithoutAWriteLeavesBeforeTheOwnersOthers) {
  Sessions sessions;
  for (std::uint64_t i = 1; i < kSessionsMax; ++i) OpenAndWrite(&sessions, i, i, 7);
  sessions.Open(SessionId(90'000), SessionTime(90'000), Leaves::kOfLargestOwner, 7);
  sessions.Use(SessionId(1), Sequence(1), SessionTime(90'001));
  OpenAndWrite(&sessions, 90'002, 90'002, 7);
  EXPECT_EQ(sessions.Find(SessionId(90'000)), nullptr);
  OpenAndWrite(&sessions, 90'003, 90'003, 7);
  EXPECT_EQ(sessions.Find(SessionId(2)), nullptr) << "the longest unused";
  EXPECT_NE(sessions.Find(SessionId(1)), nullptr) << "used meanwhile";
}

// [session.grace]
class FullTable : public testing::Test {
 protected:
  static constexpr std::uint64_t kFleet = 1'000'000;

  /// With sessions that have written at time 0: of that owner, or each of its own.
  void Fill(std::optional<std::uint64_t> owner) {
    while (last_ < kSessionsMax) {
      ++last_;
      OpenAndWrite(&sessions_, last_, 0, owner.value_or(last_));
    }
  }
  /// kFleet opens so many at once. Returns how many of them are left.
  std::uint64_t Burst(std::uint64_t count, std::uint64_t at, Leaves leaves = Leaves::kAfterGrace) {
    for (std::uint64_t i = 0; i < count; ++i)
      sessions_.Open(SessionId(++last_), SessionTime(at), leaves, kFleet);
    sessions_.Commit();
    EXPECT_EQ(sessions_.size(), kSessionsMax);
    return LeftOf(last_ - count + 1, last_);
  }
  std::uint64_t LeftOf(std::uint64_t first, std::uint64_t last) const {
    std::uint64_t left = 0;
    for (std::uint64_t id = first; id <= last; ++id)
      left += sessions_.Find(SessionId(id)) != nullptr ? 1 : 0;
    return left;
  }

  Sessions sessions_;
  std::uint64_t last_ = 0;
};

TEST_F(FullTable, ClientsThatStartTogetherKeepTheirSessions) {
  Fill(kFleet);
  EXPECT_EQ(Burst(500, kSessionGraceUs + 1, Leaves::kOfLargestOwner), 1U)
      << "as below that feature level";
  EXPECT_EQ(Burst(500, kSessionGraceUs + 1), 500U);
}

TEST_F(FullTable, WhoHasNotWrittenInItsGraceLeavesFirst) {
  Fill(kFleet);
  for (std::uint64_t i = 1; i <= 5; ++i) EXPECT_EQ(Burst(500, i * (kSessionGraceUs + 1)), 500U);
  EXPECT_EQ(LeftOf(1, kSessionsMax), kSessionsMax - 500);
}

TEST_F(FullTable, WhoWritesStays) {
  Fill(kFleet);
  EXPECT_EQ(Burst(500, kSessionGraceUs), 1U);
}

TEST_F(FullTable, SmallerOwnersLoseOnlyWhatIsAbandoned) {
  Fill(std::nullopt);
  EXPECT_EQ(Burst(500, kAbandonedAfterUs), 1U);
  EXPECT_EQ(Burst(500, kAbandonedAfterUs + 1), 500U);
}

// What one replica has applied in small batches, and another loaded in between.
void ExpectSameOrder(Leaves leaves, std::uint64_t step_us) {
  Random random(5);
  Sessions steady;
  Sessions moody;
  std::uint64_t next = 1;
  for (std::uint64_t at = step_us; at < 40'000 * step_us; at += step_us) {
    const std::uint64_t id = random.OneIn(3) ? 1 + random.Below(next) : 0;
    const std::uint64_t owner = random.Below(4);
    for (Sessions* sessions : {&steady, &moody}) {
      if (id != 0) {
        sessions->Use(SessionId(id), Sequence(1 + id % 2), SessionTime(at));
      } else {
        sessions->Open(SessionId(next), SessionTime(at), leaves, owner);
      }
    }
    if (id == 0) ++next;
    steady.Commit();
    if (!random.OneIn(50)) continue;
    moody.Commit();
    const bool reloads = random.OneIn(2);
    Sessions loaded;
    for (std::uint64_t i = 1; i < next; ++i) {
      const Session* session = moody.Find(SessionId(i));
      ASSERT_EQ(session == nullptr, steady.Find(SessionId(i)) == nullptr) << i << " at " << at;
      if (reloads && session != nullptr) loaded.Load(SessionId(i), *session);
    }
    if (reloads) moody = std::move(loaded);
  }
  EXPECT_EQ(steady.size(), kSessionsMax);
}

TEST(Sessions, TheOrderFollowsFromTheTableAlone) {
  ExpectSameOrder(Leaves::kOfLargestOwner, 1);
  ExpectSameOrder(Leaves::kAfterGrace, kSessionGraceUs / 11'000);  // They leave at about that age.
}

TEST(Sessions, TheLatestTimeThatAnEntryCanClaimEndsNoNewSession) {
  Sessions sessions;
  sessions.Open(SessionId(1), SessionTime(UINT64_MAX), Leaves::kNeverWrote);
  EXPECT_NE(sessions.Find(SessionId(1)), nullptr);
}

TEST(Sessions, WhoWroteExpiresAllTheSame) {
  Sessions sessions;
  sessions.Open(SessionId(1), SessionTime(1), Leaves::kNeverWrote);
  sessions.Use(SessionId(1), Sequence(2), SessionTime(1));
  sessions.Commit();
  sessions.Open(SessionId(2), SessionTime(5), Leaves::kNeverWrote);
  sessions.Open(SessionId(3), SessionTime(kSessionLifetimeUs + 2), Leaves::kNeverWrote);
  EXPECT_EQ(sessions.Find(SessionId(1)), nullptr);
  EXPECT_NE(sessions.Find(SessionId(2)), nullptr);
}

// [session.outcomes-bounded]
class BoundedOutcomes : public testing::Test {
 protected:
  static constexpr std::uint64_t kFull = limits::kUnfinishedWritesMax;
  /// So many full sessions reach the bound.
  static constexpr std::uint64_t kFit = 64;

  /// A new session writes so often, and hears no answer. Ids rise with the time.
  void Fill(std::uint64_t id, std::uint64_t owner, std::uint64_t writes,
            const Outcome& outcome = {}) {
    const SessionTime now = start_ + id;
    sessions_.Open(SessionId(id), now, Leaves::kOfLargestOwner, owner);
    for (std::uint64_t sequence = 1; sequence <= writes; ++sequence) {
      sessions_.AddOutcome(SessionId(id), Sequence(sequence), outcome);
      sessions_.BoundOutcomes(SessionId(id), now);
    }
    sessions_.Commit();
  }
  bool Has(std::uint64_t id) const { return sessions_.Find(SessionId(id)) != nullptr; }

  Sessions sessions_;
  SessionTime start_;
};

TEST_F(BoundedOutcomes, TheLongestUnusedLeaveUntilAnEighthIsFree) {
  for (std::uint64_t id = 1; id <= kFit; ++id) Fill(id, 7, kFull);
  EXPECT_EQ(sessions_.size(), kFit);
  Fill(kFit + 1, 7, 1);
  for (std::uint64_t id = 1; id <= kFit + 1; ++id) EXPECT_EQ(Has(id), id > kFit / 8 + 1) << id;
}

TEST_F(BoundedOutcomes, AFloodPushesOutOnlyItsOwn) {
  for (std::uint64_t id = 1; id <= 1000; ++id) Fill(id, 7, 8);
  Fill(1001, 9, 0);
  for (std::uint64_t id = 2000; id < 2300; ++id) Fill(id, 9, kFull);
  EXPECT_LT(sessions_.size(), 1001 + kFit);
  for (std::uint64_t id = 1; id <= 1000; ++id) ASSERT_TRUE(Has(id)) << id;
  EXPECT_TRUE(Has(1001)) << "without outcomes it would free nothing";
}

TEST_F(BoundedOutcomes, WhatIncrementsLedToCounts) {
  Outcome counted;
  counted.numbers.resize(56);  // Eight times the weight.
  for (std::uint64_t id = 1; id <= kFit + 1; ++id) Fill(id, 7, kFull / 8, counted);
  EXPECT_FALSE(Has(1));
}

TEST_F(BoundedOutcomes, TheWriterStaysThoughItsOwnerHasTheMost) {
  for (std::uint64_t id = 1; id <= 2 * kFit - 1; ++id) Fill(id, /*owner=*/id, kFull / 2);
  Fill(1000, /*owner=*/1000, kFull);
  EXPECT_TRUE(Has(1000));
  EXPECT_LT(sessions_.size(), 2 * kFit);
}

// The run: bulk loads on many machines have ended, and each has left its last window behind.
TEST_F(BoundedOutcomes, WhatClientsHaveAbandonedLeavesFirst) {
  for (std::uint64_t id = 1; id <= kFit - 2; ++id) Fill(id, /*owner=*/id, kFull);
  start_ = SessionTime(kAbandonedAfterUs);
  for (std::uint64_t id = 100; id < 103; ++id) Fill(id, /*owner=*/100, kFull);
  EXPECT_TRUE(Has(100) && Has(101) && Has(102));
  EXPECT_EQ(sessions_.size(), 3U);
}

TEST(SessionOutcomes, AreAsInAPlainMapWhileTheWindowSlides) {
  Random random(1);
  Session::Outcomes outcomes;
  std::map<Sequence, Outcome> plain;
  Sequence first(1);
  for (std::uint64_t step = 0; step < 20'000; ++step) {
    const Sequence sequence = first + random.Below(100);
    const Outcome outcome{.version = LogIndex(step), .numbers = {1, 2}};
    ASSERT_EQ(outcomes.emplace(sequence, outcome).second, plain.emplace(sequence, outcome).second);
    first = first + random.Below(random.OneIn(500) ? 200 : 2);
    outcomes.erase(outcomes.begin(), outcomes.lower_bound(first));
    if (outcomes.empty()) outcomes = Session::Outcomes();  // As Sessions::Use.
    plain.erase(plain.begin(), plain.lower_bound(first));
    if (random.OneIn(300)) outcomes.shrink_to_fit();
    if (random.OneIn(300)) outcomes = Session::Outcomes(outcomes);
    ASSERT_TRUE(std::ranges::equal(outcomes, plain, [](const auto& a, const auto& b) {
      return a.first == b.first && a.second == b.second;
    }));
    ASSERT_LE(outcomes.capacity(), 1000U);
  }
}

TEST_F(BoundedOutcomes, WhatIsAnsweredNeitherCountsNorKeepsItsRoom) {
  for (std::uint64_t id = 1; id <= 2 * kFit; ++id) {
    Fill(id, 7, kFull);
    sessions_.Use(SessionId(id), Sequence(kFull), SessionTime(id));
    sessions_.Commit();
    ASSERT_LE(sessions_.Find(SessionId(id))->outcomes.capacity(), 4U);
  }
  EXPECT_EQ(sessions_.size(), 2 * kFit);
}

// The run: thousands of clients write, and one more starts. That held the loop for milliseconds in
// each shard.
TEST(Sessions, OneMoreDoesNotSortAllThatHaveWritten) {
  Sessions sessions;
  std::uint64_t now = 0;
  const std::uint64_t many = kSessionsMax - 1;
  for (std::uint64_t id = 1; id <= many; ++id) {
    sessions.Open(SessionId(id), SessionTime(++now), Leaves::kAfterGrace);
  }
  for (std::uint64_t id = 1; id <= many; ++id) {
    sessions.Use(SessionId(id), Sequence(2), SessionTime(++now));
  }
  sessions.Commit();
  const std::size_t before = HeapBytes();  // Each that is sorted is noted, to be taken back.
  sessions.Open(SessionId(many + 1), SessionTime(++now), Leaves::kAfterGrace);
  EXPECT_LT(HeapBytes(), before + 10'000);
}

// One replica applies entry by entry. Another tries batches, takes them back, and is loaded anew.
TEST_F(BoundedOutcomes, WhoLeavesFollowsFromTheTableAlone) {
  constexpr std::uint64_t kIds = 300;
  const auto apply = [](Sessions* sessions, std::uint64_t at) {
    Random random(at);
    const SessionId id(1 + random.Below(kIds));
    const SessionTime now(at / 3 * (kAbandonedAfterUs / 300));
    if (sessions->Find(id) == nullptr) {
      sessions->Open(id, now, Leaves::kOfLargestOwner, random.Below(5));
    }
    const std::uint64_t first = at * 100;
    sessions->Use(id, Sequence(random.OneIn(8) ? first : 1), now);
    for (std::uint64_t i = random.Below(100); i > 0; --i) {
      sessions->AddOutcome(id, Sequence(first + 100 - i),
                           {.version = {}, .numbers = std::vector<std::int64_t>(20)});
      sessions->BoundOutcomes(id, now);
    }
  };
  Sessions moody;
  std::size_t evictions = 0;
  for (std::uint64_t batch = 0; batch < 60; ++batch) {
    for (std::uint64_t at = 50 * batch + 7; at < 50 * batch + 40; ++at) apply(&moody, at);
    moody.Discard();
    for (std::uint64_t at = 50 * batch + 1; at <= 50 * batch + 50; ++at) {
      const std::size_t before = sessions_.size();
      apply(&sessions_, at);
      sessions_.Commit();
      evictions += sessions_.size() < before ? 1 : 0;
      apply(&moody, at);
    }
    moody.Commit();
    Sessions loaded;
    for (std::uint64_t id = 1; id <= kIds; ++id) {
      const Session* session = moody.Find(SessionId(id));
      ASSERT_EQ(session != nullptr, Has(id)) << id << " in batch " << batch;
      if (session != nullptr) loaded.Load(SessionId(id), *session);
    }
    if (batch % 3 == 0) moody = std::move(loaded);
  }
  EXPECT_GT(evictions, 10U);
}

}  // namespace
}  // namespace ringfort::replica
