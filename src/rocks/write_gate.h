// Keeps loops out of RocksDB's queue of writers while that waits for the disk.
#pragma once

#include <atomic>
#include <mutex>
#include <shared_mutex>

namespace ringfort::rocks {

/// While RocksDB makes, imports or drops a column family, every write and flush waits until the
/// manifest is synced, also one with `no_slowdown` [node.loop-writes]. Thread-safe.
class WriteGate {
 public:
  /// Lives as long as such a change. Waits for those who are passing. Not on a loop.
  class Closed {
   public:
    explicit Closed(WriteGate* gate) : gate_(gate) {
      ++gate_->closers_;
      const std::lock_guard all_have_passed(gate_->passing_);
    }
    ~Closed() { --gate_->closers_; }
    Closed(const Closed&) = delete;
    Closed& operator=(const Closed&) = delete;

   private:
    WriteGate* const gate_;
  };

  /// None of them begins while it is held. It holds nothing where one is under way. Never waits.
  using Pass = std::shared_lock<std::shared_mutex>;
  [[nodiscard]] Pass TryPass() {
    Pass pass(passing_, std::try_to_lock);
    if (closers_ > 0) return {};
    return pass;
  }

 private:
  std::shared_mutex passing_;
  std::atomic<int> closers_{0};
};

}  // namespace ringfort::rocks
