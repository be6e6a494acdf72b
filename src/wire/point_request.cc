#include "wire/point_request.h"

#include <algorithm>

#include <protozero/exception.hpp>

#include "base/pieces.h"
#include "ringfort/limits.h"
#include "wire/fields.h"
#include "wire/frame.h"

namespace ringfort::wire {
namespace {

/// The answer to a put.
struct PointWritten {
  LogIndex version;
};

bool IsNext(FieldReader* in, std::uint32_t tag) {
  return in->next() && in->tag_and_type() == tag;
}

// Each of these returns false at a field that does not belong there. DecodePoint finds those that
// they leave unread.

/// The fields of a request are few. No time goes to one that repeats them without end.
constexpr int kFieldsMax = 4;

bool ReadPointKey(FieldReader in, PointRequest* out) {
  for (int i = 0; i < kFieldsMax && in.next(); ++i) {
    switch (in.tag_and_type()) {
      case BytesTag(proto::Key::kShardKeyFieldNumber): out->shard_key = ReadBytes(&in); break;
      case BytesTag(proto::Key::kSortKeyFieldNumber): out->sort_key = ReadBytes(&in); break;
      default: return false;
    }
  }
  return out->shard_key.size() <= limits::kShardKeyMax &&
         out->sort_key.size() <= limits::kSortKeyMax;
}

bool ReadPointGet(FieldReader in, PointRequest* out) {
  using Proto = proto::Get;
  if (!IsNext(&in, BytesTag(Proto::kKeysFieldNumber)) || !ReadPointKey(in.get_message(), out)) {
    return false;
  }
  if (!in.next()) return true;
  if (in.tag_and_type() != VarintTag(Proto::kConsistencyFieldNumber)) return false;
  switch (in.get_uint64()) {
    case Proto::ANY_REPLICA: out->consistency = Proto::ANY_REPLICA; return !in.next();
    case Proto::BOUNDED: out->consistency = Proto::BOUNDED; break;
    default: return false;
  }
  if (!IsNext(&in, VarintTag(Proto::kMaxAgeMsFieldNumber))) return false;
  const std::uint64_t age_ms = in.get_uint64();
  out->max_age_ms = static_cast<std::uint32_t>(age_ms);
  return age_ms > 0 && age_ms == out->max_age_ms && !in.next();
}

bool ReadPointOperation(FieldReader in, PointRequest* out) {
  for (int i = 0; i < kFieldsMax && in.next(); ++i) {
    switch (in.tag_and_type()) {
      case BytesTag(proto::Operation::kValueFieldNumber): out->put->value = ReadBytes(&in); break;
      case BytesTag(proto::Operation::kKeyFieldNumber):
        if (!ReadPointKey(in.get_message(), out)) return false;
        break;
      default: return false;
    }
  }
  return true;
}

bool ReadPointPut(FieldReader in, PointRequest* out) {
  using Proto = proto::Write;
  PointPut& put = out->put.emplace();
  for (int i = 0; i < kFieldsMax && in.next(); ++i) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kSessionFieldNumber): put.session = SessionId(in.get_uint64()); break;
      case VarintTag(Proto::kSequenceFieldNumber): put.sequence = Sequence(in.get_uint64()); break;
      case VarintTag(Proto::kFirstUnansweredFieldNumber):
        put.first_unanswered = Sequence(in.get_uint64());
        break;
      case BytesTag(Proto::kOperationsFieldNumber):
        // The last field: a write of many is not read to its end in vain.
        return ReadPointOperation(in.get_message(), out) && !in.next() &&
               put.value.size() <= limits::kValueMax;
      default: return false;
    }
  }
  return false;
}

bool ReadPoint(FieldReader in, PointRequest* out) {
  using Proto = proto::Request;
  for (int i = 0; i < kFieldsMax && in.next(); ++i) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kMapVersionFieldNumber): out->map_version = in.get_uint64(); break;
      case VarintTag(Proto::kShardFieldNumber): out->shard = ShardId(in.get_uint32()); break;
      case VarintTag(Proto::kTimeoutMsFieldNumber): out->timeout_ms = in.get_uint32(); break;
      // One body, and nothing behind it: of two, protobuf would forget the first.
      case BytesTag(Proto::kGetFieldNumber):
        return ReadPointGet(in.get_message(), out) && !in.next() && !out->shard_key.empty();
      case BytesTag(Proto::kWriteFieldNumber):
        return ReadPointPut(in.get_message(), out) && !in.next() && !out->shard_key.empty();
      default: return false;
    }
  }
  return false;
}

bool ReadGotEntry(FieldReader in, GotEntry* out) {
  using Proto = proto::Entry;
  bool found = false;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kFoundFieldNumber): found = ReadBool(&in); break;
      case BytesTag(Proto::kValueFieldNumber): out->value = ReadBytes(&in); break;
      case VarintTag(Proto::kVersionFieldNumber): out->version = LogIndex(in.get_uint64()); break;
      case VarintTag(Proto::kTtlMsFieldNumber): out->ttl_ms = in.get_uint64(); break;
      default: return false;
    }
  }
  return found == (out->version != LogIndex());
}

bool ReadPoint(FieldReader in, GotEntry* out) {
  if (!IsNext(&in, BytesTag(proto::Response::kGotFieldNumber))) return false;
  FieldReader got = in.get_message();
  return IsNext(&got, BytesTag(proto::Got::kEntriesFieldNumber)) &&
         ReadGotEntry(got.get_message(), out);
}

bool ReadPoint(FieldReader in, PointWritten* out) {
  if (!IsNext(&in, BytesTag(proto::Response::kWrittenFieldNumber))) return false;
  FieldReader written = in.get_message();
  if (!IsNext(&written, VarintTag(proto::Written::kVersionFieldNumber))) return false;
  out->version = LogIndex(written.get_uint64());
  return true;
}

std::string_view ValueOf(const PointRequest& point) {
  return point.put ? point.put->value : std::string_view();
}

SharedBytes ShareValue(const PointRequest& point) {
  const bool is_shared = point.put && point.put->shared_value != nullptr;
  return is_shared ? *point.put->shared_value : SharedBytes(ValueOf(point));
}

// `value` is the message's: as a view, or as SharedBytes.
void WritePoint(const PointRequest& point, const auto& value, auto& out) {
  using Proto = proto::Request;
  const auto write_key = [&point](auto& key) {
    key.Bytes(proto::Key::kShardKeyFieldNumber, point.shard_key);
    key.Bytes(proto::Key::kSortKeyFieldNumber, point.sort_key);
  };
  out.Varint(Proto::kMapVersionFieldNumber, point.map_version);
  out.Varint(Proto::kShardFieldNumber, point.shard.value());
  out.Varint(Proto::kTimeoutMsFieldNumber, point.timeout_ms);
  if (!point.put) {
    out.Message(Proto::kGetFieldNumber, [&](auto& get) {
      get.Message(proto::Get::kKeysFieldNumber, write_key);
      get.Varint(proto::Get::kConsistencyFieldNumber,
                 static_cast<std::uint64_t>(point.consistency));
      get.Varint(proto::Get::kMaxAgeMsFieldNumber, point.max_age_ms);
    });
    return;
  }
  out.Message(Proto::kWriteFieldNumber, [&, &put = *point.put](auto& write) {
    write.Varint(proto::Write::kSessionFieldNumber, put.session.value());
    write.Varint(proto::Write::kSequenceFieldNumber, put.sequence.value());
    write.Varint(proto::Write::kFirstUnansweredFieldNumber, put.first_unanswered.value());
    write.Message(proto::Write::kOperationsFieldNumber, [&](auto& operation) {
      operation.Message(proto::Operation::kKeyFieldNumber, write_key);
      operation.Bytes(proto::Operation::kValueFieldNumber, value);
    });
  });
}

void WritePoint(const GotEntry& got, const auto& value, auto& out) {
  out.Message(proto::Response::kGotFieldNumber, [&](auto& body) {
    body.Message(proto::Got::kEntriesFieldNumber, [&](auto& entry) {
      entry.Varint(proto::Entry::kFoundFieldNumber, got.version == LogIndex() ? 0 : 1);
      entry.Bytes(proto::Entry::kValueFieldNumber, value);
      entry.Varint(proto::Entry::kVersionFieldNumber, got.version.value());
      entry.Varint(proto::Entry::kTtlMsFieldNumber, got.ttl_ms);
    });
  });
}

void WritePoint(const PointRequest& point, auto& out) {
  WritePoint(point, ValueOf(point), out);
}

void WritePoint(const GotEntry& got, auto& out) {
  WritePoint(got, got.value, out);
}

void WritePoint(const PointWritten& put, auto& out) {
  out.Message(proto::Response::kWrittenFieldNumber, [&put](auto& written) {
    written.Varint(proto::Written::kVersionFieldNumber, put.version.value());
  });
}

std::size_t ShortestBytes(const auto& message) {
  FieldWriter<CountingSink> counter;
  WritePoint(message, counter);
  return counter.sink.bytes();
}

void AppendAsFrame(std::string* out, FrameType type, std::uint64_t request_id,
                   const auto& message) {
  FieldWriter<CountingSink> counter;
  WritePoint(message, counter);
  const std::size_t begin = out->size();
  // Or the string would grow behind a long value, and copy it.
  out->reserve(begin + kFrameHeaderBytes + counter.sink.bytes());
  FieldWriter<StringSink> writer{StringSink(counter.sink, out)};
  constexpr char kRoomForHeader[kFrameHeaderBytes] = {};
  writer.sink.Append(std::string_view(kRoomForHeader, kFrameHeaderBytes));
  WritePoint(message, writer);
  writer.sink.Flush();
  SealFrame(out, begin, type, request_id);
}

template <typename Message>
std::optional<Message> DecodePoint(std::string_view bytes) {
  Message message;
  try {
    if (!ReadPoint({bytes.data(), bytes.size()}, &message)) return std::nullopt;
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  // A field that was not read or stands twice, or a number with too many bytes, might mean another
  // thing to protobuf.
  if (ShortestBytes(message) != bytes.size()) return std::nullopt;
  return message;
}

/// Returns the key of its one operation, which is left empty.
proto::Key* FillPut(const PointPut& put, proto::Write* write) {
  write->set_session(put.session.value());
  write->set_sequence(put.sequence.value());
  write->set_first_unanswered(put.first_unanswered.value());
  proto::Operation* operation = write->add_operations();
  if (!put.value.empty()) AppendInPieces(put.value, operation->mutable_value());
  return operation->mutable_key();
}

/// Likewise.
proto::Key* FillGet(const PointRequest& point, proto::Get* get) {
  get->set_consistency(point.consistency);
  get->set_max_age_ms(point.max_age_ms);
  return get->add_keys();
}

/// Its views are moved to where the same bytes follow each other, from `next` on.
void SetViews(const char* next, PointRequest* point) {
  const auto move = [&next](std::string_view* view) {
    *view = {next, view->size()};
    next += view->size();
  };
  move(&point->shard_key);
  move(&point->sort_key);
  if (point->put) move(&point->put->value);
}

}  // namespace

[[gnu::flatten]] std::optional<PointRequest> DecodePointRequest(std::string_view request) {
  return DecodePoint<PointRequest>(request);
}

proto::Request RequestOf(const PointRequest& point) {
  proto::Request request;
  request.set_map_version(point.map_version);
  request.set_shard(point.shard.value());
  request.set_timeout_ms(point.timeout_ms);
  proto::Key* key = point.put ? FillPut(*point.put, request.mutable_write())
                              : FillGet(point, request.mutable_get());
  key->mutable_shard_key()->assign(point.shard_key);
  if (!point.sort_key.empty()) key->mutable_sort_key()->assign(point.sort_key);
  return request;
}

Write WriteOf(const PointRequest& point) {
  const PointPut& put = *point.put;
  Write write{put.session, put.sequence, put.first_unanswered, {}};
  Operation& operation = write.operations.emplace_back();
  operation.shard_key = point.shard_key;
  operation.sort_key = point.sort_key;
  operation.value = put.value;
  return write;
}

[[gnu::flatten]] std::size_t PayloadBytes(const PointRequest& point) {
  return ShortestBytes(point);
}

[[gnu::flatten]] void AppendPointFrame(std::string* out, std::uint64_t request_id,
                                       const PointRequest& point) {
  AppendAsFrame(out, FrameType::kRequest, request_id, point);
}

ByteRope EncodePayload(const PointRequest& point) {
  return EncodeAsRope(
      [&point, value = ShareValue(point)](auto& out) { WritePoint(point, value, out); });
}

void FillEntry(const GotEntry& got, proto::Entry* entry) {
  entry->set_found(got.version != LogIndex());
  entry->set_version(got.version.value());
  entry->set_ttl_ms(got.ttl_ms);
  if (!got.value.empty()) entry->mutable_value()->assign(got.value);
}

proto::Response ResponseOf(const GotEntry& got) {
  proto::Response response;
  FillEntry(got, response.mutable_got()->add_entries());
  return response;
}

[[gnu::flatten]] std::size_t PayloadBytes(const GotEntry& got) {
  return ShortestBytes(got);
}

[[gnu::flatten]] void AppendPointFrame(std::string* out, std::uint64_t request_id,
                                       const GotEntry& got) {
  AppendAsFrame(out, FrameType::kResponse, request_id, got);
}

ByteRope EncodePayload(const GotEntry& got) {
  return EncodeAsRope(
      [&got, value = SharedBytes(got.value)](auto& out) { WritePoint(got, value, out); });
}

[[gnu::flatten]] std::optional<GotEntry> DecodeGot(std::string_view response) {
  return DecodePoint<GotEntry>(response);
}

[[gnu::flatten]] std::optional<LogIndex> DecodeWritten(std::string_view response) {
  const std::optional<PointWritten> put = DecodePoint<PointWritten>(response);
  return put ? std::optional(put->version) : std::nullopt;
}

OwnedPointRequest::OwnedPointRequest(const PointRequest& point) : PointRequest(point) {
  if (put) put = PointPut{put->session, put->sequence, put->first_unanswered, put->value};
  if (point.has_large_value()) put->value = {};
  const std::string_view inline_views[] = {shard_key, sort_key, ValueOf(*this)};
  bytes_.reserve(shard_key.size() + sort_key.size() + ValueOf(*this).size());
  for (const std::string_view view : inline_views) {
    bytes_.insert(bytes_.end(), view.begin(), view.end());
  }
  SetViews(bytes_.data(), this);
  if (!point.has_large_value()) return;
  large_value_ = ShareValue(point);
  put->value = large_value_.view();
  put->shared_value = &large_value_;
}

void PointRequests::Add(std::uint64_t id, const PointRequest& point) {
  constexpr std::size_t kUsualCount = 16;
  if (kept_.empty()) kept_.reserve(kUsualCount);
  if (!point.put) {
    if (keys_.empty()) keys_.reserve(kUsualCount * 64);
    kept_.push_back({id, point, keys_.size()});
    keys_.append(point.shard_key).append(point.sort_key);
    return;
  }
  if (drafts_.empty()) drafts_.reserve(kUsualCount);
  kept_.push_back({id, point, drafts_.size()});
  kept_.back().point.put->shared_value = nullptr;  // It is the caller's.
  if (point.put->draft != nullptr) return drafts_.push_back(*point.put->draft);
  drafts_.emplace_back(point.shard_key, point.sort_key, point.put->value);
}

PointRequest PointRequests::operator[](std::size_t i) const {
  PointRequest point = kept_[i].point;
  if (point.put) point.put->draft = &drafts_[kept_[i].at];
  SetViews(point.put ? point.put->draft->keys_and_value() : keys_.data() + kept_[i].at, &point);
  return point;
}

PointRequests PointRequests::Part(std::span<const std::size_t> places) const {
  PointRequests part;
  part.kept_.reserve(places.size());
  for (const std::size_t i : places) part.Add(IdOf(i), (*this)[i]);
  return part;
}

}  // namespace ringfort::wire
