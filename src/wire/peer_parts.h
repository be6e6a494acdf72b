// Of how many parts a message between nodes consists, counted before any of them is made an object.
#pragma once

#include <cstddef>
#include <string_view>

namespace ringfort::wire {

/// What a node of 65,536 shards has to say of all of them fits, several times.
inline constexpr std::size_t kPeerPartsMax = std::size_t{1} << 20;

/// Whether the message is small enough in parts to be parsed. A part may have two bytes and become
/// an object of a hundred: a frame of them was 1.1 GB. Pure; costs little beside the parsing. What
/// is no proto::PeerMessage passes only where all its parts could be counted.
bool IsPeerMessageSmall(std::string_view message);

}  // namespace ringfort::wire
