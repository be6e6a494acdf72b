// Reads every key of an account, and judges what is there.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ringfort/client.h"
#include "tools/bench/error_counts.h"
#include "tools/bench/ledger.h"

namespace ringfort::bench {

struct LedgerAudit {
  std::uint64_t checked = 0;
  /// Keys that could not be read: nothing is known of them.
  std::uint64_t unread = 0;
  ErrorCounts errors;
  /// "KEY: lost"
  std::vector<std::string> violations;
};

/// A shard that lets a read time out is not asked again: its other keys count as unread.
LedgerAudit Audit(Client& client, const std::vector<LedgerKey>& accounts);

}  // namespace ringfort::bench
