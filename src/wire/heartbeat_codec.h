// Heartbeats and their acknowledgements as proto::PeerMessages. Those without news are all that an
// idle node sends and hears: they go without protobuf's codec (decision 0096). All functions are
// pure.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "ringfort/peer.pb.h"

namespace ringfort::wire {

/// The bytes that protobuf would make of a PeerMessage with that body.
std::string EncodePeerMessage(const proto::Heartbeat& heartbeat);
std::string EncodePeerMessage(const proto::HeartbeatAck& ack);

using LivenessMessage = std::variant<std::monostate, proto::Heartbeat, proto::HeartbeatAck>;

/// Empty: the bytes are another message, or none, or have news, or a field that is not known.
/// Protobuf judges those.
LivenessMessage DecodeLiveness(std::string_view peer_message);

}  // namespace ringfort::wire
