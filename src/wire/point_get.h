// The commonest request and its answer, read and written without protobuf's objects (decision
// 0039).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "ringfort/client.pb.h"

namespace ringfort::wire {

/// A proto::Request for a linearizable get of one key, without a trace. The keys are views.
struct PointGet {
  std::uint64_t map_version = 0;
  ShardId shard;
  std::uint32_t timeout_ms = 0;
  std::string_view shard_key;
  std::string_view sort_key;
};

/// None: the bytes are another request, or none, or not as short as they could be. Protobuf judges
/// those. Pure, as are all functions here.
std::optional<PointGet> DecodePointGet(std::string_view request);
proto::Request RequestOf(const PointGet& get);

/// What a get has found of one key: a proto::Entry.
struct GotEntry {
  /// 0: there is no entry.
  LogIndex version;
  std::string_view value;
  std::uint64_t ttl_ms = 0;
};

void FillEntry(const GotEntry& got, proto::Entry* entry);
/// The answer to a point get.
proto::Response ResponseOf(const GotEntry& got);
/// The size of that answer, and a frame with the bytes that protobuf would make of it. The value
/// has at most limits::kValueMax bytes.
std::size_t ResponseBytes(const GotEntry& got);
void AppendResponseFrame(std::string* out, std::uint64_t request_id, const GotEntry& got);

/// Point gets that came together, with copies of their keys. Its const functions are thread-safe.
class PointGets {
 public:
  /// `id` is for who answers it.
  void Add(std::uint64_t id, const PointGet& get);

  [[nodiscard]] std::size_t size() const { return gets_.size(); }
  [[nodiscard]] bool empty() const { return gets_.empty(); }
  [[nodiscard]] std::uint64_t IdOf(std::size_t i) const { return gets_[i].id; }
  /// Good until this changes, or is moved.
  [[nodiscard]] PointGet operator[](std::size_t i) const;

 private:
  struct Kept {
    std::uint64_t id;
    std::uint64_t map_version;
    ShardId shard;
    std::uint32_t timeout_ms;
    /// Where its two keys begin in keys_, and where they end.
    std::size_t shard_key_at;
    std::size_t sort_key_at;
    std::size_t end;
  };
  std::vector<Kept> gets_;
  std::string keys_;
};

}  // namespace ringfort::wire
