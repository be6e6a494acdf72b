// How long the log's syncs took in the last seconds, for the meta group [liveness.slow-disk].
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <utility>

#include "base/duration_histogram.h"
#include "base/time.h"
#include "meta/reports.h"

namespace ringfort::node {

/// The node keeps it, so that it outlasts an election of the meta group. Not thread-safe.
class SyncHistory {
 public:
  /// `syncs`: all of the log's so far. Call it about once a second, or more often.
  void Look(DurationHistogram::Counts syncs, MonotonicTime now) {
    const std::int64_t second = now.time_since_epoch() / std::chrono::seconds(1);
    if (second == second_) return;
    const auto passed = static_cast<std::size_t>(second - std::exchange(second_, second));
    syncs -= std::exchange(seen_, syncs);
    mean_us_.insert(mean_us_.begin(), std::min(passed, meta::kSyncSeconds), 0);
    if (syncs.count() > 0) NoteNewest(syncs);
    while (mean_us_.size() > meta::kSyncSeconds || (!mean_us_.empty() && mean_us_.back() == 0)) {
      mean_us_.pop_back();
    }
  }

  /// As NodeReport.log_sync_us.
  [[nodiscard]] const std::deque<std::uint32_t>& mean_us() const { return mean_us_; }

 private:
  void NoteNewest(const DurationHistogram::Counts& syncs) {
    const auto sum_us = static_cast<std::uint64_t>(syncs.sum / std::chrono::microseconds(1));
    mean_us_.front() = static_cast<std::uint32_t>(
        std::clamp<std::uint64_t>(sum_us / syncs.count(), 1, UINT32_MAX));
    // Seconds that lay within a long sync were not idle. But one pause alone is no slow disk.
    const auto gap = mean_us_.begin() + 1;
    const auto before = std::find_if(gap, mean_us_.end(), [](auto mean) { return mean > 0; });
    const auto spanned = std::chrono::round<std::chrono::seconds>(syncs.sum).count();
    if (before == mean_us_.end() || before - gap > spanned) return;
    std::fill(gap, before, std::min(*before, mean_us_.front()));
  }

  std::int64_t second_ = 0;
  DurationHistogram::Counts seen_;
  std::deque<std::uint32_t> mean_us_;
};

}  // namespace ringfort::node
