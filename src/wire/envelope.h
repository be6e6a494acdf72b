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
// For command_codec.cc, which chooses the format. All functions are pure.
#pragma once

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

}  // namespace ringfort::wire
