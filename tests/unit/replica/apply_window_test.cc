// Small writes that read large values: a primary commits no more of them than is applied soon.
#include "replica/apply_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "features/features.h"
#include "tests/unit/replica/commands.h"
#include "tests/unit/replica/lone_replica.h"

namespace ringfort::replica {
namespace {

TEST(ApplyWindow, CountsTheOperationsThatRead) {
  const auto reads = [](const std::vector<proto::Operation>& operations, bool previous = false) {
    proto::Request request = WriteRequest(0, 0, operations);
    request.mutable_write()->set_return_previous(previous);
    return ApplyWindow::ReadsOf(request.write());
  };
  EXPECT_EQ(reads({Put("a", "1"), Ending(Put("b", "1"), 5), Delete("c"), DeleteRange("d", "e")}),
            0U);
  EXPECT_EQ(reads({Touch("a", 5), Increment("b", 1), PutIfAbsent("c", "1"), Put("d", "1")}), 3U);
  EXPECT_EQ(reads({Ending(Put("a", "1"), 0, /*keep=*/true)}), 1U);
  EXPECT_EQ(reads({Put("a", "1"), Delete("b")}, /*previous=*/true), 2U);
}

/// A primary of three whose follower acknowledges when it is told to.
class WindowOfAPrimary : public testing::Test {
 protected:
  WindowOfAPrimary() {
    world_.level = features::kNewest;
    world_.Lead();
    Ask(Put("small", "1"));
    Ask(Put("large", std::string(std::size_t{1} << 20, 'v')));
    CommitRound();
  }

  std::shared_ptr<Answer> Ask(const proto::Operation& operation,
                              Duration timeout = std::chrono::hours(1)) {
    return world_.Ask(WriteRequest(0, 0, {operation}), timeout);
  }
  void AskTouches(std::string_view key, int count, Duration timeout = std::chrono::hours(1)) {
    for (int i = 0; i < count; ++i) touches_.push_back(Ask(Touch(key, 60'000), timeout));
  }
  /// Commits and applies what can be proposed now, and returns how many entries that is.
  std::uint64_t CommitRound() {
    world_.Settle();
    const raft::Raft& raft = world_.replica().raft();
    const std::uint64_t entries = raft.log().last_index() - raft.applied();
    world_.Acknowledge(2);
    world_.Settle();
    return entries;
  }
  /// Of all rounds until nothing is left.
  std::uint64_t LargestRound() {
    std::uint64_t largest = 0;
    while (const std::uint64_t entries = CommitRound()) largest = std::max(largest, entries);
    return largest;
  }
  [[nodiscard]] std::size_t Answered(Code code, std::optional<Effect> effect = {}) const {
    return static_cast<std::size_t>(std::ranges::count_if(touches_, [&](const auto& answer) {
      return answer->calls == 1 && answer->code() == code &&
             (!effect || answer->effect() == *effect);
    }));
  }

  LoneReplica world_;
  std::vector<std::shared_ptr<Answer>> touches_;
};

TEST_F(WindowOfAPrimary, LetsInWhatTheBytesAllow) {
  AskTouches("large", 200);
  EXPECT_EQ(LargestRound(), 31U) << "each reads a MiB and a little, and writes one";
  EXPECT_EQ(Answered(Code::kOk), 200U);
}

TEST_F(WindowOfAPrimary, OpensForSmallValuesAndClosesAgain) {
  AskTouches("small", 4000);
  EXPECT_EQ(LargestRound(), ApplyWindow::kSizeMax);
  AskTouches("large", 1);
  CommitRound();
  AskTouches("large", 40);
  EXPECT_EQ(LargestRound(), 31U);
  EXPECT_EQ(Answered(Code::kOk), touches_.size());
}

TEST_F(WindowOfAPrimary, IsNotOpenedByATrickle) {
  for (int i = 0; i < 20; ++i) {
    AskTouches("small", 2);
    CommitRound();
  }
  AskTouches("large", 50);
  EXPECT_EQ(CommitRound(), ApplyWindow::kFirstSize);
}

TEST_F(WindowOfAPrimary, IsAtMostDoubledByOneWrite) {
  world_.Ask(WriteRequest(0, 0, std::vector(1000, Increment("small", 1))));
  AskTouches("large", 50);
  EXPECT_EQ(CommitRound(), 1U);
  EXPECT_EQ(CommitRound(), 2 * ApplyWindow::kFirstSize);
}

TEST_F(WindowOfAPrimary, IsPassedByAPut) {
  AskTouches("large", 50);
  const auto put = Ask(Put("other", "1"));
  EXPECT_EQ(CommitRound(), ApplyWindow::kFirstSize + 1);
  EXPECT_EQ(put->calls, 1);
  EXPECT_EQ(put->code(), Code::kOk);
}

TEST_F(WindowOfAPrimary, TakesABatchThatIsLargerThanItself) {
  const auto batch = world_.Ask(WriteRequest(0, 0, std::vector(100, Increment("small", 1))));
  CommitRound();
  EXPECT_EQ(batch->response.written().counters_size(), 100);
}

TEST_F(WindowOfAPrimary, HoldsNobodyBeyondHisDeadline) {
  AskTouches("large", 50, std::chrono::milliseconds(20));
  world_.Settle();
  world_.Pass(std::chrono::milliseconds(100));
  EXPECT_EQ(Answered(Code::kDeadlineExceeded, Effect::kUnknown), ApplyWindow::kFirstSize);
  EXPECT_EQ(Answered(Code::kDeadlineExceeded, Effect::kNotApplied), 50 - ApplyWindow::kFirstSize);
  AskTouches("large", 1);
  EXPECT_EQ(CommitRound(), ApplyWindow::kFirstSize) << "they are in the log all the same";
  EXPECT_EQ(LargestRound(), 1U);
  EXPECT_EQ(Answered(Code::kOk), 1U);
}

TEST_F(WindowOfAPrimary, HoldsNobodyUntilHeWouldAskAgain) {
  AskTouches("large", 50);
  world_.Settle();
  for (int i = 0; i < 14; ++i) {  // A client's first try lasts 300 ms.
    EXPECT_TRUE(i >= 10 || Answered(Code::kOverloaded) == 0) << i;
    world_.Pass(std::chrono::milliseconds(20));
    world_.replica().OnPromise({NodeId(2), {}, {}}, world_.replica().raft().term(), kNever,
                               world_.Now());
  }
  EXPECT_EQ(Answered(Code::kOverloaded, Effect::kNotApplied), 50 - ApplyWindow::kFirstSize);
}

TEST_F(WindowOfAPrimary, LeavesALargeValueToThePool) {
  AskTouches("large", 1);
  world_.Settle();
  world_.Acknowledge(2);
  world_.RunReadyPasses();
  EXPECT_EQ(Answered(Code::kOk), 0U);
  world_.Settle();
  EXPECT_EQ(Answered(Code::kOk), 1U);
}

TEST_F(WindowOfAPrimary, HoldsNobodyWhenTheRoleIsLost) {
  AskTouches("large", 50);
  world_.Settle();
  world_.Hear(2, world_.replica().raft().term() + 1, raft::AppendRequest());
  world_.Settle();
  EXPECT_EQ(Answered(Code::kNotPrimary, Effect::kUnknown), ApplyWindow::kFirstSize);
  EXPECT_EQ(Answered(Code::kNotPrimary, Effect::kNotApplied), 50 - ApplyWindow::kFirstSize);
}

TEST_F(WindowOfAPrimary, HoldsNobodyWhenTheDiskIsFull) {
  AskTouches("large", 50);
  world_.Settle();
  world_.rooms[NodeId(1)] = storage::DiskRoom::kExhausted;
  world_.Pass(std::chrono::milliseconds(100));
  EXPECT_EQ(Answered(Code::kDiskFull), 50 - ApplyWindow::kFirstSize);
}

TEST_F(WindowOfAPrimary, HoldsNobodyWhenTheReplicaStops) {
  AskTouches("large", 50);
  world_.replica().Stop();
  EXPECT_EQ(Answered(Code::kNotPrimary, Effect::kNotApplied), 50U);
}

}  // namespace
}  // namespace ringfort::replica
