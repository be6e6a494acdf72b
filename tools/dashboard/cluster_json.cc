#include "tools/dashboard/cluster_json.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "tools/ctl/output/cluster_text.h"

namespace ringfort::dashboard {
namespace {

using cli::Json;

Json PointJson(const LoadPointView& point) {
  return {point.reads,
          point.writes,
          point.read_p50.count(),
          point.read_p99.count(),
          point.write_p50.count(),
          point.write_p99.count()};
}

Json HistoryJson(const std::vector<LoadPointView>& history) {
  Json points = Json::array();
  for (const LoadPointView& point : history) points.push_back(PointJson(point));
  return points;
}

/// Short in JSON, and a shard with less than one request a second does not show as idle.
double Tenths(double figure) {
  return std::round(figure * 10) / 10;
}

void AddLoad(const ReplicaView& replica, Json* shard) {
  const LoadView& load = replica.load;
  (*shard)["reads"] = Tenths(load.reads_per_second);
  (*shard)["writes"] = Tenths(load.writes_per_second);
  (*shard)["bytes"] = replica.data_bytes;
  (*shard)["load"] = load.loop_share + load.pool_share;
}

Json NodeJson(const survey::Survey& survey, const survey::NodeReport& report,
              const NodeSummaryView* summary) {
  Json node{{"id", report.node.id},
            {"address", report.node.address},
            {"zone", report.node.zone},
            {"state", ctl::StateName(report.node.state)},
            {"up", report.status.has_value()},
            {"reason", report.down_reason},
            {"primaries", survey.primaries_of(report.node.id)}};
  if (summary != nullptr) {
    node["load"] = static_cast<double>(summary->load.count()) / 1e9;
    node["replicas_planned"] = summary->replicas_planned;
    node["repair_in_ms"] = summary->repair_in.count();
  }
  if (!report.status) return node;
  const NodeStatusView& status = *report.status;
  std::uint64_t bytes = 0;
  for (const ReplicaView& replica : status.replicas) bytes += replica.data_bytes;
  std::uint64_t lag = 0;
  for (const survey::ShardReport& shard : survey.shards) {
    for (const survey::ShardReplica& replica : shard.replicas) {
      if (replica.node == report.node.id) lag = std::max(lag, replica.lag);
    }
  }
  node["replicas"] = status.replicas.size();
  node["data_bytes"] = bytes;
  node["log_bytes"] = status.log_bytes;
  node["disk_free_bytes"] = status.disk_free_bytes;
  node["disk_room"] = ctl::RoomName(status.disk_room);
  node["lag"] = lag;
  node["uptime_ms"] = status.uptime.count();
  node["release"] = status.version;
  node["waiting_for"] = status.waiting_for;
  node["history"] = HistoryJson(status.load_history);
  return node;
}

/// The hottest keys of whoever leads it.
Json ShardJson(const survey::ShardReport& shard, bool with_keys) {
  Json json{{"primary", shard.primary}, {"nodes", Json::array()}, {"healthy", 0}};
  std::size_t healthy = 0;
  for (const survey::ShardReplica& replica : shard.replicas) {
    json["nodes"].push_back(replica.node);
    if (replica.view && !replica.view->suspect) ++healthy;
    if (!replica.view || !replica.view->serving) continue;
    const LoadView& load = replica.view->load;
    AddLoad(*replica.view, &json);
    for (std::size_t i = 0; with_keys && i < load.hot_keys.size() && i < 3; ++i) {
      json["hot"].push_back({load.hot_keys[i].shard_key, load.hot_keys[i].share});
    }
  }
  json["healthy"] = healthy;
  return json;
}

}  // namespace

Json GlanceJson(const std::vector<survey::NodeReport>& reports, std::size_t busiest) {
  Json json{{"nodes", Json::array()}, {"busy", Json::array()}};
  for (const survey::NodeReport& report : reports) {
    if (!report.status) continue;
    const NodeStatusView& status = *report.status;
    Json node{{"id", report.node.id},
              {"uptime_ms", status.uptime.count()},
              {"shows_all", status.replicas.size() < busiest}};
    if (!status.load_history.empty()) node["point"] = PointJson(status.load_history.back());
    json["nodes"].push_back(std::move(node));
    for (const ReplicaView& replica : status.replicas) {
      Json shard{{"shard", replica.shard}};
      AddLoad(replica, &shard);
      json["busy"].push_back(std::move(shard));
    }
  }
  return json;
}

Json ClusterJson(const ctl::Evidence& evidence, const std::vector<EventView>& events,
                 bool with_keys) {
  const survey::Survey& survey = evidence.survey;
  const ClusterStateView* const state = evidence.state.ok() ? &*evidence.state : nullptr;
  Json json{{"cluster",
             {{"name", survey.map.cluster_name},
              {"id", survey.map.cluster_id},
              {"map_version", survey.map.version},
              {"shards", survey.shards.size()},
              {"with_primary", survey.with_primary()},
              {"paused", state != nullptr && state->paused}}},
            {"findings", Json::array()},
            {"nodes", Json::array()},
            {"shards", Json::array()},
            {"moves", Json::array()},
            {"events", Json::array()}};
  for (const ctl::Finding& finding : ctl::Diagnose(evidence)) {
    json["findings"].push_back({{"severity", ctl::SeverityName(finding.severity)},
                                {"what", finding.what},
                                {"why", finding.why},
                                {"what_to_do", finding.what_to_do}});
  }
  for (const survey::NodeReport& report : survey.nodes) {
    if (report.node.state == NodeState::kRemoved) continue;
    json["nodes"].push_back(NodeJson(
        survey, report, state == nullptr ? nullptr : ctl::FindNode(*state, report.node.id)));
  }
  for (const survey::ShardReport& shard : survey.shards) {
    json["shards"].push_back(ShardJson(shard, with_keys));
  }
  if (state != nullptr) {
    for (const MoveView& move : state->moves) {
      json["moves"].push_back(ctl::MoveJson(move, state->shard_count));
    }
  }
  for (const EventView& event : events) {
    json["events"].push_back(
        {{"at", ctl::TimeText(event.at)}, {"who", event.who}, {"what", event.what}});
  }
  return json;
}

}  // namespace ringfort::dashboard
