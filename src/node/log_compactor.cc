#include "node/log_compactor.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "node/log_trim.h"

namespace ringfort::node {
namespace {

// A round flushes at most so many shards, so that it ends soon and the next one sees what it
// achieved. Of many it flushes that share: no segment is free before the last of them, and that
// one must have its turn before the first has another.
constexpr std::size_t kFlushesPerRound = 8;
constexpr std::size_t kShareFlushedPerRound = 8;
// Rounds of a full log follow on one another ten times as fast. A shard that still holds it back
// after a flush will hardly gain by another one at once.
constexpr int kRoundsPerFlush = 10;
// The entries of a shard that is written all the time are read in vain.
constexpr int kRewritesPerFlush = 3;
constexpr int kTrimsPerRound = 16;
constexpr std::uint64_t kLooksPerRoundMax = 64;
// Of one task for a loop. A task for each would wake an idle loop thousands of times.
constexpr std::size_t kCutsOfATask = 64;
// A shard without a majority may never replay.
constexpr Duration kReplayWaitMax = std::chrono::seconds(10);

/// For a snapshot, or for a repair. Another flush would free nothing, and make one more table.
bool KeepsWhatIsFlushed(const LogCompactor::Kept& kept) {
  const Result<storage::Applied> flushed = kept.data->flushed_applied();
  return flushed.ok() && flushed->index > kept.log_base;
}

/// The arguments of Replica::CompactLog, for the replica that has these data.
struct Cut {
  ShardLoop* loop;
  ShardId shard;
  const storage::ShardData* data;
  LogIndex flushed;
  bool pressed;
};

/// They are all of one loop. Leaves `cuts` empty.
void PostCuts(std::vector<Cut>* cuts) {
  if (cuts->empty()) return;
  env::Loop* const loop = cuts->front().loop->loop();
  loop->Post([cuts = std::exchange(*cuts, {})] {
    for (const Cut& cut : cuts) {
      replica::Replica* replica = cut.loop->Find(cut.shard);
      // A snapshot may have put other data in their place meanwhile.
      if (replica != nullptr && replica->data().get() == cut.data) {
        replica->CompactLog(cut.flushed, cut.pressed);
      }
    }
  });
}

}  // namespace

LogCompactor::LogCompactor(LogCompactorOptions options, env::Loop* control, env::Executor* pool,
                           storage::LogStore* log, std::function<void(const Status&)> on_fatal,
                           Say say)
    : options_(options),
      control_(control),
      pool_(pool),
      log_(log),
      on_fatal_(std::move(on_fatal)),
      say_(std::move(say)) {}

void LogCompactor::Start(Collect collect, CountWork count_work, OnStuck on_stuck) {
  collect_ = std::move(collect);
  count_work_ = std::move(count_work);
  on_stuck_ = std::move(on_stuck);
  started_at_ = control_->Now();
  bytes_at_start_ = log_->usage().bytes;
  Look();
}

void LogCompactor::Look() {
  if (stopped_) return;
  const storage::LogStore::Usage usage = log_->usage();
  const std::size_t bytes = usage.bytes;
  RenewRewrites(usage);
  const Duration pause =
      bytes > options_.log_bytes_max ? options_.interval / kRoundsPerFlush : options_.interval;
  auto again = [this, pause] {
    control_->RunAt(WithHeartbeatAfter(control_->Now(), pause), [this] { Look(); });
  };
  if (!IsRoundDue(bytes)) {
    again();
    return;
  }
  collect_([this, again, usage](Shards shards) {
    if (WaitsForReplay(usage, shards)) return again();
    pool_->Post([this, again, shards = std::move(shards)]() mutable {
      Status status = FlushAndCompact(shards);
      shards.clear();
      control_->Post([this, again, status = std::move(status)] {
        // A stop may give a flush up [log.stop-flushes].
        if (!status.ok() && status.code() != Code::kCancelled) on_fatal_(status);
        again();
      });
    });
  });
}

void LogCompactor::RenewRewrites(const storage::LogStore::Usage& usage) {
  least_bytes_ = std::min(least_bytes_, usage.bytes);
  // Rewrites must not pay for more of them. The log grows in whole segments.
  const std::size_t by_rewrites =
      usage.relocated_bytes - relocated_before_ + usage.oldest_segment_bytes;
  const bool has_grown = usage.bytes - least_bytes_ > options_.log_bytes_max + by_rewrites;
  if (usage.bytes > options_.log_bytes_max && !has_grown) return;
  relocated_before_ = usage.relocated_bytes;
  least_bytes_ = usage.bytes;
}

// Rounds never end: more can be cut after a late flush, or when a snapshot is waited for no longer.
bool LogCompactor::IsRoundDue(std::size_t bytes) {
  const std::pair seen(bytes, count_work_());
  unchanged_looks_ = std::exchange(seen_, seen) == seen ? unchanged_looks_ + 1 : 0;
  if (bytes <= ShortLogBytes(options_.log_bytes_max)) return false;
  return bytes > options_.log_bytes_max || std::has_single_bit(unchanged_looks_) ||
         unchanged_looks_ % kLooksPerRoundMax == 0;
}

// No flush frees those entries yet, and to write them again slows their replay down [log.replay].
bool LogCompactor::WaitsForReplay(const storage::LogStore::Usage& usage,
                                  const Shards& shards) const {
  if (control_->Now() >= started_at_ + kReplayWaitMax || usage.lacks_room) return false;
  if (usage.bytes > bytes_at_start_ + options_.log_bytes_max / 4) return false;
  const std::set<ShardId> holders(usage.oldest.begin(), usage.oldest.end());
  return std::ranges::any_of(
      shards, [&](const Kept& kept) { return kept.replays && holders.contains(kept.shard); });
}

Status LogCompactor::FlushAndCompact(const Shards& shards) {
  // What the last round cut takes effect with the next write, and a node may have nothing to write.
  if (Status status = log_->Sync(); !status.ok()) return status;
  const storage::LogStore::Usage usage = log_->usage();
  const bool full = usage.bytes > options_.log_bytes_max;
  if (!full) said_at_bytes_ = 0;
  rewritten_bytes_ = usage.relocated_bytes - relocated_before_;
  std::set<ShardId> holders;
  if (full) holders.insert(usage.oldest.begin(), usage.oldest.end());
  SayWhoHolds(holders, shards, usage.bytes);
  if (Status status = WriteAgainWithoutReplica(holders, shards); !status.ok()) return status;
  const std::set<ShardId> cut_regardless = CutRegardless(holders, shards);
  const std::size_t flushes_max = std::max(kFlushesPerRound, shards.size() / kShareFlushedPerRound);
  std::size_t flushes = 0;
  std::map<ShardId, int> before = std::exchange(pressed_, {});
  std::vector<Cut> cuts;
  for (const Kept& kept : shards) {
    if (stopped_) return Status::Ok();
    const bool is_other_loop = !cuts.empty() && cuts.front().loop != kept.loop;
    // With a full log a flush may follow, and need the room that a cut makes.
    if (full || is_other_loop || cuts.size() == kCutsOfATask) PostCuts(&cuts);
    if (holders.contains(kept.shard)) {
      int& rounds = pressed_[kept.shard] = before[kept.shard];
      if (rounds % kRoundsPerFlush != 0) {
        const bool tries = rounds++ % kRoundsPerFlush <= kRewritesPerFlush;
        if (Status status = tries ? WriteAgain(kept.shard) : Status(); !status.ok()) return status;
      } else if (rounds > 0 && KeepsWhatIsFlushed(kept)) {
        ++rounds;
      } else if (flushes < flushes_max) {
        ++rounds;
        ++flushes;
        // The cuts of this round may make the room that a flush waits for [log.cut-without-room].
        Status status = kept.data->FlushUnlessFull();
        if (status.code() == Code::kDiskFull) {
          rounds += kRewritesPerFlush;  // There is no room for those either.
        } else if (!status.ok()) {
          return status;
        }
      }
    }
    auto flushed = kept.data->flushed_applied();
    // Damage is believed of a read that fails twice.
    if (flushed.status().code() == Code::kCorruption) flushed = kept.data->flushed_applied();
    if (flushed.status().code() == Code::kCorruption) {
      kept.loop->loop()->Post([loop = kept.loop, shard = kept.shard, data = kept.data.get(),
                               status = flushed.status()] {
        replica::Replica* replica = loop->Find(shard);
        if (replica != nullptr && replica->data().get() == data) replica->OnDamaged(status);
      });
      continue;
    }
    if (!flushed.ok()) return flushed.status();
    const bool pressed = cut_regardless.contains(kept.shard);
    cuts.push_back({kept.loop, kept.shard, kept.data.get(), flushed->index, pressed});
  }
  PostCuts(&cuts);
  int trims = full ? 0 : kTrimsPerRound;
  return TrimLog(log_, options_.log_bytes_max, [&] { return !stopped_ && trims-- > 0; });
}

// Several segments may be written in the time of one round. But behind one that is stuck a cut
// frees nothing, and may cost a snapshot.
std::set<ShardId> LogCompactor::CutRegardless(std::set<ShardId> holders,
                                              const Shards& shards) const {
  const auto may_let_go = [&](const Kept& kept) {
    const auto rounds = pressed_.find(kept.shard);
    return holders.contains(kept.shard) &&
           (rounds == pressed_.end() || rounds->second <= kRewritesPerFlush);
  };
  if (holders.empty() || std::ranges::count_if(shards, may_let_go) < std::ssize(holders))
    return holders;
  for (const ShardId shard : log_->HoldersBeyond(options_.log_bytes_max)) holders.insert(shard);
  return holders;
}

void LogCompactor::SayWhoHolds(const std::set<ShardId>& holders, const Shards& shards,
                               std::size_t log_bytes) {
  if (holders.empty() || log_bytes <= 2 * std::max(options_.log_bytes_max, said_at_bytes_)) return;
  said_at_bytes_ = log_bytes;
  const ShardId shard = *holders.begin();
  const bool is_void = !std::ranges::contains(shards, shard, &Kept::shard);
  say_("the log has grown to " + std::to_string(log_bytes >> 20) +
       " MiB: " + (is_void ? "a void copy" : "the replica") + " of shard " +
       std::to_string(shard.value()) + " keeps its oldest segment (see ringfortctl doctor)");
}

Status LogCompactor::WriteAgainWithoutReplica(std::set<ShardId> holders, const Shards& shards) {
  for (const Kept& kept : shards) holders.erase(kept.shard);
  for (const ShardId shard : holders) {
    if (stopped_) break;
    const std::size_t before = rewritten_bytes_;
    if (Status status = WriteAgain(shard); !status.ok()) return status;
    // Else the log might refuse the next one, only because this one still waits.
    if (Status status = log_->Sync(); !status.ok()) return status;
    if (rewritten_bytes_ == before) control_->Post([this, shard] { on_stuck_(shard); });
  }
  return Status::Ok();
}

Status LogCompactor::WriteAgain(ShardId shard) {
  // No more than that: or a log full of what nobody can apply would be written over and over.
  if (rewritten_bytes_ > options_.log_bytes_max / 2) return Status::Ok();
  const Result<std::size_t> bytes = log_->Relocate(shard);
  if (bytes.ok()) rewritten_bytes_ += *bytes;
  return bytes.status();
}

}  // namespace ringfort::node
