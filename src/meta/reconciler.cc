#include "meta/reconciler.h"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "features/features.h"
#include "meta/cut_links.h"
#include "meta/move_stage.h"
#include "meta/move_steps.h"
#include "meta/moved_nodes.h"
#include "meta/names.h"
#include "meta/node_sets.h"
#include "meta/plan.h"
#include "meta/void_copies.h"
#include "raft/quorum.h"

namespace ringfort::meta {
namespace {

// A dying disk still ends a sync now and then.
constexpr Duration kBackAfterStall = std::chrono::seconds(30);

using ring::Move;
using ring::MoveCause;
using ring::NodeInfo;
using ring::NodeState;

constexpr std::size_t kNamesMax = 16;

// A learner that becomes a voter by itself is the shard's own matter. Any other was to become one
// by a move, which may have been taken back since.
bool HasMisplacedMembers(const Nodes& place, const raft::Members& members) {
  const auto placed = [&](const raft::Member& member) { return Contains(place, member.node); };
  const auto takes_part = [&](NodeId node) {
    const auto is_there = [node](const raft::Member& member) { return member.node == node; };
    return std::ranges::any_of(members.voters, is_there) ||
           std::ranges::any_of(members.learners, [&](const raft::Member& learner) {
             return learner.promote && is_there(learner);
           });
  };
  return !std::ranges::all_of(members.voters, placed) ||
         !std::ranges::all_of(members.learners, placed) || !std::ranges::all_of(place, takes_part);
}

// Of one that moves, the move says what is to be done; of one that is changing, nothing is sure.
bool MayBeMisplaced(const ring::ClusterMap& map, ShardId shard, const LastShardReport* news) {
  return news != nullptr && !news->changing && !map.moves.contains(shard);
}

bool IsMisplaced(const ring::ClusterMap& map, ShardId shard, const LastShardReport* news) {
  if (!MayBeMisplaced(map, shard, news)) return false;
  const Nodes& place = map.PlaceOf(shard);
  return news->primary != place.front() || HasMisplacedMembers(place, news->members);
}

// It was begun anew, and the map does not say so yet.
bool HasNewEpoch(const ring::ClusterMap& map, ShardId shard, const LastShardReport* news) {
  return news != nullptr && news->members.epoch > map.EpochOf(shard);
}

class Round {
 public:
  Round(const State& state, const Reports& reports, const std::set<ShardId>& misplaced,
        MonotonicTime since, MonotonicTime now, const ReconcilerOptions& options)
      : before_(state),
        reports_(reports),
        misplaced_(misplaced),
        since_(since),
        now_(now),
        options_(options) {}

  Steps Run() {
    NoteNodes();
    NoteAddresses();
    NoteProtection();
    NoteEpochs();
    AvoidVoidCopies();
    NoteMisplaced();
    TakeMoves();
    steps_.slow_disks = FindSlowDisks(state().map, reports_, options_.slow_sync, now_);
    PreferPrimaries();
    RelieveSlowDisks();
    LeadAroundCutLinks();
    if (changed_) {
      CountVersion(before_, &*changed_);
      if (!(*changed_ == before_)) steps_.next = std::move(changed_);
    }
    return std::move(steps_);
  }

 private:
  [[nodiscard]] const State& state() const { return changed_ ? *changed_ : before_; }
  // Copied only now: most rounds change nothing.
  State& Edit() {
    if (!changed_) changed_ = before_;
    return *changed_;
  }

  // Nodes.

  // A node that is not heard counts with what the map says: it must be able to start again.
  void NoteProtection() {
    if (before_.map.feature_level < features::kProtection) return;
    auth::Protection least = auth::Protection::kTls;
    for (const NodeInfo& node : before_.map.nodes) {
      if (node.state == NodeState::kRemoved) continue;
      const LastNodeReport* const news = reports_.Of(node.id);
      least = std::min(least, news == nullptr ? before_.map.protection : news->protection);
    }
    if (least == before_.map.protection) return;
    Edit().map.protection = least;
    steps_.events.push_back("from now on nodes have to prove who they are by " +
                            std::string(auth::ProtectionName(least)));
  }

  void NoteNodes() {
    bool replan = false;
    for (std::size_t i = 0; i < before_.map.nodes.size(); ++i) replan = NoteNode(i) || replan;
    if (!replan) return;
    const auto stages = [this](ShardId shard) {
      return MoveStageOf(before_.map, shard, reports_.Of(shard));
    };
    Replan(&Edit(), stages);
    for (const auto& [node, why] : lost_now_) Event(Name(node) + " " + why + ": " + Repair(node));
    MisplacedShards anew;
    anew.LookAtAll(state().map, reports_);
    misplaced_ = anew.shards();
  }

  // True: the plan must be made anew.
  bool NoteNode(std::size_t i) {
    const NodeInfo& node = before_.map.nodes[i];
    const auto edit = [this, i]() -> NodeInfo& { return Edit().map.nodes[i]; };
    if (node.state == NodeState::kRemoved) return false;
    const LastNodeReport* news = reports_.Of(node.id);
    if (reports_.IsAlive(node.id, now_) && !reports_.IsStalled(node.id, now_)) {
      if (node.incarnation != news->identity.incarnation && node.state != NodeState::kJoining) {
        edit().incarnation = news->identity.incarnation;
        Event(Name(node.id) + " has another data directory than before");
      }
      if (node.state == NodeState::kJoining && node.incarnation == news->identity.incarnation) {
        edit().state = NodeState::kActive;
        Event(Name(node.id) + " is active");
        return true;
      }
      if (node.lost && news->stalled_at < now_ - kBackAfterStall) {
        edit().lost = false;
        Event(Name(node.id) + " is back");
        return true;
      }
    } else if (std::string why = WhyLost(node.id);
               !node.lost && node.state != NodeState::kJoining && !why.empty()) {
      edit().lost = true;
      lost_now_.emplace_back(node.id, std::move(why));
      return true;
    }
    if (node.removing && IsEmpty(node.id, news)) {
      edit().state = NodeState::kRemoved;
      edit().removing = false;
      edit().lost = false;
      Event(Name(node.id) + " was removed from the cluster");
    }
    return false;
  }

  // Of a node that is dead or stalled. Empty: it still has time [member.repair-after].
  [[nodiscard]] std::string WhyLost(NodeId node) const {
    const bool is_stalled = reports_.IsStalled(node, now_);
    const Duration out_for = reports_.OutFor(node, since_, now_);
    if (out_for <= options_.repair_after) return "";
    return (is_stalled ? "has waited for the disk of its log for " : "was not heard of for ") +
           Seconds(out_for);
  }

  void NoteAddresses() {
    for (const auto& [node, address] : MovedNodes(state().map, reports_, now_)) {
      const auto moved = std::ranges::find(Edit().map.nodes, node, &NodeInfo::id);
      moved->address = address;
      Event(Name(node) + " is now at " + address);
    }
  }

  // What the plan makes of the copies of a node that is lost.
  [[nodiscard]] std::string Repair(NodeId node) const {
    const ring::ClusterMap& map = state().map;
    std::size_t held = 0;
    std::size_t made = 0;
    for (ShardId shard; shard <= map.meta_shard(); ++shard) {
      if (!Contains(map.PlaceOf(shard), node)) continue;
      ++held;
      if (!Contains(map.TargetOf(shard), node)) ++made;
    }
    if (held == 0) return "it held no copies";
    if (made == held) return "its copies are made on other nodes";
    const std::string some = std::to_string(made) + " of its " + std::to_string(held) + " copies";
    return (made == 0 ? "no other node can take its copies"
                      : some + " are made on other nodes, no other can take the rest") +
           std::string(" (ringfortctl node add)");
  }

  // While a member is not whole its primary has no replica destroyed. Whether to wait for that
  // would not end: the plan keeps a lost voter, and nothing else is amiss. Every shard has a
  // report.
  [[nodiscard]] bool OnlyLostVotersAreAmiss() const {
    const ring::ClusterMap& map = state().map;
    bool one_is_kept = false;
    for (ShardId shard; shard <= map.meta_shard(); ++shard) {
      const LastShardReport& led = *reports_.Of(shard);
      for (const NodeId id :
           Without(NodesOf(led.members.voters), reports_.HealthyVoters(led, now_))) {
        const ring::NodeInfo* node = map.FindNode(id);
        if (node == nullptr || !node->lost || !Contains(map.TargetOf(shard), id)) return false;
        one_is_kept = true;
      }
    }
    return one_is_kept;
  }

  // A node that is gone ends, and nobody hears it any more: so every shard's own log must have
  // said that it is no member [member.removal], committed, or that might be taken back.
  [[nodiscard]] bool IsEmpty(NodeId node, const LastNodeReport* news) const {
    const bool alive = reports_.IsAlive(node, now_);
    if (!alive && reports_.SinceHeard(node, since_, now_) <= kDeadAfter) return false;
    // As long as it is drained, this is enough: each round would else look at nearly all shards.
    for (const ShardId shard : std::views::keys(state().map.moves)) {
      if (Contains(state().map.PlaceOf(shard), node)) return false;
    }
    for (std::uint32_t i = 0; i <= state().map.shards(); ++i) {
      const ShardId shard(i);
      if (Contains(state().map.PlaceOf(shard), node)) return false;
      if (Contains(state().map.TargetOf(shard), node)) return false;
      const LastShardReport* led = reports_.Of(shard);
      if (led == nullptr || led->changing || IsMember(led->members, node)) return false;
    }
    // Whose log hangs cannot destroy a replica.
    if (reports_.IsStalled(node, now_) && state().map.FindNode(node)->lost) return true;
    return !alive || news->replicas == 0 || OnlyLostVotersAreAmiss();
  }

  static bool IsMember(const raft::Members& members, NodeId node) {
    bool member = false;
    raft::ForEachMember(members,
                        [&](const raft::Member& one) { member = member || one.node == node; });
    return member;
  }

  // Nodes that come back learn from the map that their copies are void.
  void NoteEpochs() {
    std::string begun;
    std::size_t count = 0;
    for (const ShardId shard : misplaced_) {
      const LastShardReport* news = reports_.Of(shard);
      if (!HasNewEpoch(state().map, shard, news)) continue;
      Edit().map.epochs[shard] = news->members.epoch;
      if (++count > kNamesMax) continue;
      begun += (begun.empty() ? "" : ", ") + ShardName(state().map, shard) + " on " +
               Name(news->primary);
    }
    if (count > kNamesMax) begun += " and " + std::to_string(count - kNamesMax) + " more";
    if (!begun.empty()) Event("begun anew from one copy: " + begun);
  }

  void AvoidVoidCopies() {
    for (const ShardId shard : std::views::keys(before_.map.epochs)) {
      const LastShardReport* news = LedNow(shard);
      if (news == nullptr || news->changing) continue;
      Nodes to = TargetWithoutVoidCopies(state().map, shard, *news, reports_, now_);
      if (to == state().map.TargetOf(shard)) continue;
      Edit().map.moves.insert_or_assign(shard, Move{std::move(to), MoveCause::kRepair});
    }
  }

  // An order that was late, or a move that was taken back in its midst, may have left a member
  // where none should be, or none where one should: that is a move, too.
  void NoteMisplaced() {
    for (const ShardId shard : misplaced_) {
      const LastShardReport* news = reports_.Of(shard);
      if (!MayBeMisplaced(state().map, shard, news)) continue;
      const Nodes& place = state().map.PlaceOf(shard);
      if (!HasMisplacedMembers(place, news->members)) continue;
      const bool lacks_copies =
          news->members.epoch > 0 && news->members.voters.size() < place.size();
      const MoveCause cause = lacks_copies ? MoveCause::kRepair : MoveCause::kBalance;
      Edit().map.moves.emplace(shard, Move{place, cause});
    }
  }

  // Moves.

  // Those under way first, then the most endangered shards.
  void TakeMoves() {
    using Rank = std::tuple<bool, int, std::size_t, ShardId>;
    std::vector<Rank> order;
    for (const auto& [shard, move] : state().map.moves) {
      const LastShardReport* news = reports_.Of(shard);
      const bool begun = HasBegun(state().map, shard, news);
      const int urgency = move.cause == MoveCause::kRepair    ? 0
                          : move.cause == MoveCause::kBalance ? 2
                                                              : 1;
      const std::size_t healthy = news == nullptr ? 0 : reports_.HealthyVoters(*news, now_).size();
      order.emplace_back(!begun, urgency, urgency == 0 ? healthy : 0, shard);
      steps_.moves[shard].begun = begun;
      if (begun && LedNow(shard) != nullptr) moves_.Occupy(shard, move, *news);
    }
    std::ranges::sort(order);
    std::string done;
    std::size_t count = 0;
    for (const auto& [waits, urgency, healthy, shard] : order) {
      Progress* progress = &steps_.moves[shard];
      const LastShardReport* news = LedNow(shard);
      if (news == nullptr) {
        progress->stuck = "no node says that it leads the shard (see ringfortctl doctor)";
        continue;
      }
      if (!moves_.Take(shard, state().map.moves.at(shard), *news, progress)) continue;
      ring::ClusterMap& map = Edit().map;
      Nodes& place = shard == map.meta_shard() ? map.meta : map.placement[shard.value()];
      place = std::move(map.moves.at(shard).to);
      map.moves.erase(shard);
      steps_.moves.erase(shard);
      if (++count <= kNamesMax) done += (done.empty() ? "" : ", ") + ShardName(map, shard);
    }
    if (count > kNamesMax) done += " and " + std::to_string(count - kNamesMax) + " more";
    if (!done.empty()) Event("moved: " + done);
  }

  // What a dead node said last is no ground for a step, and holds nobody's turn.
  [[nodiscard]] const LastShardReport* LedNow(ShardId shard) const {
    const LastShardReport* news = reports_.Of(shard);
    return news != nullptr && reports_.IsAlive(news->primary, now_) ? news : nullptr;
  }

  // Primaries.

  void PreferPrimaries() {
    for (const ShardId shard : misplaced_) {
      const LastShardReport* news = reports_.Of(shard);
      if (!MayBeMisplaced(state().map, shard, news)) continue;
      const NodeId preferred = state().map.PlaceOf(shard).front();
      if (news->primary == preferred || !moves_.MayLead(preferred, storage::DiskRoom::kEnough))
        continue;
      if (!Contains(QuickVoters(*news), preferred)) continue;
      if (!cut_links().IsWorse(preferred, shard, *news))
        moves_.Give(shard, *news, TransferTo{preferred});
    }
  }

  // [liveness.slow-disk]
  void RelieveSlowDisks() {
    if (steps_.slow_disks.empty()) return;
    const std::set<ShardId> ordered = ShardsWithOrders();
    for (ShardId shard; shard <= state().map.meta_shard(); ++shard) {
      const LastShardReport* news = LedNow(shard);
      if (news == nullptr || !steps_.slow_disks.contains(news->primary)) continue;
      if (news->changing || ordered.contains(shard) || IsUnderWay(shard)) continue;
      Nodes successors = QuickVoters(*news);
      // Else each commit waits for a slow disk, whoever leads.
      if (2 * successors.size() <= news->members.voters.size()) continue;
      std::erase_if(successors,
                    [&](NodeId node) { return cut_links().IsWorse(node, shard, *news); });
      HandOver(shard, *news, std::move(successors));
    }
  }

  // [liveness.cut-link]
  void LeadAroundCutLinks() {
    const CutLinks cuts = cut_links();
    if (!cuts.AreThereAny()) return;
    const std::set<ShardId> ordered = ShardsWithOrders();
    for (ShardId shard; shard <= state().map.meta_shard(); ++shard) {
      const LastShardReport* news = LedNow(shard);
      if (news == nullptr || reports_.Of(news->primary)->unheard_peers.empty()) continue;
      if (news->changing || ordered.contains(shard)) continue;
      if (IsUnderWay(shard) && !cuts.HoldsMoveUp(shard, *news)) continue;
      if (shard == state().map.meta_shard() && !cuts.MayMoveMetaRole(news->primary)) continue;
      Nodes successors = QuickVoters(*news);
      std::erase_if(successors, [&](NodeId node) { return !cuts.StaysBetter(node, shard, *news); });
      HandOver(shard, *news, std::move(successors));
    }
  }

  // To one of these that stays in the shard and may lead, if there is any.
  void HandOver(ShardId shard, const LastShardReport& news, Nodes successors) {
    std::erase_if(successors, [&](NodeId node) {
      return !Contains(state().map.TargetOf(shard), node) ||
             !moves_.MayLead(node, storage::DiskRoom::kEnough);
    });
    if (successors.empty()) return;
    moves_.Give(shard, news, TransferTo{successors[shard.value() % successors.size()]});
  }

  [[nodiscard]] std::set<ShardId> ShardsWithOrders() const {
    return {std::from_range, steps_.orders | std::views::transform(&Order::shard)};
  }

  // Of its move. Another primary would begin the snapshots anew.
  [[nodiscard]] bool IsUnderWay(ShardId shard) const {
    const auto move = steps_.moves.find(shard);
    return move != steps_.moves.end() && move->second.begun;
  }

  [[nodiscard]] CutLinks cut_links() const { return {state().map, reports_, now_}; }

  [[nodiscard]] Nodes QuickVoters(const LastShardReport& news) const {
    Nodes voters = reports_.HealthyVoters(news, now_);
    std::erase_if(voters, [this](NodeId node) { return steps_.slow_disks.contains(node); });
    return voters;
  }

  void Event(std::string what) { steps_.events.push_back(std::move(what)); }

  const State& before_;
  /// None while it is as before.
  std::optional<State> changed_;
  const Reports& reports_;
  std::set<ShardId> misplaced_;
  const MonotonicTime since_;
  const MonotonicTime now_;
  const ReconcilerOptions& options_;
  Steps steps_;
  MoveSteps moves_{before_, reports_, now_, options_, &steps_.orders};
  /// Each with its WhyLost().
  std::vector<std::pair<NodeId, std::string>> lost_now_;
};

}  // namespace

void MisplacedShards::LookAtAll(const ring::ClusterMap& map, const Reports& reports) {
  shards_.clear();
  for (ShardId shard; shard <= map.meta_shard(); ++shard) {
    if (IsMisplaced(map, shard, reports.Of(shard)) || HasNewEpoch(map, shard, reports.Of(shard))) {
      shards_.insert(shards_.end(), shard);
    }
  }
}

void MisplacedShards::LookAt(const ring::ClusterMap& map, const Reports& reports,
                             const std::set<ShardId>& shards) {
  for (const ShardId shard : shards) {
    if (IsMisplaced(map, shard, reports.Of(shard)) || HasNewEpoch(map, shard, reports.Of(shard))) {
      shards_.insert(shard);
    } else {
      shards_.erase(shard);
    }
  }
}

Steps Reconcile(const State& state, const Reports& reports, const std::set<ShardId>& misplaced,
                MonotonicTime since, MonotonicTime now, const ReconcilerOptions& options) {
  return Round(state, reports, misplaced, since, now, options).Run();
}

}  // namespace ringfort::meta
