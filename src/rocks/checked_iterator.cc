#include "rocks/checked_iterator.h"

#include <string>
#include <utility>

#include "base/check.h"
#include "rocks/level0_guard.h"

namespace ringfort::rocks {

CheckedIterator::CheckedIterator(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                 const rocksdb::ReadOptions& options, std::size_t page_cache_bytes)
    : db_(db), family_(family), options_(options), page_cache_bytes_(page_cache_bytes) {
  rocksdb::ReadOptions watched = options;
  watched.fill_cache = true;
  // On kBlockCacheTier a table that is not open leaves no trace. So Watch keeps RocksDB from the
  // disk.
  watched.read_tier = rocksdb::kReadAllTier;
  HoldLevel0(watched);
  if (!failed_) Open(watched);
  if (!options.fill_cache) OpenWitness();
}

void CheckedIterator::HoldLevel0(rocksdb::ReadOptions options) {
  options.ignore_range_deletions = true;
  // It reads no block. But if it stays, a seek must not open table after table to find one.
  options.table_filter = [this](const rocksdb::TableProperties&) { return failed_; };
  Watch([&] { iterator_.reset(db_->NewIterator(options, family_)); });
}

void CheckedIterator::Open(rocksdb::ReadOptions options) {
  const std::unique_ptr<rocksdb::Iterator> holder = std::move(iterator_);
  const Level0Guard guard;  // For tables that have come since.
  options.table_filter = &Level0Guard::OnTable;
  Watch([&] { iterator_.reset(db_->NewIterator(options, family_)); });
}

std::string CheckedIterator::paused_at() const {
  std::string key;
  RF_CHECK(iterator_->GetProperty("rocksdb.iterator.internal-key", &key).ok());
  return key;
}

void CheckedIterator::GoOn(bool reverse) {
  const std::string key = paused_at();
  Watch([&] { reverse ? iterator_->SeekForPrev(key) : iterator_->Seek(key); });
}

void CheckedIterator::OpenWitness() {
  rocksdb::ReadOptions options = options_;
  options.fill_cache = false;
  options.max_skippable_internal_keys = 0;
  options.ignore_range_deletions = true;
  witness_.reset(db_->NewIterator(options, family_));
}

rocksdb::Status CheckedIterator::Check() {
  if (failed_ && options_.read_tier == rocksdb::kBlockCacheTier) {
    return rocksdb::Status::Incomplete("a block is not in the cache");
  }
  const rocksdb::Status own = iterator_->status();
  if (!failed_ || !(own.ok() || own.IsIncomplete())) return own;  // A pause is no cause.
  if (witness_ == nullptr) OpenWitness();
  witness_->SeekToFirst();
  while (witness_->Valid()) witness_->Next();
  if (!witness_->status().ok()) return witness_->status();
  return rocksdb::Status::IOError("a read of a table failed, and did not when it was repeated");
}

}  // namespace ringfort::rocks
