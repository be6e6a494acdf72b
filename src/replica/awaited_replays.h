// How many long replays a node has to do that clients wait for [log.replay-spread].
#pragma once

#include <cstdint>
#include <memory>

namespace ringfort::replica {

/// Copies share the count. Thread-safe. No rule of safety rests on it.
class AwaitedReplays {
 public:
  /// Counts one until it is let go of. That may be after the end of this object.
  [[nodiscard]] std::shared_ptr<const void> Add() const { return *held_; }
  [[nodiscard]] std::int64_t count() const { return held_->use_count() - 1; }

 private:
  using Token = std::shared_ptr<const void>;
  std::shared_ptr<const Token> held_ = std::make_shared<Token>(std::make_shared<char>());
};

}  // namespace ringfort::replica
