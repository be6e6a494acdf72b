// An iterator that never goes on behind a read that has failed (decision 0036).
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>

#include "rocks/page_cache.h"
#include "rocks/read_watch.h"

namespace ringfort::rocks {

/// As rocksdb::Iterator, which in RocksDB 7.8 forgets an error that it meets at the border of a
/// table or in a deleted range, and leaves out the rest of that level [snapshot.iterator-status].
/// An error is final. One thread at a time.
class CheckedIterator {
 public:
  /// The database is set up for ReadWatch and PageCacheOnly. `family` outlives this, unless
  /// `options` are without fill_cache, as those of a long walk are. On kBlockCacheTier it may also
  /// read `page_cache_bytes` in all.
  CheckedIterator(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                  const rocksdb::ReadOptions& options, std::size_t page_cache_bytes = 0);
  CheckedIterator(const CheckedIterator&) = delete;
  CheckedIterator& operator=(const CheckedIterator&) = delete;

  void SeekToFirst() {
    Watch([this] { iterator_->SeekToFirst(); });
  }
  void SeekToLast() {
    Watch([this] { iterator_->SeekToLast(); });
  }
  void Seek(const rocksdb::Slice& key) {
    Watch([&] { iterator_->Seek(key); });
  }
  void Next() {
    Watch([this] { iterator_->Next(); });
  }
  void Prev() {
    Watch([this] { iterator_->Prev(); });
  }
  /// It has stopped at ReadOptions::max_skippable_internal_keys, and can go on from there: perhaps
  /// with the entry that it showed last.
  [[nodiscard]] bool paused() const { return !failed_ && iterator_->status().IsIncomplete(); }
  [[nodiscard]] std::string paused_at() const;
  void GoOn(bool reverse);

  [[nodiscard]] bool Valid() const { return !failed_ && iterator_->Valid(); }
  [[nodiscard]] rocksdb::Slice key() const { return iterator_->key(); }
  [[nodiscard]] rocksdb::Slice value() const { return iterator_->value(); }
  /// Its status. Of an error that RocksDB has forgotten, it reads the range again for the cause.
  [[nodiscard]] rocksdb::Status Check();

 private:
  void Watch(const auto& step) {
    ReadWatch watch(options_.fill_cache);
    if (options_.read_tier == rocksdb::kBlockCacheTier) {
      PageCacheOnly scope(page_cache_bytes_);
      step();
      page_cache_bytes_ = scope.bytes_left();
      failed_ = failed_ || scope.missed();
    } else {
      step();
    }
    failed_ = failed_ || watch.saw_failure();
  }
  /// Opens the tables of level 0 where they may fail (rocks/level0_guard.h): by an iterator that
  /// knows nothing of deleted ranges. It keeps them open. If one fails, it only tells the error.
  void HoldLevel0(rocksdb::ReadOptions options);
  /// Replaces that iterator.
  void Open(rocksdb::ReadOptions options);
  void OpenWitness();

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const family_;
  const rocksdb::ReadOptions options_;
  /// What is left of them.
  std::size_t page_cache_bytes_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
  /// One that knows nothing of deleted ranges: it shows too much, but forgets no error.
  std::unique_ptr<rocksdb::Iterator> witness_;
  bool failed_ = false;
};

}  // namespace ringfort::rocks
