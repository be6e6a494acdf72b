#include "client/throttle.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ringfort::client {
namespace {

/// It begins after a round with so many misses for each answer, and so many more.
constexpr std::size_t kMissesPerAnswer = 8;
/// With so many misses for each shard that had one, the other shards get few of the requests.
constexpr std::size_t kMissesPerLateShard = 4;
/// It lasts for so many of the requests' timeouts, within these bounds.
constexpr int kTimeoutsOn = 32;
constexpr Duration kOnMin = std::chrono::seconds(1);
constexpr Duration kOnMax = std::chrono::seconds(10);
/// For each answer, above the threshold.
constexpr double kSlowGrowth = 1.0 / 16;

}  // namespace

void Throttle::OnAnswered(ShardId shard) {
  if (Spares(shard)) return;
  ++answers_;
  was_answered_ = true;
  if (is_on_) limit_ += limit_ < threshold_ ? 1 : kSlowGrowth;
}

std::optional<MonotonicTime> Throttle::OnMissed(ShardId shard, std::size_t requests,
                                                MonotonicTime sent_at, MonotonicTime now) {
  const bool was_on = is_on_;
  const Duration waited = now - sent_at;
  if (sent_at >= round_began_) {
    // Else the node had time to rest in this round.
    if (round_began_ >= sent_at - waited) JudgeRound(requests);
    round_began_ = now;
    misses_ = answers_ = 0;
    if (!is_on_) late_shards_.clear();
  }
  ++misses_;
  late_shards_.insert(shard);
  if (is_on_ == was_on) return std::nullopt;
  return now + std::clamp(kTimeoutsOn * waited, kOnMin, kOnMax);
}

void Throttle::JudgeRound(std::size_t requests) {
  if (!is_on_) {
    // Where most requests have more time, they are not lost yet.
    if (misses_ < kMissesPerAnswer * (answers_ + 1) || misses_ < requests / 2) return;
    is_on_ = true;
    spares_others_ = misses_ >= kMissesPerLateShard * late_shards_.size();
    threshold_ = 0;
    was_answered_ = true;
  }
  if (misses_ <= answers_) return;
  const auto sent = static_cast<double>(misses_ + answers_);
  // While the old queue drains, or the node stands still, misses say nothing of what it takes.
  if (std::exchange(was_answered_, false)) threshold_ = std::max(sent, threshold_) / 2;
  limit_ = std::max(1.0, sent / 4);
}

}  // namespace ringfort::client
