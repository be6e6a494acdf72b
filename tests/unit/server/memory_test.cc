// What a node takes of its machine's memory, and how that is divided [node.bounded].
#include "server/memory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "server/control_group.h"
#include "server/disk_threads.h"

namespace ringfort::server {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;

/// A machine's /proc and /sys, as far as they tell of limits.
class Machine : public testing::Test {
 protected:
  Machine() { Write("/proc/meminfo", "MemTotal:       8388608 kB\nMemFree: 1 kB\n"); }
  ~Machine() override { std::filesystem::remove_all(root_); }

  void Write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }

  const std::string root_ = testing::TempDir() + "machine_" + std::to_string(::getpid());
};

TEST_F(Machine, WithoutAControlGroupAllOfItIsUsable) {
  EXPECT_EQ(UsableMemory(root_), 8192 * kMiB);
  Write("/proc/self/cgroup", "0::/\n");
  EXPECT_EQ(UsableMemory(root_), 8192 * kMiB);
  Write("/sys/fs/cgroup/memory.max", "max\n");
  EXPECT_EQ(UsableMemory(root_), 8192 * kMiB);
}

TEST_F(Machine, TheLeastLimitOfItsControlGroupsHolds) {
  Write("/proc/self/cgroup", "0::/pod/container\n");
  Write("/sys/fs/cgroup/pod/container/memory.max", "max\n");
  Write("/sys/fs/cgroup/pod/memory.max", "536870912\n");
  EXPECT_EQ(UsableMemory(root_), 512 * kMiB);
}

TEST_F(Machine, ControlGroupsOfTheFirstVersionHoldToo) {
  Write("/proc/self/cgroup", "5:cpu:/a\n4:hugetlb,memory:/b\n");
  Write("/sys/fs/cgroup/memory/b/memory.limit_in_bytes", "1073741824\n");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(UsableMemory(root_), 1024 * kMiB);
}

// The run: a container with the time of 2 processors, on a machine with 128, had 64 event loops.
TEST_F(Machine, TheQuotaOfProcessorTimeIsRoundedUp) {
  Write("/proc/self/cgroup", "0::/pod/container\n");
  Write("/sys/fs/cgroup/pod/container/cpu.max", "max 100000\n");
  EXPECT_EQ(GroupProcessors(root_), kUnlimited);
  Write("/sys/fs/cgroup/pod/cpu.max", "250000 100000\n");
  EXPECT_EQ(GroupProcessors(root_), 3U);
  Write("/proc/self/cgroup", "6:cpuset:/b\n5:cpu,cpuacct:/a\n");
  Write("/sys/fs/cgroup/cpu/a/cpu.cfs_period_us", "100000\n");
  Write("/sys/fs/cgroup/cpu/a/cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(GroupProcessors(root_), kUnlimited);
  Write("/sys/fs/cgroup/cpu/a/cpu.cfs_quota_us", "200000\n");
  EXPECT_EQ(GroupProcessors(root_), 2U);
}

TEST(MemoryShares, TogetherAreLessThanTheWhole) {
  for (std::uint64_t total : {128, 256, 307, 512, 1024, 4096, 65536, 1 << 20}) {
    const auto shares = DivideMemory(total * kMiB, 0, 0);
    ASSERT_TRUE(shares.ok()) << total;
    EXPECT_LE(shares->cache_bytes + shares->write_buffer_bytes + shares->client_bytes +
                  shares->log_cache_bytes,
              total * kMiB)
        << total;
    EXPECT_GE(shares->client_bytes, 32 * kMiB);
    EXPECT_GE(shares->write_buffer_bytes, 8 * kMiB);
    EXPECT_LE(shares->write_buffer_bytes, 256 * kMiB);
  }
}

TEST(MemoryShares, ALargeCacheMakesTheOthersSmaller) {
  const MemoryShares shares = DivideMemory(1024 * kMiB, 800 * kMiB, 0).value();
  EXPECT_LE(shares.cache_bytes + shares.write_buffer_bytes + shares.client_bytes +
                shares.log_cache_bytes + 4 * shares.peer_outbox_bytes,
            1024 * kMiB);
}

/// Three copies; each node is a zone.
ring::ClusterConfig ConfigOf(std::uint32_t shards, std::uint32_t nodes) {
  ring::ClusterConfig config;
  config.shards = shards;
  config.replicas = 3;
  for (std::uint32_t id = 1; id <= nodes; ++id) {
    config.nodes.push_back(
        {.id = NodeId(id), .address = "", .zone = std::to_string(id), .weight = 10});
  }
  return config;
}

// One node with 65,536 shards never came to serve.
TEST(MemoryShares, MoreShardsThanANodeCanHoldAreRefused) {
  EXPECT_TRUE(CheckShards(ConfigOf(8192, 3), NodeId(1), 256 * kMiB).ok());
  EXPECT_TRUE(CheckShards(ConfigOf(65536, 100), NodeId(1), 256 * kMiB).ok());
  EXPECT_THAT(CheckShards(ConfigOf(65536, 1), NodeId(1), 256 * kMiB).message(),
              testing::HasSubstr("make 65536 replicas on this node, and it can hold 16384"));
  EXPECT_THAT(CheckShards(ConfigOf(8192, 3), NodeId(1), 8 * kMiB).message(),
              testing::HasSubstr("more --write_buffer_mb"));
}

TEST(MemoryShares, ANodesShardsAreCountedByWeightAndZone) {
  ring::ClusterConfig light = ConfigOf(4096, 4);
  light.nodes[3].weight = 1;
  EXPECT_TRUE(CheckShards(light, NodeId(4), 8 * kMiB).ok());
  EXPECT_FALSE(CheckShards(light, NodeId(1), 8 * kMiB).ok());
  ring::ClusterConfig lone = ConfigOf(65536, 13);
  for (std::size_t i = 1; i < 13; ++i) lone.nodes[i].zone = i <= 6 ? "a" : "b";
  EXPECT_FALSE(CheckShards(lone, NodeId(1), 256 * kMiB).ok()) << "its zone has a copy of each";
  EXPECT_TRUE(CheckShards(lone, NodeId(2), 256 * kMiB).ok());
}

TEST(MemoryShares, WhatIsGivenHoldsAndLeavesRoomForClients) {
  const auto shares = DivideMemory(512 * kMiB, 100 * kMiB, 50 * kMiB);
  ASSERT_TRUE(shares.ok());
  EXPECT_EQ(shares->cache_bytes, 100 * kMiB);
  EXPECT_EQ(shares->write_buffer_bytes, 50 * kMiB);
  const auto none = DivideMemory(512 * kMiB, 400 * kMiB, 100 * kMiB);
  EXPECT_EQ(none.status().code(), Code::kInvalidArgument);
  EXPECT_THAT(none.status().message(),
              testing::HasSubstr("make 500 MiB, of --memory_mb=512; clients need 32 more"));
}

// [node.disk-threads]
TEST(DiskThreads, AreFewWithLittleMemoryOrFewDescriptors) {
  const auto threads = [](std::uint64_t memory_mb, std::uint64_t tables) {
    return DiskThreads(0, DivideMemory(memory_mb << 20, 0, 0).value(), {.tables = tables}).value();
  };
  EXPECT_EQ(threads(128, 10'000), 2U);
  EXPECT_EQ(threads(1024, 10'000), 7U);
  EXPECT_EQ(threads(4096, 10'000), 32U);
  EXPECT_EQ(threads(65'536, 10'000), 32U);
  EXPECT_EQ(threads(65'536, 64), 2U);
}

TEST(DiskThreads, ThatAreGivenNeedTheirDescriptors) {
  EXPECT_EQ(DiskThreads(10, {}, {.tables = 320}).value(), 10U);
  EXPECT_THAT(DiskThreads(11, {}, {.tables = 320}).status().message(),
              testing::HasSubstr("give at most 10"));
}

}  // namespace
}  // namespace ringfort::server
