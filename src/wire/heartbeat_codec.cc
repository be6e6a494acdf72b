#include "wire/heartbeat_codec.h"

#include <protozero/exception.hpp>

#include "wire/fields.h"

namespace ringfort::wire {
namespace {

void WriteLiveness(const proto::Heartbeat& body, auto& out) {
  using Proto = proto::Heartbeat;
  out.Varint(Proto::kSequenceFieldNumber, body.sequence());
  out.Varint(Proto::kPromiseMsFieldNumber, body.promise_ms());
  out.Varint(Proto::kListVersionFieldNumber, body.list_version());
  out.Varint(Proto::kShuttingDownFieldNumber, body.shutting_down());
  out.Varint(Proto::kDiskRoomFieldNumber, body.disk_room());
  out.Fixed64(Proto::kWallUsFieldNumber, body.wall_us());
  out.Varint(Proto::kHoldMaxMsFieldNumber, body.hold_max_ms());
  out.Varint(Proto::kLogWaitMsFieldNumber, body.log_wait_ms());
}

bool ReadLiveness(FieldReader in, proto::Heartbeat* out) {
  using Proto = proto::Heartbeat;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kSequenceFieldNumber): out->set_sequence(in.get_uint64()); break;
      case VarintTag(Proto::kPromiseMsFieldNumber): out->set_promise_ms(in.get_uint32()); break;
      case VarintTag(Proto::kListVersionFieldNumber): out->set_list_version(in.get_uint64()); break;
      case VarintTag(Proto::kShuttingDownFieldNumber): out->set_shutting_down(ReadBool(&in)); break;
      case VarintTag(Proto::kDiskRoomFieldNumber): out->set_disk_room(in.get_uint32()); break;
      case Fixed64Tag(Proto::kWallUsFieldNumber): out->set_wall_us(in.get_fixed64()); break;
      case VarintTag(Proto::kHoldMaxMsFieldNumber): out->set_hold_max_ms(in.get_uint32()); break;
      case VarintTag(Proto::kLogWaitMsFieldNumber): out->set_log_wait_ms(in.get_uint32()); break;
      default: return false;
    }
  }
  return true;
}

void WriteLiveness(const proto::HeartbeatAck& body, auto& out) {
  using Proto = proto::HeartbeatAck;
  out.Varint(Proto::kSequenceFieldNumber, body.sequence());
  out.Varint(Proto::kListVersionFieldNumber, body.list_version());
  out.Varint(Proto::kBootFieldNumber, body.boot());
  out.Varint(Proto::kHeldUsFieldNumber, body.held_us());
}

bool ReadLiveness(FieldReader in, proto::HeartbeatAck* out) {
  using Proto = proto::HeartbeatAck;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kSequenceFieldNumber): out->set_sequence(in.get_uint64()); break;
      case VarintTag(Proto::kListVersionFieldNumber): out->set_list_version(in.get_uint64()); break;
      case VarintTag(Proto::kBootFieldNumber): out->set_boot(in.get_uint64()); break;
      case VarintTag(Proto::kHeldUsFieldNumber): out->set_held_us(in.get_uint32()); break;
      default: return false;
    }
  }
  return true;
}

[[gnu::flatten]] std::string EncodeLiveness(int field, const auto& body) {
  const auto write = [&](auto& out) {
    out.Message(field, [&body](auto& inner) { WriteLiveness(body, inner); });
  };
  return EncodeAsRope(write).Join();
}

}  // namespace

std::string EncodePeerMessage(const proto::Heartbeat& heartbeat) {
  const bool has_news = heartbeat.has_list() || !heartbeat.leads().empty();
  if (!has_news) return EncodeLiveness(proto::PeerMessage::kHeartbeat, heartbeat);
  proto::PeerMessage message;
  *message.mutable_heartbeat() = heartbeat;
  return message.SerializeAsString();
}

std::string EncodePeerMessage(const proto::HeartbeatAck& ack) {
  const bool has_news = ack.needs_list() || !ack.not_followed().empty();
  if (!has_news) return EncodeLiveness(proto::PeerMessage::kHeartbeatAck, ack);
  proto::PeerMessage message;
  *message.mutable_heartbeat_ack() = ack;
  return message.SerializeAsString();
}

[[gnu::flatten]] LivenessMessage DecodeLiveness(std::string_view peer_message) {
  LivenessMessage message;
  bool is_read = false;
  try {
    FieldReader in(peer_message.data(), peer_message.size());
    const std::uint32_t tag = in.next() ? in.tag_and_type() : 0;
    if (tag == BytesTag(proto::PeerMessage::kHeartbeat)) {
      is_read = ReadLiveness(in.get_message(), &message.emplace<proto::Heartbeat>()) && !in.next();
    } else if (tag == BytesTag(proto::PeerMessage::kHeartbeatAck)) {
      is_read =
          ReadLiveness(in.get_message(), &message.emplace<proto::HeartbeatAck>()) && !in.next();
    }
  } catch (const protozero::exception&) {
    is_read = false;
  }
  if (!is_read) message = std::monostate();
  return message;
}

}  // namespace ringfort::wire
