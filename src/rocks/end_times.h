// How many entries of a data file end when: RocksDB keeps it with the file, so that nobody has to
// read the entries to know how much space the expired ones take.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include "base/ids.h"
#include "ringfort/status.h"

namespace ringfort::rocks {

/// A histogram of few steps, which get wider the further the ends lie apart.
class EndTimes {
 public:
  void Add(ShardTime end);
  /// Ended by then, for sure.
  [[nodiscard]] std::uint64_t EndedBy(ShardTime now) const;
  /// The first time by which more have ended than by `now`; 0: there is none.
  [[nodiscard]] ShardTime NextEnd(ShardTime now) const;
  [[nodiscard]] bool empty() const { return steps_.empty(); }

  /// Raw: how wide the steps are, in powers of two of a microsecond, 1 byte | for each step its
  /// number and its count, 8 bytes little-endian each.
  [[nodiscard]] std::string Encode() const;
  /// kCorruption when it is nothing of the kind.
  static Result<EndTimes> Decode(std::string_view raw);

 private:
  /// Ends in [number, number + 1) << width_.
  std::map<std::uint64_t, std::uint64_t> steps_;
  std::uint8_t width_ = 20;  // About a second.
};

/// Of the column families that hold entries.
class EndTimesCollectors final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context context) override;
  [[nodiscard]] const char* Name() const override { return "ringfort.EndTimes"; }
};

/// What the files of a family hold, by their properties.
struct TableSums {
  /// Tombstones and old versions too.
  std::uint64_t entries = 0;
  /// Of keys and values, not compressed.
  std::uint64_t bytes = 0;
  /// Tombstones, those of ranges among them.
  std::uint64_t deletes = 0;
  std::uint64_t range_deletes = 0;
  std::uint64_t expired = 0;
  /// As EndTimes::NextEnd.
  ShardTime next_end;
};

/// All 0 where the properties cannot be read.
TableSums SumTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, ShardTime now);

}  // namespace ringfort::rocks
