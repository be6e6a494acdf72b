// What clients ask, as a node takes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "auth/identity.h"
#include "base/time.h"
#include "replica/request.h"
#include "ringfort/client.pb.h"
#include "wire/point_request.h"

namespace ringfort::node {

struct Incoming {
  proto::Request request;
  /// Called once, on any loop.
  replica::Reply reply;
  /// As in replica::Request.
  std::shared_ptr<const env::Requester> requester;
  std::uint64_t address = 0;
  /// Null: whoever reaches the node may do everything.
  std::shared_ptr<const auth::Identity> who = nullptr;
  MonotonicTime arrived = kNever;
  std::shared_ptr<replica::RequestTrace> trace = nullptr;
};

/// [node.loops-take-turns]
inline const void* AskerOf(const std::shared_ptr<const env::Requester>& requester) {
  return requester == nullptr ? nullptr : requester->asker();
}

/// Point requests of one connection that came together (decision 0039). Each is answered once,
/// in one of the ways below. Thread-safe.
class IncomingPoints {
 public:
  virtual ~IncomingPoints() = default;
  [[nodiscard]] virtual const wire::PointRequests& points() const = 0;
  /// As in Incoming.
  [[nodiscard]] virtual const auth::Identity* who() const { return nullptr; }
  [[nodiscard]] virtual std::shared_ptr<const env::Requester> requester() const { return nullptr; }
  /// Takes over those at these places, as its own from 0 on. It does not keep the others alive.
  [[nodiscard]] virtual std::shared_ptr<IncomingPoints> TakePart(
      std::span<const std::size_t> places) = 0;

  /// Of a get. The value is good inside the call.
  virtual void Answer(std::size_t i, const wire::GotEntry& got) = 0;
  /// The same later. It may outlive this.
  [[nodiscard]] virtual wire::TakeEntry TakeAnswer(std::size_t i) = 0;
  /// As Incoming::reply. It may outlive this.
  [[nodiscard]] virtual replica::Reply TakeReply(std::size_t i) = 0;
  /// As a request like any other.
  [[nodiscard]] virtual Incoming Unpack(std::size_t i) = 0;
  /// The same if it is drawn for a trace; else none. Asked first, for each.
  [[nodiscard]] virtual std::optional<Incoming> UnpackIfTraced(std::size_t /*i*/) { return {}; }
};

}  // namespace ringfort::node
