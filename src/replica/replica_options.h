// What a node sets for its replicas.
#pragma once

#include <cstddef>

#include "raft/raft.h"
#include "replica/snapshot_transfer.h"

namespace ringfort::replica {

struct ReplicaOptions {
  raft::Options raft;
  /// Client writes that wait for their outcome, in bytes, at least 512 for each, and reads that
  /// wait, as a number.
  std::size_t write_bytes_max = std::size_t{64} << 20;
  std::size_t waiting_reads_max = 65536;
  SnapshotTuning snapshot;
  /// Also with relaxed durability: of the meta group [log.relaxed].
  bool syncs_commands = false;
};

}  // namespace ringfort::replica
