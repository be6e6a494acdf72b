#include "rocks/batch_writer.h"

#include <thread>

namespace ringfort::rocks {
namespace {

/// RocksDB adds to what slowed writes may take as often.
constexpr std::chrono::milliseconds kHeldWritePause{1};

/// In bytes a second; 0 where writes are not slowed down. Takes RocksDB's mutex.
std::uint64_t SlowedRate(rocksdb::DB* db) {
  std::uint64_t rate = 0;
  db->GetIntProperty(rocksdb::DB::Properties::kActualDelayedWriteRate, &rate);
  return rate;
}

std::chrono::microseconds TimeOf(const rocksdb::WriteBatch& batch, std::uint64_t bytes_per_second) {
  return std::chrono::microseconds(1 + batch.GetDataSize() * 1'000'000 / bytes_per_second);
}

}  // namespace

rocksdb::Status BatchWriter::Write(rocksdb::DB* db, rocksdb::WriteBatch* batch, bool may_wait) {
  const bool is_next = came_ == left_;
  rocksdb::Status written = is_next ? Try(db, batch) : rocksdb::Status::Incomplete();
  return written.IsIncomplete() && may_wait ? TryInTurn(db, batch) : written;
}

// RocksDB counts a write against the rate of those that it slows down, also one that it refuses
// (WriteController::GetDelay). So it is asked only at that rate, and a refusal costs twice.
rocksdb::Status BatchWriter::Try(rocksdb::DB* db, rocksdb::WriteBatch* batch) {
  if (const Clock::time_point next_at = next_at_; next_at != Clock::time_point()) {
    const std::uint64_t rate = SlowedRate(db);
    if (rate > 0 && Clock::now() < next_at) return rocksdb::Status::Incomplete();
    next_at_ = rate > 0 ? next_at + TimeOf(*batch, rate) : Clock::time_point();
  }
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  options.no_slowdown = true;
  rocksdb::Status written = db->Write(options, batch);
  if (const std::uint64_t rate = written.IsIncomplete() ? SlowedRate(db) : 0; rate > 0) {
    next_at_ = Clock::now() + 2 * TimeOf(*batch, rate);
  }
  return written;
}

rocksdb::Status BatchWriter::TryInTurn(rocksdb::DB* db, rocksdb::WriteBatch* batch) {
  std::unique_lock lock(mutex_);
  const std::uint64_t before = came_++;
  one_left_.wait(lock, [&] { return left_ == before; });
  lock.unlock();
  rocksdb::Status written = KeepTrying(db, batch);
  lock.lock();
  ++left_;
  one_left_.notify_all();
  return written;
}

rocksdb::Status BatchWriter::KeepTrying(rocksdb::DB* db, rocksdb::WriteBatch* batch) {
  while (true) {
    rocksdb::Status written = Try(db, batch);
    if (!written.IsIncomplete() || !errors_->health().ok()) return written;
    if (HasGivenUp()) return rocksdb::Status::ShutdownInProgress();
    std::this_thread::sleep_for(kHeldWritePause);
  }
}

}  // namespace ringfort::rocks
