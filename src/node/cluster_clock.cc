#include "node/cluster_clock.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ringfort::node {
namespace {

/// A clock that was set back is believed after so long, and after twice as long at the latest.
constexpr Duration kHeardFor = std::chrono::seconds(10);

/// What was heard goes on by this machine's clock, and becomes a second vote of that.
constexpr Duration kRememberedFor = std::chrono::hours(1);

std::int64_t Microseconds(MonotonicTime now) {
  return std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count();
}

}  // namespace

ClusterClock::ClusterClock(const env::WallClock* wall, MonotonicTime now) : wall_(wall) {
  Look(now);
}

void ClusterClock::SetPeers(const std::vector<NodeId>& peers) {
  std::map<NodeId, Heard> next;
  for (const NodeId peer : peers) next.emplace(peer, peers_[peer]);
  peers_ = std::move(next);
  Publish();
}

void ClusterClock::Hear(NodeId peer, std::uint64_t wall_us, MonotonicTime now) {
  const auto known = peers_.find(peer);
  // What no clock shows is nobody's time.
  constexpr std::uint64_t kLast = std::uint64_t{1} << 60;
  if (known == peers_.end() || wall_us == 0 || wall_us > kLast) return;
  const std::int64_t before = known->second.ahead();
  known->second.Add(static_cast<std::int64_t>(wall_us) - Microseconds(now), now);
  if (known->second.ahead() != before) Publish();
}

void ClusterClock::Heard::Add(std::int64_t ahead, MonotonicTime now) {
  if (since == kNever || now - since >= kHeardFor) {
    highest_before = std::exchange(highest, kNothing);
    since = now;
  }
  highest = std::max(highest, ahead);
}

std::uint64_t ClusterClock::Look(MonotonicTime now) {
  const std::int64_t shown = std::max<std::int64_t>(
      1, std::chrono::duration_cast<std::chrono::microseconds>(wall_->Now().time_since_epoch())
             .count());
  own_ = shown - Microseconds(now);
  for (auto& [peer, heard] : peers_) {
    if (heard.since != kNever && now - heard.since > kRememberedFor) heard = {};
  }
  Publish();
  return static_cast<std::uint64_t>(shown);
}

void ClusterClock::Publish() {
  std::vector<std::int64_t> known = {own_};
  for (const auto& [peer, heard] : peers_) {
    if (heard.ahead() != kNothing) known.push_back(heard.ahead());
  }
  std::sort(known.begin(), known.end());
  const bool is_alone = known.size() == 1 && !peers_.empty();
  lower_ = is_alone ? kNothing : known[(known.size() - 1) / 2];
  upper_ = known[known.size() / 2];
}

replica::TimeOfDay ClusterClock::Read(MonotonicTime now) const {
  const auto shown = [now](std::int64_t ahead) {
    if (ahead == kNothing) return ShardTime();
    return ShardTime(
        static_cast<std::uint64_t>(std::max<std::int64_t>(ahead + Microseconds(now), 1)));
  };
  return {.at_least = shown(lower_), .at_most = shown(upper_)};
}

}  // namespace ringfort::node
