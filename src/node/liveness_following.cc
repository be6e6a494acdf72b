// The following side of Liveness: what a node promises for a heartbeat, and what it answers.
#include <algorithm>
#include <utility>

#include "node/claims.h"
#include "node/liveness.h"
#include "wire/heartbeat_codec.h"

namespace ringfort::node {
namespace {

LedShards Decode(const google::protobuf::RepeatedPtrField<proto::LedShard>& leads) {
  LedShards led;
  led.reserve(static_cast<std::size_t>(leads.size()));
  for (const proto::LedShard& shard : leads) {
    led.emplace_back(ShardId(shard.shard()), Term(shard.term()));
  }
  std::sort(led.begin(), led.end());
  return led;
}

}  // namespace

void Liveness::OnHeartbeat(const env::PeerIdentity& from, const proto::Heartbeat& heartbeat) {
  Peer* peer = Find(from.node);
  // What an earlier process still had on its way would undo its successor's list.
  if (peer == nullptr || IsDown(from) || from.boot < peer->their_boot) return;
  peer->connected = true;  // Also of a link that came up before this node knew of any.
  // Boots of another directory are no measure; which one is there the newest connection says.
  if (!peer->their_incarnation.empty() && from.incarnation != peer->their_incarnation) return;
  // What a newer release may call worse is as bad as can be here.
  constexpr auto kWorst = static_cast<std::uint32_t>(storage::DiskRoom::kExhausted);
  peer->room = static_cast<storage::DiskRoom>(std::min(heartbeat.disk_room(), kWorst));
  const MonotonicTime now = services_.control->Now();
  clock_.Hear(from.node, heartbeat.wall_us(), now);
  const std::chrono::milliseconds log_wait(heartbeat.log_wait_ms());
  stall_limit_.Hear(from.node, log_wait, now);
  peer->log_hangs = stall_limit_.IsHanging(log_wait);
  peer->their_lease =
      std::max<Duration>(std::chrono::milliseconds(heartbeat.promise_ms()), kLeaseMin);
  const Duration promise =
      std::max(options_.lease, CrediblePromise(heartbeat.promise_ms(), options_.longest_promise));
  // It counts from now, also where the heartbeat has waited [liveness.polled].
  // First the promise, then the marks [liveness.mark-first]: a vote does it the other way round.
  const std::int64_t until = (now + promise).time_since_epoch().count();
  if (until > peer->promised_until_ns.load()) peer->promised_until_ns.store(until);

  peer->held_ack.reset();  // The new one says more.
  proto::HeartbeatAck ack;
  ack.set_sequence(heartbeat.sequence());
  ack.set_boot(from.boot.value());
  ack.set_list_version(heartbeat.list_version());
  const MonotonicTime arrived = EarliestArrival(*peer, now);
  ack.set_held_us(CountOf<std::chrono::microseconds>(now - arrived));
  peer->shutting_down = heartbeat.shutting_down();
  peer->lets_hold = options_.interval <= std::chrono::milliseconds(heartbeat.hold_max_ms());
  if (heartbeat.has_list()) TakeList(peer, from, heartbeat);
  if (peer->their_boot != from.boot || peer->their_version != heartbeat.list_version()) {
    ack.set_needs_list(true);
    return SendAck(from.node, ack);
  }
  const List named = NameNotFollowed(peer, now, &ack);
  if (named->empty() && peer->lets_hold) {
    peer->held_ack = std::move(ack);
    peer->held_at = arrived;
  } else {
    SendAck(from.node, ack);
  }
  OnLoops([node = from.node, arrived, list = peer->their_list,
           named](ShardLoop& loop) { loop.OnHeartbeat(node, arrived, list, named); },
          &Inbox::Keep);
}

Liveness::List Liveness::NameNotFollowed(Peer* peer, MonotonicTime now,
                                         proto::HeartbeatAck* ack) const {
  const std::vector<bool> hanging = HangingLoops(now);
  // While no mark changes, a heartbeat costs the same for any number of shards.
  std::pair look(peer->their_list, services_.cells->changes());
  if (look == peer->all_followed && std::ranges::count(hanging, true) == 0) return Nobody();
  auto named = std::make_shared<LedShards>();
  for (const auto& [shard, term] : *peer->their_list) {
    const replica::LivenessCell* cell = services_.cells->Find(shard);
    const ReplicaId hosted = cell == nullptr ? ReplicaId() : cell->replica();
    const bool present = hosted != ReplicaId();
    if (present && !hanging[LoopOf(shard)] && cell->Follows(term, peer->node)) continue;
    named->emplace_back(shard, present ? cell->term() : Term());
    proto::NotFollowed* name = ack->add_not_followed();
    name->set_shard(shard.value());
    name->set_term(named->back().second.value());
    name->set_replica(hosted.value());
  }
  if (!named->empty()) return named;
  peer->all_followed = std::move(look);
  return Nobody();
}

void Liveness::TakeList(Peer* peer, const env::PeerIdentity& from,
                        const proto::Heartbeat& heartbeat) {
  auto list = std::make_shared<LedShards>(Decode(heartbeat.leads()));
  auto unlisted = std::make_shared<LedShards>();
  std::set_difference(peer->their_list->begin(), peer->their_list->end(), list->begin(),
                      list->end(), std::back_inserter(*unlisted));
  peer->listed_by = from.incarnation;
  peer->their_boot = from.boot;
  peer->their_version = heartbeat.list_version();
  peer->their_list = std::move(list);
  if (unlisted->empty()) return;
  OnLoops([node = from.node, unlisted](ShardLoop& loop) { loop.OnUnlisted(node, *unlisted); });
}

void Liveness::SendAck(NodeId to, const proto::HeartbeatAck& ack) const {
  services_.transport->Send(to, env::Lane::kLiveness, wire::EncodePeerMessage(ack));
}

void Liveness::SendHeldAck(Peer* peer) {
  if (!peer->held_ack) return;
  peer->held_ack->set_held_us(
      CountOf<std::chrono::microseconds>(services_.control->Now() - peer->held_at));
  SendAck(peer->node, *peer->held_ack);
  peer->held_ack.reset();
}

}  // namespace ringfort::node
