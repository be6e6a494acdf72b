// A replica's reads: when one may be answered, and where it is looked up.
#include <algorithm>
#include <utility>

#include "base/disk_wait.h"
#include "replica/reader.h"
#include "replica/replica.h"
#include "ringfort/disk.pb.h"
#include "ringfort/limits.h"
#include "wire/status_codec.h"

namespace ringfort::replica {
namespace {

/// More keys than these are read in the pool: a loop is not busy with one request for milliseconds.
constexpr int kKeysOnLoopMax = 64;
/// Where the last answers were larger, gets wait for a turn: there that bound holds for all
/// connections together.
constexpr std::size_t kAtOnceBytesMax = std::size_t{64} << 10;
constexpr Duration kPageCacheTimeMax = std::chrono::milliseconds(10);

bool FromAnyReplica(const proto::Request& request) {
  return (request.has_get() && request.get().consistency() == proto::Get::ANY_REPLICA) ||
         (request.has_scan() && request.scan().consistency() == proto::Get::ANY_REPLICA);
}

/// However many reads wait, they keep the loop in the page cache only for a while
/// [node.loop-reads].
storage::ReadDepth DepthOnLoop(MonotonicTime arrived, MonotonicTime now) {
  return now < arrived + kPageCacheTimeMax ? storage::ReadDepth::kPageCache
                                           : storage::ReadDepth::kMemory;
}

/// How far a scan came that was broken off is not known. To copy a byte takes about a nanosecond.
std::size_t BytesOfTime(Duration took) {
  return static_cast<std::size_t>(took.count());
}

/// Many reads are taken before the first has an answer that counts (decision 0031).
Status CheckAllowance(const Request& read, MonotonicTime now) {
  const Duration wait = read.requester == nullptr ? Duration(0) : read.requester->WaitToRead(now);
  if (wait == Duration(0)) return Status::Ok();
  Status over(Code::kOverloaded,
              "more was read for this client than may be in a second (wait, ask for less, or raise "
              "the nodes' --client_mb_per_s)",
              Effect::kNotApplied);
  return over.set_retry_after(std::chrono::ceil<std::chrono::milliseconds>(wait));
}

/// The answer itself counts where it is sent. No read costs more than the largest answer would: the
/// deleted entries that it passes may be millions, and another's.
void ChargeUnshown(const Request& read, std::size_t work_bytes, const proto::Response& answer,
                   MonotonicTime now) {
  if (read.requester == nullptr || !read.requester->has_limits()) return;
  const std::size_t cost = std::min(work_bytes, limits::kFrameMax);
  const std::size_t shown = answer.ByteSizeLong();
  if (cost > shown) read.requester->Charge(cost - shown, now);
}

}  // namespace

/// A read on its way through the pool. A point get that succeeds is answered there, so that its
/// value is copied only once (decision 0039).
struct Replica::PoolRead {
  /// A scan may pass millions of tombstones behind its first block [node.disk-threads].
  enum class Length : std::uint8_t { kUnknown, kBrokenOff, kLong };

  explicit PoolRead(Request read) : request(std::move(read)) {}
  PoolRead(const wire::PointRequest& get, PendingGet pending)
      : request(std::move(pending.request)), point(get), answer(std::move(pending.answer)) {}

  void Run(const storage::ShardData& data, const Host& host) {
    const MonotonicTime now = host.Now();
    status = request.IsOver(now) ? TooLate() : CheckAllowance(request, now);
    if (!status.ok()) return;
    work_bytes = 0;  // A run that was broken off counts only where no other follows.
    std::optional<DiskWait::ShortWork> is_short;
    if (length == Length::kUnknown) {
      is_short.emplace(request.body.has_scan() ? DiskWait::Access::kScan
                                               : DiskWait::Access::kLookup);
    }
    status = Read(data, host);
    // Damage is believed of a read from disk that fails twice [member.damage-believed].
    if (status.code() == Code::kCorruption) status = Read(data, host);
    if (status.code() == Code::kDeadlineExceeded) work_bytes += BytesOfTime(host.Now() - now);
    if (!status.ok()) response.Clear();  // No budget counts it, and it may wait in line again.
  }

  Status Read(const storage::ShardData& data, const Host& host) {
    constexpr auto kDisk = storage::ReadDepth::kDisk;
    if (!point) {
      const auto is_over = [&] {
        if (request.IsOver(host.Now())) return true;
        if (!DiskWait::ShortWork::MayGoOn()) length = Length::kBrokenOff;
        return length == Length::kBrokenOff;
      };
      return AnswerRead(data, request.body, kDisk, &time, &response, is_over, &work_bytes);
    }
    const std::string key = storage::EncodeDataKey(point->shard_key, point->sort_key);
    return ReadEntry(data, key, kDisk, &time, [this, &host](const wire::GotEntry& got) {
      if (time.is_behind) return;
      work_bytes = got.value.size();
      answered_at = host.Now();
      answer(got);
    });
  }

  Request request;
  const std::optional<wire::OwnedPointRequest> point;
  const wire::TakeEntry answer;
  MonotonicTime began;
  ReadTime time;
  storage::Generation generation;
  Length length = Length::kUnknown;

  Status status;
  std::optional<MonotonicTime> answered_at;
  proto::Response response;
  std::size_t work_bytes = 0;
};

void Replica::SubmitRead(Request read) {
  if (!HasRoomForRead()) {
    return read.reply(OverloadedResponse("too many reads wait for this shard (slow down)"));
  }
  const bool is_bounded = IsBounded(read.body) && raft_.role() != raft::Role::kPrimary;
  if (!FromAnyReplica(read.body) && !is_bounded) {
    reads_.Add(ReadQueue::Wait::kTurn, std::move(read));
    return host_->Wake(this);
  }
  if (RefusesStaleReads()) return read.reply(NotPrimary(Effect::kNotApplied));
  const MonotonicTime begin = host_->Now();
  read.way = ReadWay::kReplica;
  if (is_bounded) {
    SubmitBounded(std::move(read));
  } else {
    AnswerNow(std::move(read), begin);
  }
  NoteBusy(begin, host_->Now());
}

bool Replica::RefusesStaleReads() const {
  return raft_.diverged() || (is_damaged() && raft_.role() != raft::Role::kPrimary);
}

bool Replica::MayReadAtOnce() const {
  return !stopped_ && !apply_blocked_ && HasRoomForRead() && answered_bytes_ <= kAtOnceBytesMax;
}

// While the pool applies, it holds locks for which the loop would wait.
bool Replica::MayReadApplied(MonotonicTime now) const {
  return !applying_in_pool_ && raft_.MayReadApplied(now);
}

std::optional<ReadWay> Replica::WayOf(const wire::PointRequest& get, MonotonicTime now) const {
  const bool is_bounded =
      get.consistency == proto::Get::BOUNDED && raft_.role() != raft::Role::kPrimary;
  if (get.consistency != proto::Get::ANY_REPLICA && !is_bounded) {
    return MayReadApplied(now) ? std::optional(ReadWay::kLease) : std::nullopt;
  }
  if (RefusesStaleReads()) return std::nullopt;
  if (is_bounded && !age_.IsWithin(MaxAge(get.max_age_ms), now)) {
    return std::nullopt;
  }
  return ReadWay::kReplica;
}

bool Replica::TryGet(Request* get, MonotonicTime now) {
  if (!get->body.has_get() || FromAnyReplica(get->body)) return false;
  if (!MayReadAtOnce() || !MayReadApplied(now)) return false;
  const MonotonicTime begin = host_->Now();
  AnswerNow(std::move(*get), now);
  NoteBusy(begin, host_->Now());
  return true;
}

void Replica::Get(const wire::PointRequest& get, const ReadTimes& times, PointCaller* caller) {
  const MonotonicTime now = times.began;
  const std::optional<ReadWay> way = WayOf(get, now);
  if (!way || !MayReadAtOnce() || !raft_.MayVote()) return Submit(caller->Unpack());
  load_.CountRead(get);
  if (std::exchange(answered_at_, now) != now) answered_bytes_ = 0;
  ReadTime time = TimeAt(now);
  const auto answer = [&](const wire::GotEntry& got) {
    if (time.is_behind) return;
    answered_bytes_ += got.value.size();
    load_.CountAnswer(got.value.size());
    caller->Answer(got);
  };
  const Status status =
      ReadEntry(*data_, storage::EncodeDataKey(get.shard_key, get.sort_key),
                DepthOnLoop(times.arrived, times.ended), &time, std::cref(answer));
  if (answered_bytes_ > kAtOnceBytesMax) host_->Wake(this);  // A turn begins the count anew.
  if (status.code() == Code::kUnavailable) {
    const auto read = std::make_shared<PoolRead>(get, caller->TakeGet());
    read->request.way = *way;
    return AnswerInPool(read);
  }
  if (!status.ok() || time.is_behind) {
    Request read = caller->Unpack();
    read.way = *way;
    return OnUnanswered(std::move(read), status);
  }
  if (auto* const listener = host_->times_listener()) {
    // Without its own lookup, which saves a reading of the clock.
    listener->OnRead(
        shard_,
        {.arrived = times.arrived, .began = times.ended, .ended = times.ended, .way = *way});
  }
}

void Replica::StartReads(MonotonicTime now) {
  if (!reads_.Has(ReadQueue::Wait::kTurn)) return;
  std::vector<Request> reads = reads_.Take(ReadQueue::Wait::kTurn);
  if (raft_.role() != raft::Role::kPrimary) {
    for (Request& read : reads) read.reply(NotPrimary(Effect::kNotApplied));
    return;
  }
  if (apply_blocked_) return RefuseForDamage(reads);
  if (const std::optional<LogIndex> index = raft_.ReadByLease(now)) {
    const bool at_once = raft_.applied() >= *index || MayReadApplied(now);
    for (Request& read : reads) {
      if (at_once) {
        AnswerNow(std::move(read), now);
      } else {
        reads_.AwaitApplied(*index, std::move(read));
      }
    }
    return;
  }
  for (Request& read : reads) read.way = ReadWay::kReadIndex;
  reads_.AwaitRound(raft_.QueueRead(now), std::move(reads));
}

void Replica::FinishReads(MonotonicTime now) {
  while (std::optional<Request> read = reads_.TakeApplied(raft_.applied())) {
    AnswerNow(*std::move(read), now);
  }
  if (apply_blocked_) RefuseForDamage(reads_.TakeBeyond(raft_.applied()));
}

void Replica::RefuseForDamage(const std::vector<Request>& reads) {
  for (const Request& read : reads) read.reply(UnreadResponse(Status(Code::kCorruption, damage_)));
}

ReadTime Replica::TimeOf(const Request& read, MonotonicTime now) {
  ReadTime time = TimeAt(now);
  time.by_log = read.by_log_time;
  return time;
}

ShardTime Replica::ReadClock(MonotonicTime now) {
  TimeOfDay day = host_->ReadTimeOfDay(now);
  // [expiry.primary-clock]: who was begun anew alone may have nobody left to hear.
  if (day.at_least == ShardTime() && raft_.epoch() > 0 && raft_.LeadsCaughtUp() &&
      raft_.members().voters.size() == 1) {
    day.at_least = day.at_most;
  }
  return clock_.Read(now, day);
}

ReadTime Replica::TimeAt(MonotonicTime now) {
  return {shard_time_, ReadClock(now)};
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
  if (!leads || apply_blocked_ || Room() == storage::DiskRoom::kExhausted) {
    read.by_log_time = true;
    return AnswerNow(std::move(read), host_->Now());
  }
  reads_.Add(ReadQueue::Wait::kTime, std::move(read));
  host_->Wake(this);
}

std::optional<LogIndex> Replica::ProposeTime(MonotonicTime now) {
  if (raft_.role() != raft::Role::kPrimary) return std::nullopt;
  wire::Command command;
  StampTime(now, &command);
  command.body = proto::Command::kMoveTime;
  return raft_.Propose(now, {wire::EncodeCommand(command)});
}

void Replica::NoticeEnds(MonotonicTime now) {
  // What is on its way has a time of its own.
  const bool rests = !stopped_ && raft_.serving() && !raft_.transferring_to() &&
                     raft_.applied() == raft_.log().last_index();
  const ShardTime end = data_->next_end();
  if (!rests || end <= shard_time_ || Room() == storage::DiskRoom::kExhausted) return;
  if (ReadClock(now) >= end && ProposeTime(now)) host_->Wake(this);
}

void Replica::MoveTime(MonotonicTime now) {
  // While the role is handed over they wait, as writes do.
  if (!reads_.Has(ReadQueue::Wait::kTime) || raft_.transferring_to()) return;
  if (leads_ && !raft_.LeadsCaughtUp()) return;  // [expiry.stamps-wait]
  std::vector<Request> reads = reads_.Take(ReadQueue::Wait::kTime);
  const std::optional<LogIndex> moved = ProposeTime(now);
  for (Request& read : reads) {
    if (!moved) {
      read.reply(NotPrimary(Effect::kNotApplied));
      continue;
    }
    read.by_log_time = true;
    reads_.AwaitApplied(*moved, std::move(read));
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
    request.reply(TooLateResponse(Effect::kNotApplied));
    return;
  }
  if (const Status over = CheckAllowance(request, now); !over.ok()) {
    return request.reply(wire::ErrorResponse(over));
  }
  load_.CountRead(request.body);
  // The loop has other clients.
  if (request.body.get().keys_size() > kKeysOnLoopMax || answered_bytes_ > kPassBytesMax) {
    return AnswerInPool(std::move(request));
  }
  proto::Response response;
  ReadTime time = TimeOf(request, now);
  const MonotonicTime began = host_->Now();
  // Several keys share one way through the pool, and there each is looked up only once.
  const storage::ReadDepth depth = request.body.get().keys_size() > 1
                                       ? storage::ReadDepth::kMemory
                                       : DepthOnLoop(request.arrived, began);
  std::size_t work_bytes = 0;
  const Status status =
      AnswerRead(*data_, request.body, depth, &time, &response, nullptr, &work_bytes);
  answered_bytes_ += work_bytes;
  if (!status.ok() && request.body.has_scan()) answered_bytes_ += BytesOfTime(host_->Now() - began);
  if (answered_bytes_ > kAtOnceBytesMax) host_->Wake(this);  // A turn begins the count anew.
  // Of what goes on in the pool, that counts alone.
  if (status.code() == Code::kTooLarge || (!status.ok() && request.IsOver(host_->Now()))) {
    ChargeUnshown(request, work_bytes, {}, now);
  }
  if (!status.ok() || time.is_behind) return OnUnanswered(std::move(request), status);
  ChargeUnshown(request, work_bytes, response, now);
  load_.CountAnswer(response);
  NoteEnd(request, {.began = began, .ended = host_->Now(), .from_disk = false});
  request.reply(std::move(response));
}

void Replica::OnUnanswered(Request read, const Status& status) {
  if (status.ok()) return AwaitTime(std::move(read));
  // What memory tells of damage is not believed either.
  if (status.code() != Code::kUnavailable && status.code() != Code::kCorruption) {
    return read.reply(UnreadResponse(status));
  }
  AnswerInPool(std::move(read));
}

void Replica::AnswerInPool(Request request) {
  AnswerInPool(std::make_shared<PoolRead>(std::move(request)));
}

void Replica::AnswerInPool(const std::shared_ptr<PoolRead>& read) {
  ++reads_in_pool_;
  if (read->length == PoolRead::Length::kUnknown) {
    read->began = host_->Now();
    read->time = TimeOf(read->request, read->began);
    read->generation = generation_;
  }
  InPool([data = data_, read, host = host_] { read->Run(*data, *host); },
         [self = shared_from_this(), read] { self->OnReadInPool(read); }, Pool::kRequests,
         read->request.requester.get());
}

void Replica::OnReadInPool(const std::shared_ptr<PoolRead>& read) {
  --reads_in_pool_;
  Request& request = read->request;
  if (read->length == PoolRead::Length::kBrokenOff) {
    // With the same data and time, it is as if it had only waited longer.
    if (stopped_ || read->generation != generation_) {
      return request.reply(NotPrimary(Effect::kNotApplied));
    }
    read->length = PoolRead::Length::kLong;
    return AnswerInPool(read);
  }
  if (read->status.ok() && read->time.is_behind) {
    if (read->point) request.body = wire::RequestOf(*read->point);
    return AwaitTime(std::move(request));
  }
  const MonotonicTime now = host_->Now();
  NoteEnd(request,
          {.began = read->began, .ended = read->answered_at.value_or(now), .from_disk = true});
  if (read->answered_at) return load_.CountAnswer(read->work_bytes);
  if (!read->status.ok()) {
    // Of data that were repaired meanwhile it is news no more.
    const bool is_repaired =
        read->generation != generation_ && read->status.code() == Code::kCorruption;
    read->response = is_repaired ? NotPrimary(Effect::kNotApplied) : UnreadResponse(read->status);
  }
  ChargeUnshown(request, read->work_bytes, read->response, now);
  load_.CountAnswer(read->response);
  request.reply(std::move(read->response));
}

proto::Response Replica::UnreadResponse(const Status& status) {
  // A newer release wrote it: nothing of it is guessed.
  if (status.code() == Code::kUnsupported) host_->OnFatal(status);
  if (IsReadElsewhere(status)) return NotPrimary(Effect::kNotApplied);
  if (status.code() != Code::kCorruption || raft_.BestSuccessor() == ReplicaId()) {
    return wire::ErrorResponse(status);
  }
  return DamagedPrimaryResponse();
}

void Replica::NoteEnd(const Request& read, const ReadTimes& times) {
  ReadTimes all = times;
  all.arrived = read.arrived;
  all.way = read.way;
  if (read.trace != nullptr) read.trace->read = all;
  if (auto* const listener = host_->times_listener()) listener->OnRead(shard_, all);
}

}  // namespace ringfort::replica
