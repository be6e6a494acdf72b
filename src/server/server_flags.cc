#include "server/server_flags.h"

#include <gflags/gflags.h>

#include <algorithm>
#include <charconv>
#include <sstream>
#include <system_error>
#include <vector>

#include "node/liveness.h"
#include "ring/cluster_config.h"
#include "ring/node_address.h"
#include "server/command_line.h"
#include "server/loop_plan.h"

DEFINE_string(config, "", "the cluster's config file (cluster-configs/*.textproto)");
DEFINE_uint32(node, 0, "this node's id in the config");
DEFINE_string(join, "",
              "instead of --config: HOST:PORT,... of nodes of a cluster that runs; this node "
              "joins it. Once it has joined, the same words start it again");
DEFINE_string(
    listen, "",
    "with --join: the HOST:PORT of this machine on which the node listens, for clients and "
    "the other nodes");
DEFINE_string(address, "",
              "with --join: the HOST:PORT at which others dial this node; none: that of --listen, "
              "which may then not stand for all addresses, as 0.0.0.0 does");
DEFINE_string(
    http_listen, "",
    "HOST:PORT where the node shows the cluster in a browser, and /metrics for Prometheus; "
    "none: what the config says as http_listen, or nowhere");
DEFINE_string(tls, "",
              "directory with ca.crt, tls.crt and tls.key (ringfortctl certs node makes it): nodes "
              "and clients come with TLS, and prove who they are. New files there count at once");
DEFINE_string(cluster_secret, "",
              "without TLS: a file with a secret of 32 bytes or more, the same on all nodes, by "
              "which they know each other. Keeps out who can connect; not who can read or change "
              "packets, nor clients");
DEFINE_bool(plain_clients, false,
            "with --tls: clients may also come without TLS, and may do everything. While a cluster "
            "that runs is switched over");
DEFINE_bool(unproved_peers, false,
            "with --tls or --cluster_secret: other nodes may also prove nothing. While a cluster "
            "that runs is switched over");
DEFINE_bool(insecure, false,
            "without --tls and --cluster_secret: a new cluster serves also others than this "
            "machine. Whoever reaches it can read and change everything. Also lets a node ask less "
            "of its peers than the cluster has so far");
DEFINE_string(log_format, "text",
              "of the lines on standard error: text, or json, an object a line");
DEFINE_string(log_file, "",
              "where the log goes instead of standard error; SIGHUP has the node open it anew, as "
              "logrotate wants");
DEFINE_string(log_level, "info", "the least that a line must be: info, warning or error");
DEFINE_uint32(
    slow_request_ms, 1000,
    "a request that takes so long, in milliseconds, leaves a line that says where its time "
    "went; 0: none does");
DEFINE_string(otlp, "",
              "http://HOST:PORT of a collector that takes traces by OTLP (HTTP, JSON): those that "
              "clients ask for, and --trace_share of the others");
DEFINE_double(trace_share, 0,
              "with --otlp: 0.01 is one request in a hundred, but at most 100 in a second");
DEFINE_string(peer_via, "",
              "ID=HOST:PORT,...: where this node dials these other nodes, instead of where the "
              "cluster has them: the near end of a tunnel, or of a translated address");
DEFINE_string(zone, "", "with --join: what fails together with this node; none: a zone of its own");
DEFINE_uint32(weight, 1, "with --join: how much this node holds, 1 to 1000, as in a config");
DEFINE_uint32(join_timeout_s, 60, "with --join: how long to ask, in seconds");
DEFINE_string(data_dir, "", "this node's data directory; made when it is not there");
DEFINE_bool(
    start_empty, false,
    "this once: gives this node's copies up, where its log or data are lost for good or are "
    "an old copy. What is left is kept beside, and the other nodes fill the node again. "
    "Refused where all is whole");
DEFINE_uint64(bring_back, 0,
              "instead of a start: puts the quarantined log.damaged-N and data.damaged-N back, "
              "where that helps. Needs --data_dir alone");
DEFINE_bool(
    accept_old_copies, false,
    "instead of a start: forgets which starts of others this node has seen, and who refused it, "
    "so that directories are taken that were put back from copies. Only where all were: "
    "what was acknowledged since may be lost. Needs --data_dir alone");
DEFINE_bool(
    recover_cluster_from_this_copy, false,
    "instead of a start: begins the meta group anew from this directory's copy, when a majority "
    "of its nodes is gone for good; all other copies of it are void then. Needs --data_dir alone");
DEFINE_bool(dry_run, false,
            "with --bring_back, --accept_old_copies or --recover_cluster_from_this_copy: says what "
            "would be done, and does not do it");
DEFINE_string(
    durability, "synced",
    "synced: acknowledged writes are synced on a majority; relaxed: written on a majority, "
    "and lost if a majority loses power");
DEFINE_string(
    reads, "lease",
    "lease: linearizable reads by lease; readindex: each asks a majority (for machines whose "
    "clocks a hypervisor may stop)");
DEFINE_uint32(io_threads, 0,
              "event loops, 1 to 64; 0: as many as --loop_cpus names, else half of the processors "
              "that it may use, or of its control group's quota, shared among --nodes_on_machine");
DEFINE_string(loop_cpus, "",
              "N,...: pins each event loop to a processor, by its number from 0 on; none: the "
              "kernel chooses. For processors that no other program keeps busy");
DEFINE_uint32(lease_ms, 200,
              "how long a node promises not to elect another, in milliseconds, 20 to 10000. What a "
              "cluster was created with is the longest allowed");
DEFINE_uint32(heartbeat_ms, 50,
              "pause between heartbeats, in milliseconds; at most a third of the lease");
DEFINE_uint32(election_timeout_ms, 600,
              "a primary that is not heard of for so long, in milliseconds, is replaced; at least "
              "three times the lease. Give all nodes the same");
DEFINE_uint32(repair_after_s, 300,
              "a node that is dead for so long, in seconds, or whose log hangs as long, is "
              "replaced: others take its copies "
              "over. At least 5");
DEFINE_uint32(slow_sync_ms, 20,
              "others lead the shards of a node whose log takes so many milliseconds for a sync, "
              "and four times as long as most nodes'. 0: never. Give all nodes the same");
DEFINE_uint32(stop_timeout_s, 30,
              "how long a polite stop waits for other nodes to take over, in seconds");
DEFINE_uint32(
    memory_mb, 0,
    "what the node may use, in MiB, at least 128: for the cache, memtables, clients' requests and "
    "answers, the log's newest entries and what waits for peers; 0: 60 % of the machine's "
    "or of its control group's memory");
DEFINE_uint64(
    client_requests_per_s, 0,
    "what each client may ask of this node in a second, over all its connections; more waits "
    "a quarter of a second, and is then told Overloaded. A client is who it has proved to be, else "
    "where it is. Operators have no limit; 0: nobody has");
DEFINE_uint64(client_mb_per_s, 0,
              "as --client_requests_per_s, for the bytes of its requests and answers, in MiB");
DEFINE_uint32(client_scans, 0, "so many scans each client may have under way here; 0: no limit");
DEFINE_uint32(client_connections, 0, "so many connections each client may have here; 0: no limit");
DEFINE_uint32(nodes_on_machine, 1,
              "how many nodes share the memory and the processors that --memory_mb=0 and "
              "--io_threads=0 stand for");
DEFINE_uint32(cache_mb, 0, "block cache for all shards, in MiB; 0: two fifths of --memory_mb");
DEFINE_bool(
    page_cache_reads, true,
    "a read that misses the block cache tries the kernel's page cache before it goes to another "
    "thread. Give false where a filter of system calls kills for cachestat(2)");
DEFINE_uint32(
    disk_threads, 0,
    "so many reads (at least 4) may wait for a slow disk at once, and as many shards with "
    "writes that read; 2 to 256. Each read holds its answer, beside --memory_mb. 0: 32, or fewer "
    "with little memory or few descriptors");
DEFINE_uint32(
    write_buffer_mb, 0,
    "memtables of all shards, in MiB; 0: a seventh of --memory_mb, at most 256. Much less "
    "makes the start after a crash faster, and writes slower. Thousands of busy replicas "
    "want 1 MiB for every four, and twice that as --log_mb");
DEFINE_uint32(background_mb_per_s, 256,
              "flushes, compactions, and the reading and writing of snapshots' files, all shards "
              "together, in MiB a second, 8 to 1048576. Flushes come first; too little for what is "
              "written, and writes wait");
DEFINE_uint32(
    disk_reserve_mb, 1024,
    "free space, in MiB, that the node keeps for itself: with less on its disk it refuses "
    "puts, with less than half of it all writes, until there is room again; the rest is "
    "for flushes, compactions and the log. At most a tenth of the disk is kept. At least "
    "three times --write_buffer_mb is good");
DEFINE_uint32(log_mb, 512,
              "the replicated log is cut so that it stays below this, in MiB; at least 8, and four "
              "times --log_segment_mb. Up to four segments more are kept to be used again");
DEFINE_uint64(snapshot_bytes_per_second, 32ULL << 20,
              "all snapshots that this node sends together, in bytes a second, at least 65536; 0: "
              "no limit");
DEFINE_uint32(
    log_segment_mb, 64,
    "one file of the log, in MiB, 1 to 4096. Above 64: at most half of the node's memory, "
    "and a quarter of --disk_reserve_mb");

namespace ringfort::server {
namespace {

std::vector<std::string> SplitList(const std::string& list) {
  std::vector<std::string> items;
  std::istringstream in(list);
  for (std::string item; std::getline(in, item, ',');) {
    const std::size_t begin = item.find_first_not_of(' ');
    const std::size_t end = item.find_last_not_of(' ');
    items.push_back(begin == std::string::npos ? "" : item.substr(begin, end - begin + 1));
  }
  return items;
}

// What is done to a stopped node's directory.
Result<ServerFlags> OfflineFlags() {
  const int kinds = (FLAGS_bring_back != 0 ? 1 : 0) + (FLAGS_accept_old_copies ? 1 : 0) +
                    (FLAGS_recover_cluster_from_this_copy ? 1 : 0);
  if (kinds > 1) {
    return WrongFlag(
        "more than one of --bring_back, --accept_old_copies and --recover_cluster_from_this_copy "
        "is given",
        "do one after the other");
  }
  if (!FLAGS_config.empty() || !FLAGS_join.empty() || FLAGS_node != 0 || FLAGS_start_empty) {
    return WrongFlag(
        "--bring_back, --accept_old_copies and --recover_cluster_from_this_copy start no node",
        "give only --data_dir and --dry_run with them");
  }
  if (FLAGS_data_dir.empty()) {
    return WrongFlag("--data_dir is missing", "give the directory of the stopped node");
  }
  ServerFlags flags;
  flags.data_dir = FLAGS_data_dir;
  flags.bring_back = FLAGS_bring_back;
  flags.accept_old_copies = FLAGS_accept_old_copies;
  flags.recover_cluster = FLAGS_recover_cluster_from_this_copy;
  flags.dry_run = FLAGS_dry_run;
  return flags;
}

Status CheckOwnAddress() {
  if (FLAGS_listen.empty()) {
    return WrongFlag("--listen is missing", "give this node's own HOST:PORT with --join");
  }
  if (const auto wrong = ring::WhyNoAddress(FLAGS_listen)) {
    return WrongFlag("--listen=" + FLAGS_listen + ": it " + *wrong,
                     "give the HOST:PORT of this machine on which the node is to listen");
  }
  const std::string dialed = FLAGS_address.empty() ? FLAGS_listen : FLAGS_address;
  if (const auto wrong = ring::WhyNotDialed(dialed)) {
    return WrongFlag(
        (FLAGS_address.empty() ? "--listen=" : "--address=") + dialed + ": it " + *wrong,
        "give --address=HOST:PORT, at which clients and the other nodes reach this one");
  }
  return Status::Ok();
}

// A node is one of the config's, or joins.
Status CheckWay() {
  if (const auto wrong =
          FLAGS_http_listen.empty() ? std::nullopt : ring::WhyNoAddress(FLAGS_http_listen)) {
    return WrongFlag("--http_listen=" + FLAGS_http_listen + ": it " + *wrong,
                     "give a HOST:PORT of this machine, such as 127.0.0.1:7111");
  }
  if (FLAGS_join.empty()) {
    if (!FLAGS_listen.empty() || !FLAGS_address.empty() || !FLAGS_zone.empty() ||
        FLAGS_weight != 1) {
      return WrongFlag("--listen, --address, --zone and --weight go with --join",
                       "a config says them for its nodes");
    }
    if (!FLAGS_config.empty()) return Status::Ok();
    return WrongFlag("--config is missing",
                     "give the cluster's config file, or --join=HOST:PORT,... for one that runs");
  }
  if (!FLAGS_config.empty()) {
    return WrongFlag("--config and --join are both given", "a node that joins needs no config");
  }
  for (const std::string& seed : SplitList(FLAGS_join)) {
    if (const auto wrong = ring::WhyNotDialed(seed)) {
      return WrongFlag("--join=" + FLAGS_join + ": '" + seed + "' " + *wrong,
                       "give HOST:PORT,... of the cluster's nodes");
    }
  }
  return CheckOwnAddress();
}

Result<std::map<NodeId, net::Address>> PeersVia() {
  std::map<NodeId, net::Address> via;
  if (FLAGS_peer_via.empty()) return via;
  for (const std::string& item : SplitList(FLAGS_peer_via)) {
    const std::size_t equals = std::min(item.find('='), item.size());
    const std::string id = item.substr(0, equals);
    const std::string address = equals == item.size() ? "" : item.substr(equals + 1);
    std::uint32_t node = 0;
    const auto [end, error] = std::from_chars(id.data(), id.data() + id.size(), node);
    const std::string todo = "give ID=HOST:PORT,... with the ids of other nodes";
    if (equals == item.size() || error != std::errc() || end != id.data() + id.size() ||
        node == 0) {
      return WrongFlag(
          "--peer_via=" + FLAGS_peer_via + ": '" + item + "' does not begin with a node's id and =",
          todo);
    }
    if (const auto wrong = ring::WhyNotDialed(address)) {
      return WrongFlag("--peer_via=" + FLAGS_peer_via + ": '" + address + "' " + *wrong, todo);
    }
    if (!via.emplace(NodeId(node), *net::ParseAddress(address)).second) {
      return WrongFlag("--peer_via=" + FLAGS_peer_via + ": node " + id + " stands there twice",
                       todo);
    }
  }
  return via;
}

/// The largest write.
constexpr unsigned long long kLogLeastMb = 8;
/// Slower, a snapshot of a few MiB would take longer than the log is kept for it.
constexpr unsigned long long kSnapshotRateLeast = 64ULL << 10;
constexpr std::uint64_t kMemoryLeast = std::uint64_t{128} << 20;

Status CheckRanges() {
  auto outside = [](const std::string& name, std::uint64_t value, std::uint64_t low,
                    std::uint64_t high) {
    return WrongFlag("--" + name + "=" + std::to_string(value) + ": out of range",
                     "give " + std::to_string(low) + " to " + std::to_string(high));
  };
  struct Range {
    const char* name;
    std::uint64_t value, low, high;
  };
  for (const Range& range : {
           Range{"io_threads", FLAGS_io_threads, 0, kLoopsMax},
           Range{"disk_threads", FLAGS_disk_threads == 0 ? 2 : FLAGS_disk_threads, 2, 256},
           Range{"lease_ms", FLAGS_lease_ms, node::kLeaseMin.count(), 10'000},
           Range{"heartbeat_ms", FLAGS_heartbeat_ms, 1, FLAGS_lease_ms / node::kBeatsOfALease},
           Range{"election_timeout_ms", FLAGS_election_timeout_ms,
                 std::uint64_t{FLAGS_lease_ms} * node::kLeasesOfATimeout, 60'000},
           Range{"weight", FLAGS_weight, 1, ring::kWeightMax},
           Range{"join_timeout_s", FLAGS_join_timeout_s, 1, 3600},
           Range{"repair_after_s", FLAGS_repair_after_s, 5, 1U << 30},
           Range{"slow_sync_ms", FLAGS_slow_sync_ms, 0, 1000},
           Range{"stop_timeout_s", FLAGS_stop_timeout_s, 0, 3600},
           Range{"memory_mb", FLAGS_memory_mb == 0 ? 128 : FLAGS_memory_mb, 128, 1U << 24},
           Range{"nodes_on_machine", FLAGS_nodes_on_machine, 1, 1000},
           Range{"cache_mb", FLAGS_cache_mb, 0, 1U << 20},
           Range{"write_buffer_mb", FLAGS_write_buffer_mb == 0 ? 8 : FLAGS_write_buffer_mb, 8,
                 1U << 20},
           Range{"background_mb_per_s", FLAGS_background_mb_per_s, 8, 1U << 20},
           Range{"log_segment_mb", FLAGS_log_segment_mb, 1, 4096},
           Range{"disk_reserve_mb", FLAGS_disk_reserve_mb, 1, 1U << 20},
           Range{"log_mb", FLAGS_log_mb, std::max(4ULL * FLAGS_log_segment_mb, kLogLeastMb),
                 1U << 20},
           Range{"client_requests_per_s", FLAGS_client_requests_per_s, 0, 1ULL << 32},
           Range{"client_mb_per_s", FLAGS_client_mb_per_s, 0, 1ULL << 20},
           Range{"snapshot_bytes_per_second",
                 FLAGS_snapshot_bytes_per_second == 0 ? kSnapshotRateLeast
                                                      : FLAGS_snapshot_bytes_per_second,
                 kSnapshotRateLeast, 1ULL << 40},
       }) {
    if (range.value < range.low || range.value > range.high) {
      return outside(range.name, range.value, range.low, range.high);
    }
  }
  return Status::Ok();
}

// Earlier releases read a whole segment into memory at a start. And one that finds no room on the
// disk ends the node.
Status CheckSegment(std::uint64_t memory_mb) {
  constexpr std::uint64_t kAlwaysMb = 64;
  const std::uint64_t most =
      std::max(kAlwaysMb, std::min<std::uint64_t>(memory_mb / 2, FLAGS_disk_reserve_mb / 4));
  if (FLAGS_log_segment_mb <= most) return Status::Ok();
  return WrongFlag("--log_segment_mb=" + std::to_string(FLAGS_log_segment_mb) +
                       " is more than half of the node's memory, or a quarter of --disk_reserve_mb",
                   "give at most " + std::to_string(most) + ", or raise those");
}

Result<MemoryShares> ShareMemory() {
  const std::uint64_t usable = UsableMemory();
  const std::uint64_t own = usable / FLAGS_nodes_on_machine;
  const std::uint64_t given = std::uint64_t{FLAGS_memory_mb} << 20;
  if (given > usable || (given == 0 && own < kMemoryLeast)) {
    return WrongFlag(
        "the machine, or this process's control group, has " + std::to_string(usable >> 20) +
            " MiB, and " +
            (given == 0 ? std::to_string(FLAGS_nodes_on_machine) + " node(s) need 128 MiB each"
                        : "--memory_mb=" + std::to_string(FLAGS_memory_mb) + " is more"),
        "give the node less, or more memory");
  }
  const std::uint64_t total = given != 0 ? given : std::max(own / 5 * 3, kMemoryLeast);
  if (Status status = CheckSegment(total >> 20); !status.ok()) return status;
  return DivideMemory(total, std::uint64_t{FLAGS_cache_mb} << 20,
                      std::uint64_t{FLAGS_write_buffer_mb} << 20);
}

}  // namespace

Result<ServerFlags> ParseServerFlags(int argc, char** argv) {
  if (Status status = SetFlags(argc, argv, __FILE__); !status.ok()) return status;
  if (FLAGS_bring_back != 0 || FLAGS_accept_old_copies || FLAGS_recover_cluster_from_this_copy) {
    return OfflineFlags();
  }
  if (FLAGS_dry_run) {
    return WrongFlag(
        "--dry_run goes with --bring_back, --accept_old_copies or "
        "--recover_cluster_from_this_copy",
        "leave it out");
  }
  if (Status status = CheckWay(); !status.ok()) return status;
  if (FLAGS_node == 0) {
    return WrongFlag("--node is missing", FLAGS_join.empty() ? "give this node's id in the config"
                                                             : "give an id that no node has yet");
  }
  if (FLAGS_data_dir.empty()) {
    return WrongFlag("--data_dir is missing", "give a directory for this node's data");
  }
  if (Status status = CheckRanges(); !status.ok()) return status;
  const auto via = PeersVia();
  if (!via.ok()) return via.status();
  const auto memory = ShareMemory();
  if (!memory.ok()) return memory.status();
  const auto loops = PlanLoops(FLAGS_io_threads, SplitList(FLAGS_loop_cpus), AllowedCpus(),
                               GroupProcessors(), FLAGS_nodes_on_machine);
  if (!loops.ok()) return loops.status();
  ServerFlags flags;
  flags.page_cache_reads = FLAGS_page_cache_reads;
  flags.disk_threads = FLAGS_disk_threads;
  if (FLAGS_durability == "relaxed") {
    flags.durability = wal::Durability::kRelaxed;
  } else if (FLAGS_durability != "synced") {
    return WrongFlag("--durability=" + FLAGS_durability + ": unknown", "give synced or relaxed");
  }
  if (FLAGS_reads != "lease" && FLAGS_reads != "readindex") {
    return WrongFlag("--reads=" + FLAGS_reads + ": unknown", "give lease or readindex");
  }
  if (FLAGS_log_format != "text" && FLAGS_log_format != "json") {
    return WrongFlag("--log_format=" + FLAGS_log_format + ": unknown", "give text or json");
  }
  const std::vector<std::string> levels{"info", "warning", "error"};
  const auto level = std::ranges::find(levels, FLAGS_log_level);
  if (level == levels.end()) {
    return WrongFlag("--log_level=" + FLAGS_log_level + ": unknown", "give info, warning or error");
  }
  if (!FLAGS_otlp.empty()) {
    const auto collector = net::ParseHttpUrl(FLAGS_otlp, "/v1/traces");
    if (!collector.ok())
      return Status(collector.status().code(), "--otlp: " + collector.status().message());
    flags.otlp = *collector;
  }
  if (!(FLAGS_trace_share >= 0 && FLAGS_trace_share <= 1)) {  // Nor what is no number.
    return WrongFlag("--trace_share: out of range", "give 0 to 1");
  }
  if (FLAGS_trace_share > 0 && FLAGS_otlp.empty()) {
    return WrongFlag("--trace_share goes with --otlp", "say where the traces are to go");
  }
  flags.log_level = static_cast<int>(level - levels.begin());
  flags.log_file = FLAGS_log_file;
  flags.slow_request = std::chrono::milliseconds(FLAGS_slow_request_ms);
  flags.trace_share = FLAGS_trace_share;
  flags.log_json = FLAGS_log_format == "json";
  flags.config = FLAGS_config;
  if (!FLAGS_join.empty()) flags.join = SplitList(FLAGS_join);
  flags.listen = FLAGS_listen;
  flags.http_listen = FLAGS_http_listen;
  flags.tls = FLAGS_tls;
  flags.cluster_secret = FLAGS_cluster_secret;
  flags.plain_clients = FLAGS_plain_clients;
  flags.unproved_peers = FLAGS_unproved_peers;
  flags.insecure = FLAGS_insecure;
  flags.address = FLAGS_address.empty() ? FLAGS_listen : FLAGS_address;
  flags.peer_via = *via;
  flags.zone = FLAGS_zone;
  flags.weight = FLAGS_weight;
  flags.join_timeout = std::chrono::seconds(FLAGS_join_timeout_s);
  flags.repair_after = std::chrono::seconds(FLAGS_repair_after_s);
  flags.slow_sync = std::chrono::milliseconds(FLAGS_slow_sync_ms);
  flags.node = NodeId(FLAGS_node);
  flags.data_dir = FLAGS_data_dir;
  flags.start_empty = FLAGS_start_empty;
  while (flags.data_dir.size() > 1 && flags.data_dir.back() == '/') flags.data_dir.pop_back();
  flags.lease_reads = FLAGS_reads == "lease";
  flags.io_threads = static_cast<int>(loops->count);
  flags.loop_cpus = loops->cpus;
  flags.lease = std::chrono::milliseconds(FLAGS_lease_ms);
  flags.heartbeat_interval = std::chrono::milliseconds(FLAGS_heartbeat_ms);
  flags.election_timeout = std::chrono::milliseconds(FLAGS_election_timeout_ms);
  flags.stop_timeout = std::chrono::seconds(FLAGS_stop_timeout_s);
  flags.client_limits = {FLAGS_client_requests_per_s, FLAGS_client_mb_per_s << 20,
                         FLAGS_client_scans, FLAGS_client_connections};
  flags.memory = *memory;
  flags.background_bytes_per_second = std::uint64_t{FLAGS_background_mb_per_s} << 20;
  flags.disk_reserve_bytes = std::uint64_t{FLAGS_disk_reserve_mb} << 20;
  flags.log_bytes = std::uint64_t{FLAGS_log_mb} << 20;
  flags.log_segment_bytes = std::uint64_t{FLAGS_log_segment_mb} << 20;
  flags.snapshot_bytes_per_second = FLAGS_snapshot_bytes_per_second;
  return flags;
}

}  // namespace ringfort::server
