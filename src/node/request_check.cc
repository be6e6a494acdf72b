#include "node/request_check.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>

#include "base/ids.h"
#include "features/features.h"
#include "ring/hash_ring.h"
#include "ringfort/limits.h"

namespace ringfort::node {
namespace {

Status TooLarge(std::string_view what, std::size_t size, std::size_t limit) {
  return Status(Code::kTooLarge, std::string(what) + " has " + std::to_string(size) +
                                     " bytes, the limit is " + std::to_string(limit) +
                                     " (make it smaller)");
}

Status CheckKey(std::string_view shard_key, std::string_view sort_key, ShardId shard,
                std::uint32_t shards) {
  if (shard_key.empty()) {
    return Status(Code::kInvalidArgument, "the shard key is empty (give at least one byte)");
  }
  if (shard_key.size() > limits::kShardKeyMax) {
    return TooLarge("the shard key", shard_key.size(), limits::kShardKeyMax);
  }
  if (sort_key.size() > limits::kSortKeyMax) {
    return TooLarge("the sort key", sort_key.size(), limits::kSortKeyMax);
  }
  if (const ShardId own = ring::ShardOf(shard_key, shards); own != shard) {
    return Status(Code::kInvalidArgument,
                  "the request names shard " + std::to_string(shard.value()) +
                      " and a key of shard " + std::to_string(own.value()) +
                      " (the client's map is of another cluster, or the client is faulty)");
  }
  return Status::Ok();
}

Status CheckKey(const proto::Key& key, ShardId shard, std::uint32_t shards) {
  return CheckKey(key.shard_key(), key.sort_key(), shard, shards);
}

Status CheckExpiry(const proto::Operation& operation, FeatureLevel level) {
  if (!operation.has_expiry() && operation.kind() != proto::Operation::TOUCH) return Status::Ok();
  if (level < features::kExpiry) {
    return {Code::kUnsupported,
            "a time to live needs the cluster's upgrade to be finished (ringfortctl upgrade "
            "finalize)"};
  }
  if (operation.expiry().ttl_ms() <= limits::kTtlMaxMs) return Status::Ok();
  return {Code::kInvalidArgument,
          "the time to live is " + std::to_string(operation.expiry().ttl_ms()) +
              " ms, the limit is 100 years (leave it out, and the entry never ends)"};
}

Status CheckRange(const proto::Operation& operation, FeatureLevel level) {
  if (operation.kind() != proto::Operation::DELETE_RANGE) return Status::Ok();
  if (level < features::kRangeDeletes) {
    return {Code::kUnsupported,
            "to delete a range needs the cluster's upgrade to be finished (ringfortctl upgrade "
            "finalize)"};
  }
  if (operation.end().size() > limits::kSortKeyMax) {
    return TooLarge("the range's end", operation.end().size(), limits::kSortKeyMax);
  }
  if (operation.has_end() && operation.end() <= operation.key().sort_key()) {
    return {Code::kInvalidArgument, "the range can hold no key (give an end above its begin)"};
  }
  if (operation.condition().kind() == proto::Condition::NONE) return Status::Ok();
  return {Code::kInvalidArgument, "a range has no version (check one of its entries instead)"};
}

Status CheckSession(SessionId session, Sequence sequence, bool returns_previous,
                    FeatureLevel level) {
  const bool is_loose = session == SessionId() && sequence == Sequence();
  if ((is_loose || returns_previous) && level < features::kLooseWrites) {
    return {
        Code::kUnsupported,
        "writes that happen at least once, or return what was there, need the cluster's upgrade "
        "to be finished (ringfortctl upgrade finalize)"};
  }
  if (!is_loose && (session == SessionId() || sequence == Sequence())) {
    return Status(Code::kInvalidArgument,
                  "a write carries no session or sequence (open a session first)");
  }
  return Status::Ok();
}

Status CheckWrite(const proto::Write& write, ShardId shard, std::uint32_t shards,
                  FeatureLevel level) {
  Status session = CheckSession(SessionId(write.session()), Sequence(write.sequence()),
                                write.return_previous(), level);
  if (!session.ok()) return session;
  const auto operations = static_cast<std::size_t>(write.operations_size());
  if (operations == 0) return Status(Code::kInvalidArgument, "a write has no operation");
  if (operations > limits::kBatchOperationsMax) {
    return Status(Code::kTooLarge,
                  "a write has " + std::to_string(operations) + " operations, the limit is " +
                      std::to_string(limits::kBatchOperationsMax) + " (write less at once)");
  }
  std::size_t bytes = 0;
  std::size_t increments = 0;
  std::size_t ranges = 0;
  bool is_new = operations > 1;
  for (const proto::Operation& operation : write.operations()) {
    // What a later release knows must not be taken for something else here.
    if (!proto::Operation::Kind_IsValid(operation.kind()) ||
        !proto::Condition::Kind_IsValid(operation.condition().kind())) {
      return Status(Code::kUnsupported,
                    "this node does not know the operation or its condition (update the node)");
    }
    is_new = is_new || operation.kind() > proto::Operation::DELETE ||
             operation.condition().kind() == proto::Condition::IF_PRESENT;
    if (operation.kind() == proto::Operation::INCREMENT) ++increments;
    if (operation.kind() == proto::Operation::DELETE_RANGE) ++ranges;
    if (Status status = CheckKey(operation.key(), shard, shards); !status.ok()) return status;
    if (Status status = CheckExpiry(operation, level); !status.ok()) return status;
    if (Status status = CheckRange(operation, level); !status.ok()) return status;
    if (operation.value().size() > limits::kValueMax) {
      return TooLarge("the value", operation.value().size(), limits::kValueMax);
    }
    bytes += operation.key().shard_key().size() + operation.key().sort_key().size() +
             operation.value().size() + operation.end().size();
  }
  for (const auto& [what, count, limit] :
       {std::tuple("increments", increments, limits::kBatchIncrementsMax),
        std::tuple("deletions of ranges", ranges, limits::kBatchRangesMax)}) {
    if (count <= limit) continue;
    return Status(Code::kTooLarge, "a write has " + std::to_string(count) + " " + what +
                                       ", the limit is " + std::to_string(limit) +
                                       " (write less at once)");
  }
  if (is_new && level < features::kBatches) {
    return Status(Code::kUnsupported,
                  "batches, increments and checks need the cluster's upgrade to be finished "
                  "(ringfortctl upgrade finalize)");
  }
  // A single put may have the largest key and the largest value.
  const std::size_t limit = limits::kBatchMax + limits::kShardKeyMax + limits::kSortKeyMax;
  return bytes > limit ? TooLarge("the write", bytes, limit) : Status::Ok();
}

/// Of a Get or Scan.
template <typename Read>
Status CheckAge(const Read& read) {
  if (read.consistency() != proto::Get::BOUNDED || read.max_age_ms() > 0) return Status::Ok();
  return {Code::kInvalidArgument, "a read that may be old does not say how old (give an age)"};
}

Status CheckGet(const proto::Get& get, ShardId shard, std::uint32_t shards) {
  if (get.keys_size() == 0) return Status(Code::kInvalidArgument, "a get names no key");
  if (const auto keys = static_cast<std::size_t>(get.keys_size()); keys > limits::kGetKeysMax) {
    return Status(Code::kTooLarge, "a get names " + std::to_string(keys) + " keys, the limit is " +
                                       std::to_string(limits::kGetKeysMax) +
                                       " (ask for fewer at once)");
  }
  for (const proto::Key& key : get.keys()) {
    if (Status status = CheckKey(key, shard, shards); !status.ok()) return status;
  }
  return CheckAge(get);
}

Status CheckScan(const proto::Scan& scan, ShardId shard, std::uint32_t shards) {
  if (scan.begin().size() > limits::kSortKeyMax || scan.end().size() > limits::kSortKeyMax) {
    return TooLarge("a bound of the scan", std::max(scan.begin().size(), scan.end().size()),
                    limits::kSortKeyMax);
  }
  if (Status status = CheckAge(scan); !status.ok()) return status;
  if (scan.has_resume_after()) {
    if (Status status = CheckKey(scan.resume_after(), shard, shards); !status.ok()) return status;
    if (!scan.whole_shard() && scan.resume_after().shard_key() != scan.shard_key()) {
      return Status(Code::kInvalidArgument, "a scan goes on from a key of another shard key");
    }
  }
  if (scan.whole_shard()) return Status::Ok();
  return CheckKey(scan.shard_key(), {}, shard, shards);
}

}  // namespace

Status CheckShardRequest(const proto::Request& request, std::uint32_t shards, FeatureLevel level) {
  const ShardId shard(request.shard());
  if (request.shard() >= shards) {
    return Status(Code::kInvalidArgument, "there is no shard " + std::to_string(request.shard()) +
                                              ", the cluster has " + std::to_string(shards));
  }
  switch (request.body_case()) {
    case proto::Request::kOpenSession:
    case proto::Request::kVerifyShard:
    case proto::Request::kKeepSession: return Status::Ok();
    case proto::Request::kGet: return CheckGet(request.get(), shard, shards);
    case proto::Request::kWrite: return CheckWrite(request.write(), shard, shards, level);
    case proto::Request::kScan: return CheckScan(request.scan(), shard, shards);
    default:
      return Status(Code::kUnsupported, "this node does not know the request (update the node)");
  }
}

bool IsValid(const wire::PointRequest& point, std::uint32_t shards, FeatureLevel level) {
  if (!CheckKey(point.shard_key, point.sort_key, point.shard, shards).ok()) return false;
  const auto& put = point.put;
  return !put || CheckSession(put->session, put->sequence, /*returns_previous=*/false, level).ok();
}

}  // namespace ringfort::node
