#include "node/peer_book.h"

#include <cstddef>

namespace ringfort::node {
namespace {

constexpr std::size_t kUnknownMax = 4;

bool Shows(const std::map<NodeId, env::PeerIdentity>& links, const env::PeerIdentity& peer) {
  const auto link = links.find(peer.node);
  return link != links.end() && link->second.incarnation == peer.incarnation &&
         link->second.life() == peer.life();
}

}  // namespace

void PeerBook::OnConnected(const env::PeerIdentity& peer) {
  connected_[peer.node] = peer;
  // The bulk lane of the process before.
  if (const auto linked = linked_.find(peer.node); linked != linked_.end()) {
    if (linked->second != peer) linked_.erase(linked);
  }
}

bool PeerBook::HasMet(const env::PeerIdentity& peer) const {
  return Shows(connected_, peer) || Shows(linked_, peer);
}

std::vector<env::PeerIdentity> PeerBook::connected() const {
  std::vector<env::PeerIdentity> peers;
  for (const auto& [node, peer] : connected_) peers.push_back(peer);
  return peers;
}

std::vector<env::PeerIdentity> PeerBook::met() const {
  std::vector<env::PeerIdentity> peers = connected();
  for (const auto& [node, peer] : linked_) peers.push_back(peer);
  return peers;
}

bool PeerBook::Introduce(NodeId node, const std::string& address) {
  if (unknown_.size() >= kUnknownMax) unknown_.clear();
  const auto [unknown, made] = unknown_.try_emplace(node);
  if (unknown->second.address != address) unknown->second = {address, std::nullopt};
  return made;
}

bool PeerBook::OnShown(const env::PeerIdentity& peer) {
  const auto unknown = unknown_.find(peer.node);
  if (unknown == unknown_.end()) return false;
  unknown->second.shown = peer;
  return true;
}

bool PeerBook::IsShown(const env::PeerIdentity& peer) const {
  const auto unknown = unknown_.find(peer.node);
  return unknown != unknown_.end() && unknown->second.shown == peer;
}

PeerBook::Links PeerBook::LinksBy(const ring::ClusterMap& map, NodeId self) {
  Links links;
  for (const ring::NodeInfo& node : map.nodes) {
    if (node.id == self || node.state == ring::NodeState::kRemoved) continue;
    links.addresses.push_back(moved_.WhereToDial(node));
    links.peers.push_back(node.id);
    const auto unknown = unknown_.extract(node.id);
    if (unknown.empty() || unknown.mapped().address != node.address) continue;
    if (unknown.mapped().shown) links.met.push_back(*unknown.mapped().shown);
  }
  for (const auto& [node, unknown] : unknown_) {
    links.addresses.push_back({.node = node, .address = unknown.address, .is_stranger = true});
  }
  return links;
}

}  // namespace ringfort::node
