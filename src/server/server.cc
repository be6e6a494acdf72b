#include "server/server.h"

#include <glog/logging.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <future>
#include <optional>
#include <random>
#include <utility>

#include "features/features.h"
#include "net/listen.h"
#include "node/bootstrap.h"
#include "ringfort/version.h"
#include "server/config.h"
#include "server/config_drift.h"
#include "server/join.h"
#include "server/joining_listener.h"
#include "server/log_lines.h"
#include "server/others_serve.h"
#include "server/stores.h"
#include "wire/id_codec.h"
#include "wire/map_codec.h"

namespace ringfort::server {
namespace {

constexpr std::size_t kPoolThreads = 4;
constexpr Duration kReclaimPause = std::chrono::minutes(5);
constexpr std::size_t kApplyThreads = 2;
constexpr std::uint32_t kEventLinesPerSecond = 10;
/// With a few for the loop and the port.
constexpr std::uint64_t kHttpDescriptors = net::HttpServer::kConnectionsMax + 8;
/// Of one shard's log: what its followers usually lack.
constexpr std::size_t kLogCacheLeast = std::size_t{128} << 10;
/// How long a node with damaged stores waits for the others to serve.
constexpr Duration kOthersServeMax = std::chrono::seconds(20);
/// How long a node that has moved asks the meta group to note it, before it starts all the same.
constexpr Duration kTellMax = std::chrono::seconds(6);

// No map was stored as long as the first one is in force.
Result<ring::ClusterMap> KnownMap(const proto::Identity& identity) {
  return identity.has_map() ? wire::DecodeMap(identity.map()) : node::MapOf(identity.record());
}

// The last line of a node that may not go on [log.failed-sync]. No cleaning up: a disk that failed
// is not to be written any more.
[[noreturn]] void StopAtOnce(const Status& status) {
  LOG(ERROR) << "the node stops: " << status.ToString();
  LogLines::Flush();
  ::_exit(1);
}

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

Result<ring::ClusterConfig> Server::OpenAsConfigured() {
  Result<ClusterFile> config = LoadClusterConfig(flags_.config);
  if (!config.ok()) return config.status();
  proto::JoinCluster self;
  for (const ring::NodeInfo& node : config->nodes) {
    if (node.id != flags_.node) {
      seeds_.push_back(node.address);
      continue;
    }
    self.set_address(node.address);
    self.set_zone(node.zone);
    self.set_weight(node.weight);
  }
  if (self.address().empty()) {
    return Status(Code::kInvalidArgument, "--node=" + std::to_string(flags_.node.value()) + ": " +
                                              flags_.config +
                                              " has no such node (give one of its ids)");
  }
  if (std::error_code unknown; !std::filesystem::exists(flags_.data_dir + "/identity", unknown)) {
    const Status shards = CheckShards(config->shards, config->replicas, config->nodes.size(),
                                      flags_.memory.write_buffer_bytes);
    if (!shards.ok()) return shards;
  }
  const auto listen = config->listens.find(flags_.node);
  address_ = self.address();
  listen_ = listen == config->listens.end() ? address_ : listen->second;
  const auto http = config->http_listens.find(flags_.node);
  if (http_listen_.empty() && http != config->http_listens.end()) http_listen_ = http->second;
  if (Status status = OpenDir(config->cluster_name); !status.ok()) return status;
  if (dir_->identity().has_record()) {
    const auto map = KnownMap(dir_->identity());
    if (!map.ok()) return map.status();
    const auto drift = FindDrift(flags_.config, *config, *map, flags_.node);
    if (!drift.ok()) return drift.status();
    for (const std::string& line : *drift) LOG(WARNING) << line;
  }
  if (Status status = OpenDisk(); !status.ok()) return status;
  if (Status status = TellIfMoved(std::move(self)); !status.ok()) return status;
  return static_cast<ring::ClusterConfig&&>(*config);
}

Result<ring::ClusterConfig> Server::OpenToJoin() {
  address_ = flags_.address;
  listen_ = flags_.listen;
  seeds_ = flags_.join;
  if (Status status = OpenDir(""); !status.ok()) return status;
  if (Status status = OpenDisk(); !status.ok()) return status;
  proto::JoinCluster self;
  self.set_address(address_);
  self.set_zone(flags_.zone);
  self.set_weight(flags_.weight);
  const Status told = dir_->identity().has_record() ? TellIfMoved(std::move(self))
                                                    : Enter(std::move(self), flags_.join_timeout);
  if (!told.ok()) return told;
  const auto map = KnownMap(dir_->identity());
  if (!map.ok()) return map.status();
  ring::ClusterConfig config;
  config.cluster_name = map->cluster_name;
  config.shards = map->shards();
  config.replicas = map->replicas;
  config.nodes = map->nodes;
  return config;
}

Status Server::Enter(proto::JoinCluster self, Duration timeout) {
  self.set_node(flags_.node.value());
  self.set_incarnation(wire::EncodeId(dir_->incarnation()));
  self.set_release(kVersion);
  self.set_knows_level(features::kNewest.value());
  const auto own = wire::DecodeId<ClusterId>(dir_->identity().record().cluster_id(), "cluster id");
  if (!own.ok()) return own.status();
  net::LocalIdentity identity;
  identity.cluster_id = *own;
  identity.self = {flags_.node, dir_->incarnation(), BootNumber(dir_->identity().boot()),
                   features::kNewest};
  auto door = JoiningListener::Open(listen_, std::move(identity), trust_);
  if (!door.ok()) return door.status();
  const auto joined = Join(seeds_, *own, self, trust_, timeout);
  door->reset();
  return joined.ok() ? dir_->EnterCluster(*joined) : joined.status();
}

// The node itself tells the others where it is, once it runs. Nodes of the first release do not
// heed that: as long as there may be some, the meta group is asked for it, if it answers.
Status Server::TellIfMoved(proto::JoinCluster self) {
  if (!dir_->identity().has_record()) return Status::Ok();
  const auto map = KnownMap(dir_->identity());
  if (!map.ok()) return map.status();
  const ring::NodeInfo* known = map->FindNode(flags_.node);
  if (known == nullptr || known->address == address_) return Status::Ok();
  LOG(INFO) << "the cluster knows this node at " << known->address << "; it is now at " << address_
            << ", looks for the other nodes and tells them";
  places_.cluster_id = map->cluster_id;
  places_.addresses.insert(seeds_.begin(), seeds_.end());
  for (const ring::NodeInfo& node : map->nodes) {
    if (node.id != flags_.node) places_.addresses.insert(node.address);
  }
  if (map->feature_level > FeatureLevel() || seeds_.empty()) return Status::Ok();
  const Status told = Enter(std::move(self), kTellMax);
  return told.code() == Code::kUnavailable ? Status::Ok() : told;
}

Status Server::OpenDir(const std::string& cluster_name) {
  const auto descriptors = DivideDescriptors(
      RaiseDescriptorLimit(), {.loops = static_cast<std::uint64_t>(flags_.io_threads),
                               .log_segments = flags_.log_bytes / flags_.log_segment_bytes,
                               .clients_max = net::Places::Limits().clients,
                               .http = http_listen_.empty() ? 0 : kHttpDescriptors});
  if (!descriptors.ok()) return descriptors.status();
  descriptors_ = *descriptors;
  // Before anything is written, so that a second start by mistake leaves no trace. The listener
  // takes the port for good, later.
  if (Status status = net::CheckListen(listen_); !status.ok()) return status;
  auto dir = DataDir::Open(flags_.data_dir, flags_.node, cluster_name);
  if (!dir.ok()) return dir.status();
  dir_ = *std::move(dir);
  if (dir_->identity().has_map()) {
    const Status kept = CheckNoDowngrade(auth::ProtectionOf(dir_->identity().map().protection()));
    if (!kept.ok()) return kept;
  }
  return CheckProtection();
}

Status Server::OpenDisk() {
  wal::Options log_options;
  log_options.segment_bytes = flags_.log_segment_bytes;
  log_options.durability = flags_.durability;
  rocks::Options shard_options;
  shard_options.block_cache_bytes = flags_.memory.cache_bytes;
  shard_options.write_buffer_bytes = flags_.memory.write_buffer_bytes;
  shard_options.background_bytes_per_second = flags_.background_bytes_per_second;
  shard_options.disk_reserve_bytes = flags_.disk_reserve_bytes;
  shard_options.open_files_max = static_cast<int>(descriptors_.tables);
  shard_options.write_failures.on_closed_while_full = [this] { EndOnFullDisk(); };
  shard_options.write_failures.on_waiting = [](const std::string& line) { LOG(WARNING) << line; };
  GiveUpRules rules;
  rules.start_empty = flags_.start_empty;
  rules.others_serve = [this] {
    LOG(WARNING) << "the log or the data are damaged: asking the other nodes whether they serve "
                    "without them";
    return AwaitOthersServe(dir_->identity(), seeds_, trust_, kOthersServeMax);
  };
  auto stores = OpenStores(dir_.get(), log_options, shard_options, StopAtOnce, rules);
  if (!stores.ok()) return stores.status();
  LOG(INFO) << "of its descriptors, " << descriptors_.tables << " are for tables, "
            << descriptors_.clients << " for clients";
  LOG(INFO) << "of its memory, " << (flags_.memory.cache_bytes >> 20) << " MiB are for the cache, "
            << (flags_.memory.write_buffer_bytes >> 20) << " for memtables, "
            << (flags_.memory.client_bytes >> 20) << " for clients";
  if (!stores->damage.empty()) LOG(ERROR) << stores->damage;
  log_ = std::move(stores->log);
  shards_ = std::move(stores->shards);
  newest_quarantined_ = dir_->newest_quarantined();
  return Status::Ok();
}

node::NodeOptions Server::MakeNodeOptions(std::uint32_t shards) const {
  node::NodeOptions options;
  raft::Options& raft = options.replica.raft;
  raft.cache_bytes_max = std::clamp<std::uint64_t>(flags_.memory.log_cache_bytes / (shards + 1),
                                                   kLogCacheLeast, raft.cache_bytes_max);
  raft.election_timeout = flags_.election_timeout;
  raft.lease = flags_.lease;
  raft.longest_promise = flags_.lease;
  if (dir_->identity().has_record()) {
    const std::chrono::milliseconds longest(dir_->identity().record().longest_promise_ms());
    raft.longest_promise = std::max<Duration>(raft.longest_promise, longest);
  }
  raft.lease_reads = flags_.lease_reads;
  options.liveness.lease = flags_.lease;
  options.liveness.interval = flags_.heartbeat_interval;
  options.shard_loop.idle_tick =
      std::min<Duration>(flags_.heartbeat_interval, flags_.election_timeout / 8);
  options.shard_loop.stall_max = flags_.election_timeout;
  // Two heartbeats before the timers of those who hear of nothing else run out.
  options.shard_loop.peer_unheard_max = flags_.election_timeout - 2 * flags_.heartbeat_interval;
  options.log_compactor.log_bytes_max = flags_.log_bytes;
  options.snapshot_bytes_per_second = flags_.snapshot_bytes_per_second;
  options.meta.reconciler.repair_after = flags_.repair_after;
  options.address = address_;
  options.protection = trust_.protection();
  return options;
}

Status Server::OpenNode(ring::ClusterConfig config) {
  if (const proto::Identity& identity = dir_->identity(); identity.has_record()) {
    const Status lease = node::CheckLease(identity.record(), flags_.lease);
    if (!lease.ok()) return lease;
  }
  for (int i = 0; i < flags_.io_threads; ++i) {
    loops_.push_back(std::make_unique<net::EventLoop>());
  }
  for (std::size_t i = 0; i < flags_.loop_cpus.size(); ++i) {
    if (Status pinned = loops_[i]->Pin(flags_.loop_cpus[i]); !pinned.ok()) return pinned;
  }
  OpenTraces();
  pool_ = std::make_unique<net::BlockingPool>(kPoolThreads, "pool");
  apply_pool_ = std::make_unique<net::BlockingPool>(kApplyThreads, "apply");
  chunk_pool_ = std::make_unique<net::BlockingPool>(1, "chunks");
  shard_pool_ = std::make_unique<net::BlockingPool>(1, "whole-shards");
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
  services.chunk_pool = chunk_pool_.get();
  services.shard_pool = shard_pool_.get();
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
  reclaims_ = std::make_unique<Chore>(kReclaimPause, loops.front(), pool_.get(),
                                      [this] { shards_->ReclaimExpired(); });
  loop_delay_ = std::make_unique<LoopDelay>(std::vector<env::Loop*>(loops.begin(), loops.end()));
  load_points_ = std::make_unique<Chore>(LoadHistory::kStep, loops.front(), pool_.get(),
                                         [this] { AddLoadPoint(); });
  disk_watch_ = std::make_unique<DiskWatch>(
      std::vector<std::string>{flags_.data_dir, dir_->log_dir(), dir_->data_dir()},
      flags_.disk_reserve_bytes, loops.front(), pool_.get(),
      [this](storage::DiskRoom room, const storage::DiskSpace& space) {
        node_->SetRoom(room, space.free_bytes,
                       storage::ReserveOf(space, flags_.disk_reserve_bytes));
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
  listener_options.connections_max = descriptors_.clients + descriptors_.operators +
                                     descriptors_.unidentified + descriptors_.peers;
  listener_options.client_bytes_max = flags_.memory.client_bytes;
  listener_options.rate_limits = flags_.client_limits;
  // One client alone does not take the room of all others.
  for (std::size_t* most :
       {&listener_options.in_flight_bytes_max, &listener_options.outbox_bytes_max}) {
    *most = std::min<std::uint64_t>(*most, flags_.memory.client_bytes / 8);
  }
  auto listener = net::Listener::Open(listen_, loops, hooks, listener_options);
  if (!listener.ok()) return listener.status();
  listener_ = *std::move(listener);
  LOG(INFO) << "node " << flags_.node << " of cluster " << node_->cluster_name() << " at "
            << address_ << (listen_ == address_ ? "" : ", listening on " + listen_) << ", boot "
            << dir_->identity().boot() << ", incarnation " << dir_->incarnation();
  if (Status status = OpenHttp(); !status.ok()) return status;
  disk_watch_->Start();
  reclaims_->Start();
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
  more_pages_.reset();
  peer_finder_.reset();
  if (node_ != nullptr) {
    std::promise<void> left;
    node_->Leave(flags_.stop_timeout, [&left] { left.set_value(); });
    left.get_future().wait();
  }
  if (listener_ != nullptr) listener_->StopAccepting();
  if (node_ != nullptr) {
    std::promise<void> stopped;
    node_->Stop([&stopped] { stopped.set_value(); });
    stopped.get_future().wait();
  }
  if (listener_ != nullptr) {
    listener_->Stop(Status(Code::kCancelled, "the node is stopping (another node takes over)"));
  }
  if (links_ != nullptr) links_->Shutdown();
  if (shards_ != nullptr) shards_->EndWaiting();
  // Their tasks read the log, and wait for it.
  for (net::BlockingPool* pool :
       {pool_.get(), apply_pool_.get(), chunk_pool_.get(), shard_pool_.get()}) {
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
  shards_.reset();
  log_.reset();  // Each flush of the shards, as they close too, has synced it first.
}

// All that was to be finished is; what waits for room is in the log.
void Server::EndOnFullDisk() {
  if (!has_started_) {
    StopAtOnce({Code::kDiskFull,
                "the start has failed, and the disk is full (make room there, then start the node "
                "again)"});
  }
  if (const Status status = log_->Sync(); !status.ok()) StopAtOnce(status);
  LOG(INFO) << "stopped. The disk is full: what is not yet in data files is taken from the log at "
               "the next start, which needs some room";
  LogLines::Flush();
  ::_exit(0);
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
  counters.emplace_back("log_syncs", written.syncs.count());
  counters.emplace_back("cpu_us", std::clock());  // POSIX has it in microseconds.
  AddTrustCounters(&counters);
  counters.emplace_back("log_lines_dropped", services_.dropped_log_lines());
  return counters;
}

}  // namespace ringfort::server
