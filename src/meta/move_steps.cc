#include "meta/move_steps.h"

#include <algorithm>
#include <string>
#include <utility>

#include "meta/names.h"

namespace ringfort::meta {
namespace {

std::string Mebibytes(std::uint64_t bytes) {
  return std::to_string(bytes >> 20) + " MiB";
}

}  // namespace

// A move fills its new nodes, from the shard's primary. One that can fill none holds no turn.
void MoveSteps::Occupy(ShardId shard, const ring::Move& move, const LastShardReport& news) {
  const Nodes voters = NodesOf(news.members.voters);
  const std::optional<Nodes> part = PartWithinReach(shard, move, news);
  if (part && part->size() == voters.size()) return;
  Nodes filled = Without(part.value_or(move.to), voters);
  const auto is_hindered = [&](NodeId node) {
    return !Hindrance(shard, news, node).empty() || WaitsForRoom(news, node);
  };
  if (std::ranges::any_of(filled, is_hindered)) {
    // It may wait for long, so only what is still being sent counts [member.moves-go-on].
    std::erase_if(filled, [&](NodeId node) {
      const FollowerReport* learner = news.Find(node);
      return learner == nullptr || learner->caught_up || is_hindered(node);
    });
    if (filled.empty()) return;
  }
  TakeTurns(news, filled);
}

void MoveSteps::TakeTurns(const LastShardReport& news, const Nodes& filled) {
  for (const NodeId node : filled) ++busy_[node];
  ++busy_[news.primary];
}

// The target of a shard that was begun anew may have a node that is dead, or keeps a void copy
// which is to be discarded only after the others are whole. All or nothing would leave it at one
// copy.
std::optional<Nodes> MoveSteps::PartWithinReach(ShardId shard, const ring::Move& move,
                                                const LastShardReport& news) const {
  Nodes part = NodesOf(news.members.voters);
  if (news.members.epoch == 0 || part.size() >= move.to.size()) return std::nullopt;
  bool is_all = true;
  for (const NodeId node : Without(move.to, part)) {
    const bool can = Hindrance(shard, news, node).empty();
    if (can) part.push_back(node);
    is_all = is_all && can;
  }
  return is_all ? std::nullopt : std::optional(part);
}

bool MoveSteps::Take(ShardId shard, const ring::Move& move, const LastShardReport& news,
                     Progress* progress) {
  const std::optional<Nodes> part = PartWithinReach(shard, move, news);
  const bool gains = part && part->size() > news.members.voters.size();
  return TakeTo(shard, gains ? ring::Move{*part, move.cause} : move, news, progress);
}

bool MoveSteps::IsBusy(const LastShardReport& news, const Nodes& filled) const {
  const auto busy = [this](NodeId node) {
    const auto found = busy_.find(node);
    return found != busy_.end() && found->second >= options_.moves_per_node;
  };
  return busy(news.primary) || std::ranges::any_of(filled, busy);
}

bool MoveSteps::TakeTo(ShardId shard, const ring::Move& move, const LastShardReport& news,
                       Progress* progress) {
  const raft::Members& members = news.members;
  const Nodes voters = NodesOf(members.voters);
  const Nodes learners = NodesOf(members.learners);
  progress->stuck = news.refused;
  if (news.changing) {
    progress->stage = "changing the voters";
    return false;
  }
  const Nodes fresh = Without(move.to, voters);
  if (const Nodes missing = Without(fresh, learners); !missing.empty()) {
    if (!progress->begun && !MayBegin(news, missing, progress)) return false;
    for (const NodeId node : missing) {
      if (IsHindered(shard, news, node, progress)) return false;
    }
    if (!progress->begun) TakeTurns(news, missing);
    progress->begun = true;
    progress->stage = "adding learners";
    SetMembers change{voters, {}};
    for (const raft::Member& learner : members.learners) {
      if (Contains(move.to, learner.node)) {
        change.learners.emplace_back(learner.node, learner.incarnation);
      }
    }
    for (const NodeId node : missing) {
      change.learners.emplace_back(node, reports_.Of(node)->identity.incarnation);
    }
    Give(shard, news, std::move(change));
    return false;
  }
  if (!progress->begun && fresh.empty() && state_.paused) {
    progress->stage = "paused";
    return false;
  }
  if (!HaveCaughtUp(shard, news, fresh, progress)) return false;
  if (IsSameSet(voters, move.to)) {
    if (learners.empty()) return true;
    Give(shard, news, SetMembers{voters, {}});
    return false;
  }
  ChangeVoters(shard, move, news, fresh, progress);
  return false;
}

bool MoveSteps::MayBegin(const LastShardReport& news, const Nodes& missing,
                         Progress* progress) const {
  progress->stage = state_.paused ? "paused" : "waits for its turn";
  return !state_.paused && !IsBusy(news, missing);
}

std::string MoveSteps::Hindrance(ShardId shard, const LastShardReport& news, NodeId node) const {
  if (!reports_.IsAlive(node, now_))
    return Name(node) + " does not answer (start it, or remove it)";
  if (reports_.IsStalled(node, now_)) {
    return "the log of " + Name(node) +
           " waits for its disk (look at that disk, or remove the node)";
  }
  if (reports_.IsCut(news.primary, node, now_)) {
    return Name(node) + " and its primary, " + Name(news.primary) +
           ", do not hear each other (look at the network between them)";
  }
  const LastNodeReport& there = *reports_.Of(node);
  if (there.voids.contains(shard)) {
    return Name(node) + " keeps a void copy of it (ringfortctl shard " +
           ShardWord(state_.map, shard) + " discard-void --node=" + std::to_string(node.value()) +
           ")";
  }
  const std::uint64_t needed = news.data_bytes + options_.reserve_bytes;
  // A learner may have taken most of that already.
  const FollowerReport* learner = news.Find(node);
  const bool has_room =
      learner != nullptr
          ? learner->caught_up || there.room != storage::DiskRoom::kExhausted
          : there.room == storage::DiskRoom::kEnough && there.disk_spare_bytes >= needed;
  return has_room ? "" : NoRoom(news, node);
}

// A snapshot that has filled the disk is given up, and its files go. The next one finds no room.
// Nor is one taken that would eat of the reserve, though the disk is not full.
bool MoveSteps::WaitsForRoom(const LastShardReport& news, NodeId node) const {
  const FollowerReport* learner = news.Find(node);
  if (learner == nullptr || learner->caught_up || learner->sent_bytes > 0) return false;
  const LastNodeReport& there = *reports_.Of(node);
  return there.room != storage::DiskRoom::kEnough || there.disk_spare_bytes < learner->total_bytes;
}

std::string MoveSteps::NoRoom(const LastShardReport& news, NodeId node) const {
  const LastNodeReport& there = *reports_.Of(node);
  const std::string what_to_do = " (free space there, or raise the others' weights)";
  if (there.room != storage::DiskRoom::kEnough) {
    return "the disk of " + Name(node) + " is full, with " + Mebibytes(there.disk_free_bytes) +
           " free" + what_to_do;
  }
  return "the disk of " + Name(node) + " has " + Mebibytes(there.disk_spare_bytes) +
         " free beyond its reserve, the move needs " +
         Mebibytes(news.data_bytes + options_.reserve_bytes) + what_to_do;
}

bool MoveSteps::IsHindered(ShardId shard, const LastShardReport& news, NodeId node,
                           Progress* progress) const {
  std::string why = Hindrance(shard, news, node);
  if (why.empty()) return false;
  progress->stuck = std::move(why);
  return true;
}

bool MoveSteps::HaveCaughtUp(ShardId shard, const LastShardReport& news, const Nodes& fresh,
                             Progress* progress) const {
  for (const NodeId node : fresh) {
    const FollowerReport* follower = news.Find(node);
    if (follower != nullptr && follower->caught_up) continue;
    progress->stage = "copying";
    if (!IsHindered(shard, news, node, progress) && WaitsForRoom(news, node)) {
      progress->stuck = NoRoom(news, node);
    }
    return false;
  }
  return true;
}

void MoveSteps::ChangeVoters(ShardId shard, const ring::Move& move, const LastShardReport& news,
                             const Nodes& fresh, Progress* progress) {
  progress->stage = "changing the voters";
  const Nodes healthy = reports_.HealthyVoters(news, now_);
  Nodes healthy_then = fresh;
  for (const NodeId node : healthy) {
    if (Contains(move.to, node)) healthy_then.push_back(node);
  }
  const std::size_t wanted = std::min(healthy.size(), move.to.size());
  if (healthy_then.size() < wanted || healthy_then.size() * 2 <= move.to.size()) {
    progress->stuck = "of its new voters only " + std::to_string(healthy_then.size()) +
                      " are healthy (bring the others back, or remove them)";
    return;
  }
  if (!Contains(move.to, news.primary)) {
    // Where all disks are full, a full one leads as well as the one that is to be emptied.
    const LastNodeReport* leads_now = reports_.Of(news.primary);
    const storage::DiskRoom worst =
        leads_now == nullptr ? storage::DiskRoom::kEnough : leads_now->room;
    const bool fresh_may_lead =
        std::ranges::any_of(fresh, [&](NodeId node) { return MayLead(node, worst); });
    bool waits = false;
    for (const NodeId node : move.to) {
      if (!Contains(healthy, node) || reports_.IsStalled(node, now_)) continue;
      const auto is_cut = [&](NodeId one) { return reports_.IsCut(node, one, now_); };
      if (std::ranges::any_of(fresh, is_cut)) continue;  // It could not end the move.
      // Not for room on a disk: the moves that would make it wait for this one.
      waits = waits || !fresh_may_lead || !MayLead(node, storage::DiskRoom::kExhausted);
      if (!MayLead(node, worst)) continue;
      progress->stage = "handing the role over";
      Give(shard, news, TransferTo{node});
      return;
    }
    if (waits) {
      progress->stuck =
          "none of its new voters may lead now: they have just been started, lag, are "
          "being stopped, or their disks are full (it goes on when one may)";
      return;
    }
    // Without any, the primary steps aside by itself when it is a member no more.
  }
  Give(shard, news, SetMembers{move.to, {}});
}

bool MoveSteps::MayLead(NodeId node, storage::DiskRoom worst) const {
  const LastNodeReport* news = reports_.Of(node);
  return news != nullptr && !news->shutting_down && news->room <= worst &&
         !reports_.IsStalled(node, now_) && now_ - news->since >= options_.settled_after &&
         (news->ready || CannotBeReady(node));
}

// [member.moves-go-on]
bool MoveSteps::CannotBeReady(NodeId node) const {
  const auto is_cut = [&](NodeId peer) { return reports_.IsCut(node, peer, now_); };
  if (std::ranges::any_of(reports_.Of(node)->unheard_peers, is_cut)) return true;
  if (!without_majority_) {
    without_majority_.emplace();
    const auto works = [this](NodeId one) {
      return reports_.IsAlive(one, now_) && !reports_.IsStalled(one, now_);
    };
    for (ShardId shard; shard <= state_.map.meta_shard(); ++shard) {
      const Nodes& place = state_.map.PlaceOf(shard);
      const auto working = static_cast<std::size_t>(std::ranges::count_if(place, works));
      if (2 * working <= place.size()) without_majority_->insert(place.begin(), place.end());
    }
  }
  return without_majority_->contains(node);
}

}  // namespace ringfort::meta
