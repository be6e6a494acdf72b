// What a node tells Prometheus. metrics.md beside this file lists it all; a test keeps the two
// equal.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/duration_histogram.h"
#include "base/pool_load.h"
#include "ringfort/client.pb.h"

namespace ringfort::monitor {

/// Requests of clients of one kind: "get", "scan", "write", "session", "other".
struct RequestFigures {
  std::string kind;
  /// From when a request is read until its answer is handed to the connection.
  DurationHistogram::Counts durations;
  /// By the name of their code, "OK" among them.
  std::vector<std::pair<std::string, std::uint64_t>> codes;
};

/// A part of the time of reads or writes: "write", "log".
struct StepFigures {
  std::string kind;
  std::string name;
  DurationHistogram::Counts durations;
};

/// Of this process, as /proc has it.
struct ProcessFigures {
  double cpu_seconds = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t open_descriptors = 0;
  std::uint64_t descriptors_max = 0;
  std::uint64_t threads = 0;
};
ProcessFigures ReadProcess();

/// What stands beside the node's status.
struct Figures {
  std::vector<RequestFigures> requests;
  std::vector<StepFigures> steps;
  DurationHistogram::Counts log_syncs;
  std::uint64_t log_entries = 0;
  std::uint64_t log_bytes_written = 0;
  /// How late the loops do what is due.
  DurationHistogram::Counts loop_delays;
  std::vector<std::pair<std::string, PoolLoad>> pools;
  ProcessFigures process;
  /// What its parts have of the process's memory, by their names.
  std::vector<std::pair<std::string, std::uint64_t>> memory;
  /// Shards whose entries alone keep the oldest segment of the log from being freed.
  std::vector<std::uint32_t> log_holders;
  /// Deleted entries that scans had to pass over.
  std::uint64_t tombstones_skipped = 0;
  /// What RocksDB has written to its files.
  std::uint64_t flushed_bytes = 0;
  std::uint64_t compacted_bytes = 0;
  /// How many files it has on each level.
  std::vector<std::uint64_t> files_by_level;
  /// RocksDB's, by the names of its properties.
  std::vector<std::pair<std::string, std::uint64_t>> store;
};

/// Nobody can answer for the replica's shard, as far as it knows: it has heard of no primary, or is
/// one that hears of no majority.
bool LacksPrimary(const proto::ReplicaStatus& replica);

/// In Prometheus' text format. `by_shard`: also figures of each replica; there may be thousands.
std::string MetricsText(const proto::NodeStatus& status, const Figures& figures, bool by_shard);

}  // namespace ringfort::monitor
