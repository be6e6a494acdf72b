// Why a node does not serve: one line for who asks.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <utility>

namespace ringfort::node {

/// Thread-safe.
class WaitingFor {
 public:
  explicit WaitingFor(std::function<void(const std::string&)> log_line)
      : log_line_(std::move(log_line)) {}

  /// Empty: it serves. What is new is logged.
  void Set(std::string line) {
    const std::lock_guard lock(mutex_);
    if (line == line_ || final_) return;
    log_line_(line.empty() ? "serving" : "waiting: " + line);
    line_ = std::move(line);
  }
  /// It waits for good: this process will not serve.
  void SetForGood(std::string line) {
    const std::lock_guard lock(mutex_);
    final_ = true;
    log_line_(line);
    line_ = std::move(line);
  }
  [[nodiscard]] std::string Get() const {
    const std::lock_guard lock(mutex_);
    return line_;
  }

 private:
  const std::function<void(const std::string&)> log_line_;
  mutable std::mutex mutex_;
  std::string line_ = "it is starting (this takes a moment)";
  bool final_ = false;
};

}  // namespace ringfort::node
