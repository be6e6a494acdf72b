// Wrong words, files and directories: one clear line with cause and next step, the right exit code,
// and nothing half-done.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <iterator>
#include <string>
#include <vector>

#include "ringfort/limits.h"
#include "tests/integration/local_cluster.h"

namespace ringfort::integration {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;
using testing::StartsWith;

class BadInput : public testing::Test {
 protected:
  struct Ended {
    int code;
    std::string output;
  };

  Ended Run(const std::vector<std::string>& words) {
    Process process(words, (scratch_.path() / std::to_string(runs_++)).string());
    const auto code = process.Wait(seconds(30));
    EXPECT_TRUE(code.has_value()) << "it still runs: " << process.Output();
    return {code.value_or(-1), process.Output()};
  }

  /// One line that says what, why and what to do.
  void ExpectRefused(const std::vector<std::string>& words, int code, const std::string& part) {
    const Ended ended = Run(words);
    EXPECT_EQ(ended.code, code) << ended.output;
    EXPECT_THAT(ended.output, StartsWith("error: ringfortd: "));
    EXPECT_THAT(ended.output, HasSubstr(part));
    EXPECT_EQ(std::count(ended.output.begin(), ended.output.end(), '\n'), 1) << ended.output;
    EXPECT_THAT(ended.output, HasSubstr("("));
  }

  std::vector<std::string> WordsWith(const std::string& flag) {
    std::vector<std::string> words = cluster_.Words(1);
    const std::string name = flag.substr(0, flag.find('=') + 1);
    std::erase_if(words, [&](const std::string& word) { return word.starts_with(name); });
    words.push_back(flag);
    return words;
  }

  std::string ConfigFile(const std::string& text) {
    const auto path = scratch_.path() / ("config-" + std::to_string(runs_++));
    std::ofstream(path) << text;
    return path.string();
  }

  ScratchDir scratch_;
  LocalCluster cluster_{1, 4};
  int runs_ = 0;
};

TEST_F(BadInput, WrongWords) {
  ExpectRefused(WordsWith("--nodes=3"), 2, "--nodes: there is no such flag");
  ExpectRefused(WordsWith("--node=one"), 2, "--node=one: not a value");
  ExpectRefused(WordsWith("--node=0"), 2, "--node is missing");
  ExpectRefused(WordsWith("--durability=none"), 2, "--durability=none");
  ExpectRefused(WordsWith("--weight=5"), 2, "go with --join");
  ExpectRefused(WordsWith("--peer_via=2"), 2, "does not begin with a node's id and =");
  ExpectRefused(WordsWith("--peer_via=2=host"), 2, "'host' has no port");
  ExpectRefused(WordsWith("--loop_cpus=4096"), 2, "'4096' is no processor");
  ExpectRefused(WordsWith("--lease_ms=1"), 2, "--lease_ms=1: out of range");
  ExpectRefused(WordsWith("--background_mb_per_s=0"), 2, "--background_mb_per_s=0: out of range");
  const auto join = [](const std::string& listen, const std::string& more = "--weight=1") {
    return std::vector<std::string>{ServerBinary(),       "--node=9",
                                    "--join=127.0.0.1:1", "--data_dir=/no/such/dir",
                                    "--listen=" + listen, more};
  };
  for (const std::string all : {"0.0.0.0:7101", "[::]:7101", "0:7101", "[::0]:7101"}) {
    ExpectRefused(join(all), 2, "--listen=" + all + ": it stands for all addresses");
    ExpectRefused(join("127.0.0.1:7101", "--address=" + all), 2, "--address=" + all);
  }
  ExpectRefused(join("7101"), 2, "--listen=7101: it has no port");
  ExpectRefused({ServerBinary(), "serve"}, 2, "serve: not a flag");
  ExpectRefused({ServerBinary()}, 2, "--config is missing");
  ExpectRefused({ServerBinary(), "--config"}, 2, "--config: it has no value");
  EXPECT_FALSE(std::filesystem::exists(cluster_.data_dir(1)));
}

// Flags that are each allowed, and contradict one another or the machine.
TEST_F(BadInput, FlagsThatDoNotGoTogether) {
  const auto with = [this](std::initializer_list<const char*> flags) {
    std::vector<std::string> words = cluster_.Words(1);
    for (const char* flag : flags) words.emplace_back(flag);  // The last one counts.
    return words;
  };
  ExpectRefused(with({"--log_segment_mb=64", "--log_mb=128"}), 2, "--log_mb=128: out of range");
  ExpectRefused(with({"--log_segment_mb=512", "--log_mb=2048", "--memory_mb=2048"}), 2,
                "give at most 256");
  ExpectRefused(with({"--log_segment_mb=128", "--log_mb=512", "--memory_mb=200"}), 2,
                "give at most 100");
  ExpectRefused(with({"--lease_ms=300", "--election_timeout_ms=600"}), 2, "--election_timeout_ms");
  ExpectRefused(with({"--heartbeat_ms=100"}), 2, "--heartbeat_ms=100: out of range");
  ExpectRefused(with({"--memory_mb=256", "--cache_mb=200", "--write_buffer_mb=50"}), 2,
                "clients need 32 more");
  ExpectRefused(with({"--memory_mb=16777216"}), 2, "--memory_mb=16777216 is more");
  ExpectRefused(with({"--nodes_on_machine=1000", "--memory_mb=0"}), 2, "need 128 MiB each");
  ExpectRefused(with({"--log_segment_mb=1", "--log_mb=1048576"}), 1, "of them for its log");
  std::vector<std::string> few = {"/usr/bin/env", "prlimit", "--nofile=200:200"};
  std::ranges::copy(cluster_.Words(1), std::back_inserter(few));
  ExpectRefused(few, 1, "this process may have 200 files open");
  EXPECT_FALSE(std::filesystem::exists(cluster_.data_dir(1)));
}

// The log's files were too small for what a batch may hold, and the node aborted, at each start.
TEST_F(BadInput, TheLeastOfEveryFlagHoldsTheLargestValues) {
  cluster_.AddFlags({"--io_threads=1", "--lease_ms=20", "--heartbeat_ms=1",
                     "--election_timeout_ms=600", "--memory_mb=128", "--cache_mb=1",
                     "--write_buffer_mb=8", "--background_mb_per_s=8", "--disk_reserve_mb=1",
                     "--log_segment_mb=1", "--log_mb=8", "--snapshot_bytes_per_second=65536"});
  const auto value = [](int i) {
    return std::string(limits::kValueMax, static_cast<char>('a' + i));
  };
  for (int start = 0; start < 2; ++start) {
    cluster_.Start(1);
    Client client = cluster_.Connect(seconds(60));
    for (int i = 0; i < 12; ++i) {
      const std::string key = "large-" + std::to_string(i);
      if (start == 0) {
        const auto put = client.Put(key, value(i));
        ASSERT_TRUE(put.ok()) << put.status().ToString() << cluster_.Output(1);
      }
      const auto found = client.Get(key);
      ASSERT_TRUE(found.ok()) << found.status().ToString() << cluster_.Output(1);
      EXPECT_TRUE(found->value == value(i)) << key;
    }
    EXPECT_EQ(cluster_.Stop(1), 0);
  }
}

TEST_F(BadInput, WrongConfigs) {
  ExpectRefused(WordsWith("--config=/no/such/file"), 1, "/no/such/file");
  ExpectRefused(WordsWith("--config=" + ConfigFile("")), 1, "config-");
  const std::string typo = ConfigFile("cluster_name: \"test\"\nshard: 4\n");
  ExpectRefused(WordsWith("--config=" + typo), 1, typo + ":2");
  const std::string odd = ConfigFile(
      "cluster_name: \"test\"\nshards: 12\nnodes { id: 1 address: \"127.0.0.1:7101\" }\n");
  ExpectRefused(WordsWith("--config=" + odd), 1, odd + ":2: shards");
  ExpectRefused(WordsWith("--node=7"), 1, "--node=7");
  const std::string many = ConfigFile(
      "cluster_name: \"test\"\nshards: 65536\nnodes { id: 1 address: \"127.0.0.1:7101\" }\n");
  ExpectRefused(WordsWith("--config=" + many), 1, "65536 shards make");
  EXPECT_FALSE(std::filesystem::exists(cluster_.data_dir(1)));
}

TEST_F(BadInput, WrongDirectories) {
  ExpectRefused(WordsWith("--data_dir=/no/such/parent/dir"), 1, "/no/such/parent/dir");
  const std::string file = ConfigFile("not a directory");
  ExpectRefused(WordsWith("--data_dir=" + file), 1, file);
  // Where even root may not write.
  ExpectRefused(WordsWith("--data_dir=/proc/ringfort"), 1, "/proc/ringfort");

  cluster_.Start(1);
  {
    Client client = cluster_.Connect();
    ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.Serves(client); }));
    ASSERT_TRUE(client.Put("key", "value").ok());
  }
  // The port is in use; nothing of a second node remains.
  const std::string second = (scratch_.path() / "second").string();
  ExpectRefused(WordsWith("--data_dir=" + second), 1, cluster_.address(1));
  EXPECT_FALSE(std::filesystem::exists(second));
  // The directory is in use, whatever the port.
  const std::string elsewhere =
      ConfigFile("cluster_name: \"test\"\nshards: 4\nnodes { id: 1 address: \"127.0.0.1:" +
                 std::to_string(FreePort()) + "\" }\n");
  ExpectRefused(WordsWith("--config=" + elsewhere), 1, "another process");
  // The port of the pages is in use: a node that joins would be in the map by then.
  ExpectRefused({ServerBinary(), "--config=" + elsewhere, "--node=1", "--data_dir=" + second,
                 "--http_listen=" + cluster_.address(1)},
                1, "http_listen: ");
  EXPECT_FALSE(std::filesystem::exists(second));
  // So it would where it takes that port itself.
  const std::string port = std::to_string(FreePort());
  const auto joins = [&](const std::string& node, const std::string& flag) {
    return std::vector<std::string>{ServerBinary(),         "--join=" + cluster_.address(1),
                                    "--node=" + node,       "--listen=127.0.0.1:" + port,
                                    "--data_dir=" + second, flag};
  };
  ExpectRefused(joins("2", "--http_listen=localhost:" + port), 1, "give its pages another port");
  EXPECT_FALSE(std::filesystem::exists(second));
  // A join is refused for its id, and tried again with another.
  EXPECT_THAT(Run(joins("1", "--log_mb=256")).output, HasSubstr("node 1 is a member already"));
  ExpectRefused(joins("2", "--log_mb=256"), 1, "holds no cluster's data yet (delete it");
  EXPECT_EQ(cluster_.Stop(1), 0);

  // A start that is refused for its lease gives nothing up.
  const std::filesystem::path log = cluster_.data_dir(1) / "log";
  std::filesystem::rename(log, scratch_.path() / "unmounted");
  std::vector<std::string> long_lease = WordsWith("--lease_ms=5000");
  long_lease.insert(long_lease.end(), {"--election_timeout_ms=60000", "--start_empty"});
  ExpectRefused(long_lease, 1, "--lease_ms=5000");
  std::filesystem::rename(scratch_.path() / "unmounted", log);

  // Another node's, another cluster's.
  const std::string two =
      ConfigFile("cluster_name: \"test\"\nshards: 4\nnodes { id: 2 address: \"127.0.0.1:" +
                 std::to_string(FreePort()) + "\" }\n");
  std::vector<std::string> other_node{ServerBinary(), "--config=" + two, "--node=2",
                                      "--data_dir=" + cluster_.data_dir(1).string()};
  ExpectRefused(other_node, 1, "data directory of node 1");
  const std::string other =
      ConfigFile("cluster_name: \"other\"\nshards: 4\nnodes { id: 1 address: \"127.0.0.1:" +
                 std::to_string(FreePort()) + "\" }\n");
  ExpectRefused(WordsWith("--config=" + other), 1, "belongs to cluster");

  // A cluster keeps the number of shards that it was made with.
  const std::string more_shards =
      ConfigFile("cluster_name: \"test\"\nshards: 8\nnodes { id: 1 address: \"" +
                 cluster_.address(1) + "\" }\n");
  ExpectRefused(WordsWith("--config=" + more_shards), 1, "shards: 8, but cluster \"test\"");

  // None of this did harm.
  cluster_.Start(1);
  Client client = cluster_.Connect();
  auto read = client.Get("key", {.timeout = seconds(20)});
  ASSERT_TRUE(read.ok()) << read.status().ToString();
  EXPECT_EQ(read->value, "value");
}

// As root, `--data_dir=/var` or `--data_dir=$UNSET/` locked everybody else out of the machine.
TEST_F(BadInput, WhatBelongsToOthersKeepsItsMode) {
  namespace fs = std::filesystem;
  constexpr auto kOpen = fs::perms::owner_all | fs::perms::others_read | fs::perms::others_exec;
  const fs::path var = scratch_.path() / "var";
  const fs::path shared = cluster_.data_dir(1);
  for (const fs::path& dir : {var, var / "log", var / "lib", shared, shared / "usr"}) {
    fs::create_directory(dir);
    fs::permissions(dir, kOpen);
  }
  ExpectRefused(WordsWith("--data_dir=" + var.string()), 1, "the file that says whose is gone");
  EXPECT_EQ(fs::status(var).permissions(), kOpen);
  EXPECT_EQ(fs::status(var / "log").permissions(), kOpen);

  cluster_.Start(1);
  const Client client = cluster_.Connect();
  EXPECT_EQ(fs::status(shared).permissions(), kOpen);
  for (const char* own : {"identity", "log", "data"}) {
    EXPECT_EQ(fs::status(shared / own).permissions() & ~fs::perms::owner_all, fs::perms::none);
  }
}

TEST_F(BadInput, ASystemThatGivesNoThread) {
  if (kSanitized) GTEST_SKIP() << "a sanitizer needs the usual layout of memory";
  // Root has no limit of threads, but no stack of 128 TiB either.
  cluster_.RunUnder({"/usr/bin/env", "prlimit", "--stack=" + std::to_string(1ULL << 47)});
  const Ended ended = Run(cluster_.Words(1));
  EXPECT_EQ(ended.code, 1);
  // jemalloc says it first, in its own words.
  EXPECT_THAT(ended.output, HasSubstr("error: ringfortd: cannot start a thread (raise"));
}

TEST_F(BadInput, MissingPartsOfADirectory) {
  cluster_.Start(1);
  {
    Client client = cluster_.Connect();
    ASSERT_TRUE(client.Put("key", "value", {.timeout = seconds(20)}).ok());
  }
  EXPECT_EQ(cluster_.Stop(1), 0);
  const auto dir = cluster_.data_dir(1);
  auto without = [&](const std::string& part) {
    std::filesystem::rename(dir / part, scratch_.path() / part);
    ExpectRefused(cluster_.Words(1), 1, dir.string());
    std::filesystem::remove_all(dir / part);
    std::filesystem::rename(scratch_.path() / part, dir / part);
  };
  without("log");
  without("data");
  without("identity");
  cluster_.Start(1);
  Client client = cluster_.Connect();
  EXPECT_TRUE(client.Get("key", {.timeout = seconds(20)}).ok());
}

TEST_F(BadInput, ASeedThatDoesNotAnswer) {
  ClientOptions options;
  options.timeout = std::chrono::milliseconds(500);
  options.seeds = {"127.0.0.1:" + std::to_string(FreePort())};
  auto client = Client::Connect(options);
  ASSERT_FALSE(client.ok());
  EXPECT_EQ(client.status().code(), Code::kUnavailable);
  EXPECT_THAT(client.status().message(), HasSubstr(options.seeds.front()));
}

}  // namespace
}  // namespace ringfort::integration
