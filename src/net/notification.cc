#include "net/notification.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <utility>

namespace ringfort::net {
namespace {

constexpr std::uint32_t kFutexBits = 32;
constexpr std::uint32_t kEventcounts = 64;

/// They outlive every notification, so a wake-up may come after its end.
constinit std::array<std::atomic<std::uint32_t>, kEventcounts> eventcounts{};
/// Calls that begin together are answered together, and so share an eventcount.
constinit std::atomic<std::uint32_t> next_ticket{0};

struct GatheredWakes {
  int open_batches = 0;
  /// A bit for each of `bits` that is not 0.
  std::uint64_t due = 0;
  std::array<std::uint32_t, kEventcounts> bits{};
};
constinit thread_local GatheredWakes gathered_wakes;

std::size_t EventcountOf(std::uint32_t ticket) {
  return ticket / kFutexBits % kEventcounts;
}

std::uint32_t FutexBitOf(std::uint32_t ticket) {
  return std::uint32_t{1} << (ticket % kFutexBits);
}

}  // namespace

Notification::Notification() : ticket_(next_ticket.fetch_add(1, std::memory_order_relaxed)) {}

void Notification::Notify() {
  const std::uint32_t ticket = ticket_;  // After the next line this object may be gone.
  if ((state_.fetch_or(kNotified) & kAwaited) == 0) return;
  gathered_wakes.due |= std::uint64_t{1} << EventcountOf(ticket);
  gathered_wakes.bits[EventcountOf(ticket)] |= FutexBitOf(ticket);
  if (gathered_wakes.open_batches == 0) WakeBatch::Flush();
}

bool Notification::WaitFor(std::chrono::milliseconds most) {
  if (most.count() <= 0 || is_notified()) return is_notified();
  timespec deadline{};
  ::clock_gettime(CLOCK_MONOTONIC, &deadline);
  const auto later = std::chrono::nanoseconds(deadline.tv_nsec) + most;
  deadline.tv_sec += later / std::chrono::seconds(1);
  deadline.tv_nsec = (later % std::chrono::seconds(1)).count();
  return WaitUntil(&deadline);
}

// No wake-up is lost: the count is read before the state, and advanced after it has changed.
bool Notification::WaitUntil(const timespec* deadline) {
  std::atomic<std::uint32_t>& count = eventcounts[EventcountOf(ticket_)];
  while (true) {
    const std::uint32_t seen = count;
    if ((state_.fetch_or(kAwaited) & kNotified) != 0) return true;
    const auto slept = ::syscall(SYS_futex, &count, FUTEX_WAIT_BITSET_PRIVATE, seen, deadline,
                                 nullptr, FutexBitOf(ticket_));
    if (slept < 0 && errno == ETIMEDOUT) return is_notified();
  }
}

WakeBatch::WakeBatch() {
  ++gathered_wakes.open_batches;
}

WakeBatch::~WakeBatch() {
  --gathered_wakes.open_batches;
  Flush();
}

void WakeBatch::Flush() {
  for (std::uint64_t& due = gathered_wakes.due; due != 0; due &= due - 1) {
    const auto i = static_cast<std::size_t>(std::countr_zero(due));
    ++eventcounts[i];
    ::syscall(SYS_futex, &eventcounts[i], FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, nullptr, nullptr,
              std::exchange(gathered_wakes.bits[i], 0));
  }
}

}  // namespace ringfort::net
