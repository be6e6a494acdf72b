// An event loop: one thread, one queue of tasks, timers, and the sockets that belong to it.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <span>
#include <thread>
#include <unordered_map>

#include "env/loop.h"
#include "net/asio.h"
#include "net/names.h"
#include "ringfort/status.h"

namespace ringfort::net {

/// env::Loop on an asio::io_context with a thread of its own, which runs from construction to
/// Stop().
///
/// Timers count what CLOCK_BOOTTIME shows and wake by CLOCK_MONOTONIC: over a suspend of the
/// machine those that were set before it fire late by up to what was left to wait, never early.
///
/// Services that own sockets on the loop (Listener, PeerLinks, ConnectionGroup) are ended first.
class EventLoop final : public env::Loop {
 public:
  /// `name`: what its thread is called.
  explicit EventLoop(const char* name = "loop");
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;
  ~EventLoop() override;

  /// After Stop() the task is kept and never run.
  void Post(env::Task task) override;
  void PostAfterOthers(env::Task task) override;
  void Dispatch(env::Task task) override;
  [[nodiscard]] MonotonicTime Now() const override;
  env::TimerId RunAt(MonotonicTime when, env::Task task) override;
  void Cancel(env::TimerId timer) override;

  /// Runs the task so many turns later; 0: now. PostAfterOthers does not give the processor away
  /// meanwhile. On the loop.
  template <typename Task>
  void RunBeforeYield(int turns, Task task) {
    if (turns == 0) return task();
    ++due_before_yield_;
    asio::post(context_, [this, turns, task = std::move(task)]() mutable {
      --due_before_yield_;
      RunBeforeYield(turns - 1, std::move(task));
    });
  }

  /// Lets the running task end, runs no other, and joins the thread. Again: nothing. Not on the
  /// loop.
  void Stop();

  /// The thread runs on that processor alone from now on; so would a thread that a task starts.
  /// kIoError where the kernel refuses. Before Stop().
  Status Pin(std::size_t cpu);

  /// Forgets all timers, and what their tasks hold. On the loop.
  void DropTimers();

  [[nodiscard]] bool on_thread() const { return std::this_thread::get_id() == thread_.get_id(); }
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
  /// Gives the processor away so many times, but not after `until`; the loop turns in between.
  void YieldThenRun(int yields, MonotonicTime until, env::Task task);

  asio::io_context context_;
  asio::executor_work_guard<asio::io_context::executor_type> work_;
  // The rest belongs to the loop's thread.
  Names names_{&context_};
  asio::steady_timer wake_;
  /// When wake_ will fire; kForever when it is not set.
  MonotonicTime wake_at_ = kForever;
  env::TimerId last_timer_ = 0;
  int due_before_yield_ = 0;
  DueTimers due_;
  std::unordered_map<env::TimerId, DueTimers::iterator> timers_;
  std::thread thread_;
};

/// For loops whose services have ended: runs what they still hand to each other, then stops them.
/// Tasks that are left, and timers, would keep what they hold until the loops go. Not on a loop.
void DrainAndStop(std::span<const std::unique_ptr<EventLoop>> loops);

}  // namespace ringfort::net
