// Where the time of a request goes on the node that answers it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace ringfort::replica {

/// Of a write. What was not reached is kNever.
struct WriteTimes {
  /// The port handed the request to the node; kNever: nobody has noted that.
  MonotonicTime arrived = kNever;
  /// It is an entry of the log, which is on its way to the disk and to the followers.
  MonotonicTime proposed = kNever;
  /// The primary's own disk has it.
  MonotonicTime logged = kNever;
  /// A majority has it.
  MonotonicTime committed = kNever;
  /// Its outcome is known, or its time was over.
  MonotonicTime ended = kNever;
  bool is_applied = false;

  /// From then on it waits only to be applied.
  [[nodiscard]] MonotonicTime applicable() const {
    return logged == kNever || committed == kNever ? kNever : std::max(logged, committed);
  }
};

/// What lets a replica answer a read.
enum class ReadWay : std::uint8_t {
  kLease,      ///< Its lease.
  kReadIndex,  ///< A round with a majority.
  kReplica,    ///< The client takes what any replica has, or what is a little old.
};

struct ReadTimes {
  MonotonicTime arrived = kNever;
  /// It may be answered, and is looked up.
  MonotonicTime began = kNever;
  MonotonicTime ended = kNever;
  ReadWay way = ReadWay::kLease;
  /// Memory was not enough.
  bool from_disk = false;
};

/// What is noted of one request that is traced. Of the loop of its shard until it is answered.
struct RequestTrace {
  WriteTimes write;
  ReadTimes read;
  /// When followers said that they have the write on their disks.
  std::vector<std::pair<NodeId, MonotonicTime>> followers;
};

/// Hears of every read and write that ends. Thread-safe, and quick: it is on the way of each.
class RequestTimesListener {
 public:
  virtual ~RequestTimesListener() = default;
  virtual void OnWrite(ShardId shard, const WriteTimes& times) = 0;
  virtual void OnRead(ShardId shard, const ReadTimes& times) = 0;
};

}  // namespace ringfort::replica
