// One replica's data: a column family of the node's RocksDB, written without a WAL.
#include "rocks/rocks_shard.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <thread>
#include <utility>

#include <rocksdb/perf_context.h>
#include <rocksdb/write_batch.h>

#include "base/check.h"
#include "base/random.h"
#include "rocks/checked_iterator.h"
#include "rocks/insert_hints.h"
#include "rocks/rocks_status.h"
#include "storage/encoding.h"

namespace ringfort::rocks {
namespace {

using storage::Applied;
using storage::Mutation;
using storage::RangePage;
using storage::RangeQuery;
using storage::ReadDepth;

/// RocksDB's own bytes around a record of a batch: kind, column family, two lengths.
constexpr std::size_t kRecordOverhead = 16;

/// Deleted or overwritten entries between two that a range read finds. More than overwriting alone
/// makes: of one key, RocksDB passes over eight (max_sequential_skip_in_iterations), then seeks.
constexpr std::uint64_t kSkippedInMemoryMax = 64;
/// In the pool it looks after so many whether somebody still waits: a few milliseconds.
constexpr std::uint64_t kSkippedAtOnce = 10'000;

/// What an entry of a memtable takes beside its bytes.
constexpr std::size_t kMemtableOverhead = 48;

/// A larger value costs more to copy than to insert.
constexpr std::size_t kRecentValueBytesMax = 2048;
/// More recent writes than these are drained in the pool.
constexpr std::size_t kDrainOnLoopMax = 256;

/// Entries of a range that are deleted one by one, as far as memory shows them: every read looks at
/// the ranges that were deleted whole, until they are compacted away.
constexpr std::uint32_t kFewEntries = 64;
/// What such a range counts for, so that a memtable is flushed before it has thousands: each one
/// that is added has all of them sorted anew for the next read.
constexpr std::int64_t kRangeBytes = std::int64_t{64} << 10;

/// One less than where RocksDB slows writes down (level0_slowdown_writes_trigger).
constexpr unsigned long kLevel0TablesMax = 19;
constexpr std::chrono::milliseconds kCompactionLookPause{50};
constexpr std::chrono::microseconds kFlushLookPauseMin{100};
constexpr std::chrono::microseconds kFlushLookPauseMax{2000};

rocksdb::ReadOptions AtDepth(ReadDepth depth) {
  rocksdb::ReadOptions options;
  if (depth == ReadDepth::kMemory) {
    options.read_tier = rocksdb::kBlockCacheTier;
    // A run of deleted entries is passed over in the pool: there is no end to what a loop would.
    options.max_skippable_internal_keys = kSkippedInMemoryMax;
  }
  return options;
}

bool IsRange(const Mutation& mutation) {
  return mutation.kind == Mutation::Kind::kDeleteRange;
}

/// Whether an earlier one has to do with a key of the range.
bool IsFirstIn(const Mutation& range, const std::vector<Mutation>& mutations) {
  for (const Mutation& earlier : mutations) {
    if (&earlier == &range) break;
    if (IsRange(earlier) || (earlier.key >= range.key && earlier.key < range.value)) return false;
  }
  return true;
}

/// Reads a page from where `iterator` stands.
RangePage TakePage(CheckedIterator* iterator, const RangeQuery& query, bool may_go_on) {
  RangePage page;
  std::size_t bytes = 0;
  const auto step = [&] { query.reverse ? iterator->Prev() : iterator->Next(); };
  while (true) {
    while (may_go_on && iterator->paused() && !query.is_over()) {
      iterator->GoOn(query.reverse);
      if (iterator->Valid() && !page.entries.empty() && iterator->key() == page.entries.back().key)
        step();
    }
    if (!iterator->Valid()) break;
    const std::size_t entry_bytes = iterator->key().size() + iterator->value().size();
    if (!page.entries.empty() &&
        (page.entries.size() >= query.entries_max || bytes + entry_bytes > query.bytes_max)) {
      page.more = true;
      break;
    }
    bytes += entry_bytes;
    page.entries.push_back({iterator->key().ToString(), iterator->value().ToString()});
    step();
  }
  return page;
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
    iterator_->SeekToFirst();
  }

  Result<bool> Next(std::size_t bytes_max, const Visit& visit) override {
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
    if (!status.ok()) return ReadStatus(status, "read all of " + name_);
    return false;
  }

 private:
  /// Damage is believed of a read that fails twice: goes on behind the last entry that was read.
  /// False: that was tried before.
  bool ReadAgain() {
    if (again_ == nullptr) return false;
    iterator_ = std::move(again_);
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
  std::string last_;
};

}  // namespace

Result<std::unique_ptr<RocksShard>> RocksShard::Open(ShardPlace place) {
  Result<Applied> applied = ReadApplied(place, rocksdb::kReadAllTier);
  if (!applied.ok()) return applied.status();
  return std::unique_ptr<RocksShard>(new RocksShard(place, *applied));
}

RocksShard::RocksShard(ShardPlace place, Applied applied)
    : place_(place),
      rows_(place.cache),
      written_(applied),
      applied_(applied),
      recent_share_(40 + Random(place.family->GetID()).Below(61)) {
  place_.flushes->Add(this);
}

RocksShard::~RocksShard() {
  place_.flushes->Remove(this);
}

Result<Applied> RocksShard::ReadApplied(ShardPlace place, rocksdb::ReadTier tier) {
  rocksdb::ReadOptions options;
  options.read_tier = tier;
  std::string raw;
  const rocksdb::Status read = place.db->Get(options, place.family, storage::AppliedKey(), &raw);
  if (read.IsNotFound()) return Applied{};  // Nothing was applied yet.
  if (!read.ok()) {
    return ReadStatus(read, "read the applied mark of " + place.family->GetName());
  }
  return storage::DecodeApplied(raw);
}

Result<bool> RocksShard::Read(std::string_view key, ReadDepth depth, const TakeValue& take) const {
  {
    const std::lock_guard lock(mutex_);
    if (const auto* const recent = recent_.Find(key)) {
      if (recent->value) take(*recent->value);
      return recent->value.has_value();
    }
  }
  if (rows_.Find(key, take)) return true;
  const RowCache::Moment moment = rows_.now();
  rocksdb::PinnableSlice slice;
  const rocksdb::Status read =
      place_.db->Get(AtDepth(depth), place_.family, rocksdb::Slice(key.data(), key.size()), &slice);
  if (read.IsNotFound()) return false;
  if (!read.ok()) return ReadStatus(read, "read from " + place_.family->GetName());
  // Of a table that is not open, kBlockCacheTier says "the key may exist": ok, and an empty value.
  // (DB::KeyMayExist tells the two apart, but not an error from an absent key.)
  if (depth == ReadDepth::kMemory && slice.empty()) {
    return Status(Code::kUnavailable,
                  "the table of " + place_.family->GetName() + " is not open (read from disk)");
  }
  const std::string_view value(slice.data(), slice.size());
  rows_.Offer(key, value, moment);
  take(value);
  return true;
}

Status RocksShard::DrainForRead(ReadDepth depth) const {
  {
    const std::lock_guard lock(mutex_);
    if (recent_.size() == 0) return {};
  }
  if (depth == ReadDepth::kDisk) {
    const std::lock_guard lock(applying_);
    return Drain(/*may_wait=*/true);
  }
  const std::unique_lock lock(applying_, std::try_to_lock);
  if (lock.owns_lock() && recent_.size() <= kDrainOnLoopMax && Drain(/*may_wait=*/false).ok()) {
    return {};
  }
  return {Code::kUnavailable, "recent writes have to be sorted first (read in the pool)"};
}

Result<RangePage> RocksShard::Range(const RangeQuery& query, ReadDepth depth) const {
  if (query.end.has_value() && *query.end <= query.begin) return RangePage();
  if (Status drained = DrainForRead(depth); !drained.ok()) return drained;
  const rocksdb::Slice lower(query.begin);
  rocksdb::Slice upper;
  rocksdb::ReadOptions options = AtDepth(depth);
  const bool pauses = depth == ReadDepth::kDisk && query.is_over != nullptr;
  if (pauses) options.max_skippable_internal_keys = kSkippedAtOnce;
  options.iterate_lower_bound = &lower;
  if (query.end.has_value()) {
    upper = rocksdb::Slice(*query.end);
    options.iterate_upper_bound = &upper;
  }
  const std::uint64_t& skipped = rocksdb::get_perf_context()->internal_delete_skipped_count;
  const std::uint64_t skipped_before = skipped;
  CheckedIterator iterator(place_.db, place_.family, options);
  query.reverse ? iterator.SeekToLast() : iterator.SeekToFirst();
  RangePage page = TakePage(&iterator, query, pauses);
  place_.tombstones_skipped->fetch_add(skipped - skipped_before, std::memory_order_relaxed);
  if (pauses && iterator.paused()) {
    return Status(Code::kDeadlineExceeded, "nobody waits for the scan any more");
  }
  // Over damaged or uncached blocks an iterator just ends early: only its status tells
  // [snapshot.iterator-status].
  if (const rocksdb::Status status = iterator.Check(); !status.ok()) {
    return ReadStatus(status, "read a range of " + place_.family->GetName());
  }
  return page;
}

std::unique_ptr<storage::Cursor> RocksShard::OpenCursor() {
  const std::lock_guard lock(applying_);
  WriteLast(/*may_wait=*/true).IgnoreError();  // The store has the error, and the node stops.
  return std::make_unique<RocksCursor>(place_.db, place_.family);
}

void RocksShard::Attach(storage::MemoryState* state) {
  const std::lock_guard lock(applying_);
  WriteLast(/*may_wait=*/true).IgnoreError();  // The store has the error, and the node stops.
  state_ = state;
}

void RocksShard::Detach(storage::MemoryState* state) {
  const std::lock_guard lock(applying_);
  if (state_ != state || state_ == nullptr) return;
  left_behind_ = state_->Unwritten();
  state_ = nullptr;
}

bool RocksShard::IsFlushing() const {
  std::uint64_t flushing = 0;
  return place_.db->GetIntProperty(place_.family, rocksdb::DB::Properties::kNumImmutableMemTable,
                                   &flushing) &&
         flushing > 0;
}

Status RocksShard::MakeRoom(bool may_wait) {
  if (!place_.flushes->IsExhausted()) return {};
  if (!may_wait) {
    return {Code::kOverloaded, "the memory for writes is full (try again once some is flushed)"};
  }
  // Gives back this replica's own memory, behind the flushes that are under way. On a full disk
  // that could take for ever, and reads wait for what is committed: it is applied beyond the
  // budget. It is little, since a node takes no writes once it has noticed.
  if (!IsFlushing()) {
    // Where others hold RocksDB's writes up, this one waits for them, too.
    const Status begun = BeginFlush(may_wait);
    if (!begun.ok() && begun.code() != Code::kOverloaded) return begun;
  }
  while (IsFlushing() && !place_.writes->IsWaiting() && place_.errors->health().ok()) {
    std::this_thread::sleep_for(kFlushLookPauseMax);
  }
  return {};
}

bool RocksShard::DeleteFew(const Mutation& range, rocksdb::WriteBatch* batch) const {
  RangeQuery query{.begin = range.key, .end = range.value};
  query.entries_max = kFewEntries;
  const Result<RangePage> page = Range(query, ReadDepth::kMemory);
  if (!page.ok() || page->more) return false;
  for (const storage::RangeEntry& entry : page->entries) {
    RF_CHECK(batch->Delete(place_.family, entry.key).ok());
  }
  return true;
}

rocksdb::WriteBatch RocksShard::BatchOf(const std::vector<Mutation>& mutations) const {
  std::size_t bytes = 64;
  for (const Mutation& mutation : mutations) {
    bytes += kRecordOverhead + mutation.key.size() + mutation.value_bytes();
  }
  rocksdb::WriteBatch batch(bytes);
  rocksdb::Status added;
  for (const Mutation& mutation : mutations) {
    if (!added.ok()) break;
    switch (mutation.kind) {
      case Mutation::Kind::kPut: {
        const rocksdb::Slice key(mutation.key);
        const rocksdb::Slice value[] = {mutation.value, mutation.borrowed};
        added = batch.Put(place_.family, {&key, 1}, {value, std::size(value)});
        break;
      }
      case Mutation::Kind::kDelete: added = batch.Delete(place_.family, mutation.key); break;
      case Mutation::Kind::kDeleteRange:
        if (IsFirstIn(mutation, mutations) && DeleteFew(mutation, &batch)) break;
        added = batch.DeleteRange(place_.family, mutation.key, mutation.value);
        break;
    }
  }
  RF_CHECK(added.ok()) << added.ToString();  // Fails only on columns of 4 GiB and more.
  return batch;
}

Status RocksShard::Write(const std::vector<Mutation>& mutations, bool may_wait) const {
  rocksdb::WriteBatch batch = BatchOf(mutations);
  RowCache::Writing writing(&rows_, mutations);
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  options.no_slowdown = !may_wait;
  std::optional<InsertHints::Pause> no_hints;
  if (batch.HasDeleteRange()) no_hints.emplace();
  const rocksdb::Status written = place_.db->Write(options, &batch);
  if (written.IsIncomplete() && !may_wait) {
    return {Code::kOverloaded,
            "flushes and compactions are behind (try again once they have caught up)"};
  }
  if (!written.ok()) {
    const Status error = FinalStatus(written, "apply to " + place_.family->GetName());
    place_.errors->Record(error);
    return error;
  }
  writing.SetDone();
  if (batch.HasDeleteRange())
    CountUnflushed(kRangeBytes * std::ranges::count_if(mutations, IsRange));
  return {};
}

Status RocksShard::Drain(bool may_wait) const {
  if (recent_.size() == 0) return {};
  if (Status status = Write(recent_.Sorted(), may_wait); !status.ok()) return status;
  const std::lock_guard lock(mutex_);
  recent_.Clear();  // Only now: a get finds each of them here or there.
  return {};
}

Status RocksShard::Store(const std::vector<Mutation>& mutations, bool may_wait) {
  const std::size_t room = place_.flushes->recent_bytes_max() * recent_share_ / 100;
  const std::size_t bytes = RecentWrites::BytesOf(mutations);
  const bool are_small = bytes <= room && std::ranges::none_of(mutations, [](const Mutation& one) {
                           return IsRange(one) || one.value_bytes() > kRecentValueBytesMax;
                         });
  if (!are_small || recent_.bytes() + bytes > room) {
    if (!may_wait && recent_.size() > kDrainOnLoopMax) {
      return {Code::kOverloaded, "recent writes have to be sorted first (apply in the pool)"};
    }
    if (Status drained = Drain(may_wait); !drained.ok()) return drained;
  }
  if (are_small) {
    const std::lock_guard lock(mutex_);
    recent_.Add(mutations);
  } else if (Status written = Write(mutations, may_wait); !written.ok()) {
    return written;
  }
  std::size_t applied_bytes = 0;
  for (const Mutation& one : mutations) {
    applied_bytes += kMemtableOverhead + one.key.size() + one.value_bytes();
  }
  CountUnflushed(static_cast<std::int64_t>(applied_bytes));
  return {};
}

void RocksShard::CountUnflushed(std::int64_t bytes) const {
  unflushed_bytes_ += static_cast<std::uint64_t>(bytes);
  place_.flushes->CountUnflushed(bytes);
}

Status RocksShard::WriteLast(bool may_wait) {
  if (Status health = place_.errors->health(); !health.ok()) return health;
  if (Status drained = Drain(may_wait); !drained.ok()) return drained;
  std::vector<Mutation> last = state_ == nullptr ? left_behind_ : state_->Unwritten();
  const Applied now = applied();
  if (last.empty() && now == written_) return {};
  last.push_back({Mutation::Kind::kPut, storage::AppliedKey(), storage::EncodeApplied(now)});
  if (Status status = Write(last, may_wait); !status.ok()) return status;
  if (state_ != nullptr) state_->MarkWritten();
  left_behind_.clear();
  written_ = now;
  return {};
}

Status RocksShard::BeginFlush(bool may_wait) {
  // It would wait behind the others for room on the disk; and at the fourth memtable that waits,
  // RocksDB stops the writes of all shards, and with them every read of what is committed.
  if (place_.writes->IsWaiting() && IsFlushing()) {
    return {Code::kOverloaded, "a flush waits for room on the disk (make room there)"};
  }
  if (Status last = WriteLast(may_wait); !last.ok()) return last;
  rocksdb::FlushOptions options;
  options.wait = false;
  options.allow_write_stall = true;  // As when RocksDB chooses the moment: this one is as good.
  const rocksdb::Status begun = place_.db->Flush(options, place_.family);
  if (begun.IsTryAgain()) {
    return {Code::kOverloaded, "flushes are behind (try again once they have caught up)"};
  }
  if (!begun.ok()) {
    const Status error = FinalStatus(begun, "flush " + place_.family->GetName());
    place_.errors->Record(error);
    return error;
  }
  CountUnflushed(-static_cast<std::int64_t>(unflushed_bytes_));
  return {};
}

void RocksShard::TryFlush() {
  const std::unique_lock lock(applying_, std::try_to_lock);
  if (lock.owns_lock()) BeginFlush(/*may_wait=*/false).IgnoreError();  // The next one tries again.
}

Status RocksShard::Apply(const std::vector<Mutation>& mutations, Applied applied, bool may_wait) {
  std::unique_lock lock(applying_, std::defer_lock);
  if (may_wait) {
    lock.lock();
  } else if (!lock.try_lock()) {
    return {Code::kOverloaded, "a flush is about to begin (try again soon)"};
  }
  RF_CHECK(applied >= applied_) << "the applied mark of " << place_.family->GetName()
                                << " would go back to " << applied.index;
  if (Status health = place_.errors->health(); !health.ok()) return health;
  if (Status room = MakeRoom(may_wait); !room.ok()) return room;
  if (!mutations.empty()) {
    if (Status status = Store(mutations, may_wait); !status.ok()) return status;
  }
  {
    const std::lock_guard guard(mutex_);
    applied_ = applied;
  }
  if (state_ != nullptr) state_->Commit();
  // Where that is not possible now, the next Apply tries it again.
  if (place_.flushes->IsDue(this)) BeginFlush(/*may_wait=*/false).IgnoreError();
  return {};
}

Applied RocksShard::applied() const {
  const std::lock_guard lock(mutex_);
  return applied_;
}

Result<Applied> RocksShard::flushed_applied() const {
  // Without a WAL this tier leaves the memtables out; tests/unit/rocks holds RocksDB to it.
  return ReadApplied(place_, rocksdb::kPersistedTier);
}

Status RocksShard::Flush() {
  return FlushUntil(std::chrono::steady_clock::time_point::max());
}

// By looking from time to time: to wait inside RocksDB is to flush once more what came meanwhile,
// without its marks.
Status RocksShard::FlushUntil(std::chrono::steady_clock::time_point end) {
  auto pause = kFlushLookPauseMin;
  const auto wait = [&pause, end] {
    if (std::chrono::steady_clock::now() >= end) return false;
    std::this_thread::sleep_for(pause);
    pause = std::min(2 * pause, kFlushLookPauseMax);
    return true;
  };
  const Status late(Code::kDeadlineExceeded, "the flush takes longer than it may");
  // Of a mark that is new: once it is flushed, so is all that was applied by then. A shard that is
  // written to all the time is always flushing something.
  std::optional<Applied> awaited;
  for (bool begun = false; !begun;) {
    if (Status health = place_.errors->health(); !health.ok()) return health;
    std::unique_lock lock(applying_);
    const Applied before = written_;
    const Status status = BeginFlush(/*may_wait=*/true);
    begun = status.ok();
    if (!begun && status.code() != Code::kOverloaded) return status;
    if (written_ != before) awaited = written_;
    lock.unlock();
    if (!begun && !wait()) return late;
  }
  while (IsFlushing()) {
    if (Status health = place_.errors->health(); !health.ok()) return health;
    if (awaited) {
      const Result<Applied> flushed = flushed_applied();
      if (flushed.ok() && *flushed >= *awaited) return {};
    }
    if (!wait()) return late;
  }
  return place_.errors->health();
}

Result<std::unique_lock<std::mutex>> RocksShard::HoldForFlush() {
  while (true) {
    if (Status flushed = Flush(); !flushed.ok()) return flushed;  // Most of it, without the lock.
    std::unique_lock lock(applying_);
    if (Status last = WriteLast(/*may_wait=*/true); !last.ok()) return last;
    // With so many tables at level 0, RocksDB would have the flush wait for a compaction.
    std::string tables;
    place_.db->GetProperty(place_.family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0",
                           &tables);
    if (std::strtoul(tables.c_str(), nullptr, 10) < kLevel0TablesMax) return lock;
    lock.unlock();
    std::this_thread::sleep_for(kCompactionLookPause);
  }
}

std::uint64_t RocksShard::size_bytes() const {
  std::uint64_t files = 0;
  std::uint64_t memory = 0;
  place_.db->GetIntProperty(place_.family, rocksdb::DB::Properties::kLiveSstFilesSize, &files);
  place_.db->GetIntProperty(place_.family, rocksdb::DB::Properties::kCurSizeAllMemTables, &memory);
  const std::lock_guard lock(mutex_);
  return files + memory + recent_.bytes();
}

}  // namespace ringfort::rocks
