// What operators' tools see of real nodes over HTTP.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <deque>
#include <filesystem>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "base/random.h"
#include "net/http_server.h"
#include "tests/integration/local_cluster.h"
#include "tests/unit/net/loopback.h"

namespace ringfort::integration {
namespace {

using std::chrono::seconds;

std::string PostOf(const std::string& order) {
  return "POST /action HTTP/1.1\r\nHost: 127.0.0.1\r\nX-Ringfort: 1\r\nConnection: close\r\n"
         "Content-Length: " +
         std::to_string(order.size()) + "\r\n\r\n" + order;
}

class HttpPages : public testing::Test {
 protected:
  void SetUp() override {
    for (std::uint32_t node = 1; node <= 3; ++node) {
      ports_[node] = FreePort();
      Start(node);
    }
    ASSERT_TRUE(Eventually(seconds(20), [&] { return cluster_.Runs(1) && IsReady(1); }))
        << cluster_.Output(1);
  }
  void Start(std::uint32_t node) {
    cluster_.Start(node, {"--http_listen=127.0.0.1:" + std::to_string(ports_[node])});
  }
  bool IsReady(std::uint32_t node) { return Get(node, "/readyz").starts_with("HTTP/1.1 200 "); }
  std::string Get(std::uint32_t node, const std::string& target) {
    return net::HttpGet(ports_[node], target);
  }
  /// Of what node 1 shows; empty where it shows nothing.
  std::string Revision() {
    const std::string page = Get(1, "/status.json");
    const std::size_t at = page.find("\"revision\":");
    return at == std::string::npos ? std::string()
                                   : std::to_string(std::stoull(page.substr(at + 11)));
  }

  LocalCluster cluster_{3, 8};
  std::array<std::uint16_t, 4> ports_{};
};

TEST_F(HttpPages, TellWhetherTheNodeCanServe) {
  cluster_.Kill(2);
  EXPECT_TRUE(Eventually(seconds(10), [&] { return IsReady(1); }))
      << "two of three are enough: " << Get(1, "/readyz");
  cluster_.Kill(3);
  EXPECT_TRUE(Eventually(seconds(10), [&] {
    return Get(1, "/readyz")
               .find("[-]shards: 8 of 8 replicas have no primary that hears of a majority") !=
           std::string::npos;
  })) << Get(1, "/readyz");
  EXPECT_TRUE(Get(1, "/livez").starts_with("HTTP/1.1 200 "));
}

/// An orchestrator ends the next node as soon as the last one is ready. Snapshots are slow here.
class RollingUpdate : public HttpPages {
 protected:
  RollingUpdate() {
    cluster_.AddFlags({"--log_segment_mb=1", "--log_mb=8", "--snapshot_bytes_per_second=4000000"});
  }
  /// Node 3 is away meanwhile. 20 MiB that no compression makes smaller.
  void WriteMoreThanTheLogHolds(Client& client) {
    Random random(1);
    std::string value(256 << 10, '\0');
    for (int i = 0; i < 80; ++i) {
      for (char& byte : value) byte = static_cast<char>(random.Below(256));
      ASSERT_TRUE(client.Put("key-" + std::to_string(i), value).ok());
    }
  }
  void ExpectAllOnNode3WhenItIsReady(Client& client) {
    std::map<std::uint32_t, std::uint64_t> committed;
    for (const std::uint32_t node : {1U, 2U}) {
      const auto status = client.NodeStatus(node).value();
      for (const auto& replica : status.replicas) {
        committed[replica.shard] = std::max(committed[replica.shard], replica.commit);
      }
    }
    Start(3);
    ASSERT_TRUE(Eventually(seconds(60), [&] { return IsReady(3); })) << Get(3, "/readyz");
    const auto status = client.NodeStatus(3).value();
    EXPECT_EQ(status.replicas.size(), committed.size());
    for (const auto& replica : status.replicas) {
      EXPECT_GE(replica.commit, committed[replica.shard]) << "shard " << replica.shard;
      EXPECT_NE(replica.role, ReplicaRole::kLearner) << "shard " << replica.shard;
    }
  }
};

TEST_F(RollingUpdate, WaitsForANodeThatIsBehindOrHasLostItsDisk) {
  Client client = cluster_.Connect(seconds(20));
  ASSERT_TRUE(Eventually(seconds(20), [&] { return cluster_.CaughtUp(client); }));
  cluster_.Kill(3);
  ASSERT_NO_FATAL_FAILURE(WriteMoreThanTheLogHolds(client));
  ASSERT_NO_FATAL_FAILURE(ExpectAllOnNode3WhenItIsReady(client));
  cluster_.Kill(3);
  std::filesystem::remove_all(cluster_.data_dir(3));
  ExpectAllOnNode3WhenItIsReady(client);
}

TEST_F(RollingUpdate, NeedsOnlyAMajorityAfterAllWereDown) {
  Client client = cluster_.Connect(seconds(20));
  ASSERT_TRUE(Eventually(seconds(20), [&] { return cluster_.CaughtUp(client); }));
  for (const std::uint32_t node : {1U, 2U, 3U}) cluster_.Kill(node);
  Start(1);
  Start(2);
  EXPECT_TRUE(Eventually(seconds(30), [&] { return IsReady(1) && IsReady(2); }))
      << Get(1, "/readyz") << Get(2, "/readyz");
}

// The page that people look at, and what it is told.
TEST_F(HttpPages, ShowTheClusterAlsoWhileNodesAreDown) {
  const auto says = [this](const std::string& text) {
    return Get(1, "/status.json").find(text) != std::string::npos;
  };
  EXPECT_NE(Get(1, "/").find("<title>Ringfort</title>"), std::string::npos);
  ASSERT_TRUE(Eventually(seconds(10), [&] { return says(R"("with_primary":8)"); }))
      << Get(1, "/status.json");
  Client client = cluster_.Connect();
  ASSERT_TRUE(client.Put("<script>", "value").ok());
  cluster_.Kill(2);
  EXPECT_TRUE(Eventually(seconds(2), [&] { return says("node 2 is down"); }))
      << Get(1, "/status.json");
  cluster_.Kill(3);
  EXPECT_TRUE(Eventually(seconds(10), [&] { return says(R"("with_primary":0)"); }))
      << Get(1, "/status.json");
  EXPECT_TRUE(says("node 3 is down"));
  // Who asks, and is not answered yet, holds up no stop.
  net::RawSocket waits(ports_[1]);
  waits.Write("GET /status.json HTTP/1.1\r\n\r\n");
  EXPECT_EQ(cluster_.Stop(1), 0) << cluster_.Output(1);
}

// Who has all of it is told what has changed; who may change something does.
TEST_F(HttpPages, TellThePageWhatChangesAndTakeItsOrders) {
  const auto post = [this](const std::string& order) {
    net::RawSocket socket(ports_[1]);
    socket.Write(PostOf(order));
    return socket.ReadToEnd();
  };
  ASSERT_TRUE(Eventually(seconds(10), [&] {
    return Get(1, "/status.json").find(R"("with_primary":8)") != std::string::npos;
  }));
  // Nothing moves any more, and all is well: then a glance is enough.
  EXPECT_TRUE(Eventually(seconds(20), [&] {
    const std::string has = Revision();
    std::this_thread::sleep_for(seconds(1));
    const std::string glance = Get(1, "/status.json?after=" + has);
    return glance.contains("\"busy\":") && !glance.contains("\"cluster\":");
  })) << Get(1, "/status.json");

  EXPECT_NE(post("nonsense").find("this is no order"), std::string::npos);
  const std::string deep = std::string(30'000, '[') + std::string(30'000, ']');
  EXPECT_NE(post(R"({"a":)" + deep + R"(,"action":"pause"})").find("this is no order"),
            std::string::npos);
  const std::string paused = post(R"({"action":"pause"})");
  EXPECT_TRUE(paused.starts_with("HTTP/1.1 200 ")) << paused;
  EXPECT_NE(Get(1, "/status.json").find("\"paused\":true"), std::string::npos);
  const std::string would = post(R"({"action":"transfer","shard":3,"node":2,"dry_run":true})");
  EXPECT_NE(would.find("node 2 leads shard 3"), std::string::npos) << would;
  // A page of another site cannot add that header.
  net::RawSocket foreign(ports_[1]);
  foreign.Write(
      "POST /action HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n"
      "Content-Length: 19\r\n\r\n{\"action\":\"resume\"}");
  EXPECT_TRUE(foreign.ReadToEnd().starts_with("HTTP/1.1 403 "));
  Client client = cluster_.Connect();
  const auto events = client.Events({.list = EventList::kOperators});
  ASSERT_TRUE(events.ok());
  ASSERT_FALSE(events->empty());
  EXPECT_EQ(events->back().who, "somebody at a node's page");
}

// The run: a page has the first revision, and its node starts again. It kept what it had.
TEST_F(HttpPages, ARevisionOfTheProcessBeforeCountsForNothing) {
  const std::string has = Revision();
  ASSERT_FALSE(has.empty());
  cluster_.Kill(1);
  Start(1);
  std::string page;
  ASSERT_TRUE(Eventually(seconds(60), [&] {
    page = Get(1, "/status.json?after=" + has);
    return page.contains("\"revision\":");
  }));
  EXPECT_TRUE(page.contains("\"cluster\":")) << page;
}

// Without a majority each order takes 10 s, and an operator who sees nothing clicks again.
TEST_F(HttpPages, OrdersThatWaitHoldUpNoStop) {
  cluster_.Kill(2);
  cluster_.Kill(3);
  std::deque<net::RawSocket> clicks;
  for (int i = 0; i < 6; ++i) {
    clicks.emplace_back(ports_[1]).Write(PostOf(R"({"action":"pause"})"));
    if (i == 0) std::this_thread::sleep_for(seconds(1));  // The others gather behind it.
  }
  clicks.front().ReadToEnd();
  std::this_thread::sleep_for(std::chrono::milliseconds(500));  // The next one is under way.
  EXPECT_EQ(cluster_.Stop(1), 0) << cluster_.Output(1);
}

TEST_F(HttpPages, ShowWhatTheProcessDoes) {
  const std::string threads = Get(1, "/debug/threads");
  for (const char* name : {" loop: ", " log: ", " pool: "}) {
    EXPECT_NE(threads.find(name), std::string::npos) << name << threads;
  }
  EXPECT_NE(Get(1, "/debug/store").find("DB Stats"), std::string::npos);
  EXPECT_NE(Get(1, "/debug/store?shard=3").find("shard-3-gen-"), std::string::npos);
  if (kSanitized) return;  // Its allocator is another.
  EXPECT_NE(threads.find("the allocator's own"), std::string::npos) << threads;
  EXPECT_NE(Get(1, "/debug/heap").find("from now on"), std::string::npos);
  EXPECT_NE(Get(1, "/debug/heap").find("heap_v2/"), std::string::npos);
  EXPECT_NE(Get(1, "/debug/heap?off").find("nothing is sampled"), std::string::npos);
  EXPECT_NE(Get(1, "/debug/allocator").find("Allocated:"), std::string::npos);
}

// A collector that hears of each request, where its time went.
TEST(Traces, GoToTheCollector) {
  std::mutex mutex;
  std::string taken;
  auto collector = net::HttpServer::Open(
      "127.0.0.1:0", [&](const net::HttpRequest& request, const net::HttpServer::Reply& reply) {
        const std::lock_guard lock(mutex);
        if (request.path == "/v1/traces") taken += request.body;
        reply({.content_type = "application/json", .body = "{}"});
      });
  ASSERT_TRUE(collector.ok()) << collector.status().ToString();
  LocalCluster cluster(3, 4);
  cluster.AddFlags(
      {"--otlp=http://127.0.0.1:" + std::to_string((*collector)->port()), "--slow_request_ms=1"});
  for (std::uint32_t node = 1; node <= 3; ++node) cluster.Start(node);
  Client client = cluster.Connect();
  const TraceParent trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
  ASSERT_TRUE(client.Put("a", "1", {.timeout = seconds(20)}).ok());
  ASSERT_TRUE(client.Put("a", "2", {.trace = trace}).ok());
  ASSERT_TRUE(client.Get("a", {.trace = trace}).ok());
  const auto has = [&](const std::string& text) {
    const std::lock_guard lock(mutex);
    return taken.contains(text);
  };
  for (const char* text :
       {R"("traceId":"4bf92f3577b34da6a3ce929d0e0e4736")", R"("parentSpanId":"00f067aa0ba902b7")",
        R"("name":"write")", R"("name":"get")", R"("name":"log")", R"("name":"replicate")",
        R"("name":"read from memory")"}) {
    EXPECT_TRUE(Eventually(seconds(10), [&] { return has(text); })) << text;
  }
  // A small put may take less than a millisecond.
  ASSERT_TRUE(client.Put("a", std::string(2 << 20, 'v'), {.timeout = seconds(20)}).ok());
  std::string logs;
  EXPECT_TRUE(Eventually(seconds(10), [&] {
    logs = cluster.Output(1) + cluster.Output(2) + cluster.Output(3);
    return logs.contains("a write took ");
  })) << logs;
}

TEST_F(HttpPages, CountWhatClientsDo) {
  Client client = cluster_.Connect();
  ASSERT_TRUE(
      Eventually(seconds(30), [&] { return cluster_.CaughtUp(client) && Settled(client); }));
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(client.Put("key-" + std::to_string(i), "value").ok());
  }
  std::uint64_t writes = 0;
  for (std::uint32_t node = 1; node <= 3; ++node) {
    const std::string page = Get(node, "/metrics");
    const std::string name = "\nringfort_requests_total{kind=\"write\",code=\"OK\"} ";
    const std::size_t found = page.find(name);
    ASSERT_NE(found, std::string::npos) << page;
    writes += std::stoull(page.substr(found + name.size()));
  }
  EXPECT_EQ(writes, 200U);
  // Who asks and does not read holds up no stop.
  net::RawSocket lazy(ports_[1]);
  lazy.Write("GET /metrics?shards HTTP/1.1\r\n\r\n");
  EXPECT_EQ(cluster_.Stop(1), 0) << cluster_.Output(1);
}

}  // namespace
}  // namespace ringfort::integration
