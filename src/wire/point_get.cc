#include "wire/point_get.h"

#include <protozero/exception.hpp>

#include "ringfort/limits.h"
#include "wire/fields.h"
#include "wire/frame.h"

namespace ringfort::wire {
namespace {

/// With room for all fields around the keys.
constexpr std::size_t kPointGetBytesMax = limits::kShardKeyMax + limits::kSortKeyMax + 64;

/// False: it has another field.
bool ReadOnlyKey(FieldReader get, PointGet* out) {
  if (!get.next() || get.tag_and_type() != BytesTag(proto::Get::kKeysFieldNumber)) return false;
  for (FieldReader key = get.get_message(); key.next();) {
    switch (key.tag_and_type()) {
      case BytesTag(proto::Key::kShardKeyFieldNumber): out->shard_key = ReadBytes(&key); break;
      case BytesTag(proto::Key::kSortKeyFieldNumber): out->sort_key = ReadBytes(&key); break;
      default: return false;
    }
  }
  return !get.next();
}

/// False: it has another field.
bool ReadPointGet(FieldReader in, PointGet* out) {
  using Proto = proto::Request;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case VarintTag(Proto::kMapVersionFieldNumber): out->map_version = in.get_uint64(); break;
      case VarintTag(Proto::kShardFieldNumber): out->shard = ShardId(in.get_uint32()); break;
      case VarintTag(Proto::kTimeoutMsFieldNumber): out->timeout_ms = in.get_uint32(); break;
      case BytesTag(Proto::kGetFieldNumber):
        if (!ReadOnlyKey(in.get_message(), out)) return false;
        break;
      default: return false;
    }
  }
  return !out->shard_key.empty();
}

std::size_t ShortestBytes(const PointGet& get) {
  using Proto = proto::Request;
  FieldWriter<CountingSink> out;
  out.Varint(Proto::kMapVersionFieldNumber, get.map_version);
  out.Varint(Proto::kShardFieldNumber, get.shard.value());
  out.Varint(Proto::kTimeoutMsFieldNumber, get.timeout_ms);
  out.Message(Proto::kGetFieldNumber, [&get](auto& body) {
    body.Message(proto::Get::kKeysFieldNumber, [&get](auto& key) {
      key.Bytes(proto::Key::kShardKeyFieldNumber, get.shard_key);
      key.Bytes(proto::Key::kSortKeyFieldNumber, get.sort_key);
    });
  });
  return out.sink.bytes();
}

void WriteGot(const GotEntry& got, auto& out) {
  out.Message(proto::Response::kGotFieldNumber, [&got](auto& body) {
    body.Message(proto::Got::kEntriesFieldNumber, [&got](auto& entry) {
      entry.Varint(proto::Entry::kFoundFieldNumber, got.version == LogIndex() ? 0 : 1);
      entry.Bytes(proto::Entry::kValueFieldNumber, got.value);
      entry.Varint(proto::Entry::kVersionFieldNumber, got.version.value());
      entry.Varint(proto::Entry::kTtlMsFieldNumber, got.ttl_ms);
    });
  });
}

}  // namespace

std::optional<PointGet> DecodePointGet(std::string_view request) {
  if (request.size() > kPointGetBytesMax) return std::nullopt;
  PointGet get;
  try {
    if (!ReadPointGet({request.data(), request.size()}, &get)) return std::nullopt;
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  // A field that stands twice, or a number with too many bytes, might mean another thing to
  // protobuf.
  if (ShortestBytes(get) != request.size()) return std::nullopt;
  return get;
}

proto::Request RequestOf(const PointGet& get) {
  proto::Request request;
  request.set_map_version(get.map_version);
  request.set_shard(get.shard.value());
  request.set_timeout_ms(get.timeout_ms);
  proto::Key* key = request.mutable_get()->add_keys();
  key->set_shard_key(get.shard_key.data(), get.shard_key.size());
  if (!get.sort_key.empty()) key->set_sort_key(get.sort_key.data(), get.sort_key.size());
  return request;
}

void FillEntry(const GotEntry& got, proto::Entry* entry) {
  entry->set_found(got.version != LogIndex());
  entry->set_version(got.version.value());
  entry->set_ttl_ms(got.ttl_ms);
  if (!got.value.empty()) entry->set_value(got.value.data(), got.value.size());
}

proto::Response ResponseOf(const GotEntry& got) {
  proto::Response response;
  FillEntry(got, response.mutable_got()->add_entries());
  return response;
}

[[gnu::flatten]] std::size_t ResponseBytes(const GotEntry& got) {
  FieldWriter<CountingSink> counter;
  WriteGot(got, counter);
  return counter.sink.bytes();
}

[[gnu::flatten]] void AppendResponseFrame(std::string* out, std::uint64_t request_id,
                                          const GotEntry& got) {
  FieldWriter<CountingSink> counter;
  WriteGot(got, counter);
  AppendFilledFrame(out, FrameType::kResponse, request_id, counter.sink.bytes(), [&](char* begin) {
    FieldWriter<MemorySink> writer{MemorySink(counter.sink, begin)};
    WriteGot(got, writer);
  });
}

void PointGets::Add(std::uint64_t id, const PointGet& get) {
  constexpr std::size_t kUsualGets = 16;
  if (gets_.empty()) {
    gets_.reserve(kUsualGets);
    keys_.reserve(kUsualGets * 32);
  }
  const std::size_t begin = keys_.size();
  keys_.append(get.shard_key).append(get.sort_key);
  gets_.push_back({id, get.map_version, get.shard, get.timeout_ms, begin,
                   begin + get.shard_key.size(), keys_.size()});
}

PointGet PointGets::operator[](std::size_t i) const {
  const Kept& kept = gets_[i];
  const char* const keys = keys_.data();
  return {kept.map_version,
          kept.shard,
          kept.timeout_ms,
          {keys + kept.shard_key_at, keys + kept.sort_key_at},
          {keys + kept.sort_key_at, keys + kept.end}};
}

}  // namespace ringfort::wire
