// A snapshot of shard 0 as its primary on node 2 sends it to node 1, with empty data.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "base/hash.h"
#include "sim/memory_shard_store.h"
#include "tests/unit/node/fake_outside.h"
#include "wire/raft_codec.h"

namespace ringfort::node {

struct SnapshotRoute {
  /// The replica that it makes.
  std::uint32_t to;
  std::uint32_t from = 2;
  std::uint64_t term = 8;
  std::uint64_t epoch = 0;
  std::uint64_t transfer = 77;
  bool creates = true;
  std::uint64_t index = 5;
};

/// The begin, and all chunks.
inline std::vector<proto::PeerMessage> WholeSnapshot(const SnapshotRoute& route) {
  sim::MemoryShardStore store;
  const storage::ShardStore::Name name{ShardId(0), storage::Generation(1)};
  EXPECT_TRUE(store.Create({name}).ok());
  EXPECT_TRUE(store.Open(name).value()->Apply({}, {LogIndex(route.index), Term(7)}, true).ok());
  const auto snapshot = store.Export(name).value();

  proto::PeerMessage empty;
  proto::SnapshotMessage* message = empty.mutable_snapshot();
  message->set_from(route.from);
  message->set_to(route.to);
  message->set_term(route.term);
  message->set_transfer(route.transfer);
  message->set_attempt(1);
  std::vector<proto::PeerMessage> messages{empty};
  proto::SnapshotBegin* begin = messages[0].mutable_snapshot()->mutable_begin();
  begin->set_base_index(route.index);
  begin->set_base_term(7);
  begin->set_creates(route.creates);
  raft::Members members;
  members.voters = {{ReplicaId(route.from), NodeId(2), Peer(2).incarnation}};
  members.learners = {{ReplicaId(route.to), NodeId(1), Peer(1).incarnation}};
  members.epoch = route.epoch;
  if (route.epoch > 0) members.format = raft::MembersFormat::kNumbered;
  wire::EncodeMembers(members, begin->mutable_members());
  for (std::size_t file = 0; file < snapshot->files().size(); ++file) {
    begin->add_files()->set_bytes(snapshot->files()[file].bytes);
    begin->mutable_files()->rbegin()->set_checksum(snapshot->files()[file].checksum);
    messages.push_back(empty);
    proto::SnapshotChunk* chunk = messages.back().mutable_snapshot()->mutable_chunk();
    chunk->set_file(static_cast<std::uint32_t>(file));
    chunk->set_data(snapshot->Read(file, 0, SIZE_MAX).value());
    chunk->set_checksum(Hash64(chunk->data()));
  }
  return messages;
}

}  // namespace ringfort::node
