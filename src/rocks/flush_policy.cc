#include "rocks/flush_policy.h"

#include <algorithm>

namespace ringfort::rocks {
namespace {

// A replica with more is flushed whatever the others have: what it has not flushed is replayed at
// the next start.
constexpr std::uint64_t kMemberBytesMin = std::uint64_t{256} << 10;
constexpr std::uint64_t kMemberBytesMax = std::uint64_t{32} << 20;
// RocksDB takes so many in a few milliseconds, for which a scan or a large write of the shard
// waits.
constexpr std::uint64_t kRecentBytesMax = std::uint64_t{512} << 10;
// The first block of RocksDB's arena.
constexpr std::uint64_t kEmptyMemtableBytes = 2048;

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

bool FlushPolicy::IsDue(const Member* member) {
  if (member->unflushed_bytes() >= std::clamp(bytes_max_ / 4, kMemberBytesMin, kMemberBytesMax)) {
    return true;
  }
  if (!IsOverBudget()) return false;
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock.owns_lock()) return false;  // One is being chosen.
  // The largest frees the most.
  Member* const largest = *std::ranges::max_element(members_, {}, &Member::unflushed_bytes);
  if (largest == member) return true;
  largest->TryFlush();
  return false;
}

}  // namespace ringfort::rocks
