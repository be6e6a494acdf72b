// The cluster map as a node knows it, and the links that follow from it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "env/transport.h"
#include "node/identity_keeper.h"
#include "node/map_holder.h"
#include "node/peer_book.h"
#include "node/refusals.h"
#include "node/services.h"
#include "ring/cluster_map.h"
#include "ringfort/peer.pb.h"

namespace ringfort::node {

/// Asks for newer maps, hands its own to who lacks it, stores it, and keeps links to the nodes that
/// it names: where they say that they are, until it does. Of the control loop, but for what says
/// otherwise.
class MapLink {
 public:
  /// What it tells the rest of its node, and asks of it.
  class Owner {
   public:
    virtual ~Owner() = default;
    /// The map is in force. Its links come next.
    virtual void OnMap(const ring::ClusterMap& map) = 0;
    /// The cluster's feature level has risen: who does not know it is no peer any more.
    virtual void OnLevel() = 0;
    virtual void OnPeers(const PeerBook::Links& links) = 0;
    /// The process is at that address: it has answered there, or the map says so, too.
    virtual void OnAddress(const env::PeerIdentity& peer, const std::string& address) = 0;
    [[nodiscard]] virtual bool LeadsMetaGroup() const = 0;
    /// Whether what a peer says of a shard's epoch can be true. What cannot is counted.
    virtual bool Believes(NodeId from, ShardId shard, std::uint64_t epoch) = 0;
  };

  MapLink(const NodeOptions* options, const NodeServices* services, const env::PeerIdentity& self,
          IdentityKeeper* identity, PeerBook* peers, Refusals* refusals, Owner* owner)
      : options_(options),
        services_(services),
        self_(self),
        identity_(identity),
        peers_(peers),
        refusals_(refusals),
        owner_(owner) {}

  /// The first map, as the directory has it.
  void Begin(ring::ClusterMap map);
  /// From now on it asks for newer ones by itself.
  void Start();
  void Stop() { stopped_ = true; }

  /// The newest; null before Begin. Any thread.
  [[nodiscard]] MapHolder::Map Get() const { return map_.Get(); }
  /// What the cluster has agreed on. Any thread.
  [[nodiscard]] FeatureLevel level() const { return level_.load(); }
  /// Whether the map has the shard on that node, or on its way there. Any thread.
  [[nodiscard]] bool IsPlacedOn(ShardId shard, NodeId node) const;
  /// Of how many nodes that is true. Any thread.
  [[nodiscard]] std::size_t CountPlaces(ShardId shard) const;
  /// The map's other nodes but for those that are removed. Any thread.
  [[nodiscard]] std::vector<NodeId> OtherNodes() const;
  /// Any directory of another node of the cluster: what it may say for a shard, the shard's members
  /// decide.
  [[nodiscard]] bool IsPeer(const env::PeerIdentity& peer) const;
  /// The map says that this node is removed, and that is stored.
  [[nodiscard]] bool removed() const { return removed_; }
  /// Sets the links that the map wants.
  void Link();
  void SendToAll(const proto::PeerMessage& message);

  /// `said_by`: who has sent it, this node itself where the meta group's replica is here.
  void Take(const ring::ClusterMap& heard, NodeId said_by);
  void AskFor(NodeId of) { Ask(of, map_.Get()->version); }
  /// Now and then at most.
  void AskAll();
  void SendTo(NodeId to);
  /// If the map says that this node is removed: sends it the map, at `address` if it has said one.
  void TellIfRemoved(NodeId node, const std::string& address = "");
  /// The message holds what this node's own map does not speak of yet: it does not count before
  /// that is stored. It is asked for; the message comes again.
  bool IsAhead(const env::PeerIdentity& from, FeatureLevel level);

  void OnQuestion(const env::PeerIdentity& from, const proto::MapQuestion& question);
  void OnAnswer(const env::PeerIdentity& from, const proto::MapAnswer& answer);
  /// One that is no peer has a newer map than this node: it is linked for a moment, and asked.
  void AskUnknown(NodeId node, MapVersion version, const std::string& address);
  /// A node of the map has said where it is, be it one that was not met yet.
  void NotePlace(const env::PeerIdentity& from, const std::string& address);
  /// Says to a node where this one is, if the map has it elsewhere.
  void TellPlaceIfMoved(NodeId to);

  /// The meta group's primary was heard.
  void OnMetaHeard() { meta_heard_at_ = Now(); }
  [[nodiscard]] bool HearsMeta() const;

 private:
  [[nodiscard]] MonotonicTime Now() const { return services_->loops.front()->Now(); }
  [[nodiscard]] std::string OwnAddress() const;
  [[nodiscard]] bool HasMoved() const;
  void Ask(NodeId of, MapVersion newer_than);
  void TellPlace(NodeId to);
  /// A peer has said where another is.
  void NoteMoved(const proto::MovedNode& moved);
  void LinkUnknown(NodeId node, const std::string& address);
  void AskAround();
  /// Of a feature level that this node does not know.
  void OnTooNew(const ring::ClusterMap& map, NodeId said_by);
  void TakeLevel(const ring::ClusterMap& map);
  void Save();
  /// If another directory was taken in under this node's id before this one was heard.
  void EndIfReplaced(const ring::ClusterMap& map);
  /// Once the map that is saved says that this node is removed.
  void EndIfRemoved(const ring::ClusterMap& saved);

  const NodeOptions* const options_;
  const NodeServices* const services_;
  const env::PeerIdentity self_;
  IdentityKeeper* const identity_;
  PeerBook* const peers_;
  Refusals* const refusals_;
  Owner* const owner_;

  MapHolder map_;
  /// The message with that map, once one was sent: all nodes ask for a new map at the same moment.
  std::string answer_;
  std::atomic<FeatureLevel> level_{FeatureLevel()};
  bool saving_ = false;
  bool stopped_ = false;
  bool removed_ = false;
  /// Of the map's nodes, who is asked next for a newer one.
  std::size_t ask_next_ = 0;
  MonotonicTime asked_all_at_ = kNever;
  std::map<NodeId, MonotonicTime> asked_for_level_at_;
  /// Who has sent a map of a level that this node does not know.
  std::set<NodeId> too_new_by_;
  /// Whose new address is being dialed: one descriptor for each node, however often it asks. It
  /// tells its place again until the map has it.
  std::set<NodeId> identifying_;
  MonotonicTime meta_heard_at_ = kNever;
};

}  // namespace ringfort::node
