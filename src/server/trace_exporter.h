// Sends spans to a collector of traces: the OpenTelemetry Protocol (OTLP 1), over HTTP, as JSON.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "net/event_loop.h"
#include "net/http_post.h"

namespace ringfort::server {

/// A piece of work, as the collector has it. Ids are raw bytes: 16, 8 and 8.
struct Span {
  std::string trace_id;
  std::string id;
  /// Empty: it begins its trace.
  std::string parent_id;
  std::string name;
  /// It answers a request; else it is a part of that.
  bool is_server = false;
  std::chrono::system_clock::time_point begin;
  std::chrono::system_clock::time_point end;
  std::vector<std::pair<std::string, std::string>> attributes;
  /// Why it failed; empty: it did not.
  std::string error;
};

/// The body of one request.
std::string OtlpText(const std::vector<Span>& spans, NodeId node, const std::string& cluster);

/// Thread-safe. Its queue is bounded: what finds no room, or is not taken, is dropped and counted.
class TraceExporter {
 public:
  struct Options {
    net::HttpUrl collector;
    NodeId node;
    /// Asked when there is something to send.
    std::function<std::string()> cluster;
    /// One line when the collector does not take spans, and one when it does again.
    std::function<void(const std::string&)> say;
  };
  static constexpr std::size_t kWaitingMax = 8192;
  /// How long a span waits for others that go with it.
  static constexpr Duration kPause = std::chrono::seconds(1);

  explicit TraceExporter(Options options);
  ~TraceExporter();
  TraceExporter(const TraceExporter&) = delete;
  TraceExporter& operator=(const TraceExporter&) = delete;

  void Add(std::vector<Span> spans);
  [[nodiscard]] std::uint64_t sent() const { return sent_; }
  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }

 private:
  void SendLater();
  void Send();
  void OnSent(std::size_t spans, const Status& status);

  const Options options_;
  std::atomic<std::uint64_t> sent_{0};
  std::atomic<std::uint64_t> dropped_{0};
  /// Of the loop.
  bool failed_ = false;

  std::mutex mutex_;
  std::vector<Span> waiting_;  // With mutex_.
  /// The first to go.
  net::EventLoop loop_{"traces"};
};

}  // namespace ringfort::server
