// Calls that wait until a replica of their shard can serve them (decision 0079).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "client/call_queue.h"
#include "client/tuning.h"
#include "env/loop.h"

namespace ringfort::client {

/// The calls of a shard that need the same form a search: they need its primary, or any replica of
/// about the same age. A call that has asked all replicas in vain pauses, and then asks again. But
/// if another call of its search has just done so, it leaves its round out. Then it pauses again,
/// or is parked once its pauses grow no more. So a call costs the same however long it waits.
///
/// A search polls for its parked calls: it lets one of them ask. Until a round is in vain again,
/// each further poll lets twice as many ask. Rounds of other calls put a poll off, but not for more
/// than two of the longest pauses: those calls may need a younger copy.
///
/// Takes only calls that are for a shard. They may leave its queues at any time. Lives on the
/// client's loop.
class Searches {
 public:
  /// Empties the queue: each call asks again. It may use this object meanwhile.
  using AskAll = std::function<void(CallQueue*)>;

  /// `pauses`: those of a call between its rounds. Polls are as far apart.
  Searches(env::Loop& loop, Backoff pauses, AskAll ask_all)
      : loop_(loop), pauses_(pauses), ask_all_(std::move(ask_all)) {}
  Searches(const Searches&) = delete;
  Searches& operator=(const Searches&) = delete;
  ~Searches();

  /// All calls ask again. Before any other use.
  void OnNewMap(std::size_t shards);
  /// Its round has ended, and it has an alarm for the end of its pause. `in_vain`: the other calls
  /// of its search would have fared no better.
  void OnPaused(Call* call, bool in_vain);
  /// At the end of that pause: whether another call has just asked for this one, in vain.
  [[nodiscard]] bool IsCovered(const Call& call);
  /// Of a call that is covered, and in no queue.
  void Park(Call* call);
  /// A replica has served it. If that was the primary, all who wait for one ask again.
  void OnServed(const Call& call) {
    if (!by_shard_[call.request.shard()].empty()) NoteServed(call);
  }

 private:
  /// Which replicas will do for a call.
  using Need = std::uint8_t;
  struct Search {
    CallQueue paused;
    CallQueue parked;
    MonotonicTime in_vain_at = kNever;
    MonotonicTime served_at = kNever;
    /// Set while calls are parked; else it may be 0.
    env::TimerId poll = 0;
    /// When a poll last let calls ask, or the first was parked.
    MonotonicTime polled_at = kNever;
    /// How many the next poll lets ask.
    std::size_t poll_calls = 1;
  };

  static Need NeedOf(const Call& call);
  Search& SearchOf(const Call& call) { return by_shard_[call.request.shard()][NeedOf(call)]; }
  void NoteServed(const Call& call);
  /// Until when the last round in vain stands for one of this call.
  [[nodiscard]] MonotonicTime CoveredUntil(const Search& search, const Call& call) const;
  void PlanPoll(Search* search, MonotonicTime when);
  /// `in_vain_at`: that of the search when this was planned.
  void Poll(Search* search, MonotonicTime in_vain_at);
  /// Before it is erased: ends its polls, and moves its calls to `calls`.
  void Dissolve(Search* search, CallQueue* calls);

  env::Loop& loop_;
  const Backoff pauses_;
  const AskAll ask_all_;
  /// At most 29 for a shard.
  std::deque<std::map<Need, Search>> by_shard_;
};

}  // namespace ringfort::client
