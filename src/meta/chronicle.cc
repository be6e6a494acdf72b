#include "meta/chronicle.h"

#include <algorithm>

#include "meta/names.h"

namespace ringfort::meta {
namespace {

constexpr std::size_t kLinesMax = 20;
/// A log write that takes longer is worth a line.
constexpr Duration kStallMin = std::chrono::seconds(1);
/// Whoever tries again and again is told of less and less often, up to the second: else his lines
/// would push all others out of the list.
constexpr Duration kAuditPause = std::chrono::minutes(1);
constexpr Duration kAuditPauseMost = std::chrono::hours(1);

}  // namespace

std::vector<std::string> Chronicle::Look(const ring::ClusterMap& map, const Reports& reports,
                                         const SlowDisks& slow_disks, MonotonicTime since,
                                         MonotonicTime now) {
  for (const ring::NodeInfo& node : map.nodes) LookAtNode(node, reports, since, now);
  LookAtSlowDisks(slow_disks);
  LookAtLinks(map, reports, now);
  const std::pair heard(since, reports.shard_reports());
  if (std::exchange(heard_of_shards_, heard) != heard) LookAtPrimaries(map, reports);
  if (lines_.size() > kLinesMax) {
    const std::size_t left_out = lines_.size() - kLinesMax;
    lines_.resize(kLinesMax);
    lines_.push_back("and " + std::to_string(left_out) + " more");
  }
  return std::exchange(lines_, {});
}

void Chronicle::LookAtNode(const ring::NodeInfo& node, const Reports& reports, MonotonicTime since,
                           MonotonicTime now) {
  if (node.state == ring::NodeState::kRemoved || node.state == ring::NodeState::kJoining) {
    nodes_.erase(node.id);
    return;
  }
  const LastNodeReport* news = reports.Of(node.id);
  const bool alive = reports.IsAlive(node.id, now);
  const auto known = nodes_.find(node.id);
  if (known == nodes_.end()) {
    if (alive) {
      // What clients did before, another primary has told.
      nodes_[node.id] = {.alive = true,
                         .life = news->identity.life(),
                         .heard_at = news->heard_at,
                         .denied = {news->denied},
                         .tokens = {news->tokens}};
    } else if (now - since > kDeadAfter) {
      nodes_[node.id] = {.alive = false, .heard_at = since};
      if (!node.lost) lines_.push_back(Name(node.id) + " does not answer");
    }
    return;
  }
  Node& before = known->second;
  if (!alive) {
    if (std::exchange(before.alive, false)) lines_.push_back(Name(node.id) + " does not answer");
    before.stalled = Duration(0);
    return;
  }
  const bool restarted = before.life != news->identity.life();
  if (!before.alive) {
    lines_.push_back(Name(node.id) +
                     (restarted ? " was started again, after " : " answers again, after ") +
                     Seconds(now - before.heard_at));
  } else if (restarted) {
    lines_.push_back(Name(node.id) + " was started again");
  }
  before.alive = true;
  before.life = news->identity.life();
  before.heard_at = news->heard_at;
  LookAtDisk(node.id, news->log_stalled, &before);
  if (restarted) before.denied.total = before.tokens.total = 0;
  LookAtClients(*news, now, &before);
}

std::uint64_t Chronicle::Told::TakeNews(std::uint64_t counted, MonotonicTime now) {
  const Duration since = at == kNever ? Duration::max() : now - at;
  if (counted <= total || since < pause) return 0;
  at = now;
  const bool goes_on = since < 2 * kAuditPauseMost;
  pause = goes_on ? std::min(2 * pause, kAuditPauseMost) : kAuditPause;
  return counted - std::exchange(total, counted);
}

void Chronicle::LookAtClients(const LastNodeReport& news, MonotonicTime now, Node* node) {
  if (const std::uint64_t count = node->denied.TakeNews(news.denied, now); count > 0) {
    lines_.push_back(Name(news.identity.node) + " refused " + std::to_string(count) +
                     (count == 1 ? " request" : " requests") +
                     " for want of a proof or a right: " + news.denied_last);
  }
  if (const std::uint64_t count = node->tokens.TakeNews(news.tokens, now); count > 0) {
    lines_.push_back(Name(news.identity.node) + " took " + std::to_string(count) +
                     (count == 1 ? " token: " : " tokens, among them: ") + news.tokens_last);
  }
}

void Chronicle::LookAtDisk(NodeId id, Duration stalled, Node* node) {
  if (stalled >= kStallMin) {
    if (node->stalled == Duration(0)) {
      lines_.push_back("the log of " + Name(id) + " waits for its disk, for " + Seconds(stalled) +
                       " by now");
    }
    node->stalled = std::max(node->stalled, stalled);
  } else if (node->stalled > Duration(0)) {
    lines_.push_back("the disk of " + Name(id) + " writes again, after more than " +
                     Seconds(std::exchange(node->stalled, Duration(0))));
  }
}

void Chronicle::LookAtSlowDisks(const SlowDisks& slow_disks) {
  for (const auto& [node, took] : slow_disks) {
    if (slow_disks_.contains(node)) continue;
    lines_.push_back("the disk of " + Name(node) + " is slow: a sync of its log takes " +
                     std::to_string(took / std::chrono::milliseconds(1)) + " ms");
  }
  for (const auto& [node, took] : slow_disks_) {
    if (slow_disks.contains(node)) continue;
    lines_.push_back("the disk of " + Name(node) + " no longer counts as slow");
  }
  slow_disks_ = slow_disks;
}

void Chronicle::LookAtLinks(const ring::ClusterMap& map, const Reports& reports,
                            MonotonicTime now) {
  const auto both = [](Pair pair) { return Name(pair.first) + " and " + Name(pair.second); };
  std::erase_if(cuts_, [&](const auto& cut) {
    const auto& [pair, since] = cut;
    // What became of the node is told.
    if (!reports.HasDialed(pair.first, now) || !reports.HasDialed(pair.second, now)) return true;
    if (reports.IsCut(pair.first, pair.second, now)) return false;
    lines_.push_back(both(pair) + " hear each other again, after " + Seconds(now - since));
    return true;
  });
  // Not by pairs: a thousand nodes have half a million.
  for (const ring::NodeInfo& node : map.nodes) {
    if (!reports.HasDialed(node.id, now)) continue;
    for (const NodeId peer : reports.Of(node.id)->unheard_peers) {
      if (!reports.IsCut(node.id, peer, now) || map.FindNode(peer) == nullptr) continue;
      const Pair pair = std::minmax(node.id, peer);
      if (cuts_.emplace(pair, now).second) lines_.push_back(both(pair) + " do not hear each other");
    }
  }
}

// One line for all that a node led.
void Chronicle::LookAtPrimaries(const ring::ClusterMap& map, const Reports& reports) {
  struct Led {
    std::size_t shards = 0;
    ShardId one;
    std::map<NodeId, std::size_t> now;
  };
  std::map<NodeId, Led> before;
  for (ShardId shard; shard <= map.meta_shard(); ++shard) {
    const LastShardReport* news = reports.Of(shard);
    if (news == nullptr) continue;
    const auto [led_by, is_new] = primaries_.try_emplace(shard, news->primary);
    if (is_new || led_by->second == news->primary) continue;
    Led& led = before[std::exchange(led_by->second, news->primary)];
    ++led.shards;
    led.one = shard;
    ++led.now[news->primary];
  }
  for (const auto& [node, led] : before) {
    if (led.shards == 1) {
      lines_.push_back(Name(led.now.begin()->first) + " leads " + ShardName(map, led.one) +
                       " instead of " + Name(node));
      continue;
    }
    std::string now;
    for (const auto& [next, shards] : led.now) {
      now += (now.empty() ? "" : ", ") + Name(next) + " leads " + std::to_string(shards);
    }
    lines_.push_back(std::to_string(led.shards) + " shards that " + Name(node) +
                     " led have another primary: " + now);
  }
}

}  // namespace ringfort::meta
