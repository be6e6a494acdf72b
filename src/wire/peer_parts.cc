#include "wire/peer_parts.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <cstdint>
#include <span>

namespace ringfort::wire {
namespace {

using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedInputStream;

/// A tag and an empty length.
constexpr std::size_t kPeerPartBytesMin = 2;

/// A field that is a message or a list of texts, and those in it that are. Where a message is not
/// named here, it has none that repeats: whoever adds one to peer.proto adds it here, or it is not
/// counted.
struct Part {
  std::uint32_t field;
  std::span<const Part> parts = {};
};

// Members: voters, outgoing, learners.
constexpr Part kMembers[] = {{1}, {2}, {3}};
// AppendRequest: entries.
constexpr Part kAppend[] = {{4}};
constexpr Part kRaftMessage[] = {{12, kAppend}};
constexpr Part kRaftBatch[] = {{1, kRaftMessage}};
// Heartbeat: leads. HeartbeatAck: named.
constexpr Part kHeartbeat[] = {{5}};
constexpr Part kHeartbeatAck[] = {{4}};
// RecordShard: members. BootstrapRecord: nodes, shards, meta, operators.
constexpr Part kRecordShard[] = {{1}};
constexpr Part kRecord[] = {{3}, {4, kRecordShard}, {8, kRecordShard}, {10}};
// SnapshotBegin: members, files.
constexpr Part kBegin[] = {{3, kMembers}, {4}};
constexpr Part kSnapshot[] = {{10, kBegin}};
// LedReport: members, followers. NodeReport: led.
constexpr Part kLedReport[] = {{3, kMembers}, {4}};
constexpr Part kReport[] = {{12, kLedReport}};
// ShardOrder: change, with its learners.
constexpr Part kChange[] = {{2}};
constexpr Part kOrder[] = {{4, kChange}};
// MapQuestion: moved.
constexpr Part kMapQuestion[] = {{3}};
// Grantee: grants. Access: grantees.
constexpr Part kGrantee[] = {{2}};
constexpr Part kAccess[] = {{1, kGrantee}};
// MapAnswer: a ClusterMap, as bytes, with its nodes, shards and access.
constexpr Part kMap[] = {{4}, {5}, {10, kAccess}};
constexpr Part kMapAnswer[] = {{1, kMap}};
// EpochMessage: an answer with a copy with its members.
constexpr Part kCopy[] = {{8, kMembers}};
constexpr Part kCopyAnswer[] = {{2, kCopy}};
constexpr Part kEpoch[] = {{11, kCopyAnswer}};

constexpr Part kPeerMessage[] = {
    {1, kRaftBatch}, {2, kHeartbeat}, {3, kHeartbeatAck}, {6, kRecord},     {7, kSnapshot},
    {13, kReport},   {14, kOrder},    {15, kMapQuestion}, {16, kMapAnswer}, {20, kEpoch},
};

/// False: there are more than `left`, or they cannot be counted. (Protozero reads lengths that
/// protobuf refuses.)
bool Count(CodedInputStream* in, std::span<const Part> parts, std::size_t* left) {
  while (const std::uint32_t tag = in->ReadTag()) {
    const auto part = std::ranges::find(
        parts, static_cast<std::uint32_t>(WireFormatLite::GetTagFieldNumber(tag)), &Part::field);
    const bool has_length =
        WireFormatLite::GetTagWireType(tag) == WireFormatLite::WIRETYPE_LENGTH_DELIMITED;
    if (part == parts.end() || !has_length) {
      if (!WireFormatLite::SkipField(in, tag)) return false;
      continue;
    }
    if ((*left)-- == 0) return false;
    int bytes = 0;
    if (!in->ReadVarintSizeAsInt(&bytes)) return false;
    if (part->parts.empty()) {
      if (!in->Skip(bytes)) return false;
      continue;
    }
    const auto outer = in->PushLimit(bytes);
    if (!Count(in, part->parts, left)) return false;
    in->PopLimit(outer);
  }
  return in->ConsumedEntireMessage();  // A tag of zero is no end.
}

}  // namespace

bool IsPeerMessageSmall(std::string_view message) {
  if (message.size() <= kPeerPartsMax * kPeerPartBytesMin) return true;
  CodedInputStream in(reinterpret_cast<const std::uint8_t*>(message.data()),
                      static_cast<int>(message.size()));
  std::size_t left = kPeerPartsMax;
  return Count(&in, kPeerMessage, &left);
}

}  // namespace ringfort::wire
