// The promises of a placement, as checks that compute no share of their own: what tests of first
// and later plans have in common.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "ring/cluster_config.h"

namespace ringfort::ring {

using Placement = std::vector<std::vector<NodeId>>;

struct Case {
  std::vector<NodeInfo> nodes;
  std::uint32_t shards = 0;
  std::uint32_t replicas = 0;

  friend std::ostream& operator<<(std::ostream& out, const Case& c) {
    out << c.shards << " shards, " << c.replicas << " replicas, nodes id/zone/weight:";
    for (const NodeInfo& node : c.nodes) {
      out << " " << node.id << "/" << node.zone << "/" << node.weight;
    }
    return out;
  }
};

enum class Weights { kEqual, kSimilar, kWild };

inline Case Draw(Random* random, std::uint32_t shards, std::uint32_t node_count, Weights weights) {
  Case c;
  c.shards = shards;
  c.replicas = 1 + static_cast<std::uint32_t>(random->Below(std::min(node_count, kReplicasMax)));
  const std::uint64_t zones = 1 + random->Below(random->OneIn(2) ? 4 : node_count);
  for (std::uint32_t i = 0; i < node_count; ++i) {
    NodeInfo node;
    // Ids with gaps, in no order.
    node.id = NodeId(1 + i * 13 % 211 + 1000 * i);
    node.zone = "zone-" + std::to_string(random->Below(zones));
    if (weights == Weights::kSimilar)
      node.weight = 2 + static_cast<std::uint32_t>(random->Below(3));
    if (weights == Weights::kWild) {
      node.weight = 1 + static_cast<std::uint32_t>(random->Below(random->OneIn(5) ? 60 : 6));
    }
    c.nodes.push_back(node);
  }
  std::shuffle(c.nodes.begin(), c.nodes.end(), *random);
  return c;
}

struct Counts {
  std::map<NodeId, std::int64_t> replicas;
  std::map<NodeId, std::int64_t> primaries;
  std::map<std::string, std::int64_t> zone_replicas;
  /// By zone: the fewest and the most replicas that one shard has there.
  std::map<std::string, std::pair<std::int64_t, std::int64_t>> zone_range;
};

/// The zones of a case, by number. The checks look at millions of replicas: maps are too slow.
struct ZoneNumbers {
  static constexpr std::size_t kNone = SIZE_MAX;

  explicit ZoneNumbers(const Case& c) {
    for (const NodeInfo& node : c.nodes) {
      const auto zone =
          static_cast<std::size_t>(std::ranges::find(names, node.zone) - names.begin());
      if (zone == names.size()) names.push_back(node.zone);
      sizes.resize(names.size());
      ++sizes[zone];
      by_id.resize(std::max<std::size_t>(by_id.size(), node.id.value() + 1), kNone);
      by_id[node.id.value()] = zone;
    }
  }

  [[nodiscard]] std::size_t Of(NodeId node) const {
    return node.value() < by_id.size() ? by_id[node.value()] : kNone;
  }
  /// How many of the replicas are in the zone.
  [[nodiscard]] std::int64_t Held(std::size_t zone, const std::vector<NodeId>& replicas) const {
    std::int64_t held = 0;
    for (const NodeId node : replicas) held += Of(node) == zone ? 1 : 0;
    return held;
  }

  std::vector<std::string> names;
  std::vector<std::int64_t> sizes;
  std::vector<std::size_t> by_id;
};

/// All nodes of the placement are nodes of the case.
inline Counts Count(const Case& c, const Placement& placement) {
  struct OfZone {
    std::int64_t replicas = 0;
    std::int64_t fewest = kReplicasMax;
    std::int64_t most = 0;
    std::size_t shards = 0;  // That have a replica there.
    const void* last_shard = nullptr;
  };
  const ZoneNumbers zones(c);
  std::vector<OfZone> of_zone(zones.names.size());
  std::vector<std::int64_t> held(zones.by_id.size());
  std::vector<std::int64_t> led(zones.by_id.size());
  for (const auto& replicas : placement) {
    ++led.at(replicas.front().value());
    for (const NodeId node : replicas) {
      ++held.at(node.value());
      OfZone& zone = of_zone.at(zones.Of(node));
      if (std::exchange(zone.last_shard, &replicas) == &replicas) continue;
      const std::int64_t count = zones.Held(zones.Of(node), replicas);
      ++zone.shards;
      zone.replicas += count;
      zone.fewest = std::min(zone.fewest, count);
      zone.most = std::max(zone.most, count);
    }
  }
  Counts counts;
  for (const NodeInfo& node : c.nodes) {
    counts.replicas[node.id] = held[node.id.value()];
    counts.primaries[node.id] = led[node.id.value()];
    const OfZone& zone = of_zone[zones.Of(node.id)];
    counts.zone_replicas[node.zone] = zone.replicas;
    counts.zone_range[node.zone] = {zone.shards < placement.size() ? 0 : zone.fewest, zone.most};
  }
  return counts;
}

inline std::uint64_t SumOfWeights(const Case& c) {
  std::uint64_t sum = 0;
  for (const NodeInfo& node : c.nodes) sum += node.weight;
  return sum;
}

// R distinct known nodes a shard (all nodes where they are fewer), and no zone holds two more of it
// than another that has a node left.
inline void CheckZones(const Case& c, const Placement& placement) {
  const ZoneNumbers zones(c);
  const std::size_t wanted = std::min<std::size_t>(c.replicas, c.nodes.size());
  ASSERT_EQ(placement.size(), c.shards);
  for (const auto& replicas : placement) {
    ASSERT_EQ(replicas.size(), wanted);
    std::int64_t most = 0;
    for (const NodeId node : replicas) {
      ASSERT_TRUE(std::count(replicas.begin(), replicas.end(), node) == 1) << node << " twice";
      ASSERT_TRUE(zones.Of(node) != ZoneNumbers::kNone) << node << " is not known";
      most = std::max(most, zones.Held(zones.Of(node), replicas));
    }
    for (std::size_t zone = 0; most > 1 && zone < zones.names.size(); ++zone) {
      const std::int64_t held = zones.Held(zone, replicas);
      ASSERT_TRUE(held + 1 >= most || held == zones.sizes[zone])
          << zones.names[zone] << " holds " << held << ", another " << most;
    }
  }
}

// No node holds more for its weight than another that could take a replica from it. (So what the
// exact share is where nodes and zones are full is said without computing it.)
inline void CheckReplicaShares(const Case& c, const Placement& placement) {
  const Counts counts = Count(c, placement);
  std::map<std::string, std::int64_t> zone_size;
  for (const NodeInfo& node : c.nodes) ++zone_size[node.zone];
  // The level up to which every zone with nodes left holds replicas of every shard; some hold one
  // more. A zone below that may take, one above may give.
  std::int64_t level = kReplicasMax;
  for (const auto& [zone, range] : counts.zone_range) {
    if (range.first < zone_size[zone]) level = std::min(level, range.first);
  }
  struct Side {
    std::string zone;
    std::int64_t weight;
    std::int64_t held;
    bool zone_gives;
    bool zone_takes;
  };
  std::vector<Side> sides;
  for (const NodeInfo& node : c.nodes) {
    const auto [least, most] = counts.zone_range.at(node.zone);
    const std::int64_t size = zone_size[node.zone];
    sides.push_back({node.zone, node.weight, counts.replicas.at(node.id),
                     most > std::min(size, level), least < std::min(size, level + 1)});
  }
  for (const Side& from : sides) {
    for (const Side& to : sides) {
      const bool zones_allow = (from.zone_gives && to.zone_takes) || from.zone == to.zone;
      if (!zones_allow || to.held == c.shards) continue;
      // (from - 1) / weight > (to + 1) / weight would be a replica too many, and then one more.
      ASSERT_LE((from.held - 1) * to.weight, (to.held + 1) * from.weight)
          << "holding " << from.held << " in " << from.zone << " and " << to.held << " in "
          << to.zone;
    }
  }
}

inline void CheckPrimaryShares(const Case& c, const Placement& placement) {
  Counts counts = Count(c, placement);
  const auto sum = static_cast<double>(SumOfWeights(c));
  for (const NodeInfo& node : c.nodes) {
    const double share = c.shards * node.weight / sum;
    ASSERT_LE(std::abs(static_cast<double>(counts.primaries[node.id]) - share),
              std::max(1.0, 0.02 * share))
        << "node " << node.id << " leads " << counts.primaries[node.id] << ", share " << share;
  }
}

}  // namespace ringfort::ring
