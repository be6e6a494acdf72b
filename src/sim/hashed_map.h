// A replica's data in the simulator, which compares copies after every step.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "base/hash.h"
#include "sim/memory_snapshot.h"
#include "storage/encoding.h"
#include "storage/shard_store.h"

namespace ringfort::sim {

/// A map, and all of it as one number: the sum of its entries' hashes, so that a change costs
/// little.
struct HashedMap {
  HashedMap() = default;
  explicit HashedMap(RawMap all) : map(std::move(all)) {
    for (const auto& entry : map) Add(entry);
  }

  RawMap map;
  std::uint64_t hash = 0;
  /// What ends, by when: keys of `map`.
  std::set<std::pair<ShardTime, std::string>> ends;

  void Change(const storage::Mutation& mutation) {
    if (mutation.kind == storage::Mutation::Kind::kDeleteRange) {
      const auto end = map.lower_bound(mutation.value);
      for (auto at = map.lower_bound(mutation.key); at != end;) {
        Remove(*at);
        at = map.erase(at);
      }
      return;
    }
    const auto found = map.find(mutation.key);
    if (found != map.end()) Remove(*found);
    if (mutation.kind == storage::Mutation::Kind::kDelete) {
      if (found != map.end()) map.erase(found);
      return;
    }
    Add(*map.insert_or_assign(mutation.key, mutation.value).first);
  }
  /// Without what has expired by then: a store may have dropped it, or not yet.
  [[nodiscard]] std::uint64_t HashAt(ShardTime time) const {
    std::uint64_t left = hash;
    for (const auto& [end, key] : ends) {
      if (end > time) break;
      left -= HashOf(*map.find(key));
    }
    return left;
  }
  /// As the real store's compactions do.
  void DropExpired(ShardTime time) {
    while (!ends.empty() && ends.begin()->first <= time) {
      Change({storage::Mutation::Kind::kDelete, std::string(ends.begin()->second), {}});
    }
  }
  void Add(const RawMap::value_type& entry) {
    hash += HashOf(entry);
    if (const ShardTime end = EndOf(entry); end != ShardTime()) ends.emplace(end, entry.first);
  }
  void Remove(const RawMap::value_type& entry) {
    hash -= HashOf(entry);
    if (const ShardTime end = EndOf(entry); end != ShardTime()) ends.erase({end, entry.first});
  }
  static ShardTime EndOf(const RawMap::value_type& entry) {
    constexpr ShardTime kLast(~std::uint64_t{0});
    if (!storage::MayBeDropped(entry.first, entry.second, kLast)) return {};
    return storage::DecodeValue(entry.second).value().expires_at;
  }
  /// `before`, the hash of a map like this one, after the mutation of a key that it has from here.
  [[nodiscard]] std::uint64_t HashWith(const storage::Mutation& mutation,
                                       std::uint64_t before) const {
    const auto found = map.find(mutation.key);
    if (found != map.end()) before -= HashOf(*found);
    if (mutation.kind == storage::Mutation::Kind::kDelete) return before;
    return before + HashOf({mutation.key, mutation.value});
  }
  static std::uint64_t HashOf(const RawMap::value_type& entry) {
    return Hash64(entry.second, Hash64(entry.first));
  }
};

}  // namespace ringfort::sim
