// Raft's messages as they travel: all for one peer in one proto::PeerMessage. Slices of a log are
// checked here, where bytes become objects, and trusted inside. All functions are pure.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "base/byte_rope.h"
#include "base/ids.h"
#include "raft/message.h"
#include "ringfort/status.h"

namespace ringfort::wire {

struct ShardMessage {
  ShardId shard;
  raft::Message message;
};

/// The rope shares the data of entries, from kSharedBytesMin on.
ByteRope EncodeBatch(std::span<const ShardMessage> messages);

/// Whether the proto::PeerMessage begins as a batch does.
bool IsBatch(std::string_view peer_message);
/// Its messages, as views into it. kCorruption: it cannot be read.
Result<std::vector<std::string_view>> SplitBatch(std::string_view peer_message);

/// Of one proto::RaftMessage. kCorruption as above. kUnsupported for an entry of an unknown kind.
/// kInvalidArgument for what no correct node sends: no body, no sender or receiver, a term of 0 but
/// in a vote's reply, entries that do not follow `previous` without a gap, or whose terms fall or
/// pass the message's; an index of `previous` without a term, or the reverse.
Result<ShardMessage> DecodeMessage(std::string_view bytes);

}  // namespace ringfort::wire
