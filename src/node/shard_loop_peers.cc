// What a ShardLoop knows of its peers by their heartbeats, and how its replicas hear of it
// [liveness.quiesce].
#include <algorithm>
#include <utility>

#include "node/shard_loop.h"
#include "raft/quorum.h"

namespace ringfort::node {

MonotonicTime ShardLoop::LookAtPeers(MonotonicTime now) {
  MonotonicTime next = kForever;
  const auto look = [&](MonotonicTime heard_at, bool* is_overdue) {
    if (IsOverdue(heard_at, now)) {
      if (!std::exchange(*is_overdue, true)) ActivateAll();
    } else if (heard_at != kNever) {
      next = std::min(next, heard_at + options_.peer_unheard_max + Duration(1));
    }
  };
  for (auto& [node, peer] : peers_) {
    look(peer.heartbeat_at, &peer.is_heartbeat_overdue);
    look(std::max(peer.acknowledged_at, made_at_), &peer.is_unreachable);
  }
  return next;
}

// Who keeps it in its role must be heard of: the primary's node, or a majority's. As long as that
// is not so, its own timers run.
bool ShardLoop::CanQuiesce(const replica::Replica& replica, MonotonicTime now) const {
  if (!replica.IsQuiesced()) return false;
  const raft::Raft& raft = replica.raft();
  if (raft.role() != raft::Role::kPrimary) {
    return raft.HasLivePrimary(now) && IsListed(replica) &&
           Hears(replica.NodeOf(raft.primary()), &Peer::heartbeat_at, now);
  }
  return raft::QuorumHolds(raft.members(), [&](ReplicaId id) {
    return id == raft.self() || Hears(replica.NodeOf(id), &Peer::acknowledged_at, now);
  });
}

// Who is a member no more hears of its primary's node all the same, and must find out.
bool ShardLoop::IsListed(const replica::Replica& follower) const {
  const auto peer = peers_.find(follower.NodeOf(follower.raft().primary()));
  return peer != peers_.end() && peer->second.led != nullptr &&
         std::binary_search(peer->second.led->begin(), peer->second.led->end(),
                            std::pair(follower.shard(), follower.raft().term()));
}

bool ShardLoop::Hears(NodeId node, MonotonicTime Peer::* heard_at, MonotonicTime now) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.*heard_at != kNever &&
         !IsOverdue(peer->second.*heard_at, now);
}

bool ShardLoop::IsHeard(NodeId node) {
  inbox_.Read();
  return Hears(node, &Peer::acknowledged_at, Now());
}

bool ShardLoop::IsUnreachable(NodeId node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.is_unreachable;
}

// A snapshot for who is dead or frozen would hold its turn as long as the sender is patient.
std::shared_ptr<const void> ShardLoop::TakeSnapshotSlot(NodeId to) {
  return IsHeard(to) ? services_.take_snapshot_slot(to) : nullptr;
}

bool ShardLoop::Counts(Given* given, const LedShardsPtr& led, const LedShardsPtr& named,
                       ShardId shard, Term term) {
  if (given->led != led || given->named != named || given->term != term) {
    const std::pair listed(shard, term);
    const auto name = std::lower_bound(named->begin(), named->end(), std::pair(shard, Term()));
    given->led = led;
    given->named = named;
    given->term = term;
    given->counts = std::binary_search(led->begin(), led->end(), listed) &&
                    (name == named->end() || name->first != shard);
  }
  return given->counts;
}

// By the shard's members, not by the node's peers: those may be hundreds.
void ShardLoop::Refresh(Slot* slot) {
  inbox_.Read();
  replica::Replica& replica = *slot->replica;
  const raft::Raft& raft = replica.raft();
  const bool leads = raft.role() == raft::Role::kPrimary;
  const std::uint64_t before =
      std::exchange(leads ? slot->promises_heard : slot->heartbeats_heard, heard_);
  if (before == heard_) return;
  const ShardId shard = replica.shard();
  const Term term = raft.term();
  if (!leads) {
    const auto found = peers_.find(replica.NodeOf(raft.primary()));
    if (found == peers_.end()) return;
    const auto& [node, peer] = *found;
    if (peer.led != nullptr && peer.heartbeat_as > before &&
        Counts(&slot->heartbeats, peer.led, peer.named, shard, term)) {
      replica.OnHeartbeat(node, term, peer.heartbeat_at);
    }
    return;
  }
  raft::ForEachMember(raft.members(), [&](const raft::Member& member) {
    const auto found = peers_.find(member.node);
    if (found == peers_.end() || found->second.acknowledged_as <= before) return;
    const Peer& peer = found->second;
    const Acknowledged& acknowledged = peer.acknowledged;
    if (Counts(&slot->promises[member.node], acknowledged.led, acknowledged.named, shard, term)) {
      replica.OnPromise(peer.identity, term, acknowledged.sent_at, peer.acknowledged_at);
    }
  });
}

void ShardLoop::OnHeartbeat(NodeId from, MonotonicTime at, LedShardsPtr led, LedShardsPtr named) {
  Peer& peer = peers_[from];
  peer.led = std::move(led);
  peer.named = std::move(named);
  peer.heartbeat_at = at;
  peer.heartbeat_as = ++heard_;
  peer.is_heartbeat_overdue = false;
}

void ShardLoop::OnUnlisted(NodeId from, const LedShards& unlisted) {
  const MonotonicTime now = Now();
  for (const auto& [shard, term] : unlisted) {
    if (replica::Replica* replica = Find(shard)) replica->OnUnlisted(from, term, now);
  }
  peers_[from].led.reset();  // What it listed before is no sign of life any more.
}

void ShardLoop::OnAcknowledged(const env::PeerIdentity& from, MonotonicTime at,
                               Acknowledged acknowledged) {
  // A quiesced primary first learns until when the follower counted: CheckQuorum begins there.
  for (const auto& [shard, term] : *acknowledged.named) {
    if (Slot* const slot = SlotOf(shard)) Refresh(slot);
  }
  Peer& peer = peers_[from.node];
  peer.identity = from;
  peer.acknowledged = std::move(acknowledged);
  peer.acknowledged_at = at;
  peer.acknowledged_as = ++heard_;
  if (std::exchange(peer.is_unreachable, false)) ActivateAll();  // [liveness.unreachable]
  const LedShards& led = *peer.acknowledged.led;
  for (std::size_t i = 0; i < peer.acknowledged.named->size(); ++i) {
    const auto [shard, term] = (*peer.acknowledged.named)[i];
    replica::Replica* replica = Find(shard);
    if (replica == nullptr) continue;
    const bool current =
        std::binary_search(led.begin(), led.end(), std::pair(shard, replica->raft().term()));
    if (!current) continue;
    replica->OnReportedNotFollowing(from, term, peer.acknowledged.hosted[i],
                                    peer.acknowledged.sent_at, Now());
  }
}

void ShardLoop::OnNodeDown(NodeId node) {
  const MonotonicTime now = Now();
  down_.insert(node);
  ActivateAll();
  // Its last heartbeats are told first, and never afterwards.
  ForEach([&](replica::Replica& replica) { replica.OnNodeDown(node, now); });
  peers_[node].led.reset();
}

void ShardLoop::OnNodeConnected(NodeId node) {
  const MonotonicTime now = Now();
  down_.erase(node);
  for (Slot& slot : slots_) {
    if (slot.replica != nullptr) slot.replica->OnNodeConnected(node, now);
  }
}

void ShardLoop::OnLinked(NodeId node, env::DialNumber dial) {
  // What was made for the process of before must not reach the next one [log.trusted-again].
  if (pass_posted_) RunReadyPass();
  peers_[node].dial = dial;
  OnNodeConnected(node);
}

}  // namespace ringfort::node
