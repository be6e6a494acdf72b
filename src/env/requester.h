// The client behind a connection, as those see it who work on its requests.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace ringfort::env {

/// One for each connection; it outlives that. Thread-safe.
class Requester {
 public:
  virtual ~Requester() = default;

  /// Of the connection: no other of this process has had it. Never 0.
  [[nodiscard]] virtual std::uint64_t number() const = 0;
  /// Equal for all connections of one client. For Executor::PostFor: it points nowhere.
  [[nodiscard]] virtual const void* asker() const { return this; }
  /// The connection has ended: nobody waits for an answer.
  [[nodiscard]] virtual bool has_left() const = 0;
  /// False: the two below do nothing.
  [[nodiscard]] virtual bool has_limits() const = 0;
  /// Above 0: answers have used up what the client may have. Nothing is to be read for it, and it
  /// is to come again after so long.
  [[nodiscard]] virtual Duration WaitToRead(MonotonicTime now) const = 0;
  /// So many bytes were read for it that its answer does not show.
  virtual void Charge(std::size_t bytes, MonotonicTime now) const = 0;
};

}  // namespace ringfort::env
