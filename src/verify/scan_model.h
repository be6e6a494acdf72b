// Scans of a shard key that one client writes, one write after the other: what a scan finds has to
// be what was there after one of these writes, and one that fits into real time. What a scan has
// found, no scan that begins after it may take back.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "verify/register_history.h"

namespace ringfort::verify {

struct ScanStep {
  std::string sort_key = {};
  /// None: a delete.
  std::optional<std::string> value = {};
  Outcome outcome = Outcome::kUnknown;
  std::int64_t start_ns = 0;
  std::int64_t end_ns = 0;
};

struct ScanCall {
  std::map<std::string, std::string> found = {};
  std::int64_t start_ns = 0;
  std::int64_t end_ns = 0;
};

/// `steps` are in the order in which they were made; only the last may be unknown. What is wrong, a
/// line for each scan.
std::vector<std::string> CheckScans(const std::string& shard_key,
                                    const std::vector<ScanStep>& steps,
                                    std::vector<ScanCall> scans);

}  // namespace ringfort::verify
