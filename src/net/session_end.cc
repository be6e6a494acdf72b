#include "net/session_end.h"

#include <chrono>

namespace ringfort::net {

CloseReason UnexpectedFrame(wire::FrameType type, std::string_view from) {
  return {CloseReason::Kind::kMalformed,
          {Code::kInvalidArgument, "a frame of type " + std::string(wire::FrameTypeName(type)) +
                                       " is not what " + std::string(from) +
                                       " may send now; use programs of one release"}};
}

void CountUntrusted(ListenerShared* shared, const std::string& remote) {
  Count(&shared->counters.closed_untrusted);
  if (shared->hooks.on_untrusted) shared->hooks.on_untrusted(remote);
}

void CountEnd(ListenerShared* shared, const std::string& remote, const CloseReason& reason) {
  using Kind = CloseReason::Kind;
  ListenerCounters& counters = shared->counters;
  switch (reason.kind) {
    case Kind::kMalformed: Count(&counters.closed_malformed); break;
    case Kind::kOversized: Count(&counters.closed_oversized); break;
    case Kind::kTimedOut: Count(&counters.handshake_timeouts); break;
    case Kind::kStuck: Count(&counters.closed_half_frame); break;
    case Kind::kUntrusted: CountUntrusted(shared, remote); break;
    case Kind::kOwner:
    case Kind::kEnded:
    case Kind::kBroken:
    case Kind::kRefused:
    case Kind::kUnreachable: return;
  }
  shared->hooks.on_event("closed the connection from " + remote + ": " + reason.status.ToString());
}

Status NoPlace() {
  Status overloaded(Code::kOverloaded, "the node has as many clients as it may; try another node");
  return overloaded.set_retry_after(std::chrono::seconds(1));
}

}  // namespace ringfort::net
