// What clients do that operators want to read of later, in the log and among the cluster's events.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "base/per_second.h"
#include "base/text.h"
#include "base/time.h"

namespace ringfort::node {

/// Of one kind of thing: all are counted, a few are said. Thread-safe.
class Audit {
 public:
  /// Each line of the log begins with `kind`.
  Audit(std::string kind, std::uint32_t lines_per_second,
        std::function<void(const std::string&)> log_line)
      : kind_(std::move(kind)),
        lines_per_second_(lines_per_second),
        log_line_(std::move(log_line)) {}

  /// `what` names the client.
  void Note(const std::string& what, MonotonicTime now) {
    if (lines_.Add(now) > lines_per_second_) {
      ++total_;
      return;
    }
    const std::string line = WithoutControls(what);
    {
      const std::lock_guard lock(mutex_);
      last_ = line;
    }
    log_line_(kind_ + ": " + line + "; " + std::to_string(++total_) + " since the node started");
  }
  [[nodiscard]] std::uint64_t total() const { return total_; }
  /// The last that was said.
  [[nodiscard]] std::string last() const {
    const std::lock_guard lock(mutex_);
    return last_;
  }

 private:
  const std::string kind_;
  const std::uint32_t lines_per_second_;
  const std::function<void(const std::string&)> log_line_;
  std::atomic<std::uint64_t> total_{0};
  PerSecond lines_;
  mutable std::mutex mutex_;
  std::string last_;  // With mutex_.
};

}  // namespace ringfort::node
