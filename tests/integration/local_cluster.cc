#include "tests/integration/local_cluster.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <optional>
#include <sstream>
#include <thread>
#include <utility>

#include "base/check.h"

namespace ringfort::integration {
namespace {

/// By shard and term: where the primary's log ended when it was first seen to serve.
using LogEnds = std::map<std::pair<std::uint32_t, std::uint64_t>, std::uint64_t>;

/// Every node is up, every shard is served, and every follower votes and holds its primary's log up
/// to `ends`, which is committed. Adds the primaries that are new to it.
bool FollowersHold(Client& client, LogEnds* ends) {
  auto map = client.Map();
  if (!map.ok()) return false;
  std::vector<bool> served(map->shards.size());
  bool held = true;  // No early end: all primaries are to be seen at the first look.
  for (const NodeView& node : map->nodes) {
    auto status = client.NodeStatus(node.id, {.timeout = std::chrono::seconds(2)});
    if (!status.ok()) return false;
    for (const ReplicaView& replica : status->replicas) {
      if (!replica.serving) continue;
      const std::uint64_t end =
          ends->try_emplace({replica.shard, replica.term}, replica.last).first->second;
      served[replica.shard] = true;
      held = held && replica.commit >= end;  // Else a change of members may be half done.
      for (const FollowerView& follower : replica.followers) {
        held = held && follower.alive && !follower.learner && follower.match >= end;
      }
    }
  }
  return held && std::ranges::all_of(served, std::identity());
}

/// By shard: the node that says that it serves it; 0 for none.
Result<std::vector<std::uint32_t>> ServingPrimaries(Client& client) {
  auto map = client.Map();
  if (!map.ok()) return map.status();
  std::vector<std::uint32_t> primaries(map->shards.size());
  for (const NodeView& node : map->nodes) {
    auto status = client.NodeStatus(node.id, {.timeout = std::chrono::seconds(2)});
    if (!status.ok()) continue;
    for (const ReplicaView& replica : status->replicas) {
      if (replica.serving) primaries[replica.shard] = node.id;
    }
  }
  return primaries;
}

}  // namespace

bool Eventually(std::chrono::milliseconds limit, const std::function<bool()>& holds) {
  const auto end = std::chrono::steady_clock::now() + limit;
  while (!holds()) {
    if (std::chrono::steady_clock::now() >= end) return false;
    std::this_thread::sleep_for(
        std::chrono::milliseconds(10));  // Between two looks at the condition.
  }
  return true;
}

ScratchDir::ScratchDir() {
  std::string name = (std::filesystem::temp_directory_path() / "ringfort-test-XXXXXX").string();
  RF_CHECK(::mkdtemp(name.data()) != nullptr) << name;
  path_ = name;
}

ScratchDir::~ScratchDir() {
  std::error_code ignored;  // A directory that cannot be removed fails no test.
  std::filesystem::remove_all(path_, ignored);
}

std::string ServerBinary() {
  return RINGFORTD;
}

LocalCluster::LocalCluster(std::uint32_t nodes, std::uint32_t shards)
    : configured_(nodes), shards_(shards) {
  for (std::uint32_t node = 1; node <= nodes; ++node) addresses_.push_back(NewAddress());
  WriteConfig();
}

void LocalCluster::WriteConfig() const {
  std::ofstream config(config_file());
  config << "cluster_name: \"test\"\nshards: " << shards_ << "\n";
  for (std::uint32_t node = 1; node <= configured_; ++node) {
    config << "nodes { id: " << node << " address: \"" << address(node) << "\" zone: \"z" << node
           << "\" }\n";
  }
}

void LocalCluster::Move(std::vector<std::string> addresses) {
  RF_CHECK(addresses.size() == addresses_.size());
  addresses_ = std::move(addresses);
  WriteConfig();
}

std::string LocalCluster::NewAddress() const {
  while (true) {
    const std::string address = "127.0.0.1:" + std::to_string(FreePort());
    if (!std::ranges::contains(addresses_, address)) return address;
  }
}

std::string LocalCluster::address(std::uint32_t node) const {
  return addresses_.at(node - 1);
}

std::filesystem::path LocalCluster::data_dir(std::uint32_t node) const {
  return dir_.path() / ("node-" + std::to_string(node));
}

std::vector<std::string> LocalCluster::Words(std::uint32_t node) const {
  std::vector<std::string> words = before_;
  words.insert(words.end(), {ServerBinary(), "--node=" + std::to_string(node),
                             "--data_dir=" + data_dir(node).string()});
  if (node <= configured_) {
    words.push_back("--config=" + config_file());
  } else {
    words.insert(words.end(), {"--join=" + address(1) + "," + address(2),
                               "--listen=" + address(node), "--zone=z" + std::to_string(node)});
  }
  const char* const for_all = std::getenv("RINGFORT_NODE_FLAGS");  // NOLINT: nobody sets any
  std::istringstream more(for_all == nullptr ? "" : for_all);
  words.insert(words.end(), std::istream_iterator<std::string>(more), {});
  words.insert(words.end(), flags_.begin(), flags_.end());
  return words;
}

void LocalCluster::AddFlags(const std::vector<std::string>& flags) {
  flags_.insert(flags_.end(), flags.begin(), flags.end());
}

void LocalCluster::Start(std::uint32_t node, const std::vector<std::string>& flags) {
  std::vector<std::string> words = Words(node);
  words.insert(words.end(), flags.begin(), flags.end());
  running_[node] = std::make_unique<Process>(
      std::move(words), (dir_.path() / ("node-" + std::to_string(node) + ".log")).string());
}

void LocalCluster::StartAll() {
  for (std::uint32_t node = 1; node <= addresses_.size(); ++node) Start(node);
}

void LocalCluster::StartJoining(std::uint32_t node) {
  RF_CHECK(node == addresses_.size() + 1) << "nodes join in the order of their ids";
  addresses_.push_back(NewAddress());
  Start(node);
}

void LocalCluster::Kill(std::uint32_t node) {
  running_.at(node)->Kill();
}
void LocalCluster::Pause(std::uint32_t node) {
  running_.at(node)->Signal(SIGSTOP);
  // Its threads run on until one of them has taken the signal.
  siginfo_t stopped{};
  ::waitid(P_PID, static_cast<id_t>(pid(node)), &stopped, WSTOPPED | WEXITED | WNOWAIT);
}
void LocalCluster::Resume(std::uint32_t node) {
  running_.at(node)->Signal(SIGCONT);
}

std::optional<int> LocalCluster::Stop(std::uint32_t node) {
  running_.at(node)->Signal(SIGTERM);
  return running_.at(node)->Wait(std::chrono::seconds(60));
}

std::optional<int> LocalCluster::AwaitEnd(std::uint32_t node, std::chrono::milliseconds limit) {
  return running_.at(node)->Wait(limit);
}

std::string LocalCluster::Output(std::uint32_t node) const {
  return running_.at(node)->Output();
}

bool LocalCluster::Says(std::uint32_t node, const std::string& text) const {
  return Eventually(std::chrono::seconds(10),
                    [&] { return Output(node).find(text) != std::string::npos; });
}

Client LocalCluster::Connect(std::chrono::milliseconds timeout) const {
  ClientOptions options;
  options.timeout = timeout;
  for (std::uint32_t node = 1; node <= addresses_.size(); ++node)
    options.seeds.push_back(address(node));
  std::optional<Result<Client>> client;
  // A node that has just been started still refuses.
  const bool connected = Eventually(std::chrono::seconds(60), [&] {
    client.emplace(Client::Connect(options));
    return client->ok();
  });
  RF_CHECK(connected) << "no client: " << client->status().ToString();
  return **std::move(client);
}

bool LocalCluster::Serves(Client& client) const {
  const auto primaries = ServingPrimaries(client);
  return primaries.ok() && !std::ranges::contains(*primaries, 0U);
}

std::uint32_t LocalCluster::PrimaryOf(Client& client, std::string_view shard_key) const {
  std::uint32_t primary = 0;
  Eventually(std::chrono::seconds(30), [&] {
    const auto primaries = ServingPrimaries(client);
    if (primaries.ok()) primary = (*primaries)[client.ShardOf(shard_key)];
    return primary != 0;
  });
  return primary;
}

bool Settled(Client& admin) {
  auto state = admin.ClusterState({.timeout = std::chrono::seconds(2)});
  if (!state.ok() || !state->moves.empty()) return false;
  return std::all_of(state->nodes.begin(), state->nodes.end(), [](const NodeSummaryView& node) {
    return node.node.state == NodeState::kRemoved ||
           (node.node.state != NodeState::kJoining && node.primaries == node.primaries_planned);
  });
}

bool LocalCluster::CaughtUp(Client& client) const {
  LogEnds ends;
  return FollowersHold(client, &ends);
}

bool LocalCluster::CatchesUp(Client& client, std::chrono::milliseconds limit) const {
  LogEnds ends;
  return Eventually(limit, [&] { return FollowersHold(client, &ends); });
}

std::uint32_t LocalCluster::Busiest(Client& client) const {
  const auto primaries = ServingPrimaries(client);
  RF_CHECK(primaries.ok()) << primaries.status().ToString();
  std::uint32_t busiest = 1;
  std::ptrdiff_t most = -1;
  for (std::uint32_t node = 1; node <= addresses_.size(); ++node) {
    const auto led = std::ranges::count(*primaries, node);
    if (led <= most) continue;
    most = led;
    busiest = node;
  }
  return busiest;
}

}  // namespace ringfort::integration
