// How an accepted connection ends, whoever is on the other side.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include "net/connection.h"
#include "net/server.h"

namespace ringfort::net {

/// One of ListenerCounters.
inline void Count(std::atomic<std::uint64_t>* counter) {
  counter->fetch_add(1, std::memory_order_relaxed);
}

/// `from`: "a client".
CloseReason UnexpectedFrame(wire::FrameType type, std::string_view from);
/// For a client of a node that has as many as it may.
Status NoPlace();
/// The other side did not prove who it is.
void CountUntrusted(ListenerShared* shared, const std::string& remote);
/// Counts and reports an end that the other side is to blame for.
void CountEnd(ListenerShared* shared, const std::string& remote, const CloseReason& reason);

}  // namespace ringfort::net
