// How a replica's data are read: one key, a range, all of them, or how much they are.
#include <utility>

#include "base/disk_wait.h"
#include "rocks/checked_iterator.h"
#include "rocks/page_cache.h"
#include "rocks/page_effort.h"
#include "rocks/read_breaker.h"
#include "rocks/rocks_shard.h"
#include "rocks/rocks_status.h"
#include "storage/encoding.h"
#include "storage/failed_cursor.h"
#include "storage/page_builder.h"

namespace ringfort::rocks {
namespace {

using storage::RangePage;
using storage::RangeQuery;
using storage::ReadDepth;

/// Deleted or overwritten entries between two that a range read finds. More than overwriting alone
/// makes: of one key, RocksDB passes over eight (max_sequential_skip_in_iterations), then seeks.
constexpr std::uint64_t kSkippedInMemoryMax = 64;

/// Of the blocks for one key or page. To check and unpack more takes too long for a loop.
constexpr std::size_t kPageCacheBytesMax = std::size_t{64} << 10;

/// Fewer dead entries are walked sooner than they are noted.
constexpr std::uint64_t kDeadRunMin = 16;
/// A replica's dead runs take at most this part of what its recent writes may.
constexpr std::size_t kDeadRunsShare = 4;

rocksdb::ReadOptions AtDepth(ReadDepth depth) {
  rocksdb::ReadOptions options;
  if (depth != ReadDepth::kDisk) {
    options.read_tier = rocksdb::kBlockCacheTier;
    // A run of deleted entries is passed over in the pool: there is no end to what a loop would.
    options.max_skippable_internal_keys = kSkippedInMemoryMax;
  }
  return options;
}

std::size_t PageCacheBytes(const ShardPlace& place, ReadDepth depth) {
  return depth == ReadDepth::kPageCache && place.page_cache_reads ? kPageCacheBytesMax : 0;
}

/// Offers the entries of the range. An error only where it gives up. `search` may be null; it is
/// told what is dead at `time`.
Status TakePage(CheckedIterator* iterator, const RangeQuery& query, PageEffort* effort,
                DeadRuns::Search* search, ShardTime time, storage::PageBuilder* page) {
  const auto step = [&] { query.reverse ? iterator->Prev() : iterator->Next(); };
  ReadBreaker breaker(query.is_over);
  query.reverse ? iterator->SeekToLast() : iterator->SeekToFirst();
  while (true) {
    const bool is_paused = effort->pauses() && iterator->paused();
    if (breaker.has_broken()) return effort->WhyGivenUp();
    if (search != nullptr && is_paused) search->OnPassed(iterator->paused_at());
    if (search != nullptr && iterator->Valid()) search->OnPassed(iterator->key().ToStringView());
    if (effort->GivesUp(is_paused)) return effort->WhyGivenUp();
    if (is_paused) {
      iterator->GoOn(query.reverse);
      if (iterator->Valid() && page->EndsWith(iterator->key().ToStringView())) step();
      continue;
    }
    if (!iterator->Valid()) return Status::Ok();
    const std::string_view key = iterator->key().ToStringView();
    const std::string_view value = iterator->value().ToStringView();
    if (search != nullptr && !storage::MayBeDropped(key, value, time)) {
      std::exchange(search, nullptr)->OnLiving(key);
    }
    if (!page->Offer(key, value)) return Status::Ok();
    step();
  }
}

class RocksCursor final : public storage::Cursor {
 public:
  /// Nothing is applied to the family meanwhile.
  RocksCursor(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) : name_(family->GetName()) {
    rocksdb::ReadOptions options;
    options.fill_cache = false;                           // What clients read often stays there.
    options.background_purge_on_iterator_cleanup = true;  // It may end on a loop.
    iterator_ = std::make_unique<CheckedIterator>(db, family, options);
    again_ = std::make_unique<CheckedIterator>(db, family, options);
  }

  Result<bool> Next(std::size_t bytes_max, const Visit& visit) override {
    // Not while the cursor is made, and applies wait: it may pass millions of tombstones.
    if (!std::exchange(has_begun_, true)) iterator_->SeekToFirst();
    std::size_t bytes = 0;
    rocksdb::Status status;
    do {
      for (; iterator_->Valid() && bytes < bytes_max; iterator_->Next()) {
        const rocksdb::Slice key = iterator_->key();
        const rocksdb::Slice value = iterator_->value();
        visit({key.data(), key.size()}, {value.data(), value.size()});
        bytes += key.size() + value.size();
        last_.assign(key.data(), key.size());
      }
      if (iterator_->Valid()) return true;
      status = iterator_->Check();
    } while (!status.ok() && ReadAgain());
    if (status.ok()) return false;
    const Status error = ReadStatus(status, "read all of " + name_);
    // The first failure has passed, and nothing says that this one will not.
    if (error.code() == Code::kIoError && last_ != failed_behind_) {
      return Status(Code::kUnavailable, error.message());
    }
    return error;
  }

 private:
  /// Damage is believed of a read that fails twice: goes on behind the last entry that was read.
  /// False: that was tried before.
  bool ReadAgain() {
    if (again_ == nullptr) return false;
    iterator_ = std::move(again_);
    failed_behind_ = last_;
    if (last_.empty()) {
      iterator_->SeekToFirst();
    } else {
      iterator_->Seek(last_);
      if (iterator_->Valid() && iterator_->key() == last_) iterator_->Next();
    }
    return true;
  }

  const std::string name_;
  std::unique_ptr<CheckedIterator> iterator_;
  /// Of the same moment, for a second try. (A snapshot of RocksDB's would do, too; but where one
  /// ends, it compacts what nobody else asked for, damaged tables among it.)
  std::unique_ptr<CheckedIterator> again_;
  bool has_begun_ = false;
  std::string last_;
  /// What last_ was at the first failure.
  std::string failed_behind_;
};

}  // namespace

rocksdb::Status RocksShard::Lookup(std::string_view key, ReadDepth depth,
                                   rocksdb::PinnableSlice* value) const {
  rocksdb::Status read = place_.db->Get(AtDepth(depth), place_.family, key, value);
  if (depth == ReadDepth::kDisk) return read;
  // Of a table that is not open, kBlockCacheTier says "the key may exist": ok, and an empty value.
  // (DB::KeyMayExist tells the two apart, but not an error from an absent key.)
  if (read.ok() && value->empty()) return rocksdb::Status::Incomplete("a table is not open");
  if (!read.IsIncomplete() || PageCacheBytes(place_, depth) == 0) return read;
  // This would wait for another thread that opens a table which it needs. So it comes second: the
  // table that missed is open, and nearly always has the key (decision 0057).
  value->Reset();
  PageCacheOnly scope(kPageCacheBytesMax);
  const rocksdb::Status again = place_.db->Get({}, place_.family, key, value);
  return !scope.missed() && (again.ok() || again.IsNotFound()) ? again : read;
}

Result<bool> RocksShard::Read(std::string_view key, ReadDepth depth, const TakeValue& take) const {
  {
    const std::lock_guard lock(mutex_);
    const RecentWrites::Row* recent = recent_.Find(key);
    if (recent == nullptr) recent = sealed_.Find(key);
    if (recent != nullptr) {
      if (recent->is_put) take(recent->value(), recent->rest());
      return recent->is_put;
    }
  }
  if (rows_.Find(key, take)) return true;
  const RowCache::Moment moment = rows_.now();
  rocksdb::PinnableSlice slice;
  const rocksdb::Status read = Lookup(key, depth, &slice);
  if (read.IsNotFound()) return false;
  if (!read.ok()) return ReadStatus(read, "read from " + place_.family->GetName());
  const std::string_view value(slice.data(), slice.size());
  rows_.Offer(key, value, moment);
  take(value, {});
  return true;
}

Result<RangePage> RocksShard::Range(const RangeQuery& query, ReadDepth depth) const {
  const bool may_wait = depth == ReadDepth::kDisk;
  Result<std::unique_lock<std::mutex>> view = TakeView(/*may_wait=*/false);
  if (!view.ok() && may_wait) {
    const WaitingScans::Place place = query.is_over ? place_.scans->Enter(this) : nullptr;
    if (query.is_over && !place) {
      Status refused(Code::kOverloaded, "other scans wait for writes already (try again soon)");
      return refused.set_retry_after(WaitingScans::kStallMin);
    }
    view = TakeView(may_wait);
  }
  if (!view.ok()) return view.status();
  return ReadPage(query, depth, *std::move(view));
}

Result<std::unique_lock<std::mutex>> RocksShard::TakeView(bool may_wait) const {
  // Not behind applying_ where nothing is to be written: an export holds that while it flushes.
  if (std::unique_lock view = Lock(&view_mutex_, may_wait); view && RecentRows() == 0) return view;
  const std::unique_lock draining = Lock(&applying_, may_wait);
  if (draining && (may_wait || MayDrainOnLoop())) {
    const Status drained = Drain(may_wait);
    if (!drained.ok() && may_wait) return drained;
    if (std::unique_lock view = Lock(&view_mutex_, may_wait); view && drained.ok()) return view;
  }
  return Status(Code::kUnavailable,
                "writes have to be finished or sorted first (read in the pool)");
}

Result<RangePage> RocksShard::ReadPage(const RangeQuery& query, ReadDepth depth,
                                       std::unique_lock<std::mutex> until_viewed) const {
  if (query.end.has_value() && *query.end <= query.begin) return RangePage();
  PageEffort effort(query, depth);
  if (HidesMany()) {
    if (depth != ReadDepth::kDisk) return effort.WhyGivenUp();
    DiskWait::ShortWork::End();  // RocksDB passes them all without a pause.
  }
  const bool skips_runs = query.living_at && !query.reverse;
  std::optional<std::string> behind_run;
  if (skips_runs) behind_run = dead_runs_.EndOfRunAt(query.begin);
  if (behind_run && query.end) behind_run = std::min(*behind_run, *query.end);
  const std::string& begin = behind_run ? *behind_run : query.begin;
  // Who meets a long run comes to the pool.
  std::optional<DeadRuns::Search> search;
  if (skips_runs && depth == ReadDepth::kDisk) search.emplace(&dead_runs_, begin, query.end);
  const ShardTime time = time_;
  const rocksdb::Slice lower(begin);
  rocksdb::Slice upper;
  rocksdb::ReadOptions options = AtDepth(depth);
  if (effort.pauses()) options.max_skippable_internal_keys = PageEffort::kPassedAtOnce;
  options.iterate_lower_bound = &lower;
  if (query.end.has_value()) {
    upper = rocksdb::Slice(*query.end);
    options.iterate_upper_bound = &upper;
  }
  CheckedIterator iterator(place_.db, place_.family, options, PageCacheBytes(place_, depth));
  storage::PageBuilder page(query, depth, time_);  // [expiry.scan-time]
  if (until_viewed) until_viewed.unlock();
  const Status taken =
      TakePage(&iterator, query, &effort, search ? &*search : nullptr, time, &page);
  place_.tombstones_skipped->fetch_add(effort.skipped(), std::memory_order_relaxed);
  const std::size_t runs_bytes_max = place_.flushes->recent_bytes_max() / kDeadRunsShare;
  if (!taken.ok()) {
    if (search) search->KeepPassed(runs_bytes_max);
    return taken;
  }
  // Over damaged or uncached blocks an iterator just ends early: only its status tells
  // [snapshot.iterator-status].
  if (const rocksdb::Status status = iterator.Check(); !status.ok()) {
    return ReadStatus(status, "read a range of " + place_.family->GetName());
  }
  Result<RangePage> found = std::move(page).Finish();
  if (!found.ok()) return found;
  found->passed_over += effort.skipped();
  // What a range hides is in no count but this one, which has the older versions of entries, too.
  const std::uint64_t steps = effort.steps();
  if (steps > found->entries.size() + found->passed_over + PageEffort::kSkippedOnLoopMax) {
    found->passed_over = steps - found->entries.size();
  }
  if (search && found->passed_over >= kDeadRunMin) search->Keep(runs_bytes_max);
  return found;
}

std::unique_ptr<storage::Cursor> RocksShard::OpenCursor() {
  const std::lock_guard lock(applying_);
  if (const Status last = WriteLast(/*may_wait=*/true); !last.ok()) {
    // The data would be ahead of their mark [log.last-batch]. They are not damaged.
    return std::make_unique<storage::FailedCursor>(Status(Code::kUnavailable, last.message()));
  }
  return std::make_unique<RocksCursor>(place_.db, place_.family);
}

std::uint64_t RocksShard::size_bytes() const {
  std::uint64_t files = 0;
  std::uint64_t memory = 0;
  place_.db->GetIntProperty(place_.family, rocksdb::DB::Properties::kLiveSstFilesSize, &files);
  place_.db->GetIntProperty(place_.family, rocksdb::DB::Properties::kCurSizeAllMemTables, &memory);
  return files + memory + RecentBytes();
}

RocksShard::Unflushed RocksShard::unflushed() const {
  const std::lock_guard lock(applying_);
  return {unflushed_bytes_ - no_change_bytes_, unflushed_deletes_, unflushed_ranges_.size(),
          IsFlushing()};
}

ShardTime RocksShard::time() const {
  const std::lock_guard lock(view_mutex_);
  return time_;
}

}  // namespace ringfort::rocks
