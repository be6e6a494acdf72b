// Cuts the bytes that arrive into frames.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/byte_budget.h"
#include "ringfort/status.h"
#include "wire/frame.h"

namespace ringfort::net {

/// Of one thread. Its memory grows with what has arrived, never with what a header claims.
class FrameReader {
 public:
  /// `buffer_bytes`: where the memory begins, and what is kept between frames; at least a header.
  /// What is beyond takes of `memory`, which may be null and outlives this.
  FrameReader(std::size_t buffer_bytes, ByteBudget* memory);

  /// Where the next bytes are to be read to. Empty: there is no memory for the frame that has begun
  /// to arrive. Frames that were cut before are gone.
  std::span<char> Room();
  /// So many bytes were read there.
  void OnRead(std::size_t bytes);
  /// Cuts all whole frames that are here, at most `frames_max`, into frames(). Not ok: what follows
  /// them is malformed; kTooLarge: a frame over the limit.
  Status Cut(std::size_t frames_max, std::size_t frame_bytes_max);
  /// Their payloads are good until the next call of Room.
  [[nodiscard]] std::span<const wire::Frame> frames() const { return frames_; }

  /// The frame for which there is no memory is thrown away as it comes. Returns the id of its
  /// request.
  std::uint64_t PassOver();
  /// Of a new one: begins with what `other` has read and not cut. False: there is no memory for it.
  [[nodiscard]] bool TakeRestOf(const FrameReader& other);
  /// Throws away what is here.
  void Clear() { begin_ = end_ = 0; }
  /// A frame has begun to arrive and is not whole.
  [[nodiscard]] bool has_begun() const { return end_ > begin_ || bytes_to_skip_ > 0; }
  /// Of a frame that is passed over, something is still to come.
  [[nodiscard]] bool passes_over() const { return bytes_to_skip_ > 0; }
  /// How many bytes were ever read.
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }

  /// After Room: gives up its memory, unless that holds a part of a frame. Room has to be
  /// called anew.
  void Trim();
  /// The budget no longer holds for it.
  void LeaveBudget();
  /// Nothing is read any more.
  void Release();

 private:
  /// The next size of a buffer that is too small for its frame.
  [[nodiscard]] std::size_t GrownBytes() const;
  bool Reallocate(std::size_t bytes);

  const std::size_t buffer_bytes_;
  std::size_t kept_bytes_;
  BudgetShare memory_;
  /// Read and not yet cut: buffer_[begin_, end_).
  std::unique_ptr<char[]> buffer_;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::uint64_t received_bytes_ = 0;
  std::size_t bytes_to_skip_ = 0;
  /// The size of the frame that begins at begin_, as far as known.
  std::size_t wanted_bytes_ = wire::kFrameHeaderBytes;
  std::vector<wire::Frame> frames_;
};

}  // namespace ringfort::net
