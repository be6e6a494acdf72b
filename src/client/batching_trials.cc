#include "client/batching_trials.h"

#include <algorithm>

namespace ringfort::client {

void BatchingTrials::OnEnded(Duration took, MonotonicTime now) {
  if (calls_++ == 0) {
    began_ = now;
    sum_ = {};
  }
  sum_ += took;
  if (now - began_ < tuning_->period_least) return;
  const Seconds mean = sum_ / static_cast<double>(calls_);
  if (now - began_ < mean * tuning_->round_trips_a_period) return;
  EndPeriod(mean);
  calls_ = 0;
}

void BatchingTrials::EndPeriod(Seconds mean) {
  if (periods_left_ > 0) {
    usual_mean_ = mean;
    --periods_left_;
    return;
  }
  // Without batches, writes go on in step for a while. So a tie speaks for batches.
  const Seconds with = usually_batches_ ? usual_mean_ : mean;
  const Seconds without = usually_batches_ ? mean : usual_mean_;
  const bool batches_pay = with <= without + without / 20;
  if (batches_pay == usually_batches_) return Stay(usually_batches_, LongerGap());
  if (++wins_ == tuning_->wins_to_change) return Stay(batches_pay, tuning_->periods_least);
  periods_left_ = 1;
}

void BatchingTrials::StopBatching() {
  Stay(false, usually_batches_ ? tuning_->periods_least : LongerGap());
  Interrupt();
}

std::uint32_t BatchingTrials::LongerGap() const {
  return std::min(4 * gap_, tuning_->periods_most);
}

void BatchingTrials::Stay(bool batches, std::uint32_t periods) {
  usually_batches_ = batches;
  gap_ = periods_left_ = periods;
  wins_ = 0;
}

}  // namespace ringfort::client
