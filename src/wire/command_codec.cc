#include "wire/command_codec.h"

#include "features/features.h"
#include "wire/envelope.h"
#include "wire/fields.h"

namespace ringfort::wire {
namespace {

// For each message: how it is written, and how it is read.

void WriteFields(const Condition& body, auto& out) {
  using Proto = proto::Condition;
  out.Varint(Proto::kKindFieldNumber, static_cast<std::uint64_t>(body.kind));
  out.Varint(Proto::kVersionFieldNumber, body.version);
}

void ReadFields(FieldReader in, Condition* out) {
  using Proto = proto::Condition;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kKindFieldNumber):
        out->kind = static_cast<Proto::Kind>(in.get_enum());
        break;
      case VarintTag(Proto::kVersionFieldNumber): out->version = in.get_uint64(); break;
      default: in.skip();
    }
  }
}

void WriteFields(const Increment& body, auto& out) {
  using Proto = proto::Increment;
  out.Varint(Proto::kByFieldNumber, protozero::encode_zigzag64(body.by));
  out.Varint(Proto::kInitialFieldNumber, protozero::encode_zigzag64(body.initial));
  if (body.floor) {
    out.OptionalVarint(Proto::kFloorFieldNumber, protozero::encode_zigzag64(*body.floor));
  }
  if (body.ceiling) {
    out.OptionalVarint(Proto::kCeilingFieldNumber, protozero::encode_zigzag64(*body.ceiling));
  }
}

void ReadFields(FieldReader in, Increment* out) {
  using Proto = proto::Increment;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kByFieldNumber): out->by = in.get_sint64(); break;
      case VarintTag(Proto::kInitialFieldNumber): out->initial = in.get_sint64(); break;
      case VarintTag(Proto::kFloorFieldNumber): out->floor = in.get_sint64(); break;
      case VarintTag(Proto::kCeilingFieldNumber): out->ceiling = in.get_sint64(); break;
      default: in.skip();
    }
  }
}

void WriteFields(const Expiry& body, auto& out) {
  using Proto = proto::Expiry;
  out.Varint(Proto::kTtlMsFieldNumber, body.ttl_ms);
  out.Varint(Proto::kKeepFieldNumber, body.keep);
}

void ReadFields(FieldReader in, Expiry* out) {
  using Proto = proto::Expiry;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kTtlMsFieldNumber): out->ttl_ms = in.get_uint64(); break;
      case VarintTag(Proto::kKeepFieldNumber): out->keep = ReadBool(&in); break;
      default: in.skip();
    }
  }
}

void WriteKey(const Operation& body, auto& out) {
  using Proto = proto::Key;
  out.Bytes(Proto::kShardKeyFieldNumber, body.shard_key);
  out.Bytes(Proto::kSortKeyFieldNumber, body.sort_key);
}

void ReadKey(FieldReader in, Operation* out) {
  using Proto = proto::Key;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case BytesTag(Proto::kShardKeyFieldNumber): out->shard_key = ReadBytes(&in); break;
      case BytesTag(Proto::kSortKeyFieldNumber): out->sort_key = ReadBytes(&in); break;
      default: in.skip();
    }
  }
}

void WriteFields(const Operation& body, auto& out) {
  using Proto = proto::Operation;
  out.Varint(Proto::kKindFieldNumber, static_cast<std::uint64_t>(body.kind));
  out.Message(Proto::kKeyFieldNumber, [&](auto& inner) { WriteKey(body, inner); });
  out.Bytes(Proto::kValueFieldNumber, body.value);
  if (!body.condition.empty()) {
    out.Message(Proto::kConditionFieldNumber,
                [&](auto& inner) { WriteFields(body.condition, inner); });
  }
  if (body.increment) {
    out.Message(Proto::kIncrementFieldNumber,
                [&](auto& inner) { WriteFields(*body.increment, inner); });
  }
  if (body.expiry) {
    out.Message(Proto::kExpiryFieldNumber, [&](auto& inner) { WriteFields(*body.expiry, inner); });
  }
  if (body.end) out.OptionalBytes(Proto::kEndFieldNumber, *body.end);
}

void ReadFields(FieldReader in, Operation* out) {
  using Proto = proto::Operation;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kKindFieldNumber):
        out->kind = static_cast<Proto::Kind>(in.get_enum());
        break;
      case BytesTag(Proto::kValueFieldNumber): out->value = ReadBytes(&in); break;
      case BytesTag(Proto::kKeyFieldNumber): ReadKey(in.get_message(), out); break;
      case BytesTag(Proto::kConditionFieldNumber):
        ReadFields(in.get_message(), &out->condition);
        break;
      case BytesTag(Proto::kIncrementFieldNumber):
        ReadFields(in.get_message(), &out->increment.emplace());
        break;
      case BytesTag(Proto::kExpiryFieldNumber):
        ReadFields(in.get_message(), &out->expiry.emplace());
        break;
      case BytesTag(Proto::kEndFieldNumber): out->end = ReadBytes(&in); break;
      default: in.skip();
    }
  }
}

void WriteFields(const Write& body, auto& out) {
  using Proto = proto::Write;
  out.Varint(Proto::kSessionFieldNumber, body.session.value());
  out.Varint(Proto::kSequenceFieldNumber, body.sequence.value());
  out.Varint(Proto::kFirstUnansweredFieldNumber, body.first_unanswered.value());
  for (const Operation& one : body.operations) {
    out.Message(Proto::kOperationsFieldNumber, [&](auto& inner) { WriteFields(one, inner); });
  }
  out.Varint(Proto::kReturnPreviousFieldNumber, body.return_previous);
}

void ReadFields(FieldReader in, Write* out) {
  using Proto = proto::Write;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kSessionFieldNumber): out->session = SessionId(in.get_uint64()); break;
      case VarintTag(Proto::kSequenceFieldNumber): out->sequence = Sequence(in.get_uint64()); break;
      case VarintTag(Proto::kFirstUnansweredFieldNumber):
        out->first_unanswered = Sequence(in.get_uint64());
        break;
      case VarintTag(Proto::kReturnPreviousFieldNumber):
        out->return_previous = ReadBool(&in);
        break;
      case BytesTag(Proto::kOperationsFieldNumber):
        ReadFields(in.get_message(), &out->operations.emplace_back());
        break;
      default: in.skip();
    }
  }
}

void WriteKeepSession(const Write& body, auto& out) {
  using Proto = proto::KeepSession;
  out.Varint(Proto::kSessionFieldNumber, body.session.value());
  out.Varint(Proto::kFirstUnansweredFieldNumber, body.first_unanswered.value());
}

void ReadKeepSession(FieldReader in, Write* out) {
  using Proto = proto::KeepSession;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kSessionFieldNumber): out->session = SessionId(in.get_uint64()); break;
      case VarintTag(Proto::kFirstUnansweredFieldNumber):
        out->first_unanswered = Sequence(in.get_uint64());
        break;
      default: in.skip();
    }
  }
}

void WriteFields(const Command& body, auto& out) {
  using Proto = proto::Command;
  out.Varint(Proto::kSessionTimeUsFieldNumber, body.session_time_us);
  out.Varint(Proto::kLevelFieldNumber, body.level.value());
  out.Fixed64(Proto::kDrawnSessionFieldNumber, body.drawn_session.value());
  out.Fixed64(Proto::kShardTimeUsFieldNumber, body.shard_time.value());
  out.Fixed64(Proto::kSessionOwnerFieldNumber, body.session_owner);
  out.Message(body.body, [&](auto& inner) {
    if (body.body == Proto::kWrite) WriteFields(body.write, inner);
    if (body.body == Proto::kKeepSession) WriteKeepSession(body.write, inner);
  });
}

void ReadFields(FieldReader in, Command* out) {
  using Proto = proto::Command;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kSessionTimeUsFieldNumber):
        out->session_time_us = in.get_uint64();
        break;
      case VarintTag(Proto::kLevelFieldNumber): out->level = FeatureLevel(in.get_uint32()); break;
      case Fixed64Tag(Proto::kDrawnSessionFieldNumber):
        out->drawn_session = SessionId(in.get_fixed64());
        break;
      case Fixed64Tag(Proto::kShardTimeUsFieldNumber):
        out->shard_time = ShardTime(in.get_fixed64());
        break;
      case Fixed64Tag(Proto::kSessionOwnerFieldNumber):
        out->session_owner = in.get_fixed64();
        break;
      case BytesTag(Proto::kWriteFieldNumber):
        out->body = Proto::kWrite;
        ReadFields(in.get_message(), &out->write);
        break;
      case BytesTag(Proto::kKeepSessionFieldNumber):
        out->body = Proto::kKeepSession;
        ReadKeepSession(in.get_message(), &out->write);
        break;
      case BytesTag(Proto::kOpenSessionFieldNumber):
      case BytesTag(Proto::kVerifyFieldNumber):
      case BytesTag(Proto::kMoveTimeFieldNumber):
        out->body = static_cast<Proto::BodyCase>(in.tag());
        [[fallthrough]];
      default: in.skip();
    }
  }
}

Operation ViewOf(const proto::Operation& from) {
  Operation to;
  to.kind = from.kind();
  to.shard_key = from.key().shard_key();
  to.sort_key = from.key().sort_key();
  to.value = from.value();
  to.condition = {from.condition().kind(), from.condition().version()};
  if (from.has_expiry()) to.expiry = {from.expiry().ttl_ms(), from.expiry().keep()};
  if (from.has_end()) to.end = from.end();
  if (from.kind() != proto::Operation::INCREMENT) return to;
  const proto::Increment& counter = from.increment();
  to.increment = {counter.by(), counter.initial()};
  if (counter.has_floor()) to.increment->floor = counter.floor();
  if (counter.has_ceiling()) to.increment->ceiling = counter.ceiling();
  return to;
}

[[gnu::flatten]] SharedBytes EncodeProtobuf(const Command& command) {
  return SharedBytes(EncodeAsRope([&command](auto& out) { WriteFields(command, out); }).Join());
}

[[gnu::flatten]] bool DecodeProtobuf(std::string_view bytes, Command* command) {
  try {
    ReadFields({bytes.data(), bytes.size()}, command);
    return true;
  } catch (const protozero::exception&) {
    return false;
  }
}

}  // namespace

Write ViewOf(const proto::Write& write) {
  Write view{.session = SessionId(write.session()),
             .sequence = Sequence(write.sequence()),
             .first_unanswered = Sequence(write.first_unanswered()),
             .operations = {},
             .return_previous = write.return_previous()};
  view.operations.reserve(static_cast<std::size_t>(write.operations_size()));
  for (const proto::Operation& one : write.operations()) view.operations.push_back(ViewOf(one));
  return view;
}

SharedBytes EncodeCommand(const Command& command, const PutDraft* draft) {
  if (command.level < features::kEnvelopes) return EncodeProtobuf(command);
  return draft == nullptr ? EncodeEnvelope(command) : draft->Seal(command);
}

std::optional<Command> DecodeCommand(std::string_view bytes) {
  std::optional<Command> command(std::in_place);
  const auto decode = IsEnvelope(bytes) ? DecodeEnvelope : DecodeProtobuf;
  if (!decode(bytes, &*command)) command.reset();
  return command;
}

FeatureLevel LevelOfCommand(std::string_view bytes) {
  try {
    FieldReader in(bytes.data(), bytes.size());
    const bool has = in.next(proto::Command::kLevelFieldNumber, protozero::pbf_wire_type::varint);
    return FeatureLevel(has ? in.get_uint32() : 0);
  } catch (const protozero::exception&) {
    return {};
  }
}

}  // namespace ringfort::wire
