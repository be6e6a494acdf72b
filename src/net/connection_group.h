// The gate of a service that owns connections: none of them outlives it.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "base/time.h"
#include "ringfort/status.h"
#include "tls/credentials.h"

namespace ringfort::net {

class Connection;

/// Knows a service's connections from their first step until their socket is gone and no callback
/// of theirs can come. Thread-safe.
class ConnectionGroup {
 public:
  ConnectionGroup() = default;
  ConnectionGroup(const ConnectionGroup&) = delete;
  ConnectionGroup& operator=(const ConnectionGroup&) = delete;
  /// Destroying it with connections in it is a bug.
  ~ConnectionGroup();

  /// Says goodbye with `why` on every connection, takes no new one, and returns when all are gone:
  /// within half a second. Their loops must be running; not on a loop.
  void Shutdown(const Status& why);

  /// A check takes up to 0.3 ms: 10,000 at once would hold a loop for longer than a lease.
  static constexpr Duration kRecheckPause = std::chrono::microseconds(500);
  /// As Connection::Recheck, one after the other, with that pause.
  void Recheck(const std::shared_ptr<const tls::Credentials>& credentials);

  [[nodiscard]] std::size_t size() const;
  /// As Connection::waiting_bytes, all together.
  [[nodiscard]] std::uint64_t waiting_bytes() const;

 private:
  friend class Connection;

  /// Those that there are.
  [[nodiscard]] std::vector<std::shared_ptr<Connection>> Members() const;
  /// The same, with mutex_.
  [[nodiscard]] std::vector<std::shared_ptr<Connection>> MembersLocked() const;

  /// False after Shutdown: the connection must not begin.
  bool Add(const std::shared_ptr<Connection>& connection);
  void Remove(Connection* connection);

  mutable std::mutex mutex_;
  std::condition_variable removed_;
  bool shut_down_ = false;
  std::unordered_map<Connection*, std::weak_ptr<Connection>> members_;
};

}  // namespace ringfort::net
