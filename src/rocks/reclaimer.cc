// Three steps, each dearer than the one before: the files' properties, a count, a merge.
#include "rocks/reclaimer.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>

#include "rocks/base_level.h"
#include "storage/encoding.h"

namespace ringfort::rocks {
namespace {

/// One in so many is dead before a merge pays: it reads and writes all the rest.
constexpr std::uint64_t kShare = 4;
constexpr std::uint64_t kShareWhenFull = 64;
/// Less is not worth new files.
constexpr std::uint64_t kDeadEntriesMin = 1000;
constexpr std::uint64_t kDeadBytesMin = std::uint64_t{256} << 10;

constexpr std::size_t kCountedAtOnceBytes = std::size_t{1} << 20;
/// A flush that takes longer waits for room, or behind others. The next run finds it done.
constexpr std::chrono::seconds kFlushMax{5};

bool IsWorthAMerge(std::uint64_t all, std::uint64_t live, std::uint64_t dead_min,
                   std::uint64_t share) {
  return all >= live + std::max(dead_min, all / share);
}

bool Has(const std::vector<rocksdb::SstFileMetaData>& files, const rocksdb::SstFileMetaData& file) {
  return std::ranges::contains(files, file.file_number, &rocksdb::SstFileMetaData::file_number);
}

/// The next that has files, or the last.
int NextLevel(const std::vector<rocksdb::LevelMetaData>& levels, int level) {
  const int last = levels.back().level;
  int next = std::min(level + 1, last);
  while (next < last && levels[next].files.empty()) ++next;
  return next;
}

}  // namespace

std::uint64_t Reclaimer::Run(storage::DiskRoom room) {
  RocksShard& shard = *place_.shard;
  const bool is_full = room != storage::DiskRoom::kEnough;
  const Moment moment{shard.applied(), is_full ? kShareWhenFull : kShare};
  // Before the files: a flush between the two looks must not hide them.
  const RocksShard::Unflushed unflushed = shard.unflushed();
  const ShardTime flushed_time = place_.budgets->filters->FlushedTime(shard.family()->GetID());
  const ShardTime now = std::max(flushed_time, shard.time());
  const TableSums tables = SumTables(place_.db, shard.family(), now);
  shard.set_next_end(tables.next_end);

  // A tombstone hides about one entry. Nothing tells how many a range hides, or how large they are.
  const std::uint64_t hinted = tables.expired + 2 * (tables.deletes + unflushed.deletes);
  const bool may_pay = tables.range_deletes + unflushed.range_deletes > 0 ||
                       (hinted > 0 && (is_full || hinted >= tables.entries / kShare));
  if (tables.entries == 0 || !may_pay) return tables.expired;
  if (in_vain_at_ == moment && place_.room_bytes() < room_wanted_) return tables.expired;
  in_vain_at_.reset();
  room_wanted_ = kAnyBytes;
  was_hindered_ = false;

  const std::optional<Count> count = CountAll(now);
  if (!count) return tables.expired;
  // Live entries in memory make the files look better than they are.
  const std::uint64_t bytes = tables.bytes + (is_full ? unflushed.bytes : 0);
  if (!IsWorthAMerge(tables.entries, count->live_entries, kDeadEntriesMin, moment.share) &&
      !IsWorthAMerge(bytes, count->live_bytes, kDeadBytesMin, moment.share)) {
    in_vain_at_ = moment;
    return tables.expired;
  }

  // A merge knows only the writes and the time that are in files [expiry.flushed-time].
  const bool has_expired = tables.expired > 0 || count->expired_bytes > 0;
  const RocksShard::Unflushed counted = shard.unflushed();
  const bool may_merge =
      counted.deletes == 0 && !counted.is_flushing && (!has_expired || flushed_time == now);
  const bool is_flushed = (may_merge && counted.bytes == 0) || Flush(counted.bytes, *count);
  // What is overwritten in memory only is written once more: then the count bounds nothing.
  const bool all = (is_flushed || may_merge) &&
                   MergeAll(is_flushed ? count->live_bytes : kAnyBytes, has_expired);
  if (!was_hindered_) in_vain_at_ = moment;
  return all ? 0 : tables.expired;
}

bool Reclaimer::Flush(std::uint64_t unflushed_bytes, const Count& count) {
  std::uint64_t bytes = std::min(unflushed_bytes, count.live_bytes + count.expired_bytes);
  // With one more file on level 0 RocksDB may merge that, and it does not look for room.
  const std::vector<rocksdb::LevelMetaData> levels = Levels();
  const int trigger =
      place_.db->GetOptions(place_.shard->family()).level0_file_num_compaction_trigger;
  if (std::ssize(levels.front().files) + 1 >= trigger) {
    bytes +=
        std::min(bytes + levels.front().size + levels[NextLevel(levels, 0)].size, count.live_bytes);
  }
  if (!HasRoomFor(bytes)) return false;
  // With a small base level RocksDB would merge sooner, and further down, than was counted here.
  was_hindered_ =
      !SetBaseBytes(place_.db, place_.gate, place_.shard->family(), kBaseLevelBytesMax).ok() ||
      !place_.shard->FlushUntil(std::chrono::steady_clock::now() + kFlushMax).ok();
  return !was_hindered_;
}

std::optional<Reclaimer::Count> Reclaimer::CountAll(ShardTime now) {
  Count found;
  const storage::Cursor::Visit count = [&](std::string_view key, std::string_view value) {
    const bool is_live = !storage::MayBeDropped(key, value, now);
    found.live_entries += is_live ? 1 : 0;
    (is_live ? found.live_bytes : found.expired_bytes) += key.size() + value.size();
  };
  const std::unique_ptr<storage::Cursor> cursor = place_.shard->OpenCursor();
  while (!place_.is_over()) {
    const Result<bool> more = cursor->Next(kCountedAtOnceBytes, count);
    if (more.status().code() == Code::kCorruption) {
      place_.marks->OnCompacted(place_.shard->family()->GetName(),
                                rocksdb::Status::Corruption(more.status().message()));
    }
    if (!more.ok()) break;
    if (!*more) return found;
  }
  return std::nullopt;
}

bool Reclaimer::HasRoomFor(std::uint64_t bytes) {
  if (bytes <= place_.room_bytes()) return true;
  room_wanted_ = std::min(room_wanted_, bytes);
  return false;
}

std::vector<rocksdb::LevelMetaData> Reclaimer::Levels() const {
  rocksdb::ColumnFamilyMetaData tables;
  place_.db->GetColumnFamilyMetaData(place_.shard->family(), &tables);
  return std::move(tables.levels);
}

// Not by CompactRange: that flushes the memtable first, without the applied mark [log.last-batch].
// In pieces, since a piece cannot be cancelled. From the top down, since a tombstone has to meet
// what it hides.
bool Reclaimer::MergeAll(std::uint64_t live_bytes, bool has_expired) {
  const std::vector<rocksdb::LevelMetaData> before = Levels();
  bool all = before.front().files.empty() || Merge(0, before.front().files, live_bytes);
  for (std::size_t level = 1; level < before.size(); ++level) {
    const bool is_last = level + 1 == before.size();
    // Where tombstones have stayed above, a piece writes again what they hide.
    if (!all && is_last && !has_expired) break;
    const std::uint64_t bytes_max = all ? live_bytes : kAnyBytes;
    // What has just come down to the last level is merged already.
    const Files files = is_last ? before.back().files : Levels()[level].files;
    for (const rocksdb::SstFileMetaData& file : files) {
      if (place_.is_over()) return false;
      all = Merge(static_cast<int>(level), {file}, bytes_max) && all;
    }
  }
  return all;
}

bool Reclaimer::Merge(int level, const Files& files, std::uint64_t bytes_max) {
  const std::vector<rocksdb::LevelMetaData> levels = Levels();
  std::vector<std::string> names;
  std::uint64_t bytes = 0;
  std::string first = files.front().smallestkey;
  std::string last = files.front().largestkey;
  for (const rocksdb::SstFileMetaData& file : files) {
    if (!Has(levels[level].files, file)) continue;  // It went with another piece.
    names.push_back(file.name);
    bytes += file.size;
    first = std::min(first, file.smallestkey);
    last = std::max(last, file.largestkey);
  }
  if (names.empty()) return true;

  const int to_level = NextLevel(levels, level);
  for (const rocksdb::SstFileMetaData& below : levels[to_level].files) {
    const bool overlaps = below.smallestkey <= last && first <= below.largestkey;
    if (to_level != level && overlaps) bytes += below.size;
  }
  // Damaged files are left as they are.
  if (!HasRoomFor(std::min(bytes, bytes_max)) || !place_.shard->damage().ok()) return false;

  rocksdb::CompactionOptions options;
  options.compression = place_.budgets->column_family.compression_per_level.back();
  options.output_file_size_limit = place_.budgets->column_family.target_file_size_base;
  rocksdb::ColumnFamilyHandle* const family = place_.shard->family();
  const rocksdb::Status merged = place_.db->CompactFiles(options, family, names, to_level);
  place_.marks->OnCompacted(family->GetName(), merged);  // Of these RocksDB tells no listener.
  was_hindered_ = was_hindered_ || !merged.ok();
  return merged.ok();
}

}  // namespace ringfort::rocks
