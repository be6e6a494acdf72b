// Finds out whether a client's calls end sooner with its writes in batches (decision 0097).
#pragma once

#include <chrono>
#include <cstdint>

#include "base/time.h"
#include "client/tuning.h"

namespace ringfort::client {

/// Batches pay where processors are short, and cost where the network is long. A client cannot see
/// which it is. So it tries the other way now and then, and compares the mean latency: in a closed
/// loop that is the inverse of the throughput (Little's law; Welsh, Culler and Brewer, SEDA, 2001,
/// section 3.4, also steer batches by what comes out). Trials get rarer while they lose. Lives on
/// the client's loop.
class BatchingTrials {
 public:
  explicit BatchingTrials(const BatchingTuning& tuning) : tuning_(&tuning) {}

  [[nodiscard]] bool batches() const { return usually_batches_ != (periods_left_ == 0); }

  /// A call of the closed loop has ended. It `took` so long, its wait for a batch included.
  void OnEnded(bool is_write, Duration took, MonotonicTime now);
  /// Batches do harm, whatever a trial would say.
  void StopBatching();

 private:
  /// The calls that have ended in some time.
  struct Period {
    MonotonicTime began;
    double calls = 0;
    double writes = 0;
    std::chrono::duration<double> latencies{0};
  };

  /// They have to reach `margin` times the throughput of `without`.
  static bool BatchesPay(const Period& with, const Period& without, double margin);
  void EndTrial();
  /// That way is the usual one, and the next trial comes after so many periods.
  void Stay(bool batches, std::uint32_t periods);
  [[nodiscard]] std::uint32_t LongerGap() const;

  const BatchingTuning* tuning_;
  bool usually_batches_ = true;
  /// Periods between two trials, and until the next one; 0: this is a trial.
  std::uint32_t gap_ = tuning_->periods_least;
  std::uint32_t periods_left_ = gap_;
  /// Trials in a row that were better than the usual way.
  std::uint32_t wins_ = 0;
  Period last_usual_;
  Period current_;
};

}  // namespace ringfort::client
