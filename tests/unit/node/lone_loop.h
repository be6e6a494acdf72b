// A shard loop with one replica, on node 1, and everything around it in the test's hands: the
// clock, and what other nodes say, by messages and by heartbeats.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "node/shard_loop.h"
#include "sim/memory_log_store.h"
#include "sim/memory_shard_store.h"
#include "tests/unit/node/fake_outside.h"

namespace ringfort::node {

class LoneLoop {
 public:
  static constexpr ShardId kShard{5};
  /// Not the node's number, so that mistaking them shows.
  static ReplicaId MemberOn(std::uint32_t node) { return ReplicaId(node + 10); }

  /// `totals`: as another's, for a further loop of its node.
  explicit LoneLoop(
      std::uint32_t voters = 3, ShardLoopOptions options = {},
      std::shared_ptr<ShardLoop::Totals> totals = std::make_shared<ShardLoop::Totals>())
      : totals(std::move(totals)), voters_(voters) {
    MakeShardLoop(options);
    Add(kShard);
    shards_->Start();
  }
  ~LoneLoop() { shards_->Stop(); }

  /// A further replica, with the same members. The other functions are about kShard.
  void Add(ShardId shard) {
    const storage::ShardStore::Name name{shard, storage::Generation(1)};
    raft::LogBase base;
    for (std::uint32_t node = 1; node <= voters_; ++node) {
      base.members.voters.push_back({MemberOn(node), NodeId(node), Peer(node).incarnation});
    }
    storage::LogUpdate creation;
    creation.shard = shard;
    creation.base = base;
    creation.generation = name.generation;
    log_.Append({creation}, [](const Status&) {});
    RF_CHECK(log_.Sync().ok() && store_.Create({name}).ok());
    auto data = store_.Open(name).value();
    raft::Restored restored;
    restored.hard_state.self = MemberOn(1);
    restored.base = base;
    shards_->Add(std::make_shared<replica::Replica>(
        replica::ReplicaOptions(), shard, MemberOn(1), name.generation, restored, data,
        replica::StateMachine::Load(data).value(), &log_, &store_, &cells_[shard], shards_.get(),
        Random(1)));
  }

  [[nodiscard]] HandLoop& loop() { return loop_; }
  [[nodiscard]] NotingTransport& transport() { return transport_; }
  [[nodiscard]] ShardLoop& shards() { return *shards_; }
  /// With all that heartbeats told. It is there until it is removed.
  [[nodiscard]] replica::Replica& replica() { return *shards_->Find(kShard); }
  [[nodiscard]] const raft::Raft& raft() { return replica().raft(); }
  [[nodiscard]] bool is_quiesced() const { return shards_->quiesced() == 1; }
  [[nodiscard]] const std::vector<std::string>& removed() const { return removed_; }

  /// No write to the log ends any more.
  void StallDisk() { is_disk_stalled_ = true; }

  void Hear(std::uint32_t from, Term term, raft::Body body) {
    shards_->Deliver(Peer(from), {{kShard, {MemberOn(from), MemberOn(1), term, std::move(body)}}});
    loop_.RunTasks();
  }
  /// Node `from` leads in that term; this replica has all its log, committed.
  void Follow(std::uint32_t from, Term term) {
    raft::AppendRequest append;
    append.entries = {{term, LogIndex(1), raft::EntryKind::kNoop, SharedBytes()}};
    append.primary_last = append.commit = LogIndex(1);
    Hear(from, term, append);
    RF_CHECK(raft().follows() == std::optional(term));
  }
  /// All the others vote for this replica, and have its log and commit.
  void Lead() {
    while (raft().role() != raft::Role::kPreCandidate) loop_.Pass(std::chrono::milliseconds(20));
    const Term next = raft().term() + 1;
    for (const bool pre_vote : {true, false}) {
      for (std::uint32_t node = 2; node <= voters_; ++node) {
        Hear(node, next, raft::VoteReply{pre_vote, true, false, Duration(0)});
      }
    }
    // It waits until whoever it replaces can have no lease, and then for their commit.
    for (int i = 0; i < 15; ++i) {
      Acknowledge();
      loop_.Pass(std::chrono::milliseconds(20));
    }
    RF_CHECK(raft().serving());
  }
  /// By all others. Those in `with_backlog` have much left to apply.
  void Acknowledge(const std::set<std::uint32_t>& with_backlog = {}) {
    for (std::uint32_t node = 2; node <= voters_; ++node) {
      raft::AppendReply reply;
      reply.accepted = true;
      reply.match = reply.last_index = raft().log().last_index();
      reply.commit = raft().commit();
      reply.apply_backlog = with_backlog.contains(node);
      Hear(node, raft().term(), reply);
    }
  }

  /// A list of what a node leads: this shard in that term.
  static LedShardsPtr List(Term term) {
    return std::make_shared<const LedShards>(LedShards{{kShard, term}});
  }
  /// One object, as a node's heartbeats have it.
  static LedShardsPtr Nothing() {
    static const LedShardsPtr nothing = std::make_shared<const LedShards>();
    return nothing;
  }
  /// Node `from`'s heartbeats go on for so long, every 50 ms.
  void Beat(std::uint32_t from, const LedShardsPtr& list, Duration time) {
    for (const MonotonicTime end = loop_.Now() + time; loop_.Now() < end;) {
      shards_->inbox().Keep([this, from, list, at = loop_.Now()] {
        shards_->OnHeartbeat(NodeId(from), at, list, Nothing());
      });
      loop_.Pass(std::chrono::milliseconds(50));
    }
  }
  /// Node `from` acknowledges the heartbeat of `sent_at`, and names the shard where `named` is a
  /// term.
  void Ack(std::uint32_t from, MonotonicTime sent_at, const LedShardsPtr& list,
           std::optional<Term> named = std::nullopt) {
    Acknowledged acknowledged{sent_at, list, named ? List(*named) : Nothing(), {}};
    if (named) acknowledged.hosted = {MemberOn(from)};
    shards_->OnAcknowledged(Peer(from), loop_.Now(), acknowledged);
    loop_.RunTasks();
  }

  /// How many messages of one kind were sent since the last call; the others are forgotten.
  int Sent(proto::RaftMessage::BodyCase kind) {
    int count = 0;
    for (const auto& sent : transport_.Take(proto::PeerMessage::kRaft)) {
      for (const auto& message : sent.message.raft().messages()) {
        count += message.body_case() == kind ? 1 : 0;
      }
    }
    return count;
  }
  /// Questions to all nodes.
  [[nodiscard]] int questions() const { return questions_; }

  /// What the cluster has agreed on.
  FeatureLevel level;
  Duration stall_limit{0};
  storage::DiskRoom own_room = storage::DiskRoom::kEnough;
  std::map<NodeId, storage::DiskRoom> others_room;
  std::optional<NodeId> shutting_down;
  const std::shared_ptr<ShardLoop::Totals> totals;

 private:
  void MakeShardLoop(ShardLoopOptions options) {
    ShardLoop::Services services;
    services.self = NodeId(1);
    services.loop = &loop_;
    services.pools = {&loop_, &loop_, &loop_, &loop_, &loop_};
    services.totals = totals;
    services.transport = &transport_;
    services.log = &log_;
    services.on_leads = [](ShardId, std::optional<Term>, const std::vector<NodeId>&) {};
    services.promised_until = [](NodeId) { return kNever; };
    services.say = [](ShardId, const std::string&) {};
    services.on_removed = [this](const std::shared_ptr<replica::Replica>&, const std::string& why) {
      removed_.push_back(why);
    };
    services.drop_data = [](storage::ShardStore::Name, const std::weak_ptr<storage::ShardData>&) {};
    services.take_snapshot_slot = [](NodeId) { return std::make_shared<const char>(); };
    services.take_snapshot_bytes = [](std::size_t) { return Duration(0); };
    services.send_to_all = [this](const proto::PeerMessage&) { ++questions_; };
    services.room_of = [this](NodeId node) {
      return node == NodeId(1) ? own_room : others_room[node];
    };
    services.is_shutting_down = [this](NodeId node) { return node == shutting_down; };
    services.stall_limit = [this] { return stall_limit; };
    services.feature_level = [this] { return level; };
    services.on_fatal = [](const Status& status) { RF_CHECK(false) << status.message(); };
    shards_ = std::make_unique<ShardLoop>(options, services);
  }

  const std::uint32_t voters_;
  bool is_disk_stalled_ = false;
  sim::MemoryShardStore store_;
  sim::MemoryLogStore log_{{.relaxed = false,
                            .when_written =
                                [this](env::Task task) {
                                  if (!is_disk_stalled_) loop_.Post(std::move(task));
                                },
                            .now = [this] { return loop_.Now(); }}};
  HandLoop loop_;
  NotingTransport transport_;
  std::map<ShardId, replica::LivenessCell> cells_;
  std::vector<std::string> removed_;
  int questions_ = 0;
  std::unique_ptr<ShardLoop> shards_;
};

}  // namespace ringfort::node
