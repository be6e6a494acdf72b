// The page that shows the cluster, what it is told, and what operators change there. A node looks
// at the cluster as any client does, so it shows also what does not work; and only while somebody
// looks at the page.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "ringfort/client.h"
#include "server/http_pages.h"
#include "tools/survey/survey.h"

namespace ringfort::dashboard {

/// Answers /, /status.json and /action. Thread-safe.
///
/// Most looks are glances: each node says how it is, with its busiest shards alone. All of the
/// cluster is looked at when a glance shows a change, while something is wrong or moves, and now
/// and then.
class Dashboard final : public server::MorePages {
 public:
  /// `with_keys`: shows also the names of hot shard keys.
  Dashboard(ClientOptions options, bool with_keys);
  ~Dashboard() override;
  bool Answer(const net::HttpRequest& request, const server::Access& access,
              const net::HttpServer::Reply& reply) override;

 private:
  using Clock = std::chrono::steady_clock;

  /// Somebody who waits for an answer.
  struct Asked {
    net::HttpServer::Reply reply;
    /// Of a look: what the page has already, 0 nothing.
    std::uint64_t revision = 0;
    /// Also events and hot keys, which are for operators.
    bool sees_all = false;
    /// Of an action: what is to be done; and by whom.
    std::string order = {};
    std::string who = {};
    Clock::time_point at = Clock::now();
  };

  void Work();
  /// The cluster as it is now: JSON. One look serves all who ask within a second.
  std::string Look(const Asked& asked);
  /// Not ok: the cluster cannot be asked.
  Status Connect();
  Status TakeWhole();
  /// Whether the whole is worth another look.
  bool Glance();
  net::HttpAnswer Act(const Asked& asked);

  const ClientOptions options_;
  const bool with_keys_;

  // Of the worker.
  std::optional<Client> client_;
  std::uint64_t known_map_version_ = 0;
  /// All of it, with its number, as of whole_at_.
  std::string whole_;
  /// The same without what is for operators.
  std::string whole_for_status_;
  std::uint64_t revision_;
  Clock::time_point whole_at_;
  /// Something was wrong then, or moved.
  bool is_restless_ = false;
  std::vector<NodeView> nodes_;
  /// By which a glance finds a change.
  std::string signature_;
  std::string glance_;
  Clock::time_point glance_at_;

  std::mutex mutex_;
  std::condition_variable asked_;
  // With mutex_.
  std::deque<Asked> waiting_;
  bool stops_ = false;
  std::thread worker_;
};

}  // namespace ringfort::dashboard
