#include "node/liveness.h"

#include <algorithm>
#include <utility>

#include "node/claims.h"
#include "wire/heartbeat_codec.h"

namespace ringfort::node {
namespace {

// Heartbeats that wait for their answer: those of three leases, and so many more. The answer to
// any other counts for nothing.
constexpr std::size_t kSentMax = 64;
// After so many without an answer the link may be dead, and TCP would find out late.
constexpr int kUnansweredMax = 3;
// An answer that took longer says nothing of the network: a machine was suspended.
constexpr Duration kRoundTripMax = std::chrono::minutes(1);
// So often nothing waits for two beats: round trips and the clocks of peers are measured then.
// Within the time for which ClusterClock keeps what it has heard.
constexpr Duration kMeasurePause = std::chrono::seconds(5);

}  // namespace

const Liveness::List& Liveness::Nobody() {
  static const List nobody = std::make_shared<const LedShards>();
  return nobody;
}

Liveness::Liveness(LivenessOptions options, NodeId self, BootNumber boot, Services services)
    : options_(options),
      self_(self),
      boot_(boot),
      services_(std::move(services)),
      clock_(services_.wall, services_.control->Now()) {
  tables_.push_back(std::make_unique<const PeerTable>());
  table_ = tables_.back().get();
}

void Liveness::SetPeers(const std::vector<NodeId>& nodes) {
  EndPolling();
  clock_.SetPeers(nodes);
  stall_limit_.SetPeers(nodes);
  for (const auto& [node, peer] : peers()) {
    peer->linked = std::ranges::contains(nodes, node);
    if (!peer->linked) peer->connected = false;
  }
  PeerTable next = peers();
  for (const NodeId node : nodes) {
    if (node != self_ && !next.contains(node)) next.emplace(node, std::make_shared<Peer>(node));
  }
  if (next.size() == peers().size()) return;
  lists_stale_ = true;
  tables_.push_back(std::make_unique<const PeerTable>(std::move(next)));
  table_.store(tables_.back().get(), std::memory_order_release);
}

Liveness::Peer* Liveness::Find(NodeId node) const {
  const PeerTable& table = peers();  // Once: the next look may give another.
  const auto found = table.find(node);
  return found == table.end() ? nullptr : found->second.get();
}

MonotonicTime Liveness::PromisedUntil(NodeId node) const {
  const Peer* peer = Find(node);
  return peer == nullptr ? kNever : MonotonicTime(Duration(peer->promised_until_ns.load()));
}

MonotonicTime Liveness::AcknowledgedAt(NodeId node) const {
  const Peer* peer = Find(node);
  return peer == nullptr ? kNever : MonotonicTime(Duration(peer->acknowledged_at_ns.load()));
}

Duration Liveness::RoundTripTo(NodeId node) const {
  const Peer* peer = Find(node);
  return peer == nullptr ? Duration(0) : Duration(peer->round_trip_ns);
}

storage::DiskRoom Liveness::RoomOf(NodeId node) const {
  const Peer* peer = Find(node);
  return peer == nullptr ? storage::DiskRoom::kEnough : peer->room.load();
}

bool Liveness::IsLogHanging(NodeId node) const {
  const Peer* peer = Find(node);
  return peer != nullptr && peer->log_hangs;
}

bool Liveness::IsDown(const env::PeerIdentity& from) const {
  const Peer* peer = Find(from.node);
  return peer != nullptr && from.incarnation == peer->gone.incarnation &&
         from.boot <= peer->gone.boot;
}

std::vector<NodeId> Liveness::ConnectedPeers() const {
  std::vector<NodeId> connected;
  for (const auto& [node, peer] : peers()) {
    if (peer->connected) connected.push_back(node);
  }
  return connected;
}

std::vector<NodeId> Liveness::UnheardPeers(Duration time, MonotonicTime now) const {
  std::vector<NodeId> unheard;
  for (const auto& [node, peer] : peers()) {
    if (peer->linked && AcknowledgedAt(node) < now - time) unheard.push_back(node);
  }
  return unheard;
}

bool Liveness::IsShuttingDown(NodeId node) const {
  const Peer* peer = Find(node);
  return peer != nullptr && peer->shutting_down.load();
}

// The leading side.

void Liveness::Start() {
  Beat();
}

void Liveness::Stop() {
  stopped_ = true;
  EndPolling();
}

void Liveness::Leave() {
  shutting_down_ = true;
  EndPolling();
}

// [liveness.polled]
void Liveness::PollPeers() {
  std::uint64_t activity = 0;
  for (const ShardLoop* loop : services_.loops) activity += loop->activity();
  const bool is_idle = std::exchange(activity_, activity) == activity && !shutting_down_;
  for (const auto& [node, peer] : peers()) {
    const MonotonicTime now = services_.control->Now();
    const auto may_wait = [&] {
      return is_idle && peer->linked && peer->lets_hold && !peer->shutting_down &&
             CanWaitFor(*peer, now);
    };
    if (peer->polled_at == kForever && !may_wait()) continue;
    services_.transport->Poll(node);
    if (may_wait()) {  // Also by what it has just said.
      peer->polled_at = now;
      is_polling_ = true;
    } else {
      peer->polled_at = kForever;
      services_.transport->EndPolling(node);
    }
  }
}

// Peer::polled_at stays until the next beat: what is delivered first has waited.
void Liveness::EndPolling() {
  if (!std::exchange(is_polling_, false)) return;
  for (const auto& [node, peer] : peers()) services_.transport->EndPolling(node);
}

MonotonicTime Liveness::EarliestArrival(const Peer& peer, MonotonicTime now) const {
  return std::clamp(peer.polled_at, now - options_.interval, now);
}

void Liveness::Beat() {
  if (stopped_) return;
  PollPeers();
  const MonotonicTime now = services_.control->Now();
  const bool is_own_beat = now >= own_beat_at_;
  own_beat_at_ = NextMultiple(now, options_.interval);
  MonotonicTime next = own_beat_at_;
  for (const auto& [node, peer] : peers()) {
    if (!peer->linked) continue;
    if (is_own_beat) DoubtLink(peer.get());
    // A peer with shorter times would take this node for dead between two of its beats.
    const Duration needed = peer->their_lease / kBeatsOfALease;
    if (needed < options_.interval && now < PromisedUntil(node))
      next = std::min(next, now + needed);
  }
  SendAll();
  services_.control->RunAt(next, [this] { Beat(); });
}

// Counted in beats, not in messages: an answer comes within a beat, or two where it waits.
void Liveness::DoubtLink(Peer* peer) {
  // While the peer replaces its own connection, its answers are lost for a round trip. Far nodes
  // would take turns at that for ever.
  if (peer->unanswered_beats >= kUnansweredMax + 2 * RoundTripTo(peer->node) / options_.interval) {
    services_.transport->Redial(peer->node, env::Lane::kLiveness);
  }
  ++peer->unanswered_beats;
}

void Liveness::SetLeads(ShardId shard, std::optional<Term> term, std::vector<NodeId> peers) {
  std::ranges::sort(peers);
  services_.control->Post([this, shard, term, peers = std::move(peers)] {
    if (term) {
      // Most changes of members change no list, and the answer to a heartbeat may name thousands.
      const Led led{*term, peers};
      if (std::exchange(leads_[shard], led) == led) return;
    } else {
      leads_.erase(shard);
    }
    lists_stale_ = true;
    SendSoon();
  });
}

void Liveness::SendSoon() {
  EndPolling();
  if (send_posted_ || stopped_) return;
  send_posted_ = true;
  services_.control->Post([this] {
    send_posted_ = false;
    if (!stopped_) SendAll();
  });
}

std::vector<bool> Liveness::HangingLoops(MonotonicTime now) const {
  std::vector<bool> hanging;
  const bool stalled = DiskStalled();
  for (const ShardLoop* loop : services_.loops) hanging.push_back(stalled || loop->Hangs(now));
  return hanging;
}

void Liveness::RebuildLists(MonotonicTime now) {
  std::vector<bool> left_out = HangingLoops(now);
  if (!lists_stale_ && left_out == left_out_) return;
  lists_stale_ = false;
  left_out_ = std::move(left_out);
  for (const auto& [node, peer] : peers()) {
    auto list = std::make_shared<LedShards>();
    for (const auto& [shard, led] : leads_) {
      if (left_out_[LoopOf(shard)]) continue;
      const bool member = std::ranges::contains(led.peers, node);
      if (member) list->emplace_back(shard, led.term);
    }
    if (*list == *peer->list) continue;
    peer->list = std::move(list);
    ++peer->version;
  }
}

void Liveness::SendAll() {
  const MonotonicTime now = services_.control->Now();
  RebuildLists(now);
  // After the lists: where the limit falls, primaries step down before they are unlisted.
  stall_limit_.Look(services_.log->stalled_for(), now);
  const std::uint64_t wall_us = clock_.Look(now);
  for (const auto& [node, peer] : peers()) {
    if (peer->linked) SendTo(peer.get(), wall_us);
  }
}

// [liveness.held-ack]. Two intervals and a round trip then pass until a lease is renewed, and three
// where the answer waits for a poll. A twentieth of the lease is for the drift of clocks.
bool Liveness::CanWaitFor(const Peer& peer, MonotonicTime now) const {
  const Duration round_trip(peer.round_trip_ns);
  return round_trip > Duration(0) &&
         3 * (options_.interval + round_trip) < options_.lease * 19 / 20 &&
         now.time_since_epoch() % kMeasurePause >= 2 * options_.interval &&
         std::ranges::all_of(services_.loops, &ShardLoop::is_idle);
}

void Liveness::SendTo(Peer* peer, std::uint64_t wall_us) {
  SendHeldAck(peer);
  // The lease counts from here: before the message can leave.
  const MonotonicTime now = services_.control->Now();
  proto::Heartbeat heartbeat;
  heartbeat.set_sequence(++peer->sequence);
  heartbeat.set_promise_ms(CountOf<std::chrono::milliseconds>(options_.lease));
  heartbeat.set_disk_room(static_cast<std::uint32_t>(services_.own_room()));
  heartbeat.set_list_version(peer->version);
  heartbeat.set_shutting_down(shutting_down_);
  heartbeat.set_wall_us(wall_us);
  heartbeat.set_log_wait_ms(CountOf<std::chrono::milliseconds>(stall_limit_.own_wait()));
  if (peer->acknowledged_version != peer->version) {
    heartbeat.set_has_list(true);
    for (const auto& [shard, term] : *peer->list) {
      proto::LedShard* led = heartbeat.add_leads();
      led->set_shard(shard.value());
      led->set_term(term.value());
    }
  } else if (CanWaitFor(*peer, now)) {
    heartbeat.set_hold_max_ms(CountOf<std::chrono::milliseconds>(options_.interval));
  }
  const Duration timeout = kLeasesOfATimeout * options_.lease;
  const std::size_t most = kSentMax + static_cast<std::size_t>(timeout / options_.interval);
  // Each new role sends one: the oldest may still be answered in time.
  if (peer->sent.size() >= most && now - peer->sent.front().at > timeout) peer->sent.pop_front();
  if (peer->sent.size() < most) {
    peer->sent.push_back({peer->sequence, now, peer->list, heartbeat.hold_max_ms() > 0});
  }
  services_.transport->Send(peer->node, env::Lane::kLiveness, wire::EncodePeerMessage(heartbeat));
}

bool Liveness::IsCredibleTerm(ShardId shard, Term term) const {
  const replica::LivenessCell* cell = services_.cells->Find(shard);
  return cell == nullptr || IsCredible(cell->term(), term);
}

void Liveness::OnAck(const env::PeerIdentity& from, const proto::HeartbeatAck& ack) {
  Peer* peer = Find(from.node);
  if (peer == nullptr || ack.boot() != boot_.value()) return;
  peer->unanswered_beats = 0;
  const MonotonicTime now = services_.control->Now();
  peer->acknowledged_at_ns = now.time_since_epoch().count();
  while (!peer->sent.empty() && peer->sent.front().sequence < ack.sequence())
    peer->sent.pop_front();
  if (peer->sent.empty() || peer->sent.front().sequence != ack.sequence()) return;
  const Sent sent = std::move(peer->sent.front());
  peer->sent.pop_front();
  constexpr std::int64_t kWeight = 8;
  const std::int64_t took = (now - sent.at).count();
  const std::int64_t before = peer->round_trip_ns;
  // Nobody knows how long a message has waited for a poll, there or here: held_us is only a bound.
  const bool has_waited = sent.lets_hold || ack.held_us() > 0 || peer->polled_at != kForever;
  if (!has_waited && took > 0 && now - sent.at < kRoundTripMax) {
    peer->round_trip_ns = before == 0 ? took : before + (took - before) / kWeight;
  }
  if (ack.needs_list()) {
    peer->acknowledged_version = 0;
    SendSoon();
    return;
  }
  peer->acknowledged_version = ack.list_version();
  std::map<ShardId, std::pair<Term, ReplicaId>> names;
  for (const proto::NotFollowed& name : ack.not_followed()) {
    if (!IsCredibleTerm(ShardId(name.shard()), Term(name.term()))) {
      // It follows nobody then: without its term, it is named all the same.
      services_.refuse(from.node, "a term of a shard that cannot be true");
      names.emplace(ShardId(name.shard()), std::pair(Term(), ReplicaId(name.replica())));
      continue;
    }
    names.emplace(ShardId(name.shard()), std::pair(Term(name.term()), ReplicaId(name.replica())));
  }
  Acknowledged acknowledged{sent.at, sent.list, Nobody(), {}};
  if (!names.empty()) {
    auto named = std::make_shared<LedShards>();
    for (const auto& [shard, name] : names) {
      named->emplace_back(shard, name.first);
      acknowledged.hosted.push_back(name.second);
    }
    acknowledged.named = std::move(named);
  }
  OnLoops([from, at = EarliestArrival(*peer, now),
           acknowledged](ShardLoop& loop) { loop.OnAcknowledged(from, at, acknowledged); },
          names.empty() ? &Inbox::Keep : &Inbox::Offer);
}

// Connections.

void Liveness::OnConnected(const env::PeerIdentity& identity) {
  Peer* peer = Find(identity.node);
  if (peer == nullptr) return;
  if (IsDown(identity)) peer->gone.boot = identity.boot - 1;  // It was not, after all.
  peer->their_incarnation = identity.incarnation;
  if (std::exchange(peer->listed_by, identity.incarnation) != identity.incarnation) {
    // Another directory stands in its place: what the one before led, it leads no more.
    const List before = std::exchange(peer->their_list, Nobody());
    peer->their_boot = BootNumber();
    peer->their_version = 0;
    OnLoops([node = identity.node, before](ShardLoop& loop) { loop.OnUnlisted(node, *before); });
  }
  peer->connected = true;
  peer->acknowledged_version = 0;
  peer->sent.clear();
  peer->held_ack.reset();  // Another directory may count the same boots and sequences.
  peer->unanswered_beats = 0;
  OnLoops([node = identity.node](ShardLoop& loop) { loop.OnNodeConnected(node); });
  SendSoon();
}

void Liveness::OnProcessDown(const env::PeerIdentity& gone) {
  Peer* peer = Find(gone.node);
  if (peer == nullptr) return;
  if (!IsDown(gone)) peer->gone = gone;
  peer->connected = false;
  OnLoops([node = gone.node](ShardLoop& loop) { loop.OnNodeDown(node); });
}

}  // namespace ringfort::node
