// A replica's clients: writes on their way through the log, and reads.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "features/features.h"
#include "raft/quorum.h"
#include "replica/reader.h"
#include "replica/replica.h"
#include "ringfort/disk.pb.h"
#include "wire/message_size.h"
#include "wire/status_codec.h"

namespace ringfort::replica {
namespace {

/// More keys than these are read in the pool: a loop is not busy with one request for milliseconds.
constexpr int kKeysOnLoopMax = 64;
/// After so many bytes of answers at one moment, the pool reads the rest; and after so many bytes
/// of writes, the rest waits for the next turn. Heartbeats go between turns.
constexpr std::size_t kPassBytesMax = std::size_t{1} << 20;
/// Where the last answers were larger, gets wait for a turn: there that bound holds for all
/// connections together.
constexpr std::size_t kAtOnceBytesMax = std::size_t{64} << 10;
/// For so many requests a replica keeps room between two passes.
constexpr std::size_t kMailKeptMax = 16;

Status TooLate(Effect effect) {
  return Status(Code::kDeadlineExceeded, "the request's deadline passed on the server", effect);
}

/// What a write takes until it is answered. Beside its bytes each has an object for itself, its
/// reply and its entry: a flood of tiny ones must not pass for nothing.
std::size_t WriteBytes(const proto::Request& request) {
  constexpr std::size_t kOverheadBytes = 512;
  return kOverheadBytes + request.ByteSizeLong();
}

bool IsRead(const proto::Request& request) {
  return request.has_get() || request.has_scan();
}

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

bool FromAnyReplica(const proto::Request& request) {
  return (request.has_get() && request.get().consistency() == proto::Get::ANY_REPLICA) ||
         (request.has_scan() && request.scan().consistency() == proto::Get::ANY_REPLICA);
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

/// What it takes to apply the write as it is meant.
FeatureLevel LevelOf(const wire::Write& write) {
  if (write.session == SessionId() || write.return_previous) return features::kLooseWrites;
  const auto ranges =
      std::ranges::count(write.operations, proto::Operation::DELETE_RANGE, &wire::Operation::kind);
  return ranges > 0 ? features::kRangeDeletes : FeatureLevel();
}

}  // namespace

void Replica::Submit(Request request) {
  if (stopped_) {
    request.reply(NotPrimary(Effect::kNotApplied));
    return;
  }
  if (IsRead(request.body)) {
    const std::size_t waiting = read_mail_.size() + unconfirmed_count_ + waiting_reads_.size() +
                                reads_in_pool_ + early_reads_.size() + bounded_reads_.size();
    if (waiting >= options_.waiting_reads_max) {
      Status full(Code::kOverloaded, "too many reads wait for this shard (slow down)");
      request.reply(wire::ErrorResponse(full.set_retry_after(std::chrono::milliseconds(20))));
      return;
    }
    const bool is_bounded = IsBounded(request.body) && raft_.role() != raft::Role::kPrimary;
    if (FromAnyReplica(request.body) || is_bounded) {
      const bool damaged = !damage_.empty() && raft_.role() != raft::Role::kPrimary;
      if (raft_.diverged() || damaged) {
        request.reply(NotPrimary(Effect::kNotApplied));
        return;
      }
      const MonotonicTime begin = host_->Now();
      request.way = ReadWay::kReplica;
      if (is_bounded) {
        SubmitBounded(std::move(request));
      } else {
        AnswerNow(std::move(request), begin);
      }
      const MonotonicTime end = host_->Now();
      load_.SpentOnLoop(end - begin, end);
      return;
    }
    read_mail_.push_back(std::move(request));
  } else {
    if (request.body.has_open_session()) {
      const Duration wait =
          opening_rate_.Take(request.caller_left.get(), request.address, host_->Now());
      if (wait > Duration(0)) {
        request.reply(wire::ErrorResponse(TooManySessions(wait)));
        return;
      }
    }
    const std::size_t bytes = WriteBytes(request.body);
    if (write_bytes_ + bytes > options_.write_bytes_max) {
      Status full(Code::kOverloaded, "too many bytes of writes wait for this shard (slow down)");
      request.reply(wire::ErrorResponse(full.set_retry_after(std::chrono::milliseconds(20))));
      return;
    }
    request.bytes = bytes;
    write_bytes_ += bytes;
    write_mail_.push_back(std::move(request));
  }
  host_->Wake(this);
}

proto::Response Replica::NotPrimary(Effect effect) const {
  proto::Response response = wire::ErrorResponse(
      Status(Code::kNotPrimary, "this node does not lead the shard (ask its primary)", effect));
  const bool live = raft_.HasLivePrimary(host_->Now()) && raft_.primary() != raft_.self();
  if (const NodeId hint = NodeOf(live ? raft_.primary() : handed_to_); hint != NodeId()) {
    response.mutable_error()->set_primary_hint(hint.value());
  }
  return response;
}

// Writes.

storage::DiskRoom Replica::Room() const {
  using storage::DiskRoom;
  const auto majority_has = [this](DiskRoom room) {
    return raft::QuorumHolds(
        raft_.members(), [this, room](ReplicaId id) { return host_->RoomOf(NodeOf(id)) <= room; });
  };
  const DiskRoom theirs = majority_has(DiskRoom::kEnough) ? DiskRoom::kEnough
                          : majority_has(DiskRoom::kFull) ? DiskRoom::kFull
                                                          : DiskRoom::kExhausted;
  return std::max(theirs, host_->OwnRoom());
}

void Replica::StampTime(MonotonicTime now, wire::Command* command) {
  command->level = features::kExpiry;
  command->shard_time = clock_.Read(now, host_->ReadTimeOfDay(now));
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
  if (drawn && !request.has_verify_shard()) {
    command.level = std::max(command.level, features::kDrawnSessions);
  }
  if (request.has_write()) {
    write->operations = request.write().operations_size();
    write->conditions = ConditionsOf(request.write());
    command.body = proto::Command::kWrite;
    command.write = wire::ViewOf(request.write());
    command.level = std::max(command.level, LevelOf(command.write));
  } else if (request.has_open_session()) {
    command.body = proto::Command::kOpenSession;
    if (drawn) {
      write->session = SessionId(host_->DrawSecret());
      command.drawn_session = write->session;
    }
    if (level >= features::kOwnedSessions) {
      command.level = features::kOwnedSessions;
      command.session_owner = asked.owner;
    }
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
  if (request.IsOver(now)) return wire::ErrorResponse(TooLate(Effect::kNotApplied));
  if (raft_.role() != raft::Role::kPrimary) return NotPrimary(Effect::kNotApplied);
  if (apply_blocked_) {
    Status soon(Code::kUnavailable,
                "the data of the shard's primary are damaged, another is to lead (try again)",
                Effect::kNotApplied);
    return wire::ErrorResponse(soon.set_retry_after(std::chrono::milliseconds(50)));
  }
  if (room == storage::DiskRoom::kExhausted ||
      (room == storage::DiskRoom::kFull && !request.makes_room && Puts(request.body))) {
    return wire::ErrorResponse(DiskFull(host_->OwnRoom() == room, room));
  }
  return std::nullopt;
}

void Replica::ProposeWrites(MonotonicTime now) {
  // While the role is handed over they wait: in a moment the successor is known.
  if (write_mail_.empty() || raft_.transferring_to()) return;
  std::vector<Request> requests;
  requests.reserve(std::min(write_mail_.size(), kMailKeptMax));
  requests.swap(write_mail_);
  std::vector<SharedBytes> commands;
  commands.reserve(requests.size());
  const LogIndex first = raft_.log().last_index() + 1;
  std::optional<wire::Command> stamped;
  const storage::DiskRoom room = Room();
  std::size_t pass_bytes = 0;
  for (Request& request : requests) {
    if (pass_bytes > kPassBytesMax) {
      write_mail_.push_back(std::move(request));
      continue;
    }
    PendingWrite write;
    write.bytes = request.bytes;
    write.deadline = request.deadline;
    write.kind = request.body.body_case();
    write.times.arrived = request.arrived;
    write.times.proposed = now;
    std::optional<proto::Response> refusal = Refusal(request, room, now);
    SharedBytes command;
    if (!refusal) {
      if (request.body.has_write()) load_.CountWrite(request.body.write());
      if (!stamped) stamped = StampedCommand(now);
      command = MakeCommand(request, *stamped, &write);
      // No client's write: those are within limits.h.
      if (command.size() > wire::kEntryBytesMax)
        refusal = wire::ErrorResponse(TooLarge(command.size()));
    }
    if (refusal) {
      write_bytes_ -= write.bytes;
      request.reply(*std::move(refusal));
      continue;
    }
    pass_bytes += command.size();
    write.index = first + commands.size();
    commands.push_back(std::move(command));
    write.reply = std::move(request.reply);
    write.trace = std::move(request.trace);
    if (write.trace != nullptr) ++traced_writes_;
    writes_.push_back(std::move(write));
  }
  if (!write_mail_.empty()) host_->Wake(this);
  if (commands.empty()) return;
  const std::optional<LogIndex> proposed = raft_.Propose(now, std::move(commands));
  RF_CHECK(proposed == first);
}

// Reads.

bool Replica::TryGet(Request* get, MonotonicTime now) {
  if (!get->body.has_get() || FromAnyReplica(get->body)) return false;
  // Submit bounds those that wait.
  if (stopped_ || apply_blocked_ || reads_in_pool_ > 0 || !early_reads_.empty()) return false;
  if (answered_bytes_ > kAtOnceBytesMax) return false;
  const std::optional<LogIndex> index = raft_.ReadByLease(now);
  if (!index || raft_.applied() < *index) return false;
  const MonotonicTime begin = host_->Now();
  AnswerNow(std::move(*get), now);
  const MonotonicTime end = host_->Now();
  load_.SpentOnLoop(end - begin, end);
  return true;
}

void Replica::StartReads(MonotonicTime now) {
  if (read_mail_.empty()) return;
  std::vector<Request> reads;
  reads.reserve(std::min(read_mail_.size(), kMailKeptMax));
  reads.swap(read_mail_);
  if (raft_.role() != raft::Role::kPrimary) {
    for (Request& read : reads) read.reply(NotPrimary(Effect::kNotApplied));
    return;
  }
  if (apply_blocked_) {  // It leads until another can, and may never have what they ask for.
    for (Request& read : reads) read.reply(UnreadResponse(Status(Code::kCorruption, damage_)));
    return;
  }
  if (const std::optional<LogIndex> index = raft_.ReadByLease(now)) {
    for (Request& read : reads) {
      if (raft_.applied() >= *index) {
        AnswerNow(std::move(read), now);
      } else {
        waiting_reads_.emplace(*index, std::move(read));
      }
    }
    return;
  }
  unconfirmed_count_ += reads.size();
  for (Request& read : reads) read.way = ReadWay::kReadIndex;
  unconfirmed_reads_.emplace(raft_.QueueRead(now), std::move(reads));
}

void Replica::FinishReads(MonotonicTime now) {
  while (!waiting_reads_.empty() && waiting_reads_.begin()->first <= raft_.applied()) {
    Request read = std::move(waiting_reads_.begin()->second);
    waiting_reads_.erase(waiting_reads_.begin());
    AnswerNow(std::move(read), now);
  }
}

ReadTime Replica::TimeOf(const Request& read, MonotonicTime now) {
  if (read.by_log_time) return {shard_time_, shard_time_};
  return {shard_time_, clock_.Read(now, host_->ReadTimeOfDay(now))};
}

// [expiry.read]: another may lead next, whose clock is behind. What has expired in an answer must
// have expired there, too.
void Replica::AwaitTime(Request read) {
  const bool leads = raft_.role() == raft::Role::kPrimary;
  // Who asks this very replica wants its data as they are.
  const bool is_elsewhere =
      !leads && !read.body.scan().whole_shard() && raft_.HasLivePrimary(host_->Now());
  if (stopped_ || is_elsewhere) {
    read.reply(NotPrimary(Effect::kNotApplied));
    return;
  }
  if (!leads || Room() == storage::DiskRoom::kExhausted) {
    read.by_log_time = true;
    return AnswerNow(std::move(read), host_->Now());
  }
  early_reads_.push_back(std::move(read));
  host_->Wake(this);
}

void Replica::MoveTime(MonotonicTime now) {
  // While the role is handed over they wait, as writes do.
  if (early_reads_.empty() || raft_.transferring_to()) return;
  std::vector<Request> reads;
  reads.swap(early_reads_);
  std::optional<LogIndex> moved;
  if (raft_.role() == raft::Role::kPrimary) {
    wire::Command command;
    StampTime(now, &command);
    command.body = proto::Command::kMoveTime;
    moved = raft_.Propose(now, {wire::EncodeCommand(command)});
  }
  for (Request& read : reads) {
    if (!moved) {
      read.reply(NotPrimary(Effect::kNotApplied));
      continue;
    }
    read.by_log_time = true;
    waiting_reads_.emplace(*moved, std::move(read));
  }
}

void Replica::AnswerNow(Request request, MonotonicTime now) {
  const bool lost_role =
      request.by_log_time && raft_.role() != raft::Role::kPrimary && !FromAnyReplica(request.body);
  // A learner may have nothing yet, and who no longer leads has not moved the shard's time.
  if (!raft_.MayVote() || lost_role) {
    request.reply(NotPrimary(Effect::kNotApplied));
    return;
  }
  if (request.IsOver(now)) {
    request.reply(wire::ErrorResponse(TooLate(Effect::kNotApplied)));
    return;
  }
  load_.CountRead(request.body);
  // The loop has other clients.
  if (answered_at_ != now) answered_bytes_ = 0;
  answered_at_ = now;
  if (request.body.get().keys_size() > kKeysOnLoopMax || answered_bytes_ > kPassBytesMax) {
    return AnswerInPool(std::move(request));
  }
  proto::Response response;
  ReadTime time = TimeOf(request, now);
  const Status status =
      AnswerRead(*data_, request.body, storage::ReadDepth::kMemory, &time, &response);
  if (status.ok() && time.is_behind) return AwaitTime(std::move(request));
  if (status.ok()) {
    answered_bytes_ += load_.CountAnswer(response);
    // To look it up took no longer than to read the clock again would.
    NoteEnd(request, {.began = now, .ended = now, .from_disk = false});
    request.reply(std::move(response));
    return;
  }
  // What memory tells of damage is not believed either.
  if (status.code() != Code::kUnavailable && status.code() != Code::kCorruption) {
    request.reply(UnreadResponse(status));
    return;
  }
  AnswerInPool(std::move(request));
}

void Replica::AnswerInPool(Request request) {
  ++reads_in_pool_;
  struct Slow {
    Request request;
    ReadTime time;
    proto::Response response;
    Status status;
    MonotonicTime began;
  };
  auto slow = std::make_shared<Slow>();
  slow->began = host_->Now();
  slow->time = TimeOf(request, slow->began);
  slow->request = std::move(request);
  InPool(
      [data = data_, slow, host = host_] {
        const auto is_over = [slow, host] { return slow->request.IsOver(host->Now()); };
        // Damage is believed of a read from disk that fails twice [member.damage-believed].
        for (int reads = 0; reads == 0 || (reads == 1 && slow->status.code() == Code::kCorruption);
             ++reads) {
          slow->status = AnswerRead(*data, slow->request.body, storage::ReadDepth::kDisk,
                                    &slow->time, &slow->response, is_over);
        }
      },
      [this, self = shared_from_this(), slow, read_from = generation_] {
        --reads_in_pool_;
        if (slow->status.ok() && slow->time.is_behind) return AwaitTime(std::move(slow->request));
        // Of data that were repaired meanwhile it is news no more.
        const bool current = read_from == generation_;
        if (!slow->status.ok()) {
          slow->response = current || slow->status.code() != Code::kCorruption
                               ? UnreadResponse(slow->status)
                               : NotPrimary(Effect::kNotApplied);
        }
        load_.CountAnswer(slow->response);
        NoteEnd(slow->request, {.began = slow->began, .ended = host_->Now(), .from_disk = true});
        slow->request.reply(std::move(slow->response));
      },
      Pool::kRequests, slow->request.caller_left.get());
}

proto::Response Replica::UnreadResponse(const Status& status) {
  // A newer release wrote it: nothing of it is guessed.
  if (status.code() == Code::kUnsupported) host_->OnFatal(status);
  if (IsReadElsewhere(status)) return NotPrimary(Effect::kNotApplied);
  if (status.code() != Code::kCorruption || raft_.BestSuccessor() == ReplicaId()) {
    return wire::ErrorResponse(status);
  }
  Status soon(Code::kUnavailable,
              "the data of the shard's primary are damaged, another is to lead (try again)");
  return wire::ErrorResponse(soon.set_retry_after(std::chrono::milliseconds(50)));
}

// Endings.

// The client asks the next primary; with its session and sequence a write that happened after all
// is answered there as it was here.
void Replica::FailPending() {
  traced_writes_ = 0;
  logged_.clear();
  for (PendingWrite& write : writes_) {
    write_bytes_ -= write.bytes;
    if (write.reply) write.reply(NotPrimary(Effect::kUnknown));
  }
  writes_.clear();
  for (auto& [id, reads] : unconfirmed_reads_) {
    for (Request& read : reads) read.reply(NotPrimary(Effect::kNotApplied));
  }
  unconfirmed_reads_.clear();
  unconfirmed_count_ = 0;
  stale_replicas_.clear();
}

void Replica::Stop() {
  stopped_ = true;
  FailPending();
  for (Request& write : write_mail_) write.reply(NotPrimary(Effect::kNotApplied));
  for (Request& read : read_mail_) read.reply(NotPrimary(Effect::kNotApplied));
  for (Request& read : early_reads_) read.reply(NotPrimary(Effect::kNotApplied));
  for (Request& read : bounded_reads_) read.reply(NotPrimary(Effect::kNotApplied));
  for (auto& [index, read] : waiting_reads_) read.reply(NotPrimary(Effect::kNotApplied));
  write_mail_.clear();
  read_mail_.clear();
  early_reads_.clear();
  bounded_reads_.clear();
  waiting_reads_.clear();
  senders_.clear();
  receiver_.reset();
  if (import_ != nullptr) host_->DropData({shard_, import_->generation}, import_->data);
  import_.reset();
  checksummer_.reset();
}

void Replica::NoteEnd(PendingWrite* write, MonotonicTime now) {
  while (!logged_.empty() && logged_.front().first < write->index) logged_.pop_front();
  if (!logged_.empty()) write->times.logged = logged_.front().second;
  write->times.ended = now;
  if (write->trace != nullptr) write->trace->write = write->times;
  RequestTimesListener* const listener = host_->times_listener();
  if (listener != nullptr && write->kind == proto::Request::kWrite) {
    listener->OnWrite(shard_, write->times);
  }
}

void Replica::NoteEnd(const Request& read, const ReadTimes& times) {
  ReadTimes all = times;
  all.arrived = read.arrived;
  all.way = read.way;
  if (read.trace != nullptr) read.trace->read = all;
  if (auto* const listener = host_->times_listener()) listener->OnRead(shard_, all);
}

void Replica::NoteFollowers(MonotonicTime now) {
  for (PendingWrite& write : writes_) {
    if (write.trace == nullptr) continue;
    for (const auto& [id, progress] : raft_.progress()) {
      if (id == raft_.self() || progress.match < write.index) continue;
      const NodeId node = NodeOf(id);
      auto& followers = write.trace->followers;
      const auto is_it = [node](const auto& noted) { return noted.first == node; };
      if (std::ranges::none_of(followers, is_it)) followers.emplace_back(node, now);
    }
  }
}

void Replica::ExpireRequests(MonotonicTime now) {
  for (PendingWrite& write : writes_) {
    if (!write.reply || now < write.deadline) continue;
    NoteEnd(&write, now);
    write.reply(wire::ErrorResponse(TooLate(Effect::kUnknown)));
    write.reply = nullptr;
  }
  for (auto& [id, reads] : unconfirmed_reads_) {
    unconfirmed_count_ -= std::erase_if(reads, [&](Request& read) {
      if (now < read.deadline) return false;
      read.reply(wire::ErrorResponse(TooLate(Effect::kNotApplied)));
      return true;
    });
  }
  std::erase_if(early_reads_, [&](Request& read) {
    if (now < read.deadline) return false;
    read.reply(wire::ErrorResponse(TooLate(Effect::kNotApplied)));
    return true;
  });
  std::erase_if(waiting_reads_, [&](auto& waiting) {
    if (now < waiting.second.deadline) return false;
    waiting.second.reply(wire::ErrorResponse(TooLate(Effect::kNotApplied)));
    return true;
  });
}

}  // namespace ringfort::replica
