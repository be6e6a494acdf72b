// Which write it is: an outcome answers that one and no other [session.outcome].
#pragma once

#include <cstdint>

#include "wire/command_codec.h"

namespace ringfort::replica {

/// A number for what the write does, whatever its session and sequence are: equal for each try of
/// it. Never 0. Stored with outcomes, so it is a disk format: what a release adds to an operation
/// counts only where it is set. Pure.
std::uint64_t HashOf(const wire::Write& write);

}  // namespace ringfort::replica
