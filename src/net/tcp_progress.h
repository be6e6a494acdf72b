// Whether the other machine still answers on a connection, by what the kernel knows of it.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace ringfort::net {

/// What the kernel says of what was handed to a socket.
struct TcpState {
  /// Something was sent that the other machine is to acknowledge: bytes, or the question whether it
  /// takes bytes again.
  bool waits_for_answer = false;
  /// Bytes that the other machine has not acknowledged, sent or not.
  bool has_bytes = false;
  /// Since an acknowledgement came, of anything.
  Duration since_answer{0};
  Duration round_trip{0};
  /// What it waits for was sent more than once.
  bool has_asked_again = false;
  /// Since the connection was made.
  std::uint64_t acknowledged_bytes = 0;
};

/// None: the socket is no TCP socket that is connected.
std::optional<TcpState> ReadTcpState(int socket);

/// A machine acknowledges what arrives within its round trip and a fifth of a second, also where
/// the process that should read hangs: one that acknowledges nothing at all for longer cannot be
/// reached. A slow reader, a slow line and lost packets leave some acknowledgement on its way.
/// Looked at every few tens of milliseconds while bytes wait. Not thread-safe.
class ProgressWatch {
 public:
  /// It waits `patience` times as long, until the usual time was enough for a minute.
  explicit ProgressWatch(int patience = 1) : patience_(patience) {}

  /// Whether nothing was acknowledged for too long.
  bool IsStalled(const TcpState& state, MonotonicTime now);

 private:
  int patience_;
  /// The first look, or the last that has needed more than the usual time.
  MonotonicTime patient_at_ = kNever;
  /// Since when every look has found something that waits for an answer; kNever: the last did not.
  MonotonicTime waits_since_ = kNever;
};

/// Connections to one peer that stalled one after the other, though each time a fresh one got
/// through at once. That way is not cut. It loses some packets, and a large frame needs a
/// connection that outlives TCP's pauses; or it loses all that are full (RFC 2923, section 2.1).
/// Not thread-safe.
class StallsInARow {
 public:
  /// One more, which had `lasted` so long.
  void Add(Duration lasted);
  /// A dial has failed: the way is cut after all, or the peer is gone.
  void Clear() { count_ = 0; }

  /// For the ProgressWatch of the next connection.
  [[nodiscard]] int patience() const { return 1 << count_; }
  /// Of its segments; 0: as the kernel likes.
  [[nodiscard]] int segment_bytes_max() const { return count_ == kCountMax ? kSmallSegment : 0; }

 private:
  static constexpr int kCountMax = 3;
  /// With all headers it fits what every way of IPv6 must carry.
  static constexpr int kSmallSegment = 1024;

  int count_ = 0;
};

}  // namespace ringfort::net
