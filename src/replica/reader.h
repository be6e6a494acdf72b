// Answers reads from a replica's data.
#pragma once

#include <functional>
#include <string_view>

#include "ringfort/client.pb.h"
#include "ringfort/status.h"
#include "storage/encoding.h"
#include "storage/shard_store.h"
#include "wire/point_request.h"

namespace ringfort::replica {

/// By which time entries count as expired in a read [expiry.read].
struct ReadTime {
  /// The shard's, as its log has it.
  ShardTime applied;
  /// What the clock shows.
  ShardTime now;
  /// What has expired by the clock alone is shown, with 1 ms left.
  bool by_log = false;
  /// Else set when something that was read has expired by the clock alone. The answer is void: the
  /// shard's time has to pass that first.
  bool is_behind = false;
};

/// Of a read that is given up.
Status TooLate();

/// Fills `response` with the answer to a Get or Scan request. kUnavailable: something is not in
/// memory, or too much for a loop, and `depth` forbids the disk; ask again with kDisk. kTooLarge:
/// the values of a Get would not fit into a frame; no more than that is ever gathered.
/// kDeadlineExceeded: `is_over`, which is asked from time to time where it is given, was true.
/// `work_bytes` grows by what was read, or by as many bytes as take that long; not for a scan that
/// the store gives up. Thread-safe.
Status AnswerRead(const storage::ShardData& data, const proto::Request& request,
                  storage::ReadDepth depth, ReadTime* time, proto::Response* response,
                  const std::function<bool()>& is_over = nullptr,
                  std::size_t* work_bytes = nullptr);

/// One key of a get. Ok: `take` was called once, while the value lay where it is stored, and after
/// `time` was told of it. Errors as of ShardData::Read and DecodeValueOf. Thread-safe.
Status ReadEntry(const storage::ShardData& data, std::string_view raw_key, storage::ReadDepth depth,
                 ReadTime* time, const wire::TakeEntry& take);

/// As storage::DecodeValue; an error names the key.
Result<storage::Value> DecodeValueOf(std::string_view raw_key, std::string_view raw_value);

}  // namespace ringfort::replica
