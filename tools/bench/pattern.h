// ringfort-bench pattern: loads as services make them, which are harder than random keys.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/command_line.h"

namespace ringfort::bench {

/// What --name takes.
std::vector<std::string> PatternNames();

/// Each of --outstanding callers makes one round of the pattern after the other, for --seconds.
/// Tells the rate of the first and of the last third, too: a store may slow down by what it keeps.
int RunPattern(const cli::CommandLine& line);

}  // namespace ringfort::bench
