#include "node/map_link.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "meta/node_sets.h"
#include "node/claims.h"
#include "ring/node_address.h"
#include "wire/map_codec.h"

namespace ringfort::node {
namespace {

constexpr Duration kSavePause = std::chrono::seconds(1);
/// After so long without a heartbeat nobody is said to lead the meta group.
constexpr Duration kMetaHeartbeatMax = std::chrono::seconds(3);
/// For so long a link to a node that is no peer is kept.
constexpr Duration kUnknownPeerMax = std::chrono::seconds(10);
constexpr Duration kAskPause = std::chrono::seconds(1);
constexpr Duration kAskForLevelPause = std::chrono::milliseconds(100);

}  // namespace

void MapLink::Begin(ring::ClusterMap map) {
  TakeLevel(map);
  map_.Set(std::move(map));
}

void MapLink::Start() {
  OnMetaHeard();  // Silence counts from here.
  AskAround();
}

bool MapLink::HearsMeta() const {
  return meta_heard_at_ != kNever && Now() - meta_heard_at_ < kMetaHeartbeatMax;
}

bool MapLink::IsPlacedOn(ShardId shard, NodeId node) const {
  const MapHolder::Map map = map_.Get();
  const auto has = [node](const std::vector<NodeId>& place) {
    return std::ranges::contains(place, node);
  };
  return shard <= map->meta_shard() && (has(map->PlaceOf(shard)) || has(map->TargetOf(shard)));
}

std::size_t MapLink::CountPlaces(ShardId shard) const {
  const MapHolder::Map map = map_.Get();
  if (shard > map->meta_shard()) return 0;
  const std::vector<NodeId>& place = map->PlaceOf(shard);
  return place.size() + meta::Without(map->TargetOf(shard), place).size();
}

std::vector<NodeId> MapLink::OtherNodes() const {
  std::vector<NodeId> others;
  const MapHolder::Map map = map_.Get();
  for (const ring::NodeInfo& node : map->nodes) {
    const bool other = node.id != self_.node && node.state != ring::NodeState::kRemoved;
    if (other) others.push_back(node.id);
  }
  return others;
}

bool MapLink::IsPeer(const env::PeerIdentity& peer) const {
  const MapHolder::Map map = map_.Get();
  const ring::NodeInfo* node = map->FindNode(peer.node);
  return node != nullptr && node->state != ring::NodeState::kRemoved && peer.node != self_.node;
}

void MapLink::Link() {
  const PeerBook::Links links = peers_->LinksBy(*map_.Get(), self_.node);
  services_->transport->SetPeers(links.addresses);
  owner_->OnPeers(links);
}

void MapLink::SendToAll(const proto::PeerMessage& message) {
  const std::string bytes = message.SerializeAsString();
  for (const NodeId node : OtherNodes()) services_->transport->Send(node, env::Lane::kBulk, bytes);
}

// Questions and answers.

void MapLink::Ask(NodeId of, MapVersion newer_than) {
  proto::PeerMessage message;
  proto::MapQuestion* question = message.mutable_map_question();
  question->set_newer_than(newer_than.value());
  question->set_address(OwnAddress());
  for (const env::PeerAddress& moved : peers_->moved().Missing(*map_.Get())) {
    if (moved.node == of || !peers_->HasConnected(moved.node)) continue;
    proto::MovedNode* told = question->add_moved();
    told->set_node(moved.node.value());
    told->set_address(moved.address);
  }
  // Its other lane may be up later.
  services_->transport->Send(of, env::Lane::kLiveness, message.SerializeAsString());
}

void MapLink::AskAll() {
  if (asked_all_at_ != kNever && Now() - asked_all_at_ < kAskPause) return;
  asked_all_at_ = Now();
  for (const NodeId node : OtherNodes()) AskFor(node);
}

// Who is removed gets no heartbeats any more, nor who has only ever heard of nodes that are: it has
// to ask. And where the meta group has no primary, who was away must still hear of the nodes that
// came meanwhile: their shards do not wait for the meta group.
void MapLink::AskAround() {
  if (stopped_) return;
  services_->loops.front()->RunAt(WithHeartbeatAfter(Now(), kAskPause), [this] { AskAround(); });
  const MapHolder::Map map = map_.Get();
  const std::vector<ring::NodeInfo>& nodes = map->nodes;
  if (HasMoved() || !peers_->moved().Missing(*map).empty()) {
    for (const ring::NodeInfo& node : nodes) TellPlace(node.id);
  }
  if (HearsMeta()) return;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const ring::NodeInfo& node = nodes[++ask_next_ % nodes.size()];
    if (node.id == self_.node || node.state == ring::NodeState::kRemoved) continue;
    return AskFor(node.id);
  }
}

void MapLink::SendTo(NodeId to) {
  if (answer_.empty()) {
    proto::PeerMessage answer;
    proto::ClusterMap map;
    wire::EncodeWholeMap(*map_.Get(), &map);
    answer.mutable_map_answer()->set_map(map.SerializeAsString());
    answer_ = answer.SerializeAsString();
  }
  // Its other lane may be up later.
  services_->transport->Send(to, env::Lane::kLiveness, answer_);
}

void MapLink::TellIfRemoved(NodeId node, const std::string& address) {
  const MapHolder::Map map = map_.Get();
  const ring::NodeInfo* info = map->FindNode(node);
  if (info == nullptr || info->state != ring::NodeState::kRemoved) return;
  if (!peers_->IsIntroduced(node)) {
    LinkUnknown(node, ring::WhyNotDialed(address) ? info->address : address);
  }
  SendTo(node);
}

bool MapLink::IsAhead(const env::PeerIdentity& from, FeatureLevel level) {
  if (level <= level_.load()) return false;
  // Thousands of shards may say so at once, and each answer is a whole map.
  MonotonicTime& asked_at = asked_for_level_at_.try_emplace(from.node, kNever).first->second;
  if (asked_at == kNever || Now() - asked_at >= kAskForLevelPause) {
    asked_at = Now();
    Ask(from.node, map_.Get()->version - 1);  // Its map may differ in nothing but the level.
  }
  return true;
}

void MapLink::OnQuestion(const env::PeerIdentity& from, const proto::MapQuestion& question) {
  const MapVersion theirs(question.newer_than());
  if (!IsCredible(map_.Get()->version, theirs)) {
    return refusals_->Note(from.node, "a map version that cannot be true");
  }
  NotePlace(from, question.address());
  for (const proto::MovedNode& moved : question.moved()) NoteMoved(moved);
  if (theirs > map_.Get()->version) AskFor(from.node);
  if (theirs < map_.Get()->version) SendTo(from.node);
}

void MapLink::OnAnswer(const env::PeerIdentity& from, const proto::MapAnswer& answer) {
  proto::ClusterMap encoded;
  if (!encoded.ParseFromString(answer.map())) {
    return refusals_->Note(from.node, "a cluster map that cannot be read");
  }
  auto map = wire::DecodeMap(encoded);
  const MapHolder::Map own = map_.Get();
  if (!map.ok() || map->cluster_id != own->cluster_id || map->shards() != own->shards()) {
    return refusals_->Note(from.node, map.ok() ? "another cluster's map" : map.status().message());
  }
  if (!IsCredible(own->version, map->version)) {
    return refusals_->Note(from.node, "a cluster map of a version that cannot be true");
  }
  for (const auto& [shard, epoch] : map->epochs) {
    if (!owner_->Believes(from.node, shard, epoch)) return;
  }
  Take(*std::move(map), from.node);
}

// This node's map is old, and to ask for the new one takes a link. Which cluster the sender is of,
// its hello has shown.
void MapLink::AskUnknown(NodeId node, MapVersion version, const std::string& address) {
  if (version <= map_.Get()->version || address.empty()) return;
  LinkUnknown(node, address);
  AskFor(node);
}

void MapLink::LinkUnknown(NodeId node, const std::string& address) {
  if (!peers_->Introduce(node, address)) return;
  Link();
  services_->loops.front()->RunAt(Now() + kUnknownPeerMax, [this, node] {
    if (!stopped_ && peers_->Forget(node)) Link();
  });
}

// Nodes that move.

std::string MapLink::OwnAddress() const {
  if (!options_->address.empty()) return options_->address;
  const MapHolder::Map map = map_.Get();
  const ring::NodeInfo* own = map->FindNode(self_.node);
  return own == nullptr ? "" : own->address;
}

bool MapLink::HasMoved() const {
  if (options_->address.empty()) return false;
  const MapHolder::Map map = map_.Get();
  const ring::NodeInfo* own = map->FindNode(self_.node);
  return own != nullptr && own->address != options_->address;
}

void MapLink::TellPlaceIfMoved(NodeId to) {
  if (HasMoved()) TellPlace(to);
}

// A question for the map says where its sender is; nodes of the first release heed that only of who
// is none of theirs.
void MapLink::TellPlace(NodeId to) {
  if (to != self_.node) return AskFor(to);
  owner_->OnAddress(self_, options_->address);
}

// Where it says to be it is dialed, and only what answers there is believed to be it: before the
// map says so, too.
void MapLink::NotePlace(const env::PeerIdentity& from, const std::string& address) {
  const MapHolder::Map map = map_.Get();
  const ring::NodeInfo* node = map->FindNode(from.node);
  if (node == nullptr || ring::WhyNotDialed(address)) return;
  if (node->incarnation != from.incarnation) return;
  if (peers_->HasMet(from) && address == node->address) {
    owner_->OnAddress(from, address);
  } else if (peers_->HasMet(from) && owner_->LeadsMetaGroup() &&
             identifying_.insert(from.node).second) {
    services_->transport->Identify(
        address, [this, from, address](const Result<env::PeerIdentity>& who) {
          identifying_.erase(from.node);
          const bool is_there =
              who.ok() && who->node == from.node && who->incarnation == from.incarnation;
          if (is_there && !stopped_) owner_->OnAddress(from, address);
        });
  }
  if (peers_->moved().OnOwnWord(*node, address)) Link();
}

void MapLink::NoteMoved(const proto::MovedNode& moved) {
  const NodeId node(moved.node());
  if (node == self_.node || ring::WhyNotDialed(moved.address())) return;
  if (map_.Get()->FindNode(node) == nullptr) return;
  if (peers_->moved().OnWordOfAnother(node, moved.address())) Link();
}

// A newer map.

// It is not stored: a release that knows the level takes it then. The cluster agrees on no level
// that a node which reports to it does not know, so one node's word does not end this one.
void MapLink::OnTooNew(const ring::ClusterMap& map, NodeId said_by) {
  too_new_by_.insert(said_by);
  const auto others = std::ranges::count_if(map_.Get()->nodes, [this](const ring::NodeInfo& node) {
    return node.id != self_.node && node.state != ring::NodeState::kRemoved;
  });
  if (said_by != self_.node && others > 1 && too_new_by_.size() < 2) return AskAll();
  services_->on_fatal(features::TooNew("cluster \"" + map.cluster_name + "\"", map.feature_level,
                                       map.feature_release));
}

void MapLink::Take(const ring::ClusterMap& heard, NodeId said_by) {
  const MapHolder::Map before = map_.Get();
  if (heard.cluster_id != before->cluster_id) return;
  if (heard.feature_level > options_->knows) return OnTooNew(heard, said_by);
  if (heard.version <= before->version && heard.feature_level <= before->feature_level) return;
  // A meta group that was begun anew may not know of the last raise [release.level-stays].
  const ring::ClusterMap map = ring::Newest(*before, heard);
  map_.Set(map);
  answer_.clear();
  EndIfReplaced(map);
  peers_->moved().OnMap(*before, map);
  if (map.feature_level > level_.load()) {
    // [release.level-first]: a start that finds the level in its log, and not in its map, would
    // send to older releases what they do not understand.
    wire::EncodeWholeMap(map, identity_->edit()->mutable_map());
    identity_->Save([this, map] {
      if (!stopped_) TakeLevel(map);
    });
  }
  owner_->OnMap(map);
  Link();
  if (!saving_) Save();
}

// Who would not understand what is written from now on is sent nothing any more, before the first
// of it is. The log is written in the new formats, which an older release refuses.
void MapLink::TakeLevel(const ring::ClusterMap& map) {
  if (map.feature_level <= level_.load()) return;
  // The log first: other loops write by level_.
  services_->log->SetFeatureLevel(map.feature_level);
  level_ = map.feature_level;
  services_->log_line("the cluster's feature level is " +
                      std::to_string(map.feature_level.value()) + ": nodes run release " +
                      map.feature_release + " or newer from now on");
  owner_->OnLevel();
}

// One after the other, and not every map of a busy hour: one that was not saved is asked for again.
void MapLink::Save() {
  saving_ = true;
  services_->loops.front()->RunAt(Now() + kSavePause, [this] {
    if (stopped_) return;
    const MapHolder::Map map = map_.Get();
    wire::EncodeWholeMap(*map, identity_->edit()->mutable_map());
    identity_->Save([this, map] {
      saving_ = false;
      if (map->version < map_.Get()->version) {
        Save();
      } else {
        EndIfRemoved(*map);
      }
    });
  });
}

// Two processes joined with one id, and this one was silent for so long that the other was taken in
// its place. Of a node that is active the primaries decide, by which of the two they hear.
void MapLink::EndIfReplaced(const ring::ClusterMap& map) {
  const ring::NodeInfo* own = map.FindNode(self_.node);
  if (own == nullptr || own->state != ring::NodeState::kJoining) return;
  if (own->incarnation == self_.incarnation || own->incarnation.empty()) return;
  const std::string name = "node " + std::to_string(self_.node.value());
  services_->on_fatal({Code::kConditionFailed,
                       name + " has joined the cluster from another data directory, at " +
                           own->address +
                           " (give this one an id of its own, with an empty data directory)"});
}

// A replica that is left here is a member nowhere: the map says so only once every shard's log does
// (meta/reconciler.cc). It is not destroyed by that, and will not vote.
void MapLink::EndIfRemoved(const ring::ClusterMap& saved) {
  const ring::NodeInfo* own = saved.FindNode(self_.node);
  if (own == nullptr || own->state != ring::NodeState::kRemoved || removed_ || stopped_) return;
  removed_ = true;
  services_->log_line("node " + std::to_string(self_.node.value()) +
                      " was removed from the cluster (by version " +
                      std::to_string(saved.version.value()) +
                      " of the map): it ends (to take it in again, delete its data directory and "
                      "start it with --join)");
  services_->on_removed();
}

}  // namespace ringfort::node
