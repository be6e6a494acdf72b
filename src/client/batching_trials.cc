#include "client/batching_trials.h"

#include <algorithm>

namespace ringfort::client {
namespace {

/// A short trial without batches looks too good: the writes go on in step for a while.
constexpr double kMarginOfATrialWithout = 0.95;
/// Chains that only write may wait for those that only read, and the mean hides that. The number of
/// writes in a period is unsteady, so only a large loss counts.
constexpr double kWritesLeast = 0.85;

}  // namespace

void BatchingTrials::OnEnded(bool is_write, Duration took, MonotonicTime now) {
  if (current_.calls++ == 0) current_.began = now;
  if (is_write) ++current_.writes;
  current_.latencies += took;
  const Duration length = now - current_.began;
  if (length < tuning_->period_least || current_.calls < tuning_->calls_a_period ||
      length < tuning_->round_trips_a_period * current_.latencies / current_.calls) {
    return;
  }
  if (periods_left_ == 0) {
    EndTrial();
  } else {
    --periods_left_;
    last_usual_ = current_;
  }
  current_ = {};
}

bool BatchingTrials::BatchesPay(const Period& with, const Period& without, double margin) {
  const double longer = with.latencies / without.latencies;
  return with.calls >= margin * longer * without.calls &&
         with.writes >= kWritesLeast * longer * without.writes;
}

void BatchingTrials::EndTrial() {
  const bool pay = usually_batches_ ? BatchesPay(last_usual_, current_, kMarginOfATrialWithout)
                                    : BatchesPay(current_, last_usual_, 1);
  if (pay == usually_batches_) return Stay(pay, LongerGap());
  if (++wins_ == tuning_->wins_to_change) return Stay(pay, tuning_->periods_least);
  periods_left_ = 1;
}

void BatchingTrials::StopBatching() {
  Stay(false, usually_batches_ ? tuning_->periods_least : LongerGap());
  current_ = {};
}

void BatchingTrials::Stay(bool batches, std::uint32_t periods) {
  usually_batches_ = batches;
  gap_ = periods_left_ = periods;
  wins_ = 0;
}

std::uint32_t BatchingTrials::LongerGap() const {
  return std::min(4 * gap_, tuning_->periods_most);
}

}  // namespace ringfort::client
