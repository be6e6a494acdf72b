// Posted tasks go straight to the io_context. Deferred ones share one of its tasks, and all timers
// one of its timers.
#include "net/event_loop.h"

#include <pthread.h>
#include <sched.h>

#include <algorithm>
#include <future>
#include <string>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "base/pieces.h"
#include "net/clocks.h"

namespace ringfort::net {
namespace {

/// The longest single wait, so that no sum of times can overflow.
constexpr Duration kWaitMax = std::chrono::hours(1);
/// Two readings of the clocks differ by less.
constexpr Duration kSuspendMin = std::chrono::milliseconds(10);
/// Of PostAfterOthers (decision 0033).
constexpr int kYields = 12;
constexpr Duration kYieldMax = std::chrono::milliseconds(2);
/// Tasks of PostFor run for as long as they have waited for other work, within these bounds. So
/// they get half of a busy loop, and hold up little on another.
constexpr Duration kAskedSliceMin = std::chrono::microseconds(200);
constexpr Duration kAskedSliceMax = std::chrono::milliseconds(4);

thread_local EventLoop* current_loop = nullptr;

}  // namespace

EventLoop::EventLoop(const char* name, TimeSlice slice)
    : context_(1), work_(asio::make_work_guard(context_)), wake_(context_) {
  thread_ = std::thread([this, name, slice] {
    StartThread(name, slice);
    current_loop = this;
    context_.run();
  });
}

EventLoop::~EventLoop() {
  Stop();
}

void EventLoop::Stop() {
  if (!thread_.joinable()) return;
  RF_CHECK(!on_thread()) << "a loop cannot join its own thread";
  context_.stop();
  thread_.join();
}

Status EventLoop::Pin(std::size_t cpu) {
  cpu_set_t only;
  CPU_ZERO(&only);
  CPU_SET(cpu, &only);
  const int error = ::pthread_setaffinity_np(thread_.native_handle(), sizeof(only), &only);
  if (error == 0) return {};
  return {Code::kIoError, "an event loop cannot run on processor " + std::to_string(cpu) + ": " +
                              std::system_category().message(error) + " (name another)"};
}

void EventLoop::Post(env::Task task) {
  asio::post(context_, std::move(task));
}

EventLoop* EventLoop::current() {
  return current_loop;
}

void EventLoop::PostFor(const void* asker, env::Task task) {
  {
    const std::lock_guard lock(asked_mutex_);
    asked_.Push(asker, std::move(task));
    if (std::exchange(runs_asked_, true)) return;
  }
  PostRunAsked();
}

void EventLoop::PostRunAsked() {
  asio::post(context_, [this, posted_at = Now()] {
    const MonotonicTime now = Now();
    RunAsked(now + std::clamp(now - posted_at, kAskedSliceMin, kAskedSliceMax));
  });
}

void EventLoop::RunAsked(MonotonicTime end) {
  std::unique_lock lock(asked_mutex_);
  do {
    env::Task task = asked_.Pop();
    lock.unlock();
    std::exchange(task, nullptr)();  // What it holds goes outside the lock, too.
    lock.lock();
  } while (!asked_.empty() && Now() < end);
  runs_asked_ = !asked_.empty();
  if (runs_asked_) PostRunAsked();
}

void EventLoop::Defer(env::Task task) {
  if (!on_thread()) {
    // The sockets have just been looked at: what the task sends leaves without another look.
    return asio::post(context_, [this, task = std::move(task)] mutable {
      const bool ends_later = std::exchange(end_.is_scheduled, true);
      task();
      if (!ends_later) EndTurn();
    });
  }
  end_.deferred.push_back(std::move(task));
  ScheduleEndOfTurn();
}

void EventLoop::DeferWrite(env::Task write) {
  if (!on_thread()) {
    return asio::post(context_,
                      [this, write = std::move(write)]() mutable { DeferWrite(std::move(write)); });
  }
  end_.writes.push_back(std::move(write));
  ScheduleEndOfTurn();
}

void EventLoop::DeferWriteFor(const void* asker, env::Task write) {
  if (!on_thread()) {
    return asio::post(context_, [this, asker, write = std::move(write)]() mutable {
      DeferWriteFor(asker, std::move(write));
    });
  }
  if (end_.writes.size() >= kWritesOfATurn) return PostFor(asker, std::move(write));
  DeferWrite(std::move(write));
}

void EventLoop::PostAfterOthers(env::Task task) {
  if (end_.after_others.empty()) {
    end_.yields_left = kYields;
    end_.yield_until = Now() + kYieldMax;
  }
  end_.after_others.push_back(std::move(task));
  ScheduleEndOfTurn();
}

// Asio looks at the sockets before it runs a posted task, but queues what it finds behind the task.
// Deferred work gains from that; a write alone, such as a heartbeat, does not wait for it.
void EventLoop::ScheduleEndOfTurn() {
  if (std::exchange(end_.is_scheduled, true)) return;
  asio::post(context_, [this] {
    if (end_.deferred.empty() && end_.after_others.empty()) return EndTurn();
    asio::post(context_, [this] { EndTurn(); });
  });
}

void EventLoop::EndTurn() {
  RunAll(&end_.deferred);
  RunAll(&end_.writes);  // Before a yield: it is what the others need to go on.
  if (!end_.after_others.empty()) {
    const bool is_due = end_.yields_left-- == 0 || Now() >= end_.yield_until;
    is_due ? RunAll(&end_.after_others) : YieldProcessor();
  }
  end_.is_scheduled = false;
  if (!end_.deferred.empty() || !end_.writes.empty() || !end_.after_others.empty()) {
    ScheduleEndOfTurn();
  }
}

void EventLoop::RunAll(std::vector<env::Task>* tasks) {
  end_.running.swap(*tasks);
  for (env::Task& task : end_.running) task();
  end_.running.clear();
}

MonotonicTime EventLoop::Now() const {
  return MonotonicNow();
}

env::TimerId EventLoop::RunAt(MonotonicTime when, env::Task task) {
  const env::TimerId id = ++last_timer_;
  timers_.emplace(id, due_.emplace(when, std::make_pair(id, std::move(task))));
  if (when < wake_at_ || WakesAfter(when)) Arm();
  return id;
}

bool EventLoop::WakesAfter(MonotonicTime when) const {
  const Duration left = wake_.expiry() - asio::steady_timer::clock_type::now();
  return left > kSuspendMin && when < Now() + left - kSuspendMin;
}

void EventLoop::Cancel(env::TimerId timer) {
  const auto found = timers_.find(timer);
  if (found == timers_.end()) return;
  due_.erase(found->second);
  timers_.erase(found);
}

void EventLoop::DropTimers() {
  timers_.clear();
  const DueTimers dropped = std::exchange(due_, {});
  Arm();
}

void EventLoop::Arm() {
  if (due_.empty()) {
    wake_at_ = kForever;
    return;
  }
  wake_at_ = due_.begin()->first;
  const MonotonicTime now = Now();
  const Duration wait = wake_at_ <= now ? Duration(0) : std::min(wake_at_ - now, kWaitMax);
  wake_.expires_after(wait);
  wake_.async_wait([this](ErrorCode error) {
    if (!error) RunDueTimers();
  });
}

void EventLoop::RunDueTimers() {
  const MonotonicTime now = Now();
  const bool ends_later = std::exchange(end_.is_scheduled, true);
  // Only what is due by one reading: a task that sets a timer for "now" does not starve the loop.
  while (!due_.empty() && due_.begin()->first <= now) {
    auto [id, task] = std::move(due_.begin()->second);
    due_.erase(due_.begin());
    timers_.erase(id);
    task();
  }
  if (!ends_later) {
    // Writes alone, such as heartbeats, need no further look at the sockets.
    end_.is_scheduled = end_.deferred.empty() && end_.after_others.empty();
    end_.is_scheduled ? EndTurn() : ScheduleEndOfTurn();
  }
  Arm();
}

void DrainAndStop(std::span<const std::unique_ptr<EventLoop>> loops) {
  // What begins on one loop and goes through all of them has so many hops to make.
  const std::size_t rounds = 2 * loops.size() + 4;
  for (std::size_t round = 0; round < rounds; ++round) {
    for (const auto& loop : loops) {
      std::promise<void> drained;
      loop->Post([&] {
        loop->DropTimers();
        drained.set_value();
      });
      drained.get_future().wait();
    }
  }
  for (const auto& loop : loops) loop->Stop();
}

}  // namespace ringfort::net
