// Puts a node together: disk, loops, sockets and the node between them; and takes it apart again.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/per_second.h"
#include "net/blocking_pool.h"
#include "net/clocks.h"
#include "net/event_loop.h"
#include "net/peer_links.h"
#include "net/server.h"
#include "net/trust.h"
#include "node/node.h"
#include "ring/cluster_config.h"
#include "ringfort/calls.h"
#include "ringfort/status.h"
#include "rocks/rocks_store.h"
#include "server/chore.h"
#include "server/data_dir.h"
#include "server/descriptors.h"
#include "server/disk_watch.h"
#include "server/http_access.h"
#include "server/http_pages.h"
#include "server/load_history.h"
#include "server/loop_delay.h"
#include "server/peer_finder.h"
#include "server/request_meter.h"
#include "server/request_steps.h"
#include "server/request_traces.h"
#include "server/server_flags.h"
#include "server/store_chores.h"
#include "server/trace_exporter.h"
#include "wal/wal.h"

namespace ringfort::server {

class Server final : private net::RequestHandler {
 public:
  struct Services {
    /// The cluster has removed the node, which is to stop. Any thread, more than once perhaps.
    std::function<void()> on_removed;
    /// Lines of the log that nobody read. Any thread.
    std::function<std::uint64_t()> dropped_log_lines;
    /// Makes the pages that show the cluster, for who asks this node over HTTP. `client` finds the
    /// cluster; `local`: only this machine can ask. Null: there are none.
    std::function<std::unique_ptr<MorePages>(ClientOptions client, bool local)> make_pages =
        nullptr;
  };
  /// Opens everything and begins to serve. Not ok: one line with cause and next step; nothing runs.
  static Result<std::unique_ptr<Server>> Start(const ServerFlags& flags, Services services);
  /// Stops politely: takes nothing new, answers what waits, closes the disk.
  ~Server() override;

  /// Of a node with TLS: takes over the files that have changed. Reads the disk. Thread-safe.
  void ReloadCredentials();

 private:
  Server(const ServerFlags& flags, Services services)
      : flags_(flags),
        services_(std::move(services)),
        http_listen_(flags.http_listen),
        steps_(flags.slow_request, [this](const std::string& line) { Say(line, &slow_lines_); }) {}
  // server_disk.cc
  Result<ring::ClusterConfig> OpenAsConfigured();
  Result<ring::ClusterConfig> OpenToJoin();
  /// Asks the cluster to take the node in, or to note where it is now.
  Status Enter(proto::JoinCluster self, Duration timeout);
  /// If the cluster has the node elsewhere.
  Status TellIfMoved(proto::JoinCluster self);
  Status OpenDir(const std::string& cluster_name);
  Status OpenDisk();
  /// The last line of a node that may not go on [log.failed-sync]. No cleaning up: a disk that
  /// failed is not to be written any more.
  [[noreturn]] static void StopAtOnce(const Status& status);
  /// The last step of a stop, on a thread of the store that finds no room.
  [[noreturn]] void EndOnFullDisk();
  // server_requests.cc
  void OnRequests(std::span<net::IncomingRequest> batch) override;
  void OnPoints(net::IncomingPointRequests batch) override;
  class Points;
  /// With an answer that is counted, and traced where that is wanted.
  [[nodiscard]] node::Incoming ForNode(net::IncomingRequest&& request, MonotonicTime begin,
                                       bool may_trace);
  // server.cc
  Status OpenNode(ring::ClusterConfig config);
  void FlushAndCutLog(const std::vector<node::LogCut>& cuts);
  [[nodiscard]] node::NodeOptions MakeNodeOptions(std::uint32_t shards) const;
  void OnEvent(const std::string& line) { Say(line, &event_lines_); }
  /// A warning, unless there were many of its kind in this second. Thread-safe.
  static void Say(const std::string& line, PerSecond* of_kind);
  Status OpenHttp();
  void OpenTraces();
  // server_trust.cc
  Status OpenTrust();
  /// A new cluster is not open to whoever reaches it, unless that is wanted.
  Status CheckProtection();
  /// A forgotten flag does not open a node of a protected cluster.
  [[nodiscard]] Status CheckNoDowngrade(auth::Protection of_cluster) const;
  void WatchCredentials();
  void AddTrustHooks(net::ListenerHooks* hooks);
  void AddTrustCounters(std::vector<std::pair<std::string, std::uint64_t>>* counters) const;
  /// What was asked since the last time; and how the store does.
  void AddLoadPoint();
  [[nodiscard]] monitor::Figures Figures() const;
  [[nodiscard]] net::LocalIdentity Identity() const;
  [[nodiscard]] std::vector<std::pair<std::string, std::uint64_t>> Counters() const;

  const ServerFlags flags_;
  const Services services_;
  /// Where others dial this node, and where it listens.
  std::string address_;
  std::string listen_;
  /// Where it shows pages for browsers. Empty: nowhere.
  std::string http_listen_;
  /// Where the config, or --join, has other nodes.
  std::vector<std::string> seeds_;
  /// Of a node that has moved: where others may be. They may have moved as well.
  PeerFinder::Places places_;
  net::SystemWallClock wall_;
  net::Trust trust_;
  /// Older files must not be taken over after newer ones.
  std::mutex reloading_;
  /// By which open connections were judged last. With reloading_.
  std::shared_ptr<const tls::Credentials> rechecked_;
  std::string said_trouble_;
  /// Nobody proves anything, and others than this machine reach it.
  bool is_open_ = false;
  /// So it is with its pages only.
  bool has_open_pages_ = false;
  /// Read on RocksDB's threads, too.
  std::atomic<bool> has_started_{false};
  DescriptorBudget descriptors_;
  std::size_t disk_threads_ = 0;
  // In the order in which they are built; taken apart by the destructor in its own.
  std::unique_ptr<DataDir> dir_;
  MonotonicTime dir_locked_at_ = kForever;
  /// As of the start.
  std::uint64_t newest_quarantined_ = 0;
  std::unique_ptr<wal::Wal> log_;
  std::unique_ptr<rocks::RocksStore> shards_;
  RequestMeter meter_;
  RequestSteps steps_;
  /// Null: there is no collector of traces.
  std::unique_ptr<TraceExporter> exporter_;
  std::unique_ptr<RequestTraces> traces_;
  std::unique_ptr<HttpAccess> access_;
  /// Answers may be on their way on a loop until that goes.
  std::unique_ptr<HttpPages> pages_;
  std::unique_ptr<MorePages> more_pages_;
  std::unique_ptr<net::HttpServer> http_;
  std::vector<std::unique_ptr<net::EventLoop>> loops_;
  std::unique_ptr<net::BlockingPool> pool_;
  std::unique_ptr<net::BlockingPool> apply_pool_;
  /// Also looks at the room on the disks: the log grows while the store stands still.
  std::unique_ptr<net::BlockingPool> log_pool_;
  std::unique_ptr<net::BlockingPool> chunk_pool_;
  std::unique_ptr<net::BlockingPool> shard_pool_;
  std::unique_ptr<net::BlockingPool> checksum_pool_;
  /// For HTTP pages and the load history: they are needed most when the other pools wait.
  std::unique_ptr<net::BlockingPool> monitor_pool_;
  std::unique_ptr<env::TransportEvents> late_events_;
  std::unique_ptr<net::PeerLinks> links_;
  std::unique_ptr<PeerFinder> peer_finder_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<DiskWatch> disk_watch_;
  std::unique_ptr<StoreChores> store_chores_;
  std::unique_ptr<Chore> credentials_;
  LoadHistory load_history_;
  /// As of the last load point.
  std::atomic<std::uint64_t> compaction_behind_bytes_{0};
  std::atomic<bool> writes_stopped_{false};
  std::unique_ptr<Chore> load_points_;
  std::unique_ptr<LoopDelay> loop_delay_;
  std::unique_ptr<net::Listener> listener_;
  PerSecond event_lines_;
  PerSecond slow_lines_;
};

}  // namespace ringfort::server
