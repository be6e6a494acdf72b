#include "wire/envelope.h"

#include <cstdint>
#include <limits>

#include "base/check.h"
#include "features/features.h"
#include "ringfort/limits.h"

namespace ringfort::wire {
namespace {

using std::uint16_t;
using std::uint32_t;
using std::uint64_t;
using std::uint8_t;

constexpr uint8_t kLevelTag = proto::Command::kLevelFieldNumber << 3;
/// The largest varint of one byte.
constexpr FeatureLevel kLevelMax{127};
static_assert(features::kNewest <= kLevelMax);
static_assert(limits::kShardKeyMax < UINT16_MAX && limits::kSortKeyMax < UINT16_MAX);

constexpr std::size_t kHeaderBytes = 45;
/// Of an operation, before its shard key.
constexpr std::size_t kOperationHeaderBytes = 10;

constexpr unsigned kReturnPrevious = 1;

// The flags of an operation.
constexpr unsigned kHasCondition = 1;
constexpr unsigned kHasIncrement = 2;
constexpr unsigned kHasFloor = 4;
constexpr unsigned kHasCeiling = 8;
constexpr unsigned kHasExpiry = 16;
constexpr unsigned kHasEnd = 32;
constexpr unsigned kKeepsExpiry = 64;

/// Writes to memory that has room; without memory it only counts.
class EnvelopeWriter {
 public:
  explicit EnvelopeWriter(char* begin = nullptr) : begin_(begin) {}

  template <typename T>
  void Number(auto value) {
    RF_CHECK(static_cast<uint64_t>(value) <= std::numeric_limits<T>::max());
    if (begin_ != nullptr) StoreLittle(begin_ + size_, static_cast<T>(value));
    size_ += sizeof(T);
  }
  void Bytes(std::string_view bytes) {
    if (begin_ != nullptr) CopyInPieces(bytes, begin_ + size_);
    size_ += bytes.size();
  }
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  char* const begin_;
  std::size_t size_ = 0;
};

/// What lies beyond the end reads as 0 or as empty, and makes it fail for good.
class EnvelopeReader {
 public:
  explicit EnvelopeReader(std::string_view bytes) : rest_(bytes) {}

  template <typename T>
  T Number() {
    const std::string_view bytes = Bytes(sizeof(T));
    return bytes.empty() ? 0 : LoadLittle<T>(bytes.data());
  }
  std::int64_t Signed() { return static_cast<std::int64_t>(Number<uint64_t>()); }
  std::string_view Bytes(std::size_t size) {
    ok_ = ok_ && size <= rest_.size();
    if (!ok_) return {};
    const std::string_view bytes(rest_.data(), size);
    rest_.remove_prefix(size);
    return bytes;
  }
  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

unsigned FlagsOf(const Operation& one) {
  unsigned flags = one.end ? kHasEnd : 0;
  if (!one.condition.empty()) flags |= kHasCondition;
  if (one.expiry) flags |= kHasExpiry | (one.expiry->keep ? kKeepsExpiry : 0);
  if (const auto& counter = one.increment) {
    flags |=
        kHasIncrement | (counter->floor ? kHasFloor : 0) | (counter->ceiling ? kHasCeiling : 0);
  }
  return flags;
}

void WriteOperation(const Operation& one, EnvelopeWriter* out) {
  out->Number<uint8_t>(one.kind);
  out->Number<uint8_t>(FlagsOf(one));
  out->Number<uint16_t>(one.shard_key.size());
  out->Number<uint16_t>(one.sort_key.size());
  out->Number<uint32_t>(one.value.size());
  out->Bytes(one.shard_key);
  out->Bytes(one.sort_key);
  out->Bytes(one.value);
  if (!one.condition.empty()) {
    out->Number<uint8_t>(one.condition.kind);
    out->Number<uint64_t>(one.condition.version);
  }
  if (const auto& counter = one.increment) {
    out->Number<uint64_t>(counter->by);
    out->Number<uint64_t>(counter->initial);
    if (counter->floor) out->Number<uint64_t>(*counter->floor);
    if (counter->ceiling) out->Number<uint64_t>(*counter->ceiling);
  }
  if (one.expiry) out->Number<uint64_t>(one.expiry->ttl_ms);
  if (one.end) {
    out->Number<uint32_t>(one.end->size());
    out->Bytes(*one.end);
  }
}

bool ReadOperation(EnvelopeReader* in, Operation* one) {
  one->kind = static_cast<proto::Operation::Kind>(in->Number<uint8_t>());
  const unsigned flags = in->Number<uint8_t>();
  const auto has = [flags](unsigned flag) { return (flags & flag) != 0; };
  const std::size_t shard_key_bytes = in->Number<uint16_t>();
  const std::size_t sort_key_bytes = in->Number<uint16_t>();
  const std::size_t value_bytes = in->Number<uint32_t>();
  one->shard_key = in->Bytes(shard_key_bytes);
  one->sort_key = in->Bytes(sort_key_bytes);
  one->value = in->Bytes(value_bytes);
  if (flags == 0) return in->ok();
  if (has(kHasCondition)) {
    one->condition.kind = static_cast<proto::Condition::Kind>(in->Number<uint8_t>());
    one->condition.version = in->Number<uint64_t>();
  }
  if (has(kHasIncrement)) {
    Increment& counter = one->increment.emplace();
    counter.by = in->Signed();
    counter.initial = in->Signed();
    if (has(kHasFloor)) counter.floor = in->Signed();
    if (has(kHasCeiling)) counter.ceiling = in->Signed();
  }
  if (has(kHasExpiry)) one->expiry = {in->Number<uint64_t>(), has(kKeepsExpiry)};
  if (has(kHasEnd)) one->end = in->Bytes(in->Number<uint32_t>());
  return in->ok() && flags == FlagsOf(*one);
}

void WriteHeader(const Command& command, EnvelopeWriter* out) {
  const Write& write = command.write;
  const bool opens = command.body == proto::Command::kOpenSession;
  out->Number<uint8_t>(kLevelTag);
  out->Number<uint8_t>(command.level.value());
  out->Number<uint8_t>(0);
  out->Number<uint8_t>(command.body);
  out->Number<uint8_t>(write.return_previous ? kReturnPrevious : 0);
  out->Number<uint64_t>((opens ? command.drawn_session : write.session).value());
  out->Number<uint64_t>(opens ? command.session_owner : write.sequence.value());
  out->Number<uint64_t>(write.first_unanswered.value());
  out->Number<uint64_t>(command.session_time_us);
  out->Number<uint64_t>(command.shard_time.value());
}

void WriteEnvelope(const Command& command, EnvelopeWriter* out) {
  WriteHeader(command, out);
  for (const Operation& one : command.write.operations) WriteOperation(one, out);
}

}  // namespace

bool IsEnvelope(std::string_view bytes) {
  if (bytes.size() < 3 || bytes[0] != kLevelTag || bytes[2] != 0) return false;
  const FeatureLevel level(static_cast<uint8_t>(bytes[1]));
  return level >= features::kEnvelopes && level <= kLevelMax;
}

[[gnu::flatten]] SharedBytes EncodeEnvelope(const Command& command) {
  EnvelopeWriter counter;
  WriteEnvelope(command, &counter);
  return SharedBytes::Filled(counter.size(), [&command](char* begin) {
    EnvelopeWriter writer(begin);
    WriteEnvelope(command, &writer);
  });
}

[[gnu::flatten]] bool DecodeEnvelope(std::string_view bytes, Command* command) {
  using Proto = proto::Command;
  command->level = FeatureLevel(static_cast<uint8_t>(bytes[1]));
  if (command->level > features::kNewest) return true;
  EnvelopeReader in(bytes.substr(3));
  const int kind = in.Number<uint8_t>();
  const unsigned flags = in.Number<uint8_t>();
  if (kind < Proto::kOpenSession || kind > Proto::kMoveTime || flags > kReturnPrevious)
    return false;
  command->body = static_cast<Proto::BodyCase>(kind);
  Write& write = command->write;
  write.return_previous = flags == kReturnPrevious;
  if (kind == Proto::kOpenSession) {
    command->drawn_session = SessionId(in.Number<uint64_t>());
    command->session_owner = in.Number<uint64_t>();
  } else {
    write.session = SessionId(in.Number<uint64_t>());
    write.sequence = Sequence(in.Number<uint64_t>());
  }
  write.first_unanswered = Sequence(in.Number<uint64_t>());
  command->session_time_us = in.Number<uint64_t>();
  command->shard_time = ShardTime(in.Number<uint64_t>());
  while (!in.at_end()) {
    if (kind != Proto::kWrite || !ReadOperation(&in, &write.operations.emplace_back()))
      return false;
  }
  return in.ok();
}

[[gnu::flatten]] PutDraft::PutDraft(std::string_view shard_key, std::string_view sort_key,
                                    std::string_view value)
    : size_(kHeaderBytes + kOperationHeaderBytes + shard_key.size() + sort_key.size() +
            value.size()),
      bytes_(std::make_shared_for_overwrite<char[]>(size_)) {
  bytes_[0] = 0;  // Until it is sealed.
  Operation put;
  put.shard_key = shard_key;
  put.sort_key = sort_key;
  put.value = value;
  EnvelopeWriter writer(bytes_.get() + kHeaderBytes);
  WriteOperation(put, &writer);
}

const char* PutDraft::keys_and_value() const {
  return bytes_.get() + kHeaderBytes + kOperationHeaderBytes;
}

[[gnu::flatten]] SharedBytes PutDraft::Seal(const Command& command) const {
  RF_CHECK(bytes_[0] == 0) << "an entry would be changed";
  EnvelopeWriter writer(bytes_.get());
  WriteHeader(command, &writer);
  return {bytes_, {bytes_.get(), size_}};
}

}  // namespace ringfort::wire
