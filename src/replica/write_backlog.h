// How long a new write would wait behind those of all shards of a node (decision 0078).
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <utility>

#include "base/time.h"

namespace ringfort::replica {

/// Counts the bytes of writes that are proposed and not applied yet. Their shards share a log, the
/// links and a processor, so each may have a short queue while all of them are late. A write's time
/// is taken to grow with those bytes (Little, A Proof for the Queuing Formula, 1961), at the pace
/// that the last writes have seen. Each loop has one, with its own pace and the bytes of all.
class WriteBacklog {
 public:
  /// A shorter wait is more likely one slow sync than a queue.
  static constexpr Duration kWaitMin = std::chrono::milliseconds(50);
  /// Less is no queue: then the disk or the followers are slow, and a refusal would help nobody.
  static constexpr std::size_t kBytesMin = std::size_t{1} << 20;

  /// What the loops of a node share. A loop's bytes are in it to within 16 KiB.
  struct Total {
    std::atomic<std::size_t> bytes = 0;
    /// From then on a shard without a backlog may try a write, to show that it is quick.
    std::atomic<MonotonicTime> next_probe = kNever;
  };
  /// What is known of one shard. Its followers may be others than those that are slow.
  struct Shard {
    std::size_t bytes = 0;
    MonotonicTime exempt_until = kNever;
  };
  /// A write that was applied.
  struct Sample {
    std::size_t bytes = 0;
    /// What Enter() returned for it.
    std::size_t backlog_bytes = 0;
    Duration took{};
    /// Its deadline had passed.
    bool was_late = false;
  };

  explicit WriteBacklog(std::shared_ptr<Total> total = std::make_shared<Total>())
      : total_(std::move(total)) {}

  /// Returns the backlog with these bytes.
  std::size_t Enter(std::size_t bytes, MonotonicTime now, Shard* shard);
  void Leave(std::size_t bytes, Shard* shard);
  /// Of the node.
  [[nodiscard]] std::size_t bytes() const {
    return total_->bytes.load(std::memory_order_relaxed) - told_bytes_ + own_bytes_;
  }
  void OnApplied(const Sample& write, MonotonicTime now, Shard* shard);

  /// Whether a write with that deadline is refused [node.shedding].
  [[nodiscard]] bool Sheds(const Shard& shard, MonotonicTime deadline, MonotonicTime now) const;

 private:
  using Seconds = std::chrono::duration<double>;

  /// Of a write behind that backlog. There has been a sample.
  [[nodiscard]] Seconds Expected(std::size_t backlog_bytes) const;
  [[nodiscard]] bool MayProbe(const Shard& shard, MonotonicTime now) const {
    return shard.bytes == 0 && now >= total_->next_probe.load(std::memory_order_relaxed);
  }
  void Forget(MonotonicTime now);
  void SetOwnBytes(std::size_t bytes);

  const std::shared_ptr<Total> total_;
  std::size_t own_bytes_ = 0;
  /// What total_ has of them.
  std::size_t told_bytes_ = 0;
  /// Sums over samples, in which old ones count less.
  double samples_ = 0;
  double applied_bytes_ = 0;
  double late_bytes_ = 0;
  double backlog_bytes_ = 0;
  Seconds took_{};
  MonotonicTime forgot_at_ = kNever;
  MonotonicTime sheds_until_ = kNever;
};

}  // namespace ringfort::replica
