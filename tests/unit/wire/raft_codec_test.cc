// Raft's messages: there and back, and the slices of a log that no correct node sends.
#include "wire/raft_codec.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "raft/members.h"
#include "wire/raft_batch.h"

namespace ringfort::wire {
namespace {

raft::Member SomeMember(std::uint32_t id) {
  return {ReplicaId(id), NodeId(id + 10), Incarnation{id, 99}};
}

std::string SomeMembers() {
  std::string bytes;
  raft::AppendMembers({{SomeMember(1), SomeMember(2)}, {SomeMember(1)}, {}, ReplicaId(2), {}},
                      &bytes);
  return bytes;
}

raft::AppendRequest SomeAppend() {
  raft::AppendRequest append;
  append.previous_index = LogIndex(4);
  append.previous_term = Term(2);
  append.commit = LogIndex(3);
  append.primary_last = LogIndex(7);
  append.replicated_to_all = LogIndex(3);
  append.entries = {{Term(2), LogIndex(5), raft::EntryKind::kCommand, SharedBytes("x")},
                    {Term(3), LogIndex(6), raft::EntryKind::kNoop, SharedBytes()},
                    {Term(3), LogIndex(7), raft::EntryKind::kMembers, SharedBytes(SomeMembers())}};
  return append;
}

raft::Message Around(raft::Body body) {
  return {ReplicaId(1), ReplicaId(2), Term(3), std::move(body), /*epoch=*/7};
}

/// As protobuf reads it, which must write the same bytes.
proto::RaftMessage Encoded(const raft::Message& message, ShardId shard = ShardId(5)) {
  const ShardMessage one{shard, message};
  const std::string bytes = EncodeBatch({&one, 1}).Join();
  proto::PeerMessage read;
  EXPECT_TRUE(IsBatch(bytes) && read.ParseFromString(bytes));
  EXPECT_TRUE(read.SerializeAsString() == bytes);
  return read.raft().messages(0);
}

Result<ShardMessage> DecodeMessage(const proto::RaftMessage& message) {
  return wire::DecodeMessage(message.SerializeAsString());
}

TEST(RaftCodecTest, BytesThatEndEarlyAreNotRead) {
  const ShardMessage one{ShardId(5), Around(SomeAppend())};
  const std::string whole = EncodeBatch({&one, 1}).Join();
  const std::string_view message = SplitBatch(whole).value().at(0);
  for (std::size_t size = 1; size < whole.size(); ++size) {
    EXPECT_EQ(SplitBatch(whole.substr(0, size)).status().code(), Code::kCorruption) << size;
    const std::string part(message.substr(0, size));
    EXPECT_EQ(wire::DecodeMessage(part).status().code() != Code::kCorruption,
              proto::RaftMessage().ParseFromString(part))
        << size;
  }
}

TEST(RaftCodecTest, EveryKindComesBackAsItWas) {
  raft::AppendReply reply;
  reply.accepted = true;
  reply.match = LogIndex(9);
  reply.hint_term = Term(2);
  reply.refused_index = LogIndex(8);
  reply.last_index = LogIndex(10);
  reply.commit = LogIndex(6);
  reply.suspect = true;
  reply.diverged = true;
  reply.damaged = true;
  reply.wants_snapshot = true;
  reply.apply_backlog = true;
  const std::vector<raft::Body> bodies = {
      raft::VoteRequest{true, LogIndex(8), Term(2), ReplicaId(4)},
      raft::VoteReply{true, true, true, Duration(123'456'789)},
      SomeAppend(),
      reply,
      raft::ReadProbe{11},
      raft::ReadProbeReply{12},
      raft::TimeoutNow{},
  };
  for (const raft::Body& body : bodies) {
    const raft::Message message = Around(body);
    const Result<ShardMessage> back = DecodeMessage(Encoded(message));
    ASSERT_TRUE(back.ok()) << back.status().ToString();
    EXPECT_EQ(back->shard, ShardId(5));
    EXPECT_EQ(back->message, message) << "body " << body.index();
  }
}

TEST(RaftCodecTest, ABatchSharesLargeDataAndSaysTheSame) {
  raft::AppendRequest large = SomeAppend();
  large.entries[0].data = SharedBytes(std::string(20'000, 'x'));
  large.entries[1].data = SharedBytes(std::string(kSharedBytesMin, 'y'));
  large.entries[2].data = SharedBytes(std::string(3'000'000, 'z'));
  const std::vector<ShardMessage> messages = {{ShardId(1), Around(SomeAppend())},
                                              {ShardId(2), Around(large)},
                                              {ShardId(3), Around(raft::ReadProbe{11})}};
  proto::PeerMessage plain;
  for (const ShardMessage& one : messages) {
    *plain.mutable_raft()->add_messages() = Encoded(one.message, one.shard);
  }
  ByteRope batch = EncodeBatch(messages);
  const std::vector<std::string_view> views = batch.views();
  for (const std::size_t shared : {0, 1, 2}) {
    EXPECT_TRUE(std::ranges::any_of(views, [&](std::string_view view) {
      return view.data() == large.entries[shared].data.view().data();
    }));
  }
  EXPECT_EQ(batch.size(), plain.ByteSizeLong());
  proto::PeerMessage back;
  ASSERT_TRUE(back.ParseFromString(std::move(batch).Join()));
  ASSERT_EQ(back.raft().messages_size(), 3);
  for (const int i : {0, 1, 2}) {
    EXPECT_TRUE(back.raft().messages(1).append_request().entries(i).data() ==
                large.entries[i].data.view());
  }
  for (const int i : {0, 1, 2}) {
    EXPECT_EQ(back.raft().messages(i).SerializeAsString(),
              plain.raft().messages(i).SerializeAsString());
  }

  const std::vector<ShardMessage> small = {messages[0]};
  EXPECT_EQ(EncodeBatch(small).views().size(), 1U) << "small ones are one string";
}

// A node of release 0.1.0 says nothing of epochs, and hears nothing of the first.
TEST(RaftCodecTest, TheFirstEpochIsNotOnTheWire) {
  raft::Message message = Around(raft::TimeoutNow{});
  const std::size_t with_epoch = Encoded(message).ByteSizeLong();
  message.epoch = 0;
  EXPECT_LT(Encoded(message).ByteSizeLong(), with_epoch);
  EXPECT_EQ(DecodeMessage(Encoded(message))->message.epoch, 0U);
}

// Of a newer release: to drop it would be to ask for it for ever.
TEST(RaftCodecTest, AnEntryOfAnUnknownKindIsTold) {
  proto::RaftMessage newer = Encoded(Around(SomeAppend()));
  newer.mutable_append_request()->mutable_entries(0)->set_kind(3);
  EXPECT_EQ(DecodeMessage(newer).status().code(), Code::kUnsupported);
}

TEST(RaftCodecTest, RefusesSlicesThatAreNoLog) {
  const proto::RaftMessage good = Encoded(Around(SomeAppend()));
  ASSERT_TRUE(DecodeMessage(good).ok());
  const auto refused = [&](const auto& damage) {
    proto::RaftMessage bad = good;
    damage(bad.mutable_append_request());
    return DecodeMessage(bad).status().code() == Code::kInvalidArgument;
  };
  using Append = proto::AppendRequest;
  EXPECT_TRUE(refused([](Append* a) { a->mutable_entries(1)->set_index(7); })) << "gap";
  EXPECT_TRUE(refused([](Append* a) { a->mutable_entries(0)->set_index(4); })) << "overlap";
  EXPECT_TRUE(refused([](Append* a) { a->mutable_entries(2)->set_term(2); })) << "falling term";
  EXPECT_TRUE(refused([](Append* a) { a->mutable_entries(0)->set_term(1); })) << "below previous";
  EXPECT_TRUE(refused([](Append* a) { a->mutable_entries(2)->set_term(4); })) << "above message";
  EXPECT_TRUE(refused([](Append* a) { a->set_previous_term(0); })) << "no previous term";
  EXPECT_TRUE(refused([](Append* a) { a->set_previous_term(4); })) << "previous above message";
  EXPECT_TRUE(refused([](Append* a) {
    a->set_previous_index(UINT64_MAX);
    a->mutable_entries(0)->set_index(0);
  })) << "index wraps";
}

TEST(RaftCodecTest, RefusesMembersThatCannotBeRead) {
  raft::AppendRequest append = SomeAppend();
  append.entries.back().data = SharedBytes("m");
  EXPECT_FALSE(DecodeMessage(Encoded(Around(append))).ok());
}

TEST(RaftCodecTest, RefusesMessagesWithoutWhatEveryMessageHas) {
  for (int missing = 0; missing < 4; ++missing) {
    proto::RaftMessage bad = Encoded(Around(raft::ReadProbe{1}));
    if (missing == 0) bad.clear_from();
    if (missing == 1) bad.clear_to();
    if (missing == 2) bad.clear_term();
    if (missing == 3) bad.clear_read_probe();
    EXPECT_EQ(DecodeMessage(bad).status().code(), Code::kInvalidArgument) << missing;
  }
}

TEST(RaftCodecTest, ARefusalInTermZeroIsTaken) {
  raft::Message message = Around(raft::VoteReply{true, false, false, Duration(0)});
  message.term = Term(0);
  EXPECT_TRUE(DecodeMessage(Encoded(message)).ok());
}

TEST(RaftCodecTest, ABoundThatOverflowsIsRefused) {
  proto::RaftMessage bad = Encoded(Around(raft::VoteReply{}));
  bad.mutable_vote_reply()->set_lockout_left_ns(UINT64_MAX);
  EXPECT_FALSE(DecodeMessage(bad).ok());
}

TEST(RaftCodecTest, MembersComeBackAndBadOnesDoNot) {
  raft::Members members;
  members.voters = {SomeMember(1), SomeMember(2)};
  members.outgoing = {SomeMember(1), SomeMember(3)};
  members.learners = {SomeMember(4)};
  proto::Members good;
  EncodeMembers(members, &good);
  ASSERT_TRUE(DecodeMembers(good).ok());
  EXPECT_EQ(*DecodeMembers(good), members);

  const auto refused = [&](const auto& damage) {
    proto::Members bad = good;
    damage(&bad);
    return !DecodeMembers(bad).ok();
  };
  EXPECT_TRUE(refused([](proto::Members* m) { m->clear_voters(); }));
  EXPECT_TRUE(refused([](proto::Members* m) { m->mutable_voters(0)->set_replica(0); }));
  EXPECT_TRUE(refused([](proto::Members* m) { m->mutable_voters(0)->set_replica(2); }));
  EXPECT_TRUE(refused([](proto::Members* m) { m->mutable_outgoing(0)->set_node(77); }));
  EXPECT_TRUE(refused([](proto::Members* m) { m->mutable_learners(0)->set_incarnation("x"); }));
}

}  // namespace
}  // namespace ringfort::wire
