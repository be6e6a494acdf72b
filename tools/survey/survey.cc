#include "tools/survey/survey.h"

#include <algorithm>
#include <future>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <utility>

namespace ringfort::survey {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kPollInterval{50};
/// Under a stream of writes, a replica that is at most this far behind has caught up.
constexpr std::chrono::seconds kLagMax{1};
/// While waiting, a node that is frozen must not hold up each look at the others.
constexpr std::chrono::milliseconds kPollTimeout{1000};
/// How the library says that a hello or a TLS handshake got no answer. Its code is that of any
/// connection that fails.
constexpr std::string_view kListens = " accepts connections but ";

/// By node and shard.
class Replicas {
 public:
  explicit Replicas(const std::vector<NodeReport>& nodes) {
    for (const NodeReport& report : nodes) {
      if (!report.status) continue;
      std::unordered_map<std::uint32_t, const ReplicaView*>& of_node = views_[report.node.id];
      for (const ReplicaView& replica : report.status->replicas) {
        of_node.emplace(replica.shard, &replica);
      }
    }
  }
  [[nodiscard]] const ReplicaView* Find(std::uint32_t node, std::uint32_t shard) const {
    const auto of_node = views_.find(node);
    if (of_node == views_.end()) return nullptr;
    const auto found = of_node->second.find(shard);
    return found == of_node->second.end() ? nullptr : found->second;
  }

 private:
  std::unordered_map<std::uint32_t, std::unordered_map<std::uint32_t, const ReplicaView*>> views_;
};

ShardReport SumUpShard(std::uint32_t id, const ShardView& view, const Replicas& replicas) {
  ShardReport shard{.id = id};
  const auto count = [&](std::uint32_t node) {
    const ReplicaView* found = replicas.Find(node, id);
    if (found == nullptr) return found;
    shard.commit = std::max(shard.commit, found->commit);
    // An old primary may still believe in itself: the highest term counts.
    if (found->serving && found->term >= shard.term) shard.primary = node;
    if (found->term > shard.term) {
      shard.term = found->term;
      if (!found->serving) shard.primary = 0;
    }
    return found;
  };
  for (std::uint32_t node : view.replicas) {
    ShardReplica& replica = shard.replicas.emplace_back();
    replica.node = node;
    if (const ReplicaView* found = count(node)) replica.view = *found;
  }
  for (std::uint32_t node : view.moving_to) count(node);  // One of them may lead already.
  return shard;
}

std::string SomeOf(const std::vector<std::uint32_t>& shards) {
  std::vector<std::string> items;
  for (const std::uint32_t shard : shards) items.push_back(std::to_string(shard));
  return survey::SomeOf(items);
}

void Add(std::string* list, const std::string& item) {
  *list += (list->empty() ? "" : "; ") + item;
}

}  // namespace

std::string SomeOf(const std::vector<std::string>& items) {
  constexpr std::size_t kShown = 5;
  std::string text;
  for (std::size_t i = 0; i < items.size() && i < kShown; ++i) {
    text += (i == 0 ? "" : ", ") + items[i];
  }
  if (items.size() > kShown) text += " and " + std::to_string(items.size() - kShown) + " more";
  return text;
}

std::optional<std::uint64_t> NodeReport::Counter(std::string_view name) const {
  if (!status) return std::nullopt;
  const auto found = std::ranges::find(status->counters, name, &CounterView::name);
  return found == status->counters.end() ? std::nullopt : std::optional(found->value);
}

std::size_t Survey::with_primary() const {
  return static_cast<std::size_t>(std::count_if(
      shards.begin(), shards.end(), [](const ShardReport& shard) { return shard.primary != 0; }));
}

std::uint64_t Survey::worst_lag() const {
  std::uint64_t worst = 0;
  for (const ShardReport& shard : shards) {
    for (const ShardReplica& replica : shard.replicas) worst = std::max(worst, replica.lag);
  }
  return worst;
}

bool Survey::caught_up() const {
  return MissingReplicas(*this).empty();
}

std::size_t Survey::primaries_of(std::uint32_t node) const {
  return static_cast<std::size_t>(
      std::count_if(shards.begin(), shards.end(),
                    [node](const ShardReport& shard) { return shard.primary == node; }));
}

Survey SumUp(ClusterView map, std::vector<NodeReport> nodes, const Survey* earlier) {
  Survey survey{std::move(map), std::move(nodes), {}};
  const Replicas replicas(survey.nodes);
  for (std::uint32_t id = 0; id < survey.map.shards.size(); ++id) {
    ShardReport shard = SumUpShard(id, survey.map.shards[id], replicas);
    const bool compare = earlier != nullptr && id < earlier->shards.size();
    const std::uint64_t wanted = compare ? earlier->shards[id].commit : shard.commit;
    for (ShardReplica& replica : shard.replicas) {
      if (!replica.view) continue;
      replica.lag = shard.commit - std::min(shard.commit, replica.view->applied);
      replica.caught_up = !replica.view->suspect && replica.view->applied >= wanted;
    }
    survey.shards.push_back(std::move(shard));
  }
  return survey;
}

std::vector<NodeReport> Ask(Client& client, const std::vector<NodeView>& nodes,
                            const NodeStatusOptions& options) {
  std::vector<std::future<Result<NodeStatusView>>> answers;
  for (const NodeView& node : nodes) {
    // Where no thread is to be had, one after the other: a node's dashboard asks, too.
    answers.push_back(
        std::async(std::launch::async | std::launch::deferred,
                   [&client, &options, id = node.id] { return client.NodeStatus(id, options); }));
  }
  std::vector<NodeReport> reports;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    Result<NodeStatusView> answer = answers[i].get();
    NodeReport& report = reports.emplace_back();
    report.node = nodes[i];
    if (answer.ok()) {
      report.status = std::move(answer).value();
    } else {
      report.down_reason = answer.status().message();
      report.hangs = answer.status().code() == Code::kDeadlineExceeded ||
                     report.down_reason.contains(kListens);
      report.denies = answer.status().code() == Code::kPermissionDenied;
    }
  }
  return reports;
}

Result<Survey> Take(Client& client, std::chrono::milliseconds timeout, const Survey* earlier,
                    bool hot_keys) {
  Result<ClusterView> map = client.Map({.timeout = timeout});
  if (!map.ok()) return map.status();
  std::vector<NodeReport> reports =
      Ask(client, map->nodes, {.timeout = timeout, .hot_keys = hot_keys, .load_points = 1});
  const auto denying = std::ranges::find_if(reports, &NodeReport::denies);
  const auto tells = [](const NodeReport& report) { return report.status.has_value(); };
  if (denying != reports.end() && std::ranges::none_of(reports, tells)) {
    return Status(Code::kPermissionDenied, denying->down_reason);
  }
  return SumUp(std::move(map).value(), std::move(reports), earlier);
}

std::string MissingPrimaries(const Survey& survey) {
  std::vector<std::uint32_t> without;
  for (const ShardReport& shard : survey.shards) {
    if (shard.primary == 0) without.push_back(shard.id);
  }
  std::string missing;
  if (!without.empty()) {
    missing = std::to_string(without.size()) + " of " + std::to_string(survey.shards.size()) +
              " shards have no primary: " + SomeOf(without);
  }
  if (survey.shards.empty()) missing = "the cluster has no shards yet";
  if (missing.empty()) return missing;
  for (const NodeReport& report : survey.nodes) {
    const std::string name = "node " + std::to_string(report.node.id);
    if (!report.status) Add(&missing, name + " is down");
    if (report.status && !report.status->waiting_for.empty()) {
      Add(&missing, name + " waits: " + report.status->waiting_for);
    }
  }
  return missing;
}

std::string MissingReplicas(const Survey& survey) {
  std::string missing = MissingPrimaries(survey);
  for (const NodeReport& report : survey.nodes) {
    const std::string name = "node " + std::to_string(report.node.id);
    if (!report.status) {
      if (survey.has_primaries()) Add(&missing, name + " is down: " + report.down_reason);
      continue;
    }
    if (!report.status->waiting_for.empty() && survey.has_primaries()) {
      Add(&missing, name + " waits: " + report.status->waiting_for);
    }
    std::vector<std::uint32_t> behind;
    for (const ShardReport& shard : survey.shards) {
      for (const ShardReplica& replica : shard.replicas) {
        if (replica.node == report.node.id && !replica.caught_up) behind.push_back(shard.id);
      }
    }
    if (!behind.empty()) {
      Add(&missing, name + " has not caught up in " + std::to_string(behind.size()) +
                        " shards: " + SomeOf(behind));
    }
  }
  return missing;
}

std::chrono::milliseconds TimeForLook(Clock::time_point deadline, std::chrono::milliseconds most) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
  return std::max(std::min(left, most), std::chrono::milliseconds(500));
}

Result<Survey> Wait(Client& client, std::chrono::milliseconds limit,
                    std::string (*missing)(const Survey&),
                    const std::function<void(const Survey&)>& progress) {
  const Clock::time_point deadline = Clock::now() + limit;
  std::optional<Survey> earlier;
  Clock::time_point earlier_at;
  std::string last;
  while (true) {
    const auto timeout = TimeForLook(deadline, kPollTimeout);
    Result<Survey> survey = Take(client, timeout, earlier ? &*earlier : nullptr);
    if (survey.status().code() == Code::kPermissionDenied) return survey;
    const Code code = survey.ok() ? Code::kConditionFailed : Code::kUnavailable;
    if (survey.ok()) {
      last = missing(*survey);
      if (last.empty()) return survey;
      if (progress) progress(*survey);
      // A follower with a slow disk never has what was committed one look ago.
      const bool keeps_target =
          earlier && Clock::now() - earlier_at < kLagMax && earlier->has_primaries();
      if (!keeps_target) {
        earlier = std::move(survey).value();
        earlier_at = Clock::now();
      }
    } else {
      last = survey.status().message();
    }
    if (Clock::now() + kPollInterval >= deadline) {
      return Status(
          code, "after " + std::to_string(limit.count()) + " ms " + last +
                    " (look at the logs of the nodes that are named; wait longer if they get on)");
    }
    std::this_thread::sleep_for(kPollInterval);
  }
}

}  // namespace ringfort::survey
