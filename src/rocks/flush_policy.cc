#include "rocks/flush_policy.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <vector>

#include "rocks/base_level.h"

namespace ringfort::rocks {
namespace {

constexpr std::uint64_t kMemberBytesMin = std::uint64_t{256} << 10;
constexpr std::uint64_t kMemberBytesUsual = std::uint64_t{32} << 20;
// Far below the size at which RocksDB would flush by itself (rocks_options.cc) [log.last-batch].
constexpr std::uint64_t kMemberBytesMax = std::uint64_t{16} << 30;
// RocksDB takes so many in a few milliseconds, for which a scan or a large write of the shard
// waits.
constexpr std::uint64_t kRecentBytesMax = std::uint64_t{512} << 10;
// The first block of RocksDB's arena.
constexpr std::uint64_t kEmptyMemtableBytes = 2048;

// A start replays so many small puts in about a second of one processor.
constexpr std::uint64_t kReplayedWritesMax = 200'000;
// Fewer are not worth a table.
constexpr std::uint64_t kEarlyWritesMin = 1000;
// At full load, flushes cost puts. So more may be left to replay, and tables are to be larger
// (decision 0071). A buffer above the default allows more: one write for so many of its bytes.
constexpr std::uint64_t kBusyWritesMax = 700'000;
constexpr std::uint64_t kBufferBytesPerWrite = 384;
constexpr std::uint64_t kBusyWritesMin = 16'000;
// About every fourth flush has the base level written again. The pause goes by its largest size:
// below a smaller one there are further levels to write.
constexpr std::uint64_t kFlushesPerCompaction = 4;
constexpr std::uint64_t kEarlyBytesPerSecond = std::uint64_t{4} << 20;

// A replica with more is flushed whatever the others have: what it has not flushed is replayed at
// the next start. With less than an eighth of the budget, it could reach kMemtablesMax.
std::uint64_t DueBytes(std::uint64_t bytes_max) {
  const std::uint64_t usual = std::clamp(bytes_max / 4, kMemberBytesMin, kMemberBytesUsual);
  return std::clamp(bytes_max / 8, usual, kMemberBytesMax);
}

Duration PauseAfterEarlyFlush(std::uint64_t size_bytes) {
  const std::uint64_t rewritten = std::min(size_bytes, kBaseLevelBytesMax) / kFlushesPerCompaction;
  return std::chrono::milliseconds(1000 * rewritten / kEarlyBytesPerSecond);
}

}  // namespace

void FlushPolicy::Add(Member* member) {
  const std::lock_guard lock(mutex_);
  members_.insert(member);
  OnMembersChanged();
}

void FlushPolicy::Remove(Member* member) {
  const std::lock_guard lock(mutex_);
  members_.erase(member);
  unflushed_bytes_ -= member->unflushed_bytes();
  unflushed_writes_ -= member->unflushed_writes();
  OnMembersChanged();
}

void FlushPolicy::OnMembersChanged() {
  recent_bytes_max_ = std::min(kRecentBytesMax, bytes_max_ / 4 / (members_.size() + 1));
  empty_bytes_ = members_.size() * kEmptyMemtableBytes;
}

// What is being flushed already counts until it is done: only the rest can be made less by another
// flush. Overwritten keys may take no memory, but a start replays them all the same.
bool FlushPolicy::IsOverBudget() const {
  const std::uint64_t growing =
      std::max<std::uint64_t>(Freeable(memory_->mutable_memtable_memory_usage()), unflushed_bytes_);
  return growing >= bytes_max_ / 8 * 7 ||
         (growing >= bytes_max_ / 2 && Freeable(memory_->memory_usage()) >= bytes_max_);
}

// A flush frees its memory all at once, at its end. So writes stop early, and get the last
// quarter of the memory bit by bit, as the running flush goes on (decision 0091).
bool FlushPolicy::IsExhausted() const {
  const std::uint64_t paced = bytes_max_ / 2;
  return Freeable(memory_->memory_usage()) >= 2 * bytes_max_ - paced + progress_->EarnedOf(paced);
}

bool FlushPolicy::IsDue(const Member* member) {
  if (member->unflushed_bytes() >= DueBytes(bytes_max_)) return true;
  if (!IsOverBudget()) return IsDueByWrites(member);
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock.owns_lock()) return false;  // One is being chosen.
  // The largest frees the most.
  Member* const largest = *std::ranges::max_element(members_, {}, &Member::unflushed_bytes);
  if (largest == member) return true;
  largest->TryFlush();
  return false;
}

bool FlushPolicy::IsDueByWrites(const Member* member) {
  const ReplayBound bound{std::max(kBusyWritesMax, bytes_max_ / kBufferBytesPerWrite),
                          kBusyWritesMin};
  const std::uint64_t writes = unflushed_writes_;
  if (writes <= bound.all_max || member->unflushed_writes() < bound.member_min) return false;
  if (replayed_bytes_ > 0) return false;  // It would slow this replay down.
  if (const std::uint64_t thousands = writes / 1000; looked_at_.exchange(thousands) == thousands) {
    return false;
  }
  const std::unique_lock lock(mutex_, std::try_to_lock);
  return lock.owns_lock() && ShortenReplay(bound, member) == member;
}

Duration FlushPolicy::FlushEarly() {
  if (unflushed_writes_ <= kReplayedWritesMax) return Duration(0);
  const std::lock_guard lock(mutex_);
  const Member* const flushed = ShortenReplay({kReplayedWritesMax, kEarlyWritesMin}, nullptr);
  return flushed == nullptr ? Duration(0) : PauseAfterEarlyFlush(flushed->size_bytes());
}

const FlushPolicy::Member* FlushPolicy::ShortenReplay(ReplayBound bound, const Member* caller) {
  std::vector<std::pair<std::uint64_t, Member*>> by_writes;
  // What no flush would remove is no reason to flush the others.
  std::uint64_t flushable = 0;
  for (Member* member : members_) {
    const std::uint64_t writes = member->unflushed_writes();
    if (writes < kEarlyWritesMin) continue;
    by_writes.emplace_back(writes, member);
    flushable += writes;
  }
  std::ranges::sort(by_writes, std::greater());
  for (const auto& [writes, member] : by_writes) {
    if (flushable <= bound.all_max || writes < bound.member_min) break;
    if (member->MayFlushEarly() && (member == caller || member->TryFlush())) return member;
    flushable -= writes;
  }
  return nullptr;
}

}  // namespace ringfort::rocks
