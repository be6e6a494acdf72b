// One budget of memory for a node (src/decisions/0018): clients that send half a request, do not
// read their answers, or send far too much, do not take more than that, and others are served.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "net/handshake.h"
#include "ringfort/client.pb.h"
#include "ringfort/limits.h"
#include "tests/integration/local_cluster.h"
#include "wire/frame.h"

namespace ringfort::integration {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Clock = std::chrono::steady_clock;

/// A client that sends what it likes and reads nothing.
class RudeClient {
 public:
  explicit RudeClient(const std::string& address)
      : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    to.sin_port = htons(static_cast<std::uint16_t>(
        std::strtoul(address.c_str() + address.rfind(':') + 1, nullptr, 10)));
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof to), 0);
    std::string hello;
    EXPECT_TRUE(
        wire::AppendFrame(&hello, wire::FrameType::kHello, 0, net::MakeClientHello("", {})));
    EXPECT_EQ(Push(hello), hello.size());
  }
  ~RudeClient() { ::close(fd_); }
  RudeClient(const RudeClient&) = delete;
  RudeClient& operator=(const RudeClient&) = delete;

  /// As many bytes as are taken without waiting.
  std::size_t Push(std::string_view bytes) const {
    const ssize_t sent = ::send(fd_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    return sent < 0 ? 0 : static_cast<std::size_t>(sent);
  }

 private:
  const int fd_;
};

class Memory : public testing::Test {
 protected:
  /// What a container of 512 MiB gives a node by default.
  static constexpr std::uint64_t kContainerMiB = 512;

  void SetUp() override {
    // A sanitizer keeps what the node has freed: 256 MiB of it, unless told otherwise.
    const char* options = std::getenv("ASAN_OPTIONS");
    ::setenv("ASAN_OPTIONS",
             (std::string(options == nullptr ? "" : options) + ":quarantine_size_mb=16").c_str(),
             1);
    cluster_.AddFlags({"--memory_mb=307"});
    cluster_.StartAll();
    client_ = std::make_unique<Client>(cluster_.Connect(seconds(60)));
    ASSERT_TRUE(Eventually(seconds(60), [this] { return cluster_.Serves(*client_); }));
    while (client_->ShardOf(small_) == client_->ShardOf("large")) small_ += 's';
    ASSERT_TRUE(client_->Put(small_, "v").ok());
  }
  /// The most that the node ever had in memory.
  std::uint64_t PeakMiB() { return MiBOf("VmHWM:"); }
  std::uint64_t MiBOf(std::string_view name) {
    std::ifstream status("/proc/" + std::to_string(cluster_.pid(1)) + "/status");
    for (std::string line; std::getline(status, line);) {
      if (line.starts_with(name)) return std::stoull(line.substr(name.size())) >> 10;
    }
    ADD_FAILURE() << "the node does not run: " << cluster_.Output(1);
    return 0;
  }
  /// For so long, others are served, and quickly.
  void ExpectOthersServed(seconds duration) {
    const auto end = Clock::now() + duration;
    std::vector<double> took;
    while (Clock::now() < end) {
      const auto begin = Clock::now();
      const auto found = client_->Get(small_);
      took.push_back(std::chrono::duration<double, std::milli>(Clock::now() - begin).count());
      ASSERT_TRUE(found.ok()) << found.status().ToString();
      std::this_thread::sleep_for(milliseconds(2));
    }
    EXPECT_TRUE(client_->NodeStatus(1).ok());
    std::sort(took.begin(), took.end());
    std::cerr << "peak " << PeakMiB() << " MiB; gets of another client: median "
              << took[took.size() / 2] << " ms, p99 " << took[took.size() * 99 / 100] << " ms\n";
    EXPECT_LT(PeakMiB(), (kSanitized ? 4 : 1) * kContainerMiB);
  }

  LocalCluster cluster_{1, 8};
  std::unique_ptr<Client> client_;
  /// Of another shard than the large entry.
  std::string small_ = "s";
};

TEST_F(Memory, HalfRequestsOfManyClients) {
  std::string frame;
  wire::AppendFrame(&frame, wire::FrameType::kRequest, 1,
                    std::string(limits::kFrameMax - 1000, 'x'));
  std::vector<std::unique_ptr<RudeClient>> clients;
  std::vector<std::size_t> sent(120);
  for (std::size_t i = 0; i < sent.size(); ++i) {
    clients.push_back(std::make_unique<RudeClient>(cluster_.address(1)));
  }
  const auto end = Clock::now() + seconds(5);
  while (Clock::now() < end) {
    for (std::size_t i = 0; i < sent.size(); ++i) {
      sent[i] += clients[i]->Push(
          std::string_view(frame).substr(sent[i], frame.size() - 100000 - sent[i]));
    }
    std::this_thread::sleep_for(milliseconds(1));
  }
  ExpectOthersServed(seconds(3));
}

TEST_F(Memory, LargeAnswersThatNobodyReads) {
  ASSERT_TRUE(client_->Put("large", std::string(limits::kValueMax, 'v')).ok());
  proto::Request get;
  get.set_shard(client_->ShardOf("large"));
  get.set_timeout_ms(60'000);
  get.mutable_get()->add_keys()->set_shard_key("large");
  std::vector<std::unique_ptr<RudeClient>> clients;
  for (int i = 0; i < 20; ++i) {
    clients.push_back(std::make_unique<RudeClient>(cluster_.address(1)));
    std::string frames;
    for (std::uint64_t id = 1; id <= 8; ++id) {
      ASSERT_TRUE(wire::AppendFrame(&frames, wire::FrameType::kRequest, id, get));
    }
    EXPECT_EQ(clients.back()->Push(frames), frames.size());
  }
  ExpectOthersServed(seconds(3));
}

TEST_F(Memory, FarMoreWritesThanItCanTake) {
  // Under a sanitizer it cannot take much: with more, a new client is not even greeted in time.
  constexpr int kWriters = kSanitized ? 2 : 8;
  constexpr int kOutstanding = 32;
  std::atomic<int> running{kWriters * kOutstanding};
  std::atomic<bool> stop{false};
  std::vector<std::unique_ptr<Client>> writers;
  const std::string value(std::size_t{1} << 20, 'w');
  std::function<void(Client*, int)> write = [&](Client* client, int i) {
    if (stop) {
      --running;
      return;
    }
    client->AsyncPut("w" + std::to_string(i), value, {.timeout = seconds(5)},
                     [&, client, i](const Result<Version>& /*put*/) { write(client, i); });
  };
  for (int i = 0; i < kWriters; ++i) {
    writers.push_back(std::make_unique<Client>(cluster_.Connect(seconds(20))));
    for (int k = 0; k < kOutstanding; ++k) write(writers.back().get(), i * kOutstanding + k);
  }
  ExpectOthersServed(seconds(8));
  stop = true;
  EXPECT_TRUE(Eventually(seconds(20), [&] { return running == 0; }));
}

TEST_F(Memory, WhatLargeValuesHaveUsedIsGivenBack) {
  if (kSanitized) GTEST_SKIP() << "that build has another allocator";
  const std::uint64_t before = MiBOf("RssAnon:");
  const std::string value(limits::kValueMax, 'v');
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(client_->Put("large", value).ok());
  const std::uint64_t used = MiBOf("RssAnon:") - before;
  EXPECT_TRUE(Eventually(seconds(30), [&] { return MiBOf("RssAnon:") < before + used / 2; }))
      << before << " MiB, then " << used << " more, and now " << MiBOf("RssAnon:");
}

TEST_F(Memory, ThousandsOfIdleClients) {
  rlimit files{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &files), 0);
  if (files.rlim_max < 6000) GTEST_SKIP() << "too few descriptors: " << files.rlim_max;
  files.rlim_cur = files.rlim_max;
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &files), 0);
  std::vector<std::unique_ptr<RudeClient>> clients;
  for (int i = 0; i < 5000; ++i) {
    clients.push_back(std::make_unique<RudeClient>(cluster_.address(1)));
  }
  ExpectOthersServed(seconds(3));
}

}  // namespace
}  // namespace ringfort::integration
