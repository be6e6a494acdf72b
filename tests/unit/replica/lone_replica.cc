// One replica with its stores, driven by hand.
#include "tests/unit/replica/lone_replica.h"

#include <algorithm>

#include "base/check.h"
#include "tests/unit/replica/commands.h"

namespace ringfort::replica {
namespace {

constexpr Duration kTick = std::chrono::milliseconds(20);
constexpr ShardId kShard(5);
constexpr storage::Generation kGeneration(1);

raft::LogBase EmptyLog(std::uint32_t voters) {
  raft::LogBase base;
  for (std::uint32_t node = 1; node <= voters; ++node) {
    base.members.voters.push_back({LoneReplica::MemberOn(node), NodeId(node), {}});
  }
  return base;
}

}  // namespace

LoneReplica::LoneReplica(LoneReplicaSetup setup)
    : own_node_(setup.node),
      store_(setup.seed, setup.whims),
      log_({.relaxed = false,
            .when_written = [this](env::Task task) { disk_.push_back(std::move(task)); },
            .now = [this] { return now_; }}) {
  storage::LogUpdate creation;
  creation.shard = kShard;
  creation.hard_state = raft::HardState();
  creation.base = EmptyLog(setup.voters);
  creation.generation = kGeneration;
  creation.entries = setup.entries;
  if (!setup.entries.empty()) creation.hard_state->term = Term(1);
  log_.Append({creation}, [](const Status& status) { RF_CHECK(status.ok()); });
  RF_CHECK(Sync());
  RF_CHECK(store_.Create({{kShard, kGeneration}}).ok());
  const storage::RecoveredShard recovered = log_.TakeRecovery().shards.at(0);
  const auto data = store_.Open({kShard, kGeneration}).value();
  const raft::Restored restored{
      recovered.hard_state,      recovered.base,       recovered.last, recovered.terms,
      recovered.members_entries, data->applied().index};
  replica_ = std::make_shared<Replica>(setup.options, kShard, MemberOn(setup.node), kGeneration,
                                       restored, data, StateMachine::Load(data).value(), &log_,
                                       &store_, &cell_, this, Random(setup.seed));
}

void LoneReplica::Hear(std::uint32_t from_node, Term term, raft::Body body) {
  replica_->Receive({NodeId(from_node), {}, BootNumber(1)},
                    {MemberOn(from_node), replica_->raft().self(), term, std::move(body)}, now_);
}

void LoneReplica::Pass(Duration time) {
  const MonotonicTime end = now_ + time;
  while (now_ < end) {
    now_ = std::min({end, now_ + kTick, std::max(wake_at_, now_ + Duration(1))});
    if (wake_at_ <= now_) wake_at_ = kForever;
    replica_->Tick(now_);
    RunReadyPasses();
  }
}

bool LoneReplica::Sync() {
  if (disk_.empty()) return false;
  env::Task task = std::move(disk_.front());
  disk_.pop_front();
  task();
  return true;
}

bool LoneReplica::RunPool() {
  if (pool_.empty()) return false;
  TakeFromPool()();
  return true;
}

env::Task LoneReplica::TakeFromPool() {
  RF_CHECK(!pool_.empty());
  env::Task task = [first = std::move(pool_.front())] mutable {
    auto& [work, then] = first;
    work();
    then();
  };
  pool_.pop_front();
  return task;
}

void LoneReplica::RunExport(env::Task meanwhile) {
  RF_CHECK(!exports_.empty());
  auto [work, then] = std::move(exports_.front());
  exports_.pop_front();
  work();
  meanwhile();
  then();
}

void LoneReplica::RunReadyPasses() {
  for (int turns = 0; std::exchange(awake_, false); ++turns) {
    RF_CHECK(turns < 10'000) << "the replica asks for turns without end";
    Effects effects;
    replica_->ReadyPass(now_, &effects);
    std::move(effects.messages.begin(), effects.messages.end(), std::back_inserter(sent_));
    if (!effects.applies.empty()) replica_->ApplyBatch(now_);
    if (effects.updates.empty()) continue;
    log_.Append(std::move(effects.updates), [this, stored = effects.stored](const Status& status) {
      RF_CHECK(status.ok());
      Effects freed;
      for (const auto& [replica, persist_id] : stored) replica->OnStored(persist_id, now_, &freed);
      std::ranges::move(freed.messages, std::back_inserter(sent_));
    });
  }
}

void LoneReplica::Settle() {
  do {
    RunReadyPasses();
  } while (Sync() || RunPool());
}

void LoneReplica::Win() {
  Pass(std::chrono::milliseconds(400));  // Past its own bound, and its pause before an election.
  const Term next = replica_->raft().term() + 1;
  if (replica_->raft().members().voters.size() > 1) {
    RF_CHECK(replica_->raft().role() == raft::Role::kPreCandidate);
    Hear(2, next, raft::VoteReply{true, true, false, Duration(0)});
    RunReadyPasses();
    RF_CHECK(Sync());
    RunReadyPasses();
    Hear(2, next, raft::VoteReply{false, true, false, Duration(0)});
  }
  Settle();
  RF_CHECK(leads_.has_value());
}

void LoneReplica::Lead() {
  Win();
  if (replica_->raft().members().voters.size() > 1) Acknowledge(2);
  Settle();
  RF_CHECK(replica_->raft().serving());
  sent_.clear();
}

void LoneReplica::Acknowledge(std::uint32_t from_node, bool with_backlog) {
  const raft::Raft& raft = replica_->raft();
  raft::AppendReply reply;
  reply.accepted = true;
  reply.match = raft.log().last_index();
  reply.last_index = reply.match;
  reply.commit = raft.commit();
  reply.apply_backlog = with_backlog;
  Hear(from_node, raft.term(), reply);
}

void LoneReplica::DamageData(std::uint64_t entries_kept) {
  RF_CHECK(replica_->data()->Flush().ok());
  store_.Damage({replica_->shard(), replica_->generation()}, entries_kept);
}

std::shared_ptr<Answer> LoneReplica::Ask(proto::Request request, Duration timeout, bool makes_room,
                                         std::shared_ptr<const env::Requester> requester) {
  auto answer = std::make_shared<Answer>();
  replica_->Submit({.body = std::move(request),
                    .reply =
                        [answer](proto::Response response) {
                          ++answer->calls;
                          answer->response = std::move(response);
                        },
                    .deadline = now_ + timeout,
                    .requester = std::move(requester),
                    .makes_room = makes_room,
                    .arrived = now_});
  return answer;
}

MonotonicTime LoneReplica::PromisedUntil(NodeId node) const {
  const auto found = promised_.find(node);
  return found == promised_.end() ? kNever : found->second;
}

proto::Request OpenRequest() {
  proto::Request request;
  request.mutable_open_session();
  return request;
}

proto::Request WriteRequest(std::uint64_t session, std::uint64_t sequence,
                            const std::vector<proto::Operation>& operations) {
  proto::Request request;
  *request.mutable_write() = WriteOf({session, sequence, 1}, operations);
  return request;
}

proto::Request GetRequest(std::string_view sort_key, proto::Get::Consistency consistency) {
  proto::Request request;
  proto::Key* key = request.mutable_get()->add_keys();
  key->set_shard_key(kShardKey);
  key->set_sort_key(std::string(sort_key));
  request.mutable_get()->set_consistency(consistency);
  return request;
}

proto::Request BoundedGetRequest(std::string_view sort_key, std::uint64_t max_age_ms) {
  proto::Request request = GetRequest(sort_key, proto::Get::BOUNDED);
  request.mutable_get()->set_max_age_ms(max_age_ms);
  return request;
}

}  // namespace ringfort::replica
