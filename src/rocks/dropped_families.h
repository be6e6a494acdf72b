// Keeps a dropped column family until RocksDB's own threads are done with it (decision 0086).
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

namespace ringfort::rocks {

/// A flush or compaction of RocksDB 7.8 lets go of its column family, and then reads that family's
/// options to tell that its writes are no longer stalled (SuperVersionContext::Clean). So the last
/// handle of a dropped family has to outlive the job.
///
/// For a database that runs one flush and one compaction at a time. One that closes runs more, and
/// releases nothing before all have ended. Thread-safe.
class DroppedFamilies final : public rocksdb::EventListener {
 public:
  /// Takes the handle over.
  void Add(rocksdb::ColumnFamilyHandle* dropped);
  /// Destroys the handles that no job may use, and removes their files. Waits for no job. Not on a
  /// loop.
  void Release(rocksdb::DB* db);

  void OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& info) override {
    last_flushed_ = info.cf_id;
  }
  void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) override {
    last_compacted_ = info.cf_id;
  }

 private:
  [[nodiscard]] bool MayBeInUse(rocksdb::DB* db, std::uint32_t family) const;

  // At first the default family, which is never dropped.
  std::atomic<std::uint32_t> last_flushed_{0};
  std::atomic<std::uint32_t> last_compacted_{0};

  std::mutex mutex_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;  // Guarded by mutex_.
};

}  // namespace ringfort::rocks
