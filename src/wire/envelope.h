// The fixed layout of commands from features::kEnvelopes on (decision 0052). Numbers are
// little-endian; nothing is aligned.
//
//   header     0  u8   0x10      As protobuf, these three say Command.level, and then are no
//              1  u8   level     message. So earlier releases read the level, and nothing else.
//              2  u8   0
//              3  u8   kind      the number of the body in proto::Command
//              4  u8   flags     1: return_previous
//              5  u64  session   or drawn_session
//             13  u64  sequence  or session_owner
//             21  u64  first_unanswered
//             29  u64  session_time_us
//             37  u64  shard_time
//             45       the operations of a write, up to the end
//
//   operation  0  u8   kind
//              1  u8   flags     which of the parts below follow; 64: Expiry.keep
//              2  u16  length of the shard key
//              4  u16  length of the sort key
//              6  u32  length of the value
//             10       shard key, sort key, value; then in this order
//                       1: condition  u8 kind, u64 version
//                       2: increment  i64 by, i64 initial;  4: i64 floor;  8: i64 ceiling
//                      16: expiry     u64 ttl_ms
//                      32: end        u32 length, bytes
//
// command_codec.cc chooses the format. All functions but PutDraft::Seal are pure.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "base/bytes.h"
#include "wire/command_codec.h"

namespace ringfort::wire {

/// By its first three bytes, with which no protobuf message begins.
bool IsEnvelope(std::string_view bytes);
/// Its numbers and lengths fit their fields: those of a checked request do (limits.h).
SharedBytes EncodeEnvelope(const Command& command);
/// Of bytes that are IsEnvelope, into a new `command`. Of a level above features::kNewest only that
/// level is read. False: they end inside a part, or have an unknown kind or flag.
bool DecodeEnvelope(std::string_view bytes, Command* command);

/// The envelope of one plain put, but for its header: only the shard's primary knows the times.
/// So a put is copied from its frame straight into its entry, by whichever loop reads it. Copies of
/// a draft are the same draft.
class PutDraft {
 public:
  /// Copies them. They are within limits.h.
  PutDraft(std::string_view shard_key, std::string_view sort_key, std::string_view value);

  /// From here on, the shard key, the sort key and the value follow each other.
  [[nodiscard]] const char* keys_and_value() const;
  /// What EncodeEnvelope makes of `command`, whose one operation is this put. At most once.
  [[nodiscard]] SharedBytes Seal(const Command& command) const;

 private:
  std::size_t size_;
  std::shared_ptr<char[]> bytes_;
};

}  // namespace ringfort::wire
