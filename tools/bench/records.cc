#include "tools/bench/records.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>

#include "base/bytes.h"
#include "base/random.h"

namespace ringfort::bench {
namespace {

constexpr std::uint64_t kKeysOfAGroup = 100;
/// The sort key of an inserted key is that of a loaded one, this, and its own number.
constexpr char kInserted = '+';
/// Of the other values, only the length and the key's number are checked.
constexpr std::uint64_t kKeysPerWholeCheck = 16;

/// Of grouped keys: the key itself, or the one behind which it is inserted.
std::uint64_t LoadedKeyAt(std::uint64_t key, const LoadOptions& options) {
  return key < options.keys ? key : Random(key).Below(options.keys);
}

/// 0 where it begins with none.
std::uint64_t NumberIn(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// Whatever its size.
bool HasBytesOf(std::uint64_t key, std::string_view value) {
  std::string expected(
      key % kKeysPerWholeCheck == 0 ? value.size() : std::min(sizeof(key), value.size()), '\0');
  FillValue(key, &expected);
  return value.starts_with(expected);
}

}  // namespace

Key KeyOf(std::uint64_t number, const LoadOptions& options) {
  const std::uint64_t place = options.grouped ? LoadedKeyAt(number, options) : number;
  Key key = options.prefix + (options.grouped ? "ycsb/" : "bench/") +
            std::to_string(options.grouped ? place / kKeysOfAGroup : place);
  if (key.shard_key.size() < options.key_bytes) key.shard_key.resize(options.key_bytes, '.');
  if (!options.grouped) return key;
  key.sort_key = std::to_string(place % kKeysOfAGroup);
  if (key.sort_key.size() == 1) key.sort_key.insert(0, "0");
  if (place != number) key.sort_key += kInserted + std::to_string(number);
  return key;
}

std::size_t ValueBytesOf(std::uint64_t key, const LoadOptions& options) {
  if (options.value_bytes_max <= options.value_bytes) return options.value_bytes;
  constexpr std::uint64_t kSteps = std::uint64_t{1} << 32;
  const std::uint64_t drawn = options.value_bytes * kSteps / (1 + Random(~key).Below(kSteps));
  return std::min<std::uint64_t>(drawn, options.value_bytes_max);
}

std::size_t MeanValueBytes(const LoadOptions& options) {
  if (options.value_bytes == 0 || options.value_bytes_max <= options.value_bytes) {
    return options.value_bytes;
  }
  const auto least = static_cast<double>(options.value_bytes);
  const auto most = static_cast<double>(options.value_bytes_max);
  return static_cast<std::size_t>(least * (1 + std::log(most / least)));
}

void FillValue(std::uint64_t key, std::string* value) {
  Random random(key);
  std::uint64_t word = key;
  for (std::size_t at = 0; at < value->size(); at += sizeof(word), word = random.Next()) {
    char bytes[sizeof(word)];
    StoreLittle(bytes, word);
    if (value->size() - at >= sizeof(word)) {
      std::memcpy(value->data() + at, bytes, sizeof(word));
    } else {
      std::memcpy(value->data() + at, bytes, value->size() - at);
    }
  }
}

bool IsValueOf(std::uint64_t key, std::string_view value, const LoadOptions& options) {
  return value.size() >= ValueBytesOf(key, options) && HasBytesOf(key, value);
}

bool IsPageFrom(std::uint64_t key, const ScanPage& page, const LoadOptions& options) {
  const Key begin = KeyOf(key, options);
  const std::uint64_t place = LoadedKeyAt(key, options);
  const std::uint64_t first = place - place % kKeysOfAGroup;
  const std::uint64_t loaded_end = std::min(options.keys, first + kKeysOfAGroup);
  std::uint64_t next_loaded = place == key ? place : place + 1;
  const ScanEntry* before = nullptr;
  for (const ScanEntry& entry : page.entries) {
    const std::string_view name = entry.key.sort_key;
    if (before == nullptr ? name < begin.sort_key : name <= before->key.sort_key) return false;
    before = &entry;
    const std::uint64_t at = first + NumberIn(name);
    const std::size_t mark = name.find(kInserted);
    if (mark == std::string_view::npos && next_loaded < loaded_end) {
      if (at != next_loaded++ || !IsValueOf(at, entry.value, options)) return false;
      continue;
    }
    if (next_loaded < loaded_end && at >= next_loaded) return false;
    const std::uint64_t own = mark == std::string_view::npos ? at : NumberIn(name.substr(mark + 1));
    if (!HasBytesOf(own, entry.value)) return false;
  }
  return next_loaded >= loaded_end || (page.rest.has_value() && !page.entries.empty());
}

}  // namespace ringfort::bench
