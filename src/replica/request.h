// A client's request, as a replica takes it.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "env/requester.h"
#include "replica/request_times.h"
#include "ringfort/client.pb.h"
#include "ringfort/status.h"
#include "wire/point_request.h"
#include "wire/status_codec.h"

namespace ringfort::replica {

using Reply = std::function<void(proto::Response)>;

/// A client's request for this shard, checked against the limits.
struct Request {
  proto::Request body;
  /// Called once, on the replica's loop; may submit again.
  Reply reply;
  MonotonicTime deadline = kForever;
  /// Null: nobody from outside.
  std::shared_ptr<const env::Requester> requester = nullptr;
  /// It leads to room on the disks, as a delete does: a full disk takes it though it puts.
  bool makes_room = false;
  /// Where who asked is, as a number; 0: on this node.
  std::uint64_t address = 0;
  /// Who asked, as a number: by his name where he has one, else by his address. His are the
  /// sessions that he opens.
  std::uint64_t owner = 0;
  /// Of a read: what the shard's clock alone calls expired is still there. The shard's time was
  /// moved for it, or cannot be.
  bool by_log_time = false;
  /// When the port handed it to the node: after its wait for the client's turn (decision 0037).
  MonotonicTime arrived = kNever;
  /// Of a read: what lets it be answered.
  ReadWay way = ReadWay::kLease;
  /// Filled in before the reply is called; null: it is not traced.
  std::shared_ptr<RequestTrace> trace = nullptr;
  /// Of a write: what it counts for until it is answered. Set by the replica.
  std::size_t bytes = 0;
  /// Likewise: how many of its operations read a value (ApplyWindow).
  std::uint32_t reads = 0;

  /// Nobody waits for the answer any more [node.deadline]. Thread-safe.
  [[nodiscard]] bool IsOver(MonotonicTime now) const {
    return now >= deadline || (requester != nullptr && requester->has_left());
  }
};

/// A point get that waits for the disk. One of its two ways to answer is taken.
struct PendingGet {
  /// Without a body. Its reply is for errors.
  Request request;
  /// As PointCaller::Answer; on any thread.
  wire::TakeEntry answer;
};

/// Who has sent a point request. Exactly one of the four is called.
class PointCaller {
 public:
  virtual ~PointCaller() = default;
  /// Of a get. The value is good inside the call, which must not use the replica.
  virtual void Answer(const wire::GotEntry& got) = 0;
  /// Of a get that needs the disk.
  [[nodiscard]] virtual PendingGet TakeGet() = 0;
  /// Of a put that is proposed: as Request::reply.
  [[nodiscard]] virtual Reply TakeReply() = 0;
  /// It cannot be served at once, and becomes a request like any other.
  [[nodiscard]] virtual Request Unpack() = 0;
};

/// The answer to a request whose deadline has passed.
inline proto::Response TooLateResponse(Effect effect) {
  return wire::ErrorResponse(
      {Code::kDeadlineExceeded, "the request's deadline passed on the server", effect});
}

inline constexpr Duration kRetryAfter = std::chrono::milliseconds(20);

/// The answer to a request for which there is no room now.
inline proto::Response OverloadedResponse(std::string why, Duration retry_after = kRetryAfter) {
  Status full(Code::kOverloaded, std::move(why));
  return wire::ErrorResponse(
      full.set_retry_after(std::chrono::ceil<std::chrono::milliseconds>(retry_after)));
}

/// The answer of a primary whose data are damaged, while it hands its role over.
inline proto::Response DamagedPrimaryResponse() {
  Status soon(Code::kUnavailable,
              "the data of the shard's primary are damaged, another is to lead (try again)",
              Effect::kNotApplied);
  return wire::ErrorResponse(soon.set_retry_after(std::chrono::milliseconds(50)));
}

/// Leaves room for as many again, if they are few: a replica that falls idle keeps that.
inline std::vector<Request> TakeRequests(std::vector<Request>* from) {
  constexpr std::size_t kKeptMax = 16;
  std::vector<Request> taken;
  taken.reserve(std::min(from->size(), kKeptMax));
  taken.swap(*from);
  return taken;
}

/// After so many bytes of answers at one moment, the pool reads the rest; and after so many bytes
/// of writes, the rest waits for the next turn. Heartbeats go between turns.
inline constexpr std::size_t kPassBytesMax = std::size_t{1} << 20;

}  // namespace ringfort::replica
