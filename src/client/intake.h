// The way of calls from the threads of a service to the client's loop (decision 0077).
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <utility>
#include <vector>

#include "client/call.h"
#include "env/loop.h"
#include "ringfort/status.h"

namespace ringfort::client {

/// The loop starts a bounded number of calls in a turn, and reads answers between turns. Else calls
/// that come faster than it starts them leave it no time to end one well (Mogul and Ramakrishnan,
/// Eliminating Receive Livelock in an Interrupt-Driven Kernel, 1997, section 5.2).
///
/// Calls start in their order. But while the oldest has used half of its time, and the rest is too
/// short to start all that wait, the newest start first, and the oldest only once their time is
/// over.
class Intake {
 public:
  using Start = std::function<void(std::unique_ptr<Call>)>;
  static constexpr std::size_t kCallsPerTurn = 512;

  /// `start` runs on the loop, and may add calls. The loop runs no task once this is destroyed.
  Intake(env::Loop& loop, Start start) : loop_(loop), start_(std::move(start)) {}

  /// Takes all of them, or ends all of them inside this call. Thread-safe.
  void Add(std::span<std::unique_ptr<Call>> calls);
  /// Later calls end with that status, which is not ok. Thread-safe.
  void RefuseFromNowOn(Status why);
  /// Ok, or what Add would end calls with. Thread-safe, and cheap while it is ok.
  [[nodiscard]] Status refusal();
  /// Starts all that wait. On the loop, but not inside `start`.
  void Flush();

 private:
  void Turn();
  /// Moves what was added to waiting_. Returns whether a turn will leave some there: then the
  /// caller has to see to another.
  bool Collect();
  void StartOldest();
  void StartNewest();

  env::Loop& loop_;
  const Start start_;

  std::atomic<bool> refuses_{false};
  std::mutex mutex_;
  // Under mutex_.
  std::vector<std::unique_ptr<Call>> added_;
  bool has_turn_ = false;
  Status refusal_;

  // Of the loop.
  std::vector<std::unique_ptr<Call>> collected_;  ///< Empty; its memory is used again.
  std::deque<std::unique_ptr<Call>> waiting_;
  /// When the last turn began that could not start all.
  MonotonicTime full_turn_at_ = loop_.Now();
};

}  // namespace ringfort::client
