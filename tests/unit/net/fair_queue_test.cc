// Rounds that are too long for one turn of the loop [node.peers-first].
#include "net/fair_queue.h"

#include <gtest/gtest.h>

#include <memory>
#include <thread>
#include <vector>

#include "net/event_loop.h"
#include "tests/unit/net/loopback.h"

namespace ringfort::net {
namespace {

constexpr std::size_t kShare = 3;
/// In the place of a client's number.
constexpr std::uint64_t kOtherWork = 0;

class FairQueueTest : public testing::Test {
 protected:
  void TearDown() override { loop_.Stop(); }

  /// A connection of that client waits with one request, which takes a whole slice.
  void Wait(std::uint64_t client, MonotonicTime served_at) {
    queue_->Wait(client, [=, this] {
      EXPECT_TRUE(queue_->Take(client, 1, served_at));
      std::this_thread::sleep_for(FairQueue::kSlice);
      served_.Put(client);
    });
  }
  void PostOtherWork() {
    loop_.Post([this] { served_.Put(kOtherWork); });
  }
  std::vector<std::uint64_t> Served(std::size_t count) {
    std::vector<std::uint64_t> served;
    while (served.size() < count) served.push_back(served_.Next().value());
    return served;
  }

  EventLoop loop_;
  const std::shared_ptr<FairQueue> queue_ = std::make_shared<FairQueue>(&loop_, kShare);
  Mailbox<std::uint64_t> served_;
  const MonotonicTime now_ = loop_.Now();
};

TEST_F(FairQueueTest, OtherWorkDoesNotWaitForARoundOfManyClients) {
  RunOn(&loop_, [&] {
    for (std::uint64_t client = 1; client <= 20; ++client) Wait(client, now_);
    PostOtherWork();
  });
  EXPECT_EQ(Served(21)[1], kOtherWork);
}

// The run: thousands of connections of one client wait, and the only other client leaves.
TEST_F(FairQueueTest, NorForAClientThatIsAloneAgain) {
  RunOn(&loop_, [&] {
    queue_->Take(2, 1, now_);
    queue_->Take(1, 1, now_);
    for (int i = 0; i < 20; ++i) Wait(1, now_ + std::chrono::seconds(2));
    PostOtherWork();
  });
  EXPECT_EQ(Served(21)[1], kOtherWork);
}

TEST_F(FairQueueTest, APauseGivesNoFurtherShare) {
  RunOn(&loop_, [&] {
    queue_->Take(2, 1, now_);
    for (std::size_t i = 0; i < 2 * kShare; ++i) {
      for (const std::uint64_t client : {1U, 2U}) Wait(client, now_);
    }
  });
  EXPECT_EQ(Served(4 * kShare), (std::vector<std::uint64_t>{1, 1, 1, 2, 2, 2, 1, 1, 1, 2, 2, 2}));
}

}  // namespace
}  // namespace ringfort::net
