// How much may be on its way to one node at once.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "client/flow.h"
#include "client/tuning.h"
#include "client/write_latency.h"

namespace ringfort::client {

/// A congestion window in requests and in bytes. It grows while it is used up and answers come
/// quickly, first by what was answered and later by a little a round trip, and shrinks by a part
/// when they come slowly, when the node says Overloaded and when a try times out, at most once a
/// round trip: additive increase, multiplicative decrease (Chiu and Jain, Analysis of the Increase
/// and Decrease Algorithms, 1989, section 3), with delay as the signal (Brakmo and Peterson, TCP
/// Vegas, 1995, section 3.2). One large request may always be on its way, whatever its size, and
/// beside it the narrowest window of small ones for each flow. Lives on the client's loop.
class Window {
 public:
  /// What an answer has waited for. Each way is compared with its own shortest time: a far follower
  /// or a slow disk is no queue.
  enum class Way : std::uint8_t { kNode, kLog };

  explicit Window(const WindowTuning& tuning);

  /// Whether a request of `bytes` may leave now.
  [[nodiscard]] bool HasRoom(std::size_t bytes, Flow flow) const {
    if (IsLarge(bytes) && large_bytes_ == 0) return true;
    if (requests_ >= static_cast<std::size_t>(requests_max_) &&
        flow_requests_[flow] >= tuning_->requests_least) {
      return false;
    }
    return bytes_ + bytes <= static_cast<std::size_t>(bytes_max_) || FitsReserve(bytes, flow);
  }
  /// Its flow may have these bytes, whatever the others have.
  [[nodiscard]] bool FitsReserve(std::size_t bytes, Flow flow) const {
    return !IsLarge(bytes) && small_bytes_[flow] + bytes <= tuning_->bytes_least;
  }
  [[nodiscard]] bool IsLarge(std::size_t bytes) const { return bytes >= tuning_->large_bytes; }
  /// No more is on its way than the narrowest window takes: that is no queue.
  [[nodiscard]] bool IsNearlyEmpty() const {
    return requests_ < tuning_->requests_least && bytes_ < tuning_->bytes_least;
  }
  /// Somebody waits for room: only a window that is used up grows, and by the answers of that flow.
  void UsedUp(Flow flow) { used_up_[flow] = true; }

  void Sent(std::size_t bytes, Flow flow);
  /// A request was answered, or is not on its way any more.
  void Ended(std::size_t bytes, Flow flow);
  /// A request sent at `sent_at` was answered without trouble. Before its Ended().
  void Quick(std::size_t bytes, Flow flow, MonotonicTime sent_at, MonotonicTime now,
             Way way = Way::kNode);
  /// A write that was sent more than once was answered so long after its first try.
  void Repeated(Duration took, MonotonicTime now) { shortest_logged_.Note(took, now); }
  /// So long a write took that was sent while the window IsNearlyEmpty().
  void Alone(Duration took, MonotonicTime now) { shortest_logged_alone_.Note(took, now); }
  /// A request sent at `sent_at` was refused as too much.
  void Congested(MonotonicTime sent_at, MonotonicTime now);
  /// It had no answer within its time limit.
  void Overdue(std::size_t bytes, Flow flow, MonotonicTime sent_at, MonotonicTime now, Way way);
  /// A request sent at `sent_at` has missed its call's deadline. Before its Ended().
  void GivenUp(Flow flow, MonotonicTime sent_at, MonotonicTime now, Way way);
  /// A request that has had no answer here since `sent_at` is to be sent here again.
  void Returned(std::size_t bytes, MonotonicTime sent_at, MonotonicTime now, Way way) {
    if (IsSmallWrite(bytes, way)) writes_.NoteReturn(sent_at, now);
  }
  /// Writes are slow here, and this is one: see WriteLatency::IsWorthWaiting.
  [[nodiscard]] bool IsWorthWaiting(std::size_t bytes, MonotonicTime sent_at, MonotonicTime now,
                                    Way way) const {
    return IsSmallWrite(bytes, way) && writes_.IsWorthWaiting(sent_at, now);
  }

  /// How long the node may need for what is on its way to it, beside the usual.
  [[nodiscard]] Duration Allowance(Way way) const;
  /// The same for a request of `bytes`. A large one gets more where the last one was slow, and for
  /// each of its `unanswered` tries: a copy of it would make a slow way slower.
  [[nodiscard]] Duration AllowanceFor(std::size_t bytes, std::uint32_t unanswered,
                                      MonotonicTime sent_at, Way way) const;

  /// How long the flow's last answer took, or one was waited for since.
  [[nodiscard]] Duration latency(Flow flow) const { return latency_[flow]; }
  [[nodiscard]] std::size_t requests() const { return requests_; }
  [[nodiscard]] std::size_t requests(Flow flow) const { return flow_requests_[flow]; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  /// The shortest time to an answer in this half minute and in the one before: what the way takes
  /// by itself.
  class Shortest {
   public:
    void Note(Duration took, MonotonicTime now);
    /// Duration::max() while nothing was answered.
    [[nodiscard]] Duration get() const { return std::min(current_, previous_); }
    /// Nothing was noted for a long time.
    [[nodiscard]] bool IsOld(MonotonicTime now) const;

   private:
    Duration current_ = Duration::max();
    Duration previous_ = Duration::max();
    MonotonicTime half_minute_began_ = kNever;
  };

  /// Without a queue; Duration::max() while nothing was answered.
  [[nodiscard]] Duration RoundTrip(Way way) const;
  /// So long that others must have stood before it.
  [[nodiscard]] bool IsSlow(Duration took, Way way) const {
    return RoundTrip(way) != Duration::max() && took > RoundTrip(way) + tuning_->delay_max;
  }
  /// The same of a large request, which others of its size have stood before.
  [[nodiscard]] bool IsSlowForItsSize(std::size_t bytes, Duration took, Way way) const;
  [[nodiscard]] bool IsSmallWrite(std::size_t bytes, Way way) const {
    return way == Way::kLog && !IsLarge(bytes);
  }
  /// In requests, for one answer, at most, once the window has been too wide.
  [[nodiscard]] double SafeGrowth(Duration took) const;
  void Grow(double requests, double bytes);
  void Shrink(MonotonicTime sent_at, MonotonicTime now, bool requests_too);

  const WindowTuning* tuning_;
  std::size_t requests_ = 0;
  PerFlow<std::size_t> flow_requests_;
  std::size_t bytes_ = 0;
  /// Of bytes_, those of large requests, and the rest.
  std::size_t large_bytes_ = 0;
  PerFlow<std::size_t> small_bytes_;
  double requests_max_;
  double bytes_max_;
  /// Below them growth is fast.
  double requests_known_good_;
  double bytes_known_good_;
  /// The most that was on its way since the window last shrank.
  std::size_t requests_peak_ = 0;
  std::size_t bytes_peak_ = 0;
  PerFlow<bool> used_up_;
  PerFlow<Duration> latency_;
  /// How long the last large answer took, for half a minute after `large_answered_at_`.
  Duration large_latency_{0};
  MonotonicTime large_answered_at_ = kNever;
  /// Of all answers; of those that have waited for the log; and of these while little was on its
  /// way.
  Shortest shortest_;
  Shortest shortest_logged_;
  Shortest shortest_logged_alone_;
  WriteLatency writes_{*tuning_};
  MonotonicTime shrunk_at_ = kNever;
};

}  // namespace ringfort::client
