#include "client/throttle.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ringfort::client {
namespace {

/// It begins after a round with so many misses for each answer, and so many more.
constexpr std::size_t kMissesPerAnswer = 8;
/// It lasts for so many of the requests' timeouts, within these bounds.
constexpr int kTimeoutsOn = 32;
constexpr Duration kOnMin = std::chrono::seconds(1);
constexpr Duration kOnMax = std::chrono::seconds(10);
/// For each answer, above the threshold.
constexpr double kSlowGrowth = 1.0 / 16;

}  // namespace

void Throttle::OnAnswered() {
  ++answers_;
  was_answered_ = true;
  if (is_on()) limit_ += limit_ < threshold_ ? 1 : kSlowGrowth;
}

void Throttle::OnMissed(std::size_t requests, MonotonicTime sent_at, MonotonicTime now) {
  if (sent_at >= round_began_) {
    // Else the node had time to rest in this round.
    if (round_began_ >= sent_at - (now - sent_at)) JudgeRound(requests, now - sent_at, now);
    round_began_ = now;
    misses_ = answers_ = 0;
  }
  ++misses_;
}

void Throttle::JudgeRound(std::size_t requests, Duration waited, MonotonicTime now) {
  EndIfDue(now);
  if (!is_on()) {
    // Where most requests have more time, they are not lost yet.
    if (misses_ < kMissesPerAnswer * (answers_ + 1) || misses_ < requests / 2) return;
    ends_at_ = now + std::clamp(kTimeoutsOn * waited, kOnMin, kOnMax);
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
