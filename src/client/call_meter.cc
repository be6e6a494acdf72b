#include "client/call_meter.h"

#include <chrono>

namespace ringfort::client {

CallMeter::Kind CallMeter::KindOf(proto::Request::BodyCase body) {
  switch (body) {
    case proto::Request::kGet: return Kind::kGet;
    case proto::Request::kScan: return Kind::kScan;
    case proto::Request::kWrite: return Kind::kWrite;
    default: return Kind::kOther;
  }
}

const char* CallMeter::NameOf(Kind kind) {
  constexpr std::array<const char*, kKinds> kNames{"get", "scan", "write", "other"};
  return kNames.at(static_cast<std::size_t>(kind));
}

void CallMeter::Count(Kind kind, Duration took, std::uint32_t attempts, bool failed) {
  Counts& counts = counts_.at(static_cast<std::size_t>(kind));
  counts.durations.Count(took);
  counts.attempts.fetch_add(attempts, std::memory_order_relaxed);
  if (failed) counts.failed.fetch_add(1, std::memory_order_relaxed);
}

std::vector<CallFigures> CallMeter::Read() const {
  std::vector<CallFigures> all;
  for (std::size_t kind = 0; kind < kKinds; ++kind) {
    const Counts& counts = counts_.at(kind);
    const DurationHistogram::Counts durations = counts.durations.Read();
    CallFigures& figures = all.emplace_back();
    figures.kind = NameOf(static_cast<Kind>(kind));
    figures.calls = durations.count();
    figures.failed = counts.failed.load(std::memory_order_relaxed);
    figures.attempts = counts.attempts.load(std::memory_order_relaxed);
    figures.time = durations.sum;
    std::uint64_t so_far = 0;
    for (std::size_t i = 0; i < DurationHistogram::kBounds.size(); ++i) {
      so_far += durations.in_bucket.at(i);
      figures.buckets.emplace_back(DurationHistogram::kBounds.at(i), so_far);
    }
  }
  return all;
}

}  // namespace ringfort::client
