// The members of a shard, as they travel and as they lie on disk.
#pragma once

#include "raft/types.h"
#include "ringfort/peer.pb.h"
#include "ringfort/status.h"

namespace ringfort::wire {

void EncodeMembers(const raft::Members& members, proto::Members* out);
/// kCorruption unless there is a voter, every member has a replica id and a node, and no replica id
/// stands twice in a list or for two different members.
Result<raft::Members> DecodeMembers(const proto::Members& in);

/// One member, for lists of other messages.
void EncodeMember(const raft::Member& member, proto::Member* out);
Result<raft::Member> DecodeMember(const proto::Member& in);

}  // namespace ringfort::wire
