// ringfort-bench put, get, scan, mixed and ycsb: requests in a closed loop, or at a fixed rate, and
// what is measured of them.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "ringfort/client.h"
#include "tools/bench/error_counts.h"
#include "tools/bench/histogram.h"
#include "tools/bench/workload.h"
#include "tools/cli/command_line.h"

namespace ringfort::bench {

struct LoadOptions {
  Workload workload;
  /// A hundred keys share a shard key, so that they can be scanned.
  bool grouped = false;
  /// The most entries of a scan; how many each asks for is drawn.
  std::uint32_t scan_entries_max = 100;
  /// Requests without an answer: so many in a closed loop, at most so many with a rate.
  std::size_t outstanding = 64;
  /// Each of them is the blocking call of a thread of its own. Not with a rate.
  bool blocking = false;
  /// Above 0, an open loop: so many requests begin each second, whether others were answered or
  /// not, and their latency counts from the moment at which they were to begin. (A closed loop asks
  /// for less whenever the cluster is slow, and so leaves out the worst: G. Tene, "How NOT to
  /// Measure Latency", 2013.) So does that of a request which has waited for `outstanding`.
  double rate = 0;
  /// With a rate: so many are due together. To wake up for each costs more than to send it.
  std::uint64_t burst = 1;
  /// Connections; the outstanding requests are spread over them.
  std::size_t clients = 1;
  std::uint64_t keys = 0;
  /// This program has just written them for good: a get that misses one is wrong. A scan that
  /// does always is.
  bool keys_are_there = false;
  /// Before each key: loads with different ones meet nowhere.
  std::string prefix = {};
  /// Shorter shard keys are filled up to this.
  std::size_t key_bytes = 0;
  /// Each value begins with a stamp of its key, of at most 8 bytes.
  std::size_t value_bytes = 0;
  /// Above value_bytes: values have a size between the two, by their key (ValueBytesOf).
  std::size_t value_bytes_max = 0;
  std::chrono::milliseconds warmup{0};
  std::chrono::milliseconds duration{0};
  /// The figures are also taken for each interval by itself; zero: only for all together.
  std::chrono::milliseconds interval{0};
  std::uint64_t seed = 1;
  /// How each get and each put is made.
  GetOptions get = {};
  PutOptions put = {};
};

struct LoadResult {
  /// Of the requests that succeeded: of all, and by RequestKind.
  Histogram latencies;
  std::array<Histogram, kRequestNames.size()> by_kind;
  /// Gets of keys that were not there: the key space was not loaded, or lost.
  ErrorCounts errors;
  /// With the wait for the last answers.
  double seconds = 0;
  /// Without it, and the successes that came in that time, whenever they were sent: of the rate.
  double window_seconds = 0;
  std::uint64_t ok_in_window = 0;
  /// Values that were read and compared with their key, and those that were another key's.
  std::uint64_t checked = 0;
  std::uint64_t wrong = 0;
  /// All that a node has carried out, in the warm-up, too: no refusals, and no timeouts.
  std::uint64_t answered = 0;
  /// With a rate: requests that were due at the end, and that this program had not come to.
  std::uint64_t not_begun = 0;

  void Add(const LoadResult& other);
};

/// How many values of that size LoadKeys sends at once. What a cluster takes is bounded by bytes
/// too.
constexpr std::uint64_t LoadAtOnce(std::size_t value_bytes) {
  constexpr std::uint64_t kMost = 8192;
  constexpr std::uint64_t kMostBytes = std::uint64_t{4} << 20;
  return std::clamp<std::uint64_t>(kMostBytes / std::max<std::uint64_t>(value_bytes, 1), 1, kMost);
}

/// Writes every key once, many at a time. The first error ends it. `on_progress` hears how many are
/// written.
Status LoadKeys(Client& client, const LoadOptions& options,
                const std::function<void(std::uint64_t)>& on_progress);

/// A client for each of options.clients.
Result<std::vector<Client>> ConnectClients(const ClientOptions& client_options,
                                           const LoadOptions& options);

/// `clients` are those of ConnectClients. Requests that are sent before the warm-up is over are not
/// counted, unless they outlast it by 100 ms. The requests of a closed loop together stay far below
/// ClientOptions::pending_bytes_max: a request that the client refuses at once would be sent again
/// at once, for ever deeper. SIGINT or SIGTERM ends it early, with the figures so far.
/// `on_interval` is called by the caller's thread at the end of each interval, with what was
/// answered in it; what is outstanding at the end counts to the last.
LoadResult RunLoad(std::vector<Client> clients, const LoadOptions& options,
                   const std::function<void(const LoadResult&)>& on_interval);

/// The command: `put`, `get`, `scan`, `mixed` or `ycsb`.
int RunLoadCommand(const cli::CommandLine& line);

}  // namespace ringfort::bench
