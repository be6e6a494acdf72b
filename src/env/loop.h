// The door to threads, timers and clocks. Nothing below layer 7 reads a clock or starts a thread by
// itself: it is handed these, by the real world (src/net) or by the simulator.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/time.h"

namespace ringfort::env {

/// Moved from hand to hand and never copied, so it may own a request or a batch of messages.
using Task = std::move_only_function<void()>;

/// Names one pending timer of one loop; 0 names none.
using TimerId = std::uint64_t;

/// A queue of tasks that some thread runs.
class Executor {
 public:
  virtual ~Executor() = default;
  /// Queues the task. Thread-safe. Tasks of a Loop run in order, one at a time.
  virtual void Post(Task task) = 0;
  /// The same for work that `asker` wants, which names somebody and is never looked into. An
  /// executor that is shared may let askers take turns: one who asks for much holds up none but
  /// himself. Tasks of one asker begin in order. Thread-safe.
  virtual void PostFor(const void* /*asker*/, Task task) { Post(std::move(task)); }
  /// Calls `work` once with each number below `count`, in any order, and returns when all calls
  /// have ended. The calling thread takes part, and the executor's other threads may. So one of its
  /// own tasks may call this. Thread-safe.
  virtual void ParallelFor(std::size_t count, const std::function<void(std::size_t)>& work) {
    for (std::size_t i = 0; i < count; ++i) work(i);
  }
};

/// An event loop: one thread for life, which must never block.
class Loop : public Executor {
 public:
  /// As Post; but on this loop's thread the task runs at the end of the turn: after what has
  /// arrived, and before what was sent leaves. Tasks that are posted may overtake it, and it them.
  /// From another thread it runs as if posted, and the turn may end right after it.
  virtual void Defer(Task task) { Post(std::move(task)); }
  /// As Post, for a task that gains from what is about to arrive. Where other threads wait for this
  /// processor they run first, for about 2 ms at most; else nothing is waited for. Later
  /// tasks may overtake it. On this loop's thread.
  virtual void PostAfterOthers(Task task) { Post(std::move(task)); }
  /// A hint: what those tasks wait for has arrived. On this loop's thread.
  virtual void EndWaitForOthers() {}
  /// True only inside one of this loop's tasks: what is meant for it may then be done at once. A
  /// loop that cannot tell says no. Thread-safe.
  [[nodiscard]] virtual bool on_thread() const { return false; }
  /// The clock, read now. Thread-safe.
  [[nodiscard]] virtual MonotonicTime Now() const = 0;
  /// Runs the task on this loop at `when` or soon after. Call on this loop's thread.
  virtual TimerId RunAt(MonotonicTime when, Task task) = 0;
  /// Forgets the timer if it has not fired; its task is never run after this. On this loop's
  /// thread.
  virtual void Cancel(TimerId timer) = 0;
};

/// What a wall shows. Jumps, and is never trusted for safety.
class WallClock {
 public:
  virtual ~WallClock() = default;
  [[nodiscard]] virtual std::chrono::system_clock::time_point Now() const = 0;
};

}  // namespace ringfort::env
