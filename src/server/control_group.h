// What the control groups of this process allow it, in either version (cgroups(7)).
#pragma once

#include <cstdint>
#include <limits>
#include <string>

namespace ringfort::server {

inline constexpr std::uint64_t kUnlimited = std::numeric_limits<std::uint64_t>::max();

// Both give the least limit on the way from the process's group up to the root, or kUnlimited.
// `root` stands before /proc and /sys, for tests.

/// In bytes.
std::uint64_t GroupMemory(const std::string& root = "");
/// The quota of processor time, in processors, rounded up.
std::uint64_t GroupProcessors(const std::string& root = "");

}  // namespace ringfort::server
