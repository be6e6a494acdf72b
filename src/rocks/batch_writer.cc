#include "rocks/batch_writer.h"

namespace ringfort::rocks {
namespace {

/// In bytes a second; 0 where writes are not slowed down. Takes RocksDB's mutex.
std::uint64_t SlowedRate(rocksdb::DB* db) {
  std::uint64_t rate = 0;
  db->GetIntProperty(rocksdb::DB::Properties::kActualDelayedWriteRate, &rate);
  return rate;
}

}  // namespace

rocksdb::Status BatchWriter::Write(rocksdb::DB* db, rocksdb::WriteBatch* batch, bool may_wait) {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  if (IsWorthTrying(db, may_wait)) {
    options.no_slowdown = true;
    rocksdb::Status written = db->Write(options, batch);
    if (!written.IsIncomplete()) return written;
    OnRefused(db, batch->GetDataSize());
  }
  if (!may_wait) return rocksdb::Status::Incomplete();
  const WriteGate::Closed closed(gate_);
  options.no_slowdown = false;
  return db->Write(options, batch);
}

bool BatchWriter::IsWorthTrying(rocksdb::DB* db, bool may_wait) {
  const Clock::time_point retry_at = retry_at_;
  if (retry_at == Clock::time_point()) return true;
  if (SlowedRate(db) > 0) return !may_wait && Clock::now() >= retry_at;
  retry_at_ = Clock::time_point();
  return true;
}

// Twice the time that these bytes cost: refusals then take at most half of the rate.
void BatchWriter::OnRefused(rocksdb::DB* db, std::uint64_t bytes) {
  const std::uint64_t rate = SlowedRate(db);
  if (rate > 0) retry_at_ = Clock::now() + std::chrono::microseconds(2 * bytes * 1'000'000 / rate);
}

}  // namespace ringfort::rocks
