// A memtable that searches for a key's place from where the key before went: sorted batches
// (decision 0032) then take a few steps for each key.
#pragma once

#include <atomic>
#include <cstddef>

#include <rocksdb/slice_transform.h>

namespace ringfort::rocks {

/// For ColumnFamilyOptions::memtable_insert_with_hint_prefix_extractor: one hint for all keys.
///
/// RocksDB 7.8 takes the same hint for a deleted range, which belongs into another list, and then
/// loses entries (its issue 5118). So no hint is given while a range is written. Thread-safe.
class InsertHints final : public rocksdb::SliceTransform {
 public:
  /// Lives as long as a write with a deleted range does. It holds for the whole process, since
  /// RocksDB may let another writer's thread insert the batch.
  class Pause {
   public:
    Pause() { ++pauses_; }
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;
    ~Pause() { --pauses_; }
  };

  [[nodiscard]] const char* Name() const override { return "ringfort.InsertHints"; }
  [[nodiscard]] rocksdb::Slice Transform(const rocksdb::Slice& /*key*/) const override {
    return {};
  }
  [[nodiscard]] bool InDomain(const rocksdb::Slice& /*key*/) const override { return pauses_ == 0; }

 private:
  static inline std::atomic<std::size_t> pauses_ = 0;
};

}  // namespace ringfort::rocks
