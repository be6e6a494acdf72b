#include "meta/entries.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "features/features.h"
#include "meta/events.h"
#include "wire/id_codec.h"
#include "wire/map_codec.h"

namespace ringfort::meta {
namespace {

constexpr char kNode = 'n';
constexpr char kShard = 's';
constexpr char kGrantee = 'g';

std::string KeyOf(char kind, std::uint32_t id) {
  std::string key(1, kind);
  AppendBig(&key, id);
  return key;
}

std::string ClusterValue(const State& state) {
  const ring::ClusterMap& map = state.map;
  proto::MetaCluster cluster;
  cluster.set_version(map.version.value());
  cluster.set_cluster_name(map.cluster_name);
  cluster.set_cluster_id(wire::EncodeId(map.cluster_id));
  cluster.set_shards(map.shards());
  cluster.set_replicas(map.replicas);
  cluster.set_paused(state.paused);
  cluster.set_next_event(state.next_event);
  cluster.set_operator_events(state.operator_events);
  cluster.set_cluster_events(state.cluster_events);
  cluster.set_feature_level(map.feature_level.value());
  cluster.set_feature_release(map.feature_release);
  cluster.set_only_granted(map.access.only_granted);
  cluster.set_protection(static_cast<std::uint32_t>(map.protection));
  return cluster.SerializeAsString();
}

std::string NodeValue(const ring::NodeInfo& node) {
  proto::MapNode value;
  wire::EncodeNode(node, &value);
  return value.SerializeAsString();
}

std::string GranteeKey(const std::string& name) {
  return kGrantee + name;
}

void AddGrantees(const auth::Access& before, const auth::Access& after,
                 std::vector<EntryChange>* changes) {
  for (const auto& [name, grants] : after.grants) {
    const auto old = before.grants.find(name);
    if (old != before.grants.end() && old->second == grants) continue;
    proto::Grantee grantee;
    wire::EncodeGrantee(name, grants, &grantee);
    changes->push_back({GranteeKey(name), grantee.SerializeAsString()});
  }
  for (const auto& [name, grants] : before.grants) {
    if (!after.grants.contains(name)) changes->push_back({GranteeKey(name), std::nullopt});
  }
}

bool SamePlace(const ring::ClusterMap& a, const ring::ClusterMap& b, ShardId shard) {
  if (a.PlaceOf(shard) != b.PlaceOf(shard) || a.EpochOf(shard) != b.EpochOf(shard)) return false;
  const auto move_a = a.moves.find(shard);
  const auto move_b = b.moves.find(shard);
  if (move_a == a.moves.end() || move_b == b.moves.end()) {
    return move_a == a.moves.end() && move_b == b.moves.end();
  }
  return move_a->second == move_b->second;
}

Status Broken(const std::string& what) {
  return {Code::kCorruption,
          "the meta group's shard holds " + what + " (update the older of the cluster's nodes)"};
}

Status UnknownKind() {
  return features::UnknownFormat("an entry of the meta group's shard");
}

}  // namespace

std::vector<EntryChange> Difference(const State* before, const State& after) {
  std::vector<EntryChange> changes;
  changes.push_back({std::string(kClusterKey), ClusterValue(after)});
  for (const ring::NodeInfo& node : after.map.nodes) {
    const ring::NodeInfo* old = before == nullptr ? nullptr : before->map.FindNode(node.id);
    if (old == nullptr || *old != node) {
      changes.push_back({KeyOf(kNode, node.id.value()), NodeValue(node)});
    }
  }
  for (std::uint32_t i = 0; i <= after.map.shards(); ++i) {
    const ShardId shard(i);
    if (before != nullptr && SamePlace(before->map, after.map, shard)) continue;
    proto::MapShard place;
    wire::EncodePlace(after.map, shard, &place);
    changes.push_back({KeyOf(kShard, i), place.SerializeAsString()});
  }
  AddGrantees(before == nullptr ? auth::Access() : before->map.access, after.map.access, &changes);
  return changes;
}

Status StateReader::Add(std::string_view sort_key, std::string_view value) {
  const int size = static_cast<int>(value.size());
  if (sort_key == kClusterKey) {
    proto::MetaCluster cluster;
    if (!cluster.ParseFromArray(value.data(), size))
      return Broken("a cluster's entry that is none");
    Result<ClusterId> id = wire::DecodeId<ClusterId>(cluster.cluster_id(), "the cluster's id");
    if (!id.ok()) return id.status();
    seen_cluster_ = true;
    state_.map.version = MapVersion(cluster.version());
    state_.map.cluster_name = cluster.cluster_name();
    state_.map.cluster_id = *id;
    state_.map.replicas = cluster.replicas();
    state_.paused = cluster.paused();
    state_.next_event = cluster.next_event();
    state_.operator_events = cluster.operator_events();
    state_.cluster_events = cluster.cluster_events();
    state_.map.feature_level = FeatureLevel(cluster.feature_level());
    state_.map.feature_release = cluster.feature_release();
    state_.map.access.only_granted = cluster.only_granted();
    state_.map.protection = auth::ProtectionOf(cluster.protection());
    shards_ = cluster.shards();
    return Status::Ok();
  }
  const char kind = sort_key.empty() ? '\0' : sort_key.front();
  if (IsEvent(sort_key)) return Status::Ok();
  if (kind == kGrantee) {
    proto::Grantee grantee;
    if (!grantee.ParseFromArray(value.data(), size)) return Broken("a grant that is none");
    return wire::DecodeGrantee(grantee, &state_.map.access);
  }
  if (sort_key.size() != 5) return UnknownKind();
  if (kind == kNode) {
    proto::MapNode encoded;
    if (!encoded.ParseFromArray(value.data(), size)) return Broken("a node's entry that is none");
    Result<ring::NodeInfo> node = wire::DecodeNode(encoded);
    if (!node.ok()) return node.status();
    state_.map.nodes.push_back(*std::move(node));
    return Status::Ok();
  }
  if (kind != kShard) return UnknownKind();
  const ShardId shard(LoadBig<std::uint32_t>(sort_key.data() + 1));
  if (!places_.emplace_back(shard, proto::MapShard()).second.ParseFromArray(value.data(), size)) {
    return Broken("a shard's entry that is none");
  }
  return Status::Ok();
}

Result<std::optional<State>> StateReader::Finish() {
  if (!seen_cluster_ && state_.map.nodes.empty() && places_.empty()) return std::optional<State>();
  if (!seen_cluster_ || places_.size() != std::size_t{shards_} + 1) {
    return Broken("a part of a map");
  }
  std::ranges::sort(state_.map.nodes, {}, &ring::NodeInfo::id);
  std::ranges::sort(places_, {}, [](const auto& place) { return place.first; });
  for (std::uint32_t i = 0; i <= shards_; ++i) {
    const auto& [shard, place] = places_[i];
    if (shard != ShardId(i)) return Broken("a shard twice");
    std::vector<NodeId> nodes = wire::DecodePlace(place, shard, &state_.map);
    if (i < shards_) {
      state_.map.placement.push_back(std::move(nodes));
    } else {
      state_.map.meta = std::move(nodes);
    }
  }
  if (Status status = ring::CheckMap(state_.map); !status.ok()) return status;
  return std::optional(std::move(state_));
}

}  // namespace ringfort::meta
