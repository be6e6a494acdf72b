// A node has so much memory: who may have how much of it.
#pragma once

#include <cstdint>
#include <string>

#include "ring/cluster_config.h"
#include "ringfort/status.h"

namespace ringfort::server {

/// What this process may use: the machine's memory, or less where its control group says so. `root`
/// stands before /proc and /sys, for tests.
std::uint64_t UsableMemory(const std::string& root = "");

/// Bytes. What is left of the whole is for the program itself, for RocksDB's indexes and for what
/// the allocator cannot give back.
struct MemoryShares {
  /// RocksDB's block cache.
  std::uint64_t cache_bytes = 0;
  /// Memtables of all shards.
  std::uint64_t write_buffer_bytes = 0;
  /// Requests and answers of all clients.
  std::uint64_t client_bytes = 0;
  /// What waits for one peer on its bulk lane; all peers share four times as much. A third of it
  /// is the window of entries for one peer [log.node-window].
  std::uint64_t peer_outbox_bytes = 0;
  /// The newest entries of all logs.
  std::uint64_t log_cache_bytes = 0;
};

/// Of a node that may use `total` bytes; 0 for `cache` or `write_buffers`: their share of it.
/// kInvalidArgument: those two leave nothing for clients.
Result<MemoryShares> DivideMemory(std::uint64_t total, std::uint64_t cache,
                                  std::uint64_t write_buffers);

/// Whether a node with such memtables can hold its share of a new cluster's replicas, as weights
/// and zones make it. `self` is in the config. kInvalidArgument: how many it can.
Status CheckShards(const ring::ClusterConfig& config, NodeId self,
                   std::uint64_t write_buffer_bytes);

}  // namespace ringfort::server
