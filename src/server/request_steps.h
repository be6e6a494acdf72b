// Where the time of requests goes: histograms for all of them, and a line for each that is slow.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/duration_histogram.h"
#include "monitor/metrics.h"
#include "replica/request_times.h"
#include "server/lanes.h"

namespace ringfort::server {

class RequestSteps final : public replica::RequestTimesListener {
 public:
  /// A request that takes at least `slow` gets a line; 0: none does. `say` is called on any thread,
  /// and bounds how many lines there are.
  RequestSteps(Duration slow, std::function<void(const std::string&)> say)
      : slow_(slow), say_(std::move(say)) {}

  void OnWrite(ShardId shard, const replica::WriteTimes& times) override;
  void OnRead(ShardId shard, const replica::ReadTimes& times) override;

  [[nodiscard]] std::vector<monitor::StepFigures> Read() const;
  [[nodiscard]] std::uint64_t slow_requests() const { return slow_requests_; }

 private:
  static constexpr std::size_t kSteps = 10;

  void SaySlow(ShardId shard, const std::string& line);

  const Duration slow_;
  const std::function<void(const std::string&)> say_;
  Lanes<std::array<DurationHistogram, kSteps>> lanes_;
  std::atomic<std::uint64_t> slow_requests_{0};
};

}  // namespace ringfort::server
