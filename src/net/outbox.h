// What waits to be written to one connection, gathered so that one system call takes a batch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/byte_budget.h"
#include "base/byte_rope.h"
#include "wire/frame.h"
#include "wire/point_request.h"

namespace ringfort::net {

/// What became of a frame that was handed over.
enum class Sent : std::uint8_t {
  kQueued,    ///< It will be written if the connection lasts.
  kFull,      ///< Too many bytes wait already, here or in the node; nothing was queued.
  kTooLarge,  ///< The frame would be over limits::kFrameMax; nothing was queued.
  kClosed,    ///< The connection is closed; nothing was queued.
};

/// How much may wait in an outbox.
struct OutboxBound {
  /// A frame is taken while fewer bytes wait.
  std::size_t bytes_max = std::size_t{64} << 20;
  /// Of outboxes that must not starve each other; may be null. Each takes a frame only while less
  /// waits in it than is free in the pool, or less than kAlwaysBytes (Choudhury and Hahne, "Dynamic
  /// queue length thresholds for shared-memory packet switches", 1998). Outlives their Release().
  ByteBudget* pool = nullptr;
  /// What Outbox::AppendReserved takes beyond the budget of memory, of all outboxes together; may
  /// be null. Outlives their Release().
  ByteBudget* reserve = nullptr;

  static constexpr std::size_t kAlwaysBytes = std::size_t{256} << 10;
};

/// Small frames share a chunk; a large payload is a chunk by itself. What a rope shares is never
/// copied. Holds what its bound allows, and one frame more. Not thread-safe.
class Outbox {
 public:
  /// `memory` may be null: what waits takes of it.
  Outbox(OutboxBound bound, ByteBudget* memory)
      : bytes_max_(bound.bytes_max),
        pooled_(bound.pool),
        memory_(memory),
        reserved_(bound.reserve) {}

  Sent Append(wire::FrameType type, std::uint64_t request_id,
              const google::protobuf::MessageLite& message);
  /// A frame of at most kReserveFrameBytes that must find room where others do not: the reserve
  /// holds some thousands of them, unless other outboxes have used it up.
  Sent AppendReserved(wire::FrameType type, std::uint64_t request_id,
                      const google::protobuf::MessageLite& message);
  Sent Append(wire::FrameType type, std::uint64_t request_id, ByteRope payload);
  /// A point request, and the answer to a point get.
  Sent Append(std::uint64_t request_id, const wire::PointRequest& point);
  Sent Append(std::uint64_t request_id, const wire::GotEntry& got);
  /// Frames that were encoded before.
  Sent AppendEncoded(std::string_view frames);

  /// Gives what waits to a writer, and takes back the chunks that it wrote before, whose memory is
  /// used again. False, and `chunks` empty, when nothing waits.
  bool Take(std::vector<ByteRope>* chunks);
  /// All that was taken is written: it waits no more.
  void MarkWritten();
  /// Frees the memory that it keeps for the next frames, but for a little.
  void Trim();
  /// Nothing more will be written: frees what waits. It still counts as not taken.
  void Release();
  /// What waits takes of nobody's budget from now on.
  void LeaveBudget();

  static constexpr std::size_t kReserveFrameBytes = std::size_t{1} << 10;

  /// Since the beginning; includes what was not written yet.
  [[nodiscard]] std::uint64_t appended_bytes() const { return appended_bytes_; }
  /// Since the beginning: what was given to the writer. The rest has certainly not left.
  [[nodiscard]] std::uint64_t taken_bytes() const { return taken_bytes_; }
  /// What was not written yet.
  [[nodiscard]] std::size_t waiting_bytes() const {
    return static_cast<std::size_t>(appended_bytes_ - written_bytes_);
  }

 private:
  /// Whether a frame of so many bytes finds no room.
  [[nodiscard]] bool IsFull(std::size_t bytes);
  /// What is in the reserve when so many bytes wait.
  [[nodiscard]] std::size_t ReservedOf(std::size_t waiting) const;
  template <typename Message>
  Sent AppendPoint(wire::FrameType type, std::uint64_t request_id, const Message& message);
  Sent AppendFrame(wire::FrameType type, std::uint64_t request_id,
                   const google::protobuf::MessageLite& message);
  Sent AppendFrame(wire::FrameType type, std::uint64_t request_id, ByteRope payload);
  /// The chunk that small frames go to.
  ByteRope& OpenChunk();

  std::size_t bytes_max_;
  BudgetShare pooled_;
  BudgetShare memory_;
  BudgetShare reserved_;
  std::vector<ByteRope> waiting_;
  /// Whether the last of waiting_ takes small frames.
  bool open_ = false;
  /// An empty string with memory of a chunk's size, or with none.
  std::string spare_;
  std::uint64_t appended_bytes_ = 0;
  std::uint64_t taken_bytes_ = 0;
  std::uint64_t written_bytes_ = 0;
};

}  // namespace ringfort::net
