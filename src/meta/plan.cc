#include "meta/plan.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "meta/node_sets.h"
#include "ring/meta_voters.h"
#include "ring/primary_load.h"
#include "ring/replan.h"

namespace ringfort::meta {
namespace {

// The strongest reason among the nodes that the shard leaves; that it has had too few copies is as
// strong as that one of them is lost.
ring::MoveCause CauseOf(const ring::ClusterMap& map, ShardId shard, const Nodes& from,
                        const Nodes& to) {
  const std::size_t wanted = shard == map.meta_shard() ? ring::kReplicasDefault : map.replicas;
  if (from.size() < std::min(wanted, to.size())) return ring::MoveCause::kRepair;
  ring::MoveCause cause = ring::MoveCause::kBalance;
  for (const NodeId id : from) {
    if (Contains(to, id)) continue;
    const ring::NodeInfo* node = map.FindNode(id);
    if (node == nullptr || node->lost) return ring::MoveCause::kRepair;
    if (node->state != ring::NodeState::kActive) cause = ring::MoveCause::kDrain;
  }
  return cause;
}

// A replacement stays one: an operator has named it.
bool IsStronger(ring::MoveCause cause, ring::MoveCause than) {
  return than == ring::MoveCause::kBalance ||
         (than == ring::MoveCause::kDrain && cause == ring::MoveCause::kRepair);
}

void SetTarget(ring::ClusterMap* map, ShardId shard, Nodes to) {
  Nodes& place = shard == map->meta_shard() ? map->meta : map->placement[shard.value()];
  if (IsSameSet(place, to)) {
    place = std::move(to);  // Another primary is preferred, perhaps: that moves no data.
    map->moves.erase(shard);
    return;
  }
  const auto [move, added] = map->moves.try_emplace(shard);
  const ring::MoveCause cause = CauseOf(*map, shard, place, to);
  const bool goes_on = !added && IsSameSet(move->second.to, to);
  if (!goes_on || IsStronger(cause, move->second.cause)) move->second.cause = cause;
  move->second.to = std::move(to);
}

// Not who is lost before it has its copy: that move would never end.
void KeepLost(const ring::ClusterMap& map, ShardId shard, const MoveStages& stages,
              const Nodes& from, std::size_t wanted, Nodes* to) {
  for (const NodeId id : from) {
    if (to->size() >= wanted) return;
    const ring::NodeInfo* node = map.FindNode(id);
    const bool stays = node != nullptr && node->lost && node->state == ring::NodeState::kActive;
    if (!stays || Contains(*to, id)) continue;
    if (Contains(map.PlaceOf(shard), id) || stages(shard) == MoveStage::kVoters) to->push_back(id);
  }
}

// These were to leave when there were nodes enough, and do when there are again. Who is lost comes
// last; who is lost and removed is not taken back.
void KeepLeaving(const ring::ClusterMap& map, ShardId shard, std::size_t most, Nodes* to) {
  const Nodes& target = map.TargetOf(shard);
  const std::size_t wanted = std::min(most, target.size());
  for (const bool lost : {false, true}) {
    for (const NodeId id : map.PlaceOf(shard)) {
      if (to->size() >= wanted) return;
      const ring::NodeInfo* node = map.FindNode(id);
      if (node == nullptr || node->lost != lost || Contains(*to, id)) continue;
      const bool stays = node->state == ring::NodeState::kDraining
                             ? !lost || !node->removing || Contains(target, id)
                             : lost && node->state == ring::NodeState::kActive;
      if (stays) to->push_back(id);
    }
  }
}

std::vector<ring::NodeInfo> Takers(const ring::ClusterMap& map) {
  std::vector<ring::NodeInfo> takers;
  std::ranges::copy_if(map.nodes, std::back_inserter(takers), TakesReplicas);
  return takers;
}

// Whether all of these take replicas.
bool AllTake(const ring::ClusterMap& map, const Nodes& nodes) {
  return std::ranges::all_of(nodes, [&](NodeId id) {
    const ring::NodeInfo* node = map.FindNode(id);
    return node != nullptr && TakesReplicas(*node);
  });
}

// Where a plan may start from at no loss: where the shard's copies are, or go to already.
const Nodes& StandsOn(const ring::ClusterMap& map, ShardId shard, const MoveStages& stages) {
  const Nodes& place = map.PlaceOf(shard);
  const auto found = map.moves.find(shard);
  if (found == map.moves.end()) return place;
  const ring::Move& move = found->second;
  const MoveStage stage = stages(shard);
  if (stage == MoveStage::kVoters) return move.to;
  if (stage == MoveStage::kNone) {
    // Whom an operator has named as the replacement is not to be found by a plan.
    const bool replaces =
        move.cause == ring::MoveCause::kReplace && !AllTake(map, Without(place, move.to));
    return replaces ? move.to : place;
  }
  const bool is_over = move.cause != ring::MoveCause::kBalance || !AllTake(map, move.to);
  return is_over && place.size() >= move.to.size() && AllTake(map, place) ? place : move.to;
}

bool HasZoneWithMajority(const ring::ClusterMap& map, const Nodes& voters) {
  return std::ranges::any_of(voters, [&](NodeId one) {
    const auto beside = [&](NodeId id) {
      return map.FindNode(id)->zone == map.FindNode(one)->zone;
    };
    return 2 * static_cast<std::size_t>(std::ranges::count_if(voters, beside)) > voters.size();
  });
}

// In the zones a, a, a, b, c three copies of a shard outlive any zone, and five voters would not.
Nodes SpreadVoters(const ring::ClusterMap& map, const std::vector<ring::NodeInfo>& takers,
                   const Nodes& voters) {
  Nodes most = ring::ChooseVoters(takers, voters, ring::kMetaVotersMax);
  if (map.replicas > ring::kReplicasDefault || !HasZoneWithMajority(map, most)) return most;
  Nodes fewer = ring::ChooseVoters(takers, voters, ring::kReplicasDefault);
  return HasZoneWithMajority(map, fewer) ? most : fewer;
}

Nodes PlanVoters(const ring::ClusterMap& map, const std::vector<ring::NodeInfo>& takers,
                 const MoveStages& stages, const Nodes& voters) {
  Nodes next = SpreadVoters(map, takers, voters);
  // Rather an even number of voters than one copy of the map.
  const std::size_t least = std::min<std::size_t>(voters.size(), ring::kReplicasDefault);
  for (const NodeId id : voters) {
    const bool stays = AllTake(map, {id}) && !Contains(next, id);
    if (stays && next.size() < least) next.push_back(id);
  }
  for (const ring::NodeInfo& node : takers) {
    if (next.size() < least && !Contains(next, node.id)) next.push_back(node.id);
  }
  // The preferred primary stays that, if it votes now and is chosen again.
  const auto preferred = std::ranges::find(next, voters.front());
  if (preferred != next.end() && Contains(map.meta, *preferred)) {
    std::rotate(next.begin(), preferred, preferred + 1);
  }
  KeepLost(map, map.meta_shard(), stages, voters, least, &next);
  return next;
}

// By shard, the meta group last; so is `start`.
std::vector<Nodes> PlanFrom(const ring::ClusterMap& map, const std::vector<ring::NodeInfo>& takers,
                            const MoveStages& stages, std::vector<Nodes> start,
                            bool accept_fewer_copies) {
  Nodes voters = PlanVoters(map, takers, stages, start.back());
  start.pop_back();
  std::vector<Nodes> planned = ring::Replan(takers, start, map.replicas);
  for (std::uint32_t shard = 0; shard < start.size(); ++shard) {
    KeepLost(map, ShardId(shard), stages, start[shard], map.replicas, &planned[shard]);
    if (!accept_fewer_copies) KeepLeaving(map, ShardId(shard), map.replicas, &planned[shard]);
  }
  if (!accept_fewer_copies) {
    KeepLeaving(map, map.meta_shard(), std::min(map.replicas, ring::kReplicasDefault), &voters);
  }
  planned.push_back(std::move(voters));
  return planned;
}

std::size_t CountCopies(const std::vector<Nodes>& from, const std::vector<Nodes>& to) {
  std::size_t copies = 0;
  for (std::size_t i = 0; i < from.size(); ++i) copies += Without(to[i], from[i]).size();
  return copies;
}

}  // namespace

void Replan(State* state, const MoveStages& stages, bool accept_fewer_copies) {
  ring::ClusterMap& map = state->map;
  const std::vector<ring::NodeInfo> takers = Takers(map);
  if (takers.empty()) return;
  std::vector<Nodes> standing;
  std::vector<Nodes> targets;
  for (ShardId shard; shard <= map.meta_shard(); ++shard) {
    standing.push_back(StandsOn(map, shard, stages));
    targets.push_back(map.TargetOf(shard));
  }
  std::vector<Nodes> planned = PlanFrom(map, takers, stages, targets, accept_fewer_copies);
  if (standing != targets) {
    std::vector<Nodes> anew = PlanFrom(map, takers, stages, standing, accept_fewer_copies);
    if (CountCopies(standing, anew) < CountCopies(standing, planned)) planned = std::move(anew);
  }
  for (ShardId shard; shard <= map.meta_shard(); ++shard) {
    SetTarget(&map, shard, std::move(planned[shard.value()]));
  }
}

void Substitute(State* state, NodeId from, NodeId to, const MoveStages& stages) {
  ring::ClusterMap& map = state->map;
  for (ShardId shard; shard <= map.meta_shard(); ++shard) {
    const bool begun = stages(shard) != MoveStage::kNone;
    Nodes nodes = begun ? map.TargetOf(shard) : map.PlaceOf(shard);
    const auto place = std::ranges::find(nodes, from);
    if (place == nodes.end() || Contains(nodes, to)) continue;
    *place = to;
    SetTarget(&map, shard, std::move(nodes));
    if (const auto move = map.moves.find(shard); move != map.moves.end()) {
      move->second.cause = ring::MoveCause::kReplace;
    }
  }
}

std::string EvenOutPrimaries(State* state, std::span<const std::uint64_t> load) {
  constexpr std::size_t kShiftsMax = 4;
  ring::ClusterMap& map = state->map;
  // It plans within the replicas of these nodes only.
  for (const Nodes& place : map.placement) {
    if (!AllTake(map, place)) return "";
  }
  std::string changed;
  const auto prefer = [&](ShardId shard, NodeId node) {
    Nodes& place = map.placement[shard.value()];
    const auto first = std::ranges::find(place, node);
    std::rotate(place.begin(), first, first + 1);
    changed += (changed.empty() ? "by load: shard " : ", shard ") + std::to_string(shard.value()) +
               " is led by node " + std::to_string(node.value());
  };
  for (const ring::PrimaryShift& shift :
       ring::EvenOutLoad(Takers(map), map.placement, load, kShiftsMax)) {
    prefer(shift.shard, shift.to);
    if (shift.back) prefer(*shift.back, shift.from);
  }
  return changed;
}

void CountVersion(const State& before, State* state) {
  if (state->map != before.map) state->map.version = before.map.version + 1;
}

}  // namespace ringfort::meta
