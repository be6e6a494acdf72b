// How patient the client is: the waits of its retry policy, and how they grow.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/random.h"
#include "base/time.h"

namespace ringfort::client {

/// A wait that doubles from `first` to `most`, with jitter, so that clients that failed together do
/// not come back together.
struct Backoff {
  Duration first;
  Duration most;

  /// The wait before jitter, for the `n`th time in a row (from 0).
  [[nodiscard]] Duration Whole(std::uint32_t n) const {
    return std::min(most, first * (std::int64_t{1} << std::min<std::uint32_t>(n, 20)));
  }
  /// Uniform in the upper half of it.
  [[nodiscard]] Duration Next(std::uint32_t n, Random& random) const {
    const Duration whole = Whole(n);
    return whole / 2 + Duration(static_cast<std::int64_t>(
                           random.Below(static_cast<std::uint64_t>(whole.count() / 2) + 1)));
  }
};

/// Of client::Window, for each node.
struct WindowTuning {
  std::size_t requests_first = 1024;
  std::size_t requests_least = 64;
  std::size_t requests_most = 8192;
  std::size_t bytes_first = std::size_t{4} << 20;
  std::size_t bytes_least = std::size_t{256} << 10;
  std::size_t bytes_most = std::size_t{32} << 20;
  /// An answer that takes so much longer than the shortest one says that too much is on its way.
  Duration delay_max = std::chrono::milliseconds(100);
  /// Writes that a narrower window makes no quicker may take so long; and so long where their
  /// answers come in bursts, as those of slow syncs do.
  Duration slow_write_max = std::chrono::milliseconds(600);
  Duration bursty_write_max = std::chrono::milliseconds(3000);
  /// Of a request from here on, the time that its own bytes take is reckoned, and little more is
  /// allowed: a few of them fill a node, and everybody else waits behind them.
  std::size_t large_bytes = std::size_t{128} << 10;
  Duration large_delay_max = std::chrono::milliseconds(15);
  double large_bytes_per_second = 100 << 20;
  /// A node that works takes and answers so much, until it is seen to be slower.
  double bytes_per_second_least = 4 << 20;
};

/// Of client::WriteBatcher and client::BatchingTrials.
struct BatchingTuning {
  /// So many calls in a row that callbacks make are a closed loop.
  std::uint64_t chained_least = 256;
  /// Writes are held while the calls under way are likely to be followed by so many more.
  std::size_t expected_writes_least = 2;
  /// A batch of so many writes leaves.
  std::size_t writes_most = 64;
  /// A write of more bytes is not held.
  std::size_t bytes_most = 4096;
  /// A batch leaves after so long; its alarm may be a millisecond late.
  Duration hold_max = std::chrono::milliseconds(5);
  /// After so many batches in a row that have waited in vain, only trials bring batches back.
  std::uint32_t stalls_max = 3;
  /// A trial takes one period: so long, so many calls, and so many mean latencies, at least.
  Duration period_least = std::chrono::milliseconds(20);
  int calls_a_period = 256;
  int round_trips_a_period = 10;
  /// Between two trials.
  std::uint32_t periods_least = 8;
  std::uint32_t periods_most = 256;
  /// So many trials in a row make their way the usual one.
  std::uint32_t wins_to_change = 3;
};

struct Tuning {
  WindowTuning window;
  BatchingTuning batching;
  /// How long one try may stay without an answer before another replica is asked; grows with each
  /// try of a call that got none, so that a slow primary is not flooded with copies.
  /// What Window::Allowance() says comes on top.
  Backoff attempt_timeout{std::chrono::milliseconds(300), std::chrono::milliseconds(2400)};
  /// How many of these a primary gets that answers others meanwhile: nobody else could answer
  /// sooner, and to ask it again would only double its work. A read that has had two tries gets
  /// them at any replica, and twice as many with each further try.
  std::uint32_t attempt_timeouts_of_a_busy_primary = 3;
  /// A node that has sent so much since a try's last time limit is sending large answers.
  std::uint64_t streaming_bytes = 256 << 10;
  /// The same for the meta group's primary, which may have a plan to compute first.
  Backoff meta_attempt_timeout{std::chrono::milliseconds(1200), std::chrono::milliseconds(4800)};
  /// After all replicas of a shard were asked in vain.
  Backoff no_primary{std::chrono::milliseconds(5), std::chrono::milliseconds(80)};
  /// After kOverloaded without a wait hint.
  Backoff overloaded{std::chrono::milliseconds(10), std::chrono::milliseconds(500)};
  /// Hedged reads: at least so long after the first request, so many more requests for each read,
  /// and so many of them at once after a time without.
  Duration hedge_after = std::chrono::milliseconds(1);
  double hedges_a_read = 0.05;
  double hedges_at_once = 10;
  /// Between questions to a node that does not answer, whether it answers again.
  Backoff probe{std::chrono::milliseconds(200), std::chrono::milliseconds(2000)};
  /// Between two fetches of the map that calls asked for.
  Duration refresh_pause = std::chrono::milliseconds(250);
  /// So long after a session's last write, one message lets the shard drop its outcomes.
  Duration keep_session_after = std::chrono::minutes(10);
  /// One that was not used for so long may have expired: its next write waits until that is known.
  Duration doubt_session_after = std::chrono::hours(1);
  /// How long one attempt to open a session, or to keep one, goes on.
  Duration housekeeping_timeout = std::chrono::seconds(5);
  /// How often a call opens another session before it reports kSessionExpired.
  std::uint32_t sessions_per_call_max = 3;
};

}  // namespace ringfort::client
