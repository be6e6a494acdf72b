#include "tests/sim/checkers/heartbeat_reports.h"

#include <algorithm>

namespace ringfort::sim {

bool HeartbeatReports::HasLeft(NodeId node, ShardId shard, Term term) const {
  const auto stored = log_of_(node).SyncedHardState(shard);
  return stored && stored->term > term;
}

void HeartbeatReports::OnHeartbeat(NodeId from, NodeId to, const proto::Heartbeat& heartbeat) {
  Link& link = links_[{from, to}];
  if (heartbeat.has_list()) {
    link.listed.clear();
    for (const proto::LedShard& led : heartbeat.leads()) {
      link.listed.emplace_back(ShardId(led.shard()), Term(led.term()));
    }
  }
  for (const auto& [shard, term] : link.listed) {
    if (HasLeft(to, shard, term)) link.to_be_named[heartbeat.sequence()].emplace_back(shard, term);
  }
}

void HeartbeatReports::OnAck(NodeId from, NodeId to, const proto::HeartbeatAck& ack) {
  const auto due = links_[{to, from}].to_be_named.extract(ack.sequence());
  if (due.empty() || ack.needs_list()) return;
  for (const auto& [shard, term] : due.mapped()) {
    // A replica that was made anew meanwhile may be in a lower term.
    if (!HasLeft(from, shard, term)) continue;
    if (std::ranges::count(ack.not_followed(), shard.value(), &proto::NotFollowed::shard) == 0) {
      complain_("heartbeat reports", Text(from) + " has left " + Text(term) + " of " + Text(shard) +
                                         ", and does not tell " + Text(to));
    }
  }
}

void HeartbeatReports::OnCrash(NodeId node) {
  std::erase_if(links_, [node](const auto& one) { return one.first.first == node; });
}

}  // namespace ringfort::sim
