#include "client/write_latency.h"

#include <algorithm>
#include <utility>

namespace ringfort::client {

void WriteLatency::NoteAnswer(MonotonicTime now) {
  if (std::exchange(answered_at_, now) < now - tuning_->delay_max) paused_at_ = now;
}

void WriteLatency::NoteSlow(MonotonicTime sent_at, MonotonicTime now) {
  constexpr int kRoundsInVain = 3;
  constexpr int kOvershootsMax = 3;
  NoteAnswer(now);
  if (sent_at <= sampled_at_) return;
  if (sampled_at_ < now - kBelievedFor) overshoots_ = 0;
  const Duration took = now - sent_at;
  const bool is_next_round = std::exchange(sampled_at_, now) >= sent_at - took;
  const bool is_quicker = took <= std::exchange(sample_, took) * 4 / 5;
  if (now < expected_until_) {
    // They get slower as the window grows: a queue after all, which other clients keep long.
    if (++overshoots_ >= kOvershootsMax) expected_ = Duration(0);
    return;
  }
  rounds_in_vain_ = is_next_round ? rounds_in_vain_ + (is_quicker ? 0 : 1) : 0;
  const Duration most = paused_at_ > sent_at ? tuning_->bursty_write_max : tuning_->slow_write_max;
  if (rounds_in_vain_ < kRoundsInVain || took > most) return;
  rounds_in_vain_ = overshoots_ = 0;
  // The sample may have waited for one sync, and others wait for two.
  expected_ = std::min(2 * took + tuning_->delay_max, most);
  expected_until_ = now + kBelievedFor;
}

}  // namespace ringfort::client
