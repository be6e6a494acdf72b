// Bounds the threads that scans hold while they wait for writes.
#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

namespace ringfort::rocks {

/// A scan waits for its replica's apply or export, and takes the recent writes to RocksDB. None of
/// that ends while the disk stands still, and other reads need threads then, too [node.bounded].
/// One for a store. Thread-safe.
class WaitingScans {
 public:
  /// So many wait at a time, and one of each replica: a single replica holds up no other.
  static constexpr std::size_t kPlaces = 2;
  /// A scan is refused once it has waited for so long, or those in its way have.
  static constexpr std::chrono::milliseconds kStallMin{100};

  struct Leave {
    void operator()(const void* replica) const {
      const std::lock_guard lock(scans->mutex_);
      std::erase_if(scans->holders_, [replica](Holder one) { return one.replica == replica; });
      scans->freed_.notify_all();
    }
    WaitingScans* scans;
  };
  using Place = std::unique_ptr<const void, Leave>;

  /// Null: refused. Not on a loop.
  [[nodiscard]] Place Enter(const void* replica) {
    std::unique_lock lock(mutex_);
    const auto latest = std::chrono::steady_clock::now() + kStallMin;
    while (true) {
      const auto now = std::chrono::steady_clock::now();
      const auto own = std::ranges::find(holders_, replica, &Holder::replica);
      if (own == holders_.end() && holders_.size() < kPlaces) {
        holders_.push_back({replica, now});
        return Place(replica, {this});
      }
      const Holder& in_its_way = own != holders_.end() ? *own : holders_.back();
      const auto end = std::min(in_its_way.since + kStallMin, latest);
      if (now >= end) return nullptr;
      freed_.wait_until(lock, end);
    }
  }

 private:
  struct Holder {
    const void* replica;
    std::chrono::steady_clock::time_point since;
  };

  std::mutex mutex_;
  std::condition_variable freed_;
  /// The newest last.
  std::vector<Holder> holders_;  // Guarded by mutex_.
};

}  // namespace ringfort::rocks
