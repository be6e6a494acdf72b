#include "client/window.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ringfort::client {
namespace {

/// What is left of a window that was too wide.
constexpr double kShrink = 0.7;
/// Growth a round trip once the window has been too wide, at most.
constexpr double kRequestsStep = 32;
constexpr double kBytesStep = 256 << 10;
/// How long the shortest time to an answer is believed, at least; at most twice that.
constexpr Duration kBelieved = std::chrono::seconds(30);

}  // namespace

Window::Window(const WindowTuning& tuning)
    : tuning_(&tuning),
      requests_max_(static_cast<double>(tuning.requests_first)),
      bytes_max_(static_cast<double>(tuning.bytes_first)),
      requests_known_good_(static_cast<double>(tuning.requests_most)),
      bytes_known_good_(static_cast<double>(tuning.bytes_most)) {}

void Window::Sent(std::size_t bytes, Flow flow) {
  ++requests_;
  ++flow_requests_[flow];
  bytes_ += bytes;
  (IsLarge(bytes) ? large_bytes_ : small_bytes_[flow]) += bytes;
  requests_peak_ = std::max(requests_peak_, requests_);
  bytes_peak_ = std::max(bytes_peak_, bytes_);
}

void Window::Ended(std::size_t bytes, Flow flow) {
  --requests_;
  --flow_requests_[flow];
  bytes_ -= bytes;
  (IsLarge(bytes) ? large_bytes_ : small_bytes_[flow]) -= bytes;
}

void Window::Quick(std::size_t bytes, Flow flow, MonotonicTime sent_at, MonotonicTime now,
                   Way way) {
  const Duration took = now - sent_at;
  latency_[flow] = took;
  if (IsLarge(bytes)) {
    large_latency_ = took;
    large_answered_at_ = now;
  }
  if (way == Way::kLog) shortest_logged_.Note(took, now);
  shortest_.Note(took, now);
  const bool is_slow = IsSlow(took, way);
  if (is_slow && !IsSmallWrite(bytes, way)) return Congested(sent_at, now);
  if (is_slow && !writes_.IsExpected(sent_at, now)) {
    writes_.NoteSlow(sent_at, now);
    return Congested(sent_at, now);
  }
  // A page may be slow by itself. To narrow the window for it would only hold back the other flows.
  const bool is_lone_page = flow == Flow::kScans && large_bytes_ == bytes;
  if (!is_lone_page && IsSlowForItsSize(bytes, took, way)) {
    return Shrink(sent_at, now, /*requests_too=*/false);
  }
  if (is_slow) writes_.NoteExpected(/*had_room=*/!used_up_[flow], now);
  if (!std::exchange(used_up_[flow], false)) return;
  const auto size = static_cast<double>(bytes);
  const double safe = SafeGrowth(took);
  if (is_slow) {
    // It has shrunk in vain. A queue would use up half of the headroom in a round trip.
    const double growth = std::max(safe, std::min(1.0, 0.5 * writes_.Headroom(took) / took));
    return Grow(growth, growth * size);
  }
  Grow(requests_max_ < requests_known_good_ ? 1 : std::min(kRequestsStep / requests_max_, safe),
       bytes_max_ < bytes_known_good_ ? size : kBytesStep * size / bytes_max_);
}

void Window::Grow(double requests, double bytes) {
  requests_max_ = std::min(requests_max_ + requests, static_cast<double>(tuning_->requests_most));
  bytes_max_ = std::min(bytes_max_ + bytes, static_cast<double>(tuning_->bytes_most));
}

// That it is too wide shows a round trip later. Until then a queue may grow by delay_max.
double Window::SafeGrowth(Duration took) const {
  const std::chrono::duration<double> allowed = tuning_->delay_max;
  return allowed / std::max(took, tuning_->delay_max);
}

void Window::Shortest::Note(Duration took, MonotonicTime now) {
  if (half_minute_began_ == kNever || now - half_minute_began_ > kBelieved) {
    previous_ = std::exchange(current_, Duration::max());
    half_minute_began_ = now;
  }
  current_ = std::min(current_, took);
}

bool Window::Shortest::IsOld(MonotonicTime now) const {
  return half_minute_began_ < now - 2 * kBelieved;
}

Duration Window::RoundTrip(Way way) const {
  const Duration logged = shortest_logged_.get();
  if (way == Way::kNode || logged == Duration::max()) return shortest_.get();
  // A write may wait for the sync that is under way, and then for its own. Nothing is added to
  // `logged`: under steady load that has a queue in it, which would grow with each half minute.
  const Duration alone = shortest_logged_alone_.get();
  return alone == Duration::max() ? logged : std::max(logged, 2 * std::min(logged, alone));
}

bool Window::IsSlowForItsSize(std::size_t bytes, Duration took, Way way) const {
  if (!IsLarge(bytes) || RoundTrip(way) == Duration::max()) return false;
  const std::chrono::duration<double> own(static_cast<double>(bytes) /
                                          tuning_->large_bytes_per_second);
  return took >
         RoundTrip(way) + tuning_->large_delay_max + std::chrono::duration_cast<Duration>(own);
}

void Window::Congested(MonotonicTime sent_at, MonotonicTime now) {
  Shrink(sent_at, now, /*requests_too=*/true);
}

void Window::Overdue(std::size_t bytes, Flow flow, MonotonicTime sent_at, MonotonicTime now,
                     Way way) {
  latency_[flow] = std::max(latency_[flow], now - sent_at);
  if (!IsSmallWrite(bytes, way) || !writes_.IsExpected(sent_at, now)) Congested(sent_at, now);
}

void Window::GivenUp(Flow flow, MonotonicTime sent_at, MonotonicTime now, Way way) {
  latency_[flow] = std::max(latency_[flow], now - sent_at);
  if (IsSlow(now - sent_at, way)) Congested(sent_at, now);
}

void Window::Shrink(MonotonicTime sent_at, MonotonicTime now, bool requests_too) {
  // What was sent before the window shrank says nothing of the window that is.
  if (sent_at <= shrunk_at_) return;
  shrunk_at_ = now;
  const auto shrink = [](double* most, double* known_good, std::size_t peak, std::size_t least) {
    const double whole = std::min(*most, static_cast<double>(peak));
    *most = std::max(static_cast<double>(least), kShrink * whole);
    *known_good = *most;
  };
  if (requests_too) {
    shrink(&requests_max_, &requests_known_good_, requests_peak_, tuning_->requests_least);
  }
  shrink(&bytes_max_, &bytes_known_good_, bytes_peak_, tuning_->bytes_least);
  requests_peak_ = requests_;
  bytes_peak_ = bytes_;
}

Duration Window::Allowance(Way way) const {
  const auto transfer =
      std::chrono::duration<double>(static_cast<double>(bytes_) / tuning_->bytes_per_second_least);
  Duration allowance = std::chrono::duration_cast<Duration>(transfer);
  if (RoundTrip(way) != Duration::max()) allowance += RoundTrip(way);
  return allowance;
}

Duration Window::AllowanceFor(std::size_t bytes, std::uint32_t unanswered, MonotonicTime sent_at,
                              Way way) const {
  if (shortest_logged_.IsOld(sent_at)) way = Way::kNode;
  if (!IsLarge(bytes)) return Allowance(way);
  const Duration grown =
      Allowance(way) * (1 << (2 * std::min(unanswered, 3U)));  // 1, 4, 16, 64 times.
  return large_answered_at_ < sent_at - kBelieved ? grown : std::max(grown, 2 * large_latency_);
}

}  // namespace ringfort::client
