// How many long replays a node has to do that clients wait for [log.replay-spread].
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

namespace ringfort::replica {

/// Copies share the count. Thread-safe. No rule of safety rests on it.
class AwaitedReplays {
 public:
  /// A replica starts with so many entries to replay.
  void Expect(std::uint64_t entries) const { *entries_ += entries; }
  /// The sum of those. It does not shrink as they are replayed.
  [[nodiscard]] std::uint64_t entries() const { return *entries_; }

  /// Counts one until it is let go of. That may be after the end of this object.
  [[nodiscard]] std::shared_ptr<const void> Add() const { return *held_; }
  [[nodiscard]] std::int64_t count() const { return held_->use_count() - 1; }

 private:
  using Token = std::shared_ptr<const void>;
  std::shared_ptr<const Token> held_ = std::make_shared<Token>(std::make_shared<char>());
  std::shared_ptr<std::atomic<std::uint64_t>> entries_ =
      std::make_shared<std::atomic<std::uint64_t>>(0);
};

}  // namespace ringfort::replica
