// When a node looks for space that deleted and expired entries take (decision 0046).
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

/// Every five minutes, and for at most a tenth of the time. On a full disk every two seconds, and
/// for at most half of it. Destroyed after its loop and its pool have stopped.
class Reclaims {
 public:
  Reclaims(rocks::RocksStore* store, env::Loop* loop, env::Executor* pool)
      : store_(store), looks_(kPauseWhenFull, loop, pool, [this] { RunIfDue(); }) {}

  /// Once.
  void Start() { looks_.Start(); }
  /// Thread-safe.
  void SetRoom(storage::DiskRoom room) { room_ = room; }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr Duration kPause = std::chrono::minutes(5);
  static constexpr Duration kPauseWhenFull = std::chrono::seconds(2);

  void RunIfDue() {
    const storage::DiskRoom room = room_;
    const Clock::time_point began = Clock::now();
    const Duration pause = room == storage::DiskRoom::kEnough ? std::max(kPause, 9 * took_) : took_;
    if (began < ended_ + pause) return;
    store_->Reclaim(room);
    ended_ = Clock::now();
    took_ = ended_ - began;
  }

  rocks::RocksStore* const store_;
  std::atomic<storage::DiskRoom> room_{storage::DiskRoom::kEnough};
  /// Of the last run.
  Clock::time_point ended_ = Clock::now();
  Duration took_{0};
  Chore looks_;
};

}  // namespace ringfort::server
