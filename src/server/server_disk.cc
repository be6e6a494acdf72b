// Before a node runs: its directory, its place in a cluster, its log and its data. And its end
// where the disk fails.
#include <glog/logging.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

#include "features/features.h"
#include "meta/changes.h"
#include "net/clocks.h"
#include "net/listen.h"
#include "node/bootstrap.h"
#include "ringfort/version.h"
#include "server/config.h"
#include "server/config_drift.h"
#include "server/disk_threads.h"
#include "server/join.h"
#include "server/joining_listener.h"
#include "server/log_lines.h"
#include "server/others_serve.h"
#include "server/server.h"
#include "server/stores.h"
#include "wire/id_codec.h"
#include "wire/map_codec.h"

namespace ringfort::server {
namespace {

/// With a few for the loop and the port.
constexpr std::uint64_t kHttpDescriptors = net::HttpServer::kConnectionsMax + 8;
/// How long a node with damaged stores waits for the others to serve.
constexpr Duration kOthersServeMax = std::chrono::seconds(20);
/// How long a node that has moved asks the meta group to note it, before it starts all the same.
constexpr Duration kTellMax = std::chrono::seconds(6);

Status CheckPorts(const std::string& listen, const std::string& http_listen) {
  if (Status status = net::CheckListen(listen); !status.ok() || http_listen.empty()) return status;
  if (const Status status = net::CheckListen(http_listen); !status.ok()) {
    return {status.code(), "http_listen: " + status.message()};
  }
  if (!net::ShareAPort(listen, http_listen)) return Status::Ok();
  return {Code::kInvalidArgument, "http_listen: " + http_listen + " is where the node listens, " +
                                      listen + " (give its pages another port)"};
}

// No map was stored as long as the first one is in force.
Result<ring::ClusterMap> KnownMap(const proto::Identity& identity) {
  return identity.has_map() ? wire::DecodeMap(identity.map()) : node::MapOf(identity.record());
}

}  // namespace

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
    const Status shards = CheckShards(*config, flags_.node, flags_.memory.write_buffer_bytes);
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
  if (const ring::NodeInfo* known = map->FindNode(flags_.node); known != nullptr) {
    for (const std::string& line : FindDriftOfFlags(flags_.zone, flags_.weight, *known)) {
      LOG(WARNING) << line;
    }
  }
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
  AddSecret(trust_, &self);
  self.set_release(kVersion);
  self.set_lease_ms(static_cast<std::uint32_t>(flags_.lease / std::chrono::milliseconds(1)));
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
  const std::uint64_t descriptor_limit = RaiseDescriptorLimit();
  ReserveDescriptorTable(descriptor_limit);
  const auto descriptors = DivideDescriptors(
      descriptor_limit, {.loops = static_cast<std::uint64_t>(flags_.io_threads),
                         .log_segments = flags_.log_bytes / flags_.log_segment_bytes,
                         .clients_max = net::Places::Limits().clients,
                         .http = http_listen_.empty() ? 0 : kHttpDescriptors});
  if (!descriptors.ok()) return descriptors.status();
  descriptors_ = *descriptors;
  const auto disk_threads = DiskThreads(flags_.disk_threads, flags_.memory, descriptors_);
  if (!disk_threads.ok()) return disk_threads.status();
  disk_threads_ = *disk_threads;
  // Before anything is written, so that a second start by mistake leaves no trace. The listener
  // takes the port for good, later.
  if (Status status = CheckPorts(listen_, http_listen_); !status.ok()) return status;
  auto dir = DataDir::Open(flags_.data_dir, flags_.node, cluster_name);
  if (!dir.ok()) return dir.status();
  dir_ = *std::move(dir);
  dir_locked_at_ = net::MonotonicNow();
  if (dir_->identity().has_record()) {
    const Status lease = meta::CheckLease(dir_->identity().record(), flags_.lease);
    if (!lease.ok()) return lease;
  }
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
  shard_options.page_cache_reads = flags_.page_cache_reads;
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
  if (const Status& reads = stores->shards->page_cache_reads(); !reads.ok()) {
    LOG(INFO) << "page cache reads are off, so misses of the block cache cost more: "
              << reads.message();
  }
  if (!stores->damage.empty()) LOG(ERROR) << stores->damage;
  log_ = std::move(stores->log);
  shards_ = std::move(stores->shards);
  newest_quarantined_ = dir_->newest_quarantined();
  return Status::Ok();
}

void Server::StopAtOnce(const Status& status) {
  LOG(ERROR) << "the node stops: " << status.ToString();
  LogLines::Flush();
  ::_exit(1);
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

}  // namespace ringfort::server
