// A replica's writes, from the client's request to the proposal.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "features/features.h"
#include "raft/quorum.h"
#include "replica/replica.h"
#include "ringfort/disk.pb.h"
#include "wire/message_size.h"
#include "wire/status_codec.h"

namespace ringfort::replica {
namespace {

bool Puts(const proto::Request& request) {
  const auto& operations = request.write().operations();
  return std::any_of(operations.begin(), operations.end(), [](const proto::Operation& operation) {
    return operation.kind() == proto::Operation::PUT ||
           operation.kind() == proto::Operation::INCREMENT ||
           operation.kind() == proto::Operation::TOUCH;
  });
}

Status TooManySessions(Duration wait) {
  Status full(Code::kOverloaded,
              "this connection, or its address, opens sessions in the shard too fast (keep one "
              "session for each shard)");
  return full.set_retry_after(std::chrono::ceil<std::chrono::milliseconds>(wait));
}

Status TooLarge(std::size_t bytes) {
  return Status(Code::kTooLarge,
                "the write takes " + std::to_string(bytes) +
                    " bytes of log, and an entry may have " + std::to_string(wire::kEntryBytesMax) +
                    " (write less at once)",
                Effect::kNotApplied);
}

Status DiskFull(bool own, storage::DiskRoom room) {
  const std::string whose =
      own ? "the disk of the shard's primary is full"
          : "the disks of so many of the shard's nodes are full that no majority takes more";
  return Status(Code::kDiskFull, whose + (room == storage::DiskRoom::kFull
                                              ? " (delete entries, or free space there)"
                                              : ", even for deletes (free space there)"));
}

/// What the conditions want, by operation; empty where there is none.
std::vector<proto::Condition> ConditionsOf(const proto::Write& write) {
  std::vector<proto::Condition> conditions;
  const auto& operations = write.operations();
  if (std::ranges::any_of(operations, &proto::Operation::has_condition)) {
    for (const proto::Operation& operation : operations) {
      conditions.push_back(operation.condition());
    }
  }
  return conditions;
}

/// What a command says in a cluster of that level, so that the newest rules of sessions hold for
/// it.
FeatureLevel SessionLevelOf(FeatureLevel level) {
  return level >= features::kDrawnSessions ? features::kDrawnSessions : FeatureLevel();
}

/// What it takes to apply the write as it is meant.
FeatureLevel LevelOf(const wire::Write& write) {
  if (write.session == SessionId() || write.return_previous) return features::kLooseWrites;
  const auto ranges =
      std::ranges::count(write.operations, proto::Operation::DELETE_RANGE, &wire::Operation::kind);
  return ranges > 0 ? features::kRangeDeletes : FeatureLevel();
}

/// `level` is the cluster's.
void SetWrite(wire::Write write, FeatureLevel level, wire::Command* command) {
  command->body = proto::Command::kWrite;
  command->write = std::move(write);
  command->level = std::max({command->level, SessionLevelOf(level), LevelOf(command->write)});
  if (level >= features::kBoundedOutcomes) {
    command->level = std::max(command->level, features::kBoundedOutcomes);
  }
}

}  // namespace

void Replica::SubmitWrite(Request write) {
  if (write.body.has_open_session()) {
    // Tries that can open nothing do not count: a client makes many while it looks for a primary.
    if (raft_.role() != raft::Role::kPrimary) return write.reply(NotPrimary(Effect::kNotApplied));
    const std::uint64_t connection = write.requester == nullptr ? 0 : write.requester->number();
    const Duration wait = opening_rate_.Take(connection, write.address, host_->Now());
    if (wait > Duration(0)) return write.reply(wire::ErrorResponse(TooManySessions(wait)));
  }
  if (writes_.Add(std::move(write))) host_->Wake(this);
}

// Not before a turn has seen the role: it ends the writes of an earlier term, and begins the
// stamps.
bool Replica::MayPutAtOnce() const {
  return !stopped_ && !apply_blocked_ && leads_ && leads_ == LedTerm() && raft_.LeadsCaughtUp() &&
         !raft_.transferring_to() && !writes_.has_unproposed() && pass_bytes_ <= kPassBytesMax &&
         Room() == storage::DiskRoom::kEnough;
}

void Replica::Put(const wire::PointRequest& point, const WriteTimes& times, MonotonicTime deadline,
                  PointCaller* caller) {
  const std::size_t size = point.shard_key.size() + point.sort_key.size() + point.put->value.size();
  const bool at_once = MayPutAtOnce() && writes_.Admits(deadline, times.proposed);
  const std::optional<std::size_t> bytes = at_once ? writes_.TakeRoom(size) : std::nullopt;
  if (!bytes) return Submit(caller->Unpack());
  pass_bytes_ += size;
  wire::Command command = StampedCommand(times.proposed);
  SetWrite(wire::WriteOf(point), host_->feature_level(), &command);
  load_.CountWrite(command.write);
  const std::optional<LogIndex> index =
      raft_.Propose(times.proposed, {wire::EncodeCommand(command, point.put->draft)});
  RF_CHECK(index.has_value());
  writes_.OnProposed({.index = *index,
                      .bytes = *bytes,
                      .deadline = deadline,
                      .kind = proto::Request::kWrite,
                      .operations = 1,
                      .reply = caller->TakeReply(),
                      .times = times});
  host_->Wake(this);
}

storage::DiskRoom Replica::Room() const {
  return std::max(MajorityRoom(), host_->OwnRoom());
}

storage::DiskRoom Replica::MajorityRoom() const {
  using storage::DiskRoom;
  bool all_have_enough = true;
  raft::ForEachMember(raft_.members(), [&](const raft::Member& member) {
    all_have_enough = all_have_enough && host_->RoomOf(member.node) == DiskRoom::kEnough;
  });
  if (all_have_enough) return DiskRoom::kEnough;
  // The room of who is gone is of no use. Without a majority, room is not what lacks.
  const MonotonicTime lately = host_->Now() - options_.raft.election_timeout;
  const auto is_heard = [&](ReplicaId id) {
    const raft::Progress* progress = ProgressOf(id);
    return id == raft_.self() || (progress != nullptr && progress->heard_at > lately);
  };
  const bool hears_majority = raft::QuorumHolds(raft_.members(), is_heard);
  const auto majority_has = [&](DiskRoom room) {
    return raft::QuorumHolds(raft_.members(), [&](ReplicaId id) {
      return (!hears_majority || is_heard(id)) && host_->RoomOf(NodeOf(id)) <= room;
    });
  };
  if (majority_has(DiskRoom::kEnough)) return DiskRoom::kEnough;
  return majority_has(DiskRoom::kFull) ? DiskRoom::kFull : DiskRoom::kExhausted;
}

// [node.map-without-room]
void Replica::WatchCommit(MonotonicTime now) {
  if (raft_.role() != raft::Role::kPrimary) return commit_watch_.Forget();
  const Duration waited = commit_watch_.Look(raft_.commit(), raft_.log().last_index(), now);
  if (waited <= options_.raft.election_timeout / 2) return;
  const storage::DiskRoom room = Room();
  if (room != storage::DiskRoom::kExhausted) return;
  Status full = DiskFull(host_->OwnRoom() == room, room);
  writes_.GiveUpMakingRoom(wire::ErrorResponse(full.set_effect(Effect::kUnknown)), now);
}

void Replica::StampTime(MonotonicTime now, wire::Command* command) {
  const bool has_envelopes = host_->feature_level() >= features::kEnvelopes;
  command->level = has_envelopes ? features::kEnvelopes : features::kExpiry;
  command->shard_time = ReadClock(now);
}

wire::Command Replica::StampedCommand(MonotonicTime now) {
  const auto passed = std::chrono::duration_cast<std::chrono::microseconds>(now - stamped_at_);
  last_stamp_ = last_stamp_ + static_cast<std::uint64_t>(passed.count());
  stamped_at_ += passed;
  wire::Command command;
  command.session_time_us = last_stamp_.value();
  if (host_->feature_level() >= features::kExpiry) StampTime(now, &command);
  return command;
}

SharedBytes Replica::MakeCommand(const Request& asked, wire::Command command, PendingWrite* write) {
  const proto::Request& request = asked.body;
  const FeatureLevel level = host_->feature_level();
  const bool drawn = level >= features::kDrawnSessions;
  if (!request.has_verify_shard()) command.level = std::max(command.level, SessionLevelOf(level));
  if (request.has_write()) {
    write->operations = request.write().operations_size();
    write->conditions = ConditionsOf(request.write());
    SetWrite(wire::ViewOf(request.write()), level, &command);
    load_.CountWrite(command.write);
  } else if (request.has_open_session()) {
    command.body = proto::Command::kOpenSession;
    if (drawn) {
      write->session = SessionId(host_->DrawSecret());
      command.drawn_session = write->session;
    }
    if (level >= features::kOwnedSessions) {
      command.level = std::max(command.level, features::kOwnedSessions);
      command.session_owner = asked.owner;
    }
    if (level >= features::kSessionGrace)
      command.level = std::max(command.level, features::kSessionGrace);
  } else if (request.has_verify_shard()) {
    command.body = proto::Command::kVerify;
  } else {
    command.body = proto::Command::kKeepSession;
    command.write.session = SessionId(request.keep_session().session());
    command.write.first_unanswered = Sequence(request.keep_session().first_unanswered());
  }
  return wire::EncodeCommand(command);
}

std::optional<proto::Response> Replica::Refusal(const Request& request, storage::DiskRoom room,
                                                MonotonicTime now) const {
  if (request.IsOver(now)) return TooLateResponse(Effect::kNotApplied);
  if (raft_.role() != raft::Role::kPrimary) return NotPrimary(Effect::kNotApplied);
  if (apply_blocked_) return DamagedPrimaryResponse();
  if (room == storage::DiskRoom::kExhausted ||
      (room == storage::DiskRoom::kFull && !request.makes_room && Puts(request.body))) {
    return wire::ErrorResponse(DiskFull(host_->OwnRoom() == room, room));
  }
  if (request.body.has_write() && !request.makes_room && !writes_.Admits(request.deadline, now)) {
    return writes_.Refusal(request.deadline, now);
  }
  return std::nullopt;
}

void Replica::ProposeWrites(MonotonicTime now) {
  std::size_t pass_bytes = std::exchange(pass_bytes_, 0);
  // While the role is handed over they wait: in a moment the successor is known.
  if (!writes_.has_unproposed() || raft_.transferring_to()) return;
  const storage::DiskRoom room = Room();
  const bool must_wait = raft_.role() == raft::Role::kPrimary && !raft_.LeadsCaughtUp();
  // [expiry.stamps-wait]. Who is refused hears so at once; else thousands are not looked at in each
  // turn.
  if (must_wait && !apply_blocked_ && room == storage::DiskRoom::kEnough) return;
  std::vector<Request> requests = writes_.TakeUnproposed();
  std::vector<SharedBytes> commands;
  commands.reserve(requests.size());
  const LogIndex first = raft_.log().last_index() + 1;
  std::optional<wire::Command> stamped;
  for (Request& request : requests) {
    if (pass_bytes > kPassBytesMax) {
      writes_.PutBack(std::move(request));
      continue;
    }
    PendingWrite write;
    write.bytes = request.bytes;
    write.reads = request.reads;
    write.makes_room = request.makes_room;
    write.deadline = request.deadline;
    write.kind = request.body.body_case();
    write.times.arrived = request.arrived;
    write.times.proposed = now;
    std::optional<proto::Response> refusal = Refusal(request, room, now);
    if (!refusal && must_wait) {
      writes_.PutBack(std::move(request));
      continue;
    }
    SharedBytes command;
    if (!refusal) {
      if (!stamped) stamped = StampedCommand(now);
      command = MakeCommand(request, *stamped, &write);
      // No client's write: those are within limits.h.
      if (command.size() > wire::kEntryBytesMax)
        refusal = wire::ErrorResponse(TooLarge(command.size()));
    }
    if (refusal) {
      writes_.Refuse(request, *std::move(refusal));
      continue;
    }
    pass_bytes += command.size();
    write.index = first + commands.size();
    commands.push_back(std::move(command));
    write.reply = std::move(request.reply);
    write.trace = std::move(request.trace);
    writes_.OnProposed(std::move(write));
  }
  if (writes_.has_unproposed() && !must_wait) host_->Wake(this);
  if (commands.empty()) return;
  const std::optional<LogIndex> proposed = raft_.Propose(now, std::move(commands));
  RF_CHECK(proposed == first);
}

void Replica::NoteFollowers(MonotonicTime now) {
  for (const auto& [id, progress] : raft_.progress()) {
    if (id != raft_.self()) writes_.OnReplicated(NodeOf(id), progress.match, now);
  }
}

}  // namespace ringfort::replica
