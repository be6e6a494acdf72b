// What a message is said to take at most, against what it takes.
#include "wire/message_size.h"

#include <gtest/gtest.h>

#include <limits>
#include <string>

#include "ringfort/limits.h"
#include "ringfort/peer.pb.h"
#include "wire/frame.h"
#include "wire/raft_batch.h"

namespace ringfort::wire {
namespace {

constexpr std::uint64_t kMost = std::numeric_limits<std::uint64_t>::max();
constexpr std::uint32_t kMost32 = std::numeric_limits<std::uint32_t>::max();

raft::Message Carrying(raft::Body body) {
  return {ReplicaId(kMost32), ReplicaId(kMost32), Term(kMost), std::move(body), /*epoch=*/kMost};
}

raft::AppendRequest Append(std::size_t entries, std::size_t bytes) {
  raft::AppendRequest append;
  append.previous_index = append.commit = append.primary_last = append.replicated_to_all =
      LogIndex(kMost);
  append.previous_term = Term(kMost);
  const SharedBytes data(std::string(bytes, 'x'));
  for (std::size_t i = 0; i < entries; ++i) {
    append.entries.push_back({Term(kMost), LogIndex(kMost), raft::EntryKind::kMembers, data});
  }
  return append;
}

std::size_t InABatch(const raft::Message& message) {
  const ShardMessage one{ShardId(kMost32), message};
  return EncodeBatch({&one, 1}).size();
}

TEST(MessageSize, IsABoundAndNoWideOne) {
  raft::AppendReply reply;
  reply.accepted = reply.suspect = reply.diverged = reply.damaged = reply.wants_snapshot = true;
  reply.apply_backlog = true;
  reply.match = reply.refused_index = reply.last_index = reply.commit = LogIndex(kMost);
  reply.hint_term = Term(kMost);
  const std::vector<raft::Body> bodies = {
      reply,
      raft::VoteRequest{true, LogIndex(kMost), Term(kMost), ReplicaId(kMost32)},
      raft::VoteReply{true, true, true, Duration(std::numeric_limits<std::int64_t>::max())},
      Append(0, 0),
      Append(1, 0),
      Append(1000, 1),
      Append(3, 1 << 20)};
  for (const raft::Body& body : bodies) {
    const raft::Message message = Carrying(body);
    EXPECT_GE(EncodedBytesMax(message), InABatch(message)) << body.index();
    EXPECT_LE(EncodedBytesMax(message), 2 * InABatch(message) + 160);
  }
}

TEST(MessageSize, ALargestEntryFitsAFrame) {
  EXPECT_LE(InABatch(Carrying(Append(1, kEntryBytesMax))) + kFrameHeaderBytes, limits::kFrameMax);
}

}  // namespace
}  // namespace ringfort::wire
