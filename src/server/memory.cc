#include "server/memory.h"

#include <algorithm>
#include <fstream>
#include <sstream>

#include "ring/shares.h"
#include "server/control_group.h"

namespace ringfort::server {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;

std::uint64_t MachineMemory(const std::string& root) {
  std::ifstream file(root + "/proc/meminfo");
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string name;
    std::uint64_t kib = 0;
    if (words >> name >> kib && name == "MemTotal:") return kib << 10;
  }
  return kUnlimited;
}

}  // namespace

std::uint64_t UsableMemory(const std::string& root) {
  const std::uint64_t usable = std::min(MachineMemory(root), GroupMemory(root));
  return usable == kUnlimited ? 1024 * kMiB : usable;
}

Result<MemoryShares> DivideMemory(std::uint64_t total, std::uint64_t cache,
                                  std::uint64_t write_buffers) {
  constexpr std::uint64_t kClientsLeast = 32 * kMiB;
  MemoryShares shares;
  // More memtables would need a longer log: see --log_mb.
  shares.write_buffer_bytes =
      write_buffers != 0 ? write_buffers : std::clamp(total / 7, 8 * kMiB, 256 * kMiB);
  shares.cache_bytes = cache != 0 ? cache : std::max(total / 5 * 2, 8 * kMiB);
  const std::uint64_t taken = shares.cache_bytes + shares.write_buffer_bytes;
  if (taken + kClientsLeast > total) {
    return Status(Code::kInvalidArgument,
                  "--cache_mb and --write_buffer_mb make " + std::to_string(taken / kMiB) +
                      " MiB, of --memory_mb=" + std::to_string(total / kMiB) +
                      "; clients need 32 more (raise it, or lower those)");
  }
  const std::uint64_t rest = total - taken;
  shares.client_bytes = std::clamp(rest / 2, kClientsLeast, 4096 * kMiB);
  // By the rest only where large shares were given.
  shares.peer_outbox_bytes = std::clamp(std::min(total / 32, rest / 12), 4 * kMiB, 64 * kMiB);
  shares.log_cache_bytes = std::clamp(std::min(total / 16, rest / 6), 8 * kMiB, 1024 * kMiB);
  return shares;
}

Status CheckShards(const ring::ClusterConfig& config, NodeId self,
                   std::uint64_t write_buffer_bytes) {
  // RocksDB takes minutes to make more maps, and at each start to open them.
  constexpr std::uint64_t kReplicasMax = 16384;
  // Of a memtable with a few entries.
  constexpr std::uint64_t kReplicaBytes = std::uint64_t{10} << 10;
  const auto copies = std::min(config.replicas, static_cast<std::uint32_t>(config.nodes.size()));
  const auto place =
      std::ranges::find(config.nodes, self, &ring::NodeInfo::id) - config.nodes.begin();
  const std::uint64_t own = ring::ComputeShares(config.nodes, config.shards, copies)
                                .replicas.at(static_cast<std::size_t>(place));
  const std::uint64_t most = std::min(kReplicasMax, write_buffer_bytes / kReplicaBytes);
  if (own <= most) return Status::Ok();
  return {Code::kInvalidArgument,
          std::to_string(config.shards) + " shards make " + std::to_string(own) +
              " replicas on this node, and it can hold " + std::to_string(most) +
              (most < kReplicasMax ? " (give fewer shards, more nodes, or more --write_buffer_mb)"
                                   : " (give fewer shards, or more nodes)")};
}

}  // namespace ringfort::server
