#include "node/shard_recovery.h"

#include <algorithm>
#include <utility>

#include "features/features.h"
#include "node/new_beginning.h"
#include "replica/recovery.h"
#include "wire/copy_codec.h"
#include "wire/id_codec.h"
#include "wire/status_codec.h"

namespace ringfort::node {
namespace {

/// For so long those who are connected may think about what copy they have.
constexpr Duration kSurveyMax = std::chrono::seconds(2);
/// A core that has something to store or to send is looked at again after this, so often.
constexpr Duration kBusyPause = std::chrono::milliseconds(10);
constexpr int kBusyMost = 200;
/// Operators that look at copies at the same time: each has every node asked.
constexpr std::size_t kSurveysMax = 16;

Status Changed() {
  return Status(Code::kUnavailable,
                "the copy has changed meanwhile (look again: ringfortctl shard SHARD recover "
                "--dry-run)",
                Effect::kNotApplied);
}

void AnswerQuestion(env::Transport* transport, NodeId to, const proto::EpochMessage& question,
                    proto::ShardCopy copy) {
  proto::PeerMessage answer;
  proto::EpochMessage* epoch = answer.mutable_epoch();
  epoch->set_shard(question.shard());
  epoch->mutable_answer()->set_question(question.question());
  *epoch->mutable_answer()->mutable_copy() = std::move(copy);
  transport->Send(to, env::Lane::kBulk, answer.SerializeAsString());
}

/// Whether it still is the copy that was judged, and nobody else decides for it.
bool IsAsJudged(const replica::Replica& replica, const raft::Copy& copy, MonotonicTime now) {
  const raft::Raft& raft = replica.raft();
  return raft.self() == copy.member.id && raft.epoch() == copy.members.epoch &&
         raft.log().last_index() == copy.last && raft.log().last_term() == copy.last_term &&
         !raft.HasLivePrimary(now);
}

}  // namespace

/// A new beginning on its way.
struct ShardRecovery::Beginning {
  ShardId shard;
  raft::Copy copy;
  raft::NewBeginning plan;
  storage::ShardStore::Name from;
  /// Null: the copy is void, and no replica runs on it.
  std::shared_ptr<replica::Replica> replica;
  /// The replica's `from`, held open: it may install a snapshot meanwhile, and have these dropped.
  std::shared_ptr<storage::ShardData> data;
  proto::ShardRecovery report;
  Reply reply;
};

// What copies there are.

void ShardRecovery::SurveyCopies(ShardId shard, std::function<void(const Survey&)> done) {
  const std::uint64_t question = ++last_survey_;
  Survey& survey = surveys_[question];
  survey.shard = shard;
  survey.done = std::move(done);
  proto::PeerMessage message;
  message.mutable_epoch()->set_shard(shard.value());
  message.mutable_epoch()->set_question(question);
  const std::vector<NodeId> others = map_->OtherNodes();
  survey.asked.insert(others.begin(), others.end());
  map_->SendToAll(message);
  DescribeCopy(shard, [this, question](proto::ShardCopy copy) {
    proto::ShardCopyAnswer own;
    own.set_question(question);
    *own.mutable_copy() = std::move(copy);
    OnAnswer(self_.node, own);
  });
  services_->loops.front()->RunAt(services_->loops.front()->Now() + kSurveyMax, [this, question] {
    EndSurveyIfAllAnswered(question, /*late=*/true);
  });
}

void ShardRecovery::OnAnswer(NodeId from, const proto::ShardCopyAnswer& answer) {
  const auto survey = surveys_.find(answer.question());
  if (survey == surveys_.end() || answer.copy().node() != from.value()) return;
  const proto::ShardCopy& copy = answer.copy();
  const std::uint64_t epoch = std::max(copy.known_epoch(), copy.members().epoch());
  if (!replicas_->Believes(from, survey->second.shard, epoch)) return;  // It is silent.
  if (copy.replica() != 0 && !wire::DecodeCopy(copy).ok()) {
    return refusals_->Note(from, "a description of a copy that cannot be read");
  }
  survey->second.copies[from] = answer.copy();
  EndSurveyIfAllAnswered(answer.question(), /*late=*/false);
}

// Whoever has no connection is not waited for: there is nothing that it could answer by.
void ShardRecovery::EndSurveyIfAllAnswered(std::uint64_t question, bool late) {
  const auto found = surveys_.find(question);
  if (found == surveys_.end() || stopped_) return;
  const Survey& survey = found->second;
  const auto answered = [&](NodeId node) { return survey.copies.contains(node); };
  const std::vector<NodeId> connected = liveness_->ConnectedPeers();
  const bool all = answered(self_.node) && std::ranges::all_of(connected, [&](NodeId node) {
                     return answered(node) || !survey.asked.contains(node);
                   });
  if (!all && !late) return;
  const Survey ended = std::move(surveys_.extract(found).mapped());
  ended.done(ended);
}

// This node's copy.

void ShardRecovery::OnMessage(const env::PeerIdentity& from, const proto::EpochMessage& message) {
  const ShardId shard(message.shard());
  if (!replicas_->loops().Has(shard)) {
    return refusals_->Note(from.node, "the epoch of a shard that does not exist");
  }
  switch (message.body_case()) {
    case proto::EpochMessage::kQuestion:
      DescribeCopy(shard, [this, to = from.node, message](proto::ShardCopy copy) {
        AnswerQuestion(services_->transport, to, message, std::move(copy));
      });
      return;
    case proto::EpochMessage::kAnswer: OnAnswer(from.node, message.answer()); return;
    case proto::EpochMessage::kEpoch:
      if (!replicas_->Believes(from.node, shard, message.epoch())) return;
      replicas_->LearnEpoch(shard, message.epoch());
      return;
    case proto::EpochMessage::BODY_NOT_SET: break;
  }
  refusals_->Note(from.node, "an epoch message of an unknown kind");
}

void ShardRecovery::AnswerBusy(env::Transport* transport, NodeId self, NodeId to,
                               const proto::EpochMessage& question, const std::string& why) {
  proto::ShardCopy copy;
  copy.set_node(self.value());
  copy.set_busy(why);
  AnswerQuestion(transport, to, question, std::move(copy));
}

void ShardRecovery::DescribeCopy(ShardId shard, std::function<void(proto::ShardCopy)> then) {
  ShardLoop& loop = replicas_->loops().Of(shard);
  loop.loop()->Post([this, &loop, shard, then = std::move(then)] {
    auto copy = std::make_shared<proto::ShardCopy>();
    const replica::Replica* replica = loop.Find(shard);
    if (replica != nullptr) replica->FillCopy(copy.get(), loop.Now());
    OnControl([this, shard, copy, then] {
      if (stopped_) return;
      const VoidReplica* left = replicas_->voids().Find(shard);
      if (copy->replica() == 0 && left != nullptr) {
        wire::EncodeCopy(left->copy, copy.get());
        if (left->copy.damaged) copy->set_damage("its data cannot be opened");
        copy->set_data_bytes(left->data_bytes);
      }
      // It is in no loop for a moment, and in none of the lists of what is left.
      if (beginning_.contains(shard)) copy->set_busy("it begins the shard anew");
      copy->set_node(self_.node.value());
      copy->set_incarnation(wire::EncodeId(self_.incarnation));
      copy->set_known_epoch(replicas_->epochs().Of(shard));
      then(std::move(*copy));
    });
  });
}

// Judging.

void ShardRecovery::Recover(ShardId shard, const proto::RecoverShard& request, Reply reply) {
  if (stopped_ || !replicas_->loops().Has(shard)) {
    return reply(wire::ErrorResponse(Status(
        Code::kInvalidArgument, "the node stops, or there is no such shard", Effect::kNotApplied)));
  }
  if (map_->Get()->feature_level < features::kRecovery) {
    return reply(wire::ErrorResponse(Status(
        Code::kUnsupported,
        "a shard cannot be begun anew while nodes of an older release may come back: they would "
        "not know that their copies are void (finalize the upgrade first: ringfortctl upgrade "
        "finalize)",
        Effect::kNotApplied)));
  }
  if (surveys_.size() >= kSurveysMax) {
    return reply(wire::ErrorResponse(
        Status(Code::kOverloaded, "other operators look at copies at the moment (try again)",
               Effect::kNotApplied)));
  }
  SurveyCopies(shard,
               [this, request, reply](const Survey& survey) { Judge(survey, request, reply); });
}

void ShardRecovery::Judge(const Survey& survey, const proto::RecoverShard& request, Reply reply) {
  auto beginning = std::make_shared<Beginning>();
  beginning->shard = survey.shard;
  beginning->reply = std::move(reply);
  proto::ShardRecovery& report = beginning->report;
  std::vector<raft::Copy> copies;
  Status busy;
  // A node without a copy may be the only one that has heard of a new beginning.
  std::uint64_t known_epoch = 0;
  for (const auto& [node, described] : survey.copies) {
    known_epoch = std::max(known_epoch, described.known_epoch());
  }
  for (auto [node, described] : survey.copies) {
    described.set_known_epoch(known_epoch);
    if (!described.busy().empty()) {
      busy = Status(Code::kUnavailable,
                    "node " + std::to_string(node.value()) +
                        " may have a newer copy and cannot say yet: " + described.busy() +
                        " (try again in a moment; if it stays so, ringfortctl doctor says what "
                        "that node waits for)",
                    Effect::kNotApplied);
    }
    if (described.replica() == 0) continue;
    *report.add_copies() = described;
    auto copy = wire::DecodeCopy(described);
    if (!copy.ok()) return beginning->reply(wire::ErrorResponse(copy.status()));
    copies.push_back(*std::move(copy));
  }
  for (const NodeId node : survey.asked) {
    if (!survey.copies.contains(node)) report.add_unresponsive(node.value());
  }
  if (const raft::Copy* newest = raft::NewestCopy(copies)) {
    report.set_newest(newest->member.node.value());
  }
  report.set_can_have_primary(raft::CanHavePrimary(copies));
  const auto plan = raft::PlanRecovery(copies, self_.node, request.accept_loss());
  Status status = busy.ok() ? plan.status() : busy;
  if (status.ok() && survey.shard == replicas_->loops().meta_shard()) {
    status = Status(Code::kConditionFailed,
                    "the meta group is begun anew on a node that does not run: stop this one and "
                    "start it once with --recover_cluster_from_this_copy",
                    Effect::kNotApplied);
  }
  if (!status.ok()) report.set_refused(status.message());
  if (status.ok()) {
    beginning->plan = *plan;
    beginning->copy = *std::ranges::find(copies, self_.node,
                                         [](const raft::Copy& copy) { return copy.member.node; });
    report.set_epoch(plan->base.members.epoch);
    report.set_replica(plan->hard_state.self.value());
    report.set_term(plan->base.term.value());
    report.set_index(plan->base.index.value());
    const proto::ShardCopy& own = survey.copies.at(self_.node);
    beginning->copy.known_epoch = own.known_epoch();  // Start sees by it what was heard since.
    report.set_unconfirmed(own.last_index() - std::min(own.last_index(), own.applied()));
  }
  if (!request.dry_run() && status.ok()) return Start(beginning);
  proto::Response response;
  if (request.dry_run()) {
    *response.mutable_shard_recovery() = std::move(report);
  } else {
    response = wire::ErrorResponse(status);
  }
  beginning->reply(std::move(response));
}

// The new beginning.

void ShardRecovery::Start(const BeginningPtr& beginning) {
  const ShardId shard = beginning->shard;
  if (!replicas_->BeginChange(shard)) {
    return beginning->reply(wire::ErrorResponse(
        Status(Code::kUnavailable, "the shard is being changed on this node (try again)",
               Effect::kNotApplied)));
  }
  beginning_.insert(shard);
  // Another node has begun it anew since the copies were described.
  if (replicas_->epochs().Of(shard) > beginning->copy.known_epoch) {
    return GiveUp(beginning, Changed());
  }
  if (const VoidReplica* left = replicas_->voids().Find(shard); left != nullptr) {
    beginning->from = {shard, left->generation};
    return MakeNewData(beginning);
  }
  ShardLoop& loop = replicas_->loops().Of(shard);
  loop.loop()->Post([this, &loop, beginning] {
    replica::Replica* replica = loop.Find(beginning->shard);
    if (replica != nullptr && IsAsJudged(*replica, beginning->copy, loop.Now())) {
      beginning->replica = replica->shared_from_this();
      beginning->from = {beginning->shard, replica->generation()};
      beginning->data = replica->data();
    }
    OnControl([this, beginning] {
      if (beginning->replica == nullptr) return GiveUp(beginning, Changed());
      MakeNewData(beginning);
    });
  });
}

// The replica runs on meanwhile: what fails here has changed nothing.
void ShardRecovery::MakeNewData(const BeginningPtr& beginning) {
  services_->shard_pool->Post([this, beginning] {
    const Status status = replica::MakeRecoveredData(
        {beginning->from, beginning->copy.last}, NewDataName(beginning->shard, beginning->plan),
        beginning->plan.base, services_->log, services_->shards);
    if (!status.ok()) {
      OnControl([this, beginning, status] { GiveUp(beginning, status); });
    } else if (beginning->replica == nullptr) {
      OnControl([this, beginning] { KeepOld(beginning); });
    } else {
      replicas_->loops().Of(beginning->shard).loop()->Post([this, beginning] {
        SwitchOver(beginning, kBusyMost);
      });
    }
  });
}

// From here on nothing is said or stored in the old replica's name. What its core has not handed
// out yet would be lost with it, so it must have handed out everything.
void ShardRecovery::SwitchOver(const BeginningPtr& beginning, int attempts_left) {
  ShardLoop& loop = replicas_->loops().Of(beginning->shard);
  const replica::Replica* replica = loop.Find(beginning->shard);
  const bool as_judged = replica != nullptr && replica == beginning->replica.get() &&
                         IsAsJudged(*replica, beginning->copy, loop.Now()) &&
                         replica->raft().term() < beginning->plan.base.term;
  if (as_judged && replica->raft().HasReady() && attempts_left > 0) {
    loop.loop()->RunAt(loop.Now() + kBusyPause, [this, beginning, attempts_left] {
      SwitchOver(beginning, attempts_left - 1);
    });
    return;
  }
  const bool takes_over = as_judged && !replica->raft().HasReady();
  if (takes_over) {
    loop.Remove(beginning->shard);
    replicas_->loops().CellOf(beginning->shard).Publish(Term(), NodeId());
  }
  OnControl([this, beginning, takes_over] {
    if (takes_over) return KeepOld(beginning);
    // Not later: the next attempt may take the same name.
    services_->shard_pool->Post([this, beginning] {
      Status status = services_->shards->Drop(NewDataName(beginning->shard, beginning->plan));
      if (status.ok()) status = Changed();
      OnControl([this, beginning, status] { GiveUp(beginning, status); });
    });
  });
}

// Before the log names the new data, or a start after a crash would drop the old ones.
void ShardRecovery::KeepOld(const BeginningPtr& beginning) {
  if (stopped_) return;
  replicas_->loops().CellOf(beginning->shard).PublishReplica(ReplicaId());
  replicas_->voids().KeepData(beginning->from, beginning->copy, beginning->data);
  identity_->Save([this, beginning] { Store(beginning); });
}

void ShardRecovery::Store(const BeginningPtr& beginning) {
  services_->pool->Post([this, beginning, random = random_.Fork()] {
    const storage::LogUpdate update = UpdateOf(beginning->shard, beginning->plan);
    services_->log->Append({update}, [](const Status&) {});
    Status status = services_->log->Sync();
    std::shared_ptr<replica::Replica> replica;
    if (status.ok()) {
      auto loaded = replicas_->loader().Load(RecoveredOf(update), random);
      status = loaded.status();
      if (loaded.ok()) replica = *std::move(loaded);
    }
    OnControl([this, beginning, replica, status] {
      if (!status.ok()) return services_->on_fatal(status);
      Finish(beginning, replica);
    });
  });
}

void ShardRecovery::Finish(const BeginningPtr& beginning,
                           const std::shared_ptr<replica::Replica>& replica) {
  if (stopped_) return;
  const ShardId shard = beginning->shard;
  replicas_->voids().Forget(shard);
  replicas_->LearnEpoch(shard, beginning->plan.base.members.epoch);
  proto::PeerMessage message;
  message.mutable_epoch()->set_shard(shard.value());
  message.mutable_epoch()->set_epoch(replicas_->epochs().Of(shard));
  map_->SendToAll(message);
  services_->log_line("shard " + std::to_string(shard.value()) +
                      " was begun anew from the copy here, as "
                      "epoch " +
                      std::to_string(raft::EpochCount(replicas_->epochs().Of(shard))) +
                      ", replica " + std::to_string(replica->self().value()) +
                      ": all other replicas are void");
  ShardLoop& loop = replicas_->loops().Of(shard);
  loop.loop()->Post([this, &loop, beginning, replica] {
    loop.Add(replica);
    OnControl([this, beginning] {
      replicas_->EndChange(beginning->shard);
      beginning_.erase(beginning->shard);
      replicas_->TakeOffIfVoid(beginning->shard);
      proto::Response response;
      *response.mutable_shard_recovery() = std::move(beginning->report);
      beginning->reply(std::move(response));
    });
  });
}

void ShardRecovery::GiveUp(const BeginningPtr& beginning, const Status& why) {
  replicas_->EndChange(beginning->shard);
  beginning_.erase(beginning->shard);
  Status status = why;
  beginning->reply(wire::ErrorResponse(status.set_effect(Effect::kNotApplied)));
}

// Discarding.

void ShardRecovery::Discard(ShardId shard, const Reply& reply) {
  const auto refuse = [&reply](Code code, const std::string& why) {
    reply(wire::ErrorResponse(Status(code, why, Effect::kNotApplied)));
  };
  if (stopped_ || !replicas_->loops().Has(shard)) {
    return refuse(Code::kInvalidArgument, "the node stops, or there is no such shard");
  }
  if (replicas_->IsChanging(shard)) {
    return refuse(Code::kUnavailable, "the shard is being changed on this node (try again)");
  }
  const std::vector<VoidCopies::Data> kept = replicas_->voids().ForgetData(shard);
  const std::size_t copies = kept.size() + (replicas_->voids().Has(shard) ? 1 : 0);
  if (copies == 0) {
    return refuse(Code::kNotFound,
                  "node " + std::to_string(self_.node.value()) +
                      " keeps nothing void of the shard (ringfortctl doctor says who does)");
  }
  for (const VoidCopies::Data& data : kept) replicas_->DropLater(data);
  replicas_->DropVoid(shard, [this, reply, copies] {
    identity_->Save([reply, copies] {
      proto::Response response;
      response.mutable_void_discarded()->set_copies(static_cast<std::uint32_t>(copies));
      reply(std::move(response));
    });
  });
}

}  // namespace ringfort::node
