#include "replica/write_hash.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/hash.h"

namespace ringfort::replica {
namespace {

/// Of the numbers, each as 64 bits.
std::uint64_t HashNumbers(std::uint64_t seed, auto... numbers) {
  char bytes[sizeof...(numbers) * sizeof(std::uint64_t)];
  char* next = bytes;
  for (const std::uint64_t number : {static_cast<std::uint64_t>(numbers)...}) {
    StoreLittle(next, number);
    next += sizeof(number);
  }
  return Hash64({bytes, sizeof(bytes)}, seed);
}

}  // namespace

std::uint64_t HashOf(const wire::Write& write) {
  std::uint64_t hash = 0;
  for (const wire::Operation& operation : write.operations) {
    // The lengths, so that no bytes can move from one part to the next.
    hash = HashNumbers(hash, operation.kind, operation.condition.kind, operation.condition.version,
                       operation.shard_key.size(), operation.sort_key.size());
    hash = Hash64(operation.shard_key, hash);
    hash = Hash64(operation.sort_key, hash);
    hash = Hash64(operation.value, hash);
    if (const auto& expiry = operation.expiry) {
      hash = HashNumbers(hash, expiry->ttl_ms, expiry->keep);
    }
    if (operation.end) hash = Hash64(*operation.end, hash + 1);
    if (const auto& counter = operation.increment) {
      hash = HashNumbers(hash, counter->by, counter->initial, counter->floor.has_value(),
                         counter->floor.value_or(0), counter->ceiling.has_value(),
                         counter->ceiling.value_or(0));
    }
  }
  return std::max<std::uint64_t>(hash, 1);
}

}  // namespace ringfort::replica
