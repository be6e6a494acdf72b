#include "meta/slow_disks.h"

#include <algorithm>
#include <span>
#include <vector>

namespace ringfort::meta {
namespace {

/// A disk is slow when, for so many seconds in a row, its syncs take so many times as long.
constexpr std::size_t kSlowSeconds = 3;
constexpr int kSlowTimes = 4;

/// Of the kSlowSeconds that ended `ago`, and of `margin` more on each side.
std::span<const Duration> SyncTimes(const LastNodeReport& node, std::size_t ago,
                                    std::size_t margin) {
  return std::span(node.sync_times)
      .first(std::min(ago + kSlowSeconds + margin, kSyncSeconds))
      .subspan(ago - std::min(ago, margin));
}

/// No sync of more than half of the nodes that synced then took longer. 0: none synced.
Duration LongestOfMost(const std::vector<const LastNodeReport*>& nodes, std::size_t ago) {
  std::vector<Duration> longest;
  for (const LastNodeReport* node : nodes) {
    // The nodes' seconds do not begin together.
    const Duration own = std::ranges::max(SyncTimes(*node, ago, /*margin=*/1));
    if (own != Duration(0)) longest.push_back(own);
  }
  if (longest.empty()) return Duration(0);
  const auto middle = longest.begin() + std::ssize(longest) / 2;
  std::ranges::nth_element(longest, middle);
  return *middle;
}

}  // namespace

SlowDisks FindSlowDisks(const ring::ClusterMap& map, const Reports& reports, Duration least,
                        MonotonicTime now) {
  SlowDisks slow;
  if (least == Duration(0)) return slow;
  std::vector<const LastNodeReport*> alive;
  for (const ring::NodeInfo& node : map.nodes) {
    if (node.state == ring::NodeState::kRemoved) continue;
    if (reports.IsAlive(node.id, now)) alive.push_back(reports.Of(node.id));
  }
  for (std::size_t ago = 0; ago + kSlowSeconds <= kSyncSeconds; ++ago) {
    const Duration limit = std::max(least, kSlowTimes * LongestOfMost(alive, ago));
    for (const LastNodeReport* node : alive) {
      const Duration took = std::ranges::min(SyncTimes(*node, ago, /*margin=*/0));
      if (took >= limit) slow.emplace(node->identity.node, took);  // The latest counts.
    }
  }
  return slow;
}

}  // namespace ringfort::meta
