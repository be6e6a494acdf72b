// Any responses of faulty nodes into the client library, which lives in a service's process. No
// crash, each call ends once and by its deadline, and the client does not ask without end.
//
//   input:  which call | lies (messages.h)
//   lie:    the field of the requests that it answers | how many, 255 all | a proto::Response
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/check.h"
#include "client/engine.h"
#include "client/frontend.h"
#include "tests/fuzz/goal.h"
#include "tests/fuzz/messages.h"
#include "tests/unit/client/fake_cluster.h"

namespace ringfort::fuzz {
namespace {

using client::FakeCluster;
using namespace std::chrono_literals;  // NOLINT: durations

constexpr Duration kTimeout = 300ms;
/// Some calls are made of two, each with the whole timeout.
constexpr Duration kCallMax = 2 * kTimeout + 50ms;
/// Without a pause there would be 3,000 in that time, for each call.
constexpr std::size_t kRequestsMax = 1000;
constexpr int kAll = 255;

Goal takes_map("a map that is a lie is taken");
Goal asks_again("a lie has a request sent again");

struct Lie {
  int request = 0;
  int left = 0;
  proto::Response response;
};

std::vector<Lie> ReadLies(std::string_view input) {
  std::vector<Lie> lies;
  for (const std::string& message : Split(input)) {
    if (message.size() < 2) continue;
    Lie lie{static_cast<std::uint8_t>(message[0]), static_cast<std::uint8_t>(message[1]), {}};
    if (lie.response.ParseFromString(message.substr(2))) lies.push_back(std::move(lie));
  }
  return lies;
}

std::optional<proto::Response> Answer(std::vector<Lie>* lies, const proto::Request& request) {
  for (Lie& lie : *lies) {
    if (lie.request != request.body_case() || lie.left == 0) continue;
    if (lie.left != kAll) --lie.left;
    return lie.response;
  }
  if (request.shard() < FakeCluster::kShards) return std::nullopt;
  return FakeCluster::Error(Code::kInvalidArgument, "no such shard", Effect::kNotApplied);
}

/// `done` takes any result.
void Call(client::Frontend& client, std::uint8_t which, const auto& done) {
  const Key key("user:17", "a");
  const std::vector<Key> keys{key, {"user:17", "b"}, "key"};
  constexpr const char* kTrace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  switch (which % 24) {
    case 0: return client.Get(key, {}, done);
    case 1: return client.Get(key, {.consistency = Consistency::kAnyReplica}, done);
    case 2: return client.Get(key, {.max_age = 100ms, .trace = kTrace}, done);
    case 3: return client.MultiGet(keys, {}, done);
    case 4: return client.Put(key, "value", {}, done);
    case 5: return client.Put(key, "value", {.at_least_once = true, .trace = kTrace}, done);
    case 6: return client.Increment(key, 1, {}, done);
    case 7:
      return client.Write(Batch("user:17").Put("a", "v").Increment("b", 1).ReturnPrevious(), {},
                          done);
    case 8: return client.DeleteMany(keys, {}, done);
    case 9: return client.Scan("user:17", {.prefix = "a"}, {}, done);
    case 10: return client.Scan("user:17", {.reverse = true}, {.limit = 1}, done);
    case 11: return client.ScanAll({}, {}, done);
    case 12: return client.Map({}, done);
    case 13: return client.NodeStatus(1, {.hot_keys = true, .load_points = 3}, done);
    case 14: return client.ClusterState({}, done);
    case 15: return client.ChangeNode({.node = 2}, {}, done);
    case 16: return client.Access({}, done);
    case 17: return client.FinalizeUpgrade(/*dry_run=*/true, {}, done);
    case 18: return client.TransferPrimary(0, 2, {}, done);
    case 19: return client.Events({}, done);
    case 20: return client.StartVerify(0, {}, done);
    case 21: return client.RecoverShard(0, 1, {.dry_run = true}, done);
    case 22: return client.DiscardVoid(0, 1, {}, done);
    default: return client.DeleteRange("user:17", {}, {}, done);
  }
}

void Hear(std::uint8_t which, std::vector<Lie> lies) {
  client::VirtualLoop loop;
  FakeCluster cluster(loop);
  cluster.answer = [&lies](std::uint32_t /*node*/, const proto::Request& request) {
    return Answer(&lies, request);
  };
  client::Engine engine(loop, cluster, client::Tuning(), /*seed=*/1);
  engine.SetOnCall([](const CallReport& /*report*/) {});
  std::optional<Status> found;
  engine.FindCluster({FakeCluster::Address(1)}, loop.Now() + kTimeout, kTimeout,
                     [&found](Status status) { found = std::move(status); });
  RF_CHECK(loop.RunUntil([&found] { return found.has_value(); }, kCallMax));
  if (!found->ok()) return engine.Shutdown();
  const std::uint32_t shards = engine.routing().map().shards();
  takes_map.Reach(shards != FakeCluster::kShards);

  client::Frontend client(loop, engine,
                          {.timeout = kTimeout, .pending_bytes_max = 1 << 20, .shards = shards});
  int ended = 0;
  // The later ones meet what the first has made the client believe.
  for (const int calls : {1, 3}) {
    cluster.arrivals.clear();
    for (int i = ended; i < calls; ++i) Call(client, which, [&ended](const auto&) { ++ended; });
    RF_CHECK(loop.RunUntil([&] { return ended == calls; }, kCallMax)) << "a call does not end";
    RF_CHECK(cluster.arrivals.size() < kRequestsMax) << cluster.arrivals.size() << " requests";
    asks_again.Reach(cluster.arrivals.size() > 10);
  }
  client.Close();
  RF_CHECK(ended == 3);
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view lies(reinterpret_cast<const char*>(data) + 1, size - 1);
  ringfort::fuzz::Hear(data[0], ringfort::fuzz::ReadLies(lies));
  return 0;
}
