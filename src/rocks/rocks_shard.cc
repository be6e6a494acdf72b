// How a replica's data are written.
#include "rocks/rocks_shard.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <rocksdb/write_batch.h>

#include "base/check.h"
#include "base/pieces.h"
#include "base/random.h"
#include "rocks/insert_hints.h"
#include "rocks/page_effort.h"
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

/// What a log entry without a mutation counts for, such as a condition that failed. A start replays
/// it all the same, as it does a small put.
constexpr std::uint64_t kNoChangeBytes = 160;

/// A list of longer values has too few rows to gain by their order.
constexpr std::size_t kRecentValueBytes = std::size_t{8} << 10;
/// But the rows before such a value would have to be drained at once. So it may have that much more
/// for each of them (decision 0090).
constexpr std::size_t kRecentValueBytesPerRow = 1024;

/// What is drained at a time. Other writers wait for that.
constexpr RecentWrites::Amount kDrainPiece{.rows = 80, .bytes = kPieceBytes};
/// What a loop drains itself. More is drained in the pool.
constexpr RecentWrites::Amount kDrainOnLoopMax{.rows = 256, .bytes = std::size_t{512} << 10};
/// A shorter list is not worth the drainer.
constexpr std::size_t kHandOverBytesMin = std::size_t{32} << 10;
/// Of a replayed list: 2 MiB with their index. Entries need not become rows.
constexpr std::uint64_t kReservedRowsMax = 24'000;

/// Entries of a range that are deleted one by one, as far as memory shows them: every read looks at
/// the ranges that were deleted whole, until they are compacted away.
constexpr std::uint32_t kFewEntries = 64;
/// Once the ranges of one Apply have read, passed over and added so many bytes, the rest stay
/// whole.
constexpr std::size_t kFewWorkMax = std::size_t{256} << 10;
/// What a step to the next entry counts for in that.
constexpr std::size_t kWorkOfAStep = 16;
/// What such a range counts for, so that a memtable is flushed before it has thousands: each one
/// that is added has all of them sorted anew for the next read.
constexpr std::int64_t kRangeBytes = std::int64_t{64} << 10;
/// A scan passes over so many entries of a memtable in a few milliseconds. RocksDB has no bound for
/// that where a range of the same memtable hides them; a flush drops them.
constexpr std::uint64_t kHiddenMax = 16'384;
/// Pairs of deleted ranges in a memtable that overlap. Sorting takes a millisecond with so many,
/// and 20 to 40 with all that kRangeBytes allows.
constexpr std::uint64_t kOverlapsMax = 4096;

Status Busy() {
  return {Code::kOverloaded, "a flush or a scan is about to begin (try again soon)"};
}

Status Unsorted() {
  return {Code::kOverloaded, "recent writes have to be sorted first (apply in the pool)"};
}

std::size_t BytesInMemtable(const Mutation& mutation) {
  return kMemtableOverhead + mutation.key.size() + mutation.value_bytes();
}

bool IsRange(const Mutation& mutation) {
  return mutation.kind == Mutation::Kind::kDeleteRange;
}

}  // namespace

Result<std::unique_ptr<RocksShard>> RocksShard::Open(ShardPlace place) {
  Result<Applied> applied = ReadApplied(place, rocksdb::kReadAllTier);
  // [member.damage-believed]
  if (applied.status().code() == Code::kCorruption)
    applied = ReadApplied(place, rocksdb::kReadAllTier);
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
  place_.progress->Forget(place_.family->GetID());
  place_.flushes->CountReplayed(-recent_.replayed_bytes() - sealed_.replayed_bytes());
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

std::unique_lock<std::mutex> RocksShard::Lock(std::mutex* mutex, bool may_wait) {
  return may_wait ? std::unique_lock(*mutex) : std::unique_lock(*mutex, std::try_to_lock);
}

Result<WriteGate::Pass> RocksShard::PassGate(bool may_wait) const {
  if (may_wait) return WriteGate::Pass();
  if (WriteGate::Pass pass = place_.gate->TryPass()) return pass;
  return Status(Code::kOverloaded, "writes wait for a change of replicas (try again soon)");
}

bool RocksShard::DeleteFew(const Mutation& range, std::vector<Mutation>* batch,
                           std::size_t* work) const {
  std::vector<std::string> keys;
  for (const Mutation& earlier : *batch) {
    const bool is_inside = earlier.key >= range.key && earlier.key < range.value;
    if (is_inside && earlier.kind == Mutation::Kind::kPut) keys.push_back(earlier.key);
    if (keys.size() > kFewEntries) return false;
  }
  RangeQuery query{.begin = range.key, .end = range.value};
  query.entries_max = kFewEntries;
  const PageEffort effort(query, ReadDepth::kMemory);
  Result<RangePage> page = ReadPage(query, ReadDepth::kMemory, {});
  *work += effort.steps() * kWorkOfAStep;
  if (!page.ok() || page->more) {
    *work += kFewWorkMax / 4;  // What it has read is not known.
    return false;
  }
  *work += page->passed_over * kWorkOfAStep;
  for (storage::RangeEntry& entry : page->entries) {
    *work += entry.value.size();
    keys.push_back(std::move(entry.key));
  }
  for (std::string& key : keys) {
    *work += kMemtableOverhead + key.size();
    batch->push_back({Mutation::Kind::kDelete, std::move(key), {}});
  }
  passed_by_deletes_ += page->passed_over;
  return true;
}

std::vector<Mutation> RocksShard::WithoutSmallRanges(const std::vector<Mutation>& mutations) const {
  std::vector<Mutation> batch;
  std::size_t work = 0;
  for (const Mutation& mutation : mutations) {
    if (IsRange(mutation) && work < kFewWorkMax && DeleteFew(mutation, &batch, &work)) continue;
    batch.push_back(mutation);
  }
  return batch;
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
  std::optional<InsertHints::Pause> no_hints;
  if (batch.HasDeleteRange()) no_hints.emplace();
  const rocksdb::Status written = place_.writer->Write(place_.db, &batch, may_wait);
  if (written.IsIncomplete() && !may_wait) {
    return {Code::kOverloaded,
            "flushes and compactions are behind (try again once they have caught up)"};
  }
  if (!written.ok()) {
    const Status error = written.IsShutdownInProgress()
                             ? GivenUp()
                             : FinalStatus(written, "apply to " + place_.family->GetName());
    place_.errors->Record(error);
    return place_.errors->health();  // An earlier error may be what has ended its wait.
  }
  writing.SetDone();
  dead_runs_.OnWritten(mutations);
  if (batch.HasDeleteRange()) {  // With applying_: ranges are never among the recent writes.
    for (const Mutation& range : mutations) {
      if (!IsRange(range)) continue;
      unflushed_ranges_.Add(range.key, range.value);
      CountUnflushed(kRangeBytes);
    }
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

bool RocksShard::MayDrainOnLoop() const {
  return RecentRows() <= kDrainOnLoopMax.rows && RecentBytes() <= kDrainOnLoopMax.bytes;
}

bool RocksShard::HasSealed() const {
  const std::lock_guard lock(mutex_);
  return sealed_.size() > 0;
}

std::size_t RocksShard::BoundedBytes() const {
  const std::lock_guard lock(mutex_);
  return (recent_.is_replayed() ? 0 : recent_.bytes()) +
         (sealed_.is_replayed() ? 0 : sealed_.bytes());
}

bool RocksShard::HasReplayed() const {
  const std::lock_guard lock(mutex_);
  return recent_.is_replayed() || sealed_.is_replayed();
}

bool RocksShard::IsPressed() const {
  return sealed_.is_replayed() && recent_.bytes() > place_.flushes->recent_bytes_max() / 8;
}

bool RocksShard::TakeReplayed() {
  {
    const std::lock_guard lock(mutex_);
    if (!flush_wanted_ && !IsPressed() && place_.replay->IsUnderWay()) return false;
    if (sealed_.size() > 0) return true;
  }
  const std::unique_lock applying(applying_, std::try_to_lock);
  if (!applying) return false;
  const std::lock_guard draining(draining_);  // Others take it only with applying_.
  if (recent_.is_replayed()) Seal();
  return true;
}

void RocksShard::Seal() const {
  const std::lock_guard lock(mutex_);
  std::swap(recent_, sealed_);
}

Result<bool> RocksShard::WriteSealedPiece(bool may_wait) const {
  const std::vector<Mutation> piece = sealed_.NextPiece(kDrainPiece);
  if (!piece.empty()) {
    if (Status status = Write(piece, may_wait); !status.ok()) return status;
    sealed_.MarkWritten(piece.size());
    return true;
  }
  RecentWrites written;  // Freed after the lock.
  const std::lock_guard lock(mutex_);
  std::swap(sealed_, written);  // Only now: a get finds each of them here or there.
  place_.flushes->CountReplayed(-written.replayed_bytes());
  return false;
}

// An error is the store's by now, or passes: whoever needs the list drained tries again. But no
// further Apply may come to begin a flush that is wanted.
Drainer::Next RocksShard::DrainPiece() {
  if (HasReplayed() && !TakeReplayed()) return Drainer::Next::kLater;
  if (std::unique_lock draining(draining_, std::try_to_lock); draining) {
    const Result<bool> more = WriteSealedPiece(/*may_wait=*/false);
    if (more.ok() && *more) return Drainer::Next::kAtOnce;
    draining.unlock();
    if (more.ok() && flush_wanted_) {
      const std::unique_lock lock(applying_, std::try_to_lock);
      if (lock && flush_wanted_) BeginFlush(/*may_wait=*/false).IgnoreError();
    }
  }
  return (flush_wanted_ || HasReplayed()) && place_.errors->health().ok() ? Drainer::Next::kLater
                                                                          : Drainer::Next::kNothing;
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

bool RocksShard::MayOverfill() const {
  return applied_.index < last_replayed_.load() && !flush_wanted_ && !HasSealed() &&
         place_.flushes->recent_bytes_max() > kHandOverBytesMin &&
         place_.flushes->HasRoomForReplayed();
}

bool RocksShard::TryHandOver() {
  // Not by the lock: a drainer that finds it taken leaves its list.
  if (flush_wanted_ || recent_.bytes() <= kHandOverBytesMin || HasSealed()) return false;
  std::unique_lock lock(draining_, std::try_to_lock);
  if (!lock) return false;
  Seal();
  lock.unlock();
  place_.drainer->Wake(this);
  return true;
}

void RocksShard::Add(const std::vector<Mutation>& mutations, bool overfills) {
  if (overfills) place_.replay->OnProgress();
  std::unique_lock lock(mutex_);
  const bool was_pressed = IsPressed();
  const std::int64_t before = recent_.replayed_bytes();
  recent_.Add(mutations);
  const bool is_first = overfills && !recent_.is_replayed();
  if (is_first) {
    recent_.MarkReplayed(std::min(last_replayed_.load() - applied_.index, kReservedRowsMax));
  }
  if (recent_.is_replayed()) place_.flushes->CountReplayed(recent_.replayed_bytes() - before);
  const bool wakes = is_first || IsPressed() != was_pressed;
  lock.unlock();
  if (wakes) place_.drainer->Wake(this);
}

bool RocksShard::IsWorthWaiting(const Mutation& mutation) const {
  const std::size_t bytes = mutation.value_bytes();
  if (bytes <= kRecentValueBytes) return true;
  // A get copies the value with mutex_, and would yield between two pieces.
  return bytes <= kPieceBytes &&
         bytes <= kRecentValueBytes + RecentRows() * kRecentValueBytesPerRow;
}

Status RocksShard::Store(const std::vector<Mutation>& mutations, bool may_wait) {
  const std::size_t most = place_.flushes->recent_bytes_max();
  const std::size_t full = most * recent_share_ / 100;
  const std::size_t bytes = RecentWrites::BytesOf(mutations);
  const bool has_ranges = std::ranges::any_of(mutations, IsRange);
  const bool fits = recent_.bytes() + bytes <= full;
  const bool overfills = !fits && may_wait && MayOverfill();
  const bool are_small =
      (bytes <= full || overfills) && !has_ranges &&
      std::ranges::all_of(mutations, [this](const Mutation& one) { return IsWorthWaiting(one); });
  const bool have_room =
      are_small && (overfills || (BoundedBytes() + bytes <= most && (fits || TryHandOver())));
  if (!have_room) {
    if (!may_wait && !MayDrainOnLoop()) return Unsorted();
    if (Status drained = Drain(may_wait); !drained.ok()) return drained;
  }
  const std::vector<Mutation> resolved =
      has_ranges ? WithoutSmallRanges(mutations) : std::vector<Mutation>();
  const std::vector<Mutation>& stored = has_ranges ? resolved : mutations;
  if (are_small) {
    Add(stored, overfills);
  } else if (Status written = Write(stored, may_wait); !written.ok()) {
    return written;
  }
  unflushed_entries_ += stored.size();
  if (unflushed_ranges_.size() > 0 && has_ranges) {
    if (unflushed_entries_ > kHiddenMax) {
      hides_many_ = true;
      flush_wanted_ = true;
    } else if ((unflushed_ranges_.overlaps() > kOverlapsMax || passed_by_deletes_ > kHiddenMax) &&
               HasRoomForEarlyFlush()) {
      flush_wanted_ = true;
    }
  }
  std::size_t applied_bytes = 0;
  if (has_ranges) {  // One that was empty is replayed, too.
    for (const Mutation& one : mutations) applied_bytes += IsRange(one) ? BytesInMemtable(one) : 0;
  }
  for (const Mutation& one : stored) {
    applied_bytes += BytesInMemtable(one);
    if (one.kind != Mutation::Kind::kPut) ++unflushed_deletes_;
  }
  CountUnflushed(static_cast<std::int64_t>(applied_bytes));
  return {};
}

Status RocksShard::Apply(const std::vector<Mutation>& mutations, Applied applied, bool may_wait) {
  std::unique_lock lock = Lock(&applying_, may_wait);
  if (!lock) return Busy();
  RF_CHECK(applied >= applied_) << "the applied mark of " << place_.family->GetName()
                                << " would go back to " << applied.index;
  if (Status health = place_.errors->health(); !health.ok()) return health;
  if (Status room = MakeRoom(may_wait); !room.ok()) return room;
  std::unique_lock changing = Lock(&view_mutex_, may_wait);
  if (!changing) return Busy();
  if (!mutations.empty()) {
    if (Status status = Store(mutations, may_wait); !status.ok()) return status;
  }
  const std::uint64_t entries = applied.index - applied_.index;
  const std::uint64_t writes = std::max(entries, mutations.size());
  unflushed_writes_ += writes;
  place_.flushes->CountUnflushedWrites(static_cast<std::int64_t>(writes));
  if (entries > mutations.size()) {
    const std::uint64_t bytes = (entries - mutations.size()) * kNoChangeBytes;
    no_change_bytes_ += bytes;
    CountUnflushed(static_cast<std::int64_t>(bytes));
  }
  {
    const std::lock_guard guard(mutex_);
    applied_ = applied;
  }
  if (const std::lock_guard guard(state_mutex_); state_ != nullptr) time_ = state_->Commit();
  changing.unlock();
  if (flush_wanted_ || place_.flushes->IsDue(this)) FlushSoon(std::move(lock));
  return {};
}

Applied RocksShard::applied() const {
  const std::lock_guard lock(mutex_);
  return applied_;
}

}  // namespace ringfort::rocks
