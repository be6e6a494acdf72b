// One node on fakes: its disk is in memory and forgets, its peers say what the test lets them say.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/node.h"
#include "sim/memory_log_store.h"
#include "sim/memory_shard_store.h"
#include "tests/unit/node/fake_outside.h"
#include "wire/id_codec.h"
#include "wire/map_codec.h"

namespace ringfort::node {

inline constexpr int kShards = 4;

inline ring::ClusterConfig Config() {
  ring::ClusterConfig config;
  config.cluster_name = "test";
  config.shards = kShards;
  config.replicas = 3;
  for (std::uint32_t i = 1; i <= 3; ++i) {
    config.nodes.push_back({NodeId(i), "host-" + std::to_string(i) + ":1", "z", 1});
  }
  return config;
}

class IdentityInMemory final : public storage::IdentityStore {
 public:
  Status Save(std::string_view bytes) override {
    if (!failure.ok()) return failure;
    EXPECT_TRUE(stored.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
    return Status::Ok();
  }
  proto::Identity stored;
  Status failure;
};

/// Node 1 of three, whose directory holds the creation record; the others say only what a test
/// lets them say.
class LoneNodeTest : public testing::Test {
 protected:
  struct Process {
    HandLoop loop;
    HandPool pool;
    NotingTransport transport;
    std::unique_ptr<Node> node;
  };

  explicit LoneNodeTest(sim::ShardStoreWhims whims = {}) : shards_(1, whims) {
    identity_.stored.set_node(1);
    identity_.stored.set_incarnation(wire::EncodeId(Peer(1).incarnation));
    identity_.stored.set_cluster_name("test");
    *identity_.stored.mutable_record() =
        MakeRecord(Config(),
                   {{NodeId(1), Peer(1).incarnation},
                    {NodeId(2), Peer(2).incarnation},
                    {NodeId(3), Peer(3).incarnation}},
                   ClusterId{5, 6}, std::chrono::milliseconds(200));
    EmptyLog();
  }

  void EmptyLog(bool relaxed = false) {
    log_ = std::make_unique<sim::MemoryLogStore>(sim::MemoryLogStore::Options{
        .relaxed = relaxed,
        .when_written = [this](env::Task task) { process_->loop.Post(std::move(task)); },
        .now = [this] { return process_->loop.Now(); }});
  }

  /// Makes the node, and does not start it. Its blocking work is done on its loop, in order; or in
  /// a pool that the test drives.
  void Make(bool in_order = true) {
    identity_.stored.set_boot(identity_.stored.boot() + 1);
    process_ = std::make_unique<Process>();
    NodeServices services;
    services.loops = {&process_->loop};
    services.pool = in_order ? static_cast<env::Executor*>(&process_->loop) : &process_->pool;
    services.apply_pool = services.log_pool = services.chunk_pool = services.shard_pool =
        services.checksum_pool = services.pool;
    if (log_pool_is_free_) services.log_pool = &process_->loop;
    services.transport = &process_->transport;
    services.log = log_.get();
    services.shards = &shards_;
    services.identity = &identity_;
    services.wall = &wall_;
    services.on_fatal = [this](const Status& status) { fatal_ = status; };
    services.on_removed = [this] { ++removed_; };
    services.log_line = [this](const std::string& line) { lines_.push_back(line); };
    services.draw_secret = [this] { return random_.Next(); };
    services.counters = [] { return std::vector<std::pair<std::string, std::uint64_t>>(); };
    process_->node = std::make_unique<Node>(options_, Config(), identity_.stored, services);
  }
  void Start(bool in_order = true) {
    Make(in_order);
    process_->node->Start();
    process_->loop.RunTasks();
    if (!introduces_) return;
    for (const std::uint32_t peer : {2U, 3U}) process_->node->OnConnected(Knowing(peer), true);
    process_->loop.RunTasks();
  }

  /// As kill -9 and a power cut together.
  void Crash(sim::Unsynced fate = sim::Unsynced::kLost) {
    log_->ForgetUnsynced(fate);
    process_.reset();
    shards_.Crash();
  }

  proto::NodeStatus OwnStatus() {
    std::vector<Incoming> requests(1);
    requests[0].request.mutable_get_node_status();
    std::optional<proto::NodeStatus> answer;
    requests[0].reply = [&](const proto::Response& response) { answer = response.node_status(); };
    process_->node->Handle(std::move(requests));
    process_->loop.RunTasks();
    EXPECT_TRUE(answer.has_value());
    return answer.value_or(proto::NodeStatus());
  }

  /// Messages of shards that the node sends until `time` has passed.
  std::vector<proto::RaftMessage> SentIn(Duration time) {
    process_->loop.Pass(time);
    std::vector<proto::RaftMessage> messages;
    for (const auto& sent : process_->transport.Take(proto::PeerMessage::kRaft)) {
      for (const proto::RaftMessage& message : sent.message.raft().messages()) {
        messages.push_back(message);
      }
    }
    return messages;
  }
  /// From node 2's replica of the shard to this node's.
  proto::RaftMessage* FromNode2(int shard, std::uint64_t term, proto::PeerMessage* batch) const {
    proto::RaftMessage* message = batch->mutable_raft()->add_messages();
    message->set_shard(static_cast<std::uint32_t>(shard));
    message->set_term(term);
    const proto::BootstrapRecord& record = identity_.stored.record();
    const proto::RecordShard& group = shard == MetaShard() ? record.meta() : record.shards(shard);
    for (const proto::Member& member : group.members()) {
      if (member.node() == 1) message->set_to(member.replica());
      if (member.node() == 2) message->set_from(member.replica());
    }
    return message;
  }
  [[nodiscard]] int MetaShard() const { return identity_.stored.record().shards_size(); }
  [[nodiscard]] env::PeerIdentity Knowing(std::uint32_t node) const {
    env::PeerIdentity peer = Peer(node);
    peer.knows = peers_know_;
    return peer;
  }
  void Hear(const proto::PeerMessage& message, std::uint32_t from = 2) {
    process_->node->OnMessage(Knowing(from), env::Lane::kBulk, message.SerializeAsString());
  }
  void HearMap(const ring::ClusterMap& map, std::uint32_t from = 2) {
    proto::ClusterMap encoded;
    wire::EncodeMap(map, &encoded);
    proto::PeerMessage message;
    message.mutable_map_answer()->set_map(encoded.SerializeAsString());
    Hear(message, from);
  }

  NodeOptions options_;
  IdentityInMemory identity_;
  StoppedWallClock wall_;
  sim::MemoryShardStore shards_;
  std::unique_ptr<sim::MemoryLogStore> log_;
  std::unique_ptr<Process> process_;
  /// The newest feature level that the other nodes know.
  FeatureLevel peers_know_;
  /// The other nodes take this start, once it has begun.
  bool introduces_ = true;
  /// The work of that pool is done in order, also where the test drives the others.
  bool log_pool_is_free_ = false;
  Status fatal_;
  int removed_ = 0;
  std::vector<std::string> lines_;
  Random random_{1};
};

}  // namespace ringfort::node
