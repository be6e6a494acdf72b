#include "wire/raft_batch.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "features/features.h"
#include "raft/members.h"
#include "ringfort/peer.pb.h"
#include "wire/fields.h"

namespace ringfort::wire {
namespace {

// No node can be configured to promise for longer (ringfortd --lease_ms). A new primary waits for
// as long as one voter says.
constexpr Duration kLockoutMax = std::chrono::seconds(10);

Status Bad(std::string what) {
  return {Code::kInvalidArgument, "a peer sent a raft message " + std::move(what) +
                                      "; use programs of one release on every node"};
}

Status Unreadable() {
  return {Code::kCorruption, "a message that cannot be read"};
}

/// The field of each body, in the order of raft::Body.
constexpr int kBodyFields[] = {
    proto::RaftMessage::kVoteRequest,   proto::RaftMessage::kVoteReply,
    proto::RaftMessage::kAppendRequest, proto::RaftMessage::kAppendReply,
    proto::RaftMessage::kReadProbe,     proto::RaftMessage::kReadProbeReply,
    proto::RaftMessage::kTimeoutNow};
static_assert(std::size(kBodyFields) == std::variant_size_v<raft::Body>);

// For each message: how it is written, and how it is read.

void WriteFields(const raft::VoteRequest& body, auto& out) {
  using Proto = proto::VoteRequest;
  out.Varint(Proto::kPreVoteFieldNumber, body.pre_vote);
  out.Varint(Proto::kLastIndexFieldNumber, body.last_index.value());
  out.Varint(Proto::kLastTermFieldNumber, body.last_term.value());
  out.Varint(Proto::kTransferFromFieldNumber, body.transfer_from.value());
}

void ReadFields(FieldReader in, raft::VoteRequest* out) {
  using Proto = proto::VoteRequest;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kPreVoteFieldNumber): out->pre_vote = ReadBool(&in); break;
      case VarintTag(Proto::kLastIndexFieldNumber):
        out->last_index = LogIndex(in.get_uint64());
        break;
      case VarintTag(Proto::kLastTermFieldNumber): out->last_term = Term(in.get_uint64()); break;
      case VarintTag(Proto::kTransferFromFieldNumber):
        out->transfer_from = ReplicaId(in.get_uint32());
        break;
      default: in.skip();
    }
  }
}

void WriteFields(const raft::VoteReply& body, auto& out) {
  using Proto = proto::VoteReply;
  out.Varint(Proto::kPreVoteFieldNumber, body.pre_vote);
  out.Varint(Proto::kGrantedFieldNumber, body.granted);
  out.Varint(Proto::kSuspectFieldNumber, body.suspect);
  out.Varint(Proto::kLockoutLeftNsFieldNumber,
             static_cast<std::uint64_t>(std::max(body.lockout_left, Duration(0)).count()));
}

void ReadFields(FieldReader in, raft::VoteReply* out) {
  using Proto = proto::VoteReply;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kPreVoteFieldNumber): out->pre_vote = ReadBool(&in); break;
      case VarintTag(Proto::kGrantedFieldNumber): out->granted = ReadBool(&in); break;
      case VarintTag(Proto::kSuspectFieldNumber): out->suspect = ReadBool(&in); break;
      case VarintTag(Proto::kLockoutLeftNsFieldNumber):
        out->lockout_left = Duration(in.get_int64());
        break;
      default: in.skip();
    }
  }
}

void WriteFields(const raft::Entry& body, auto& out) {
  using Proto = proto::LogEntry;
  out.Varint(Proto::kTermFieldNumber, body.term.value());
  out.Varint(Proto::kIndexFieldNumber, body.index.value());
  out.Varint(Proto::kKindFieldNumber, static_cast<std::uint64_t>(body.kind));
  out.Bytes(Proto::kDataFieldNumber, body.data);
}

void ReadFields(FieldReader in, raft::Entry* out) {
  using Proto = proto::LogEntry;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kTermFieldNumber): out->term = Term(in.get_uint64()); break;
      case VarintTag(Proto::kIndexFieldNumber): out->index = LogIndex(in.get_uint64()); break;
      case VarintTag(Proto::kKindFieldNumber):  // An unknown kind stays one.
        out->kind =
            static_cast<raft::EntryKind>(std::min<std::uint64_t>(in.get_uint64(), UINT8_MAX));
        break;
      case BytesTag(Proto::kDataFieldNumber): out->data = SharedBytes(ReadBytes(&in)); break;
      default: in.skip();
    }
  }
}

void WriteFields(const raft::AppendRequest& body, auto& out) {
  using Proto = proto::AppendRequest;
  out.Varint(Proto::kPreviousIndexFieldNumber, body.previous_index.value());
  out.Varint(Proto::kPreviousTermFieldNumber, body.previous_term.value());
  out.Varint(Proto::kCommitFieldNumber, body.commit.value());
  for (const raft::Entry& entry : body.entries) {
    out.Message(Proto::kEntriesFieldNumber, [&](auto& inner) { WriteFields(entry, inner); });
  }
  out.Varint(Proto::kPrimaryLastFieldNumber, body.primary_last.value());
  out.Varint(Proto::kReplicatedToAllFieldNumber, body.replicated_to_all.value());
}

void ReadFields(FieldReader in, raft::AppendRequest* out) {
  using Proto = proto::AppendRequest;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kPreviousIndexFieldNumber):
        out->previous_index = LogIndex(in.get_uint64());
        break;
      case VarintTag(Proto::kPreviousTermFieldNumber):
        out->previous_term = Term(in.get_uint64());
        break;
      case VarintTag(Proto::kCommitFieldNumber): out->commit = LogIndex(in.get_uint64()); break;
      case VarintTag(Proto::kPrimaryLastFieldNumber):
        out->primary_last = LogIndex(in.get_uint64());
        break;
      case VarintTag(Proto::kReplicatedToAllFieldNumber):
        out->replicated_to_all = LogIndex(in.get_uint64());
        break;
      case BytesTag(Proto::kEntriesFieldNumber):
        ReadFields(in.get_message(), &out->entries.emplace_back());
        break;
      default: in.skip();
    }
  }
}

void WriteFields(const raft::AppendReply& body, auto& out) {
  using Proto = proto::AppendReply;
  out.Varint(Proto::kAcceptedFieldNumber, body.accepted);
  out.Varint(Proto::kMatchFieldNumber, body.match.value());
  out.Varint(Proto::kHintTermFieldNumber, body.hint_term.value());
  out.Varint(Proto::kLastIndexFieldNumber, body.last_index.value());
  out.Varint(Proto::kSuspectFieldNumber, body.suspect);
  out.Varint(Proto::kRefusedIndexFieldNumber, body.refused_index.value());
  out.Varint(Proto::kCommitFieldNumber, body.commit.value());
  out.Varint(Proto::kDivergedFieldNumber, body.diverged);
  out.Varint(Proto::kDamagedFieldNumber, body.damaged);
  out.Varint(Proto::kWantsSnapshotFieldNumber, body.wants_snapshot);
  out.Varint(Proto::kApplyBacklogFieldNumber, body.apply_backlog);
}

void ReadFields(FieldReader in, raft::AppendReply* out) {
  using Proto = proto::AppendReply;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kAcceptedFieldNumber): out->accepted = ReadBool(&in); break;
      case VarintTag(Proto::kMatchFieldNumber): out->match = LogIndex(in.get_uint64()); break;
      case VarintTag(Proto::kHintTermFieldNumber): out->hint_term = Term(in.get_uint64()); break;
      case VarintTag(Proto::kLastIndexFieldNumber):
        out->last_index = LogIndex(in.get_uint64());
        break;
      case VarintTag(Proto::kSuspectFieldNumber): out->suspect = ReadBool(&in); break;
      case VarintTag(Proto::kRefusedIndexFieldNumber):
        out->refused_index = LogIndex(in.get_uint64());
        break;
      case VarintTag(Proto::kCommitFieldNumber): out->commit = LogIndex(in.get_uint64()); break;
      case VarintTag(Proto::kDivergedFieldNumber): out->diverged = ReadBool(&in); break;
      case VarintTag(Proto::kDamagedFieldNumber): out->damaged = ReadBool(&in); break;
      case VarintTag(Proto::kWantsSnapshotFieldNumber): out->wants_snapshot = ReadBool(&in); break;
      case VarintTag(Proto::kApplyBacklogFieldNumber): out->apply_backlog = ReadBool(&in); break;
      default: in.skip();
    }
  }
}

// A ReadProbe, or its reply.
template <typename Body>
concept Round = requires(Body body) { body.round; };

void WriteFields(const Round auto& body, auto& out) {
  using Proto = proto::ReadProbe;
  out.Varint(Proto::kRoundFieldNumber, body.round);
}

void ReadFields(FieldReader in, Round auto* out) {
  using Proto = proto::ReadProbe;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kRoundFieldNumber): out->round = in.get_uint64(); break;
      default: in.skip();
    }
  }
}

void WriteFields(const raft::TimeoutNow& /*body*/, auto& /*out*/) {}
void ReadFields(FieldReader /*in*/, raft::TimeoutNow* /*out*/) {}

void WriteFields(const ShardMessage& body, auto& out) {
  using Proto = proto::RaftMessage;
  out.Varint(Proto::kShardFieldNumber, body.shard.value());
  out.Varint(Proto::kFromFieldNumber, body.message.from.value());
  out.Varint(Proto::kToFieldNumber, body.message.to.value());
  out.Varint(Proto::kTermFieldNumber, body.message.term.value());
  out.Message(kBodyFields[body.message.body.index()], [&](auto& inner) {
    std::visit([&inner](const auto& kind) { WriteFields(kind, inner); }, body.message.body);
  });
  out.Varint(Proto::kEpochFieldNumber, body.message.epoch);
}

/// False: it has no body.
[[gnu::flatten]] bool ReadFields(FieldReader in, ShardMessage* out) {
  using Proto = proto::RaftMessage;
  bool has_body = false;
  const auto read_body = [&]<typename Body>(Body /*empty*/) {
    ReadFields(in.get_message(), &out->message.body.emplace<Body>());
    has_body = true;
  };
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kShardFieldNumber): out->shard = ShardId(in.get_uint32()); break;
      case VarintTag(Proto::kFromFieldNumber):
        out->message.from = ReplicaId(in.get_uint32());
        break;
      case VarintTag(Proto::kToFieldNumber): out->message.to = ReplicaId(in.get_uint32()); break;
      case VarintTag(Proto::kTermFieldNumber): out->message.term = Term(in.get_uint64()); break;
      case VarintTag(Proto::kEpochFieldNumber): out->message.epoch = in.get_uint64(); break;
      case BytesTag(Proto::kVoteRequest): read_body(raft::VoteRequest()); break;
      case BytesTag(Proto::kVoteReply): read_body(raft::VoteReply()); break;
      case BytesTag(Proto::kAppendRequest): read_body(raft::AppendRequest()); break;
      case BytesTag(Proto::kAppendReply): read_body(raft::AppendReply()); break;
      case BytesTag(Proto::kReadProbe): read_body(raft::ReadProbe()); break;
      case BytesTag(Proto::kReadProbeReply): read_body(raft::ReadProbeReply()); break;
      case BytesTag(Proto::kTimeoutNow): read_body(raft::TimeoutNow()); break;
      default: in.skip();
    }
  }
  return has_body;
}

void WriteBatch(std::span<const ShardMessage> messages, auto& out) {
  out.Message(proto::PeerMessage::kRaft, [messages](auto& batch) {
    for (const ShardMessage& one : messages) {
      batch.Message(proto::RaftBatch::kMessagesFieldNumber,
                    [&](auto& inner) { WriteFields(one, inner); });
    }
  });
}

Status CheckAppend(const raft::AppendRequest& append, Term message_term) {
  LogIndex index = append.previous_index;
  Term term = append.previous_term;
  if ((index == LogIndex()) != (term == Term())) {
    return Bad("whose previous entry has an index or a term of 0, but not both");
  }
  if (term > message_term) return Bad("whose previous term is above its own");
  for (const raft::Entry& entry : append.entries) {
    // At the largest index, + 1 would be 0 again, which is before the first entry.
    if (entry.index.value() != index.value() + 1 || entry.index == LogIndex()) {
      return Bad("whose entries leave a gap");
    }
    if (entry.term < term || entry.term == Term()) return Bad("whose entries' terms fall");
    if (entry.term > message_term) return Bad("with an entry of a term above its own");
    if (entry.kind > raft::EntryKind::kMembers) {
      return features::UnknownFormat("a log entry of kind " +
                                     std::to_string(static_cast<int>(entry.kind)) + ",");
    }
    if (entry.kind == raft::EntryKind::kMembers) {
      const Result<raft::Members> read = raft::DecodeMembers(entry.data.view());
      if (read.status().code() == Code::kUnsupported) return read.status();
      if (!read.ok() || read->voters.empty()) {
        return Bad("with members that are not read, or no voter");
      }
    }
    index = entry.index;
    term = entry.term;
  }
  return Status::Ok();
}

Status CheckMessage(const raft::Message& message) {
  if (message.from == ReplicaId() || message.to == ReplicaId()) {
    return Bad("without a sender or a receiver");
  }
  // Of any term: a voter that has seen none yet refuses in term 0.
  if (const auto* vote = std::get_if<raft::VoteReply>(&message.body)) {
    if (vote->lockout_left >= Duration(0) && vote->lockout_left <= kLockoutMax) return Status::Ok();
    return Bad("with a bound that no promise can have");
  }
  if (message.term == Term()) return Bad("of term 0");
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  return append == nullptr ? Status::Ok() : CheckAppend(*append, message.term);
}

}  // namespace

[[gnu::flatten]] ByteRope EncodeBatch(std::span<const ShardMessage> messages) {
  return EncodeAsRope([messages](auto& out) { WriteBatch(messages, out); });
}

bool IsBatch(std::string_view peer_message) {
  return peer_message.starts_with(static_cast<char>(BytesTag(proto::PeerMessage::kRaft)));
}

[[gnu::flatten]] Result<std::vector<std::string_view>> SplitBatch(std::string_view peer_message) {
  constexpr auto kBytes = protozero::pbf_wire_type::length_delimited;
  constexpr std::size_t kUsualCount = 32;
  std::vector<std::string_view> messages;
  messages.reserve(kUsualCount);
  try {
    FieldReader whole(peer_message.data(), peer_message.size());
    while (whole.next(proto::PeerMessage::kRaft, kBytes)) {
      FieldReader batch = whole.get_message();
      while (batch.next(proto::RaftBatch::kMessagesFieldNumber, kBytes)) {
        messages.push_back(ReadBytes(&batch));
      }
    }
  } catch (const protozero::exception&) {
    return Unreadable();
  }
  return messages;
}

Result<ShardMessage> DecodeMessage(std::string_view bytes) {
  ShardMessage decoded;
  try {
    if (!ReadFields({bytes.data(), bytes.size()}, &decoded)) {
      return Bad("without a body that is known here");
    }
  } catch (const protozero::exception&) {
    return Unreadable();
  }
  if (Status status = CheckMessage(decoded.message); !status.ok()) return status;
  return decoded;
}

}  // namespace ringfort::wire
