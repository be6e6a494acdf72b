// Knows the moment at which RocksDB 7.8 cannot bear a table that does not open (decision 0036).
#pragma once

#include <rocksdb/table_properties.h>

namespace ringfort::rocks {

/// A new iterator opens all tables of level 0, the newest first. One that fails gets the deleted
/// ranges of the one before it, which are then freed twice.
///
/// A guard lives while this thread makes an iterator. One at a time on a thread.
class Level0Guard {
 public:
  Level0Guard() { OfThread() = this; }
  ~Level0Guard() { OfThread() = nullptr; }
  Level0Guard(const Level0Guard&) = delete;
  Level0Guard& operator=(const Level0Guard&) = delete;

  /// For ReadOptions::table_filter, which is told of each table that has opened. Lets all pass.
  static bool OnTable(const rocksdb::TableProperties& table) {
    if (OfThread() != nullptr) OfThread()->is_behind_ranges_ = table.num_range_deletions > 0;
    return true;
  }
  /// Whether the next table of this thread has to open.
  static bool MustOpen() { return OfThread() != nullptr && OfThread()->is_behind_ranges_; }

 private:
  static Level0Guard*& OfThread() {
    thread_local Level0Guard* guard = nullptr;
    return guard;
  }

  bool is_behind_ranges_ = false;
};

}  // namespace ringfort::rocks
