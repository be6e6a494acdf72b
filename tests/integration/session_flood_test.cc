// A stranger that opens sessions without end, or asks for a million keys: the others go on as
// before.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>
#include <numeric>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "net/handshake.h"
#include "ring/hash_ring.h"
#include "ringfort/client.pb.h"
#include "ringfort/limits.h"
#include "tests/integration/local_cluster.h"
#include "wire/frame.h"

namespace ringfort::integration {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint32_t kShards = 4;
constexpr int kFlood = 16'000;

/// Speaks without a client library.
class Stranger {
 public:
  explicit Stranger(const std::string& address)
      : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    to.sin_port = htons(static_cast<std::uint16_t>(
        std::strtoul(address.c_str() + address.rfind(':') + 1, nullptr, 10)));
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof to), 0);
    timeval limit{60, 0};
    ::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    std::string hello;
    wire::AppendFrame(&hello, wire::FrameType::kHello, 0, net::MakeClientHello("test", {}));
    Send(hello);
    EXPECT_EQ(Next().error().code(), 0U);  // The reply to the hello.
  }
  ~Stranger() { ::close(fd_); }
  Stranger(const Stranger&) = delete;
  Stranger& operator=(const Stranger&) = delete;

  void Send(const std::string& bytes) const {
    for (std::size_t sent = 0; sent < bytes.size();) {
      const ssize_t some = ::send(fd_, bytes.data() + sent, bytes.size() - sent, MSG_NOSIGNAL);
      ASSERT_GT(some, 0) << std::strerror(errno);
      sent += static_cast<std::size_t>(some);
    }
  }
  /// The next answer; an empty one for another frame.
  proto::Response Next() {
    while (true) {
      const wire::DecodedFrame decoded = wire::DecodeFrame(read_, 1 << 24);
      if (decoded.state == wire::DecodedFrame::State::kFrame) {
        proto::Response response;
        if (decoded.frame.type == wire::FrameType::kResponse) {
          response.ParseFromArray(decoded.frame.payload.data(),
                                  static_cast<int>(decoded.frame.payload.size()));
        }
        read_.erase(0, decoded.size_bytes);
        return response;
      }
      char buffer[4096];
      const ssize_t got = ::recv(fd_, buffer, sizeof buffer, 0);
      EXPECT_GT(got, 0) << "the node does not answer";
      if (got <= 0) return {};
      read_.append(buffer, static_cast<std::size_t>(got));
    }
  }

 private:
  const int fd_;
  std::string read_;
};

std::map<std::uint32_t, std::uint64_t> TermsOf(Client& client) {
  std::map<std::uint32_t, std::uint64_t> terms;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    const auto status = client.NodeStatus(node);
    EXPECT_TRUE(status.ok()) << status.status().ToString();
    if (!status.ok()) continue;
    for (const ReplicaView& replica : status->replicas) {
      terms[replica.shard] = std::max(terms[replica.shard], replica.term);
    }
  }
  return terms;
}

// The run: 16,000 requests to open a session, 672 kB, in one write. Every node was silent for 8 to
// 27 seconds, and every shard elected.
TEST(SessionFlood, InOneWriteHoldsUpNobody) {
  LocalCluster cluster(3, kShards);
  cluster.StartAll();
  Client client = cluster.Connect();
  ASSERT_TRUE(Eventually(seconds(60), [&] { return cluster.CaughtUp(client) && Settled(client); }));
  ASSERT_TRUE(client.Put("key", "before").ok());
  const std::uint32_t shard = ring::ShardOf("key", kShards).value();
  const auto terms = TermsOf(client);

  std::atomic<bool> over = false;
  Clock::duration longest{0};
  std::thread victim([&] {
    for (int i = 0; !over; ++i) {
      const Clock::time_point began = Clock::now();
      const auto put = client.Put("key", std::to_string(i));
      EXPECT_TRUE(put.ok()) << put.status().ToString();
      longest = std::max(longest, Clock::now() - began);
    }
  });
  std::string flood;
  proto::Request request;
  request.set_shard(shard);
  request.set_timeout_ms(60'000);
  request.mutable_open_session();
  for (int i = 1; i <= kFlood; ++i) {
    wire::AppendFrame(&flood, wire::FrameType::kRequest, static_cast<std::uint64_t>(i), request);
  }
  int opened = 0;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    Stranger stranger(cluster.address(node));
    stranger.Send(flood);
    for (int i = 0; i < kFlood; ++i) opened += stranger.Next().has_session_opened() ? 1 : 0;
  }
  over = true;
  victim.join();
  const auto longest_ms = std::chrono::duration_cast<milliseconds>(longest).count();
  RecordProperty("longest_put_ms", static_cast<int>(longest_ms));
  RecordProperty("opened", opened);
  EXPECT_LT(longest_ms, 2000);
  EXPECT_GT(opened, 0);
  EXPECT_LE(opened, 100) << "a connection opens few at once";
  if (kSanitized) return;
  EXPECT_EQ(TermsOf(client), terms) << "nobody was silent for so long that others took over";
}

// The run: sessions write, and never say that they have an answer. Each kept 56 KiB on every
// replica for a day, and a shard has room for 8,192 of them [session.outcomes-bounded].
TEST(SessionFlood, OfOutcomesIsNotKept) {
  LocalCluster cluster(1, 1);
  cluster.StartAll();
  Client client = cluster.Connect();
  ASSERT_TRUE(Eventually(seconds(60), [&] { return client.Put("key", "before").ok(); }));
  for (int i = 0; i < 80; ++i) {
    Stranger stranger(cluster.address(1));
    proto::Request request;
    request.set_timeout_ms(60'000);
    request.mutable_open_session();
    std::string frames;
    wire::AppendFrame(&frames, wire::FrameType::kRequest, 1, request);
    stranger.Send(std::exchange(frames, {}));
    proto::Write* write = request.mutable_write();
    // Nor does a connection pay for the sessions of those that have ended.
    const proto::Response opened = stranger.Next();
    ASSERT_TRUE(opened.has_session_opened()) << i << ": " << opened.error().message();
    write->set_session(opened.session_opened().session());
    write->set_first_unanswered(1);
    write->add_operations()->mutable_key()->set_shard_key("flood");
    for (std::uint64_t sequence = 1; sequence <= limits::kUnfinishedWritesMax; ++sequence) {
      write->set_sequence(sequence);
      wire::AppendFrame(&frames, wire::FrameType::kRequest, 1 + sequence, request);
    }
    stranger.Send(frames);
    for (std::size_t left = limits::kUnfinishedWritesMax; left > 0; --left) {
      ASSERT_TRUE(stranger.Next().has_written());
    }
  }
  EXPECT_TRUE(client.Put("key", "after").ok()) << "its session has left; it opens another";
  const auto status = client.NodeStatus(1);
  ASSERT_TRUE(status.ok()) << status.status().ToString();
  const auto shard = std::ranges::find(status->replicas, 0U, &ReplicaView::shard);
  ASSERT_NE(shard, status->replicas.end());
  EXPECT_LE(shard->sessions, 65U);
  EXPECT_GE(shard->sessions, 56U);
}

// The run: all gets of one write to the socket were taken before the first answer counted. They
// were read at full speed, and the client was then shut out until all were paid for.
TEST(GetFlood, OfLargeValuesEndsAtTheClientsLimit) {
  LocalCluster cluster(1, 1);
  cluster.AddFlags({"--client_mb_per_s=4"});
  cluster.StartAll();
  Client client = cluster.Connect();
  const std::string value(1 << 20, 'v');
  ASSERT_TRUE(Eventually(seconds(60), [&] { return client.Put("key", value).ok(); }));
  proto::Request request;
  request.set_timeout_ms(60'000);
  request.mutable_get()->add_keys()->set_shard_key("key");
  constexpr std::uint64_t kGets = 500;
  std::string flood;
  for (std::uint64_t i = 1; i <= kGets; ++i) {
    wire::AppendFrame(&flood, wire::FrameType::kRequest, i, request);
  }
  Stranger stranger(cluster.address(1));
  stranger.Send(flood);
  int answered = 0;
  for (std::uint64_t i = 0; i < kGets; ++i) answered += stranger.Next().has_got() ? 1 : 0;
  RecordProperty("answered", answered);
  EXPECT_GE(answered, 4);
  EXPECT_LE(answered, 40);
  EXPECT_TRUE(client.Get("key", {.timeout = seconds(15)}).ok());
}

// The run: 256 gets of 4,096 keys each. Another client's get took 45 ms in place of 0.3.
TEST(GetFlood, OfManyKeysHoldsUpNobody) {
  LocalCluster cluster(1, 1);
  cluster.StartAll();
  Client client = cluster.Connect();
  ASSERT_TRUE(Eventually(seconds(60), [&] { return client.Put("key", "value").ok(); }));
  proto::Request request;
  request.set_timeout_ms(600'000);
  for (int i = 0; i < 4096; ++i)
    request.mutable_get()->add_keys()->set_shard_key(std::to_string(i));
  constexpr std::uint64_t kGets = 256;
  std::string flood;
  for (std::uint64_t i = 1; i <= kGets; ++i) {
    wire::AppendFrame(&flood, wire::FrameType::kRequest, i, request);
  }

  Stranger stranger(cluster.address(1));
  std::atomic<bool> over = false;
  const std::jthread asks([&] {
    stranger.Send(flood);
    for (std::uint64_t i = 0; i < kGets; ++i) static_cast<void>(stranger.Next());
    over = true;
  });
  std::vector<Clock::duration> times;
  do {
    const Clock::time_point began = Clock::now();
    EXPECT_TRUE(client.Get("key", {.timeout = seconds(60)}).ok());
    times.push_back(Clock::now() - began);
  } while (!over);
  // The one under way at a random moment of the flood: quick ones must not outvote slow ones.
  std::ranges::sort(times);
  std::vector<Clock::duration> sums(times.size());
  std::partial_sum(times.begin(), times.end(), sums.begin());
  const Clock::duration usual =
      times[std::ranges::lower_bound(sums, sums.back() / 2) - sums.begin()];
  const auto usual_us = std::chrono::duration_cast<std::chrono::microseconds>(usual).count();
  std::printf("%zu gets beside the flood, usually of %lld us\n", times.size(),
              static_cast<long long>(usual_us));
  EXPECT_TRUE(kSanitized || usual < milliseconds(20));
}

}  // namespace
}  // namespace ringfort::integration
