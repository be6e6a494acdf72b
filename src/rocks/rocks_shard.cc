// How a replica's data are written and flushed.
#include "rocks/rocks_shard.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <thread>
#include <utility>

#include <rocksdb/write_batch.h>

#include "base/check.h"
#include "base/random.h"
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

/// What an entry of a memtable takes beside its bytes.
constexpr std::size_t kMemtableOverhead = 48;

/// A larger value costs more to copy than to insert.
constexpr std::size_t kRecentValueBytesMax = 2048;

/// What is drained at a time: about 80 entries of 100 bytes, for which other writers wait.
constexpr std::size_t kDrainPieceBytes = std::size_t{16} << 10;

/// Entries of a range that are deleted one by one, as far as memory shows them: every read looks at
/// the ranges that were deleted whole, until they are compacted away.
constexpr std::uint32_t kFewEntries = 64;
/// What such a range counts for, so that a memtable is flushed before it has thousands: each one
/// that is added has all of them sorted anew for the next read.
constexpr std::int64_t kRangeBytes = std::int64_t{64} << 10;
/// A scan passes over so many entries of a memtable in a few milliseconds. RocksDB has no bound for
/// that where a range of the same memtable hides them; a flush drops them.
constexpr std::uint64_t kHiddenMax = 16'384;

/// Two flushes less than where RocksDB slows writes down (level0_slowdown_writes_trigger).
constexpr unsigned long kLevel0TablesMax = 18;
constexpr std::chrono::milliseconds kCompactionLookPause{50};
constexpr std::chrono::microseconds kFlushLookPauseMin{100};
constexpr std::chrono::microseconds kFlushLookPauseMax{2000};

Status Busy() {
  return {Code::kOverloaded, "a flush or a scan is about to begin (try again soon)"};
}

Status Unsorted() {
  return {Code::kOverloaded, "recent writes have to be sorted first (apply in the pool)"};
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
      recent_share_(50 + Random(place.family->GetID()).Below(36)) {
  place_.flushes->Add(this);
}

RocksShard::~RocksShard() {
  const std::lock_guard lock(applying_);  // Neither of the two begins a flush meanwhile.
  place_.flushes->Remove(this);           // First: TryFlush wakes the drainer.
  place_.drainer->Remove(this);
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

void RocksShard::Attach(storage::MemoryState* state) {
  const std::lock_guard lock(applying_);
  WriteLast(/*may_wait=*/true).IgnoreError();  // The store has the error, and the node stops.
  const std::lock_guard guard(state_mutex_);
  state_ = state;
}

void RocksShard::Detach(storage::MemoryState* state) {
  const std::lock_guard lock(state_mutex_);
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

std::unique_lock<std::mutex> RocksShard::Lock(std::mutex* mutex, bool may_wait) {
  return may_wait ? std::unique_lock(*mutex) : std::unique_lock(*mutex, std::try_to_lock);
}

Result<WriteGate::Pass> RocksShard::PassGate(bool may_wait) const {
  if (may_wait) return WriteGate::Pass();
  if (WriteGate::Pass pass = place_.gate->TryPass()) return pass;
  return Status(Code::kOverloaded, "a replica is being made or dropped (try again soon)");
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
  AwaitFlushesWhileThereIsRoom();
  return {};
}

void RocksShard::AwaitFlushesWhileThereIsRoom() const {
  while (IsFlushing() && !place_.writes->IsWaiting() && place_.errors->health().ok()) {
    std::this_thread::sleep_for(kFlushLookPauseMax);
  }
}

bool RocksShard::DeleteFew(const Mutation& range, rocksdb::WriteBatch* batch) const {
  RangeQuery query{.begin = range.key, .end = range.value};
  query.entries_max = kFewEntries;
  const Result<RangePage> page = ReadPage(query, ReadDepth::kMemory, {});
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
  const Result<WriteGate::Pass> pass = PassGate(may_wait);
  if (!pass.ok()) return pass.status();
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
  if (batch.HasDeleteRange()) {  // With applying_: ranges are never among the recent writes.
    const std::int64_t ranges = std::ranges::count_if(mutations, IsRange);
    unflushed_range_deletes_ += static_cast<std::uint64_t>(ranges);
    CountUnflushed(kRangeBytes * ranges);
  }
  return {};
}

std::size_t RocksShard::RecentRows() const {
  const std::lock_guard lock(mutex_);
  return recent_.size() + sealed_.size();
}

std::size_t RocksShard::RecentBytes() const {
  const std::lock_guard lock(mutex_);
  return recent_.bytes() + sealed_.bytes();
}

bool RocksShard::HasSealed() const {
  const std::lock_guard lock(mutex_);
  return sealed_.size() > 0;
}

void RocksShard::Seal() const {
  const std::lock_guard lock(mutex_);
  std::swap(recent_, sealed_);
}

Result<bool> RocksShard::WriteSealedPiece(bool may_wait) const {
  const std::vector<Mutation> piece = sealed_.NextPiece(kDrainPieceBytes);
  if (!piece.empty()) {
    if (Status status = Write(piece, may_wait); !status.ok()) return status;
    sealed_.MarkWritten(piece.size());
    return true;
  }
  RecentWrites written;  // Freed after the lock.
  const std::lock_guard lock(mutex_);
  std::swap(sealed_, written);  // Only now: a get finds each of them here or there.
  return false;
}

// An error is the store's by now, or passes: whoever needs the list drained tries again.
bool RocksShard::DrainPiece() {
  std::unique_lock draining(draining_, std::try_to_lock);
  if (!draining) return false;
  const Result<bool> more = WriteSealedPiece(/*may_wait=*/false);
  if (!more.ok() || *more) return more.ok();
  draining.unlock();
  if (!flush_wanted_) return false;
  // No further Apply may come to begin it.
  const std::unique_lock lock(applying_, std::try_to_lock);
  if (lock && flush_wanted_) BeginFlush(/*may_wait=*/false).IgnoreError();
  return false;
}

Status RocksShard::Drain(bool may_wait) const {
  if (RecentRows() == 0) return {};
  const std::unique_lock lock = Lock(&draining_, may_wait);
  if (!lock) return Unsorted();
  while (true) {
    const Result<bool> more = WriteSealedPiece(may_wait);
    if (!more.ok()) return more.status();
    if (*more) continue;
    if (recent_.size() == 0) return {};
    Seal();
  }
}

bool RocksShard::TryHandOver() {
  // Not by the lock: a drainer that finds it taken leaves its list.
  if (flush_wanted_ || recent_.bytes() <= 2 * kDrainPieceBytes || HasSealed()) return false;
  std::unique_lock lock(draining_, std::try_to_lock);
  if (!lock) return false;
  Seal();
  lock.unlock();
  place_.drainer->Wake(this);
  return true;
}

Status RocksShard::Store(const std::vector<Mutation>& mutations, bool may_wait) {
  const std::size_t most = place_.flushes->recent_bytes_max();
  const std::size_t full = most * recent_share_ / 100;
  const std::size_t bytes = RecentWrites::BytesOf(mutations);
  const bool are_small = bytes <= full && std::ranges::none_of(mutations, [](const Mutation& one) {
                           return IsRange(one) || one.value_bytes() > kRecentValueBytesMax;
                         });
  const bool have_room = are_small && RecentBytes() + bytes <= most &&
                         (recent_.bytes() + bytes <= full || TryHandOver());
  if (!have_room) {
    if (!may_wait && RecentRows() > kDrainOnLoopMax) return Unsorted();
    if (Status drained = Drain(may_wait); !drained.ok()) return drained;
  }
  const std::uint64_t ranges_before = unflushed_range_deletes_;
  if (are_small) {
    const std::lock_guard lock(mutex_);
    recent_.Add(mutations);
  } else if (Status written = Write(mutations, may_wait); !written.ok()) {
    return written;
  }
  unflushed_mutations_ += mutations.size();
  if (unflushed_range_deletes_ > ranges_before && unflushed_mutations_ > kHiddenMax) {
    hides_many_ = true;
    flush_wanted_ = true;
  }
  std::size_t applied_bytes = 0;
  for (const Mutation& one : mutations) {
    applied_bytes += kMemtableOverhead + one.key.size() + one.value_bytes();
    if (one.kind != Mutation::Kind::kPut) ++unflushed_deletes_;
  }
  CountUnflushed(static_cast<std::int64_t>(applied_bytes));
  return {};
}

bool RocksShard::HidesMany() const {
  hides_many_ = hides_many_ && (flush_wanted_ || IsFlushing());
  return hides_many_;
}

void RocksShard::CountUnflushed(std::int64_t bytes) const {
  unflushed_bytes_ += static_cast<std::uint64_t>(bytes);
  place_.flushes->CountUnflushed(bytes);
}

Status RocksShard::WriteLast(bool may_wait) {
  if (Status health = place_.errors->health(); !health.ok()) return health;
  if (Status drained = Drain(may_wait); !drained.ok()) return drained;
  std::unique_lock lock(state_mutex_);
  std::vector<Mutation> last = state_ == nullptr ? left_behind_ : state_->Unwritten();
  lock.unlock();  // A state that is detached meanwhile leaves the same behind.
  const Applied now = applied();
  if (last.empty() && now == written_) return {};
  last.push_back({Mutation::Kind::kPut, storage::AppliedKey(), storage::EncodeApplied(now)});
  if (Status status = Write(last, may_wait); !status.ok()) return status;
  lock.lock();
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
  const Result<WriteGate::Pass> pass = PassGate(may_wait);
  if (!pass.ok()) return pass.status();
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
  unflushed_deletes_ = 0;
  unflushed_range_deletes_ = 0;
  unflushed_mutations_ = 0;
  flush_wanted_ = false;
  return {};
}

void RocksShard::FlushSoon(std::unique_lock<std::mutex> applying) {
  TryHandOver();
  flush_wanted_ = true;
  // It fails while the drainer ends its last piece, who then finds this lock taken.
  if (!HasSealed() && BeginFlush(/*may_wait=*/false).ok()) return;
  applying.unlock();  // First: the drainer begins a flush only when it gets this lock.
  place_.drainer->Wake(this);
}

void RocksShard::TryFlush() {
  // Each Apply of the others asks: the lock would turn this replica's own away.
  if (flush_wanted_ && HasSealed()) return place_.drainer->Wake(this);
  if (std::unique_lock lock(applying_, std::try_to_lock); lock) FlushSoon(std::move(lock));
}

Status RocksShard::Apply(const std::vector<Mutation>& mutations, Applied applied, bool may_wait) {
  std::unique_lock lock = Lock(&applying_, may_wait);
  if (!lock) return Busy();
  RF_CHECK(applied >= applied_) << "the applied mark of " << place_.family->GetName()
                                << " would go back to " << applied.index;
  if (Status health = place_.errors->health(); !health.ok()) return health;
  if (Status room = MakeRoom(may_wait); !room.ok()) return room;
  std::unique_lock changing = Lock(&state_mutex_, may_wait);
  if (!changing) return Busy();
  if (!mutations.empty()) {
    if (Status status = Store(mutations, may_wait); !status.ok()) return status;
  }
  {
    const std::lock_guard guard(mutex_);
    applied_ = applied;
  }
  if (state_ != nullptr) time_ = state_->Commit();
  changing.unlock();
  if (flush_wanted_ || place_.flushes->IsDue(this)) FlushSoon(std::move(lock));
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
    if (FlushWouldWaitForCompaction()) {
      lock.unlock();
      std::this_thread::sleep_for(kCompactionLookPause);
      continue;
    }
    // The rest is not left to RocksDB, which would keep the lock for as long as the disk is full.
    const Status begun = BeginFlush(/*may_wait=*/true);
    if (begun.code() == Code::kOverloaded) continue;
    if (!begun.ok()) return begun;
    AwaitFlushesWhileThereIsRoom();
    if (!IsFlushing()) return lock;
  }
}

bool RocksShard::FlushWouldWaitForCompaction() const {
  std::string tables;
  place_.db->GetProperty(place_.family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0",
                         &tables);
  // Damaged data are not compacted, and nothing waits for it.
  return std::strtoul(tables.c_str(), nullptr, 10) >= kLevel0TablesMax &&
         !place_.db->GetOptions(place_.family).disable_auto_compactions;
}

}  // namespace ringfort::rocks
