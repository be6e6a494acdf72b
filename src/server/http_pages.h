// What a node shows over HTTP: /metrics, /livez and /readyz, and what is of use to who looks for a
// fault.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <variant>

#include "auth/rights.h"
#include "env/loop.h"
#include "monitor/metrics.h"
#include "net/http_server.h"
#include "ringfort/client.pb.h"
#include "server/shared_look.h"

namespace ringfort::server {

/// Whether who asks may do that: his name, which may be empty, or why not.
using Access = std::function<Result<std::string>(auth::Right)>;

/// Pages of somebody else.
class MorePages {
 public:
  /// Drops the replies that it still holds, or gives them.
  virtual ~MorePages() = default;
  /// False: it has no such page. On the server's thread, which it must not block. `access` is good
  /// until the call returns.
  virtual bool Answer(const net::HttpRequest& request, const Access& access,
                      const net::HttpServer::Reply& reply) = 0;
};

/// Thread-safe.
class HttpPages {
 public:
  /// All may be called on any thread.
  struct Sources {
    /// Calls back once, on any thread; never where a loop of the node hangs.
    std::function<void(std::function<void(proto::NodeStatus)>)> status;
    /// The same, at a cost that does not grow with the shards.
    std::function<void(env::Task)> after_all_loops;
    std::function<monitor::Figures()> figures;
    /// For how long the log has waited for its disk.
    std::function<Duration()> log_stalled_for;
    /// What the store says of itself; and of one shard's data.
    std::function<std::string(std::optional<ShardId>)> store_text;
    /// Where pages are made: they may be long.
    env::Executor* pool = nullptr;
  };
  explicit HttpPages(Sources sources);

  void Answer(const net::HttpRequest& request, const Access& access, net::HttpServer::Reply reply);
  /// Answers 503 to those who wait for a loop that hangs. To be called about once a second, and not
  /// by a loop of the node.
  void EndOverdue();

 private:
  /// Below /debug/. False: there is none.
  bool AnswerDebug(const net::HttpRequest& request, const net::HttpServer::Reply& reply) const;

  const Sources sources_;
  // Anybody may ask for these.
  SharedLook<proto::NodeStatus> status_;
  SharedLook<std::monostate> all_loops_;
};

/// Whether the node can serve: 200, or 503 with the checks that failed. `verbose`: all checks, a
/// line each. `log_stalled_for`: as in HttpPages::Sources.
net::HttpAnswer Readiness(const proto::NodeStatus& status, Duration log_stalled_for, bool verbose);

}  // namespace ringfort::server
