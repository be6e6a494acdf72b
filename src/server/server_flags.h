// The words that ringfortd is started with.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "net/address.h"
#include "net/allowance.h"
#include "net/http_post.h"
#include "ringfort/status.h"
#include "server/memory.h"
#include "wal/wal.h"

namespace ringfort::server {

struct ServerFlags {
  /// Either this or `join` and `listen`.
  std::string config;
  std::vector<std::string> join;
  std::string listen;
  /// Empty: nothing is shown over HTTP.
  std::string http_listen;
  bool log_json = false;
  /// Empty: standard error.
  std::string log_file;
  /// Lines of less weight are left out: 0 info, 1 warning, 2 error.
  int log_level = 0;
  /// A request that takes so long leaves a line; 0: none does.
  std::chrono::milliseconds slow_request{1000};
  /// Where traces are sent; an empty path: nowhere.
  net::HttpUrl otlp = {};
  /// Of the requests, so many are traced though nobody asked for it: 0 to 1.
  double trace_share = 0;
  /// The directory of certificates; empty: no TLS.
  std::string tls;
  /// The file of the secret by which nodes without TLS know each other; empty: none.
  std::string cluster_secret;
  bool plain_clients = false;
  bool unproved_peers = false;
  bool insecure = false;
  /// Where others dial the node; with `join`.
  std::string address;
  /// Nodes that are dialed elsewhere than the cluster has them.
  std::map<NodeId, net::Address> peer_via;
  std::string zone;
  std::uint32_t weight = 1;
  std::chrono::milliseconds join_timeout{60'000};
  std::chrono::milliseconds repair_after{300'000};
  std::chrono::milliseconds slow_sync{20};
  NodeId node;
  std::string data_dir;
  /// The node gives up what it holds, where that is absent, damaged or an old copy.
  bool start_empty = false;
  /// Instead of a start: the quarantined stores of that number are brought back; 0: none.
  std::uint64_t bring_back = 0;
  /// Instead of a start: it is forgotten which starts of its peers this node has seen.
  bool accept_old_copies = false;
  /// Instead of a start: the meta group is begun anew from this directory's copy.
  bool recover_cluster = false;
  /// Of these: looked at, and not done.
  bool dry_run = false;
  wal::Durability durability = wal::Durability::kSynced;
  bool lease_reads = true;
  bool page_cache_reads = true;
  /// 0: as DiskThreads finds room.
  std::size_t disk_threads = 0;
  int io_threads = 1;
  /// The processor of each event loop; empty: the kernel chooses.
  std::vector<std::size_t> loop_cpus;
  std::chrono::milliseconds lease{200};
  std::chrono::milliseconds heartbeat_interval{50};
  std::chrono::milliseconds election_timeout{600};
  std::chrono::milliseconds stop_timeout{30'000};
  /// Of each client.
  net::RateLimits client_limits;
  MemoryShares memory;
  std::uint64_t background_bytes_per_second = 0;
  std::uint64_t disk_reserve_bytes = 0;
  std::uint64_t log_bytes = 0;
  std::uint64_t log_segment_bytes = 0;
  std::uint64_t snapshot_bytes_per_second = 0;
};

/// kInvalidArgument, in one line, for words that are wrong. Prints and exits with 0 on --help and
/// --version.
Result<ServerFlags> ParseServerFlags(int argc, char** argv);

}  // namespace ringfort::server
