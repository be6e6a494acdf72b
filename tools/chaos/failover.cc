#include "tools/chaos/failover.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "tools/bench/histogram.h"
#include "tools/bench/write_probe.h"
#include "tools/chaos/clock.h"
#include "tools/chaos/faults.h"
#include "tools/chaos/own_nodes.h"
#include "tools/cli/numbers.h"
#include "tools/survey/survey.h"

namespace ringfort::chaos {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds kInterval{5};
constexpr milliseconds kGapMax{30'000};
constexpr milliseconds kCopiesMax{120'000};

/// All ways to and from a node, or those from it alone.
std::vector<Way> WaysOf(const OwnNodes& nodes, std::uint32_t node, bool both) {
  std::vector<Way> ways;
  for (std::uint32_t other = 1; other <= nodes.count(); ++other) {
    if (other == node) continue;
    ways.emplace_back(node, other);
    if (both) ways.emplace_back(other, node);
  }
  return ways;
}

/// Hands one of the node's shards to another of its replicas, and waits until that leads.
Status TransferOne(Client& client, const survey::Survey& survey, std::uint32_t node) {
  for (const survey::ShardReport& shard : survey.shards) {
    if (shard.primary != node) continue;
    for (const survey::ShardReplica& replica : shard.replicas) {
      if (replica.node == node || !replica.caught_up) continue;
      Status status = client.TransferPrimary(shard.id, replica.node);
      // It lags by what was written since it was asked.
      for (const auto end = Clock::now() + seconds(10);
           status.code() == Code::kConditionFailed && Clock::now() < end;) {
        std::this_thread::sleep_for(milliseconds(20));  // Between two tries.
        status = client.TransferPrimary(shard.id, replica.node);
      }
      if (!status.ok()) return status;
      for (const auto end = Clock::now() + seconds(10); Clock::now() < end;) {
        const auto now = survey::Take(client, milliseconds(500));
        if (now.ok() && now->shards[shard.id].primary == replica.node) return Status::Ok();
      }
      return {Code::kDeadlineExceeded,
              "shard " + std::to_string(shard.id) + " was not handed over"};
    }
  }
  return {Code::kUnavailable, NodeName(node) + " leads no shard"};
}

Status Crashed(const OwnNodes& nodes, std::uint32_t node, int code) {
  return {Code::kInternal,
          NodeName(node) + " ended with " + std::to_string(code) + ": " + nodes.LastLine(node)};
}

Status Begin(const std::string& kind, OwnNodes& nodes, std::uint32_t node) {
  if (kind == "kill") nodes.Kill(node);
  if (kind == "freeze") nodes.Freeze(node);
  if (kind == "cut") nodes.network().Set(WaysOf(nodes, node, true), {.cut = true});
  if (kind == "cut-one-way") nodes.network().Set(WaysOf(nodes, node, false), {.cut = true});
  if (kind == "stalled-disk") nodes.machine(node).StallSyncs("log/");
  if (kind != "term") return Status::Ok();
  const std::optional<int> code = nodes.Stop(node, seconds(45));
  if (!code) return {Code::kInternal, NodeName(node) + " had not ended 45 s after SIGTERM"};
  return *code == 0 ? Status::Ok() : Crashed(nodes, node, *code);
}

/// Not ok: the node has ended by itself. Then the gap was that of a crash.
Status End(OwnNodes& nodes, std::uint32_t node) {
  nodes.Thaw(node);
  nodes.network().Heal();
  nodes.machine(node).MendDisk();
  if (const std::optional<int> code = nodes.EndedByItself(node)) return Crashed(nodes, node, *code);
  nodes.Start(node);
  return Status::Ok();
}

/// The writes of the probe while an event lasts.
class Writes {
 public:
  void OnWrite(Clock::time_point begin, bool ok) {
    const std::lock_guard lock(mutex_);
    if (!counts_) return;
    if (ok) {
      // While a write hangs, others would have begun and hung, too (Tene: "coordinated omission").
      for (auto took = Clock::now() - begin; took.count() > 0; took -= kInterval) {
        took_ms_.push_back(std::chrono::duration<double, std::milli>(took).count());
      }
    } else {
      ++failed_;
    }
  }
  void Count(bool on) {
    const std::lock_guard lock(mutex_);
    counts_ = on;
  }
  void Finish(FailoverCost* cost) {
    const std::lock_guard lock(mutex_);
    std::sort(took_ms_.begin(), took_ms_.end());
    if (!took_ms_.empty()) cost->write_p99_ms = bench::Percentile(took_ms_, 0.99);
    cost->failed = failed_;
    took_ms_.clear();
    failed_ = 0;
  }

 private:
  std::mutex mutex_;
  bool counts_ = false;
  std::vector<double> took_ms_;
  std::uint64_t failed_ = 0;
};

class Measurement {
 public:
  explicit Measurement(const FailoverOptions& options) : options_(options) {}

  Result<std::vector<FailoverCost>> Run() {
    auto nodes = OwnNodes::Make({.nodes = options_.nodes,
                                 .shards = options_.shards,
                                 .programs = options_.programs,
                                 .dir = options_.dir,
                                 .secure = options_.secure});
    if (!nodes.ok()) return nodes.status();
    nodes_ = *std::move(nodes);
    for (std::uint32_t node = 1; node <= options_.nodes; ++node) nodes_->Start(node);
    if (Status connected = Connect(); !connected.ok()) return connected;
    if (const auto whole = AwaitWhole(); !whole.ok()) return whole.status();
    probe_ = std::make_unique<bench::WriteProbe>(
        *client_, bench::KeyOfEachShard(*client_, options_.shards), kInterval,
        [this](std::size_t, Clock::time_point begin, bool ok) { writes_.OnWrite(begin, ok); });
    std::vector<FailoverCost> costs;
    for (const std::string& kind : options_.kinds) {
      FailoverCost cost{.kind = kind, .gaps_ms = {}};
      for (std::uint64_t time = 0; time < options_.times; ++time) {
        const Result<double> gap = Once(kind);
        if (!gap.ok()) return gap.status();
        cost.gaps_ms.push_back(*gap);
        if (!options_.progress(kind + " " + std::to_string(time + 1) + " of " +
                               std::to_string(options_.times) + ": " + cli::FixedText(*gap, 1) +
                               " ms")) {
          ended_ = true;
          break;
        }
      }
      std::sort(cost.gaps_ms.begin(), cost.gaps_ms.end());
      writes_.Finish(&cost);
      costs.push_back(std::move(cost));
      if (ended_) break;
    }
    return costs;
  }

 private:
  Status Connect() {
    ClientOptions client;
    client.seeds = nodes_->seeds();
    client.tls = nodes_->tls();
    client.timeout = seconds(10);
    for (const auto end = Clock::now() + seconds(30);;) {
      Result<Client> connected = Client::Connect(client);
      if (connected.ok()) {
        client_.emplace(*std::move(connected));
        return Status::Ok();
      }
      if (Clock::now() > end) return connected.status();
      std::this_thread::sleep_for(milliseconds(50));  // The nodes are starting.
    }
  }

  Result<survey::Survey> AwaitWhole() {
    return survey::Wait(*client_, kCopiesMax, survey::MissingReplicas);
  }

  Result<double> Once(const std::string& kind) {
    const Result<survey::Survey> before = AwaitWhole();
    if (!before.ok()) return before.status();
    std::uint32_t busiest = 1;
    for (std::uint32_t node = 2; node <= options_.nodes; ++node) {
      if (before->primaries_of(node) > before->primaries_of(busiest)) busiest = node;
    }
    // Every shard's gap under way begins with a write of the whole cluster.
    const auto flowing = probe_->Recovered(Clock::now(), kGapMax);
    if (!flowing.ok()) return flowing.status();
    probe_->BeginWindow();
    writes_.Count(true);
    if (kind == "transfer") {
      if (Status done = TransferOne(*client_, *before, busiest); !done.ok()) return done;
    } else if (Status begun = Begin(kind, *nodes_, busiest); !begun.ok()) {
      return begun;
    }
    const auto gap = probe_->Recovered(Clock::now(), kGapMax);
    writes_.Count(false);
    if (Status ended = End(*nodes_, busiest); !ended.ok()) return ended;
    if (!gap.ok()) return gap.status();
    return std::chrono::duration<double, std::milli>(*gap).count();
  }

  const FailoverOptions& options_;
  /// Nobody wants more: what there is, is told.
  bool ended_ = false;
  std::unique_ptr<OwnNodes> nodes_;
  std::optional<Client> client_;
  Writes writes_;
  std::unique_ptr<bench::WriteProbe> probe_;
};

}  // namespace

const std::vector<FailoverKind>& FailoverKinds() {
  static const std::vector<FailoverKind> kinds = {
      {"kill", "kill -9"},
      {"freeze", "SIGSTOP"},
      {"cut", "cut off both ways"},
      {"cut-one-way", "what it sends to other nodes does not arrive"},
      {"stalled-disk", "syncs of its log do not end"},
      {"term", "SIGTERM"},
      {"transfer", "one shard is handed over by order"},
  };
  return kinds;
}

Result<std::vector<FailoverCost>> MeasureFailover(const FailoverOptions& options) {
  return Measurement(options).Run();
}

}  // namespace ringfort::chaos
