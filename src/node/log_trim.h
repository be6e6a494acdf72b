// Makes a log shorter that is within its budget, since the next start reads all of it [log.trim].
// All of this waits for the disk: not on a loop.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "raft/types.h"
#include "ringfort/status.h"
#include "storage/log_store.h"
#include "storage/shard_store.h"

namespace ringfort::node {

/// A log of up to so many bytes is neither cut nor trimmed.
constexpr std::size_t ShortLogBytes(std::size_t log_bytes_max) {
  return log_bytes_max / 4;
}

/// Frees the oldest segments that only a few entries keep, by writing those at the log's end.
/// `may_go_on` is asked before each shard. The errors are the log's.
Status TrimLog(storage::LogStore* log, std::size_t log_bytes_max,
               const std::function<bool()>& may_go_on);

/// Where the log of a stopped replica may begin, once its data are flushed.
struct LogCut {
  storage::ShardStore::Name name;
  raft::LogBase base;
};

/// Of a stopped node, after the last flush: makes the cuts that the files reach, and trims the log.
Status CutLogAtStop(const std::vector<LogCut>& cuts, storage::ShardStore* shards,
                    storage::LogStore* log, std::size_t log_bytes_max,
                    const std::function<bool()>& may_go_on);

}  // namespace ringfort::node
