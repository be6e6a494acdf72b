// Calls that look at the cluster or change it, and touch no entry.
#include <utility>

#include "client/frontend.h"
#include "client/messages.h"
#include "client/meta_messages.h"
#include "client/status_messages.h"

namespace ringfort::client {

void Frontend::Map(const CallOptions& options, Callback<Result<ClusterView>> callback) {
  auto call = pool_->Make();
  if (Status status = SetTiming(options, call.get()); !status.ok()) {
    return callback(std::move(status));
  }
  call->target = Call::Target::kAnyNode;
  call->request.mutable_get_map();
  Start(std::move(call), 0,
        [callback = std::move(callback)](const Result<proto::Response>& answer) {
          if (!answer.ok()) return callback(answer.status());
          if (!answer.value().has_map()) return callback(WrongAnswer("a question for the map"));
          callback(ToClusterView(answer.value().map()));
        });
}

void Frontend::NodeStatus(std::uint32_t node, const NodeStatusOptions& options,
                          Callback<Result<NodeStatusView>> callback) {
  auto call = pool_->Make();
  if (Status status = SetTiming(options, call.get()); !status.ok()) {
    return callback(std::move(status));
  }
  call->target = Call::Target::kNode;
  call->node = NodeId(node);
  proto::GetNodeStatus* const asked = call->request.mutable_get_node_status();
  asked->set_hot_keys(options.hot_keys);
  asked->set_load_points(options.load_points);
  asked->set_busiest(options.busiest);
  Start(std::move(call), 0,
        [callback = std::move(callback)](const Result<proto::Response>& answer) {
          if (!answer.ok()) return callback(answer.status());
          if (!answer.value().has_node_status()) return callback(WrongAnswer("a status question"));
          callback(ToNodeStatusView(answer.value().node_status()));
        });
}

// ---- The meta group.

template <typename T>
void Frontend::AskMeta(std::unique_ptr<Call> call, const CallOptions& options,
                       T (*read)(const proto::Response&), Callback<T> done) {
  if (Status status = SetTiming(options, call.get()); !status.ok()) {
    return done(std::move(status));
  }
  call->target = Call::Target::kMetaPrimary;
  call->request.mutable_meta()->set_who(options_.who);
  Start(std::move(call), 0, [read, done = std::move(done)](const Result<proto::Response>& answer) {
    done(answer.ok() ? read(answer.value()) : T(answer.status()));
  });
}

void Frontend::ClusterState(const CallOptions& options,
                            Callback<Result<ClusterStateView>> callback) {
  auto call = pool_->Make();
  call->request.mutable_meta()->mutable_get_state();
  AskMeta(std::move(call), options, ToClusterState, std::move(callback));
}

void Frontend::ChangeNode(const NodeChange& change, const CallOptions& options,
                          Callback<Result<PlanView>> callback) {
  auto call = pool_->Make();
  call->is_change = !change.dry_run;
  FillNodeChange(change, call->request.mutable_meta()->mutable_change_node());
  AskMeta(std::move(call), options, ToPlan, std::move(callback));
}

void Frontend::Rebalance(RebalanceAction action, const CallOptions& options,
                         Callback<Result<PlanView>> callback) {
  auto call = pool_->Make();
  call->is_change = action != RebalanceAction::kDryRun;
  call->request.mutable_meta()->mutable_rebalance()->set_kind(ToProto(action));
  AskMeta(std::move(call), options, ToPlan, std::move(callback));
}

void Frontend::Access(const CallOptions& options, Callback<Result<AccessView>> callback) {
  auto call = pool_->Make();
  call->request.mutable_meta()->mutable_get_access();
  AskMeta(std::move(call), options, ToAccess, std::move(callback));
}

void Frontend::ChangeAccess(const AccessChange& change, const CallOptions& options,
                            Callback<Result<AccessView>> callback) {
  auto call = pool_->Make();
  call->is_change = true;
  FillAccessChange(change, call->request.mutable_meta()->mutable_change_access());
  AskMeta(std::move(call), options, ToAccess, std::move(callback));
}

void Frontend::FinalizeUpgrade(bool dry_run, const CallOptions& options,
                               Callback<Result<FeatureView>> callback) {
  auto look = pool_->Make();
  look->request.mutable_meta()->mutable_finalize_upgrade()->set_dry_run(true);
  if (dry_run) return AskMeta(std::move(look), options, ToFinalized, std::move(callback));
  auto timing = std::make_shared<Call>();
  Status status = SetTiming(options, timing.get());
  if (status.ok()) status = Reserve(sizeof(Call));  // For both steps: Drain waits for them.
  if (!status.ok()) return callback(std::move(status));
  const auto finish = [this,
                       callback = std::move(callback)](const Result<proto::Response>& answer) {
    Release(sizeof(Call));
    callback(answer.ok() ? ToFinalized(answer.value()) : answer.status());
  };
  // The request may be sent again, and no level can be taken back. So it names the one it is for.
  const auto raise = [this, timing, finish](const Result<FeatureView>& next) {
    if (!next.ok()) return finish(next.status());
    Calls calls;
    Call& call = *calls.emplace_back(pool_->Make());
    call.target = Call::Target::kMetaPrimary;
    call.is_change = true;
    call.TakeTiming(*timing);
    call.request.mutable_meta()->set_who(options_.who);
    call.request.mutable_meta()->mutable_finalize_upgrade()->set_to_level(next->level);
    call.done = finish;
    StartAll(&calls);
  };
  AskMeta<Result<FeatureView>>(std::move(look), options, ToFinalized, raise);
}

void Frontend::TransferPrimary(std::uint32_t shard, std::uint32_t node, const CallOptions& options,
                               Callback<Status> callback) {
  auto call = pool_->Make();
  call->is_change = true;
  proto::TransferPrimary* transfer = call->request.mutable_meta()->mutable_transfer();
  transfer->set_shard(shard);
  transfer->set_to(node);
  AskMeta(std::move(call), options, ToOrdered, std::move(callback));
}

void Frontend::Events(const EventsOptions& options,
                      Callback<Result<std::vector<EventView>>> callback) {
  auto call = pool_->Make();
  proto::GetEvents* events = call->request.mutable_meta()->mutable_get_events();
  events->set_after(options.after);
  events->set_limit(options.limit);
  events->set_list(static_cast<proto::GetEvents::List>(options.list));
  AskMeta(std::move(call), {.timeout = options.timeout}, ToEvents, std::move(callback));
}

void Frontend::StartVerify(std::uint32_t shard, const CallOptions& options,
                           Callback<Result<std::uint64_t>> callback) {
  auto call = pool_->Make();
  Status status = SetTiming(options, call.get());
  if (status.ok() && shard >= options_.shards) {
    status = {Code::kInvalidArgument, "there is no shard " + std::to_string(shard) +
                                          " (the cluster has 0 to " +
                                          std::to_string(options_.shards - 1) + ")"};
  }
  if (!status.ok()) return callback(std::move(status));
  call->request.set_shard(shard);
  call->request.mutable_verify_shard();
  Start(std::move(call), 0,
        [callback = std::move(callback)](const Result<proto::Response>& answer) {
          if (!answer.ok()) return callback(answer.status());
          if (!answer.value().has_verify_started()) return callback(WrongAnswer("a verify"));
          callback(answer.value().verify_started().index());
        });
}

void Frontend::RecoverShard(std::uint32_t shard, std::uint32_t node,
                            const RecoverShardOptions& options,
                            Callback<Result<ShardRecoveryView>> callback) {
  auto call = pool_->Make();
  if (Status status = SetTiming(options, call.get()); !status.ok()) {
    return callback(std::move(status));
  }
  call->target = Call::Target::kNode;
  call->node = NodeId(node);
  call->is_change = !options.dry_run;
  call->request.set_shard(shard);
  call->request.mutable_recover_shard()->set_dry_run(options.dry_run);
  call->request.mutable_recover_shard()->set_accept_loss(options.accept_loss);
  Start(std::move(call), 0,
        [callback = std::move(callback)](const Result<proto::Response>& answer) {
          if (!answer.ok()) return callback(answer.status());
          if (!answer.value().has_shard_recovery()) return callback(WrongAnswer("a recovery"));
          callback(ToShardRecoveryView(answer.value().shard_recovery()));
        });
}

void Frontend::DiscardVoid(std::uint32_t shard, std::uint32_t node, const CallOptions& options,
                           Callback<Result<std::uint32_t>> callback) {
  auto call = pool_->Make();
  if (Status status = SetTiming(options, call.get()); !status.ok()) {
    return callback(std::move(status));
  }
  call->target = Call::Target::kNode;
  call->node = NodeId(node);
  call->is_change = true;
  call->request.set_shard(shard);
  call->request.mutable_discard_void();
  Start(std::move(call), 0,
        [callback = std::move(callback)](const Result<proto::Response>& answer) {
          if (!answer.ok()) return callback(answer.status());
          if (!answer.value().has_void_discarded()) return callback(WrongAnswer("a discard"));
          callback(answer.value().void_discarded().copies());
        });
}

}  // namespace ringfort::client
