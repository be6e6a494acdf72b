// What became of a client's calls, for the program that makes them.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <vector>

#include "base/duration_histogram.h"
#include "ringfort/calls.h"
#include "ringfort/client.pb.h"

namespace ringfort::client {

/// Thread-safe.
class CallMeter {
 public:
  enum class Kind : std::uint8_t { kGet, kScan, kWrite, kOther };
  static Kind KindOf(proto::Request::BodyCase body);
  /// "get", "scan", "write", "other"
  static const char* NameOf(Kind kind);

  void Count(Kind kind, Duration took, std::uint32_t attempts, bool failed);
  [[nodiscard]] std::vector<CallFigures> Read() const;

 private:
  static constexpr std::size_t kKinds = 4;
  struct Counts {
    DurationHistogram durations;
    std::atomic<std::uint64_t> failed{0};
    std::atomic<std::uint64_t> attempts{0};
  };
  std::array<Counts, kKinds> counts_;
};

}  // namespace ringfort::client
