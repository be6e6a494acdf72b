// Lets the writes of a closed loop leave together (decision 0097).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/time.h"
#include "client/batching_trials.h"
#include "client/call.h"
#include "client/call_queue.h"
#include "client/tuning.h"
#include "env/loop.h"

namespace ringfort::client {

/// Writes that leave together share their messages and their syncs on every node. In a closed loop
/// each answer brings the next call, so the calls under way tell how many writes are about to come.
/// A small write is held while that is enough (as by Nagle, RFC 896, for small segments).
///
/// The loop is closed while all calls are made by callbacks. Any other call sends what is held, and
/// is not held itself: somebody may wait for just that one. Lives on the client's loop.
class WriteBatcher {
 public:
  /// Sends the call; it may end inside.
  using Send = std::function<void(Call*)>;

  /// The loop and the tuning outlive it.
  WriteBatcher(env::Loop& loop, const BatchingTuning& tuning, Send send);

  /// Of each get, scan and write. True: it is held, in Call::queued, and goes to `send` later. The
  /// caller calls OnOverdue when it has been held for BatchingTuning::hold_max.
  bool Hold(Call* call, MonotonicTime now);
  /// Of each call that was given to Hold, held or not. After its callback.
  void OnEnded(const Call& call, MonotonicTime now);
  void OnOverdue();

 private:
  [[nodiscard]] bool is_closed_loop() const { return chained_ >= tuning_->chained_least; }
  void NoteCall(bool is_chained, bool is_write);
  /// At the end of the turn: then the calls that callbacks have made are there.
  void CheckSoon();
  void Check();
  void SendAll();

  env::Loop& loop_;
  const BatchingTuning* tuning_;
  const Send send_;
  BatchingTrials trials_{*tuning_};
  CallQueue held_;
  std::size_t held_count_ = 0;
  /// Not counting those that are held.
  std::size_t under_way_ = 0;
  /// The last calls in a row that callbacks made.
  std::uint64_t chained_ = 0;
  std::size_t recent_calls_ = 0;
  std::size_t recent_writes_ = 0;
  /// When a call of the closed loop last ended.
  MonotonicTime ended_at_;
  /// Batches in a row that have waited in vain, for calls that did not end.
  std::uint32_t stalls_ = 0;
  bool checks_soon_ = false;
  /// A check may come when this is gone.
  const std::shared_ptr<WriteBatcher* const> self_ = std::make_shared<WriteBatcher* const>(this);
};

}  // namespace ringfort::client
