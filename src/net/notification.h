// How a thread waits for the answer that an event loop brings (decision 0074).
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <ctime>

namespace ringfort::net {

/// Happens once; any number of threads may wait for it. What was written before Notify() is seen by
/// who finds it notified, and he may destroy it at once. Thread-safe.
///
/// Threads sleep on eventcounts that the process shares (Reed and Kanodia, Synchronization with
/// Eventcounts and Sequencers, 1979), so that one system call can wake up to 32 of them.
class Notification {
 public:
  Notification();
  Notification(const Notification&) = delete;
  Notification& operator=(const Notification&) = delete;

  /// Inside a WakeBatch, who sleeps may sleep until that ends.
  void Notify();
  [[nodiscard]] bool is_notified() const { return (state_ & kNotified) != 0; }
  void Wait() { WaitUntil(nullptr); }
  /// False: the time has passed first.
  bool WaitFor(std::chrono::milliseconds most);

 private:
  static constexpr std::uint32_t kNotified = 1;
  static constexpr std::uint32_t kAwaited = 2;

  /// By CLOCK_MONOTONIC; null: for ever.
  bool WaitUntil(const timespec* deadline);

  /// Names an eventcount, and a bit of its futex. Who shares both with another is woken in vain.
  const std::uint32_t ticket_;
  std::atomic<std::uint32_t> state_{0};
};

/// While it lives, this thread gathers the wake-ups of its Notify() calls.
class WakeBatch {
 public:
  WakeBatch();
  WakeBatch(const WakeBatch&) = delete;
  WakeBatch& operator=(const WakeBatch&) = delete;
  ~WakeBatch();

  /// Wakes those that this thread has gathered. Call it before work that may take long, or wait.
  static void Flush();
};

}  // namespace ringfort::net
