// Any bytes as requests of a client, each behind one byte of length: they are decoded, judged,
// checked and carried out. No crash, no right that was not granted, no cluster map that nodes would
// refuse, and a replica that applies all writes at once ends like one that applies them one by one.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "features/features.h"
#include "meta/access_changes.h"
#include "meta/changes.h"
#include "node/request_check.h"
#include "node/request_rights.h"
#include "replica/reader.h"
#include "replica/state_machine.h"
#include "ring/placement.h"
#include "sim/memory_shard_store.h"
#include "tests/fuzz/goal.h"
#include "wire/command_codec.h"
#include "wire/request_parts.h"

namespace ringfort::fuzz {
namespace {

constexpr std::size_t kRequestsMax = 16;

Goal gets("a get finds what was written");
Goal scans("a scan finds what was written");
Goal changes("the cluster map is changed");

/// One copy of the only shard.
class Copy {
 public:
  Copy() {
    RF_CHECK(store_.Create({name_}).ok());
    data_ = store_.Open(name_).value();
    machine_ = replica::StateMachine::Load(data_).value();
  }

  void CatchUp(const std::vector<raft::Entry>& log) {
    while (machine_->applied().index.value() < log.size()) {
      const auto next =
          log.begin() + static_cast<std::ptrdiff_t>(machine_->applied().index.value());
      const auto applied = machine_->Apply({next, log.end()}, /*may_wait=*/true);
      RF_CHECK(applied.ok()) << applied.status().ToString();
    }
  }
  void Answer(const proto::Request& read) const {
    replica::ReadTime time{machine_->shard_time(), machine_->shard_time()};
    proto::Response response;
    RF_CHECK(replica::AnswerRead(*data_, read, storage::ReadDepth::kDisk, &time, &response).ok());
    gets.Reach(std::ranges::any_of(response.got().entries(), &proto::Entry::found));
    scans.Reach(!response.scan_page().entries().empty());
  }
  std::uint64_t Hash() {
    RF_CHECK(data_->Flush().ok());
    return store_.HashOf(name_);
  }

 private:
  const storage::ShardStore::Name name_{ShardId(0), storage::Generation(1)};
  sim::MemoryShardStore store_;
  std::shared_ptr<storage::ShardData> data_;
  std::unique_ptr<replica::StateMachine> machine_;
};

void JudgeRights(const proto::Request& request) {
  const auth::Identity who{.role = auth::Role::kReadOnly, .name = "ada", .prefix = "a"};
  if (!node::CheckRights({}, who, request, {}).ok()) return;
  RF_CHECK(!request.has_write() && !request.scan().whole_shard());
  RF_CHECK(!request.has_meta() || request.meta().has_get_state());
  RF_CHECK(!request.has_scan() || request.scan().shard_key().starts_with('a'));
  for (const proto::Key& key : request.get().keys()) RF_CHECK(key.shard_key().starts_with('a'));
}

meta::State ThreeNodes() {
  ring::ClusterConfig config{.cluster_name = "fuzz", .shards = 4, .replicas = 2, .nodes = {}};
  for (const std::uint32_t id : {1, 2, 3}) {
    config.nodes.push_back({NodeId(id), "host:" + std::to_string(id), "z" + std::to_string(id)});
  }
  meta::State state{ring::FirstMap(config, {1, 2})};
  state.map.feature_level = features::kNewest;
  return state;
}

void ChangeCluster(const proto::MetaRequest& request, meta::State* state) {
  const auto stages = [](ShardId) { return meta::MoveStage::kNone; };
  const Result<meta::Change> change =
      request.has_join()          ? meta::Join(*state, request.join(), /*dead=*/true)
      : request.has_change_node() ? meta::ChangeNode(*state, request.change_node(), stages)
      : request.has_rebalance()   ? meta::Rebalance(*state, request.rebalance().kind(), stages)
                                  : meta::ChangeAccess(*state, request.change_access());
  if (!change.ok()) return;
  *state = change->next;
  changes.Reach();
  const Status whole = ring::CheckMap(state->map);
  RF_CHECK(whole.ok()) << whole.ToString();
}

raft::Entry EntryOf(const proto::Request& request, std::uint64_t index) {
  wire::Command command;
  command.level = features::kNewest;
  command.shard_time = ShardTime(index * 1000);
  command.drawn_session = SessionId(index);
  command.write = wire::ViewOf(request.write());
  command.body = request.has_write() ? proto::Command::kWrite : proto::Command::kOpenSession;
  if (request.has_keep_session()) {
    command.body = proto::Command::kKeepSession;
    command.write.session = SessionId(request.keep_session().session());
    command.write.first_unanswered = Sequence(request.keep_session().first_unanswered());
  }
  return {Term(1), LogIndex(index), raft::EntryKind::kCommand, wire::EncodeCommand(command)};
}

/// A fuzzer does not guess which sessions are open: one that no request can have opened is taken
/// for the first, with its next write.
void PutIntoSession(proto::Write* write, std::uint64_t index) {
  if (write->session() <= kRequestsMax + 1) return;
  write->set_session(1);
  write->set_sequence(index);
}

void TakeRequests(std::string_view bytes) {
  static const meta::State first = ThreeNodes();
  meta::State state = first;
  proto::Request open_session;
  open_session.mutable_open_session();
  std::vector<raft::Entry> log{EntryOf(open_session, 1)};
  Copy primary;
  primary.CatchUp(log);
  for (std::size_t i = 0; i < kRequestsMax && !bytes.empty(); ++i) {
    const std::string_view one = bytes.substr(1, static_cast<std::uint8_t>(bytes.front()));
    bytes.remove_prefix(1 + one.size());
    proto::Request request;
    if (!wire::HasFewParts(one) || !request.ParseFromString(std::string(one))) continue;
    JudgeRights(request);
    if (request.has_meta()) ChangeCluster(request.meta(), &state);
    request.set_shard(0);
    if (request.has_write()) PutIntoSession(request.mutable_write(), log.size() + 1);
    if (!node::CheckShardRequest(request, /*shards=*/1, features::kNewest).ok()) continue;
    if (request.has_get() || request.has_scan()) {
      primary.Answer(request);
    } else {
      log.push_back(EntryOf(request, log.size() + 1));
      primary.CatchUp(log);
    }
  }
  Copy follower;
  follower.CatchUp(log);
  RF_CHECK(follower.Hash() == primary.Hash());
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::fuzz::TakeRequests({reinterpret_cast<const char*>(data), size});
  return 0;
}
