// When and how a replica's data are flushed: always behind a last batch with their marks.
#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <thread>
#include <utility>

#include "rocks/rocks_shard.h"
#include "rocks/rocks_status.h"
#include "storage/encoding.h"

namespace ringfort::rocks {
namespace {

using storage::Applied;
using storage::Mutation;

/// Two flushes less than where RocksDB slows writes down (level0_slowdown_writes_trigger).
constexpr std::uint64_t kLevel0TablesMax = 18;
constexpr std::chrono::milliseconds kCompactionLookPause{50};
constexpr std::chrono::microseconds kFlushLookPauseMin{100};
constexpr std::chrono::microseconds kFlushLookPauseMax{2000};
/// Others may take the room that each flush makes.
constexpr std::chrono::seconds kOtherFlushesWaitMax{2};

bool IsAnyFlushRunning(rocksdb::DB* db) {
  std::uint64_t running = 0;
  return db->GetIntProperty(rocksdb::DB::Properties::kNumRunningFlushes, &running) && running > 0;
}

}  // namespace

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
  // Any flush makes room: its own would come behind all that wait (decision 0066). But readers may
  // hold memory that no flush frees, so to have given back its own is always enough.
  const auto own_from = std::chrono::steady_clock::now() + kOtherFlushesWaitMax;
  for (bool gives_own = false; place_.flushes->IsExhausted() && CanFlushesEnd();) {
    if (IsFlushing()) {
      gives_own = true;
    } else if (gives_own) {
      break;
    } else if (!IsAnyFlushRunning(place_.db) || std::chrono::steady_clock::now() >= own_from) {
      // Where others hold RocksDB's writes up, this one waits for them, too.
      const Status begun = BeginFlush(may_wait);
      if (!begun.ok() && begun.code() != Code::kOverloaded) return begun;
      gives_own = true;
      continue;
    }
    std::this_thread::sleep_for(kFlushLookPauseMax);
  }
  // On a full disk it is applied beyond the budget, since reads wait for what is committed. It is
  // little: a node takes no writes once it has noticed.
  return {};
}

bool RocksShard::CanFlushesEnd() const {
  return !place_.writes->IsWaiting() && place_.errors->health().ok() &&
         !place_.writer->HasGivenUp();
}

void RocksShard::AwaitFlushesWhileThereIsRoom() const {
  while (IsFlushing() && CanFlushesEnd()) std::this_thread::sleep_for(kFlushLookPauseMax);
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
  // It would wait behind the others for room on the disk; and where many memtables wait, RocksDB
  // stops the writes of all shards, and with them every read of what is committed.
  if (place_.writes->IsWaiting() && IsFlushing()) {
    return {Code::kOverloaded, "a flush waits for room on the disk (make room there)"};
  }
  if (Status last = WriteLast(may_wait); !last.ok()) return last;
  const Result<WriteGate::Pass> pass = PassGate(may_wait);
  if (!pass.ok()) return pass.status();
  rocksdb::FlushOptions options;
  options.wait = false;
  options.allow_write_stall = true;  // As when RocksDB chooses the moment: this one is as good.
  const auto bytes = static_cast<std::int64_t>(unflushed_bytes_ - no_change_bytes_);
  place_.progress->Expect(place_.family->GetID(), bytes);  // First: the flush may begin at once.
  const rocksdb::Status begun = place_.db->Flush(options, place_.family);
  if (!begun.ok()) place_.progress->Expect(place_.family->GetID(), -bytes);
  if (begun.IsTryAgain()) {
    return {Code::kOverloaded, "flushes are behind (try again once they have caught up)"};
  }
  if (!begun.ok()) {
    const Status error = FinalStatus(begun, "flush " + place_.family->GetName());
    place_.errors->Record(error);
    return error;
  }
  CountUnflushed(-static_cast<std::int64_t>(unflushed_bytes_));
  place_.flushes->CountUnflushedWrites(-static_cast<std::int64_t>(unflushed_writes_.exchange(0)));
  no_change_bytes_ = 0;
  unflushed_deletes_ = 0;
  unflushed_ranges_ = {};
  unflushed_entries_ = 0;
  passed_by_deletes_ = 0;
  flush_wanted_ = false;
  return {};
}

void RocksShard::FlushSoon(std::unique_lock<std::mutex> applying) {
  TryHandOver();
  flush_wanted_ = true;
  // It fails while the drainer ends its last piece, who then finds this lock taken.
  if (!HasSealed() && !HasReplayed() && BeginFlush(/*may_wait=*/false).ok()) return;
  applying.unlock();  // First: the drainer begins a flush only when it gets this lock.
  place_.drainer->Wake(this);
}

bool RocksShard::TryFlush() {
  // Each Apply of the others asks: the lock would turn this replica's own away.
  if (flush_wanted_ && HasSealed()) {
    place_.drainer->Wake(this);
    return true;
  }
  std::unique_lock lock(applying_, std::try_to_lock);
  if (!lock) return false;
  FlushSoon(std::move(lock));
  return true;
}

Result<Applied> RocksShard::flushed_applied() const {
  // Without a WAL this tier leaves the memtables out; tests/unit/rocks holds RocksDB to it.
  return ReadApplied(place_, rocksdb::kPersistedTier);
}

Status RocksShard::Flush() {
  return FlushWhile(Status::Ok);
}

Status RocksShard::FlushUnlessFull() {
  const auto has_room = [this]() -> Status {
    if (!place_.writes->IsWaiting()) return {};
    return {Code::kDiskFull, "a flush waits for room on the disk (make room there)"};
  };
  const Status room = has_room();
  return room.ok() ? FlushWhile(has_room) : room;
}

Status RocksShard::FlushUntil(std::chrono::steady_clock::time_point end) {
  return FlushWhile([end]() -> Status {
    if (std::chrono::steady_clock::now() < end) return {};
    return {Code::kDeadlineExceeded, "the flush takes longer than it may"};
  });
}

// By looking from time to time: to wait inside RocksDB is to flush once more what came meanwhile,
// without its marks.
Status RocksShard::FlushWhile(const std::function<Status()>& may_wait) {
  auto pause = kFlushLookPauseMin;
  const auto wait = [this, &pause, &may_wait]() -> Status {
    if (Status waits = may_wait(); !waits.ok()) return waits;
    if (place_.writer->HasGivenUp()) return GivenUp();
    std::this_thread::sleep_for(pause);
    pause = std::min(2 * pause, kFlushLookPauseMax);
    return {};
  };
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
    if (Status waited = begun ? Status() : wait(); !waited.ok()) return waited;
  }
  while (IsFlushing()) {
    if (Status health = place_.errors->health(); !health.ok()) return health;
    if (awaited) {
      const Result<Applied> flushed = flushed_applied();
      if (flushed.ok() && *flushed >= *awaited) return {};
    }
    if (Status waited = wait(); !waited.ok()) return waited;
  }
  return place_.errors->health();
}

Result<std::unique_lock<std::mutex>> RocksShard::HoldForFlush(
    const std::function<Status()>& may_wait) {
  while (true) {
    // Before the flush: each adds a table, and enough of them stop the writes of all shards.
    while (FlushWouldWaitForCompaction() && place_.errors->health().ok()) {
      if (Status waits = may_wait(); !waits.ok()) return waits;
      if (Status whole = damage(); !whole.ok()) return whole;  // The compaction may never end.
      std::this_thread::sleep_for(kCompactionLookPause);
    }
    if (Status flushed = Flush(); !flushed.ok()) return flushed;  // Most of it, without the lock.
    std::unique_lock lock(applying_);
    if (FlushWouldWaitForCompaction()) continue;
    // The rest is not left to RocksDB, which would keep the lock for as long as the disk is full.
    const Status begun = BeginFlush(/*may_wait=*/true);
    if (begun.code() == Code::kOverloaded) continue;
    if (!begun.ok()) return begun;
    AwaitFlushesWhileThereIsRoom();
    if (!IsFlushing()) return lock;
  }
}

bool RocksShard::FlushWouldWaitForCompaction() const {
  return Level0Tables() >= kLevel0TablesMax && IsCompacted();
}

bool RocksShard::IsCompacted() const {
  return !place_.db->GetOptions(place_.family).disable_auto_compactions;
}

bool RocksShard::MayFlushEarly() const {
  return damage().ok() && IsCompacted() && HasRoomForEarlyFlush();
}

bool RocksShard::HasRoomForEarlyFlush() const {
  return !IsFlushing() && Level0Tables() < kLevel0TablesMax / 2;
}

std::uint64_t RocksShard::Level0Tables() const {
  std::string tables;
  place_.db->GetProperty(place_.family, rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0",
                         &tables);
  return std::strtoull(tables.c_str(), nullptr, 10);
}

}  // namespace ringfort::rocks
