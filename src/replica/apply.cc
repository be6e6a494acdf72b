// From committed entries to the state machine, and from its outcomes to the clients that wait.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "base/disk_wait.h"
#include "replica/replica.h"
#include "wire/status_codec.h"

namespace ringfort::replica {
namespace {

// What is applied in one piece, and for how long a turn goes on with pieces: bounds how long a loop
// is busy, whatever the entries are.
constexpr std::size_t kApplyBytesMax = 256U << 10;
constexpr std::uint64_t kApplyEntriesMax = 512;
// Of a replay that clients wait for, the pool takes so many at once. Between two tasks it turns to
// the followers [log.replay].
constexpr std::uint64_t kPiecesOfAnAwaitedReplay = 4;
constexpr int kPiecesPerPass = 8;
constexpr Duration kPassMax = std::chrono::milliseconds(5);
// An entry from here on is applied in the pool: its value is copied several times, and requests for
// other shards wait for the loop.
constexpr std::size_t kLargeEntryBytes = 64U << 10;
// A follower queues a batch so often, in a turn that it has anyway. A tick comes to all followers
// of a loop at once: it is only for those that have had no turn for a while (decision 0011).
constexpr Duration kApplyInterval = std::chrono::milliseconds(20);
constexpr Duration kQuietBeforeTick = kApplyInterval / 2;
// So many committed entries do not wait for that.
constexpr std::uint64_t kEntriesLaterMax = 64;
// In election timeouts. Where all stores stall at once, followers have told so by the first.
constexpr int kTimeoutsOfAStall = 2;
constexpr int kTimeoutsOfALongStall = 20;

/// Each shard has its own phase. Else followers that once applied together would do so ever after.
MonotonicTime NextBatchAt(ShardId shard, MonotonicTime now) {
  // Multiples of the golden ratio lie evenly apart (Knuth, TAOCP volume 3, section 6.4).
  const Duration phase = shard.value() * (kApplyInterval * 618'034 / 1'000'000) % kApplyInterval;
  return NextMultiple(now + phase, kApplyInterval) - phase;
}

bool IsLarge(const raft::Entry& entry) {
  return entry.data.size() >= kLargeEntryBytes;
}

/// What a condition met, as far as the outcome tells.
std::string WhatWasFound(const Outcome& outcome, const proto::Condition& condition) {
  if (outcome.write == 0) return "the entry is not as the condition wants it";
  const std::string found = std::to_string(outcome.version.value());
  if (condition.kind() == proto::Condition::IF_PRESENT) return "there is no entry";
  if (condition.kind() == proto::Condition::IF_ABSENT) {
    return "there is an entry already, its version is " + found;
  }
  const std::string wanted = ", expected " + std::to_string(condition.version());
  if (outcome.version == LogIndex()) return "there is no entry" + wanted;
  return "version is " + found + wanted;
}

std::string WhatWasInTheWay(const Outcome& outcome, int operations,
                            const std::vector<proto::Condition>& conditions) {
  const Refusal refusal = outcome.refusal();
  std::string where;
  if (operations > 1) {
    where = "operation " + std::to_string(refusal.operation + 1) + " of " +
            std::to_string(operations) + ": ";
  }
  switch (refusal.why) {
    case Refusal::Why::kNoCounter:
      return where + "the entry holds no decimal number of 64 bits; nothing was changed (put one)";
    case Refusal::Why::kLimit:
      return where + "the counter is " + std::to_string(refusal.counter) +
             " and would pass its limit; nothing was changed";
    case Refusal::Why::kCondition: break;
  }
  const bool known = refusal.operation < conditions.size();
  return where + WhatWasFound(outcome, known ? conditions[refusal.operation] : proto::Condition()) +
         "; nothing was changed (read it again)";
}

std::string WhyRefused(const Outcome& outcome, int operations,
                       const std::vector<proto::Condition>& conditions) {
  switch (outcome.code) {
    case Code::kConditionFailed: return WhatWasInTheWay(outcome, operations, conditions);
    case Code::kNotFound: return "there is no entry; nothing was changed";
    case Code::kTooLarge:
      return "the entries that it touches or returns have more than 8 MiB together; nothing was "
             "changed (write fewer at once)";
    case Code::kSessionExpired:
      return "the shard no longer knows this session or this write of it (open a new session)";
    case Code::kOverloaded: return "the session has too many unfinished writes (slow down)";
    case Code::kUnavailable: return "the session's id is taken (try again)";
    default: return "the write was refused";
  }
}

proto::Response WriteResponse(const AppliedEntry& entry, const PendingWrite& write) {
  const Outcome& outcome = entry.outcome;
  proto::Response response;
  if (outcome.code != Code::kOk) {
    // A refusal by what is there is kept, so no copy of the write happens any more. Of the others
    // an earlier try may have been applied, or a later copy may be.
    const bool is_kept = outcome.code == Code::kConditionFailed ||
                         outcome.code == Code::kNotFound || outcome.code == Code::kTooLarge;
    const Effect effect = is_kept ? Effect::kNotApplied : Effect::kUnknown;
    const std::string why = WhyRefused(outcome, write.operations, write.conditions);
    wire::EncodeStatus(Status(outcome.code, why, effect), response.mutable_error());
  } else if (write.kind == proto::Request::kOpenSession) {
    const bool drawn = write.session != SessionId();
    response.mutable_session_opened()->set_session(drawn ? write.session.value()
                                                         : outcome.version.value());
  } else if (write.kind == proto::Request::kVerifyShard) {
    response.mutable_verify_started()->set_index(outcome.version.value());
  } else {
    response.mutable_written()->set_version(outcome.version.value());
    for (const std::int64_t number : outcome.numbers) {
      response.mutable_written()->add_counters(number);
    }
    for (const proto::Entry& before : entry.previous) {
      *response.mutable_written()->add_previous() = before;
    }
  }
  return response;
}

}  // namespace

bool Replica::IsApplyAwaited() const {
  return raft_.role() != raft::Role::kFollower || writes_.has_proposed() || reads_.awaits_apply() ||
         reads_.Has(ReadQueue::Wait::kAgeProof);
}

// A batch costs less than its entries one by one.
bool Replica::MayApplyLater() const {
  if (IsApplyAwaited()) return false;
  if (apply_queued_) return true;
  return !apply_due_ && raft_.applicable() - raft_.applied() < kEntriesLaterMax &&
         raft_.log().cached_bytes() < kApplyBytesMax;
}

bool Replica::AppliesLate() {
  const LogIndex due = std::exchange(was_applicable_, raft_.applicable());
  return raft_.applied() < due && !IsApplyHeld() && raft_.MayVote();
}

void Replica::TickApply(MonotonicTime now) {
  if (CanApply() && now >= turned_at_ + kQuietBeforeTick) apply_due_ = true;
  // Damage has its own rules.
  apply_lag_.Look(raft_.applied(), IsApplyHeld() ? LogIndex() : raft_.applicable(), now);
  raft_.SetAppliesSlowly(std::max(apply_lag_.lately(), host_->store_stalled_for()) >
                         options_.raft.election_timeout / 2);
  HandOverWhenStalled(now);
}

// [liveness.stalled-apply]
void Replica::HandOverWhenStalled(MonotonicTime now) {
  const Duration store_stalled_for = host_->store_stalled_for();
  const Duration stalled_for = std::max(apply_lag_.waited(), store_stalled_for);
  if (stalled_for <= kTimeoutsOfAStall * options_.raft.election_timeout) return;
  if (!raft_.serving() || raft_.transferring_to()) return;
  const bool is_long = stalled_for > kTimeoutsOfALongStall * options_.raft.election_timeout;
  // An export holds applies up, and the successor would begin it anew.
  const auto has_begun = [](const auto& sender) { return sender.second->has_begun(); };
  if (!is_long && std::ranges::any_of(senders_, has_begun)) return;
  const auto room = is_long ? storage::DiskRoom::kFull : storage::DiskRoom::kEnough;
  const auto does_better = [this, room](NodeId node) {
    const raft::Progress* progress = ProgressOf(ReplicaOn(node));
    return progress != nullptr && !progress->OwesNews(apply_lag_.timed()) &&
           progress->match >= raft_.commit() && host_->RoomOf(node) <= room &&
           !host_->IsUnreachable(node) && !host_->IsShuttingDown(node);
  };
  // Of its whole store the node tells once.
  if (!HandOver(does_better, now) || store_stalled_for > Duration(0)) return;
  const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(stalled_for);
  host_->Say(*this, "hands its role over: committed writes have waited for " +
                        std::to_string(waited.count()) +
                        " ms to be applied here (if that goes on, look at the disk of the data)");
}

void Replica::ApplyOrQueue(MonotonicTime now, Effects* effects) {
  turned_at_ = now;
  if (IsApplyAwaited()) return ApplyCommitted();
  if (apply_queued_ || !CanApply() || (MayApplyLater() && now < next_batch_at_)) return;
  // This piece is likely for the pool, too. Who is behind must not pause between pieces.
  if (behind_after_pool_) return ApplyCommitted();
  apply_queued_ = true;
  effects->applies.push_back({shard_, now});
}

MonotonicTime Replica::ApplyBatch(MonotonicTime now) {
  apply_queued_ = false;
  if (stopped_) return now;
  const bool is_awaited = IsApplyAwaited();  // Since it was queued. Only a turn answers requests.
  if (!is_awaited) ApplyCommitted();
  if (is_awaited || NeedsTurn()) host_->Wake(this);
  const MonotonicTime end = host_->Now();
  NoteBusy(now, end);
  return end;
}

void Replica::ApplyCommitted() {
  apply_due_ = behind_after_pool_ = false;
  if (raft_.commit() == raft_.applied()) return;
  const MonotonicTime now = host_->Now();
  if (CanApply()) next_batch_at_ = NextBatchAt(shard_, now);
  const MonotonicTime end = now + kPassMax;
  writes_.OnCommitted(raft_.commit(), now);  // A change of members may commit, too.
  for (int piece = 0; piece < kPiecesPerPass; ++piece) {
    if (!CanApply()) return;
    if (piece > 0 && host_->Now() >= end) break;
    const LogIndex first = raft_.applied() + 1;
    const LogIndex last = std::min(raft_.applicable(), first + (kApplyEntriesMax - 1));
    const auto entries = raft_.log().Cached(first, last, kApplyBytesMax);
    if (entries.empty() || std::ranges::any_of(entries, IsLarge)) {
      return ApplyInPool(entries, first, last);
    }
    auto applied = machine_->Apply(entries, /*may_wait=*/false);
    if (!applied.ok()) {
      const Code code = applied.status().code();
      if (code != Code::kOverloaded && code != Code::kCorruption) {
        apply_blocked_ = true;
        OnUnapplied(applied.status());
        return;
      }
      return ApplyInPool(entries, first, last);
    }
    OnAppliedEntries(*applied);
  }
  host_->Wake(this);
}

void Replica::ApplyInPool(std::span<const raft::Entry> entries, LogIndex first, LogIndex last) {
  applying_in_pool_ = true;
  struct Work {
    std::vector<raft::Entry> entries;
    Result<std::vector<AppliedEntry>> applied{std::vector<AppliedEntry>()};
  };
  auto work = std::make_shared<Work>();
  work->entries.assign(entries.begin(), entries.end());
  // Nobody waits for followers that replay: all of the node's share one turn [log.replay].
  const void* asker = this;
  if (raft_.IsReplaying() && raft_.role() != raft::Role::kPrimary) asker = log_;
  std::size_t bytes_max = kApplyBytesMax;
  if (replay_spread_.is_awaited()) {
    last = std::min(raft_.applicable(), first + (kPiecesOfAnAwaitedReplay * kApplyEntriesMax - 1));
    bytes_max *= kPiecesOfAnAwaitedReplay;
  }
  InPool(
      [this, self = shared_from_this(), work, first, last, bytes_max] {
        if (work->entries.empty()) {
          auto read = log_->Read(shard_, first, last, bytes_max);
          if (!read.ok()) {
            // Never kCorruption: that is of the data. Whose log is damaged must stop, and is found
            // out at its next start [log.damage].
            work->applied = Status(Code::kIoError, read.status().message());
            return;
          }
          work->entries = *std::move(read);
        }
        const DiskWait::ShortWork is_short;
        work->applied = machine_->Apply(work->entries, /*may_wait=*/true);
        // Damage is believed of a read from disk that fails twice.
        if (work->applied.status().code() == Code::kCorruption) {
          work->applied = machine_->Apply(work->entries, /*may_wait=*/true);
        }
        work->entries.clear();  // Not on the loop.
      },
      [this, self = shared_from_this(), work] {
        applying_in_pool_ = false;
        if (!work->applied.ok()) {
          apply_blocked_ = true;
          // The log of one that was destroyed meanwhile is gone, too.
          if (!stopped_) OnUnapplied(work->applied.status());
          return;
        }
        OnAppliedEntries(*work->applied);
        behind_after_pool_ = CanApply();
        InstallImport();
        host_->Wake(this);
      },
      Pool::kApplies, asker);
}

// An error of a write is final. What cannot be read is this replica's own trouble: nothing more is
// applied until its data are repaired.
void Replica::OnUnapplied(const Status& status) {
  if (status.code() != Code::kCorruption) return host_->OnFatal(status);
  OnDamaged(status);
  host_->Wake(this);  // Also where the damage was known: reads may wait for this apply.
}

void Replica::OnAppliedEntries(const std::vector<AppliedEntry>& applied) {
  session_time_ = machine_->session_time();
  session_count_ = machine_->session_count();
  const ShardTime before = std::exchange(shard_time_, machine_->shard_time());
  const MonotonicTime now = host_->Now();
  if (!raft_.LeadsCaughtUp()) {  // The stamps are another's [expiry.follower-clock].
    if (shard_time_ > before) clock_.Set(now, shard_time_);
    last_stamp_ = std::max(last_stamp_, session_time_);
    if (leads_) host_->Wake(this);  // Writes may wait for this.
  }
  for (const AppliedEntry& entry : applied) {
    if (const auto write = writes_.TakeApplied(entry.index, entry.work_bytes, now)) {
      write->reply(WriteResponse(entry, *write));
    }
  }
  if (writes_.has_unproposed()) host_->Wake(this);  // They were held.
  const LogIndex last = applied.back().index;
  auto cursor = machine_->TakeCursor();
  if (raft_.WasLoggedBeforeStart(last)) cursor.reset();  // [snapshot.verify]
  // A replica that was just made does not know who the members were at so early an index.
  if (const raft::Members& members = raft_.log().MembersAt(last);
      cursor != nullptr && !members.voters.empty() && !stopped_) {
    checksummer_ =
        std::make_shared<ShardChecksummer>(last, shard_time_, members, data_, std::move(cursor));
    ContinueSum(generation_);
  }
  raft_.OnApplied(last);
  age_.OnApplied(last);
}

void Replica::ContinueSum(storage::Generation summed) {
  InPool([checksummer = checksummer_] { checksummer->Step(); },
         [this, self = shared_from_this(), checksummer = checksummer_, summed] {
           if (checksummer != checksummer_)
             return;  // A newer one has begun, or the replica has ended.
           if (!checksummer->done()) return ContinueSum(summed);
           checksummer_.reset();
           const ShardSum& sum = checksummer->sum();
           // Who reads the status takes a sum with an error for damage of the present data.
           const bool is_damaged = checksummer->found_damage() && summed == generation_;
           if (!sum.error.empty() && !is_damaged) {
             return host_->Say(*this, "no sum for a verify, run it again: " + sum.error);
           }
           sum_ = sum;
           if (is_damaged) OnDamaged(Status(Code::kCorruption, sum.error));
         },
         Pool::kChecksums);
}

}  // namespace ringfort::replica
