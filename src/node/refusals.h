// What peers said that cannot be true (node/claims.h), counted for who operates the cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "env/loop.h"

namespace ringfort::node {

/// Thread-safe.
class Refusals {
 public:
  /// A node of which nothing was refused for so long is forgotten.
  static constexpr Duration kWindow = std::chrono::hours(24);

  /// `clock` outlives this.
  Refusals(const env::Loop* clock, std::function<void(const std::string&)> log_line)
      : clock_(clock), log_line_(std::move(log_line)) {}

  /// `what`: "a term that cannot be true". Counted; said now and then.
  void Note(NodeId from, const std::string& what) {
    if (Count(from) % 1000 != 1) return;
    log_line_("node " + std::to_string(from.value()) + " sent what cannot be true: " + what +
              " (it counts as lost; if this goes on, look at that node's disk and release)");
  }
  /// peer_malformed, and of each node N that there were any of lately, peer_N_refused.
  [[nodiscard]] std::vector<std::pair<std::string, std::uint64_t>> Counters() const {
    const std::lock_guard lock(mutex_);
    std::vector<std::pair<std::string, std::uint64_t>> counters{{"peer_malformed", total_}};
    for (const auto& [node, refused] : by_node_) {
      if (IsOver(refused)) continue;
      counters.emplace_back("peer_" + std::to_string(node.value()) + "_refused", refused.count);
    }
    return counters;
  }

 private:
  static constexpr std::size_t kNodesMax = 256;

  struct Refused {
    std::uint64_t count = 0;
    MonotonicTime last_at = kNever;
  };

  [[nodiscard]] bool IsOver(const Refused& refused) const {
    return refused.last_at + kWindow <= clock_->Now();
  }
  /// Returns how many there are of that node now.
  std::uint64_t Count(NodeId from) {
    const std::lock_guard lock(mutex_);
    ++total_;
    if (by_node_.size() >= kNodesMax) {
      std::erase_if(by_node_, [this](const auto& one) { return IsOver(one.second); });
    }
    // Who is of no cluster may show any number of ids.
    const bool has_room = by_node_.size() < kNodesMax || by_node_.contains(from);
    Refused& refused = by_node_[has_room ? from : NodeId()];
    refused = {IsOver(refused) ? 1 : refused.count + 1, clock_->Now()};
    return refused.count;
  }

  const env::Loop* const clock_;
  const std::function<void(const std::string&)> log_line_;
  mutable std::mutex mutex_;
  std::uint64_t total_ = 0;
  /// Under 0 all for which there was no room.
  std::map<NodeId, Refused> by_node_;
};

}  // namespace ringfort::node
