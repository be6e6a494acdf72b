#include "meta/reports.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/text.h"
#include "features/features.h"
#include "wire/raft_codec.h"

namespace ringfort::meta {
namespace {

/// Of what another node says for people.
constexpr std::size_t kReasonMax = 200;
/// More than a cluster has nodes.
constexpr std::size_t kPeersMax = 4096;
constexpr std::uint64_t kClockMax = std::numeric_limits<std::int64_t>::max();

std::optional<LastShardReport> Decode(NodeId from, const proto::LedReport& led) {
  auto members = wire::DecodeMembers(led.members());
  if (!members.ok()) return std::nullopt;
  LastShardReport news;
  news.primary = from;
  news.term = Term(led.term());
  news.members = *std::move(members);
  news.changing = led.changing() || news.members.joint();
  news.data_bytes = led.data_bytes();
  news.load_ns = led.load_ns();
  news.refused = OneLine(led.refused(), kReasonMax);
  for (const proto::FollowerReport& follower : led.followers()) {
    news.followers.push_back({NodeId(follower.node()), follower.caught_up(), follower.sent_bytes(),
                              follower.total_bytes()});
  }
  return news;
}

std::set<NodeId> UnheardPeers(const proto::NodeReport& report) {
  std::set<NodeId> peers;
  for (const std::uint32_t peer : report.unheard_peers()) {
    if (peers.size() < kPeersMax) peers.insert(NodeId(peer));
  }
  return peers;
}

}  // namespace

const FollowerReport* LastShardReport::Find(NodeId node) const {
  const auto found = std::ranges::find(followers, node, &FollowerReport::node);
  return found == followers.end() ? nullptr : &*found;
}

bool Reports::Take(const env::PeerIdentity& from, const proto::NodeReport& report,
                   MonotonicTime now, std::uint64_t unix_ms) {
  const LastNodeReport* known = Of(from.node);
  const bool same = known != nullptr && known->identity == from;
  if (report.base() != 0 && (!same || report.base() != known->sequence)) return false;
  const bool goes_on = same && IsAlive(from.node, now);
  LastNodeReport& node = nodes_[from.node];
  std::set<ShardId>& said_to_lead = said_to_lead_[from.node];
  if (report.base() == 0) {
    for (const ShardId shard : std::exchange(said_to_lead, {})) ForgetIfLedBy(from.node, shard);
  }
  if (!same) {
    node.since = now;
    node.stalled_at = kNever;
    node.address.clear();
  }
  node.identity = from;
  node.heard_at = now;
  node.sequence = report.sequence();
  node.map_version = MapVersion(report.map_version());
  node.replicas = report.replicas();
  node.data_bytes = report.data_bytes();
  node.load_ns = report.has_load_ns() ? std::optional(report.load_ns()) : std::nullopt;
  node.disk_free_bytes = report.disk_free_bytes();
  node.disk_spare_bytes =
      report.has_disk_spare_bytes() ? report.disk_spare_bytes() : report.disk_free_bytes();
  node.room = static_cast<storage::DiskRoom>(
      std::min(report.disk_room(), static_cast<std::uint32_t>(storage::DiskRoom::kExhausted)));
  node.shutting_down = report.shutting_down();
  node.ready = report.ready();
  node.voids.clear();
  for (const std::uint32_t shard : report.void_shards()) {
    if (ShardId(shard) <= last_) node.voids.insert(ShardId(shard));
  }
  std::set<NodeId> unheard = UnheardPeers(report);
  if (!goes_on || unheard != node.unheard_peers) node.unheard_peers_since = now;
  node.unheard_peers = std::move(unheard);
  node.log_stalled = std::chrono::milliseconds(report.log_stalled_ms());
  if (node.log_stalled > kDeadAfter) {
    node.stalled_at = now;
    node.ready = false;
  }
  node.sync_times = {};
  for (std::size_t ago = 0; const std::uint32_t mean : report.log_sync_us()) {
    if (ago < kSyncSeconds) node.sync_times[ago++] = std::chrono::microseconds(mean);
  }
  node.denied = report.denied();
  node.denied_last = OneLine(report.denied_last(), kReasonMax);
  node.tokens = report.tokens();
  node.tokens_last = OneLine(report.tokens_last(), kReasonMax);
  node.clock_ahead_ms = static_cast<std::int64_t>(std::min(report.clock_unix_ms(), kClockMax)) -
                        static_cast<std::int64_t>(unix_ms);
  // The first release says nothing of it.
  node.release = report.release().empty() ? features::ReleaseOf(FeatureLevel())
                                          : OneLine(report.release(), kReasonMax);
  node.protection = auth::ProtectionOf(report.protection());
  node.knows = FeatureLevel(report.knows_level());
  for (const std::uint32_t shard : report.no_longer_led()) {
    said_to_lead.erase(ShardId(shard));
    ForgetIfLedBy(from.node, ShardId(shard));
  }
  for (const proto::LedReport& led : report.led()) {
    std::optional<LastShardReport> news = Decode(from.node, led);
    if (!news || ShardId(led.shard()) > last_) continue;
    const auto expected = epochs_.find(ShardId(led.shard()));
    if (expected != epochs_.end() && news->members.epoch < expected->second) continue;
    LastShardReport& before = shards_[ShardId(led.shard())];
    if (std::pair(news->members.epoch, news->term) < std::pair(before.members.epoch, before.term)) {
      continue;
    }
    before = *std::move(news);
    said_to_lead.insert(ShardId(led.shard()));
    ++shard_reports_;
    changed_.insert(ShardId(led.shard()));
  }
  return true;
}

void Reports::ForgetIfLedBy(NodeId node, ShardId shard) {
  const auto found = shards_.find(shard);
  if (found == shards_.end() || found->second.primary != node) return;
  changed_.insert(shard);
  shards_.erase(found);
}

void Reports::NoteAddress(const env::PeerIdentity& from, const std::string& address) {
  const auto node = nodes_.find(from.node);
  if (node != nodes_.end() && node->second.identity == from) node->second.address = address;
}

void Reports::ExpectEpoch(ShardId shard, std::uint64_t epoch) {
  std::uint64_t& expected = epochs_[shard];
  expected = std::max(expected, epoch);
  const auto known = shards_.find(shard);
  if (known == shards_.end() || known->second.members.epoch >= expected) return;
  shards_.erase(known);
  changed_.insert(shard);
}

const LastNodeReport* Reports::Of(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second;
}

const LastShardReport* Reports::Of(ShardId shard) const {
  const auto found = shards_.find(shard);
  return found == shards_.end() ? nullptr : &found->second;
}

bool Reports::IsAlive(NodeId node, MonotonicTime now) const {
  const LastNodeReport* news = Of(node);
  return news != nullptr && now - news->heard_at <= kDeadAfter;
}

bool Reports::IsStalled(NodeId node, MonotonicTime now) const {
  return IsAlive(node, now) && Of(node)->log_stalled > kDeadAfter;
}

bool Reports::HasDialed(NodeId node, MonotonicTime now) const {
  constexpr Duration kDialMax = std::chrono::seconds(5);
  return IsAlive(node, now) && now - Of(node)->since > kDialMax;
}

bool Reports::IsCut(NodeId one, NodeId other, MonotonicTime now) const {
  return one != other && HasDialed(one, now) && HasDialed(other, now) &&
         (Of(one)->unheard_peers.contains(other) || Of(other)->unheard_peers.contains(one));
}

Duration Reports::OutFor(NodeId node, MonotonicTime begin, MonotonicTime now) const {
  return IsStalled(node, now) ? std::min(Of(node)->log_stalled, now - begin)
                              : SinceHeard(node, begin, now);
}

Duration Reports::SinceHeard(NodeId node, MonotonicTime begin, MonotonicTime now) const {
  if (const LastNodeReport* news = Of(node)) begin = std::max(begin, news->heard_at);
  if (const auto taken_in = taken_in_.find(node); taken_in != taken_in_.end()) {
    begin = std::max(begin, taken_in->second);
  }
  return now - begin;
}

std::vector<NodeId> Reports::HealthyVoters(const LastShardReport& news, MonotonicTime now) const {
  std::vector<NodeId> healthy;
  for (const raft::Member& voter : news.members.voters) {
    const FollowerReport* follower = news.Find(voter.node);
    const bool keeps_up =
        voter.node == news.primary || (follower != nullptr && follower->caught_up);
    // A follower of an idle shard has all entries, also when it is cut off.
    if (keeps_up && IsAlive(voter.node, now) && !IsCut(news.primary, voter.node, now)) {
      healthy.push_back(voter.node);
    }
  }
  return healthy;
}

}  // namespace ringfort::meta
