// What a run leaves behind: what was done to the cluster, how it did meanwhile, and what is wrong.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ringfort::chaos {

/// All moments are of clock.h.
struct FaultRecord {
  std::string name = {};
  /// "node 2"
  std::string detail = {};
  std::int64_t begin_ns = 0;
  /// When it was mended.
  std::int64_t end_ns = 0;
  /// An operator's change: nothing was broken.
  bool is_action = false;
  /// The longest time for which a shard took no writes, of those that began while it lasted.
  double unavailable_ms = 0;
  /// False: the action was refused, or not answered.
  bool had_effect = true;
};

/// A shard took no write in that time: those that were tried failed or hung.
struct Outage {
  std::uint32_t shard = 0;
  std::int64_t begin_ns = 0;
  std::int64_t end_ns = 0;
};

struct NodeSample {
  bool answers = false;
  std::uint32_t leads = 0;
  /// Requests since the sample before, of clients.
  std::uint64_t requests = 0;
  std::uint64_t memory_bytes = 0;
  std::uint32_t descriptors = 0;
};

struct Sample {
  std::int64_t at_ns = 0;
  /// Nodes 1, 2, ...
  std::vector<NodeSample> nodes = {};
  /// By shard; 0: none that serves.
  std::vector<std::uint32_t> primaries = {};
};

/// One write of the watch over all shards.
struct WatchedWrite {
  std::int64_t end_ns = 0;
  std::uint32_t shard = 0;
  std::uint32_t took_us = 0;
};

struct Violation {
  /// One line.
  std::string what = {};
  /// The calls that prove it, or other lines that help.
  std::vector<std::string> proof = {};
};

struct RunRecord {
  /// That repeats the run.
  std::string command = {};
  std::string release = {};
  std::uint64_t seed = 0;
  std::uint32_t nodes = 0;
  std::uint32_t shards = 0;
  std::int64_t begin_ns = 0;
  std::int64_t end_ns = 0;

  std::vector<FaultRecord> faults = {};
  std::vector<Outage> outages = {};
  std::vector<Sample> samples = {};
  std::vector<WatchedWrite> writes = {};

  std::uint64_t operations = 0;
  /// Of those, the ones that were answered and are judged.
  std::uint64_t answered = 0;
  /// By each kind of write that was tried, as "batch": how many succeeded.
  std::map<std::string, std::uint64_t> acknowledged = {};
  /// The writes whose effect the client never learned.
  std::uint64_t unknown = 0;
  std::vector<Violation> violations = {};
  /// Why the run proves nothing; empty: enough happened.
  std::string too_little = {};
};

/// "No violation in ...", or what is wrong.
std::string SentenceOf(const RunRecord& record);

}  // namespace ringfort::chaos
