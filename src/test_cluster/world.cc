#include "test_cluster/world.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "ring/hash_ring.h"

namespace ringfort::test_cluster {

using namespace std::chrono_literals;  // NOLINT: durations

namespace {

/// What the nodes live through. Longer, and most of the time would go into their heartbeats.
constexpr Duration kLivedThrough = 1min;
/// After a sleep the shards elect primaries, all at once.
constexpr Duration kAfterSleep = 2s;

ring::ClusterConfig ConfigOf(const TestClusterOptions& options) {
  RF_CHECK(options.nodes >= 1 && options.nodes <= 9)
      << "a test's cluster has 1 to 9 nodes, not " << options.nodes;
  RF_CHECK(options.shards >= 1 && options.shards <= 1024 &&
           (options.shards & (options.shards - 1)) == 0)
      << "a test's cluster has a power of two of shards, up to 1,024, not " << options.shards;
  ring::ClusterConfig config;
  config.cluster_name = "test";
  config.shards = options.shards;
  config.replicas = std::min(options.nodes, ring::kReplicasDefault);
  for (std::uint32_t i = 1; i <= options.nodes; ++i) {
    config.nodes.push_back({NodeId(i), sim::AddressOf(NodeId(i)), "zone-" + std::to_string(i), 1});
  }
  return config;
}

}  // namespace

World::World(const TestClusterOptions& options)
    : random_(options.seed), config_(ConfigOf(options)) {
  for (const ring::NodeInfo& node : config_.nodes) {
    seeds_.push_back(node.address);
    machines_.push_back(
        std::make_unique<sim::Machine>(&events_, &links_, &config_, node.id, random_.Fork()));
    machines_.back()->Start();
  }
  // It is founded by all nodes together, and a test may kill one first of all.
  const MonotonicTime latest = events_.now() + kLivedThrough;
  while (std::ranges::count(Primaries(), 0U) > 0) {
    RF_CHECK(events_.now() < latest) << "the test's cluster does not come up";
    events_.RunUntil(events_.now() + 100ms);
  }
  begin_ = events_.now();
  now_ = begin_.time_since_epoch().count();
  thread_ = std::thread([this] { Run(); });
}

World::~World() {
  {
    const std::lock_guard lock(mutex_);
    stops_ = true;
    wake_.notify_one();
  }
  thread_.join();
  machines_.clear();
  events_.Clear();
}

void World::Post(env::Task task) {
  const std::lock_guard lock(mutex_);
  mail_.push_back(std::move(task));
  has_mail_ = true;
  wake_.notify_one();
}

void World::Do(env::Task task) {
  RF_CHECK(!on_thread()) << "a callback of a client calls its cluster, and would wait for ever";
  std::mutex mutex;
  std::condition_variable ended;
  bool done = false;
  Post([&] {
    task();
    const std::lock_guard lock(mutex);
    done = true;
    ended.notify_one();
  });
  std::unique_lock lock(mutex);
  ended.wait(lock, [&done] { return done; });
}

MonotonicTime World::Now() const {
  return on_thread() ? events_.now() : MonotonicTime(Duration(now_.load()));
}

std::chrono::milliseconds World::Age() {
  // It may be in the middle of the step that answered the last call.
  if (!on_thread()) Do([] {});
  return std::chrono::duration_cast<std::chrono::milliseconds>(Now() - begin_);
}

bool World::NeedsTime() const {
  return waiting_ > 0 || std::ranges::any_of(busy_, [](const Busy* busy) { return (*busy)(); });
}

void World::Run() {
  const auto may_rest = [this] {
    now_ = events_.now().time_since_epoch().count();
    return has_mail_ || !NeedsTime();
  };
  std::unique_lock lock(mutex_);
  while (!stops_) {
    std::deque<env::Task> mail = std::exchange(mail_, {});
    has_mail_ = false;
    lock.unlock();
    for (env::Task& task : mail) task();
    do {
      events_.RunUntil(events_.now());  // What needs no time. A callback may have begun a call.
    } while (!may_rest() && events_.RunUntil(MonotonicTime::max(), may_rest));
    lock.lock();
    wake_.wait(lock, [this] { return stops_ || !mail_.empty(); });
  }
}

void World::Pass(std::chrono::milliseconds time) {
  const MonotonicTime end = events_.now() + time;
  if (time > kLivedThrough) events_.Leap(time - kAfterSleep);
  events_.RunUntil(end);
  now_ = events_.now().time_since_epoch().count();
}

std::uint32_t World::PrimaryOf(std::string_view shard_key) {
  return Primaries()[ring::ShardOf(shard_key, config_.shards).value()];
}

std::vector<std::uint32_t> World::Primaries() {
  std::vector<std::uint32_t> primaries(config_.shards);
  std::size_t asked = 0;
  const auto answered = std::make_shared<std::size_t>(0);
  for (std::uint32_t node = 1; node <= machines_.size(); ++node) {
    const sim::Listener listener = machine(node).listener();
    if (listener.node == nullptr) continue;
    ++asked;
    std::vector<node::Incoming> batch(1);
    batch[0].request.mutable_get_node_status();
    batch[0].request.set_timeout_ms(1000);
    batch[0].reply = [&primaries, answered, node](const proto::Response& response) {
      ++*answered;
      for (const proto::ReplicaStatus& replica : response.node_status().replicas()) {
        if (replica.shard() < primaries.size() && replica.serving())
          primaries[replica.shard()] = node;
      }
    };
    listener.node->Handle(std::move(batch));
  }
  events_.RunUntil(events_.now() + 1s, [&] { return *answered == asked; });
  RF_CHECK(*answered == asked) << "a node of the test's cluster does not say how it is";
  return primaries;
}

void World::KillAll() {
  for (const auto& machine : machines_) machine->Kill();
}

sim::ClientWorld World::client_world() {
  return {&events_, [](std::uint32_t /*from*/, std::uint32_t /*to*/) { return false; },
          [this](NodeId node) { return machine(node.value()).listener(); },
          [](const std::string& what) { RF_CHECK(false) << what; }};
}

}  // namespace ringfort::test_cluster
