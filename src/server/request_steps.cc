#include "server/request_steps.h"

#include <chrono>
#include <format>
#include <string>

namespace ringfort::server {
namespace {

using replica::ReadTimes;
using replica::ReadWay;
using replica::WriteTimes;

struct StepName {
  const char* kind;
  const char* name;
};
/// By their place in the histograms: the steps of a write, then the ways of a read, each from
/// memory and from disk.
constexpr std::array<StepName, 10> kStepNames{{{"write", "queue"},
                                               {"write", "log"},
                                               {"write", "replicate"},
                                               {"write", "apply"},
                                               {"read", "lease"},
                                               {"read", "lease, disk"},
                                               {"read", "readindex"},
                                               {"read", "readindex, disk"},
                                               {"read", "replica"},
                                               {"read", "replica, disk"}}};
constexpr std::size_t kFirstRead = 4;

std::size_t PlaceOf(const ReadTimes& times) {
  return kFirstRead + 2 * static_cast<std::size_t>(times.way) + (times.from_disk ? 1 : 0);
}

/// "12.3 ms"
std::string Text(Duration duration) {
  return std::format("{:.1f} ms", std::chrono::duration<double, std::milli>(duration).count());
}

}  // namespace

void RequestSteps::OnWrite(ShardId shard, const WriteTimes& times) {
  auto& steps = lanes_.own();
  const auto count = [&steps](std::size_t step, MonotonicTime begin, MonotonicTime end) {
    if (begin != kNever && end != kNever) steps[step].Count(end - begin);
  };
  count(0, times.arrived, times.proposed);
  count(1, times.proposed, times.logged);
  count(2, times.proposed, times.committed);
  count(3, times.applicable(), times.ended);
  const MonotonicTime begin = times.arrived == kNever ? times.proposed : times.arrived;
  if (slow_ == Duration::zero() || times.ended - begin < slow_) return;
  std::string line = "a write " + std::string(times.is_applied ? "took " : "was not done within ") +
                     Text(times.ended - begin) + ": " + Text(times.proposed - begin) +
                     " in the queue, then ";
  line += times.logged == kNever ? "this node's log never had it"
                                 : Text(times.logged - times.proposed) + " for this node's log";
  line += times.committed == kNever
              ? ", and no majority has said that it has it"
              : ", " + Text(times.committed - times.proposed) + " for a majority's";
  if (times.applicable() != kNever) {
    line += ", and " + Text(times.ended - times.applicable()) +
            (times.is_applied ? " to apply it" : " in which it was not applied");
  }
  SaySlow(shard, line);
}

void RequestSteps::OnRead(ShardId shard, const ReadTimes& times) {
  if (times.arrived == kNever) return;
  lanes_.own()[PlaceOf(times)].Count(times.ended - times.arrived);
  if (slow_ == Duration::zero() || times.ended - times.arrived < slow_) return;
  SaySlow(shard,
          "a read took " + Text(times.ended - times.arrived) + ": " +
              Text(times.began - times.arrived) +
              (times.way == ReadWay::kReadIndex ? " to hear of a majority, " : " in the queue, ") +
              Text(times.ended - times.began) +
              (times.from_disk ? " to read from disk" : " to read from memory"));
}

void RequestSteps::SaySlow(ShardId shard, const std::string& line) {
  slow_requests_.fetch_add(1, std::memory_order_relaxed);
  say_("shard " + std::to_string(shard.value()) + ": " + line);
}

std::vector<monitor::StepFigures> RequestSteps::Read() const {
  std::vector<monitor::StepFigures> figures;
  for (std::size_t step = 0; step < kSteps; ++step) {
    figures.push_back({kStepNames[step].kind, kStepNames[step].name,
                       lanes_.Sum([step](const auto& steps) { return steps[step].Read(); })});
  }
  return figures;
}

}  // namespace ringfort::server
