// What peers say, and whether it counts.
#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "node/claims.h"
#include "node/node.h"
#include "raft/members.h"
#include "wire/command_codec.h"
#include "wire/heartbeat_codec.h"
#include "wire/peer_parts.h"
#include "wire/raft_batch.h"

namespace ringfort::node {
namespace {

/// So long after a start an answer may still be to an earlier process of this node.
constexpr Duration kLateAnswerMax = std::chrono::seconds(10);

FeatureLevel LevelOf(raft::MembersFormat format) {
  return format == raft::MembersFormat::kPlain ? FeatureLevel() : features::kMembers1;
}

FeatureLevel LevelOf(const raft::Entry& entry) {
  if (entry.kind == raft::EntryKind::kMembers) {
    const auto members = raft::DecodeMembers(entry.data.view());
    return members.ok() ? LevelOf(members->format) : FeatureLevel();
  }
  return wire::LevelOfCommand(entry.data.view());
}

/// The level of the newest entry that the message brings.
FeatureLevel LevelOf(const raft::Message& message) {
  FeatureLevel newest;
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr) return newest;
  for (const raft::Entry& entry : append->entries) newest = std::max(newest, LevelOf(entry));
  return newest;
}

/// Whether the first snapshot of a replica may come in beside `older`, which is null where the node
/// has none of the shard.
bool MayBegin(ShardLoop* loop, replica::Replica* older, NodeId from,
              const proto::SnapshotBegin& begin) {
  if (!begin.creates() || loop->OwnRoom() == storage::DiskRoom::kExhausted) return false;
  if (older == nullptr) return true;
  const std::uint64_t epoch = begin.members().epoch();
  if (older->raft().epoch() == epoch) return older->GivesWay(from, loop->Now());
  loop->OnOtherEpoch(*older, from, epoch);
  return false;
}

}  // namespace

// Links.

void Node::OnConnected(const env::PeerIdentity& peer, bool has_record) {
  if (old_copy_) return;
  peers_.OnConnected(peer);
  bootstrap_.OnConnected(peer, has_record);
  if (!bootstrap_.record()) waiting_for_.Set(bootstrap_.waiting_for());
  if (introduced_by_ != kForever) RunOnceIntroduced();
  if (!running_) return;
  if (IsTooOld(peer)) {
    map_.SendTo(peer.node);
  } else if (map_.IsPeer(peer)) {
    if (gone_.erase(peer.node) > 0) {
      services_.log_line("node " + std::to_string(peer.node.value()) + " is back");
    }
    StoreStarts({peer});
    liveness_->OnConnected(peer);
    map_.TellPlaceIfMoved(peer.node);
  } else {
    map_.TellIfRemoved(peer.node);
    if (peers_.OnShown(peer)) map_.AskFor(peer.node);
  }
}

// Loops are told whether the node runs or not: nobody would tell them later.
void Node::OnLinked(const env::PeerIdentity& peer, env::Lane lane, env::DialNumber dial) {
  if (lane != env::Lane::kBulk) return;  // What heartbeats rest on hears OnConnected.
  peers_.OnLinked(peer);
  if (IsTooOld(peer)) return;  // It would not understand what is sent on it.
  for (ShardLoop* loop : replicas_.loops().all()) {
    loop->loop()->Post([loop, node = peer.node, dial] { loop->OnLinked(node, dial); });
  }
}

void Node::OnProcessDown(const env::PeerIdentity& gone) {
  if (!running_) return;
  if (map_.IsPeer(gone) && !liveness_->IsDown(gone) && gone_.insert(gone.node).second) {
    services_.log_line("node " + std::to_string(gone.node.value()) +
                       " is gone: its process has ended");
  }
  liveness_->OnProcessDown(gone);
}

void Node::StoreStarts(const std::vector<env::PeerIdentity>& peers) {
  bool changed = false;
  for (const env::PeerIdentity& peer : peers) {
    const bool is_new = seen_lives_.StandingOf(peer) == SeenLives::Standing::kNew;
    if (is_new && map_.IsPeer(peer)) changed = seen_lives_.Note(peer, identity_.edit()) || changed;
  }
  if (!changed) return;
  identity_.Save([this, number = seen_lives_.BeginStoring()] {
    for (const SeenLives::Held& held : seen_lives_.OnStored(number)) {
      OnMessage(held.from, held.lane, held.message);
    }
  });
}

bool Node::CountsNow(const env::PeerIdentity& from, env::Lane lane, std::string_view bytes) {
  using Standing = SeenLives::Standing;
  if (seen_lives_.StandingOf(from) == Standing::kNew) StoreStarts({from});
  const Standing standing = seen_lives_.StandingOf(from);
  if (standing == Standing::kNew) seen_lives_.Hold(from, lane, bytes);
  return standing == Standing::kStored;
}

// Messages.

void Node::OnMessage(const env::PeerIdentity& from, env::Lane lane, std::string_view bytes) {
  if (stopped_ || old_copy_) return;
  proto::PeerMessage message;
  if (!wire::IsPeerMessageSmall(bytes)) {
    return refusals_.Note(from.node, "a message of more parts than there can be");
  }
  // These two are read in place, and `message` stays empty.
  const bool is_raft = wire::IsBatch(bytes);
  const wire::LivenessMessage beat = wire::DecodeLiveness(bytes);
  const bool is_other = !is_raft && std::holds_alternative<std::monostate>(beat);
  if (is_other && !message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return refusals_.Note(from.node, "a message that cannot be read");
  }
  if (OnBootstrap(from, message)) return;
  // A survey of copies must not take it for a node without one.
  if (!running_ && message.epoch().body_case() == proto::EpochMessage::kQuestion) {
    return ShardRecovery::AnswerBusy(services_.transport, self_.node, from.node, message.epoch(),
                                     "it is starting");
  }
  if (!running_ || liveness_->IsDown(from) || IsTooOld(from)) return;
  if (!map_.IsPeer(from)) return OnUnknownPeer(from, message);
  if (!peers_.HasMet(from)) {
    // Perhaps it has moved: who answers there will say who it is.
    if (message.has_map_question()) map_.NotePlace(from, message.map_question().address());
    // If it moved while this node was down, it has nothing to ask. But one peer leads the meta
    // group.
    if (message.has_meta_heartbeat()) map_.NotePlace(from, message.meta_heartbeat().address());
    return;
  }
  if (!CountsNow(from, lane, bytes)) return;
  if (const auto* heartbeat = std::get_if<proto::Heartbeat>(&beat)) {
    return liveness_->OnHeartbeat(from, *heartbeat);
  }
  if (const auto* ack = std::get_if<proto::HeartbeatAck>(&beat)) {
    return liveness_->OnAck(from, *ack);
  }
  is_raft ? OnRaft(from, bytes) : OnPeerMessage(from, std::move(message));
}

bool Node::OnBootstrap(const env::PeerIdentity& from, const proto::PeerMessage& message) {
  switch (message.body_case()) {
    case proto::PeerMessage::kBootstrapQuestion: bootstrap_.OnQuestion(from); return true;
    case proto::PeerMessage::kBootstrapAnswer:
      bootstrap_.OnAnswer(from, message.bootstrap_answer());
      break;
    case proto::PeerMessage::kBootstrapRecord:
      bootstrap_.OnRecord(from, message.bootstrap_record());
      break;
    default: return false;
  }
  if (!bootstrap_.record()) waiting_for_.Set(bootstrap_.waiting_for());
  return true;
}

void Node::OnUnknownPeer(const env::PeerIdentity& from, const proto::PeerMessage& message) {
  if (message.has_meta_heartbeat() && meta_->MayLead(message.meta_heartbeat())) {
    map_.AskUnknown(from.node, MapVersion(message.meta_heartbeat().map_version()),
                    message.meta_heartbeat().address());
  }
  // Only of whom this node has reached where it said to be.
  if (message.has_map_answer() && peers_.IsShown(from)) {
    map_.OnAnswer(from, message.map_answer());
  }
  if (message.has_map_question()) {
    // In this order: who has joined again is where it says, not where it was.
    map_.AskUnknown(from.node, MapVersion(message.map_question().newer_than()),
                    message.map_question().address());
    map_.TellIfRemoved(from.node, message.map_question().address());
  }
}

void Node::OnPeerMessage(const env::PeerIdentity& from, proto::PeerMessage message) {
  switch (message.body_case()) {
    case proto::PeerMessage::kSnapshot:
      return OnSnapshot(
          from, std::make_shared<proto::SnapshotMessage>(std::move(*message.mutable_snapshot())));
    case proto::PeerMessage::kReadIndexRequest:
    case proto::PeerMessage::kReadIndexReply: return OnReadIndex(from, std::move(message));
    case proto::PeerMessage::kStaleReplicaQuestion:
    case proto::PeerMessage::kStaleReplicaAnswer: return OnStaleReplica(from, message);
    case proto::PeerMessage::kHeartbeat: return liveness_->OnHeartbeat(from, message.heartbeat());
    case proto::PeerMessage::kHeartbeatAck: return liveness_->OnAck(from, message.heartbeat_ack());
    case proto::PeerMessage::kMetaHeartbeat:
      return meta_->OnHeartbeat(from, message.meta_heartbeat());
    case proto::PeerMessage::kNodeReport: return meta_->OnReport(from, message.node_report());
    case proto::PeerMessage::kShardOrder: return meta_->OnOrder(from.node, message.shard_order());
    case proto::PeerMessage::kMapQuestion: return map_.OnQuestion(from, message.map_question());
    case proto::PeerMessage::kMapAnswer: return map_.OnAnswer(from, message.map_answer());
    case proto::PeerMessage::kEpoch: return recovery_->OnMessage(from, message.epoch());
    case proto::PeerMessage::kLeaveQuestion:
      return leave_answers_->Answer(replicas_.loops().all(), from.node,
                                    message.leave_question().round());
    case proto::PeerMessage::kLeaveAnswer:
      if (shutting_down_ != nullptr) shutting_down_->OnAnswer(from.node, message.leave_answer());
      return;
    default: refusals_.Note(from.node, "a message of an unknown kind");
  }
}

void Node::OnRaft(const env::PeerIdentity& from, std::string_view bytes) {
  liveness_->EndPolling();
  const auto batch = wire::SplitBatch(bytes);
  if (!batch.ok()) return refusals_.Note(from.node, batch.status().message());
  const LoopSet& loops = replicas_.loops();
  std::vector<std::vector<wire::ShardMessage>> by_loop(loops.size());
  by_loop[0].reserve(std::min<std::size_t>(batch->size(), loops.shards()));
  for (const std::string_view encoded : *batch) {
    auto message = wire::DecodeMessage(encoded);
    if (!message.ok()) {
      refusals_.Note(from.node, message.status().message());
      if (message.status().code() == Code::kCorruption) return;
      // Of a newer release? Then the map says so, and this node stops by that.
      if (message.status().code() == Code::kUnsupported) map_.AskAll();
      continue;
    }
    if (loops.Has(message->shard) &&
        !IsCredible(loops.CellOf(message->shard).term(), message->message.term)) {
      refusals_.Note(from.node, "a term that cannot be true");
      continue;
    }
    // Only while the cluster is updated can one be newer than that.
    const bool updating = map_.level() < features::kNewest;
    if (updating && map_.IsAhead(from, LevelOf(message->message))) continue;
    const std::size_t loop = loops.IndexOf(message->shard);
    by_loop[loop].push_back(*std::move(message));
  }
  for (std::size_t i = 1; i < loops.size(); ++i) {
    if (!by_loop[i].empty()) loops.at(i).DeliverSoon(from, std::move(by_loop[i]));
  }
  if (!by_loop[0].empty()) loops.at(0).Deliver(from, std::move(by_loop[0]));  // This one.
}

void Node::OnSnapshot(const env::PeerIdentity& from,
                      std::shared_ptr<proto::SnapshotMessage> message) {
  const ShardId shard(message->shard());
  const LoopSet& loops = replicas_.loops();
  if (!loops.Has(shard)) {
    return refusals_.Note(from.node, "a snapshot of a shard that does not exist");
  }
  if (!IsCredible(loops.CellOf(shard).term(), Term(message->term()))) {
    return refusals_.Note(from.node, "a snapshot in a term that cannot be true");
  }
  if (!replicas_.Believes(from.node, shard, message->begin().members().epoch())) return;
  const auto format = static_cast<raft::MembersFormat>(message->begin().members().format());
  if (map_.IsAhead(from, std::max(LevelOf(format), FeatureLevel(message->begin().level())))) return;
  if (message->begin().creates() && !map_.IsPlacedOn(shard, self_.node)) map_.AskFor(from.node);
  ShardLoop& loop = loops.Of(shard);
  const bool may_make = replicas_.MayMake(shard, ReplicaId(message->to()));
  loop.loop()->Post([&loop, shard, from, message, may_make] {
    replica::Replica* replica = loop.Find(shard);
    const ReplicaId to(message->to());
    if (replica != nullptr && replica->self() == to) {
      replica->OnSnapshot(from, std::move(*message));
      return;
    }
    // Ids only grow: an older replica in its place was replaced, a newer one will not be.
    if (!may_make || message->has_ack() || (replica != nullptr && replica->self() > to)) return;
    // Where a begin is not heeded, it comes again.
    if (message->has_begin() && !MayBegin(&loop, replica, from.node, message->begin())) return;
    loop.Seed(from.node, std::move(*message));
  });
}

void Node::OnReadIndex(const env::PeerIdentity& from, proto::PeerMessage message) {
  const ShardId shard(message.has_read_index_request() ? message.read_index_request().shard()
                                                       : message.read_index_reply().shard());
  if (!replicas_.loops().Has(shard)) {
    return refusals_.Note(from.node, "a question about a shard that does not exist");
  }
  ShardLoop& loop = replicas_.loops().Of(shard);
  loop.loop()->Post([&loop, shard, node = from.node, message = std::move(message)] {
    replica::Replica* replica = loop.Find(shard);
    if (replica == nullptr) return;
    if (message.has_read_index_request()) {
      replica->OnReadIndexRequest(node, message.read_index_request());
    } else {
      replica->OnReadIndexReply(node, message.read_index_reply());
    }
  });
}

void Node::OnStaleReplica(const env::PeerIdentity& from, const proto::PeerMessage& message) {
  const bool asks = message.has_stale_replica_question();
  const ShardId shard(asks ? message.stale_replica_question().shard()
                           : message.stale_replica_answer().shard());
  const ReplicaId stale(asks ? message.stale_replica_question().replica()
                             : message.stale_replica_answer().replica());
  ShardLoop& loop = replicas_.loops().Of(shard);
  const std::uint64_t epoch = message.stale_replica_question().epoch();
  loop.loop()->Post([this, &loop, shard, stale, asks, epoch, node = from.node,
                     answer = message.stale_replica_answer()] {
    replica::Replica* replica = loop.Find(shard);
    if (replica == nullptr) return;
    if (asks && epoch != replica->raft().epoch()) {
      loop.OnOtherEpoch(*replica, node, epoch);  // It is no member, and is not to be destroyed.
    } else if (asks) {
      replica->OnStaleReplicaQuestion(node, stale, loop.Now());
    } else if (!replica->OnStaleReplicaAnswer(node, answer, loop.Now()) &&
               loop.Now() - started_at_ > kLateAnswerMax) {
      refusals_.Note(node, "that a replica was removed, which has not asked");
    }
  });
}

}  // namespace ringfort::node
