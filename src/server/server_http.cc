// What a node shows over HTTP, from the parts that know it.
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "net/listen.h"
#include "server/debug_pages.h"
#include "server/server.h"

namespace ringfort::server {

Status Server::OpenHttp() {
  if (http_listen_.empty()) return Status::Ok();
  HttpPages::Sources sources;
  sources.status = [this](std::function<void(proto::NodeStatus)> done) {
    proto::Request request;
    request.mutable_get_node_status();
    std::vector<node::Incoming> asked;
    asked.push_back({std::move(request),
                     [done = std::move(done)](proto::Response response) {
                       done(std::move(*response.mutable_node_status()));
                     },
                     nullptr});
    node_->Handle(std::move(asked));
  };
  sources.after_all_loops = [this](env::Task then) {
    struct Round {
      std::atomic<std::size_t> left;
      env::Task then;
    };
    const auto round = std::make_shared<Round>(loops_.size(), std::move(then));
    for (const auto& loop : loops_) {
      loop->Post([round] {
        if (--round->left == 0) round->then();
      });
    }
  };
  sources.figures = [this] { return Figures(); };
  sources.log_stalled_for = [this] { return log_->stalled_for(); };
  sources.store_text = [this](std::optional<ShardId> shard) { return shards_->Describe(shard); };
  sources.pool = monitor_pool_.get();
  pages_ = std::make_unique<HttpPages>(std::move(sources));
  const Result<bool> local = net::IsLocalOnly(http_listen_);
  if (!local.ok()) return {local.status().code(), "http_listen: " + local.status().message()};
  access_ = std::make_unique<HttpAccess>(HttpAccess::Rules{
      .keyring = trust_.keyring,
      .is_local = *local,
      .cluster_name = [this] { return node_->cluster_name(); },
      .check = [this](const auth::Identity& who,
                      auth::Right right) { return node_->Check(who, right); },
      .check_fresh = [this](const auth::Identity& who) { return node_->CheckFresh(&who); }});
  if (services_.make_pages != nullptr) {
    ClientOptions client;
    client.seeds = {address_};
    client.seeds.insert(client.seeds.end(), seeds_.begin(), seeds_.end());
    client.tls = flags_.tls;
    more_pages_ = services_.make_pages(std::move(client), *local);
  }
  auto http = net::HttpServer::Open(
      http_listen_,
      [this](const net::HttpRequest& request, net::HttpServer::Reply reply) {
        const Access access = [this, &request](auth::Right right) {
          Result<std::string> who = access_->Check(request, right);
          // Pages also ask to learn what to offer, and a browser first comes without a token.
          const bool is_forged =
              who.status().code() == Code::kUnauthenticated && !request.token.empty();
          const bool is_denied = !who.ok() && who.status().code() != Code::kUnavailable;
          if (is_forged || (is_denied && request.is_post)) node_->NoteDenial(who.status());
          return who;
        };
        if (more_pages_ != nullptr && more_pages_->Answer(request, access, reply)) return;
        pages_->Answer(request, access, std::move(reply));
      },
      // What nobody else can hear needs no certificate that a browser has to be told of.
      *local ? nullptr : trust_.keyring);
  if (!http.ok()) return {http.status().code(), "http_listen: " + http.status().message()};
  http_ = *std::move(http);
  http_->Repeat(std::chrono::seconds(1), [this] { pages_->EndOverdue(); });
  return Status::Ok();
}

void Server::OpenTraces() {
  if (!flags_.otlp.path.empty()) {
    exporter_ = std::make_unique<TraceExporter>(
        TraceExporter::Options{.collector = flags_.otlp,
                               .node = flags_.node,
                               .cluster = [this] { return node_->cluster_name(); },
                               .say = [this](const std::string& line) { OnEvent(line); }});
  }
  traces_ = std::make_unique<RequestTraces>(
      RequestTraces::Options{.node = flags_.node,
                             .share = exporter_ == nullptr ? 0 : flags_.trace_share,
                             .exporter = exporter_.get(),
                             .wall = &wall_});
}

void Server::AddLoadPoint() {
  std::vector<monitor::StepFigures> steps = steps_.Read();
  steps.push_back({"log", "sync", log_->syncs()});
  steps.push_back({"loop", "wait", loop_delay_->Read()});
  load_history_.Add({meter_.Read(), std::move(steps)});
  compaction_behind_bytes_ = shards_->PendingCompactionBytes();
  writes_stopped_ = shards_->DoWritesWait();
}

monitor::Figures Server::Figures() const {
  const wal::Wal::Written written = log_->written();
  std::vector<std::pair<std::string, std::uint64_t>> store = shards_->Figures();
  std::vector<std::pair<std::string, std::uint64_t>> memory{{"allocator", AllocatorFreeBytes()}};
  for (const auto& [property, value] : store) {
    if (property == "block-cache-usage") memory.emplace_back("cache", value);
    if (property == "cur-size-all-mem-tables") memory.emplace_back("memtables", value);
  }
  std::vector<std::uint32_t> log_holders;
  for (const ShardId shard : log_->usage().oldest) log_holders.push_back(shard.value());
  return {.requests = meter_.Read(),
          .steps = steps_.Read(),
          .log_syncs = log_->syncs(),
          .log_entries = written.entries,
          .log_bytes_written = written.bytes,
          .loop_delays = loop_delay_->Read(),
          .pools = {{"requests", pool_->Load()},
                    {"applies", apply_pool_->Load()},
                    {"log", log_pool_->Load()}},
          .process = monitor::ReadProcess(),
          .memory = std::move(memory),
          .log_holders = std::move(log_holders),
          .tombstones_skipped = shards_->tombstones_skipped(),
          .flushed_bytes = shards_->flushed_bytes(),
          .compacted_bytes = shards_->work().compacted_bytes(),
          .files_by_level = shards_->FilesByLevel(),
          .store = std::move(store)};
}

}  // namespace ringfort::server
