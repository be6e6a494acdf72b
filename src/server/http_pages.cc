#include "server/http_pages.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "net/clocks.h"
#include "server/debug_pages.h"
#include "server/http_access.h"

namespace ringfort::server {
namespace {

/// A disk that takes so long for one write is not well.
constexpr Duration kLogStallMax = std::chrono::seconds(2);

constexpr char kIndex[] =
    "/status.json      the cluster, as this node finds it\n"
    "/metrics          for Prometheus\n"
    "/metrics?shards   also for each shard\n"
    "/livez            200 as long as the node answers at all\n"
    "/readyz           200 while it can serve and has caught up; 503 and the reason otherwise\n"
    "/readyz?verbose   each check, a line\n"
    "/debug/threads    what each thread of the node does now\n"
    "/debug/heap       who holds its memory, sampled from the first call on, for jeprof; ?off ends "
    "it\n"
    "/debug/allocator  what jemalloc says of itself\n"
    "/debug/store      what RocksDB says of itself; ?shard=N of one shard's data\n";

std::optional<ShardId> ShardIn(const std::string& query) {
  constexpr std::string_view kName = "shard=";
  std::uint32_t shard = 0;
  if (!query.starts_with(kName)) return std::nullopt;
  const char* const end = query.data() + query.size();
  const auto [rest, error] = std::from_chars(query.data() + kName.size(), end, shard);
  return error == std::errc() && rest == end ? std::optional(ShardId(shard)) : std::nullopt;
}

std::string CountOf(const proto::NodeStatus& status, const char* what,
                    bool (*counts)(const proto::ReplicaStatus&)) {
  const auto count = std::ranges::count_if(status.replicas(), counts);
  if (count == 0) return {};
  return std::to_string(count) + " of " + std::to_string(status.replicas_size()) + " replicas " +
         what;
}

std::string WhatIsBehind(const proto::NodeStatus& status) {
  const auto behind = std::ranges::find(status.counters(), "shards_behind", &proto::Counter::name);
  if (behind == status.counters().end() || behind->value() == 0) return {};
  return std::to_string(behind->value()) + " of its shards have not caught up since it started";
}

net::HttpAnswer LoopHangs() {
  return {.status = 503, .body = "a loop of the node hangs (/debug/threads shows where)\n"};
}

}  // namespace

net::HttpAnswer Readiness(const proto::NodeStatus& status, Duration log_stalled_for, bool verbose) {
  struct Check {
    const char* name;
    /// Empty: it holds.
    std::string failure;
  };
  const std::vector<Check> checks{
      {"serving", status.waiting_for()},
      {"log", log_stalled_for > kLogStallMax ? "its disk has not answered for a while" : ""},
      {"disk", status.disk_room() == proto::NodeStatus::ENOUGH ? "" : "it is full"},
      {"data",
       CountOf(status, "have damaged data",
               [](const proto::ReplicaStatus& replica) { return !replica.damage().empty(); })},
      {"shards",
       CountOf(status, "have no primary that hears of a majority", monitor::LacksPrimary)},
      {"caught-up", WhatIsBehind(status)}};
  net::HttpAnswer answer;
  for (const Check& check : checks) {
    const bool holds = check.failure.empty();
    if (!holds) answer.status = 503;
    if (holds && !verbose) continue;
    answer.body += std::string(holds ? "[+]" : "[-]") + check.name + (holds ? " ok" : ": ") +
                   check.failure + "\n";
  }
  answer.body += answer.status == 200 ? "ready\n" : "not ready\n";
  return answer;
}

HttpPages::HttpPages(Sources sources)
    : sources_(std::move(sources)),
      status_(sources_.status, net::MonotonicNow),
      all_loops_([this](auto done) { sources_.after_all_loops([done] { done({}); }); },
                 net::MonotonicNow) {}

void HttpPages::EndOverdue() {
  status_.EndIfOverdue();
  all_loops_.EndIfOverdue();
}

bool HttpPages::AnswerDebug(const net::HttpRequest& request,
                            const net::HttpServer::Reply& reply) const {
  std::function<net::HttpAnswer()> make;
  if (request.path == "/debug/threads") {
    make = [] { return net::HttpAnswer{.body = ThreadsText()}; };
  } else if (request.path == "/debug/allocator") {
    make = [] { return net::HttpAnswer{.body = AllocatorText()}; };
  } else if (request.path == "/debug/heap") {
    make = [ends = request.query.starts_with("off")] {
      const Result<std::string> text = HeapText(ends);
      return text.ok() ? net::HttpAnswer{.body = *text}
                       : net::HttpAnswer{.status = 501, .body = text.status().message() + "\n"};
    };
  } else if (request.path == "/debug/store") {
    make = [this, shard = ShardIn(request.query)] {
      return net::HttpAnswer{.body = sources_.store_text(shard)};
    };
  } else {
    return false;
  }
  sources_.pool->Post([make = std::move(make), reply] { reply(make()); });
  return true;
}

void HttpPages::Answer(const net::HttpRequest& request, const Access& access,
                       net::HttpServer::Reply reply) {
  if (request.path == "/" || request.path == "/pages") return reply({.body = kIndex});
  if (request.path.starts_with("/debug/")) {
    const Result<std::string> who = access(auth::Right::kOperate);
    if (!who.ok()) return reply(Refusal(who.status()));
    if (AnswerDebug(request, reply)) return;
  }
  if (request.path == "/livez") {
    return all_loops_.Ask([reply = std::move(reply)](const auto& passed) {
      reply(passed == nullptr ? LoopHangs() : net::HttpAnswer{.body = "ok\n"});
    });
  }
  const bool metrics = request.path == "/metrics";
  if (!metrics && request.path != "/readyz") {
    return reply(
        {.status = 404, .body = "there is no such page; these are:\n" + std::string(kIndex)});
  }
  if (metrics) {
    const Result<std::string> who = access(auth::Right::kStatus);
    if (!who.ok()) return reply(Refusal(who.status()));
  }
  status_.Ask([this, metrics, query = request.query, reply = std::move(reply)](const auto& status) {
    if (status == nullptr) return reply(LoopHangs());
    sources_.pool->Post([this, metrics, query, reply, status] {
      if (!metrics) {
        return reply(Readiness(*status, sources_.log_stalled_for(), query.starts_with("verbose")));
      }
      reply(
          {.content_type = "text/plain; version=0.0.4; charset=utf-8",
           .body = monitor::MetricsText(*status, sources_.figures(), query.starts_with("shards"))});
    });
  });
}

}  // namespace ringfort::server
