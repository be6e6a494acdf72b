// Remembers the first error of RocksDB's background work or of a write: it is final.
#pragma once

#include <atomic>
#include <mutex>

#include <rocksdb/listener.h>

#include "ringfort/status.h"

namespace ringfort::rocks {

/// Shared by a store, its replicas' data and RocksDB's threads. Thread-safe.
class BackgroundErrors : public rocksdb::EventListener {
 public:
  /// Ok, or the first error ever: nothing that follows it can be relied on.
  [[nodiscard]] Status health() const;

  /// Keeps `error` unless there is one already.
  void Record(const Status& error);

  /// Called by RocksDB when a flush or compaction failed.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  /// Forbids it: to resume, RocksDB would flush all memtables, without their marks
  /// [log.last-batch].
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status /*error*/,
                            bool* auto_recovery) override {
    *auto_recovery = false;
  }

 private:
  mutable std::mutex mutex_;
  Status first_;
  /// Every apply asks: no lock is taken before there is an error.
  std::atomic<bool> has_failed_ = false;
};

}  // namespace ringfort::rocks
