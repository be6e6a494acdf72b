// The shards' data on disk: one RocksDB for a node, one column family for a replica.
//
// Nothing is written ahead: the Raft log is the write-ahead log. A crash takes each replica back to
// what it had flushed, its applied mark with it, and the log is replayed from there.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include "ringfort/status.h"
#include "rocks/background_errors.h"
#include "rocks/base_level.h"
#include "rocks/batch_writer.h"
#include "rocks/damage_marks.h"
#include "rocks/dropped_families.h"
#include "rocks/import_room.h"
#include "rocks/reclaimer.h"
#include "rocks/rocks_options.h"
#include "rocks/rocks_shard.h"
#include "rocks/snapshot_files.h"
#include "rocks/temporary_dirs.h"
#include "rocks/waiting_scans.h"
#include "rocks/work_meter.h"
#include "rocks/write_gate.h"
#include "storage/shard_store.h"

namespace ringfort::rocks {

/// Which RocksDB this program has, for people.
std::string RocksVersion();

/// Thread-safe. Outlives every ShardData, Snapshot and Import that it handed out.
class RocksStore : public storage::ShardStore {
 public:
  /// Opens the store in `options.dir`, or makes it. Reads and writes the disk.
  ///
  /// kWrongCluster: the data belong to another incarnation. kCorruption: data are missing where
  /// `expect_existing` says they must be, or the files are damaged. kIoError: another process has
  /// the directory, or it cannot be read or written.
  static Result<std::unique_ptr<RocksStore>> Open(Options options);
  /// The maps that the files in `dir` hold, which nobody has open. Changes nothing.
  static Result<std::vector<Name>> ListIn(const std::string& dir);

  /// Flushes for at most `flush_on_close_for` and closes the files. Nobody holds a ShardData,
  /// Snapshot or Import.
  ~RocksStore() override;

  [[nodiscard]] std::vector<Name> List() const override;
  Status Create(const std::vector<Name>& names) override;
  /// Whoever opens the same name while it is open gets the same object.
  Result<std::shared_ptr<storage::ShardData>> Open(Name name) override;
  /// The files of a map that is being flushed or compacted stay until FinishDrops.
  Status Drop(Name name) override;
  Status MarkDamaged(Name name, const Status& damage) override;
  Result<std::shared_ptr<storage::Snapshot>> Export(Name name) override;
  Result<std::unique_ptr<storage::Import>> BeginImport(
      Name name, storage::Applied applied, std::vector<storage::SnapshotFile> files) override;

  /// Gives back the space of deleted and expired entries, as Reclaimer::Run says, in every map that
  /// was opened. Takes its time. `between` is called after each map, and may use the store. One
  /// caller.
  void Reclaim(
      storage::DiskRoom room = storage::DiskRoom::kEnough,
      const std::function<void()>& between = [] {});
  /// How many entries had expired, when Reclaim looked last, and still take space.
  [[nodiscard]] std::uint64_t expired_entries() const { return expired_entries_; }

  /// As FlushPolicy::FlushEarly. Does nothing during a replay.
  [[nodiscard]] Duration FlushEarly() {
    return replay_->IsUnderWay() ? Duration(0) : budgets_.flushes->FlushEarly();
  }

  /// Removes the files of dropped maps whose flush or compaction has ended since (decision 0086).
  /// To be called every few seconds. Not on a loop.
  void FinishDrops() { dropped_->Release(db_.get()); }

  /// Looks whether the disk has room for tables that are removed slowly (rocks/trash.h). To be
  /// called every few seconds.
  void PaceRemovals() const { budgets_.trash.SetRoom(SpareBytes()); }

  /// Gives up to four replicas the base level that fits their flushes (rocks/base_level.h), and
  /// returns how many. Each takes a sync. Does nothing during a replay, or while writes are
  /// stopped. The caller is that of Reclaim.
  int FitBaseLevels();

  /// Calls MarkDamaged for each map that is not open and whose compaction has met damage, or
  /// RocksDB would try it for ever. A replica marks its own; a void or quarantined copy has none.
  /// To be called every few seconds. Not on a loop.
  void MarkFailedCompactions();

  /// What flushes and compactions have written.
  [[nodiscard]] const WorkMeter& work() const { return *work_; }
  /// Since it was opened. It grows during a flush, which may take minutes. Counted only with
  /// Options::background_bytes_per_second. Thread-safe.
  [[nodiscard]] std::uint64_t flushed_bytes() const { return budgets_.progress->total_bytes(); }
  /// Deleted entries that reads of ranges had to come past since the store was opened.
  [[nodiscard]] std::uint64_t tombstones_skipped() const { return tombstones_skipped_; }

  /// Ok, or why ReadDepth::kPageCache goes no further than kMemory.
  [[nodiscard]] const Status& page_cache_reads() const { return page_cache_reads_; }

  /// Ok, or the first error of a write, flush or compaction. It is final: Apply and Flush fail with
  /// it from then on, and the node must stop.
  [[nodiscard]] Status health() const { return errors_->health(); }

  /// The store is to be closed: from now on a write that finds the disk full calls
  /// WriteFailureHooks::on_closed_while_full instead of waiting, and exports and imports end with
  /// kCancelled. So do flushes and writes that still wait after `flush_on_close_for`; of a write
  /// that is final, as in health(). Before anybody waits for those who flush it. Thread-safe.
  void EndWaiting();
  [[nodiscard]] bool is_closing() const override { return closing_; }
  /// Does now what the destructor would: flushes all maps for which there is room. Whether that
  /// was all of them, and in time. Once, after EndWaiting, when nobody else uses the store.
  bool FlushBeforeClose();

  /// What RocksDB says of itself in its own words; with `shard`, of that one's data. Thread-safe.
  [[nodiscard]] std::string Describe(std::optional<ShardId> shard) const;
  /// What RocksDB says of itself, by its properties' names. Thread-safe.
  [[nodiscard]] std::vector<std::pair<std::string, std::uint64_t>> Figures() const;
  /// Two of these figures, for a fraction of the work with many shards. Thread-safe.
  [[nodiscard]] std::uint64_t PendingCompactionBytes() const;
  [[nodiscard]] bool IsWriteStopped() const;
  /// RocksDB has stopped them, or they lack memory. Thread-safe.
  [[nodiscard]] bool DoWritesWait() const {
    return budgets_.flushes->IsExhausted() || IsWriteStopped();
  }
  /// How many files all maps have, by their level. Thread-safe.
  [[nodiscard]] std::vector<std::uint64_t> FilesByLevel() const;

 private:
  struct Family {
    rocksdb::ColumnFamilyHandle* handle = nullptr;
    /// Since it was opened first: it knows what memory holds, also while nobody has it open.
    std::unique_ptr<RocksShard> shard = nullptr;
    std::weak_ptr<RocksShard> open = {};
    /// With `shard`.
    std::unique_ptr<Reclaimer> reclaimer = nullptr;
    /// As it was found when the store was opened, or marked since.
    Status damage = {};
  };

  explicit RocksStore(Options options);

  [[nodiscard]] Status CheckRoom() const;
  /// All column families of the directory.
  [[nodiscard]] Result<std::vector<rocksdb::ColumnFamilyDescriptor>> Describe(bool exists) const;
  void RemoveUnnamedTables() const;
  Status OpenFiles(bool exists);
  Status CheckFormat();
  Status CheckIncarnation();
  Result<std::shared_ptr<RocksShard>> OpenShard(Name name);
  [[nodiscard]] Status CheckNotThere(Name name) const;
  [[nodiscard]] IoBudget io_budget() const { return {budgets_.db.rate_limiter.get(), &closing_}; }
  Status Adopt(Name name, const rocksdb::ExportImportFilesMetaData& tables);
  [[nodiscard]] storage::DiskSpace Space() const;
  /// As Reclaimer::Place::room_bytes.
  [[nodiscard]] std::uint64_t BytesForMerges() const;
  /// What is free, less the reserve.
  [[nodiscard]] std::uint64_t SpareBytes() const;
  /// Makes, imports, alters or drops column families by `change`, which nobody on a loop waits for.
  /// The caller has waited for room before it took any lock: inside, all who write or list would
  /// wait with it.
  rocksdb::Status ChangeFamilies(const std::function<rocksdb::Status()>& change);
  /// From when a column family is there, until before its handle is destroyed. With mutex_.
  void Register(Name name, rocksdb::ColumnFamilyHandle* handle);
  void Unregister(Name name, rocksdb::ColumnFamilyHandle* handle);
  /// Calls `work` without the lock, and keeps the map from being dropped meanwhile. Not for one
  /// that is gone, damaged, or was never opened. One caller.
  void Maintain(Name name, const std::function<void(const Family&)>& work);
  /// False: it stays as it is.
  bool FitBaseLevel(const RocksShard& shard, std::uint64_t flush_bytes);

  const Options options_;
  bool flushed_before_close_ = false;
  const std::shared_ptr<BackgroundErrors> errors_;
  const std::shared_ptr<DroppedFamilies> dropped_ = std::make_shared<DroppedFamilies>();
  const std::shared_ptr<WorkMeter> work_ = std::make_shared<WorkMeter>();
  const std::shared_ptr<FlushSizes> flush_sizes_ = std::make_shared<FlushSizes>();
  const std::shared_ptr<ReplayWatch> replay_ =
      std::make_shared<ReplayWatch>(options_.replay_pause_max);
  const std::shared_ptr<DamageMarks> marks_;
  const Budgets budgets_;
  TemporaryDirs temporary_;
  ImportRoom import_room_;
  WriteGate gate_;
  BatchWriter writer_{errors_.get()};
  WaitingScans waiting_scans_;
  Drainer drainer_;
  std::unique_ptr<rocksdb::DB> db_;
  rocksdb::ColumnFamilyHandle* default_family_ = nullptr;
  Status page_cache_reads_{Code::kUnsupported, "as was asked for"};

  std::atomic<std::uint64_t> tombstones_skipped_{0};
  std::atomic<std::uint64_t> expired_entries_{0};
  /// Ends Reclaim, exports and imports after the piece that they have under way.
  std::atomic<bool> closing_{false};

  mutable std::mutex mutex_;
  std::map<Name, Family> families_;  // Guarded by mutex_.
  /// Maps that are used without the lock: those that are being opened, and the one that is
  /// maintained.
  std::set<Name> opening_;          // Guarded by mutex_.
  std::optional<Name> maintained_;  // Guarded by mutex_.
  std::condition_variable family_released_;
  /// That map is to be dropped, or was found damaged.
  std::atomic<bool> reclaim_unwanted_{false};

  /// For the figures, which must not wait for the disk as mutex_ does. Locked after that.
  mutable std::mutex handles_mutex_;
  std::map<Name, rocksdb::ColumnFamilyHandle*> handles_;  // Guarded by handles_mutex_.
};

}  // namespace ringfort::rocks
