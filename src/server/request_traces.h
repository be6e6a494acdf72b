// Requests whose way through the node is told: to who asked for that, and to a collector of traces.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/per_second.h"
#include "env/loop.h"
#include "replica/request_times.h"
#include "ringfort/client.pb.h"
#include "server/lanes.h"
#include "server/trace_exporter.h"

namespace ringfort::server {

struct TracedRequest {
  replica::RequestTrace times;
  /// Raw bytes; no parent: the trace begins here.
  std::string trace_id;
  std::string parent_id;
  /// The client wants to know, too.
  bool is_asked = false;
  /// "write"
  const char* kind = "";
  ShardId shard;
  MonotonicTime arrived;
};

/// The steps of its time, in the order of their begin.
std::vector<proto::TraceStep> StepsOf(const TracedRequest& traced, NodeId self, MonotonicTime now);

/// Thread-safe.
class RequestTraces {
 public:
  /// In a second, of those that nobody asked for.
  static constexpr std::uint32_t kDrawnMax = 100;

  struct Options {
    NodeId node;
    /// Of the requests that nobody traces, so many are traced all the same: 0 to 1, and at most
    /// kDrawnMax. For the collector alone.
    double share = 0;
    /// Null: there is no collector.
    TraceExporter* exporter = nullptr;
    const env::WallClock* wall = nullptr;
  };
  explicit RequestTraces(const Options& options) : options_(options) {}

  /// For a request without a trace of its own. False: this thread's next Begin draws one.
  [[nodiscard]] bool PassOver(MonotonicTime now);
  /// Null: this request is not traced.
  [[nodiscard]] std::shared_ptr<TracedRequest> Begin(const proto::Request& request,
                                                     const char* kind, MonotonicTime now);
  /// It is answered. Returns the steps that its client asked for, if he did.
  std::vector<proto::TraceStep> End(const TracedRequest& traced, MonotonicTime now,
                                    const proto::Response& response) const;

 private:
  void Export(const TracedRequest& traced, const std::vector<proto::TraceStep>& steps,
              MonotonicTime now, const proto::Response& response) const;

  const Options options_;
  /// How many requests are passed over until one is drawn.
  Lanes<std::atomic<std::uint64_t>> to_pass_;
  PerSecond drawn_;
};

}  // namespace ringfort::server
