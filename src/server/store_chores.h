// What the data need though no write asks for it: early flushes (decision 0056), and the space of
// deleted and expired entries back (decision 0046).
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>

#include "base/time.h"
#include "env/loop.h"
#include "rocks/rocks_store.h"
#include "server/chore.h"
#include "storage/disk_room.h"

namespace ringfort::server {

/// Destroyed after its loop and its pool have stopped.
class StoreChores {
 public:
  StoreChores(rocks::RocksStore* store, env::Loop* loop, env::Executor* pool)
      : store_(store), looks_(kLookPause, loop, pool, [this] { Look(); }) {}

  /// Once.
  void Start() { looks_.Start(); }
  /// Thread-safe.
  void SetRoom(storage::DiskRoom room) { room_ = room; }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr Duration kLookPause = std::chrono::seconds(2);
  static constexpr Duration kReclaimPause = std::chrono::minutes(5);

  void Look() {
    const storage::DiskRoom room = room_;
    if (room == storage::DiskRoom::kEnough && Clock::now() >= flush_from_) {
      flush_from_ = Clock::now() + store_->FlushEarly();
    }
    ReclaimIfDue(room);
  }

  /// For at most a tenth of the time. On a full disk with each look, and for at most half of it.
  void ReclaimIfDue(storage::DiskRoom room) {
    const Clock::time_point began = Clock::now();
    const Duration pause =
        room == storage::DiskRoom::kEnough ? std::max(kReclaimPause, 9 * took_) : took_;
    if (began < ended_ + pause) return;
    store_->Reclaim(room);
    ended_ = Clock::now();
    took_ = ended_ - began;
  }

  rocks::RocksStore* const store_;
  std::atomic<storage::DiskRoom> room_{storage::DiskRoom::kEnough};
  Clock::time_point flush_from_;
  /// Of the last reclaim.
  Clock::time_point ended_ = Clock::now();
  Duration took_{0};
  Chore looks_;
};

}  // namespace ringfort::server
