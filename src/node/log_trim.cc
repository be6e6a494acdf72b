#include "node/log_trim.h"

namespace ringfort::node {
namespace {

// To free a segment, at most this share of its size is written again.
constexpr std::size_t kShareWrittenAgain = 16;
// Each takes a sync. More are left until the log is full: a flush then frees it of them for good.
constexpr std::size_t kHoldersMax = 128;

bool MayShorten(const storage::LogStore::Usage& usage, std::size_t log_bytes_max) {
  return usage.bytes > ShortLogBytes(log_bytes_max) && !usage.lacks_room;
}

bool IsCheapToFree(const storage::LogStore::Usage& usage) {
  return !usage.oldest.empty() && usage.oldest.size() <= kHoldersMax &&
         usage.holders_bytes < usage.oldest_segment_bytes / kShareWrittenAgain;
}

// [log.truncate-flushed]. What cannot be read of damaged data may be in the log only.
bool IsInFiles(const LogCut& cut, storage::ShardStore* shards) {
  const auto data = shards->Open(cut.name);
  if (!data.ok() || !(*data)->damage().ok()) return false;
  const Result<storage::Applied> flushed = (*data)->flushed_applied();
  return flushed.ok() && flushed->index >= cut.base.index;
}

}  // namespace

Status TrimLog(storage::LogStore* log, std::size_t log_bytes_max,
               const std::function<bool()>& may_go_on) {
  storage::LogStore::Usage usage = log->usage();
  while (MayShorten(usage, log_bytes_max) && IsCheapToFree(usage) && may_go_on()) {
    const ShardId shard = usage.oldest.front();
    if (const Result<std::size_t> bytes = log->Relocate(shard); !bytes.ok()) return bytes.status();
    if (Status status = log->Sync(); !status.ok()) return status;
    usage = log->usage();
    // Its entries have changed meanwhile, or cannot be read.
    if (!usage.oldest.empty() && usage.oldest.front() == shard) break;
  }
  return Status::Ok();
}

Status CutLogAtStop(const std::vector<LogCut>& cuts, storage::ShardStore* shards,
                    storage::LogStore* log, std::size_t log_bytes_max,
                    const std::function<bool()>& may_go_on) {
  if (!MayShorten(log->usage(), log_bytes_max)) return Status::Ok();
  for (const LogCut& cut : cuts) {
    if (!may_go_on()) return Status::Ok();
    if (!IsInFiles(cut, shards)) continue;
    log->TruncatePrefix(cut.name.shard, cut.base.index, cut.base.term, cut.base.members);
  }
  if (Status status = log->Sync(); !status.ok()) return status;
  return TrimLog(log, log_bytes_max, may_go_on);
}

}  // namespace ringfort::node
