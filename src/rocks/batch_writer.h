// Takes batches to RocksDB, also while that slows writes down or stops them.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include "rocks/write_gate.h"

namespace ringfort::rocks {

/// RocksDB counts a write that it refuses against the rate of those that it slows down
/// (WriteController::GetDelay). So after a refusal it is asked seldom. Thread-safe.
class BatchWriter {
 public:
  explicit BatchWriter(WriteGate* gate) : gate_(gate) {}

  /// Without RocksDB's own log. Incomplete: it would be held up, and may not wait. One that is held
  /// up closes the gate [node.loop-writes]; one that may not wait needs a pass.
  rocksdb::Status Write(rocksdb::DB* db, rocksdb::WriteBatch* batch, bool may_wait);

 private:
  using Clock = std::chrono::steady_clock;

  /// Whether a write that does not wait is worth trying.
  bool IsWorthTrying(rocksdb::DB* db, bool may_wait);
  void OnRefused(rocksdb::DB* db, std::uint64_t bytes);

  WriteGate* const gate_;
  /// The end of the pause behind the last refusal. Zero once that slowdown is over.
  std::atomic<Clock::time_point> retry_at_;
};

}  // namespace ringfort::rocks
