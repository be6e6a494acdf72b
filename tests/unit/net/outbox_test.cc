// The bytes that leave are the bytes that were appended, in order, and never more than the bound
// wait.
#include "net/outbox.h"

#include <gtest/gtest.h>

#include <deque>
#include "base/random.h"
#include "ringfort/client.pb.h"
#include "ringfort/limits.h"

namespace ringfort::net {
namespace {

using wire::FrameType;

TEST(OutboxTest, WhatGoesInComesOutInOrder) {
  const std::uint64_t seed = 11;
  Random random(seed);
  Outbox outbox({}, nullptr);
  std::vector<ByteRope> chunks;
  std::string wrote;
  std::string expected;
  for (int step = 0; step < 2000; ++step) {
    std::string payload(random.OneIn(20) ? random.Below(100'000) : random.Below(300), 'a');
    if (random.OneIn(3)) {
      proto::Hello message;
      message.set_cluster_name(payload);
      ASSERT_TRUE(wire::AppendFrame(&expected, FrameType::kHello, 5, message));
      ASSERT_EQ(outbox.Append(FrameType::kHello, 5, message), Sent::kQueued);
    } else if (random.OneIn(3)) {
      wire::AppendFrame(&expected, FrameType::kPeer, 7, "a" + payload + "b" + payload);
      ByteRope rope("a");
      rope.Append(SharedBytes(payload));
      rope.own() += "b";
      rope.Append(SharedBytes(payload));
      ASSERT_EQ(outbox.Append(FrameType::kPeer, 7, std::move(rope)), Sent::kQueued);
    } else if (random.OneIn(2)) {
      const wire::GotEntry got{LogIndex(1), payload};
      const wire::PointRequest put{0, {}, 0, "key", "", wire::PointPut{{}, {}, {}, payload}};
      wire::AppendPointFrame(&expected, 8, got);
      wire::AppendPointFrame(&expected, 9, put);
      ASSERT_EQ(outbox.Append(8, got), Sent::kQueued);
      ASSERT_EQ(outbox.Append(9, put), Sent::kQueued);
    } else {
      wire::AppendFrame(&expected, FrameType::kPeer, 6, std::string_view(payload));
      ASSERT_EQ(outbox.Append(FrameType::kPeer, 6, std::move(payload)), Sent::kQueued);
    }
    if (random.OneIn(10)) {
      ASSERT_TRUE(outbox.Take(&chunks));
      for (const ByteRope& chunk : chunks) wrote += ByteRope(chunk).Join();
      outbox.MarkWritten();
    }
  }
  outbox.Take(&chunks);
  for (const ByteRope& chunk : chunks) wrote += ByteRope(chunk).Join();
  EXPECT_TRUE(wrote == expected) << "seed " << seed;
  EXPECT_EQ(outbox.appended_bytes(), expected.size());
  EXPECT_EQ(outbox.taken_bytes(), expected.size());
  EXPECT_FALSE(outbox.Take(&chunks));
  EXPECT_TRUE(chunks.empty());
}

// Decision 0095.
TEST(OutboxTest, CopiesNothingThatARopeShares) {
  const SharedBytes entry(std::string(kSharedBytesMin, 'e'));
  Outbox outbox({}, nullptr);
  for (const std::size_t own_bytes : {10U, 10U, 100'000U, 10U}) {
    ByteRope rope(std::string(own_bytes, 'o'));
    rope.Append(entry);
    ASSERT_EQ(outbox.Append(FrameType::kPeer, 0, std::move(rope)), Sent::kQueued);
  }
  std::vector<ByteRope> chunks;
  ASSERT_TRUE(outbox.Take(&chunks));
  int in_place = 0;
  for (const ByteRope& chunk : chunks) {
    chunk.ForEachView(
        [&](std::string_view view) { in_place += view.data() == entry.view().data(); });
  }
  EXPECT_EQ(in_place, 4);
}

TEST(OutboxTest, IsFullUntilWhatWaitsIsWrittenNotOnlyTaken) {
  Outbox outbox({100}, nullptr);
  std::vector<ByteRope> chunks;
  EXPECT_EQ(outbox.Append(FrameType::kPeer, 0, std::string(100, 'x')), Sent::kQueued);
  EXPECT_EQ(outbox.Append(FrameType::kPeer, 0, std::string()), Sent::kFull);
  EXPECT_EQ(outbox.Append(FrameType::kHello, 0, proto::Hello()), Sent::kFull);
  EXPECT_EQ(outbox.AppendEncoded("x"), Sent::kFull);
  ASSERT_TRUE(outbox.Take(&chunks));
  EXPECT_EQ(outbox.Append(FrameType::kPeer, 0, std::string()), Sent::kFull);
  outbox.MarkWritten();
  EXPECT_EQ(outbox.Append(FrameType::kPeer, 0, std::string()), Sent::kQueued);
}

// What is small is sent when nothing else may be; that, too, has an end.
TEST(OutboxTest, TheReserveIsAReserveAlsoWhereTheNodesBudgetIsUsedUp) {
  ByteBudget budget(1);
  Outbox outbox({}, &budget);
  proto::Hello small;
  small.set_cluster_name(std::string(900, 'x'));
  std::size_t queued = 0;
  while (outbox.AppendReserved(FrameType::kHello, 0, small) == Sent::kQueued) ++queued;
  EXPECT_GT(queued, 4'000U);
  EXPECT_LT(queued, 6'000U);
}

// The run: each of 500 connections sends rubbish, and does not read its 4 MiB of refusals.
TEST(OutboxTest, AllShareOneReserveAndEachHasRoomForAFewFrames) {
  ByteBudget budget(1);
  ByteBudget reserve(std::uint64_t{8} << 20);
  proto::Hello small;
  small.set_cluster_name(std::string(900, 'x'));
  std::deque<Outbox> outboxes;
  std::size_t all = 0;
  for (int i = 0; i < 20; ++i) {
    Outbox& outbox = outboxes.emplace_back(OutboxBound{.reserve = &reserve}, &budget);
    while (outbox.AppendReserved(FrameType::kHello, 0, small) == Sent::kQueued) {
    }
    EXPECT_GT(outbox.waiting_bytes(), BudgetShare::kFreeBytes) << i;
    all += outbox.waiting_bytes();
  }
  EXPECT_LE(all, reserve.bytes_max() + 2 * BudgetShare::kFreeBytes * outboxes.size());
  outboxes[0].Release();
  std::vector<ByteRope> chunks;
  outboxes[1].Take(&chunks);
  outboxes[1].MarkWritten();
  EXPECT_EQ(reserve.used(), 0U);
}

TEST(OutboxTest, WithoutTheReserveSmallFramesTakeOfTheBudget) {
  ByteBudget budget(std::uint64_t{1} << 20);
  ByteBudget reserve(0);
  Outbox outbox({.reserve = &reserve}, &budget);
  while (outbox.AppendReserved(FrameType::kHello, 0, proto::Hello()) == Sent::kQueued) {
  }
  EXPECT_GT(outbox.waiting_bytes(), budget.bytes_max());
  EXPECT_LE(outbox.waiting_bytes(), budget.bytes_max() + 2 * BudgetShare::kFreeBytes);
}

TEST(OutboxTest, ThoseOfAPoolHaveOneBoundAndStarveNobody) {
  constexpr std::size_t kMax = std::size_t{4} << 20;
  const std::string payload(8'000, 'x');
  ByteBudget pool(4 * kMax);
  std::deque<Outbox> outboxes;
  const auto fill = [&](Outbox* outbox) {
    while (outbox->Append(FrameType::kPeer, 0, payload) == Sent::kQueued) {
    }
    return outbox->waiting_bytes();
  };
  std::size_t all = 0;
  for (int i = 0; i < 30; ++i) {
    const std::size_t held = fill(&outboxes.emplace_back(OutboxBound{kMax, &pool}, nullptr));
    EXPECT_GE(held, i < 3 ? kMax * 9 / 10 : OutboxBound::kAlwaysBytes) << i;
    all += held;
  }
  EXPECT_LT(all, pool.bytes_max() + 30 * OutboxBound::kAlwaysBytes);
  for (Outbox& outbox : outboxes) {
    if (&outbox != &outboxes.back()) outbox.Release();
  }
  EXPECT_GE(fill(&outboxes.back()), kMax);
  std::vector<ByteRope> chunks;
  ASSERT_TRUE(outboxes.back().Take(&chunks));
  outboxes.back().MarkWritten();
  EXPECT_EQ(pool.used(), 0U);
}

TEST(OutboxTest, RefusesWhatNoFrameCanHold) {
  Outbox outbox({}, nullptr);
  EXPECT_EQ(outbox.Append(FrameType::kPeer, 0, std::string(limits::kFrameMax, 'x')),
            Sent::kTooLarge);
  proto::Entry entry;
  entry.set_value(std::string(limits::kFrameMax, 'x'));
  EXPECT_EQ(outbox.Append(FrameType::kResponse, 0, entry), Sent::kTooLarge);
  EXPECT_EQ(outbox.appended_bytes(), 0U);
  std::vector<ByteRope> chunks;
  EXPECT_FALSE(outbox.Take(&chunks));
}

}  // namespace
}  // namespace ringfort::net
