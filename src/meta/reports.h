// What nodes have told the meta group's primary of themselves and of the shards that they lead.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "auth/protection.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/transport.h"
#include "raft/types.h"
#include "ringfort/peer.pb.h"
#include "storage/disk_room.h"

namespace ringfort::meta {

/// Some heartbeats may be lost before a node counts as dead.
inline constexpr Duration kDeadAfter = std::chrono::seconds(3);
/// A report tells of the syncs of so many seconds.
inline constexpr std::size_t kSyncSeconds = 32;

struct LastNodeReport {
  env::PeerIdentity identity;
  MonotonicTime heard_at = kNever;
  /// Since when this process was heard.
  MonotonicTime since = kNever;
  std::uint64_t sequence = 0;
  MapVersion map_version;
  std::uint32_t replicas = 0;
  std::uint64_t data_bytes = 0;
  /// Nanoseconds a second, of all its replicas; empty: its release does not say.
  std::optional<std::uint64_t> load_ns;
  std::uint64_t disk_free_bytes = 0;
  /// What new copies may take.
  std::uint64_t disk_spare_bytes = 0;
  storage::DiskRoom room = storage::DiskRoom::kEnough;
  bool shutting_down = false;
  bool ready = false;
  /// Of these it keeps a void copy, which stands in the way of another there.
  std::set<ShardId> voids;
  /// Peers that it has not heard for some seconds.
  std::set<NodeId> unheard_peers;
  /// Since when this process has reported just these, without a gap.
  MonotonicTime unheard_peers_since = kNever;
  /// For how long its log has waited for the disk by now.
  Duration log_stalled{0};
  /// When this process last reported more than kDeadAfter of that.
  MonotonicTime stalled_at = kNever;
  /// The mean time of its log's syncs in each second, the newest first; zero: none ended then.
  std::array<Duration, kSyncSeconds> sync_times{};
  /// Clients' requests that it has refused since it started, and why the last one.
  std::uint64_t denied = 0;
  std::string denied_last;
  /// The same of tokens that it has taken.
  std::uint64_t tokens = 0;
  std::string tokens_last;
  /// Its wall clock less the one here, when the report came.
  std::int64_t clock_ahead_ms = 0;
  /// HOST:PORT, where it says that it is; empty: nothing, or where the map has it.
  std::string address;
  /// What it runs, and the newest feature level which that knows.
  std::string release;
  FeatureLevel knows;
  /// What it asks of its peers.
  auth::Protection protection = auth::Protection::kNone;
};

struct FollowerReport {
  NodeId node;
  bool caught_up = false;
  std::uint64_t sent_bytes = 0;
  /// Of the snapshot that it still needs; roughly while none is under way.
  std::uint64_t total_bytes = 0;
};

/// What the primary of a shard says of it.
struct LastShardReport {
  NodeId primary;
  Term term;
  raft::Members members;
  /// The members are joint, or not committed yet.
  bool changing = false;
  std::vector<FollowerReport> followers;
  std::uint64_t data_bytes = 0;
  std::uint64_t load_ns = 0;
  std::string refused;

  /// Null: the node is no follower.
  [[nodiscard]] const FollowerReport* Find(NodeId node) const;
};

/// Counts for one term of the meta group: its primary begins with none.
class Reports {
 public:
  /// `last`: the highest shard there is, the meta group's.
  explicit Reports(ShardId last) : last_(last) {}

  /// Takes in a report, which came when the wall's clock here was at `unix_ms`. False: it makes no
  /// sense, or adds to one that is not here.
  bool Take(const env::PeerIdentity& from, const proto::NodeReport& report, MonotonicTime now,
            std::uint64_t unix_ms);

  /// A process that has reported says where others dial it.
  void NoteAddress(const env::PeerIdentity& from, const std::string& address);

  /// The node, or another directory of it, has just been taken in: it is not silent for longer than
  /// that.
  void Expect(NodeId node, MonotonicTime now) { taken_in_[node] = now; }

  /// The shard was begun anew: what is said of lower epochs counts no more.
  void ExpectEpoch(ShardId shard, std::uint64_t epoch);

  /// The shards of which something is new since the last call.
  std::set<ShardId> TakeChanged() { return std::exchange(changed_, {}); }

  /// Grows whenever a primary says something of a shard.
  [[nodiscard]] std::uint64_t shard_reports() const { return shard_reports_; }

  /// Null: it was never heard of.
  [[nodiscard]] const LastNodeReport* Of(NodeId node) const;
  /// Null: nobody says that it leads the shard.
  [[nodiscard]] const LastShardReport* Of(ShardId shard) const;
  [[nodiscard]] bool IsAlive(NodeId node, MonotonicTime now) const;
  /// For how long the node is silent: since its last report, or since it was taken in, but not for
  /// longer than since `begin`.
  [[nodiscard]] Duration SinceHeard(NodeId node, MonotonicTime begin, MonotonicTime now) const;
  /// It is alive, and its log has waited for the disk for longer than kDeadAfter.
  [[nodiscard]] bool IsStalled(NodeId node, MonotonicTime now) const;
  /// It is alive, and has run for so long that its dials have had their time.
  [[nodiscard]] bool HasDialed(NodeId node, MonotonicTime now) const;
  /// Both have dialed, and one of them does not hear the other.
  [[nodiscard]] bool IsCut(NodeId one, NodeId other, MonotonicTime now) const;
  /// For how long it is stalled, or else silent, but not for longer than since `begin`.
  [[nodiscard]] Duration OutFor(NodeId node, MonotonicTime begin, MonotonicTime now) const;
  /// The voters on nodes that are alive, and are the primary, or caught up and not cut off from it.
  [[nodiscard]] std::vector<NodeId> HealthyVoters(const LastShardReport& news,
                                                  MonotonicTime now) const;

 private:
  void ForgetIfLedBy(NodeId node, ShardId shard);

  ShardId last_;
  std::map<NodeId, LastNodeReport> nodes_;
  std::map<NodeId, MonotonicTime> taken_in_;
  std::map<ShardId, LastShardReport> shards_;
  /// So that a whole report need not look at all shards. Another node may lead some by now.
  std::map<NodeId, std::set<ShardId>> said_to_lead_;
  std::map<ShardId, std::uint64_t> epochs_;
  std::set<ShardId> changed_;
  std::uint64_t shard_reports_ = 0;
};

}  // namespace ringfort::meta
