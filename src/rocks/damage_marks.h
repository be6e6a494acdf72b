// Which column families cannot be read in full.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <string>

#include <rocksdb/listener.h>

#include "ringfort/status.h"

namespace ringfort::rocks {

/// A compaction that meets a damaged block fails, and RocksDB would begin with the same one again
/// and again, also after each start. So the column family is marked by a file beside the data,
/// before the error is known to anybody. Thread-safe.
class DamageMarks : public rocksdb::EventListener {
 public:
  explicit DamageMarks(std::string dir) : dir_(std::move(dir)) {}

  /// Called by RocksDB.
  void OnCompactionCompleted(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) override {
    OnCompacted(info.cf_name, info.status);
  }
  /// Marks the column family where the compaction has met damage.
  void OnCompacted(const std::string& family, const rocksdb::Status& status);

  /// Marks the column family. False: the mark may not last.
  bool Add(const std::string& family, const std::string& why) const;
  /// Ok, or kCorruption: the column family is marked. Reads the disk.
  [[nodiscard]] Status Of(const std::string& family) const;
  /// Ok, or kCorruption: a compaction of this process met the damage. Never waits for the disk.
  [[nodiscard]] Status Met(const std::string& family) const;
  /// False: Met is ok for every column family.
  [[nodiscard]] bool any_met() const { return any_met_.load(std::memory_order_acquire); }
  /// It was dropped.
  void Remove(const std::string& family);

 private:
  [[nodiscard]] std::string PathOf(const std::string& family) const;

  const std::string dir_;
  std::atomic<bool> any_met_{false};
  mutable std::mutex mutex_;
  /// By column family: why.
  std::map<std::string, std::string> met_;  // Guarded by mutex_.
};

}  // namespace ringfort::rocks
