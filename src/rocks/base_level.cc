#include "rocks/base_level.h"

#include <algorithm>
#include <string>

#include "rocks/family_name.h"

namespace ringfort::rocks {
namespace {

/// Below these two, the further level costs more than the smaller one saves.
constexpr std::uint64_t kBaseLevelBytesMin = std::uint64_t{16} << 20;
constexpr std::uint64_t kFlushesPerBaseLevel = 32;
/// A single one may be small by chance: it was made for an export, or to cut the log.
constexpr std::uint64_t kFlushesPerSample = 4;

}  // namespace

std::optional<std::uint64_t> BetterBaseBytes(LevelSizes sizes) {
  const std::uint64_t fitting =
      std::clamp(kFlushesPerBaseLevel * sizes.flush_bytes, kBaseLevelBytesMin, kBaseLevelBytesMax);
  // Few data stay in one level: that takes less space, and is read faster.
  const bool is_too_large = std::min(sizes.base_bytes, sizes.data_bytes) >= 2 * fitting;
  const bool is_too_small = fitting >= 2 * sizes.base_bytes;
  if (is_too_large || is_too_small) return fitting;
  return std::nullopt;
}

rocksdb::Status SetBaseBytes(rocksdb::DB* db, WriteGate* gate, rocksdb::ColumnFamilyHandle* family,
                             std::uint64_t bytes) {
  if (db->GetOptions(family).max_bytes_for_level_base == bytes) return rocksdb::Status::OK();
  const WriteGate::Closed closed(gate);
  return db->SetOptions(family, {{"max_bytes_for_level_base", std::to_string(bytes)}});
}

std::optional<FlushSizes::Sample> FlushSizes::Take() {
  const std::lock_guard lock(mutex_);
  if (ready_.empty()) return std::nullopt;
  const auto taken = sums_.extract(ready_.front());
  ready_.pop_front();
  return Sample{taken.key(), taken.mapped().bytes / taken.mapped().flushes};
}

void FlushSizes::Forget(Name name) {
  const std::lock_guard lock(mutex_);
  sums_.erase(name);
  std::erase(ready_, name);
}

void FlushSizes::OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& info) {
  const std::optional<Name> name = ParseFamilyName(info.cf_name);
  if (!name) return;
  const std::lock_guard lock(mutex_);
  Sum& sum = sums_[*name];
  sum.bytes += info.table_properties.data_size;
  if (++sum.flushes == kFlushesPerSample) ready_.push_back(*name);
}

}  // namespace ringfort::rocks
