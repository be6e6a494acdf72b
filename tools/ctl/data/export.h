// ringfortctl export: every entry of the cluster as lines, shard by shard, memory bounded.
#pragma once

#include <cstdint>
#include <vector>

#include "ringfort/client.h"
#include "tools/cli/command_line.h"
#include "tools/ctl/output/terminal.h"
#include "tools/survey/survey.h"

namespace ringfort::ctl {

struct Copy {
  std::uint32_t node = 0;
  std::uint64_t applied = 0;
  /// Entries that it has not applied, and that no primary is there to commit or to send. After a
  /// start, all since the last flush.
  std::uint64_t stranded = 0;
  /// The node in whose log they are.
  std::uint32_t stranded_on = 0;
};

/// The copies of a shard that answer, the one that has applied the most first.
std::vector<Copy> CopiesOf(const survey::Survey& survey, std::uint32_t shard);

int RunExport(const cli::CommandLine& line, Client& client, Terminal& terminal);

}  // namespace ringfort::ctl
