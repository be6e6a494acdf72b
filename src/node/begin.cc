// From a stored creation record to running replicas.
#include <algorithm>
#include <chrono>
#include <utility>

#include "meta/changes.h"
#include "node/node.h"
#include "wire/map_codec.h"

namespace ringfort::node {

void Node::Begin(const proto::BootstrapRecord& record) {
  if (Status status = meta::CheckLease(record, options_.liveness.lease); !status.ok()) {
    return services_.on_fatal(status);
  }
  const std::chrono::milliseconds longest_promise(record.longest_promise_ms());
  options_.liveness.longest_promise = longest_promise;
  options_.replica.raft.longest_promise = longest_promise;  // [lease.new-replica]
  const proto::Identity& identity = identity_.get();
  auto map = identity.has_map() ? wire::DecodeMap(identity.map()) : MapOf(record);
  if (!map.ok()) return services_.on_fatal(map.status());
  if (map->feature_level > options_.knows) {
    return services_.on_fatal(features::TooNew("cluster \"" + map->cluster_name + "\"",
                                               map->feature_level, map->feature_release));
  }
  replicas_.TakeRecovery();
  replicas_.Begin(*map);
  map_.Begin(*std::move(map));
  MakeParts();
  map_.Link();
  waiting_for_.Set("its replicas are being loaded (this takes a moment)");
  replicas_.Load(record, [this](const Status& status) {
    if (stopped_ && status.code() == Code::kCancelled) return;
    if (!status.ok()) return services_.on_fatal(status);
    if (!identity_.get().replicas_made()) {  // The loader has stored that.
      identity_.edit()->set_replicas_made(true);
      if (old_copy_) identity_.Save();
    }
    AwaitIntroductions();
  });
}

void Node::MakeParts() {
  liveness_ = std::make_unique<Liveness>(
      options_.liveness, self_.node, self_.boot,
      Liveness::Services{
          services_.loops.front(), services_.transport, &replicas_.loops().cells(),
          replicas_.loops().all(), services_.log, options_.shard_loop.stall_max,
          [this] { return disk_.room(); },
          [this](NodeId from, const std::string& what) { refusals_.Note(from, what); },
          services_.wall});
  leave_answers_.emplace(services_.loops.front(), services_.transport, liveness_.get());
  meta_ = std::make_unique<MetaContact>(MetaContact::Node{
      .options = &options_,
      .services = &services_,
      .self = self_,
      .map = &map_,
      .replicas = &replicas_,
      .liveness = liveness_.get(),
      .disk = &disk_,
      .refusals = &refusals_,
      .denials = &denials_,
      .tokens = &tokens_,
      .record = [this]() -> const proto::BootstrapRecord& { return identity_.get().record(); }});
  recovery_ = std::make_unique<ShardRecovery>(&services_, self_, &identity_, &map_, &replicas_,
                                              liveness_.get(), &refusals_, random_.Fork());
}

void Node::Run() {
  running_ = true;
  replicas_.Run();
  StoreStarts(peers_.connected());  // With what changed in the identity.
  liveness_->Start();
  log_compactor_.Start(
      [this](std::function<void(LogCompactor::Shards)> then) {
        replicas_.Collect(std::move(then));
      },
      [this] { return replicas_.loops().CountWork(); },
      [this](ShardId shard) { replicas_.CutVoidLog(shard); });
  map_.Start();
  waiting_for_.Set("");
  serving_.store(true, std::memory_order_release);
}

}  // namespace ringfort::node
