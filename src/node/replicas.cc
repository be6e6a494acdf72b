#include "node/replicas.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include "node/claims.h"
#include "node/gather.h"
#include "node/new_beginning.h"
#include "replica/recovery.h"

namespace ringfort::node {
namespace {

constexpr Duration kTellPause = std::chrono::seconds(1);

}  // namespace

Replicas::Replicas(const NodeOptions* options, const NodeServices* services,
                   const env::PeerIdentity& self, IdentityKeeper* identity, MapLink* map,
                   Refusals* refusals, Owner* owner, Random random)
    : options_(options),
      services_(services),
      self_(self),
      identity_(identity),
      map_(map),
      refusals_(refusals),
      owner_(owner),
      random_(random),
      loader_(options, services, self, &loops_),
      epochs_(identity),
      voids_(identity, &epochs_),
      unused_(services->shards, services->loops.front(), services->pool, services->on_fatal),
      snapshot_rate_limiter_(options->snapshot_bytes_per_second),
      snapshot_slots_(options->snapshots_at_once) {
  for (env::Loop* loop : services_->loops) loops_.Add(MakeLoop(loop));
}

std::unique_ptr<ShardLoop> Replicas::MakeLoop(env::Loop* loop) {
  ShardLoop::Services services;
  services.self = self_.node;
  services.loop = loop;
  services.pools = {services_->pool,       services_->apply_pool, services_->log_pool,
                    services_->chunk_pool, services_->shard_pool, services_->checksum_pool};
  services.transport = services_->transport;
  services.log = services_->log;
  services.on_leads = [this](ShardId shard, std::optional<Term> term, std::vector<NodeId> peers) {
    owner_->OnLeads(shard, term, std::move(peers));
  };
  services.promised_until = [this](NodeId node) { return owner_->PromisedUntil(node); };
  services.is_shutting_down = [this](NodeId node) { return owner_->IsShuttingDown(node); };
  services.stall_limit = [this] { return owner_->stall_limit(); };
  services.room_of = [this](NodeId node) { return owner_->RoomOf(node); };
  services.time_of_day = [this](MonotonicTime now) { return owner_->ReadTimeOfDay(now); };
  services.say = [this](ShardId shard, const std::string& line) {
    services_->log_line("shard " + std::to_string(shard.value()) + ": " + line);
  };
  services.times_listener = services_->times_listener;
  services.on_fatal = services_->on_fatal;
  services.draw_secret = services_->draw_secret;

  services.send_to_all = [this](const proto::PeerMessage& message) { map_->SendToAll(message); };
  services.feature_level = [this] { return map_->level(); };
  services.is_placed_on = [this](ShardId shard, NodeId node) {
    return map_->IsPlacedOn(shard, node);
  };
  services.count_places = [this](ShardId shard) { return map_->CountPlaces(shard); };

  services.awaited_replays = awaited_replays_;
  services.totals = totals_;
  if (loop == services_->loops.front()) {  // All loops see the same.
    services.on_store_stall = [this](bool stalled) {
      services_->log_line(stalled
                              ? "the store holds committed writes up; if that lasts, other nodes "
                                "take its shards over (see ringfortctl doctor)"
                              : "the store takes writes again");
    };
  }
  // An install waits for the log, and would keep the slot for minutes [snapshot.put-off].
  services.take_snapshot_slot = [this](NodeId to) {
    return owner_->IsLogHanging(to) ? nullptr : snapshot_slots_.Take();
  };
  services.take_snapshot_bytes = [this](std::size_t bytes) {
    snapshot_bytes_sent_.fetch_add(bytes, std::memory_order_relaxed);
    return snapshot_rate_limiter_.Take(bytes, Now());
  };
  services.take_repair_slot = [this] { return damage_.TakeSlot(); };
  services.on_damaged = [this](ShardId shard) { damage_.Note(shard, Now()); };

  services.on_removed = [this](std::shared_ptr<replica::Replica> replica, const std::string& why) {
    OnControl([this, replica = std::move(replica), why] { OnRemoved(replica, why); });
  };
  services.drop_data = [this](storage::ShardStore::Name name,
                              std::weak_ptr<storage::ShardData> readers) {
    OnControl([this, name, readers] { unused_.DropLater(name, readers); });
  };
  services.drop_repaired = [this](storage::ShardStore::Name name,
                                  std::weak_ptr<storage::ShardData> readers) {
    OnControl([this, name, readers] { DropRepaired(name, readers); });
  };
  services.on_other_epoch = [this](ShardId shard, NodeId from, std::uint64_t theirs,
                                   std::uint64_t own) {
    OnControl([this, shard, from, theirs, own] { OnOtherEpoch(shard, from, theirs, own); });
  };
  services.make_seeding = [this](ShardId shard, replica::Host* host) {
    return std::make_unique<replica::Seeding>(
        options_->replica.snapshot, shard, services_->shards, host,
        [this](const replica::Seed& seed) { OnControl([this, seed] { OnSeed(seed); }); });
  };
  return std::make_unique<ShardLoop>(options_->shard_loop, std::move(services));
}

// Coming up.

void Replicas::TakeRecovery() {
  recovery_ = services_->log->TakeRecovery();
  if (!recovery_.suspect) return;
  services_->log_line(
      "its log ends in a torn write, as it may after a crash, or its machine went down or a sync "
      "failed with --durability=relaxed: until a replica has caught up, its vote counts only where "
      "all voters agree (keep the other nodes running, or start them)");
}

void Replicas::Begin(const ring::ClusterMap& map) {
  loops_.MakeCells(map.shards());
  epochs_.Begin(map);
}

void Replicas::Load(const proto::BootstrapRecord& record, std::function<void(const Status&)> then) {
  services_->pool->Post(
      [this, record, identity = identity_->get(), random = random_.Fork(), then = std::move(then)] {
        auto loaded = loader_.LoadAll(record, identity, epochs_, &recovery_, random);
        const Status status = loaded.status();
        if (status.ok()) {
          quarantined_ = loaded->quarantined.size();
          loaded_ = *std::move(loaded);
        }
        OnControl([status, then] { then(status); });
      });
}

void Replicas::Run() {
  // Noted for a new beginning that a crash prevented: they are the replica's own. Or gone.
  const std::vector<storage::ShardStore::Name> there = services_->shards->List();
  const auto is_not_kept = [&](const proto::KeptData& kept) {
    const storage::ShardStore::Name name{ShardId(kept.shard()),
                                         storage::Generation(kept.generation())};
    if (!std::ranges::contains(there, name)) return true;
    return std::ranges::any_of(recovery_.shards, [&](const storage::RecoveredShard& shard) {
      return shard.shard == name.shard && shard.generation == name.generation;
    });
  };
  ForgetKept(is_not_kept, identity_->edit());
  recovery_ = {};
  ReplicaLoader::Loaded loaded = std::exchange(loaded_, {});
  buried_ = std::move(loaded.buried);
  quarantined_data_ = std::move(loaded.quarantined);
  for (auto& [shard, left] : loaded.voids) {
    voids_.Add(shard, std::move(left));
    SayVoid(shard);
  }
  running_ = true;
  for (const std::shared_ptr<replica::Replica>& replica : loaded.replicas) {
    LearnEpoch(replica->shard(), replica->raft().epoch());
    ShardLoop& loop = loops_.Of(replica->shard());
    loop.loop()->Post([&loop, replica] { loop.Add(replica); });
  }
  for (ShardLoop* loop : loops_.all()) {
    loop->loop()->Post([loop] { loop->Start(); });
  }
  unused_.Start();
}

void Replicas::Stop() {
  stopped_ = true;
  unused_.Stop();
}

void Replicas::Collect(std::function<void(LogCompactor::Shards)> then) {
  using Shards = LogCompactor::Shards;
  GatherReplicas<Shards>(
      services_->loops.front(), loops_.all(),
      [](ShardLoop& loop, const replica::Replica& replica, Shards* shards) {
        shards->push_back({replica.shard(), replica.data(), &loop, replica.HasLongReplay(),
                           replica.raft().log().base().index});
      },
      [then = std::move(then)](std::vector<Shards> found) { then(Joined(std::move(found))); });
}

// Made by a primary's snapshot.

// One that was destroyed here does not come back: it has forgotten what it voted. A void copy an
// operator discards first. And what the map does not place here, a faulty peer may have made up: an
// honest one offers it again, once the map is here.
bool Replicas::MayMake(ShardId shard, ReplicaId id) const {
  const auto buried = buried_.find(shard);
  return !stopped_ && !voids_.Has(shard) && !IsChanging(shard) &&
         (buried == buried_.end() || !buried->second.Bars(id, epochs_.Of(shard))) &&
         map_->IsPlacedOn(shard, self_.node);
}

void Replicas::OnSeed(const replica::Seed& seed) {
  if (stopped_) return;
  const std::uint64_t epoch = seed.base.members.epoch;
  LearnEpoch(seed.shard, epoch);
  if (epoch < epochs_.Of(seed.shard)) TellEpoch(seed.from, seed.shard);
  if (epoch < epochs_.Of(seed.shard) || !MayMake(seed.shard, seed.self)) return GiveUpSeed(seed);
  BeginChange(seed.shard);
  ShardLoop& loop = loops_.Of(seed.shard);
  loop.loop()->Post([this, &loop, seed] {
    const std::shared_ptr<replica::Replica> older = loop.Remove(seed.shard);
    OnControl([this, older, seed] { MakeReplica(older, seed); });
  });
}

void Replicas::GiveUpSeed(const replica::Seed& seed) {
  unused_.DropLater({seed.shard, seed.generation}, {});
  ShardLoop& loop = loops_.Of(seed.shard);
  loop.loop()->Post([&loop, shard = seed.shard] {
    loop.OnSeeded(shard, Status(Code::kConditionFailed, "the node takes no such replica now"));
  });
}

void Replicas::MakeReplica(const std::shared_ptr<replica::Replica>& older,
                           const replica::Seed& seed) {
  if (stopped_) return;
  const ShardId shard = seed.shard;
  const bool is_void = seed.base.members.epoch < epochs_.Of(shard);
  if (is_void || voids_.Has(shard)) {  // Since a moment ago.
    if (older != nullptr) KeepVoid(*older);
    EndChange(shard);
    return GiveUpSeed(seed);
  }
  loops_.CellOf(shard).PublishReplica(ReplicaId());
  if (older != nullptr) NoteBuried(*older);
  auto made = std::make_shared<std::optional<Result<std::shared_ptr<replica::Replica>>>>();
  services_->pool->Post([this, older, seed, made, random = random_.Fork()] {
    made->emplace(MakeSeeded(seed, random));
    OnControl([this, older, shard = seed.shard, epoch = seed.base.members.epoch, made] {
      if (!(*made)->ok()) return services_->on_fatal((*made)->status());
      if (stopped_) return;
      if (older != nullptr) unused_.DropLater({shard, older->generation()}, older->data());
      // Those of another epoch may hold what the new beginning lacks.
      const auto kept = quarantined_data_.extract(shard);
      if (kept && buried_.at(shard).epoch == epoch) {
        unused_.DropLater({shard, kept.mapped()}, {});
      }
      ShardLoop& loop = loops_.Of(shard);
      loop.loop()->Post([this, &loop, replica = (*made)->value()] {
        const ShardId shard = replica->shard();
        loop.Add(replica);
        loop.OnSeeded(shard, Status::Ok());
        // Not before it is there: whoever saw that there was none was heard before this.
        OnControl([this, shard] {
          EndChange(shard);
          TakeOffIfVoid(shard);
        });
      });
    });
  });
}

// On the pool. The log's record of the shard makes it exist, and ends the one before it. It has
// voted for nobody, and is a voter only once the log says so.
Result<std::shared_ptr<replica::Replica>> Replicas::MakeSeeded(const replica::Seed& seed,
                                                               Random random) {
  storage::LogUpdate update;
  update.shard = seed.shard;
  update.hard_state = raft::HardState{seed.term, ReplicaId(), false, seed.self};
  update.base = seed.base;
  update.generation = seed.generation;
  services_->log->Append({update}, [](const Status&) {});
  if (Status status = services_->log->Sync(); !status.ok()) return status;
  return loader_.Load(RecoveredOf(update), random);
}

// Gone for good.

void Replicas::NoteBuried(const replica::Replica& replica) {
  Tombstone& buried = buried_[replica.shard()];
  buried = std::max(buried, {replica.raft().epoch(), replica.self()});
}

void Replicas::OnRemoved(const std::shared_ptr<replica::Replica>& replica, const std::string& why) {
  if (stopped_) return;
  const ShardId shard = replica->shard();
  loops_.CellOf(shard).PublishReplica(ReplicaId());
  NoteBuried(*replica);
  services_->log_line("shard " + std::to_string(shard.value()) + ": its replica " +
                      std::to_string(replica->self().value()) + " is destroyed here: " + why);
  // It holds neither the replica nor its data: they are not to end on the log's thread.
  Bury(shard, {replica->raft().epoch(), replica->self()},
       [this, name = storage::ShardStore::Name{shard, replica->generation()},
        readers = std::weak_ptr(replica->data())] { unused_.DropLater(name, readers); });
}

// What remains in the log says that this id was here and does not come back. Not by the pool: the
// record of a successor, whose making may have begun already, would overtake it.
void Replicas::Bury(ShardId shard, Tombstone gone, std::function<void()> then) {
  storage::LogUpdate update;
  update.shard = shard;
  update.hard_state = raft::HardState{Term(), ReplicaId(), false, gone.id};
  update.base = raft::LogBase{};
  update.base->members.epoch = gone.epoch;
  if (gone.epoch > 0) update.base->members.format = raft::MembersFormat::kNumbered;
  services_->log->Append({update}, [this, then = std::move(then)](const Status& status) {
    OnControl([this, then, status] { status.ok() ? then() : services_->on_fatal(status); });
  });
}

// Where many copies are damaged, their old data are kept: they may be whole after all, or the last
// good copies of something. The loader keeps them over restarts.
void Replicas::DropRepaired(storage::ShardStore::Name name,
                            std::weak_ptr<storage::ShardData> readers) {
  const std::size_t found = damage_.FoundLately(Now());
  if (!DamageWatch::AreMany(found, loops_.cells().size())) {
    return unused_.DropLater(name, std::move(readers));
  }
  services_->log_line("shard " + std::to_string(name.shard.value()) +
                      ": its old data are kept, since " + std::to_string(found) +
                      " copies of this node were found damaged in ten minutes");
}

// Void.

bool Replicas::Believes(NodeId from, ShardId shard, std::uint64_t epoch) {
  if (IsCredibleEpoch(epochs_.Of(shard), epoch)) return true;
  refusals_->Note(from,
                  "an epoch of shard " + std::to_string(shard.value()) + " that cannot be true");
  return false;
}

void Replicas::LearnEpoch(ShardId shard, std::uint64_t epoch) {
  if (stopped_ || !loops_.Has(shard) || !epochs_.Learn(shard, epoch)) return;
  voids_.OnEpoch(shard);
  TakeOffIfVoid(shard);
}

void Replicas::TakeOffIfVoid(ShardId shard) {
  ShardLoop& loop = loops_.Of(shard);
  loop.loop()->Post([this, &loop, shard, epoch = epochs_.Of(shard)] {
    loop.RunReadyPass();  // So that the log gets all entries that the replica counts as its own.
    const replica::Replica* replica = loop.Find(shard);
    if (replica == nullptr || replica->raft().epoch() >= epoch) return;
    const std::shared_ptr<replica::Replica> taken = loop.Remove(shard);
    // Or a primary of its epoch would go on counting it by the heartbeats.
    loops_.CellOf(shard).Publish(Term(), NodeId());
    OnControl([this, taken] { KeepVoid(*taken); });
  });
}

void Replicas::KeepVoid(const replica::Replica& replica) {
  if (stopped_) return;
  const ShardId shard = replica.shard();
  voids_.Add(shard,
             VoidOf(replica, {replica.self(), self_.node, self_.incarnation}, epochs_.Of(shard)));
  loops_.CellOf(shard).PublishReplica(ReplicaId());
  NoteBuried(replica);
  SayVoid(shard);
}

void Replicas::SayVoid(ShardId shard) {
  const std::string word = shard == loops_.meta_shard() ? "meta" : std::to_string(shard.value());
  services_->log_line("shard " + word +
                      ": its replica here is void: the shard was begun anew without "
                      "it, as epoch " +
                      std::to_string(raft::EpochCount(epochs_.Of(shard))) +
                      "; it counts for nothing, and its entries stay (ringfortctl shard " + word +
                      " discard-void --node=" + std::to_string(self_.node.value()) +
                      " deletes them once the shard's copies are whole)");
}

void Replicas::OnOtherEpoch(ShardId shard, NodeId from, std::uint64_t theirs, std::uint64_t own) {
  if (!running_ || stopped_) return;
  if (theirs > own) {
    if (Believes(from, shard, theirs)) LearnEpoch(shard, theirs);
  } else {
    TellEpoch(from, shard);
  }
}

void Replicas::TellEpoch(NodeId to, ShardId shard) {
  MonotonicTime& told_at = told_epoch_at_.try_emplace({to, shard}, kNever).first->second;
  if (told_at != kNever && Now() - told_at < kTellPause) return;
  told_at = Now();
  proto::PeerMessage message;
  message.mutable_epoch()->set_shard(shard.value());
  message.mutable_epoch()->set_epoch(epochs_.Of(shard));
  services_->transport->Send(to, env::Lane::kBulk, message.SerializeAsString());
}

void Replicas::DropVoid(ShardId shard, std::function<void()> then) {
  const VoidReplica* left = voids_.Find(shard);
  if (left == nullptr) return then();
  BeginChange(shard);
  Bury(shard, {left->copy.members.epoch, left->copy.member.id},
       [this, shard, then = std::move(then)] {
         EndChange(shard);
         DropLater(voids_.Take(shard));
         then();
       });
}

void Replicas::CutVoidLog(ShardId shard) {
  const VoidReplica* left = voids_.Find(shard);
  if (stopped_ || left == nullptr || left->cut_was_tried || !left->readers.expired()) return;
  // A flush would wait for room, and keep an operator from discarding the copy.
  if (owner_->RoomOf(self_.node) != storage::DiskRoom::kEnough || !BeginChange(shard)) return;
  voids_.NoteCutTried(shard);
  const raft::LogBase end{left->copy.last, left->copy.last_term, left->copy.members};
  const auto cut = [this, shard, generation = left->generation, end] {
    const Status status =
        replica::ApplyAndCutLog({shard, generation}, end, services_->log, services_->shards);
    if (!status.ok() && status.code() != Code::kCancelled) {
      services_->log_line("shard " + std::to_string(shard.value()) +
                          ": the log of its void copy cannot be cut: " + status.message());
    }
    OnControl([this, shard] { EndChange(shard); });
  };
  // The epoch first, or a crash would leave a replica that has applied what is not committed.
  identity_->Save([this, cut] {
    if (!stopped_) services_->shard_pool->Post(cut);
  });
}

}  // namespace ringfort::node
