#include "net/frame_reader.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "ringfort/limits.h"

namespace ringfort::net {
namespace {

constexpr std::size_t kBuffer = 1024;

std::string FrameOf(std::uint64_t request_id, std::size_t payload_bytes) {
  std::string frame;
  wire::AppendFrame(&frame, wire::FrameType::kRequest, request_id, std::string(payload_bytes, 'p'));
  return frame;
}

/// Hands it over as it fits; returns how much did.
std::size_t Feed(FrameReader* reader, std::string_view bytes) {
  const std::span<char> room = reader->Room();
  const std::size_t taken = std::min(room.size(), bytes.size());
  std::memcpy(room.data(), bytes.data(), taken);
  reader->OnRead(taken);
  return taken;
}

TEST(FrameReader, CutsWholeFramesAndKeepsTheRest) {
  FrameReader reader(kBuffer, nullptr);
  const std::string bytes = FrameOf(1, 10) + FrameOf(2, 20) + FrameOf(3, 30);
  ASSERT_EQ(Feed(&reader, std::string_view(bytes).substr(0, bytes.size() - 5)), bytes.size() - 5);
  ASSERT_TRUE(reader.Cut(SIZE_MAX, limits::kFrameMax).ok());
  ASSERT_EQ(reader.frames().size(), 2U);
  EXPECT_EQ(reader.frames()[1].request_id, 2U);
  EXPECT_TRUE(reader.has_begun());
  Feed(&reader, std::string_view(bytes).substr(bytes.size() - 5));
  ASSERT_TRUE(reader.Cut(SIZE_MAX, limits::kFrameMax).ok());
  ASSERT_EQ(reader.frames().size(), 1U);
  EXPECT_EQ(reader.frames()[0].payload, std::string(30, 'p'));
  EXPECT_FALSE(reader.has_begun());
  EXPECT_EQ(reader.received_bytes(), bytes.size());
}

TEST(FrameReader, AFrameOverTheLimitIsTooLarge) {
  FrameReader reader(kBuffer, nullptr);
  Feed(&reader, FrameOf(1, 500));
  EXPECT_EQ(reader.Cut(1, /*frame_bytes_max=*/100).code(), Code::kTooLarge);
  EXPECT_TRUE(reader.frames().empty());
}

TEST(FrameReader, FramesOfAnySizeArriveWhole) {
  Random random(1);
  ByteBudget budget(UINT32_MAX);
  for (ByteBudget* const memory : {&budget, static_cast<ByteBudget*>(nullptr)}) {
    std::vector<std::string> sent;
    std::string stream;
    for (char byte = 0; byte < 120; ++byte) {
      wire::AppendFrame(&stream, wire::FrameType::kRequest, 1,
                        sent.emplace_back(random.Below(500'000) >> random.Below(14), byte));
    }
    FrameReader reader(kBuffer, memory);
    std::vector<std::string> kept;
    for (std::string_view rest = stream; !rest.empty();) {
      rest.remove_prefix(Feed(&reader, rest.substr(0, 1 + random.Below(5000))));
      ASSERT_TRUE(reader.Cut(SIZE_MAX, limits::kFrameMax).ok());
      for (const wire::Frame& frame : reader.frames()) kept.emplace_back(frame.payload);
    }
    EXPECT_TRUE(kept == sent);
  }
}

TEST(FrameReader, AClaimAloneTakesLittleMemory) {
  FrameReader reader(kBuffer, nullptr);
  const std::string frame = FrameOf(1, limits::kValueMax);
  for (std::size_t fed = 0; fed < frame.size();) {
    ASSERT_LE(fed + reader.Room().size(), std::max(4 * fed, kBuffer));
    fed += Feed(&reader, std::string_view(frame).substr(fed));
    ASSERT_TRUE(reader.Cut(SIZE_MAX, limits::kFrameMax).ok());
  }
}

// Nothing is lost but the frame for which there is no memory.
TEST(FrameReader, WhatTheBudgetDoesNotCoverIsPassedOver) {
  ByteBudget budget(2 * kBuffer);
  FrameReader reader(kBuffer, &budget);
  const std::string bytes = FrameOf(7, 20 * kBuffer) + FrameOf(8, 10);
  std::size_t fed = 0;
  std::size_t whole = 0;
  std::uint64_t passed_over = 0;
  while (fed < bytes.size()) {
    if (reader.Room().empty()) {
      passed_over = reader.PassOver();
      continue;
    }
    fed += Feed(&reader, std::string_view(bytes).substr(fed));
    ASSERT_TRUE(reader.Cut(SIZE_MAX, limits::kFrameMax).ok());
    for (const wire::Frame& frame : reader.frames()) {
      ++whole;
      EXPECT_EQ(frame.request_id, 8U);
    }
  }
  EXPECT_EQ(whole, 1U);
  EXPECT_EQ(passed_over, 7U);
}

// Its length is known before its id has come. What lies behind the buffer is nobody's id.
TEST(FrameReader, AFrameWhoseHeaderEndsTheBufferIsPassedOverByItsOwnId) {
  constexpr std::size_t kLargeBuffer = std::size_t{64} << 10;  // Any growth takes of the budget.
  constexpr std::uint64_t kId = 0x0102030405060708;
  for (std::size_t there = 1; there <= wire::kFrameHeaderBytes; ++there) {
    ByteBudget budget(0);
    FrameReader reader(kLargeBuffer, &budget);
    const std::string bytes =
        FrameOf(1, kLargeBuffer - wire::kFrameHeaderBytes - there) + FrameOf(kId, 2 * kLargeBuffer);
    for (std::size_t fed = 0; !reader.Room().empty();) {
      fed += Feed(&reader, std::string_view(bytes).substr(fed));
      ASSERT_TRUE(reader.Cut(SIZE_MAX, limits::kFrameMax).ok());
    }
    EXPECT_EQ(reader.PassOver(), kId) << there << " bytes of its header were in the buffer";
  }
}

}  // namespace
}  // namespace ringfort::net
