#include "server/server.h"

#include <glog/logging.h>

#include <algorithm>
#include <ctime>
#include <future>
#include <random>
#include <utility>

#include "ringfort/limits.h"
#include "server/loop_plan.h"
#include "wire/id_codec.h"

namespace ringfort::server {
namespace {

constexpr std::size_t kLogParallelism = 2;
/// So many shards `ringfortctl verify` takes at once.
constexpr std::size_t kChecksumParallelism = 4;
constexpr std::size_t kMonitorParallelism = 2;
constexpr std::uint32_t kEventLinesPerSecond = 10;
/// Of one shard's log: what its followers usually lack.
constexpr std::size_t kLogCacheLeast = std::size_t{128} << 10;
/// Several of the largest entries.
constexpr std::size_t kUnstoredBytesLeast = 4 * limits::kBatchMax;
}  // namespace

Result<std::unique_ptr<Server>> Server::Start(const ServerFlags& flags, Services services) {
  std::unique_ptr<Server> server(new Server(flags, std::move(services)));
  if (Status status = server->OpenTrust(); !status.ok()) return status;
  auto config = flags.join.empty() ? server->OpenAsConfigured() : server->OpenToJoin();
  if (!config.ok()) return config.status();
  if (Status status = server->OpenNode(*std::move(config)); !status.ok()) return status;
  server->has_started_ = true;
  return server;
}

node::NodeOptions Server::MakeNodeOptions(std::uint32_t shards) const {
  node::NodeOptions options;
  raft::Options& raft = options.replica.raft;
  const std::uint64_t half_of_cache = flags_.memory.log_cache_bytes / 2;  // [log.cache]
  raft.cache_bytes_max =
      std::clamp<std::uint64_t>(half_of_cache / (shards + 1), kLogCacheLeast, raft.cache_bytes_max);
  raft.cache_loans = std::make_shared<ByteBudget>(half_of_cache);
  raft.election_timeout = flags_.election_timeout;
  raft.lease = flags_.lease;
  raft.lease_reads = flags_.lease_reads;
  // An outbox counts all that it has begun to write, also what is acknowledged by now: up to two
  // windows. The rest is for what no window counts [log.node-window].
  options.node_window.shared_bytes = flags_.memory.peer_outbox_bytes / 3;
  options.liveness.lease = flags_.lease;
  options.liveness.interval = flags_.heartbeat_interval;
  options.shard_loop.watch_interval = 2 * flags_.heartbeat_interval;
  // What four peers may have waiting for this node.
  options.shard_loop.unstored_bytes_max =
      std::max<std::uint64_t>(4 * flags_.memory.peer_outbox_bytes, kUnstoredBytesLeast);
  options.shard_loop.stall_max = flags_.election_timeout;
  // Two heartbeats before the timers of those who hear of nothing else run out.
  options.shard_loop.peer_unheard_max = flags_.election_timeout - 2 * flags_.heartbeat_interval;
  options.log_compactor.log_bytes_max = flags_.log_bytes;
  options.snapshot_bytes_per_second = flags_.snapshot_bytes_per_second;
  options.meta.reconciler.repair_after = flags_.repair_after;
  options.meta.reconciler.slow_sync = flags_.slow_sync;
  options.address = address_;
  options.protection = trust_.protection();
  options.directory_locked_at = dir_locked_at_;
  return options;
}

Status Server::OpenNode(ring::ClusterConfig config) {
  for (int i = 0; i < flags_.io_threads; ++i) {
    loops_.push_back(std::make_unique<net::EventLoop>());
  }
  OpenTraces();
  const PoolPlan pools = PlanPools(loops_.size(), disk_threads_);
  pool_ = std::make_unique<net::BlockingPool>(pools.reads, "pool", disk_threads_);
  apply_pool_ = std::make_unique<net::BlockingPool>(pools.applies, "apply", disk_threads_);
  log_pool_ = std::make_unique<net::BlockingPool>(kLogParallelism, "log-reads");
  chunk_pool_ = std::make_unique<net::BlockingPool>(1, "chunks");
  shard_pool_ = std::make_unique<net::BlockingPool>(1, "whole-shards");
  checksum_pool_ = std::make_unique<net::BlockingPool>(kChecksumParallelism, "checksums");
  monitor_pool_ = std::make_unique<net::BlockingPool>(kMonitorParallelism, "monitor");
  node::NodeServices services;
  std::vector<net::EventLoop*> loops;
  for (const auto& loop : loops_) {
    loops.push_back(loop.get());
    services.loops.push_back(loop.get());
  }
  // The links call the node, and the node the links: events can come only once Start has set the
  // peers.
  struct LateEvents final : env::TransportEvents {
    explicit LateEvents(Server* server) : server(server) {}
    void OnConnected(const env::PeerIdentity& peer, bool has_record) override {
      server->node_->OnConnected(peer, has_record);
    }
    void OnLinked(const env::PeerIdentity& peer, env::Lane lane, env::DialNumber dial) override {
      server->node_->OnLinked(peer, lane, dial);
    }
    void OnMessage(const env::PeerIdentity& from, env::Lane lane, std::string_view bytes) override {
      server->node_->OnMessage(from, lane, bytes);
    }
    void OnProcessDown(const env::PeerIdentity& gone) override {
      server->node_->OnProcessDown(gone);
    }
    void OnOldCopy(NodeId by, const std::string& why) override {
      server->node_->OnOldCopy(by, why);
    }
    Server* server;
  };
  late_events_ = std::make_unique<LateEvents>(this);
  auto identity = [this] { return Identity(); };
  auto event = [this](const std::string& line) { OnEvent(line); };
  links_ = std::make_unique<net::PeerLinks>(
      loops.front(),
      net::PeerLinks::Hooks{identity, late_events_.get(), event, StopAtOnce,
                            flags_.memory.peer_outbox_bytes, flags_.peer_via, trust_,
                            flags_.heartbeat_interval},
      dir_->incarnation().low);
  for (const env::PeerIdentity& seen : node::SeenLives::Stored(dir_->identity())) {
    links_->Remember(seen);
  }
  services.pool = pool_.get();
  services.apply_pool = apply_pool_.get();
  services.log_pool = log_pool_.get();
  services.chunk_pool = chunk_pool_.get();
  services.shard_pool = shard_pool_.get();
  services.checksum_pool = checksum_pool_.get();
  services.transport = links_.get();
  services.log = log_.get();
  services.shards = shards_.get();
  services.identity = dir_.get();
  services.wall = &wall_;
  services.on_fatal = StopAtOnce;
  services.on_removed = services_.on_removed;
  services.log_line = [](const std::string& line) { LOG(INFO) << line; };
  services.draw_secret = [] {
    thread_local std::random_device device;
    return (static_cast<std::uint64_t>(device()) << 32) | static_cast<std::uint64_t>(device());
  };
  services.times_listener = &steps_;
  services.counters = [this] { return Counters(); };
  services.add_load_history = [this](std::size_t points, proto::NodeStatus* status) {
    load_history_.AddTo(points, status);
  };
  node::NodeOptions options = MakeNodeOptions(config.shards);
  node_ = std::make_unique<node::Node>(std::move(options), std::move(config), dir_->identity(),
                                       std::move(services));
  store_chores_ = std::make_unique<StoreChores>(shards_.get(), loops.front(), pool_.get());
  loop_delay_ = std::make_unique<LoopDelay>(std::vector<env::Loop*>(loops.begin(), loops.end()));
  load_points_ = std::make_unique<Chore>(LoadHistory::kStep, loops.front(), monitor_pool_.get(),
                                         [this] { AddLoadPoint(); });
  disk_watch_ = std::make_unique<DiskWatch>(
      std::vector<std::string>{flags_.data_dir, dir_->log_dir(), dir_->data_dir()},
      flags_.disk_reserve_bytes, loops.front(), log_pool_.get(),
      [this](storage::DiskRoom room, const storage::DiskSpace& worst,
             const storage::DiskSpace& of_data) {
        store_chores_->SetRoom(room);
        node_->SetRoom(room, worst.free_bytes, storage::ReserveOf(worst, flags_.disk_reserve_bytes),
                       storage::SpareOf(of_data, flags_.disk_reserve_bytes));
      });
  net::ListenerHooks hooks;
  hooks.identity = identity;
  hooks.requests = this;
  hooks.peers = links_.get();
  hooks.on_event = event;
  AddTrustHooks(&hooks);
  net::ListenerOptions listener_options;
  listener_options.places.clients = descriptors_.clients;
  listener_options.places.operators = descriptors_.operators;
  // The other half is for those that are being closed.
  listener_options.places.unidentified = descriptors_.unidentified / 2;
  listener_options.strangers_linger_up_to =
      descriptors_.clients + descriptors_.operators + descriptors_.unidentified;
  listener_options.connections_max = listener_options.strangers_linger_up_to + descriptors_.peers;
  listener_options.client_bytes_max = flags_.memory.client_bytes;
  listener_options.rate_limits = flags_.client_limits;
  // One client alone does not take the room of all others.
  for (std::size_t* most :
       {&listener_options.in_flight_bytes_max, &listener_options.outbox_bytes_max}) {
    *most = std::min<std::uint64_t>(*most, flags_.memory.client_bytes / 8);
  }
  // On the loop that accepts, so that no request reads listener_ before it is set.
  const auto opened = std::make_shared<std::promise<Status>>();
  std::future<Status> listens = opened->get_future();
  loops.front()->Post([&, opened] {
    auto listener = net::Listener::Open(listen_, loops, hooks, listener_options);
    const Status status = listener.status();
    if (status.ok()) listener_ = *std::move(listener);
    opened->set_value(status);
  });
  if (Status status = listens.get(); !status.ok()) return status;
  // Only now: the listener's thread for handshakes would be pinned with the loop that started it.
  for (std::size_t i = 0; i < flags_.loop_cpus.size(); ++i) {
    if (Status pinned = loops_[i]->Pin(flags_.loop_cpus[i]); !pinned.ok()) return pinned;
  }
  LOG(INFO) << "node " << flags_.node << " of cluster " << node_->cluster_name() << " at "
            << address_ << (listen_ == address_ ? "" : ", listening on " + listen_) << ", boot "
            << dir_->identity().boot() << ", incarnation " << dir_->incarnation();
  if (Status status = OpenHttp(); !status.ok()) return status;
  disk_watch_->Start();
  store_chores_->Start();
  AddLoadPoint();  // The first one tells of what came since.
  load_points_->Start();
  loop_delay_->Start();
  WatchCredentials();
  node_->Start();
  if (!places_.addresses.empty()) {
    peer_finder_ = std::make_unique<PeerFinder>(
        loops.front(), places_, trust_,
        [this](const env::PeerAddress& found) { links_->AlsoTry(found); });
  }
  return Status::Ok();
}

Server::~Server() {
  if (http_ != nullptr) http_->TakeNoMore();
  peer_finder_.reset();
  if (node_ != nullptr) {
    std::promise<void> left;
    node_->Leave(flags_.stop_timeout, [&left] { left.set_value(); });
    left.get_future().wait();
  }
  more_pages_.reset();  // It may wait for the answer to an order.
  if (listener_ != nullptr) listener_->StopAccepting();
  std::vector<node::LogCut> cuts;
  if (node_ != nullptr) {
    std::promise<std::vector<node::LogCut>> stopped;
    node_->Stop([&stopped](auto found) { stopped.set_value(std::move(found)); });
    cuts = stopped.get_future().get();
  }
  if (listener_ != nullptr) {
    listener_->Stop(Status(Code::kCancelled, "the node is stopping (another node takes over)"));
  }
  if (links_ != nullptr) links_->Shutdown();
  if (shards_ != nullptr) shards_->EndWaiting();
  // Their tasks read the log, and wait for it.
  for (net::BlockingPool* pool :
       {monitor_pool_.get(), pool_.get(), apply_pool_.get(), log_pool_.get(), chunk_pool_.get(),
        shard_pool_.get(), checksum_pool_.get()}) {
    if (pool != nullptr) pool->Stop();
  }
  // Finishes what was handed in, while its callbacks still find the loops.
  if (log_ != nullptr) {
    if (const Status status = log_->Sync(); !status.ok()) StopAtOnce(status);
  }
  // What they have handed to the loops may hold data of the store: it goes first.
  net::DrainAndStop(loops_);
  exporter_.reset();  // It asks the node what to call it.
  node_.reset();
  links_.reset();
  listener_.reset();
  if (!cuts.empty()) FlushAndCutLog(cuts);
  shards_.reset();
  log_.reset();  // Each flush of the shards, as they close too, has synced it first.
}

// [log.trim]
void Server::FlushAndCutLog(const std::vector<node::LogCut>& cuts) {
  if (!shards_->FlushBeforeClose()) {
    LOG(INFO) << "not every replica could be flushed: nothing is lost, but the next start replays "
                 "the log and takes longer";
    return;
  }
  static constexpr std::chrono::seconds kCutMax{1};
  const auto end = std::chrono::steady_clock::now() + kCutMax;
  const Status status =
      node::CutLogAtStop(cuts, shards_.get(), log_.get(), flags_.log_bytes,
                         [end] { return std::chrono::steady_clock::now() < end; });
  if (!status.ok()) StopAtOnce(status);
}

net::LocalIdentity Server::Identity() const {
  net::LocalIdentity identity;
  identity.cluster_name = node_->cluster_name();
  identity.cluster_id = node_->cluster_id();
  identity.self = node_->self();
  identity.has_record = node_->has_record();
  if (const node::MapHolder::Map map = node_->map(); map != nullptr) {
    identity.cluster_level = map->feature_level;
    identity.cluster_release = map->feature_release;
  } else if (dir_->identity().has_record()) {
    // The port is open before the node begins, and its directory knows the cluster already.
    const auto id = wire::DecodeId<ClusterId>(dir_->identity().record().cluster_id(), "cluster id");
    if (id.ok()) identity.cluster_id = *id;  // Else the node ends as it begins.
    identity.has_record = true;
  }
  for (const proto::Life& life : dir_->identity().lineage().lives()) {
    identity.lineage.push_back({BootNumber(life.boot()), life.nonce()});
  }
  return identity;
}

void Server::Say(const std::string& line, PerSecond* of_kind) {
  const std::uint32_t count = of_kind->Add(net::MonotonicNow());
  if (count > kEventLinesPerSecond + 1) return;
  LOG(WARNING) << (count <= kEventLinesPerSecond
                       ? line
                       : "more of these in this second; see the counters");
}

std::vector<std::pair<std::string, std::uint64_t>> Server::Counters() const {
  std::vector<std::pair<std::string, std::uint64_t>> counters;
  if (listener_ == nullptr) return counters;
  const net::ListenerCounters& seen = listener_->counters();
  counters.emplace_back("connections_accepted", seen.accepted.load());
  counters.emplace_back("connections_open", seen.open_connections.load());
  counters.emplace_back("closed_malformed", seen.closed_malformed.load());
  counters.emplace_back("closed_oversized", seen.closed_oversized.load());
  counters.emplace_back("closed_wrong_cluster", seen.closed_wrong_cluster.load());
  counters.emplace_back("closed_old_boot", seen.closed_old_boot.load());
  counters.emplace_back("closed_too_many", seen.closed_too_many.load());
  counters.emplace_back("closed_slow_reader", seen.closed_slow_reader.load());
  counters.emplace_back("closed_half_frame", seen.closed_half_frame.load());
  counters.emplace_back("handshake_timeouts", seen.handshake_timeouts.load());
  counters.emplace_back("client_bytes", listener_->client_bytes());
  counters.emplace_back("client_bytes_max", flags_.memory.client_bytes);
  counters.emplace_back("client_bytes_in", seen.traffic.bytes_in.load());
  counters.emplace_back("client_bytes_out", seen.traffic.bytes_out.load());
  counters.emplace_back("requests", seen.requests.load());
  counters.emplace_back("requests_overloaded", seen.requests_overloaded.load());
  counters.emplace_back("requests_limited", seen.requests_limited.load());
  counters.emplace_back("requests_unreadable", seen.requests_unreadable.load());
  for (auto& counter : links_->Counters()) counters.push_back(std::move(counter));
  counters.emplace_back("stores_quarantined", newest_quarantined_);
  counters.emplace_back("expired_entries", shards_->expired_entries());
  counters.emplace_back("compaction_behind_bytes", compaction_behind_bytes_.load());
  counters.emplace_back("writes_stopped", writes_stopped_ ? 1 : 0);
  counters.emplace_back("slow_requests", steps_.slow_requests());
  counters.emplace_back("trace_spans_sent", exporter_ == nullptr ? 0 : exporter_->sent());
  counters.emplace_back("trace_spans_dropped", exporter_ == nullptr ? 0 : exporter_->dropped());
  const wal::Wal::Written written = log_->written();
  counters.emplace_back("log_entries", written.entries);
  counters.emplace_back("log_syncs", log_->syncs().count());
  counters.emplace_back("cpu_us", std::clock());  // POSIX has it in microseconds.
  AddTrustCounters(&counters);
  counters.emplace_back("log_lines_dropped", services_.dropped_log_lines());
  return counters;
}

}  // namespace ringfort::server
