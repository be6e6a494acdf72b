// Single cores: windows, and mistakes once made here.
#include "raft/raft.h"

#include <gtest/gtest.h>

#include <string>

namespace ringfort::raft {
namespace {

using std::chrono::milliseconds;

TEST(Progress, WindowCountsWhatIsOnItsWay) {
  Progress progress;
  progress.state = Progress::State::kReplicate;
  progress.match = LogIndex(4);
  progress.next = LogIndex(10);
  progress.inflights.Add(LogIndex(6), 100);
  progress.inflights.Add(LogIndex(7), 20);
  progress.inflights.Add(LogIndex(9), 3);
  progress.inflights.Acknowledge(LogIndex(5));
  EXPECT_EQ(progress.inflights.bytes(), 123U);
  progress.inflights.Acknowledge(LogIndex(6));
  EXPECT_EQ(progress.inflights.bytes(), 23U);
  progress.inflights.Acknowledge(LogIndex(7));
  EXPECT_EQ(progress.inflights.bytes(), 3U);
  EXPECT_FALSE(progress.inflights.empty());
  progress.BecomeProbe();
  EXPECT_EQ(progress.inflights.bytes(), 0U);
  EXPECT_TRUE(progress.inflights.empty());
  EXPECT_EQ(progress.next, LogIndex(5));
}

/// One core of three, and the messages that make it primary.
class Core : public testing::Test {
 protected:
  Core() {
    Restored restored;
    for (std::uint32_t id = 1; id <= 3; ++id) {
      restored.base.members.voters.push_back({ReplicaId(id), NodeId(id), {}});
    }
    const Options options{.node_windows = &windows_, .cache_loans = loans_};
    raft_.emplace(options, ReplicaId(1), restored, Random(1), now_);
  }

  void Carry() {
    while (raft_->HasReady()) {
      const Ready ready = raft_->TakeReady(now_);
      if (!ready.messages_after_sync.empty()) said_ = ready.messages_after_sync.back();
      fetches_.insert(fetches_.end(), ready.fetches.begin(), ready.fetches.end());
      if (ready.persist_id != 0) raft_->OnPersisted(now_, ready.persist_id);
    }
    if (raft_->applicable() > raft_->applied()) raft_->OnApplied(raft_->applicable());
  }
  void Hear(std::uint32_t from, Term term, Body body) {
    raft_->Step(now_, Message{ReplicaId(from), ReplicaId(1), term, std::move(body)});
    Carry();
  }
  void BecomePrimary() {
    now_ = raft_->next_wakeup();
    raft_->Tick(now_);
    Hear(2, Term(1), VoteReply{true, true, false, Duration(0)});
    Hear(2, Term(1), VoteReply{false, true, false, Duration(0)});
    ASSERT_EQ(raft_->role(), Role::kPrimary);
  }
  void Acknowledge(std::uint32_t from, std::uint64_t match) {
    AppendReply reply;
    reply.accepted = true;
    reply.match = LogIndex(match);
    reply.last_index = LogIndex(match);
    reply.commit = std::min(raft_->commit(), LogIndex(match));
    Hear(from, Term(1), reply);
  }
  /// It leads, may commit, and both followers keep up.
  void Serve() {
    BecomePrimary();
    now_ += milliseconds(300);
    Acknowledge(2, 1);
    Acknowledge(3, 1);
  }
  void Propose(std::size_t bytes) {
    ASSERT_TRUE(raft_->Propose(now_, {SharedBytes(std::string(bytes, 'v'))}));
    Carry();
  }
  /// Follower 3 lacks entries 2 to 5, of 1 MiB each. The first is no longer in memory.
  void LeaveOneBehind() {
    Serve();
    raft_->OnProcessDown(ReplicaId(3));
    for (std::uint64_t index = 2; index <= 5; ++index) {
      Propose(1 << 20);
      Acknowledge(2, index);
    }
  }
  void AnswerFetch() {
    const Entry entry{Term(1), fetches_.back().first, EntryKind::kCommand, SharedBytes("v")};
    raft_->OnFetched(now_, fetches_.back().follower, {entry});
    Carry();
  }
  [[nodiscard]] LogIndex SentTo(std::uint32_t id) const {
    return raft_->progress().at(ReplicaId(id)).next - 1;
  }

  MonotonicTime now_{milliseconds(1000)};
  const std::shared_ptr<ByteBudget> loans_ = std::make_shared<ByteBudget>(8 << 20);
  std::vector<Fetch> fetches_;
  NodeWindows windows_{{.own_bytes = 10'000, .shared_bytes = 1 << 20}};
  std::optional<Raft> raft_;
  std::optional<Message> said_;  ///< The last message that had to wait for a sync.
};

// [log.node-window]
TEST_F(Core, SharesAWindowWithTheOtherShardsOfItsNode) {
  BecomePrimary();
  Acknowledge(2, 1);
  Acknowledge(3, 1);
  NodeWindows::Share other = windows_.ShareOf(NodeId(2));
  other.Set(1 << 20);
  ASSERT_TRUE(other.has_room());
  for (int i = 0; i < 10; ++i) Propose(8000);
  EXPECT_EQ(SentTo(2), LogIndex(4));
  EXPECT_EQ(SentTo(3), LogIndex(11)) << "each node has its own";
  other.Set(2 << 20);
  Acknowledge(2, 4);
  EXPECT_EQ(SentTo(2), LogIndex(6)) << "small appends go however full it is";
  other.Set((1 << 20) + 5000);
  EXPECT_FALSE(other.has_room());
  raft_->StepDown(now_);
  EXPECT_TRUE(other.has_room());
}

// [log.node-window]
TEST_F(Core, ProbesWithLittleAndCountsWhatIsBeingRead) {
  LeaveOneBehind();
  NodeWindows::Share other = windows_.ShareOf(NodeId(3));
  other.Set(900'000);
  raft_->OnConnected(now_, ReplicaId(3));
  Carry();
  ASSERT_EQ(fetches_.size(), 1U);
  EXPECT_EQ(fetches_.back().bytes_max, 10'000U);
  AnswerFetch();
  Acknowledge(3, 2);
  ASSERT_EQ(fetches_.size(), 2U);
  EXPECT_EQ(fetches_.back().bytes_max, Options().append_bytes_max);
  EXPECT_FALSE(other.has_room());
  raft_->OnFetched(now_, ReplicaId(3), {});
  EXPECT_TRUE(other.has_room());
}

// A damaged follower repeats its answer every second. Each time its snapshot began anew.
TEST_F(Core, ASnapshotInPlaceOfUnreadableEntriesOutlastsAnOldAnswer) {
  LeaveOneBehind();
  raft_->OnConnected(now_, ReplicaId(3));
  Carry();
  ASSERT_EQ(fetches_.size(), 1U);
  raft_->OnUnreadable(ReplicaId(3));
  Carry();
  Acknowledge(3, 1);
  EXPECT_EQ(raft_->progress().at(ReplicaId(3)).state, Progress::State::kSnapshot);
  raft_->OnSnapshotFailed(now_, ReplicaId(3));
  Acknowledge(3, 1);
  EXPECT_EQ(raft_->progress().at(ReplicaId(3)).state, Progress::State::kSnapshot);
  EXPECT_EQ(fetches_.size(), 1U);
  Acknowledge(3, 5);
  EXPECT_EQ(raft_->progress().at(ReplicaId(3)).state, Progress::State::kReplicate);
}

// [node.exhausted-follower]
TEST_F(Core, ReadsNothingAgainForAFollowerWithoutRoom) {
  LeaveOneBehind();
  raft_->SetTakesCommands(ReplicaId(3), false);
  raft_->OnConnected(now_, ReplicaId(3));
  Carry();
  AnswerFetch();
  for (int tick = 0; tick < 20; ++tick) {
    Acknowledge(2, 5);
    Acknowledge(3, 1);
    now_ += milliseconds(100);
    raft_->Tick(now_);
    Carry();
  }
  EXPECT_EQ(fetches_.size(), 1U);
  EXPECT_EQ(SentTo(3), LogIndex(1));
  EXPECT_EQ(raft_->NextDeadline(now_), now_ + Options().retry_after) << "it looks for room again";

  raft_->SetTakesCommands(ReplicaId(3), true);
  raft_->Tick(now_);
  Carry();
  ASSERT_EQ(fetches_.size(), 2U);
  AnswerFetch();
  EXPECT_EQ(SentTo(3), LogIndex(2));
}

TEST_F(Core, SendsAFollowerWithoutRoomWhatComesBeforeACommand) {
  BecomePrimary();
  raft_->SetTakesCommands(ReplicaId(3), false);
  Propose(100);
  Acknowledge(3, 0);
  EXPECT_EQ(SentTo(3), LogIndex(1));
}

// [log.cache]
TEST_F(Core, KeepsALargeEntryUntilItIsApplied) {
  Serve();
  Propose(3 << 20);
  EXPECT_TRUE(raft_->log().IsCached(LogIndex(2)));
  EXPECT_GT(loans_->used(), 0U);
  Acknowledge(2, 2);
  EXPECT_FALSE(raft_->log().IsCached(LogIndex(2)));
  EXPECT_EQ(loans_->used(), 0U);
}

TEST_F(Core, GivesItsLoanBackWhenThatIsNotEnough) {
  Serve();
  for (int i = 0; i < 3; ++i) Propose(3 << 20);
  EXPECT_TRUE(raft_->log().IsCached(LogIndex(2)));
  for (int i = 0; i < 2; ++i) {
    Propose(3 << 20);
    EXPECT_LE(raft_->log().cached_bytes(), Options().cache_bytes_max);
    EXPECT_EQ(loans_->used(), 0U);
  }
}

// Raft paper, section 5.4.1. A pre-vote refuses such a candidate first; the vote must not rely on
// it.
TEST_F(Core, VotesForNobodyWhoseLogIsBehind) {
  BecomePrimary();
  raft_->StepDown(now_);
  Hear(2, Term(2), VoteRequest{false, LogIndex(), Term()});
  ASSERT_TRUE(said_.has_value());
  EXPECT_FALSE(std::get<VoteReply>(said_->body).granted);
  Hear(3, Term(2), VoteRequest{false, LogIndex(1), Term(1)});
  EXPECT_TRUE(std::get<VoteReply>(said_->body).granted);
  Hear(2, Term(2), VoteRequest{false, LogIndex(9), Term(1)});  // One vote a term.
  EXPECT_FALSE(std::get<VoteReply>(said_->body).granted);
}

TEST_F(Core, HasCaughtUpOnceItHasWhatIsCommittedInThisTerm) {
  const auto append = [this](std::uint64_t term, std::uint64_t index, std::uint64_t commit) {
    AppendRequest request;
    request.previous_index = LogIndex(index - 1);
    request.previous_term = raft_->log().TermAt(request.previous_index).value_or(Term(term));
    request.commit = LogIndex(commit);
    request.entries.push_back({Term(term), LogIndex(index), EntryKind::kNoop, {}});
    Hear(2, Term(term), request);
    return raft_->HasCaughtUp();
  };
  EXPECT_FALSE(raft_->HasCaughtUp());
  EXPECT_FALSE(append(1, 3, 2)) << "refused";
  EXPECT_FALSE(append(1, 1, 2));
  EXPECT_FALSE(append(1, 2, 3)) << "the primary has gone on";
  EXPECT_TRUE(append(1, 3, 3));
  EXPECT_TRUE(append(1, 4, 1000)) << "load does not take it back";
  EXPECT_FALSE(append(2, 5, 4)) << "a new primary does not know yet what is committed";
  EXPECT_TRUE(append(2, 6, 5));
}

// A node that promises to other primaries all the time could never commit in the shards that it
// leads.
TEST_F(Core, PromisesMadeWhileLeadingDoNotHoldBackCommits) {
  BecomePrimary();
  now_ += milliseconds(300);
  raft_->ExtendVoteLockout(now_ + milliseconds(200));
  Acknowledge(2, 1);
  raft_->Tick(now_);
  EXPECT_TRUE(raft_->serving());
}

// A primary that waits for nothing but answers woke its driver again and again, at once.
TEST_F(Core, AsksForNoWakeupInThePast) {
  BecomePrimary();
  now_ += milliseconds(300);
  raft_->Tick(now_);
  EXPECT_FALSE(raft_->serving());
  EXPECT_GT(raft_->next_wakeup(), now_);
}

// A log cut beyond what a follower has must not abort the primary when it next turns to that
// follower.
TEST_F(Core, SurvivesAFollowerBelowTheCut) {
  BecomePrimary();
  now_ += milliseconds(250);
  Acknowledge(2, 1);
  Acknowledge(3, 1);
  raft_->Propose(now_, {SharedBytes("a"), SharedBytes("b")});
  Carry();
  Acknowledge(2, 3);
  ASSERT_EQ(raft_->applied(), LogIndex(3));
  raft_->TruncatePrefix(LogIndex(3));
  for (int i = 0; i < 10; ++i) {
    now_ += milliseconds(100);
    raft_->OnPromise(now_, ReplicaId(2), Term(1), now_);
    raft_->OnConnected(now_, ReplicaId(3));
    raft_->OnReportedNotFollowing(now_, ReplicaId(3), Term(1));
    raft_->Tick(now_);
    Carry();
  }
  EXPECT_TRUE(raft_->serving());
}

// The shard was begun anew (raft/recovery.h): who takes part in it and who does not do not hear
// each other, though ids and terms would fit.
TEST_F(Core, AMessageOfAnotherEpochCountsForNothing) {
  now_ = raft_->next_wakeup();
  raft_->Tick(now_);
  const Message granted{ReplicaId(2), ReplicaId(1), Term(1), VoteReply{true, true, false, {}}, 1};
  raft_->Step(now_, granted);
  Carry();
  EXPECT_EQ(raft_->role(), Role::kPreCandidate);
  AppendRequest append;
  append.commit = LogIndex(0);
  raft_->Step(now_, Message{ReplicaId(2), ReplicaId(1), Term(900), append, 1});
  EXPECT_EQ(raft_->term(), Term(0));
  EXPECT_FALSE(raft_->HasReady());
  EXPECT_EQ(raft_->epoch(), 0U);
}

// [log.trusted-again]
TEST_F(Core, ASuspectOneWaitsFromWhenItFellSilent) {
  const Duration wait = 2 * Options().election_timeout;
  for (const Duration silent_for : {Duration(0), wait / 2}) {
    Restored restored;
    restored.base.members = raft_->members();
    restored.hard_state.suspect = true;
    restored.silent_since = now_ - silent_for;
    raft_.emplace(Options(), ReplicaId(1), restored, Random(1), now_);
    AppendRequest append;
    append.entries = {{Term(1), LogIndex(1), EntryKind::kNoop, {}}};
    append.primary_last = LogIndex(1);
    now_ += wait - silent_for - milliseconds(1);
    Hear(2, Term(1), append);
    EXPECT_TRUE(raft_->suspect());
    now_ += milliseconds(1);
    Hear(2, Term(1), append);
    EXPECT_FALSE(raft_->suspect());
  }
}

// It was applied before the slower follower had it, and an idle shard applies nothing more.
TEST_F(Core, KeepsNoEntryThatAllHave) {
  Serve();
  Propose(8000);
  Acknowledge(2, 2);
  ASSERT_EQ(raft_->applied(), LogIndex(2));
  EXPECT_TRUE(raft_->log().IsCached(LogIndex(2)));
  Acknowledge(3, 2);
  EXPECT_EQ(raft_->log().cached_bytes(), 0U);
}

}  // namespace
}  // namespace ringfort::raft
