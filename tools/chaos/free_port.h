// Ports for processes that are started here.
#pragma once

#include <cstdint>

namespace ringfort::chaos {

/// A port of 127.0.0.1 that nothing listens on at the moment; no process gets it again while this
/// one lives. Each takes a descriptor for so long. Thread-safe.
std::uint16_t FreePort();

}  // namespace ringfort::chaos
