// [liveness.inbox]
#include "node/inbox.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/unit/node/fake_outside.h"

namespace ringfort::node {
namespace {

class InboxTest : public testing::Test {
 protected:
  env::Task Say(char letter) {
    return [this, letter] { said_ += letter; };
  }

  HandLoop loop_;
  Inbox inbox_{&loop_};
  std::string said_;
};

TEST_F(InboxTest, WhatIsKeptWakesNobodyAndIsReadOnce) {
  inbox_.Keep(Say('a'));
  inbox_.Keep(Say('b'));
  EXPECT_FALSE(loop_.RunTask());
  EXPECT_EQ(said_, "");
  inbox_.Read();
  inbox_.Read();
  EXPECT_EQ(said_, "ab");
}

// [node.bounded]. Each heartbeat for a loop that hung stayed, with a list of all its shards.
TEST_F(InboxTest, ALoopThatHangsIsKeptOnlySoMuch) {
  for (int i = 0; i < 1000; ++i) inbox_.Keep(Say('a'));
  inbox_.Post(Say('b'));
  for (int i = 0; i < 10'000; ++i) inbox_.Keep(Say('c'));
  inbox_.Offer(Say('c'));
  inbox_.Post(Say('d'));
  loop_.RunTasks();
  EXPECT_EQ(said_.size(), 2048U + 1);
  EXPECT_EQ(said_.back(), 'd') << "what is posted is never lost";
  inbox_.Keep(Say('e'));
  inbox_.Read();
  EXPECT_EQ(said_.back(), 'e');
  inbox_.Offer(Say('f'));
  loop_.RunTasks();
  EXPECT_EQ(said_.back(), 'f');
}

TEST_F(InboxTest, NothingOvertakes) {
  inbox_.Keep(Say('a'));
  inbox_.Post(Say('b'));
  inbox_.Keep(Say('c'));
  ASSERT_TRUE(loop_.RunTask());
  inbox_.Keep(Say('d'));
  inbox_.Read();
  EXPECT_EQ(said_, "ab");
  loop_.RunTasks();
  EXPECT_EQ(said_, "abcd");
  inbox_.Keep(Say('e'));
  EXPECT_FALSE(loop_.RunTask());
}

}  // namespace
}  // namespace ringfort::node
