// What the data need though no write asks for it: early flushes (decision 0056), levels that fit
// (0062), a pace for removals (0063), an end of compactions that meet damage (0012), and the return
// of space: of deleted and expired entries (0046), and of dropped replicas (0086).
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
      : store_(store), loop_(loop), looks_(kLookPause, loop, pool, [this] { Look(); }) {}

  /// Once.
  void Start() { looks_.Start(); }
  /// Thread-safe.
  void SetRoom(storage::DiskRoom room) { room_ = room; }

 private:
  static constexpr Duration kLookPause = std::chrono::seconds(2);
  static constexpr Duration kReclaimPause = std::chrono::minutes(5);

  void Look() {
    DoShortChores();
    ReclaimIfDue(room_);
  }

  void DoShortChores() {
    store_->PaceRemovals();
    store_->FinishDrops();
    if (room_ == storage::DiskRoom::kEnough) {
      if (loop_->Now() >= flush_from_) flush_from_ = loop_->Now() + store_->FlushEarly();
      store_->FitBaseLevels();
      store_->MarkFailedCompactions();
    }
    short_chores_at_ = loop_->Now();
  }

  /// For at most a tenth of the time. On a full disk with each look, and for at most half of it.
  void ReclaimIfDue(storage::DiskRoom room) {
    const MonotonicTime began = loop_->Now();
    const Duration pause =
        room == storage::DiskRoom::kEnough ? std::max(kReclaimPause, 9 * took_) : took_;
    if (began < ended_ + pause) return;
    // It may take minutes, and what is not flushed must stay bounded [log.replay-bounded].
    store_->Reclaim(room, [this] {
      if (loop_->Now() >= short_chores_at_ + kLookPause) DoShortChores();
    });
    ended_ = loop_->Now();
    took_ = ended_ - began;
  }

  rocks::RocksStore* const store_;
  const env::Loop* const loop_;
  std::atomic<storage::DiskRoom> room_{storage::DiskRoom::kEnough};
  MonotonicTime flush_from_ = kNever;
  MonotonicTime short_chores_at_ = kNever;
  /// Of the last reclaim.
  MonotonicTime ended_ = loop_->Now();
  Duration took_{0};
  Chore looks_;
};

}  // namespace ringfort::server
