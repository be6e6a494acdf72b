// An event loop: one thread, one queue of tasks, timers, and the sockets that belong to it.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <thread>
#include <unordered_map>
#include <vector>

#include "base/thread_start.h"
#include "env/loop.h"
#include "net/asio.h"
#include "net/names.h"
#include "net/round_robin_queue.h"
#include "ringfort/status.h"

namespace ringfort::net {

/// env::Loop on an asio::io_context with a thread of its own, which runs from construction to
/// Stop().
///
/// A turn reads what has arrived, runs the deferred tasks, and then writes to each connection once
/// (decision 0051).
///
/// Timers count what CLOCK_BOOTTIME shows and wake by CLOCK_MONOTONIC: over a suspend of the
/// machine those that were set before it fire late by up to what was left to wait, never early.
///
/// Services that own sockets on the loop (Listener, PeerLinks, ConnectionGroup) are ended first.
class EventLoop final : public env::Loop {
 public:
  /// `name`: what its thread is called.
  explicit EventLoop(const char* name = "loop", TimeSlice slice = TimeSlice::kNode);
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;
  ~EventLoop() override;

  /// After Stop() the task is kept and never run.
  void Post(env::Task task) override;
  /// Askers take turns, and sockets, timers and posted tasks come in between (decision 0084).
  void PostFor(const void* asker, env::Task task) override;
  void Defer(env::Task task) override;
  void PostAfterOthers(env::Task task) override;
  /// The tasks of PostAfterOthers run at the end of this turn.
  void EndWaitForOthers() override { end_.yields_left = 0; }
  [[nodiscard]] bool on_thread() const override { return current() == this; }
  [[nodiscard]] MonotonicTime Now() const override;
  env::TimerId RunAt(MonotonicTime when, env::Task task) override;
  void Cancel(env::TimerId timer) override;

  /// Runs `write` at the end of the turn, after the deferred tasks. Thread-safe.
  void DeferWrite(env::Task write);
  /// The same while the turn has fewer than kWritesOfATurn; else as PostFor [node.peers-first].
  void DeferWriteFor(const void* asker, env::Task write);
  static constexpr std::size_t kWritesOfATurn = 512;

  /// Lets the running task end, runs no other, and joins the thread. Again: nothing. Not on the
  /// loop.
  void Stop();

  /// The thread runs on that processor alone from now on; so would a thread that a task starts.
  /// kIoError where the kernel refuses. Before Stop().
  Status Pin(std::size_t cpu);

  /// Forgets all timers, and what their tasks hold. On the loop.
  void DropTimers();

  /// Of the calling thread; null where that is none.
  [[nodiscard]] static EventLoop* current();
  [[nodiscard]] asio::io_context& context() { return context_; }
  /// What is dialed from this loop. On the loop.
  [[nodiscard]] Names& names() { return names_; }

 private:
  using DueTimers = std::multimap<MonotonicTime, std::pair<env::TimerId, env::Task>>;

  /// Makes the one timer of the io_context fire when the earliest of `due_` is due.
  void Arm();
  /// Though `when` is not before wake_at_: the machine was suspended.
  [[nodiscard]] bool WakesAfter(MonotonicTime when) const;
  void RunDueTimers();
  void PostRunAsked();
  /// One task, and more until `end`.
  void RunAsked(MonotonicTime end);
  void ScheduleEndOfTurn();
  void EndTurn();
  /// Those that they add stay for the next call.
  void RunAll(std::vector<env::Task>* tasks);

  asio::io_context context_;
  asio::executor_work_guard<asio::io_context::executor_type> work_;
  std::mutex asked_mutex_;
  // With asked_mutex_.
  RoundRobinQueue asked_;
  /// RunAsked is posted, or runs.
  bool runs_asked_ = false;
  // The rest belongs to the loop's thread.
  Names names_{&context_};
  asio::steady_timer wake_;
  /// When wake_ will fire; kForever when it is not set.
  MonotonicTime wake_at_ = kForever;
  env::TimerId last_timer_ = 0;
  /// What waits for the end of a turn.
  struct EndOfTurn {
    bool is_scheduled = false;
    std::vector<env::Task> deferred;
    std::vector<env::Task> writes;
    /// They wait for so many more turns, each of which ends with a yield; but not after that time.
    std::vector<env::Task> after_others;
    int yields_left = 0;
    MonotonicTime yield_until;
    /// Of RunAll; kept for its memory.
    std::vector<env::Task> running;
  } end_;
  DueTimers due_;
  std::unordered_map<env::TimerId, DueTimers::iterator> timers_;
  std::thread thread_;
};

/// For loops whose services have ended: runs what they still hand to each other, then stops them.
/// Tasks that are left, and timers, would keep what they hold until the loops go. Not on a loop.
void DrainAndStop(std::span<const std::unique_ptr<EventLoop>> loops);

}  // namespace ringfort::net
