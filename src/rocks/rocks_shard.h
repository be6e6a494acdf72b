// One replica's data: a column family of the node's RocksDB, written without a WAL.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include "ringfort/status.h"
#include "rocks/background_errors.h"
#include "rocks/batch_writer.h"
#include "rocks/damage_marks.h"
#include "rocks/dead_runs.h"
#include "rocks/deleted_ranges.h"
#include "rocks/drainer.h"
#include "rocks/flush_policy.h"
#include "rocks/flush_progress.h"
#include "rocks/patient_writes.h"
#include "rocks/recent_writes.h"
#include "rocks/replay_watch.h"
#include "rocks/row_cache.h"
#include "rocks/waiting_scans.h"
#include "rocks/write_gate.h"
#include "storage/shard_store.h"

namespace ringfort::rocks {

/// What a replica's data needs of the store that opened it. The store outlives it.
struct ShardPlace {
  rocksdb::DB* db;
  rocksdb::ColumnFamilyHandle* family;
  FlushPolicy* flushes;
  FlushProgress* progress;
  const PatientWrites* writes;
  WriteGate* gate;
  BatchWriter* writer;
  WaitingScans* scans;
  Drainer* drainer;
  ReplayWatch* replay;
  std::shared_ptr<rocksdb::Cache> cache;
  BackgroundErrors* errors;
  const DamageMarks* marks;
  /// Deleted entries that reads of ranges came past.
  std::atomic<std::uint64_t>* tombstones_skipped;
  bool page_cache_reads;
  /// As it was found when the store was opened.
  Status damage;
};

/// Threads: as ShardData says.
///
/// An Apply writes no mark. The applied mark and the attached state are written in the last batch
/// before a flush, and nothing comes between the two: else flushed data would be ahead of their
/// mark, and what is replayed after a crash would be judged by its own future [log.last-batch].
///
/// Small writes wait in RecentWrites, where gets find them. When they are many, the list is sealed,
/// and the Drainer takes it to RocksDB while a new one fills. RocksDB then has a part of a list,
/// which is the state of no moment. So both lists are drained to their end before anything else is
/// written, a range is read, or a flush begins.
///
/// A replay fills one list, however long that gets. It is drained when the node's replays are over.
class RocksShard final : public storage::ShardData,
                         private FlushPolicy::Member,
                         private Drainer::Member {
 public:
  /// Reads the applied mark, from disk where it has to.
  static Result<std::unique_ptr<RocksShard>> Open(ShardPlace place);
  ~RocksShard() override;

  [[nodiscard]] Result<bool> Read(std::string_view key, storage::ReadDepth depth,
                                  const TakeValue& take) const override;
  [[nodiscard]] Result<storage::RangePage> Range(const storage::RangeQuery& query,
                                                 storage::ReadDepth depth) const override;
  [[nodiscard]] std::unique_ptr<storage::Cursor> OpenCursor() override;
  Status Apply(const std::vector<storage::Mutation>& mutations, storage::Applied applied,
               bool may_wait) override;
  void ExpectReplay(LogIndex last) override { last_replayed_ = last; }
  void Attach(storage::MemoryState* state) override;
  void Detach(storage::MemoryState* state) override;
  [[nodiscard]] storage::Applied applied() const override;
  [[nodiscard]] Result<storage::Applied> flushed_applied() const override;
  Status Flush() override;
  Status FlushUnlessFull() override;
  /// As Flush, or kDeadlineExceeded at `end`: then it goes on without the caller.
  Status FlushUntil(std::chrono::steady_clock::time_point end);
  [[nodiscard]] Status damage() const override {
    // Each tick asks, and the name is two cache misses away.
    if (!place_.damage.ok() || !place_.marks->any_met()) return place_.damage;
    return place_.marks->Met(place_.family->GetName());
  }
  [[nodiscard]] std::uint64_t size_bytes() const override;
  [[nodiscard]] ShardTime next_end() const override { return next_end_; }
  void set_next_end(ShardTime end) { next_end_ = end; }

  /// What was applied since the last flush began.
  struct Unflushed {
    std::uint64_t bytes = 0;
    /// Those of ranges among them.
    std::uint64_t deletes = 0;
    std::uint64_t range_deletes = 0;
    /// That flush has not ended.
    bool is_flushing = false;
  };
  /// Not on a loop.
  [[nodiscard]] Unflushed unflushed() const;
  /// As the FlushPolicy counts them: with the entries that changed nothing.
  [[nodiscard]] std::uint64_t unflushed_bytes() const override { return unflushed_bytes_; }
  /// Of both lists of recent writes.
  [[nodiscard]] std::size_t RecentBytes() const;
  /// The shard's time; 0 before the first Apply. Not on a loop.
  [[nodiscard]] ShardTime time() const;

  /// Flushes, and keeps everything from being applied as long as the lock is held: whoever flushes
  /// once more finds nothing to write. It waits for room on the disk without the lock. A wait for
  /// a compaction ends with an error of `may_wait`, or with damage(). Not on a loop.
  Result<std::unique_lock<std::mutex>> HoldForFlush(const std::function<Status()>& may_wait);
  /// Those of this replica that have begun; not beyond a full disk or an error. Not on a loop.
  void AwaitFlushesWhileThereIsRoom() const;

  [[nodiscard]] rocksdb::ColumnFamilyHandle* family() const { return place_.family; }

 private:
  RocksShard(ShardPlace place, storage::Applied applied);

  static Result<storage::Applied> ReadApplied(ShardPlace place, rocksdb::ReadTier tier);

  // FlushPolicy::Member
  [[nodiscard]] std::uint64_t unflushed_writes() const override { return unflushed_writes_; }
  [[nodiscard]] bool MayFlushEarly() const override;
  bool TryFlush() override;
  // Drainer::Member
  Drainer::Next DrainPiece() override;

  /// Holds nothing where it would have to wait and may not.
  static std::unique_lock<std::mutex> Lock(std::mutex* mutex, bool may_wait);
  /// Asks RocksDB. Incomplete: `depth` is not enough.
  rocksdb::Status Lookup(std::string_view key, storage::ReadDepth depth,
                         rocksdb::PinnableSlice* value) const;
  /// Holds view_mutex_ at a moment when RocksDB has all writes. kUnavailable when it would have to
  /// wait and may not.
  [[nodiscard]] Result<std::unique_lock<std::mutex>> TakeView(bool may_wait) const;
  /// Of what RocksDB has, with view_mutex_. Lets go of `until_viewed`, if that holds a lock,
  /// before it reads.
  [[nodiscard]] Result<storage::RangePage> ReadPage(
      const storage::RangeQuery& query, storage::ReadDepth depth,
      std::unique_lock<std::mutex> until_viewed) const;
  /// Whether a deleted range may hide many entries of a memtable, whose flush is not over yet. With
  /// view_mutex_.
  [[nodiscard]] bool HidesMany() const;
  /// For a call that joins RocksDB's queue of writers. kOverloaded: not without waiting.
  [[nodiscard]] Result<WriteGate::Pass> PassGate(bool may_wait) const;
  /// In both lists.
  [[nodiscard]] std::size_t RecentRows() const;
  /// Both lists together are short.
  [[nodiscard]] bool MayDrainOnLoop() const;
  /// As RecentBytes without a replayed list, which the FlushPolicy bounds.
  [[nodiscard]] std::size_t BoundedBytes() const;
  [[nodiscard]] bool HasSealed() const;
  [[nodiscard]] bool HasReplayed() const;
  /// The list behind a replayed one fills, and a replica whose lists are both full waits for them.
  /// With mutex_.
  [[nodiscard]] bool IsPressed() const;
  /// For the drainer. False: the replayed list is to wait, or cannot be sealed now.
  bool TakeReplayed();

  // With applying_ while nothing is sealed, or else with draining_.

  [[nodiscard]] rocksdb::WriteBatch BatchOf(const std::vector<storage::Mutation>& mutations) const;
  /// kOverloaded when it would have to wait and may not.
  Status Write(const std::vector<storage::Mutation>& mutations, bool may_wait) const;

  // With draining_.

  /// Writes the next piece of sealed_, or empties it after the last. False: it is empty now.
  Result<bool> WriteSealedPiece(bool may_wait) const;
  /// recent_ becomes sealed_, which was empty. With applying_, too.
  void Seal() const;

  // With applying_.

  Status MakeRoom(bool may_wait);
  /// Writes both lists, and empties them. Changes nothing that a reader sees. kOverloaded when it
  /// would have to wait and may not.
  Status Drain(bool may_wait) const;
  /// Whether recent_ may take what is replayed now, though it is full.
  [[nodiscard]] bool MayOverfill() const;
  /// Leaves recent_ to the drainer. False: it is not worth that, or the drainer is behind.
  bool TryHandOver();
  /// The disk has room, and the store no error.
  [[nodiscard]] bool CanFlushesEnd() const;
  /// Adds a delete for each entry of the range, of RocksDB and of `batch` itself; false: they are
  /// many, or not all in memory. Both lists are drained. Adds its bytes to `work`.
  bool DeleteFew(const storage::Mutation& range, std::vector<storage::Mutation>* batch,
                 std::size_t* work) const;
  /// The same changes, by DeleteFew where that is possible (decision 0028).
  [[nodiscard]] std::vector<storage::Mutation> WithoutSmallRanges(
      const std::vector<storage::Mutation>& mutations) const;
  /// In recent_, by the size of its value.
  [[nodiscard]] bool IsWorthWaiting(const storage::Mutation& mutation) const;
  /// To recent_.
  void Add(const std::vector<storage::Mutation>& mutations, bool overfills);
  /// Into recent_ where they fit, else behind it into RocksDB.
  Status Store(const std::vector<storage::Mutation>& mutations, bool may_wait);
  void CountUnflushed(std::int64_t bytes) const;
  /// Writes the applied mark and what the attached state has not written yet, if anything has
  /// changed.
  Status WriteLast(bool may_wait);
  /// WriteLast, and from there on a new memtable. Does not wait for the flush.
  Status BeginFlush(bool may_wait);
  /// As Flush. The wait ends with an error of `may_wait`.
  Status FlushWhile(const std::function<Status()>& may_wait);
  /// Begins a flush without a wait, or leaves a long list to the drainer first. Then the drainer
  /// begins it, or a later Apply or TryFlush: that one writes what has come meanwhile.
  void FlushSoon(std::unique_lock<std::mutex> applying);

  [[nodiscard]] bool IsFlushing() const;
  /// Of one that RocksDB makes for an export, behind one of ours.
  [[nodiscard]] bool FlushWouldWaitForCompaction() const;
  /// One that only makes reads or a start faster must not bring RocksDB near to slowing writes
  /// down.
  [[nodiscard]] bool HasRoomForEarlyFlush() const;
  /// Damaged data are not.
  [[nodiscard]] bool IsCompacted() const;
  [[nodiscard]] std::uint64_t Level0Tables() const;

  const ShardPlace place_;
  mutable RowCache rows_;
  mutable DeadRuns dead_runs_;
  mutable std::atomic<std::uint64_t> unflushed_bytes_{0};
  std::atomic<std::uint64_t> unflushed_writes_{0};
  /// Held while something is applied, or written that is not sealed. Locked before the others.
  mutable std::mutex applying_;
  storage::Applied written_;                     // Guarded by applying_.
  std::uint64_t unflushed_deletes_ = 0;          // Guarded by applying_.
  mutable DeletedRanges unflushed_ranges_;       // Guarded by applying_.
  mutable std::uint64_t unflushed_entries_ = 0;  // Guarded by applying_.
  /// The part of unflushed_bytes_ that takes no room. Guarded by applying_.
  std::uint64_t no_change_bytes_ = 0;
  /// Dead entries that deletes of ranges have come past since the last flush.
  mutable std::uint64_t passed_by_deletes_ = 0;  // Guarded by applying_.
  mutable bool hides_many_ = false;              // Guarded by view_mutex_.
  std::atomic<ShardTime> next_end_{ShardTime()};
  std::atomic<LogIndex> last_replayed_{LogIndex()};
  /// A flush waits for the lists: no further one is left to the drainer, or it would wait for ever.
  std::atomic<bool> flush_wanted_{false};  // Changed with applying_.
  /// Held while data and state change together, and while a range takes its view of both. Not while
  /// a flush is waited for.
  mutable std::mutex view_mutex_;
  ShardTime time_;  // Guarded by view_mutex_.
  /// Never held while the disk is waited for: a loop detaches its state. Locked behind view_mutex_.
  std::mutex state_mutex_;
  storage::MemoryState* state_ = nullptr;  // Guarded by state_mutex_.
  /// What a state that was detached had not written.
  std::vector<storage::Mutation> left_behind_;  // Guarded by state_mutex_.
  /// Held while a piece of sealed_ is written. Locked before mutex_ alone.
  mutable std::mutex draining_;
  mutable std::mutex mutex_;
  /// Changed with applying_ and mutex_, read with either.
  storage::Applied applied_;
  /// Changed with applying_ and mutex_, searched with mutex_.
  mutable RecentWrites recent_;
  /// What came before recent_. Changed with draining_ and mutex_, searched with mutex_.
  mutable RecentWrites sealed_;
  /// When recent_ is full, in per cent of what both may hold: replicas that fill up alike do not
  /// drain all at once.
  const std::uint64_t recent_share_;
};

}  // namespace ringfort::rocks
