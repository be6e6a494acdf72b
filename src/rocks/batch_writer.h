// Takes batches to RocksDB, also while that slows writes down or stops them.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include "rocks/background_errors.h"

namespace ringfort::rocks {

/// No write waits inside RocksDB: nothing could end that wait, and drops, marks and flushes would
/// queue up behind it [node.held-writes]. Writes wait here, and ask again. Thread-safe.
class BatchWriter {
 public:
  using Clock = std::chrono::steady_clock;

  explicit BatchWriter(const BackgroundErrors* errors) : errors_(errors) {}

  /// Without RocksDB's own log. Incomplete: it is held up, and may not wait, or the store has
  /// failed meanwhile. ShutdownInProgress: it was given up. Neither has written anything.
  rocksdb::Status Write(rocksdb::DB* db, rocksdb::WriteBatch* batch, bool may_wait);

  /// From then on, writes that are held up are given up.
  void GiveUpAt(Clock::time_point end) { give_up_at_ = end; }
  [[nodiscard]] bool HasGivenUp() const { return Clock::now() >= give_up_at_.load(); }

 private:
  /// Incomplete: refused, or not worth asking yet.
  rocksdb::Status Try(rocksdb::DB* db, rocksdb::WriteBatch* batch);
  rocksdb::Status TryInTurn(rocksdb::DB* db, rocksdb::WriteBatch* batch);
  rocksdb::Status KeepTrying(rocksdb::DB* db, rocksdb::WriteBatch* batch);

  const BackgroundErrors* const errors_;
  /// When RocksDB is worth asking again. Zero once its slowdown is over.
  std::atomic<Clock::time_point> next_at_;
  std::atomic<Clock::time_point> give_up_at_{Clock::time_point::max()};

  /// Of the writes that had to wait: how many have come, and how many have left. Changed with
  /// mutex_.
  std::atomic<std::uint64_t> came_{0};
  std::atomic<std::uint64_t> left_{0};
  std::mutex mutex_;
  std::condition_variable one_left_;
};

}  // namespace ringfort::rocks
