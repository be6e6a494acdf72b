// Gathering frames into chunks.
#include "net/outbox.h"

#include <google/protobuf/message_lite.h>

#include <algorithm>
#include <utility>

#include "net/crowd.h"
#include "ringfort/limits.h"

namespace ringfort::net {
namespace {

/// A chunk that has so much is closed: growing one string further would copy more than it saves.
constexpr std::size_t kChunkBytes = std::size_t{32} << 10;
/// A payload with so many bytes of its own is worth a chunk.
constexpr std::size_t kOwnStringBytes = std::size_t{16} << 10;
/// A frame from here on is not encoded into a chunk, whose string would first fill the room with
/// zeros.
constexpr std::size_t kLargeFrameBytes = std::size_t{64} << 10;
/// How much memory a connection keeps for its next chunk.
constexpr std::size_t kSpareBytesMax = 2 * kChunkBytes;
/// Beyond what may wait.
constexpr std::size_t kReserveBytes = std::size_t{4} << 20;

}  // namespace

bool Outbox::IsFull(std::size_t bytes) {
  const std::size_t waiting = waiting_bytes();
  if (waiting >= bytes_max_) return true;
  if (waiting >= OutboxBound::kAlwaysBytes && !pooled_.IsMoreFreeThan(waiting)) return true;
  if (!memory_.Cover(waiting + bytes)) return true;
  pooled_.Cover(waiting + bytes, /*may_overdraw=*/true);
  return false;
}

ByteRope& Outbox::OpenChunk() {
  if (!open_ || waiting_.back().own().size() >= kChunkBytes) {
    waiting_.emplace_back(std::move(spare_));
    spare_.clear();
    open_ = true;
  }
  return waiting_.back();
}

Sent Outbox::Append(wire::FrameType type, std::uint64_t request_id,
                    const google::protobuf::MessageLite& message) {
  const std::size_t bytes = message.ByteSizeLong();
  if (IsFull(bytes + wire::kFrameHeaderBytes)) return Sent::kFull;
  if (bytes < kLargeFrameBytes) return AppendFrame(type, request_id, message);
  if (bytes > limits::kFrameMax - wire::kFrameHeaderBytes) return Sent::kTooLarge;
  ByteRope payload;
  payload.Append(SharedBytes::Filled(bytes, [&message](char* begin) {
    message.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(begin));
  }));
  return AppendFrame(type, request_id, std::move(payload));
}

Sent Outbox::AppendReserved(wire::FrameType type, std::uint64_t request_id,
                            const google::protobuf::MessageLite& message) {
  const std::size_t bytes = message.ByteSizeLong() + wire::kFrameHeaderBytes;
  if (bytes > kReserveFrameBytes) return Sent::kTooLarge;
  const std::size_t waiting = waiting_bytes() + bytes;
  const std::size_t reserved = ReservedOf(waiting);
  if (reserved > kReserveBytes) return Sent::kFull;
  // A few who do not read can use the reserve up. That alone must not close the others.
  if (!reserved_.Cover(reserved) && (waiting > bytes_max_ || !memory_.Cover(waiting))) {
    return Sent::kFull;
  }
  return AppendFrame(type, request_id, message);
}

std::size_t Outbox::ReservedOf(std::size_t waiting) const {
  return waiting - std::min({waiting, bytes_max_ + limits::kFrameMax, memory_.covered()});
}

void Outbox::MarkWritten() {
  written_bytes_ = taken_bytes_;
  pooled_.Cover(waiting_bytes());
  memory_.Cover(waiting_bytes());
  reserved_.Cover(ReservedOf(waiting_bytes()));
}

void Outbox::LeaveBudget() {
  memory_.Leave();
  reserved_.Leave();
}

void Outbox::Trim() {
  FreeIfLarge(&spare_);
  if (waiting_.empty()) FreeIfLarge(&waiting_);
}

void Outbox::Release() {
  waiting_.clear();
  open_ = false;
  Trim();
  pooled_.Leave();
  LeaveBudget();
}

Sent Outbox::AppendFrame(wire::FrameType type, std::uint64_t request_id,
                         const google::protobuf::MessageLite& message) {
  std::string* chunk = &OpenChunk().own();
  const std::size_t before = chunk->size();
  if (!wire::AppendFrame(chunk, type, request_id, message)) return Sent::kTooLarge;
  appended_bytes_ += chunk->size() - before;
  return Sent::kQueued;
}

Sent Outbox::Append(wire::FrameType type, std::uint64_t request_id, ByteRope payload) {
  const std::size_t bytes = payload.size();
  if (bytes > limits::kFrameMax - wire::kFrameHeaderBytes) return Sent::kTooLarge;
  if (IsFull(bytes + wire::kFrameHeaderBytes)) return Sent::kFull;
  return AppendFrame(type, request_id, std::move(payload));
}

Sent Outbox::AppendFrame(wire::FrameType type, std::uint64_t request_id, ByteRope payload) {
  appended_bytes_ += wire::kFrameHeaderBytes + payload.size();
  ByteRope& chunk = OpenChunk();
  if (payload.shares()) {
    wire::AppendFrameHeader(&chunk.own(), type, request_id, payload.views());
  } else {
    const std::string_view whole = payload.own();
    wire::AppendFrameHeader(&chunk.own(), type, request_id, {&whole, 1});
  }
  open_ = payload.own().size() < kOwnStringBytes;
  open_ ? chunk.Append(std::move(payload)) : waiting_.push_back(std::move(payload));
  return Sent::kQueued;
}

template <typename Message>
Sent Outbox::AppendPoint(wire::FrameType type, std::uint64_t request_id, const Message& message) {
  const std::size_t bytes = wire::kFrameHeaderBytes + wire::PayloadBytes(message);
  if (bytes > limits::kFrameMax) return Sent::kTooLarge;
  if (IsFull(bytes)) return Sent::kFull;
  if (bytes >= kLargeFrameBytes) return AppendFrame(type, request_id, wire::EncodePayload(message));
  wire::AppendPointFrame(&OpenChunk().own(), request_id, message);
  appended_bytes_ += bytes;
  return Sent::kQueued;
}

Sent Outbox::Append(std::uint64_t request_id, const wire::PointRequest& point) {
  return AppendPoint(wire::FrameType::kRequest, request_id, point);
}

Sent Outbox::Append(std::uint64_t request_id, const wire::GotEntry& got) {
  return AppendPoint(wire::FrameType::kResponse, request_id, got);
}

Sent Outbox::AppendEncoded(std::string_view frames) {
  if (IsFull(frames.size())) return Sent::kFull;
  OpenChunk().own().append(frames);
  appended_bytes_ += frames.size();
  return Sent::kQueued;
}

bool Outbox::Take(std::vector<ByteRope>* chunks) {
  for (ByteRope& chunk : *chunks) {
    std::string& written = chunk.own();
    if (written.capacity() > spare_.capacity() && written.capacity() <= kSpareBytesMax) {
      spare_ = std::move(written);
      spare_.clear();
    }
  }
  chunks->clear();
  open_ = false;
  chunks->swap(waiting_);
  const bool any = taken_bytes_ != appended_bytes_;
  taken_bytes_ = appended_bytes_;
  if (!any) chunks->clear();
  return any;
}

}  // namespace ringfort::net
