// How a follower proves the age of its data [age.sent-not-received], [age.under-lease],
// [age.applied-first].
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>

#include "features/features.h"
#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/lone_replica.h"
#include "tests/unit/replica/some_point_caller.h"

namespace ringfort::replica {
namespace {

using std::chrono::milliseconds;

/// A follower on node 2, whose primary is on node 3 and has one entry.
class BoundedReads : public testing::Test {
 protected:
  explicit BoundedReads(bool lease_reads = true)
      : follower_({.node = 2, .options = {.raft = {.lease_reads = lease_reads}, .snapshot = {}}}) {
    follower_.level = features::kBoundedReads;
    Append(1);
  }

  void Append(std::uint64_t index) {
    raft::AppendRequest append;
    append.previous_index = LogIndex(index - 1);
    append.previous_term = Term(index > 1 ? 1 : 0);
    append.entries = {{Term(1), LogIndex(index), raft::EntryKind::kNoop, SharedBytes()}};
    append.commit = LogIndex(index);
    append.primary_last = LogIndex(index);
    follower_.Hear(3, Term(1), append);
    follower_.Settle();
  }
  std::shared_ptr<Answer> Read(std::uint64_t max_age_ms) {
    const auto answer = follower_.Ask(BoundedGetRequest("a", max_age_ms));
    follower_.RunReadyPasses();
    return answer;
  }
  /// The question that left since the last call, if one did.
  std::optional<proto::ReadIndexRequest> Question() {
    std::optional<proto::ReadIndexRequest> question;
    for (const auto& [to, message] : std::exchange(follower_.told, {})) {
      if (!message.has_read_index_request()) continue;
      EXPECT_FALSE(question.has_value()) << "one is enough for all";
      EXPECT_EQ(to, NodeId(3));
      question = message.read_index_request();
    }
    return question;
  }
  void Reply(const proto::ReadIndexRequest& question, std::uint64_t index, bool refused = false) {
    proto::ReadIndexReply reply;
    reply.set_term(question.term());
    reply.set_number(question.number());
    reply.set_index(index);
    reply.set_refused(refused);
    follower_.replica().OnReadIndexReply(NodeId(3), reply);
    follower_.RunReadyPasses();
  }
  static void ExpectSentOn(const Answer& answer) {
    EXPECT_EQ(answer.calls, 1);
    EXPECT_EQ(answer.code(), Code::kNotPrimary);
    EXPECT_EQ(answer.response.error().primary_hint(), 3U);
  }

  LoneReplica follower_;
};

class WithoutLeases : public BoundedReads {
 protected:
  WithoutLeases() : BoundedReads(/*lease_reads=*/false) {}
};

TEST_F(BoundedReads, OneQuestionServesAllUntilTheDataAreTooOld) {
  const auto first = Read(100);
  const auto second = Read(100);
  const auto question = Question();
  ASSERT_TRUE(question.has_value());
  EXPECT_EQ(first->calls, 0);
  Reply(*question, 1);
  EXPECT_EQ(first->response.got().entries_size(), 1);
  EXPECT_EQ(second->response.got().entries_size(), 1);
  follower_.Move(milliseconds(98));
  EXPECT_EQ(Read(100)->response.got().entries_size(), 1);
  EXPECT_FALSE(Question().has_value());
  // Its clock may be slower than the primary's by a hundredth.
  follower_.Move(milliseconds(2));
  EXPECT_EQ(Read(100)->calls, 0);
  EXPECT_TRUE(Question().has_value());
}

// The run: only this node has --reads=readindex, for its clock may stop. It stops for 10 s.
TEST_F(WithoutLeases, AFollowerProvesNoAge) {
  ExpectSentOn(*Read(100));
  EXPECT_FALSE(Question().has_value());
}

// Decision 0039.
TEST_F(BoundedReads, APointGetNeedsTheSameProof) {
  EXPECT_TRUE(AnswersAsPoint(&follower_, GetRequest("a", proto::Get::ANY_REPLICA)));
  EXPECT_FALSE(AnswersAsPoint(&follower_, BoundedGetRequest("a", 100)));
  Reply(Question().value(), 1);
  EXPECT_FALSE(AnswersAsPoint(&follower_, GetRequest("a")));
  follower_.Move(milliseconds(98));
  EXPECT_TRUE(AnswersAsPoint(&follower_, BoundedGetRequest("a", 100)));
  follower_.Move(milliseconds(2));
  EXPECT_FALSE(AnswersAsPoint(&follower_, BoundedGetRequest("a", 100)));
}

TEST_F(BoundedReads, TheAgeCountsFromWhenTheQuestionLeft) {
  const auto strict = Read(20);
  const auto lax = Read(100);
  const auto question = Question();
  follower_.Move(milliseconds(30));
  Reply(question.value(), 1);
  ExpectSentOn(*strict);
  EXPECT_EQ(lax->response.got().entries_size(), 1);
}

TEST_F(BoundedReads, WhatWasCommittedThenIsAppliedFirst) {
  const auto read = Read(100);
  Reply(Question().value(), 2);
  EXPECT_EQ(read->calls, 0);
  Append(2);
  EXPECT_EQ(read->response.got().entries_size(), 1);
}

TEST_F(BoundedReads, WhoCannotProveItSendsTheClientOn) {
  const auto refused = Read(100);
  Reply(Question().value(), 0, /*refused=*/true);
  ExpectSentOn(*refused);
  const auto unanswered = Read(100);
  follower_.Pass(milliseconds(100));
  ExpectSentOn(*unanswered);
  // An answer to an earlier question says nothing of now.
  const auto old = Question();
  const auto waiting = Read(100);
  Reply(old.value(), 1);
  EXPECT_EQ(waiting->calls, 0);
  follower_.Pass(std::chrono::seconds(2));  // The primary is heard of no more.
  EXPECT_EQ(Read(100)->calls, 1);
}

// The run: the follower's store stalls. Each read that came to it waited for up to 70 ms.
TEST_F(BoundedReads, WhoIsKnownToBeBehindLetsNobodyWait) {
  Read(10);
  Reply(Question().value(), 2);
  follower_.Pass(milliseconds(70));
  ExpectSentOn(*Read(10));
  Append(2);
  const auto read = Read(10);
  EXPECT_EQ(read->calls, 0);
  Reply(Question().value(), 2);
  EXPECT_EQ(read->response.got().entries_size(), 1);
}

// The run: the primary is 140 ms away. No read was ever answered by the follower beside the client.
TEST_F(BoundedReads, ALateAnswerServesLaterReadsWithItsOwnAge) {
  Read(1000);
  const auto first = Question();
  follower_.Pass(milliseconds(70));
  const auto second = Read(1000);
  follower_.Pass(milliseconds(70));
  ExpectSentOn(*second);
  Reply(first.value(), 1);
  EXPECT_EQ(Read(1000)->response.got().entries_size(), 1);
  EXPECT_EQ(Read(130)->calls, 0);
}

// No turn follows a batch that nobody waits for.
TEST_F(BoundedReads, ALateAnswerCountsOnceABatchHasAppliedItsIndex) {
  Read(1000);
  follower_.Pass(milliseconds(70));
  Reply(Question().value(), 2);
  Append(2);
  follower_.Pass(milliseconds(20));
  EXPECT_EQ(Read(1000)->response.got().entries_size(), 1);
}

TEST(APrimary, SaysHowFarToReadOnlyUnderALease) {
  LoneReplica primary;
  primary.Lead();
  proto::ReadIndexRequest question;
  question.set_term(primary.replica().raft().term().value());
  question.set_number(5);
  const auto ask = [&] {
    primary.told.clear();
    primary.replica().OnReadIndexRequest(NodeId(2), question);
    return primary.told.back().second.read_index_reply();
  };
  EXPECT_TRUE(ask().refused());
  EXPECT_FALSE(AnswersAsPoint(&primary, BoundedGetRequest("a", 100)));
  primary.replica().OnPromise({NodeId(2), {}, {}}, primary.replica().raft().term(), primary.Now(),
                              primary.Now());
  EXPECT_FALSE(ask().refused());
  EXPECT_TRUE(AnswersAsPoint(&primary, BoundedGetRequest("a", 100)));
  EXPECT_EQ(ask().number(), 5U);
  EXPECT_EQ(ask().index(), primary.replica().raft().commit().value());
  primary.Move(std::chrono::seconds(1));
  EXPECT_TRUE(ask().refused());
  question.set_term(question.term() + 1);
  EXPECT_TRUE(ask().refused());
}

}  // namespace
}  // namespace ringfort::replica
