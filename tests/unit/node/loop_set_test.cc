// How a batch of requests gets to its loops [node.loops-take-turns].
#include "node/loop_set.h"

#include <gtest/gtest.h>

#include <memory>
#include <numeric>
#include <span>
#include <vector>

#include "tests/unit/node/fake_outside.h"

namespace ringfort::node {
namespace {

TEST(LoopSet, HandsOthersTheirSharesInPiecesBeforeItWorksItsOwn) {
  HandLoop own;
  HandLoop other;
  own.is_callers = true;
  LoopSet loops;
  for (HandLoop* loop : {&own, &other}) {
    ShardLoop::Services services;
    services.loop = loop;
    loops.Add(std::make_unique<ShardLoop>(ShardLoopOptions(), services));
  }
  std::vector<int> many(1000);
  std::iota(many.begin(), many.end(), 0);
  std::vector<int> worked;
  bool has_worked_own = false;
  loops.ShareOut(nullptr, std::vector{many, many}, [&](ShardLoop* loop, std::span<int> piece) {
    if (loop->loop() == &other) {
      EXPECT_LE(piece.size(), 64U);
      worked.insert(worked.end(), piece.begin(), piece.end());
      return;
    }
    other.RunTasks();
    EXPECT_EQ(worked, many);
    has_worked_own = piece.size() == many.size();
  });
  EXPECT_TRUE(has_worked_own);
}

}  // namespace
}  // namespace ringfort::node
