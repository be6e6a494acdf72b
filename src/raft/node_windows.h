// The entries that all primaries of a node have on their way to each other node [log.node-window].
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "base/ids.h"

namespace ringfort::raft {

/// Thread-safe.
class NodeWindows {
 public:
  struct Limits {
    /// What one shard may have on its way, whatever the others have.
    std::size_t own_bytes = 16U << 10;
    /// What all may have beyond that, together.
    std::size_t shared_bytes = 64U << 20;
  };

 private:
  struct Window {
    Limits limits;
    std::atomic<std::size_t> taken = 0;
  };

 public:
  /// One follower's part of its node's window; given back at its end. Not thread-safe.
  class Share {
   public:
    /// Of no window: it always has room.
    Share() = default;
    explicit Share(std::shared_ptr<Window> window) : window_(std::move(window)) {}
    Share(Share&&) = default;
    Share& operator=(Share&& other) noexcept {
      std::swap(window_, other.window_);
      std::swap(taken_, other.taken_);
      return *this;
    }
    ~Share() { Set(0); }

    /// So many bytes are on their way now.
    void Set(std::size_t bytes) {
      if (window_ == nullptr) return;
      const std::size_t own = window_->limits.own_bytes;
      const std::size_t taken = bytes > own ? bytes - own : 0;
      if (taken != taken_) window_->taken += taken - std::exchange(taken_, taken);
    }
    /// Who has none awaits an answer of its own, so nobody needs to be woken when others give room
    /// back.
    [[nodiscard]] bool has_room() const { return taken_ == 0 || !is_full(); }
    /// Of the window.
    [[nodiscard]] bool is_full() const {
      return window_ != nullptr && window_->taken >= window_->limits.shared_bytes;
    }
    [[nodiscard]] std::size_t own_bytes() const {
      return window_ == nullptr ? SIZE_MAX : window_->limits.own_bytes;
    }

   private:
    std::shared_ptr<Window> window_;
    std::size_t taken_ = 0;
  };

  explicit NodeWindows(Limits limits) : limits_(limits) {}

  Share ShareOf(NodeId node) {
    const std::lock_guard lock(mutex_);
    std::shared_ptr<Window>& window = windows_[node];
    if (window == nullptr) {
      window = std::make_shared<Window>();
      window->limits = limits_;
    }
    return Share(window);
  }

 private:
  const Limits limits_;
  std::mutex mutex_;
  std::map<NodeId, std::shared_ptr<Window>> windows_;
};

}  // namespace ringfort::raft
