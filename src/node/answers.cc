// What a node answers of itself: the cluster map, and how its replicas do.
#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "node/gather.h"
#include "node/node.h"
#include "ringfort/version.h"
#include "wire/id_codec.h"
#include "wire/map_codec.h"

namespace ringfort::node {
namespace {

/// Leaves an answer far below the largest frame.
constexpr std::size_t kHotKeyBytesMax = std::size_t{4} << 20;
/// For so long the busiest replicas are not looked for again: to go through thousands of them costs
/// what hundreds of requests do.
constexpr Duration kGlanceMax = std::chrono::seconds(4);

std::uint64_t Milliseconds(Duration duration) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

void Count(const std::string& name, std::uint64_t value, proto::NodeStatus* status) {
  proto::Counter* counter = status->add_counters();
  counter->set_name(name);
  counter->set_value(value);
}

/// What a look at the whole replica would show, but for its load and how far it is.
std::uint64_t DigestOf(const replica::Replica& replica, MonotonicTime now) {
  std::string bytes;
  for (const std::uint64_t part :
       {std::uint64_t{replica.shard().value()}, std::uint64_t{replica.self().value()},
        replica.raft().term().value(), std::uint64_t{replica.NamedPrimary(now).value()},
        replica.raft().epoch(), static_cast<std::uint64_t>(replica.raft().role()),
        std::uint64_t{replica.raft().MayVote()}, std::uint64_t{replica.raft().serving()},
        std::uint64_t{replica.raft().suspect()}, std::uint64_t{replica.is_damaged()}}) {
    AppendLittle(&bytes, part);
  }
  return Hash64(bytes);
}

/// What one loop knows.
struct Part {
  proto::NodeStatus replicas;
  /// Of AddIfBusy, in place of `replicas`: by their load.
  std::multimap<std::uint64_t, proto::ReplicaStatus, std::greater<>> busiest;
  std::uint64_t digest = 0;
  /// What the newest entries of their logs take in memory.
  std::uint64_t log_bytes = 0;
  std::uint64_t quiesced = 0;
  Duration apply_lag{0};
  std::vector<ShardId> caught_up;
  /// Of the hot keys in `replicas`.
  std::size_t key_bytes = 0;

  void Add(const replica::Replica& replica, MonotonicTime now) {
    if (replica.raft().HasCaughtUp()) caught_up.push_back(replica.shard());
    digest += DigestOf(replica, now);
    log_bytes += replica.raft().log().cached_bytes();
    quiesced += replica.IsQuiesced() ? 1 : 0;
    apply_lag = std::max(apply_lag, replica.apply_lag());
  }

  void AddStatus(replica::Replica& replica, bool is_meta, std::size_t key_bytes_max,
                 MonotonicTime now) {
    std::size_t left = key_bytes_max - key_bytes;
    replica.FillStatus(is_meta ? replicas.mutable_meta_replica() : replicas.add_replicas(), now,
                       &left);
    key_bytes = key_bytes_max - left;
  }

  /// Keeps the `count` primaries that cost most; `count` is above 0.
  void AddIfBusy(replica::Replica& replica, std::size_t count, MonotonicTime now) {
    if (replica.raft().role() != raft::Role::kPrimary) return;
    const std::uint64_t load = replica.Load(now);
    if (load <= (busiest.size() < count ? 0 : busiest.rbegin()->first)) return;
    std::size_t no_keys = 0;
    replica.FillStatus(&busiest.emplace(load, proto::ReplicaStatus())->second, now, &no_keys);
    if (busiest.size() > count) busiest.erase(std::prev(busiest.end()));
  }
};

void AddBusiest(const std::vector<Part>& parts, std::size_t count, proto::NodeStatus* status) {
  decltype(Part::busiest) all;
  for (const Part& part : parts) all.insert(part.busiest.begin(), part.busiest.end());
  for (auto one = all.begin(); one != all.end() && count > 0; ++one, --count) {
    *status->add_replicas() = std::move(one->second);
  }
}

/// Of the shards in which that node votes. By the map, since a replica that was lost is in no part.
/// The meta group is left out: shards serve without it [member.without-meta].
std::uint64_t ShardsBehind(const ring::ClusterMap& map, NodeId node,
                           const std::vector<Part>& parts) {
  std::set<ShardId> caught_up;
  for (const Part& part : parts) caught_up.insert(part.caught_up.begin(), part.caught_up.end());
  std::uint64_t behind = 0;
  for (std::uint32_t i = 0; i < map.shards(); ++i) {
    const ShardId shard(i);
    if (std::ranges::count(map.ReplicasOf(shard), node) > 0 && !caught_up.contains(shard)) ++behind;
  }
  return behind;
}

}  // namespace

proto::Response Node::AnswerMap(const proto::GetMap& asked) const {
  proto::Response response;
  proto::ClusterMap* answer = response.mutable_map();
  const MapHolder::Map known = map();
  if (known->version <= MapVersion(asked.newer_than())) return response;
  wire::EncodeMap(*known, answer);
  // Clients have no use for who was here once.
  auto* nodes = answer->mutable_nodes();
  nodes->erase(
      std::remove_if(nodes->begin(), nodes->end(),
                     [](const proto::MapNode& node) { return node.state() == proto::REMOVED; }),
      nodes->end());
  for (int i = 0; i < answer->shards_size(); ++i) {
    const ShardId shard(static_cast<std::uint32_t>(i));
    answer->mutable_shards(i)->set_primary_hint(replicas_.loops().CellOf(shard).primary().value());
  }
  return response;
}

void Node::AskStatus(StatusQuestion question) {
  OnControl([this, question = std::move(question)]() mutable {
    if (HasGlance(question.what))
      return question.reply(StatusWith(glance_.replicas, question.what));
    status_queue_.Add(std::move(question), Now());
    if (!std::exchange(gathers_status_, true)) OnControl([this] { AnswerNextStatus(); });
  });
}

void Node::AnswerNextStatus() {
  std::optional<StatusQuestion> next = status_queue_.Take(Now());
  gathers_status_ = next.has_value();
  if (!next) return;
  GatherStatus(next->what, [this, reply = std::move(next->reply)](proto::Response response) {
    OnControl([this] { AnswerNextStatus(); });
    reply(std::move(response));
  });
}

bool Node::HasGlance(const proto::GetNodeStatus& asked) const {
  return asked.busiest() > 0 && glance_.busiest == asked.busiest() &&
         Now() - glance_.at < kGlanceMax;
}

void Node::GatherStatus(const proto::GetNodeStatus& asked, Reply reply) {
  if (HasGlance(asked)) return reply(StatusWith(glance_.replicas, asked));
  const MonotonicTime now = Now();
  const LoopSet& loops = replicas_.loops();
  const std::size_t key_bytes = asked.hot_keys() ? kHotKeyBytesMax / loops.size() : 0;
  const std::string waited_for = waiting_for_.Get();
  GatherReplicas<Part>(
      services_.loops.front(), loops.all(),
      [meta = loops.meta_shard(), key_bytes, busiest = asked.busiest()](
          ShardLoop& loop, replica::Replica& replica, Part* part) {
        part->Add(replica, loop.Now());
        if (busiest > 0) return part->AddIfBusy(replica, busiest, loop.Now());
        part->AddStatus(replica, replica.shard() == meta, key_bytes, loop.Now());
      },
      [this, asked, now, waited_for, reply = std::move(reply)](std::vector<Part> parts) {
        proto::NodeStatus replicas;
        std::uint64_t digest = 0;
        std::uint64_t log_bytes = 0;
        std::uint64_t quiesced = 0;
        Duration apply_lag{0};
        AddBusiest(parts, asked.busiest(), &replicas);
        for (Part& part : parts) {
          for (auto& one : *part.replicas.mutable_replicas())
            *replicas.add_replicas() = std::move(one);
          if (part.replicas.has_meta_replica())
            *replicas.mutable_meta_replica() = part.replicas.meta_replica();
          digest += part.digest;
          log_bytes += part.log_bytes;
          quiesced += part.quiesced;
          apply_lag = std::max(apply_lag, part.apply_lag);
        }
        replicas.set_replicas_digest(digest);
        Count("log_entries_bytes", log_bytes, &replicas);
        Count("replicas_quiesced", quiesced, &replicas);
        Count("apply_lag_ms", Milliseconds(apply_lag), &replicas);
        if (waited_for.empty()) {
          const std::uint64_t behind = caught_up_ ? 0 : ShardsBehind(*map(), self_.node, parts);
          caught_up_ = behind == 0;
          Count("shards_behind", behind, &replicas);
        }
        if (asked.busiest() > 0) glance_ = {now, asked.busiest(), replicas};
        proto::Response response = StatusWith(std::move(replicas), asked);
        // It may have begun to serve since its replicas were counted.
        if (!waited_for.empty()) response.mutable_node_status()->set_waiting_for(waited_for);
        reply(std::move(response));
      });
}

proto::Response Node::StatusWith(proto::NodeStatus replicas,
                                 const proto::GetNodeStatus& asked) const {
  proto::Response response;
  proto::NodeStatus* status = response.mutable_node_status();
  *status = std::move(replicas);
  FillStatus(status);
  if (services_.add_load_history) services_.add_load_history(asked.load_points(), status);
  return response;
}

void Node::FillStatus(proto::NodeStatus* status) const {
  status->set_node(self_.node.value());
  status->set_incarnation(wire::EncodeId(self_.incarnation));
  status->set_boot(self_.boot.value());
  status->set_cluster_id(wire::EncodeId(cluster_id()));
  status->set_waiting_for(waiting_for_.Get());
  status->set_log_bytes(services_.log->usage().bytes);
  status->set_version(kVersion);
  status->set_disk_room(static_cast<proto::NodeStatus::DiskRoom>(disk_.room()));
  status->set_disk_free_bytes(disk_.free_bytes());
  status->set_disk_reserve_bytes(disk_.reserve_bytes());
  status->set_uptime_ms(Milliseconds(Now() - started_at_));
  replicas_.voids().AddTo(status);
  const auto count = [status](const std::string& name, std::uint64_t value) {
    Count(name, value, status);
  };
  for (const auto& [name, value] : refusals_.Counters()) count(name, value);
  count("disk_spare_bytes", disk_.spare_bytes());
  count("requests_denied", denials_.total());
  count("leader_changes", role_news_.taken_total());
  std::uint64_t elections_lost = 0;
  for (const auto& cell : replicas_.loops().cells()) elections_lost += cell.elections_lost();
  count("elections_lost", elections_lost);
  using Batching = ShardLoop::Batching;
  for (const auto& [name, member] : {std::pair("log_writes", &Batching::log_writes),
                                     {"raft_messages", &Batching::raft_messages},
                                     {"raft_batches", &Batching::raft_batches},
                                     {"ready_passes", &Batching::ready_passes},
                                     {"sent_entries", &Batching::sent_entries},
                                     {"raft_messages_dropped", &Batching::dropped_messages}}) {
    std::uint64_t sum = 0;
    for (const ShardLoop* loop : replicas_.loops().all()) sum += loop->batching().*member;
    count(name, sum);
  }
  count("snapshot_bytes_sent", replicas_.snapshot_bytes_sent());
  if (const MapHolder::Map known = map(); known != nullptr) {
    count("map_version", known->version.value());
    count("moves", known->moves.size());
  }
  count("replicas_quarantined", replicas_.quarantined());
  count("copies_damaged_lately", replicas_.damage().FoundLately(Now()));
  count("old_copy", old_copy_ ? 1 : 0);
  for (const auto& [name, value] : services_.counters()) count(name, value);
  if (!serving_) return;
  for (const NodeId node : map_.OtherNodes()) {
    const MonotonicTime at = liveness_->AcknowledgedAt(node);
    if (at == kNever) continue;
    count("peer_" + std::to_string(node.value()) + "_acknowledged_ms_ago",
          Milliseconds(Now() - std::min(at, Now())));
    count("peer_" + std::to_string(node.value()) + "_round_trip_us",
          static_cast<std::uint64_t>(
              std::chrono::duration_cast<std::chrono::microseconds>(liveness_->RoundTripTo(node))
                  .count()));
  }
}

}  // namespace ringfort::node
