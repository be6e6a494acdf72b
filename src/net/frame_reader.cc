#include "net/frame_reader.h"

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/pieces.h"
#include "net/crowd.h"

namespace ringfort::net {
namespace {

/// Buffers up to here are kept for the next frames; larger ones go back when they are empty.
constexpr std::size_t kKeptBufferBytes = std::size_t{256} << 10;
/// How much more memory than has arrived an announced frame may ask for.
constexpr std::size_t kGrowthMax = 4;

/// What a reader of this thread has given up last. The readers of a crowd use it in turn: the
/// allocator takes a lock for a block of that size.
struct SpareBuffer {
  std::unique_ptr<char[]> buffer;
  std::size_t capacity = 0;

  static SpareBuffer& OfThread() {
    thread_local SpareBuffer spare;
    return spare;
  }
};

std::unique_ptr<char[]> NewBuffer(std::size_t capacity) {
  SpareBuffer& spare = SpareBuffer::OfThread();
  if (spare.capacity == capacity) return std::exchange(spare, {}).buffer;
  return std::make_unique_for_overwrite<char[]>(capacity);
}

}  // namespace

FrameReader::FrameReader(std::size_t buffer_bytes, ByteBudget* memory)
    : buffer_bytes_(buffer_bytes),
      kept_bytes_(memory == nullptr ? kKeptBufferBytes : buffer_bytes),
      memory_(memory) {}

std::span<char> FrameReader::Room() {
  // A header is read whole before anything grows: PassOver needs its id.
  const bool fits = wanted_bytes_ <= capacity_ || end_ - begin_ < wire::kFrameHeaderBytes;
  if (begin_ == end_) {
    begin_ = end_ = 0;
    if (capacity_ < buffer_bytes_ || capacity_ > kept_bytes_) Reallocate(buffer_bytes_);
  } else if (capacity_ - end_ < capacity_ / 4 && begin_ > 0 && fits) {
    std::memmove(buffer_.get(), buffer_.get() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  } else if (end_ == capacity_ && !Reallocate(GrownBytes())) {
    return {};
  }
  return {buffer_.get() + end_, capacity_ - end_};
}

std::size_t FrameReader::GrownBytes() const {
  // The last step is the longest, so that little is copied. It ends just where the frame does.
  std::size_t bytes = std::max(wanted_bytes_, capacity_ + 1);
  while (bytes > kGrowthMax * capacity_) bytes = (bytes + kGrowthMax - 1) / kGrowthMax;
  return bytes;
}

bool FrameReader::Reallocate(std::size_t bytes) {
  if (!memory_.Cover(bytes - buffer_bytes_)) return false;
  std::unique_ptr<char[]> larger = NewBuffer(bytes);
  CopyInPieces({buffer_.get() + begin_, end_ - begin_}, larger.get());
  buffer_ = std::move(larger);
  capacity_ = bytes;
  end_ -= begin_;
  begin_ = 0;
  return true;
}

void FrameReader::OnRead(std::size_t bytes) {
  const std::size_t passed_over = std::min(bytes_to_skip_, bytes);
  bytes_to_skip_ -= passed_over;
  begin_ += passed_over;
  end_ += bytes;
  received_bytes_ += bytes;
}

Status FrameReader::Cut(std::size_t frames_max, std::size_t frame_bytes_max) {
  frames_.clear();
  while (frames_.size() < frames_max) {
    const std::string_view bytes(buffer_.get() + begin_, end_ - begin_);
    wire::DecodedFrame decoded = wire::DecodeFrame(bytes, frame_bytes_max);
    wanted_bytes_ = decoded.size_bytes;
    if (decoded.state == wire::DecodedFrame::State::kMalformed) return std::move(decoded.error);
    if (decoded.state == wire::DecodedFrame::State::kNeedMore) break;
    frames_.push_back(decoded.frame);
    begin_ += decoded.size_bytes;
  }
  return Status::Ok();
}

std::uint64_t FrameReader::PassOver() {
  RF_CHECK(end_ - begin_ >= wire::kFrameHeaderBytes);
  const auto request_id =
      LoadLittle<std::uint64_t>(buffer_.get() + begin_ + wire::kFrameRequestIdOffset);
  bytes_to_skip_ = wanted_bytes_ - (end_ - begin_);
  begin_ = end_ = 0;
  return request_id;
}

bool FrameReader::TakeRestOf(const FrameReader& other) {
  const std::size_t bytes = other.end_ - other.begin_;
  if (!Reallocate(std::max(bytes, buffer_bytes_))) return false;
  std::copy_n(other.buffer_.get() + other.begin_, bytes, buffer_.get());
  OnRead(bytes);
  return true;
}

void FrameReader::Trim() {
  FreeIfLarge(&frames_);
  if (begin_ != end_) return;
  RF_CHECK(capacity_ <= kept_bytes_);  // No budget counts the spare one.
  SpareBuffer::OfThread() = {std::move(buffer_), std::exchange(capacity_, 0)};
}

void FrameReader::LeaveBudget() {
  memory_.Leave();
  kept_bytes_ = kKeptBufferBytes;
}

void FrameReader::Release() {
  FreeIfLarge(&frames_);
  buffer_.reset();
  capacity_ = begin_ = end_ = 0;
  memory_.Leave();
}

}  // namespace ringfort::net
