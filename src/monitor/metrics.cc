#include "monitor/metrics.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <map>
#include <sstream>
#include <string_view>

#include <prometheus/text_serializer.h>

namespace ringfort::monitor {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricType;
using Labels = std::vector<ClientMetric::Label>;

/// Gathers metrics of one name into one family, as the format wants them.
class Families {
 public:
  void Gauge(const std::string& name, const char* help, double value, Labels labels = {}) {
    Add(name, help, MetricType::Gauge, std::move(labels)).gauge.value = value;
  }
  void Counter(const std::string& name, const char* help, double value, Labels labels = {}) {
    Add(name, help, MetricType::Counter, std::move(labels)).counter.value = value;
  }
  void Histogram(const std::string& name, const char* help, const DurationHistogram::Counts& counts,
                 Labels labels = {}) {
    ClientMetric::Histogram& histogram =
        Add(name, help, MetricType::Histogram, std::move(labels)).histogram;
    for (std::size_t i = 0; i < DurationHistogram::kBounds.size(); ++i) {
      histogram.sample_count += counts.in_bucket[i];
      histogram.bucket.push_back({histogram.sample_count, Seconds(DurationHistogram::kBounds[i])});
    }
    histogram.sample_count += counts.in_bucket.back();
    histogram.sample_sum = Seconds(counts.sum);
  }

  [[nodiscard]] std::string Text() const {
    std::ostringstream out;
    prometheus::TextSerializer().Serialize(out, families_);
    return std::move(out).str();
  }

 private:
  static double Seconds(std::chrono::nanoseconds duration) {
    return std::chrono::duration<double>(duration).count();
  }

  ClientMetric& Add(const std::string& name, const char* help, MetricType type, Labels labels) {
    const auto [place, is_new] = places_.try_emplace(name, families_.size());
    if (is_new) families_.push_back({name, help, type, {}});
    ClientMetric& metric = families_[place->second].metric.emplace_back();
    metric.label = std::move(labels);
    return metric;
  }

  std::vector<prometheus::MetricFamily> families_;
  std::map<std::string, std::size_t> places_;
};

/// What a node counts under names of its own, as a metric.
struct Named {
  std::string_view counter;
  const char* metric;
  const char* help;
  /// With a value: the metric has such a label.
  const char* label = nullptr;
  bool is_gauge = false;
  const char* label_name = "reason";
};

constexpr char kClosed[] = "ringfort_connections_closed_total";
constexpr char kClosedHelp[] = "Connections that the node closed or refused, by cause.";

constexpr char kMemory[] = "ringfort_memory_bytes";
constexpr char kMemoryHelp[] =
    "Memory by what has it: RocksDB's cache and memtables, the newest log entries, requests and "
    "answers of clients, what waits for other nodes, and what the allocator keeps free.";

constexpr std::array kNamed{
    Named{"connections_accepted", "ringfort_connections_accepted_total",
          "Connections taken, of clients and peers."},
    Named{"connections_open", "ringfort_connections_open", "Connections open now.", nullptr, true},
    Named{"closed_malformed", kClosed, kClosedHelp, "malformed"},
    Named{"closed_oversized", kClosed, kClosedHelp, "oversized"},
    Named{"closed_wrong_cluster", kClosed, kClosedHelp, "wrong_cluster"},
    Named{"closed_old_boot", kClosed, kClosedHelp, "old_copy"},
    Named{"closed_too_many", kClosed, kClosedHelp, "too_many"},
    Named{"closed_untrusted", kClosed, kClosedHelp, "untrusted"},
    Named{"closed_slow_reader", kClosed, kClosedHelp, "slow_reader"},
    Named{"closed_half_frame", kClosed, kClosedHelp, "half_frame"},
    Named{"handshake_timeouts", kClosed, kClosedHelp, "handshake_timeout"},
    Named{"client_bytes", kMemory, kMemoryHelp, "clients", true, "owner"},
    Named{"peer_bytes", kMemory, kMemoryHelp, "peers", true, "owner"},
    Named{"log_entries_bytes", kMemory, kMemoryHelp, "log", true, "owner"},
    Named{"client_bytes_max", "ringfort_client_memory_limit_bytes",
          "What requests and answers of clients may take; then they are told Overloaded.", nullptr,
          true},
    Named{"client_bytes_in", "ringfort_received_bytes_total",
          "Bytes that came on the node's port, from clients and nodes."},
    Named{"client_bytes_out", "ringfort_sent_bytes_total", "Bytes that were answered there."},
    Named{"leader_changes", "ringfort_leader_changes_total",
          "How often this node has become the primary of a shard."},
    Named{"elections_lost", "ringfort_elections_lost_total",
          "How often a replica of this node stood for election and did not win."},
    Named{"snapshot_bytes_sent", "ringfort_snapshot_sent_bytes_total",
          "Bytes of snapshots for other nodes."},
    Named{"map_version", "ringfort_map_version", "Of the cluster map that the node has.", nullptr,
          true},
    Named{"moves", "ringfort_moves", "Shards that move, or wait for that, by that map.", nullptr,
          true},
    Named{"disk_spare_bytes", "ringfort_disk_spare_bytes",
          "What the disk of the data has free above its reserve.", nullptr, true},
    Named{"requests_limited", "ringfort_requests_limited_total",
          "How often a client over its limit had to wait, or was refused."},
    Named{"requests_overloaded", "ringfort_requests_overloaded_total",
          "Requests and answers that found no room, or no turn before their deadline."},
    Named{"requests_unreadable", "ringfort_requests_unreadable_total",
          "Requests that could not be read."},
    Named{"requests_denied", "ringfort_requests_denied_total",
          "Requests of clients that may not make them."},
    Named{"peer_malformed", "ringfort_peer_claims_refused_total",
          "Messages of other nodes that cannot be true."},
    Named{"raft_messages_dropped", "ringfort_peer_messages_dropped_total",
          "Messages of other nodes that were dropped, since too much waited for their event loop."},
    Named{"peer_messages_too_large", "ringfort_peer_messages_too_large_total",
          "Messages to other nodes that no frame can carry."},
    Named{"replicas_quarantined", "ringfort_replicas_quarantined",
          "Replicas kept aside, to be made anew.", nullptr, true},
    Named{"copies_damaged_lately", "ringfort_replicas_damaged_lately",
          "Copies found damaged in the last ten minutes.", nullptr, true},
    Named{"stores_quarantined", "ringfort_stores_quarantined",
          "How often the node's stores were put aside.", nullptr, true},
    Named{"replicas_quiesced", "ringfort_replicas_quiesced",
          "Replicas that are silent until something comes.", nullptr, true},
    Named{"shards_behind", "ringfort_shards_behind",
          "Shards of the node that have not caught up since it started.", nullptr, true},
    Named{"expired_entries", "ringfort_expired_entries",
          "Entries whose time has ended and that still take space.", nullptr, true},
    Named{"certificate_expires_in_s", "ringfort_certificate_expires_in_seconds",
          "How long the node's certificate is still good.", nullptr, true},
    Named{"tls_files_refused", "ringfort_tls_files_refused",
          "1: the files in the node's --tls directory cannot be used, and older ones count.",
          nullptr, true},
    Named{"unprotected", "ringfort_unprotected",
          "1: whoever reaches the node can read and change everything.", nullptr, true},
    Named{"pages_unprotected", "ringfort_pages_unprotected",
          "1: the node serves only its own machine, but its pages are open to others.", nullptr,
          true},
    Named{"insecure_flag", "ringfort_insecure_flag", "1: the node was started with --insecure.",
          nullptr, true},
    Named{"half_protected", "ringfort_half_protected",
          "1: the node also takes who proves nothing, while it is switched over.", nullptr, true},
    Named{"slow_requests", "ringfort_slow_requests_total",
          "Requests that took longer than --slow_request_ms; each has a line in the log."},
    Named{"trace_spans_sent", "ringfort_trace_spans_sent_total",
          "Spans that the collector of traces has taken."},
    Named{"trace_spans_dropped", "ringfort_trace_spans_dropped_total",
          "Spans that found no room, or no collector."},
    Named{"log_lines_dropped", "ringfort_log_lines_dropped_total",
          "Lines of the node's own log that nobody read in time, or that its file did not take."},
};

/// "peer_3_acknowledged_ms_ago": 3. 0: the name has another shape.
std::uint32_t NodeIn(std::string_view name, std::string_view end) {
  constexpr std::string_view kBegin = "peer_";
  std::uint32_t node = 0;
  if (!name.starts_with(kBegin)) return 0;
  name.remove_prefix(kBegin.size());
  const auto [rest, error] = std::from_chars(name.data(), name.data() + name.size(), node);
  return error == std::errc() && std::string_view(rest, name.data() + name.size()) == end ? node
                                                                                          : 0;
}

void AddCounters(const proto::NodeStatus& status, Families* out) {
  for (const proto::Counter& counter : status.counters()) {
    const auto value = static_cast<double>(counter.value());
    if (const std::uint32_t node = NodeIn(counter.name(), "_acknowledged_ms_ago"); node != 0) {
      out->Gauge("ringfort_peer_silence_seconds",
                 "For how long another node has acknowledged no heartbeat.", value / 1000,
                 {{"node", std::to_string(node)}});
      continue;
    }
    if (const std::uint32_t node = NodeIn(counter.name(), "_round_trip_us"); node != 0) {
      out->Gauge("ringfort_peer_round_trip_seconds",
                 "From a heartbeat to its answer by another node, as a mean.", value / 1e6,
                 {{"node", std::to_string(node)}});
      continue;
    }
    if (counter.name() == "apply_lag_ms") {
      out->Gauge(
          "ringfort_apply_lag_seconds",
          "For at least how long committed entries wait to be applied, in the slowest replica.",
          value / 1000);
      continue;
    }
    const auto named = std::ranges::find(kNamed, counter.name(), &Named::counter);
    if (named == kNamed.end()) continue;
    Labels labels;
    if (named->label != nullptr) labels.push_back({named->label_name, named->label});
    if (named->is_gauge) {
      out->Gauge(named->metric, named->help, value, std::move(labels));
    } else {
      out->Counter(named->metric, named->help, value, std::move(labels));
    }
  }
}

std::uint64_t LagOf(const proto::ReplicaStatus& replica) {
  std::uint64_t lag = 0;
  for (const proto::FollowerLag& follower : replica.followers()) {
    lag = std::max(lag, follower.lag_entries());
  }
  return lag;
}

std::uint64_t UnappliedOf(const proto::ReplicaStatus& replica) {
  return replica.commit() - std::min(replica.applied(), replica.commit());
}

constexpr std::array<const char*, 4> kRoles{"follower", "candidate", "primary", "learner"};

/// Sums over all replicas of data: one figure each, however many shards there are. The meta group's
/// replica counts where it is in trouble: no repair goes on without that group.
void AddReplicas(const proto::NodeStatus& status, Families* out) {
  std::array<std::uint64_t, kRoles.size()> roles{};
  std::uint64_t damaged = 0;
  std::uint64_t suspect = 0;
  std::uint64_t leaderless = 0;
  std::uint64_t lag = 0;
  std::uint64_t unapplied = 0;
  std::uint64_t waits_ms = 0;
  std::uint64_t sessions = 0;
  std::uint64_t bytes = 0;
  const auto add_troubles = [&](const proto::ReplicaStatus& replica) {
    damaged += replica.damage().empty() ? 0 : 1;
    suspect += replica.suspect() ? 1 : 0;
    leaderless += LacksPrimary(replica) ? 1 : 0;
    waits_ms = std::max(waits_ms, replica.commit_waits_ms());
  };
  if (status.has_meta_replica()) add_troubles(status.meta_replica());
  for (const proto::ReplicaStatus& replica : status.replicas()) {
    ++roles[std::min<std::size_t>(replica.role(), roles.size() - 1)];
    add_troubles(replica);
    lag = std::max(lag, LagOf(replica));
    unapplied += UnappliedOf(replica);
    sessions += replica.sessions();
    bytes += replica.data_bytes();
  }
  for (std::size_t role = 0; role < roles.size(); ++role) {
    out->Gauge("ringfort_replicas", "Replicas of shards on this node, by role.",
               static_cast<double>(roles[role]), {{"role", kRoles[role]}});
  }
  const auto gauge = [out](const char* name, const char* help, std::uint64_t value) {
    out->Gauge(name, help, static_cast<double>(value));
  };
  gauge("ringfort_replicas_damaged", "Replicas whose data cannot be read in full.", damaged);
  gauge("ringfort_replicas_suspect", "Replicas that may have lost memory, and do not vote.",
        suspect);
  gauge("ringfort_replicas_without_primary",
        "Replicas of shards without a primary that hears of a majority.", leaderless);
  gauge("ringfort_follower_lag_entries",
        "Of the shards that this node leads: how many log entries the slowest follower lacks.",
        lag);
  gauge("ringfort_unapplied_entries", "Committed log entries that replicas have still to apply.",
        unapplied);
  out->Gauge("ringfort_commit_wait_seconds",
             "Of the shards that this node leads: for how long one has committed nothing though "
             "entries wait.",
             static_cast<double>(waits_ms) / 1000);
  gauge("ringfort_sessions", "Sessions of clients, over all replicas.", sessions);
  gauge("ringfort_data_bytes", "Data of all replicas, on disk and in memory.", bytes);
}

void AddEachReplica(const proto::NodeStatus& status, const Figures& figures, Families* out) {
  for (const std::uint32_t shard : figures.log_holders) {
    out->Gauge(
        "ringfort_shard_holds_log",
        "1: entries of the shard keep the log's oldest segment; other shards are not listed.", 1,
        {{"shard", std::to_string(shard)}});
  }
  for (const proto::ReplicaStatus& replica : status.replicas()) {
    const Labels labels{{"shard", std::to_string(replica.shard())}};
    const auto figure = [&](const char* name, const char* help, std::uint64_t value) {
      out->Gauge(name, help, static_cast<double>(value), labels);
    };
    const auto count = [&](const char* name, const char* help, std::uint64_t value) {
      out->Counter(name, help, static_cast<double>(value), labels);
    };
    figure("ringfort_shard_leads", "1: this node leads the shard.",
           replica.role() == proto::ReplicaStatus::PRIMARY ? 1 : 0);
    figure("ringfort_shard_data_bytes", "Data of the replica.", replica.data_bytes());
    figure("ringfort_shard_unapplied_entries", "Committed entries that it has still to apply.",
           UnappliedOf(replica));
    count("ringfort_shard_term_total", "The shard's term: it grows with each election.",
          replica.term());
    count("ringfort_shard_reads_total", "Reads that the replica has answered.",
          replica.load().reads());
    count("ringfort_shard_writes_total", "Writes that the replica has proposed.",
          replica.load().writes());
  }
}

void AddNode(const proto::NodeStatus& status, Families* out) {
  out->Gauge("ringfort_build_info", "1; the release is in the label.", 1,
             {{"version", status.version()}});
  out->Gauge("ringfort_uptime_seconds", "Since the node started.",
             static_cast<double>(status.uptime_ms()) / 1000);
  out->Gauge("ringfort_serving", "1: the node serves. 0: it waits, and /readyz says for what.",
             status.waiting_for().empty() ? 1 : 0);
  out->Gauge("ringfort_disk_free_bytes", "Of the disk with the least room.",
             static_cast<double>(status.disk_free_bytes()));
  out->Gauge("ringfort_disk_reserve_bytes", "With less than this free the node refuses puts.",
             static_cast<double>(status.disk_reserve_bytes()));
  out->Gauge("ringfort_disk_full",
             "1: the node refuses puts for lack of bytes or inodes, until it has a quarter more "
             "than its reserve.",
             status.disk_room() == proto::NodeStatus::ENOUGH ? 0 : 1);
  out->Gauge("ringfort_log_size_bytes", "Segments of the replicated log on disk.",
             static_cast<double>(status.log_bytes()));
}

void AddPool(const std::string& name, const PoolLoad& load, Families* out) {
  for (const auto& [state, tasks] :
       {std::pair{"queued", load.queued}, {"running", load.running}, {"waiting", load.waiting}}) {
    out->Gauge("ringfort_pool_tasks",
               "Tasks of a pool of threads: queued, running, or waiting for a slow disk with room "
               "made for others. In the pool for requests, one that runs makes this page.",
               static_cast<double>(tasks), {{"pool", name}, {"state", state}});
  }
  out->Gauge("ringfort_pool_threads_limit",
             "Tasks that a pool may have begun at once. --disk_threads raises it.",
             static_cast<double>(load.threads_max), {{"pool", name}});
  out->Gauge("ringfort_pool_disk_wait_seconds",
             "A moving average of a pool's small reads of tables, each counted up to 2 ms. From "
             "0.4 ms on the pool grows.",
             std::chrono::duration<double>(load.mean_wait).count(), {{"pool", name}});
}

void AddFigures(const Figures& figures, Families* out) {
  for (const RequestFigures& kind : figures.requests) {
    for (const auto& [code, count] : kind.codes) {
      out->Counter("ringfort_requests_total", "Requests of clients that were answered.",
                   static_cast<double>(count), {{"kind", kind.kind}, {"code", code}});
    }
    out->Histogram("ringfort_request_duration_seconds",
                   "From when a request is read until its answer is handed to the connection.",
                   kind.durations, {{"kind", kind.kind}});
  }
  for (const StepFigures& step : figures.steps) {
    const bool writes = step.kind == "write";
    out->Histogram(
        writes ? "ringfort_write_step_duration_seconds" : "ringfort_read_duration_seconds",
        writes ? "Where the time of writes goes on the primary: in its queue, to its own "
                 "log, to the logs of a majority, to apply them."
               : "Reads by what let the node answer them, and from where.",
        step.durations, {{writes ? "step" : "way", step.name}});
  }
  out->Histogram("ringfort_log_sync_duration_seconds",
                 "How long the replicated log waits for the disk to write a batch and sync it.",
                 figures.log_syncs);
  out->Histogram("ringfort_loop_delay_seconds",
                 "How late the node's loops do what is due, looked at ten times a second.",
                 figures.loop_delays);
  for (const auto& [name, load] : figures.pools) AddPool(name, load, out);
  out->Counter("ringfort_log_entries_total", "Entries written to the replicated log.",
               static_cast<double>(figures.log_entries));
  out->Counter("ringfort_log_written_bytes_total", "Bytes of those entries.",
               static_cast<double>(figures.log_bytes_written));
  out->Gauge("ringfort_log_holders",
             "Shards whose entries keep the oldest segment of the log from being freed.",
             static_cast<double>(figures.log_holders.size()));
  out->Counter("ringfort_tombstones_skipped_total", "Deleted entries that scans had to pass over.",
               static_cast<double>(figures.tombstones_skipped));
  out->Counter("ringfort_flushed_bytes_total", "What RocksDB has written to files from memory.",
               static_cast<double>(figures.flushed_bytes));
  out->Counter("ringfort_compacted_bytes_total",
               "What RocksDB has written again, to merge its files.",
               static_cast<double>(figures.compacted_bytes));
  for (std::size_t level = 0; level < figures.files_by_level.size(); ++level) {
    out->Gauge(
        "ringfort_store_files", "Files of RocksDB by level: many on level 0 slow reads down.",
        static_cast<double>(figures.files_by_level[level]), {{"level", std::to_string(level)}});
  }
  for (const auto& [owner, bytes] : figures.memory) {
    out->Gauge(kMemory, kMemoryHelp, static_cast<double>(bytes), {{"owner", owner}});
  }
  for (const auto& [property, value] : figures.store) {
    out->Gauge("ringfort_store_figure", "What RocksDB says of itself, by its property's name.",
               static_cast<double>(value), {{"property", property}});
  }
  out->Counter("process_cpu_seconds_total", "Processor time, user and system.",
               figures.process.cpu_seconds);
  out->Gauge("process_resident_memory_bytes", "Resident memory.",
             static_cast<double>(figures.process.resident_bytes));
  out->Gauge("process_open_fds", "Open file descriptors.",
             static_cast<double>(figures.process.open_descriptors));
  out->Gauge("process_max_fds", "The limit of open file descriptors.",
             static_cast<double>(figures.process.descriptors_max));
  out->Gauge("ringfort_threads", "Threads of the process.",
             static_cast<double>(figures.process.threads));
}

}  // namespace

bool LacksPrimary(const proto::ReplicaStatus& replica) {
  if (replica.role() == proto::ReplicaStatus::CANDIDATE) return true;
  if (replica.role() != proto::ReplicaStatus::PRIMARY) return replica.primary() == 0;
  std::size_t voters = 1;
  std::size_t alive = 1;
  for (const proto::FollowerLag& follower : replica.followers()) {
    if (follower.learner()) continue;
    ++voters;
    if (follower.alive()) ++alive;
  }
  return 2 * alive <= voters;
}

std::string MetricsText(const proto::NodeStatus& status, const Figures& figures, bool by_shard) {
  Families out;
  AddNode(status, &out);
  AddFigures(figures, &out);
  AddReplicas(status, &out);
  AddCounters(status, &out);
  if (by_shard) AddEachReplica(status, figures, &out);
  return out.Text();
}

}  // namespace ringfort::monitor
