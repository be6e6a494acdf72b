#include "server/request_traces.h"

#include <algorithm>
#include <chrono>
#include <random>
#include <utility>

#include "ringfort/status.h"

namespace ringfort::server {
namespace {

constexpr std::size_t kTraceIdBytes = 16;
constexpr std::size_t kSpanIdBytes = 8;

std::mt19937_64& Randomness() {
  thread_local std::mt19937_64 randomness{std::random_device()()};
  return randomness;
}

std::string RandomBytes(std::size_t count) {
  std::string bytes(count, '\0');
  for (char& byte : bytes) byte = static_cast<char>(Randomness()());
  return bytes;
}

/// How many requests come before the next of which a share is taken.
std::uint64_t Draw(double share) {
  return share >= 1 ? 0 : std::geometric_distribution<std::uint64_t>(share)(Randomness());
}

}  // namespace

std::vector<proto::TraceStep> StepsOf(const TracedRequest& traced, NodeId self, MonotonicTime now) {
  std::vector<proto::TraceStep> steps;
  const auto add = [&](const char* what, NodeId node, MonotonicTime begin, MonotonicTime end) {
    if (begin == kNever || end == kNever) return;
    proto::TraceStep& step = steps.emplace_back();
    step.set_what(what);
    step.set_node(node.value());
    step.set_begin_ns(
        static_cast<std::uint64_t>(std::max(begin - traced.arrived, Duration(0)).count()));
    step.set_took_ns(static_cast<std::uint64_t>(std::max(end - begin, Duration(0)).count()));
  };
  const replica::WriteTimes& write = traced.times.write;
  const replica::ReadTimes& read = traced.times.read;
  if (write.proposed != kNever) {
    add("queue", self, write.arrived, write.proposed);
    add("log", self, write.proposed, write.logged);
    for (const auto& [node, at] : traced.times.followers) {
      add("replicate", node, write.proposed, at);
    }
    add("apply", self, write.applicable(), write.ended);
    add("answer", self, write.ended, now);
  } else if (read.began != kNever) {
    add(read.way == replica::ReadWay::kReadIndex ? "readindex" : "queue", self, read.arrived,
        read.began);
    add(read.from_disk ? "read from disk" : "read from memory", self, read.began,
        read.from_disk ? read.ended : now);
  } else {
    add("answer", self, traced.arrived, now);
  }
  return steps;
}

// Drawn once for all that are passed over, since this is on the way of each request.
bool RequestTraces::PassOver(MonotonicTime now) {
  if (options_.share <= 0 || drawn_.CountAt(now) >= kDrawnMax) return true;
  std::atomic<std::uint64_t>& to_pass = to_pass_.own();
  const std::uint64_t left = to_pass.load(std::memory_order_relaxed);
  if (left > 0) to_pass.store(left - 1, std::memory_order_relaxed);
  return left > 0;
}

std::shared_ptr<TracedRequest> RequestTraces::Begin(const proto::Request& request, const char* kind,
                                                    MonotonicTime now) {
  if (request.has_get_map()) return nullptr;  // Nobody is denied it: see End.
  const proto::TraceContext& context = request.trace();
  const bool is_asked = context.sampled() && context.trace_id().size() == kTraceIdBytes &&
                        context.parent_id().size() == kSpanIdBytes;
  if (!is_asked) {
    if (PassOver(now)) return nullptr;
    to_pass_.own().store(Draw(options_.share), std::memory_order_relaxed);
    if (drawn_.Add(now) > kDrawnMax) return nullptr;
  }
  auto traced = std::make_shared<TracedRequest>();
  traced->trace_id = is_asked ? context.trace_id() : RandomBytes(kTraceIdBytes);
  if (is_asked) traced->parent_id = context.parent_id();
  traced->is_asked = is_asked;
  traced->kind = kind;
  traced->shard = ShardId(request.shard());
  traced->arrived = now;
  return traced;
}

std::vector<proto::TraceStep> RequestTraces::End(const TracedRequest& traced, MonotonicTime now,
                                                 const proto::Response& response) const {
  std::vector<proto::TraceStep> steps = StepsOf(traced, options_.node, now);
  // Else who may do nothing could fill the exporter's queue, and the spans of others are dropped.
  const auto code = static_cast<Code>(response.error().code());
  const bool is_denied = code == Code::kPermissionDenied || code == Code::kUnauthenticated;
  if (options_.exporter != nullptr && !is_denied) Export(traced, steps, now, response);
  if (!traced.is_asked) steps.clear();
  return steps;
}

void RequestTraces::Export(const TracedRequest& traced, const std::vector<proto::TraceStep>& steps,
                           MonotonicTime now, const proto::Response& response) const {
  const auto wall = options_.wall->Now();
  const auto at = [&](Duration since_arrival) {
    return wall - std::chrono::duration_cast<std::chrono::system_clock::duration>(
                      now - traced.arrived - since_arrival);
  };
  std::vector<Span> spans;
  Span& request = spans.emplace_back();
  request.trace_id = traced.trace_id;
  request.id = RandomBytes(kSpanIdBytes);
  request.parent_id = traced.parent_id;
  request.name = traced.kind;
  request.is_server = true;
  request.begin = at(Duration(0));
  request.end = wall;
  request.attributes = {{"db.system", "ringfort"},
                        {"ringfort.shard", std::to_string(traced.shard.value())}};
  if (response.has_error()) request.error = CodeName(static_cast<Code>(response.error().code()));
  const std::string parent = request.id;
  for (const proto::TraceStep& step : steps) {
    Span& span = spans.emplace_back();
    span.trace_id = traced.trace_id;
    span.id = RandomBytes(kSpanIdBytes);
    span.parent_id = parent;
    span.name = step.what();
    const Duration begin(static_cast<std::int64_t>(step.begin_ns()));
    span.begin = at(begin);
    span.end = at(begin + Duration(static_cast<std::int64_t>(step.took_ns())));
    span.attributes = {{"ringfort.node", std::to_string(step.node())}};
  }
  options_.exporter->Add(std::move(spans));
}

}  // namespace ringfort::server
