#include "sdk/c_arguments.h"

#include <algorithm>
#include <chrono>
#include <cstring>

namespace ringfort::sdk {

std::string_view ViewOf(ringfort_bytes bytes) {
  return {static_cast<const char*>(bytes.data), bytes.size};
}

std::string TextOf(ringfort_bytes bytes) {
  return std::string(ViewOf(bytes));
}

Key KeyOf(const ringfort_key& key) {
  return {TextOf(key.shard_key), TextOf(key.sort_key)};
}

std::vector<Key> KeysOf(const ringfort_key* keys, std::size_t count) {
  std::vector<Key> copied;
  copied.reserve(count);
  for (std::size_t i = 0; i < count; ++i) copied.push_back(KeyOf(keys[i]));
  return copied;
}

Result<ringfort_options> Read(const ringfort_options* given, std::uint32_t known_flags) {
  ringfort_options options = RINGFORT_OPTIONS;
  if (given == nullptr) return options;
  const std::size_t size = given->struct_size;
  if (size < offsetof(ringfort_options, limit)) {
    return Status(Code::kInvalidArgument,
                  "the options do not say how large they are (begin with RINGFORT_OPTIONS)");
  }
  std::memcpy(&options, given, std::min(size, sizeof options));
  // Of a newer header: only what is not set can be passed over.
  const auto* bytes = reinterpret_cast<const char*>(given);
  if (size > sizeof options &&
      std::any_of(bytes + sizeof options, bytes + size, [](char byte) { return byte != 0; })) {
    return Status(Code::kUnsupported,
                  "an option is newer than this library (install its newer release)");
  }
  if ((options.flags & ~known_flags) != 0 || options.reserved != 0) {
    return Status(Code::kInvalidArgument, "the call does not know the flags " +
                                              std::to_string(options.flags & ~known_flags) +
                                              " (see ringfort_options in ringfort/c.h)");
  }
  return options;
}

Timeout TimeoutOf(const ringfort_options& options) {
  return Timeout(options.timeout_ms);
}

Consistency ConsistencyOf(const ringfort_options& options) {
  return (options.flags & RINGFORT_ANY_REPLICA) != 0 ? Consistency::kAnyReplica
                                                     : Consistency::kLinearizable;
}

std::optional<Version> VersionOf(const ringfort_options& options) {
  if ((options.flags & RINGFORT_IF_VERSION) == 0) return std::nullopt;
  return options.version;
}

TimeToLive TtlOf(const ringfort_options& options) {
  if (options.ttl_ms == 0) return std::nullopt;
  // What is over the limit is refused as such.
  return std::chrono::milliseconds(std::min(options.ttl_ms, limits::kTtlMaxMs + 1));
}

Condition ConditionOf(const ringfort_options& options) {
  return {.if_absent = (options.flags & RINGFORT_IF_ABSENT) != 0,
          .if_present = (options.flags & RINGFORT_IF_PRESENT) != 0,
          .if_version = VersionOf(options)};
}

CounterOptions CounterOf(const ringfort_options& options) {
  CounterOptions counter{.initial = options.initial};
  if ((options.flags & RINGFORT_FLOOR) != 0) counter.floor = options.floor;
  if ((options.flags & RINGFORT_CEILING) != 0) counter.ceiling = options.ceiling;
  return counter;
}

MaxAge AgeOf(const ringfort_options& options) {
  if (options.max_age_ms == 0) return std::nullopt;
  constexpr std::uint64_t kRefusedMs = 2 * 86'400'000;
  return std::chrono::milliseconds(std::min(options.max_age_ms, kRefusedMs));
}

bool IsLoose(const ringfort_options& options) {
  return (options.flags & RINGFORT_AT_LEAST_ONCE) != 0;
}

CallOptions CallOf(const ringfort_options& options) {
  return {.timeout = TimeoutOf(options), .at_least_once = IsLoose(options)};
}

GetOptions GetOf(const ringfort_options& options) {
  return {.timeout = TimeoutOf(options),
          .consistency = ConsistencyOf(options),
          .max_age = AgeOf(options)};
}

ScanRange RangeOf(const ringfort_range* range) {
  ScanRange wanted;
  if (range == nullptr) return wanted;
  wanted.begin = TextOf(range->begin);
  if (range->end.data != nullptr) wanted.end = TextOf(range->end);
  wanted.prefix = TextOf(range->prefix);
  wanted.reverse = range->reverse != 0;
  return wanted;
}

ScanOptions ScanOf(const ringfort_options& options) {
  ScanOptions scan{.timeout = TimeoutOf(options),
                   .consistency = ConsistencyOf(options),
                   .keys_only = (options.flags & RINGFORT_KEYS_ONLY) != 0,
                   .max_age = AgeOf(options)};
  if (options.limit != 0) scan.limit = options.limit;
  return scan;
}

}  // namespace ringfort::sdk
