// What is checked once a run is over, beside what clients were told.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "ringfort/status.h"
#include "tools/chaos/histories.h"
#include "tools/chaos/nodes.h"
#include "tools/chaos/record.h"

namespace ringfort::chaos {

/// Waits until `ringfortctl verify` finds all copies of each shard equal: what it finds damaged is
/// repaired. Not ok: it has once seen two that differ, or a damaged one without `may_be_damaged`;
/// or they are not equal after some minutes.
Status AwaitEqualCopies(const std::filesystem::path& programs, const Nodes& nodes,
                        const std::filesystem::path& dir, bool may_be_damaged);

/// Whether nodes that were given so much memory kept to it, and to a bounded number of descriptors.
std::vector<Violation> CheckBounds(const RunRecord& record, std::uint64_t memory_mb);

/// Whether every call returned at its timeout at the latest.
std::vector<Violation> CheckDeadlines(const Histories& histories, std::chrono::nanoseconds timeout);

/// Why a run proves nothing: too little happened in it. Empty: enough did.
std::string WhyTooLittle(const RunRecord& record);

}  // namespace ringfort::chaos
