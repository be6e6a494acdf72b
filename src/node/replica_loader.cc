#include "node/replica_loader.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "base/disk_wait.h"
#include "node/damage_watch.h"
#include "node/new_beginning.h"
#include "replica/lost_data.h"
#include "wire/raft_codec.h"

namespace ringfort::node {
namespace {

constexpr storage::Generation kFirstGeneration{1};

bool IsRecovered(const storage::Recovery& recovery, ShardId shard) {
  return std::ranges::any_of(recovery.shards, [shard](const storage::RecoveredShard& recovered) {
    return recovered.shard == shard;
  });
}

Tombstone TombstoneOf(const storage::RecoveredShard& shard) {
  return {MembersOf(shard).epoch, shard.hard_state.self};
}

}  // namespace

std::vector<ReplicaLoader::OwnShard> ReplicaLoader::OwnShards(
    const proto::BootstrapRecord& record) const {
  std::vector<OwnShard> own;
  for (int i = 0; i <= record.shards_size(); ++i) {
    OwnShard shard;
    shard.shard = ShardId(static_cast<std::uint32_t>(i));
    const bool is_meta = i == record.shards_size();
    for (const proto::Member& encoded : (is_meta ? record.meta() : record.shards(i)).members()) {
      auto member = wire::DecodeMember(encoded);
      if (!member.ok())
        continue;  // MapOf has checked the placement; the member is then simply not us.
      shard.members.voters.push_back(*member);
      if (member->node == self_.node && member->incarnation == self_.incarnation) {
        shard.self = member->id;
      }
    }
    shard.members.newest_id = ReplicaId(static_cast<std::uint32_t>(shard.members.voters.size()));
    if (shard.self != ReplicaId()) own.push_back(std::move(shard));
  }
  return own;
}

// A log that lacks replicas which were made has lost them, and new ones in their place would vote
// twice [identity.replica-id]. A crash before the note is harmless: nothing has voted yet.
Status ReplicaLoader::MakeOnce(const std::vector<OwnShard>& own, proto::Identity identity,
                               storage::Recovery* recovery) {
  if (identity.replicas_made()) return Status::Ok();
  if (Status status = MakeMissing(own, recovery); !status.ok()) return status;
  identity.set_replicas_made(true);
  return services_->identity->Save(identity.SerializeAsString());
}

// Column families first, then the log, whose record of a shard makes it exist.
Status ReplicaLoader::MakeMissing(const std::vector<OwnShard>& own, storage::Recovery* recovery) {
  std::vector<storage::ShardStore::Name> names;
  std::vector<storage::LogUpdate> updates;
  for (const OwnShard& shard : own) {
    if (IsRecovered(*recovery, shard.shard)) continue;
    names.push_back({shard.shard, kFirstGeneration});
    storage::LogUpdate update;
    update.shard = shard.shard;
    update.hard_state = raft::HardState{Term(), ReplicaId(), false, shard.self};
    update.base = raft::LogBase{LogIndex(), Term(), shard.members};
    update.generation = kFirstGeneration;
    updates.push_back(std::move(update));
    storage::RecoveredShard recovered;
    recovered.shard = shard.shard;
    recovered.hard_state.self = shard.self;
    recovered.base.members = shard.members;
    recovered.generation = kFirstGeneration;
    recovery->shards.push_back(std::move(recovered));
  }
  if (names.empty()) return Status::Ok();
  if (Status status = services_->shards->Create(names); !status.ok()) return status;
  // An append that fails makes the sync behind it fail too.
  services_->log->Append(std::move(updates), [](const Status&) {});
  return services_->log->Sync();
}

// Data that the log does not name are the rest of an import, or of a replica that was destroyed. Or
// damaged ones that were repaired: where there are many, they are kept.
Status ReplicaLoader::DropUnnamed(const proto::Identity& identity,
                                  const storage::Recovery& recovery) {
  const auto is_damaged = [this](const storage::ShardStore::Name& name) {
    const auto data = services_->shards->Open(name);
    return !data.ok() || !(*data)->damage().ok();
  };
  const std::vector<storage::ShardStore::Name> all = services_->shards->List();
  std::vector<storage::ShardStore::Name> unnamed;
  std::ranges::copy_if(all, std::back_inserter(unnamed), [&](const auto& name) {
    return !IsKept(identity, name) &&
           std::ranges::none_of(recovery.shards, [&](const storage::RecoveredShard& recovered) {
             return recovered.shard == name.shard && recovered.generation == name.generation;
           });
  });
  const auto repaired = std::partition(unnamed.begin(), unnamed.end(), std::not_fn(is_damaged));
  const auto damaged = repaired == unnamed.end() ? 0 : std::ranges::count_if(all, is_damaged);
  if (DamageWatch::AreMany(static_cast<std::size_t>(damaged), recovery.shards.size())) {
    services_->log_line(
        "the data of " + std::to_string(damaged) +
        " copies are or were damaged: the disk is bad, or there is a fault in "
        "Ringfort; what was repaired is kept too (look into it; without the files "
        "damaged-* in the data directory, the next start deletes what was repaired)");
    unnamed.erase(repaired, unnamed.end());
  }
  for (const storage::ShardStore::Name& name : unnamed) {
    if (Status status = services_->shards->Drop(name); !status.ok()) return status;
  }
  return Status::Ok();
}

Result<ReplicaLoader::Loaded> ReplicaLoader::LoadAll(const proto::BootstrapRecord& record,
                                                     const proto::Identity& identity,
                                                     const ShardEpochs& epochs,
                                                     storage::Recovery* recovery, Random random) {
  if (Status status = MakeOnce(OwnShards(record), identity, recovery); !status.ok()) return status;
  if (Status status = DropUnnamed(identity, *recovery); !status.ok()) return status;
  if (recovery->shards.empty()) {
    services_->log_line(
        "this node has no replicas: it votes in no shard until the primaries have filled "
        "it again");
  }
  Loaded loaded;
  std::vector<const storage::RecoveredShard*> living;
  for (const storage::RecoveredShard& shard : recovery->shards) {
    const Tombstone own = TombstoneOf(shard);
    if (shard.generation == storage::Generation()) {
      loaded.buried[shard.shard] = own;
    } else if (const std::uint64_t epoch = epochs.Of(shard.shard); own.epoch < epoch) {
      loaded.buried[shard.shard] = own;
      loaded.voids.emplace(shard.shard, LoadVoid(shard, epoch));
    } else {
      living.push_back(&shard);
    }
  }
  // All are read before the first is made: a replica's election timer runs from its making.
  std::vector<Result<State>> states = ReadStates(living);
  for (std::size_t i = 0; i < living.size(); ++i) {
    const storage::RecoveredShard& shard = *living[i];
    Result<State>& state = states[i];
    if (state.ok()) {
      loaded.replicas.push_back(
          Make(shard, random.Fork(), *std::move(state), options_->directory_locked_at));
      continue;
    }
    if (state.status().code() != Code::kCorruption) return state.status();
    // One log that lost something does not take the others down: its primary hears that there is
    // no such replica, and makes another.
    loaded.quarantined[shard.shard] = shard.generation;
    loaded.buried[shard.shard] = TombstoneOf(shard);
    services_->log_line("shard " + std::to_string(shard.shard.value()) +
                        " is quarantined on this node: " + state.status().message());
    // Its data are ahead of all its entries, and nobody else would cut them.
    const raft::Copy copy = CopyOf(shard, self_.node, self_.incarnation, epochs.Of(shard.shard));
    services_->log->TruncatePrefix(shard.shard, copy.last, copy.last_term, copy.members);
  }
  if (!loaded.quarantined.empty()) {
    if (Status status = services_->log->Sync(); !status.ok()) return status;
  }
  return loaded;
}

VoidReplica ReplicaLoader::LoadVoid(const storage::RecoveredShard& recovered, std::uint64_t epoch) {
  VoidReplica left;
  left.copy = CopyOf(recovered, self_.node, self_.incarnation, epoch);
  left.generation = recovered.generation;
  const auto data = services_->shards->Open({recovered.shard, recovered.generation});
  // What cannot be read is kept all the same.
  left.copy.damaged = !data.ok();
  if (data.ok()) left.data_bytes = (*data)->size_bytes();
  return left;
}

Result<std::shared_ptr<replica::Replica>> ReplicaLoader::Load(
    const storage::RecoveredShard& recovered, Random random) {
  Result<State> state = ReadState(recovered);
  if (!state.ok()) return state.status();
  return Make(recovered, random, *std::move(state), /*silent_since=*/kForever);
}

// Each takes a dozen reads of the disk, one after the other [log.parallel-load].
std::vector<Result<ReplicaLoader::State>> ReplicaLoader::ReadStates(
    const std::vector<const storage::RecoveredShard*>& shards) const {
  std::vector<Result<State>> states;
  std::generate_n(std::back_inserter(states), shards.size(), [] { return State(); });
  services_->pool->ParallelFor(shards.size(), [&](std::size_t i) {
    const DiskWait::ShortWork is_short;
    const Status open = services_->shards->CheckNotClosing();
    states[i] = open.ok() ? ReadState(*shards[i]) : open;
  });
  return states;
}

Result<ReplicaLoader::State> ReplicaLoader::ReadState(
    const storage::RecoveredShard& recovered) const {
  auto data = services_->shards->Open({recovered.shard, recovered.generation});
  if (!data.ok()) return LostState(recovered, data.status());
  const storage::Applied applied = (*data)->applied();
  const std::string misfit = "its data end at index " + std::to_string(applied.index.value()) +
                             ", its log has " + std::to_string(recovered.base.index.value()) +
                             " to " + std::to_string(recovered.last.value());
  if (applied.index > recovered.last) {
    return Status(Code::kCorruption,
                  misfit + ": the log lost something (it is rebuilt from its peers)");
  }
  if (applied.index < recovered.base.index) {
    return LostState(recovered, Status(Code::kCorruption, misfit + ": the data lost something"));
  }
  auto machine = replica::StateMachine::Load(*data);
  // Damage is believed of a read that fails twice.
  if (machine.status().code() == Code::kCorruption) machine = replica::StateMachine::Load(*data);
  if (!machine.ok()) return LostState(recovered, machine.status());
  return State{*data, *std::move(machine)};
}

Result<ReplicaLoader::State> ReplicaLoader::LostState(const storage::RecoveredShard& recovered,
                                                      const Status& why) {
  if (why.code() != Code::kCorruption && why.code() != Code::kNotFound) return why;
  const std::string name = "shard " + std::to_string(recovered.shard.value());
  auto lost = std::make_shared<replica::LostData>(
      Status(Code::kCorruption, name + ": " + why.message()),
      storage::Applied{recovered.base.index, recovered.base.term});
  return State{std::move(lost), nullptr};
}

std::shared_ptr<replica::Replica> ReplicaLoader::Make(const storage::RecoveredShard& recovered,
                                                      Random random, State state,
                                                      MonotonicTime silent_since) {
  raft::Restored restored;
  restored.hard_state = recovered.hard_state;
  restored.base = recovered.base;
  restored.last = recovered.last;
  restored.terms = recovered.terms;
  restored.members_entries = recovered.members_entries;
  restored.applied = state.data->applied().index;
  restored.silent_since = silent_since;
  replica::ReplicaOptions options = options_->replica;
  options.syncs_commands = recovered.shard == loops_->meta_shard();
  return std::make_shared<replica::Replica>(
      options, recovered.shard, recovered.hard_state.self, recovered.generation,
      std::move(restored), std::move(state.data), std::move(state.machine), services_->log,
      services_->shards, &loops_->CellOf(recovered.shard), &loops_->Of(recovered.shard), random);
}

}  // namespace ringfort::node
