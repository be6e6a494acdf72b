// The commonest requests, a get and a put of one key, and their answers, without protobuf's objects
// (decision 0039).
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/byte_rope.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "ringfort/client.pb.h"
#include "wire/command_codec.h"
#include "wire/envelope.h"

namespace ringfort::wire {

/// Up to here a client keeps a value beside its keys. A larger one is kept as SharedBytes.
inline constexpr std::size_t kInlineValueBytesMax = 4096;

/// What a put has beside its key: a proto::Write of one PUT, without condition or time to live.
struct PointPut {
  SessionId session;
  Sequence sequence;
  Sequence first_unanswered;
  /// At most limits::kValueMax.
  std::string_view value;
  /// In a client: the same bytes, for who would copy them otherwise. May be null.
  const SharedBytes* shared_value = nullptr;
  /// In a node: its keys and its value lie in this draft of its entry. May be null.
  const PutDraft* draft = nullptr;
};

/// A proto::Request for one key, without a trace. Keys and value are views.
struct PointRequest {
  std::uint64_t map_version = 0;
  ShardId shard;
  std::uint32_t timeout_ms = 0;
  std::string_view shard_key;
  std::string_view sort_key;
  /// None: it is a get.
  std::optional<PointPut> put = {};
  /// Of a get. Its age is above 0 just where it is BOUNDED.
  proto::Get::Consistency consistency = proto::Get::LINEARIZABLE;
  std::uint32_t max_age_ms = 0;

  [[nodiscard]] bool has_large_value() const {
    return put && put->value.size() > kInlineValueBytesMax;
  }
};

/// None: the bytes are another request, or none, or not as short as they could be. Protobuf judges
/// those. Pure, as are all functions here.
std::optional<PointRequest> DecodePointRequest(std::string_view request);
proto::Request RequestOf(const PointRequest& point);
/// What ViewOf makes of that request's write. It is a put.
Write WriteOf(const PointRequest& point);
/// The size of that request, and a frame with the bytes that protobuf would make of it.
std::size_t PayloadBytes(const PointRequest& point);
void AppendPointFrame(std::string* out, std::uint64_t request_id, const PointRequest& point);
/// That frame's payload, with a large value as a piece of its own.
ByteRope EncodePayload(const PointRequest& point);

/// What a get has found of one key: a proto::Entry.
struct GotEntry {
  /// 0: there is no entry.
  LogIndex version;
  std::string_view value;
  std::uint64_t ttl_ms = 0;
};
/// The value is good inside the call.
using TakeEntry = std::function<void(const GotEntry&)>;

void FillEntry(const GotEntry& got, proto::Entry* entry);
/// The answer to a get.
proto::Response ResponseOf(const GotEntry& got);
/// The size of that answer, and a frame with the bytes that protobuf would make of it. The value
/// has at most limits::kValueMax bytes.
std::size_t PayloadBytes(const GotEntry& got);
void AppendPointFrame(std::string* out, std::uint64_t request_id, const GotEntry& got);
ByteRope EncodePayload(const GotEntry& got);

/// Of the answer to a get, and to a put. None: the bytes are an error, say more than that, or are
/// not as short as they could be. Protobuf judges those.
std::optional<GotEntry> DecodeGot(std::string_view response);
std::optional<LogIndex> DecodeWritten(std::string_view response);

/// One with a copy of its keys and its value, as its client keeps it for all attempts.
class OwnedPointRequest : public PointRequest {
 public:
  explicit OwnedPointRequest(const PointRequest& point);
  OwnedPointRequest(const OwnedPointRequest&) = delete;
  OwnedPointRequest& operator=(const OwnedPointRequest&) = delete;

 private:
  boost::container::small_vector<char, 160> bytes_;
  SharedBytes large_value_;
};

/// Those that came together, with copies of their keys and values: of each put, in a draft of its
/// entry. Its const functions are thread-safe.
class PointRequests {
 public:
  /// `id` is for who answers it.
  void Add(std::uint64_t id, const PointRequest& point);

  [[nodiscard]] std::size_t size() const { return kept_.size(); }
  [[nodiscard]] bool empty() const { return kept_.empty(); }
  [[nodiscard]] bool has_put() const { return !drafts_.empty(); }
  [[nodiscard]] std::uint64_t IdOf(std::size_t i) const { return kept_[i].id; }
  [[nodiscard]] bool IsPut(std::size_t i) const { return kept_[i].point.put.has_value(); }
  /// Good until this changes, or is moved.
  [[nodiscard]] PointRequest operator[](std::size_t i) const;
  /// Those at these places, in that order. Drafts are shared, the keys of gets are copied.
  [[nodiscard]] PointRequests Part(std::span<const std::size_t> places) const;

 private:
  struct Kept {
    std::uint64_t id;
    /// Of its views only the sizes count.
    PointRequest point;
    /// Of a put, its place in drafts_. Of a get, where its keys begin in keys_.
    std::size_t at;
  };
  std::vector<Kept> kept_;
  std::string keys_;
  std::vector<PutDraft> drafts_;
};

}  // namespace ringfort::wire
