// Memory that serves one call after the other.
#include "client/call_pool.h"

#include <gtest/gtest.h>

#include <future>

namespace ringfort::client {
namespace {

TEST(CallPool, KeepsNothingOfACallButItsMemory) {
  CallPool pool;
  const auto held = std::make_shared<int>();
  for (std::size_t i = 0; i < 3 * CallPool::kBatch; ++i) {
    std::unique_ptr<Call> call = pool.Make();
    EXPECT_FALSE(call->point || call->done || call->may_have_happened);
    call->point.emplace(wire::PointRequest{});
    call->done = [held](wire::Answer&&) {};
    call->may_have_happened = true;
    pool.Recycle(std::move(call));
    EXPECT_EQ(held.use_count(), 1);
  }
}

TEST(CallPool, GivesNoMemoryTwiceWhileAnotherThreadRecycles) {
  CallPool pool;
  const auto make = [&pool] {
    std::vector<std::unique_ptr<Call>> calls;
    for (std::size_t i = 0; i < 2 * CallPool::kKeptMax; ++i)
      calls.emplace_back(pool.Make())->bytes = i;
    return calls;
  };
  auto calls = make();
  for (int round = 0; round < 3; ++round) {
    auto next = std::async(std::launch::async, make);
    for (std::size_t i = 0; i < calls.size(); ++i) {
      ASSERT_EQ(calls[i]->bytes, i);
      pool.Recycle(std::move(calls[i]));
    }
    calls = next.get();
  }
}

}  // namespace
}  // namespace ringfort::client
