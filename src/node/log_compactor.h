// Keeps the log within its budget: cuts each shard's log up to what its data have in files, and
// flushes the shards that alone hold the oldest segment back. What such a shard cannot apply, for
// want of a quorum, is written to the log once more.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "env/loop.h"
#include "node/shard_loop.h"
#include "storage/log_store.h"
#include "storage/shard_store.h"

namespace ringfort::node {

struct LogCompactorOptions {
  /// Between two rounds. A round reads a mark of every shard; so on an idle node whose log is
  /// within its budget, the pause doubles, up to 64 intervals.
  Duration interval = std::chrono::seconds(1);
  /// Above a quarter of this, logs are cut as far as no member needs them; above all of it, shards
  /// are flushed, and cut without regard to members that lag: those get a snapshot.
  std::size_t log_bytes_max = std::size_t{512} << 20;
};

/// Lives on the control loop; its disk work on the pool.
class LogCompactor {
 public:
  /// A line for the node's log. Called on the pool.
  using Say = std::function<void(const std::string&)>;

  LogCompactor(LogCompactorOptions options, env::Loop* control, env::Executor* pool,
               storage::LogStore* log, std::function<void(const Status&)> on_fatal, Say say);

  struct Kept {
    ShardId shard;
    std::shared_ptr<storage::ShardData> data;
    ShardLoop* loop;
    /// As Replica::HasLongReplay.
    bool replays = false;
    /// Where its log begins.
    LogIndex log_base = {};
  };
  using Shards = std::vector<Kept>;
  /// Finds all replicas of the node and hands them over, on the control loop.
  using Collect = std::function<void(std::function<void(Shards)>)>;

  /// Gives the same number for as long as no replica writes or sends anything.
  using CountWork = std::function<std::uint64_t()>;

  /// On the control loop, with each round: a shard without a replica keeps a full log, and its
  /// entries are not written again.
  using OnStuck = std::function<void(ShardId)>;

  void Start(Collect collect, CountWork count_work, OnStuck on_stuck);
  /// A round that is at work ends after its present shard.
  void Stop() { stopped_ = true; }

 private:
  void Look();
  /// Where the log is within its budget, or new entries have made it longer by a whole one.
  void RenewRewrites(const storage::LogStore::Usage& usage);
  /// Of a look at a log of that size: whether it begins a round.
  bool IsRoundDue(std::size_t bytes);
  /// Shortly after a start, a replica that keeps the oldest segment has yet to replay it.
  [[nodiscard]] bool WaitsForReplay(const storage::LogStore::Usage& usage,
                                    const Shards& shards) const;
  /// On the pool.
  Status FlushAndCompact(const Shards& shards);
  /// The shards that are cut whoever lags; `holders` keep the oldest segment of a full log.
  [[nodiscard]] std::set<ShardId> CutRegardless(std::set<ShardId> holders,
                                                const Shards& shards) const;
  /// Each time that the log has doubled beyond its budget.
  void SayWhoHolds(const std::set<ShardId>& holders, const Shards& shards, std::size_t log_bytes);
  /// No replica cuts the log of a copy that is void.
  Status WriteAgainWithoutReplica(std::set<ShardId> holders, const Shards& shards);
  /// What a flush did not free.
  Status WriteAgain(ShardId shard);

  const LogCompactorOptions options_;
  env::Loop* const control_;
  env::Executor* const pool_;
  storage::LogStore* const log_;
  const std::function<void(const Status&)> on_fatal_;
  const Say say_;
  Collect collect_;
  CountWork count_work_;
  OnStuck on_stuck_;
  MonotonicTime started_at_;
  std::size_t bytes_at_start_ = 0;
  /// The log's size and the count of work at the last look; and how many in a row have found them
  /// so.
  std::pair<std::size_t, std::uint64_t> seen_;
  std::uint64_t unchanged_looks_ = 0;
  // On the pool, where one round is at work at a time.
  /// For how many rounds each shard was flushed or written again while it held the oldest segment
  /// of a full log.
  std::map<ShardId, int> pressed_;
  /// Usage::relocated_bytes when rewrites were last renewed, and the log's least size since.
  std::size_t relocated_before_ = 0;
  std::size_t least_bytes_ = 0;
  /// What was written again since then, with what this round has asked for.
  std::size_t rewritten_bytes_ = 0;
  /// The size of the log when it was last said who keeps it so large.
  std::size_t said_at_bytes_ = 0;
  std::atomic<bool> stopped_{false};
};

}  // namespace ringfort::node
