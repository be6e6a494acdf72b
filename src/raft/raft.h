// Consensus for one shard: a deterministic state machine that reads no clock, starts no thread and
// touches no socket or disk. It is told what happened, and says in a Ready what is to be done.
//
// After Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (the Raft
// paper), and Ongaro's thesis: election (paper 5.2, 5.4.1), pre-vote and CheckQuorum
// (thesis 9.6, 6.2), log replication (paper 5.3), read index and leases (thesis 6.4). Liveness and
// leases rest on heartbeats per pair of nodes, which are not this class's business: the driver
// reports what they tell. Members change by joint consensus (thesis 4), the role is handed over by
// TimeoutNow (thesis 3.10).
//
// The driver, on the one thread that owns the replica, does this after every event:
//
//     raft.Step(now, message)            // or Tick, Propose, OnPersisted, OnPromise, ...
//     if it has become primary: raft.OnProcessDown(member) for every member known to be gone
//     publish raft.follows()            // so that heartbeat acknowledgements name the shard
//     raft.ExtendVoteLockout(promised until)  // read only now [liveness.mark-first]
//     while (raft.HasReady()) {
//       Ready ready = raft.TakeReady(now);
//       send ready.messages
//       store ready.base, ready.hard_state, ready.entries;  when synced:
//           send ready.messages_after_sync;  raft.OnPersisted(now, ready.persist_id)
//       read ready.fetches in the background;  then: raft.OnFetched(...)
//       send ready.snapshots in the background;  then: raft.OnSnapshotSent(...)
//     }
//     apply entries up to raft.applicable(), then raft.OnApplied(index)
//     answer ready.reads once their index is applied
//     tick at raft.next_wakeup(), and soon after raft.NextDeadline(now)
//
// What it relies on [liveness.link]: a connection delivers in order, once, a prefix of what was
// sent, and only to the process that it was made to; what an earlier process of the sender, or an
// earlier connection, sent is dropped once a newer one is known. Without the order, a late refusal
// looks like a disk that forgot, and a healthy follower is quarantined for the term
// (OnAppendReply). Without the rest, a process that forgot its vote can be taken for the one that
// gave it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/byte_budget.h"
#include "base/fifo.h"
#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "raft/log.h"
#include "raft/members.h"
#include "raft/message.h"
#include "raft/progress.h"
#include "raft/ready.h"
#include "raft/roles.h"
#include "raft/types.h"
#include "raft/vote_lockout.h"

namespace ringfort::raft {

struct Options {
  /// A follower that hears nothing of its primary for this long, and a little longer by its rank,
  /// campaigns; a primary that hears nothing of a majority for this long steps down.
  Duration election_timeout = std::chrono::milliseconds(600);
  /// The promise that each heartbeat's acknowledgement makes [lease.sent-not-received].
  Duration lease = std::chrono::milliseconds(200);
  /// The longest promise that any member may have made before this replica object was made.
  Duration longest_promise = std::chrono::milliseconds(200);
  /// How far two clocks may drift apart, as a fraction.
  double clock_drift = 0.01;
  /// False: every read takes a ReadIndex round.
  bool lease_reads = true;
  /// How long to wait for an answer before a probe is sent again.
  Duration retry_after = std::chrono::milliseconds(150);
  /// Entries on their way to one follower, and in one request.
  std::size_t window_bytes_max = 4U << 20;
  std::size_t append_bytes_max = 256U << 10;
  /// Shared with the node's other shards; it outlives the calls. Null: only the window above
  /// counts.
  NodeWindows* node_windows = nullptr;
  /// Entries kept in memory for followers that lag; what everybody has is not kept at all.
  std::size_t cache_bytes_max = 2U << 20;
  /// Beyond that, entries that are not applied yet may stay on a loan: from what all shards of the
  /// node share (null: nothing), and at most so much [log.cache].
  std::shared_ptr<ByteBudget> cache_loans = nullptr;
  std::size_t cache_loan_bytes_max = 32U << 20;
};

/// What a replica remembers from before.
struct Restored {
  HardState hard_state;
  LogBase base;
  LogIndex last;
  std::vector<TermRun> terms;
  std::vector<Entry> members_entries;
  /// The applied mark of the state machine: everything up to it is committed. Within base..last.
  LogIndex applied;
  /// It has given no promise and no vote since this time. kForever: not known.
  MonotonicTime silent_since = kForever;
};

class Raft {
 public:
  /// Its lockout [lease.new-replica], and the wait of a suspect one [log.trusted-again], count from
  /// `now`, or from an earlier Restored::silent_since.
  Raft(Options options, ReplicaId self, Restored restored, Random random, MonotonicTime now);

  // What happened.

  /// A message arrived. Answers count from members only. What a primary or a candidate asks is
  /// heard from anybody: who was away for long does not know the members of now (thesis 4.1).
  void Step(MonotonicTime now, const Message& message);
  /// Time passed. Called at next_wakeup() and after NextDeadline(); more calls do no harm.
  void Tick(MonotonicTime now);
  /// Adds commands to the log; returns the first one's index, or none when this is not the primary.
  /// Or while it hands its role over.
  std::optional<LogIndex> Propose(MonotonicTime now, std::vector<SharedBytes> commands);
  /// Brings a change of members into the log; returns its index. Besides the errors of PlanChange:
  /// kNotPrimary, and kUnavailable while an earlier change is not committed, a new voter has not
  /// caught up, or those who keep up could not end the change.
  Result<LogIndex> ChangeMembers(MonotonicTime now, const MembersChange& change);
  /// Hands the role over to a voter that keeps up. It takes no commands until the other leads: for
  /// an election timeout while it catches up, and for another from TimeoutNow. With that message it
  /// gives up its lease for the rest of the term. kNotPrimary, kUnavailable (not now),
  /// kInvalidArgument (no such voter).
  Status TransferTo(MonotonicTime now, ReplicaId target);
  /// What the Ready with this id stored is synced. Ids come back in order; skipping one reports it
  /// too.
  void OnPersisted(MonotonicTime now, std::uint64_t persist_id);
  /// The state machine has applied everything up to `index`.
  void OnApplied(LogIndex index);
  /// Committed entries wait long for the state machine: a backlog, however few they are.
  void SetAppliesSlowly(bool slowly);
  /// False: the follower is sent nothing from its next command on. Each follower of a new primary
  /// takes them. A change counts from the next tick.
  void SetTakesCommands(ReplicaId follower, bool takes);
  /// Entries that a Fetch asked for; empty when they could not be read (it is tried again later).
  void OnFetched(MonotonicTime now, ReplicaId follower, std::vector<Entry> entries);
  /// Instead: what the follower lacks cannot be read here any more.
  void OnUnreadable(ReplicaId follower);
  /// A snapshot for the follower is being taken, and will hold everything up to `index` at least
  /// (told again, with what it holds, once it is made); the follower has installed it; it did not
  /// come to that (it is tried again later, after pauses that grow).
  void OnSnapshotStarted(ReplicaId follower, LogIndex index);
  void OnSnapshotSent(MonotonicTime now, ReplicaId follower, LogIndex index);
  void OnSnapshotFailed(MonotonicTime now, ReplicaId follower);
  /// A part of a snapshot arrived from the primary of `term`: whether it is to be heeded.
  bool OnSnapshotOffered(MonotonicTime now, ReplicaId from, Term term);
  /// Whether a snapshot that ends so holds anything that is not here. Not on a primary. Damaged:
  /// also one that ends inside the log, for its data.
  [[nodiscard]] bool WantsSnapshot(LogIndex index, Term term) const;
  /// The state machine is now that of a snapshot, which WantsSnapshot. Where the log has no such
  /// entry, it begins anew at `base`. Where it has (`base` then says of it what the log does),
  /// entries and commit stay, and those above are applied again: `kept` is all of them, to be
  /// stored with the base.
  void OnSnapshotInstalled(const LogBase& base, std::vector<Entry> kept = {});
  /// Whether the state machine's data are damaged, and a snapshot would be taken in place of them
  /// now. Told again, it is said to the primary again, should that have missed it. Damaged ends by
  /// OnSnapshotInstalled.
  void OnDamaged(bool wants_snapshot);
  /// The member's node, being `incarnation`, says that it has no such replica: none, or one with a
  /// lower id, which the member is to replace. It gets another, as a learner. False: that
  /// changes nothing.
  bool OnAbsent(ReplicaId member, Incarnation incarnation);
  /// A node heartbeat of the primary's node listed this shard in `term`. `now` is when it came:
  /// here and in OnPromise that may be before the time of an earlier call.
  void OnHeartbeat(MonotonicTime now, ReplicaId primary, Term term);
  /// The primary's process is gone, or its node no longer lists this shard [liveness.unlisted]:
  /// elect another soon.
  void OnPrimaryDown(MonotonicTime now);
  /// A member acknowledged, without naming this shard, the heartbeat sent at `sent_at` that listed
  /// it in `term`.
  void OnPromise(MonotonicTime now, ReplicaId from, Term term, MonotonicTime sent_at);
  /// A member named this shard as not followed; `term` is its own.
  void OnReportedNotFollowing(MonotonicTime now, ReplicaId from, Term term);
  /// The connection to the member was made anew [liveness.wake]: what was on its way may be lost,
  /// and the process may be another one.
  void OnConnected(MonotonicTime now, ReplicaId member);
  /// The member's process is gone (refused on reconnecting, or another boot number; then
  /// OnConnected follows): nothing is sent to it as a follower until OnConnected. A new primary
  /// takes all members for connected: call OnProcessDown for every member known to be gone when the
  /// replica becomes primary.
  void OnProcessDown(ReplicaId member);
  /// The next pre-vote begins then, with the pauses of a first one. False: none is under way.
  bool RepeatPreVoteAt(MonotonicTime when);
  /// This node may not lead (its disk is stalled): steps down if primary.
  void StepDown(MonotonicTime now);
  /// The replica, or its node, promised not to elect another before `until`: to that primary in
  /// that term, where it is said; then a transfer from it in that term sets the promise aside.
  void ExtendVoteLockout(MonotonicTime until, ReplicaId to = ReplicaId(), Term term = Term());
  /// In which format this primary writes lists of members from now on, where they are not of a
  /// newer one already. Every member must understand it.
  void SetMembersFormat(MembersFormat format) { members_format_ = format; }
  /// Allows the log to begin after `index`, which is applied and flushed.
  void TruncatePrefix(LogIndex index) { log_.TruncatePrefix(index); }

  // Reads (thesis 6.4).

  /// The index that a linearizable read arriving now must see applied, where a lease proves it at
  /// once. `now` was read after the read arrived [lease.judged-at-read].
  [[nodiscard]] std::optional<LogIndex> ReadByLease(MonotonicTime now) const;
  /// Whether such a read may be answered from what is applied now, also where more is committed
  /// [lease.read-applied]. The driver tells nobody of an entry before it is applied.
  [[nodiscard]] bool MayReadApplied(MonotonicTime now) const;
  /// A read waits on that follower: it hears of the commit index now, not with a tick, and also of
  /// what is not synced here.
  void SendCommit(MonotonicTime now, ReplicaId follower);
  /// Asks for a ReadIndex round; the id comes back in Ready::reads. Only on a primary. All queued
  /// reads are forgotten when it stops being one: the driver sees that by role() and term().
  /// Until it serves, they all get the same id: that may never end [node.bounded].
  std::uint64_t QueueRead(MonotonicTime now);
  /// How many ids have not come back yet.
  [[nodiscard]] std::size_t queued_reads() const { return reads_.waiting.size(); }

  // What is to be done.

  [[nodiscard]] bool HasReady() const {
    return !next_.messages.empty() || !next_.messages_after_sync.empty() || next_.stores() ||
           hard_state_changed_ || !next_.fetches.empty() || !next_.snapshots.empty() ||
           !next_.reads.empty() || leading_.replicate_wanted;
  }
  Ready TakeReady(MonotonicTime now);
  /// When Tick wants to be called on time: a failover waits for it.
  [[nodiscard]] MonotonicTime next_wakeup() const;
  /// Until then, or the next event, a tick sends and stores nothing. It may come some tens of
  /// milliseconds later. `now` or earlier: tick again after such a pause.
  [[nodiscard]] MonotonicTime NextDeadline(MonotonicTime now) const;

  // How things stand.

  [[nodiscard]] Role role() const { return role_; }
  [[nodiscard]] Term term() const { return hard_state_.term; }
  /// The primary of the current term, as far as known; 0 unknown.
  [[nodiscard]] ReplicaId primary() const { return primary_; }
  [[nodiscard]] LogIndex commit() const { return commit_; }
  [[nodiscard]] LogIndex applied() const { return applied_; }
  [[nodiscard]] LogIndex durable() const { return durable_; }
  /// Entries up to here are committed and synced here: the state machine may have them
  /// [log.apply-durable].
  [[nodiscard]] LogIndex applicable() const { return commit_ < durable_ ? commit_ : durable_; }
  [[nodiscard]] bool suspect() const { return hard_state_.suspect; }
  [[nodiscard]] bool damaged() const { return damaged_; }
  [[nodiscard]] bool applies_slowly() const { return applies_slowly_; }
  /// A primary that has committed in its term: it can answer [lease.first-commit].
  [[nodiscard]] bool serving() const {
    return role_ == Role::kPrimary && commit_ >= leading_.term_start;
  }
  /// A primary that has applied all entries of earlier terms.
  [[nodiscard]] bool LeadsCaughtUp() const {
    return role_ == Role::kPrimary && applied_ + 1 >= leading_.term_start;
  }
  /// A voter that has had, at some moment of this term, all that it knew to be committed, and whose
  /// replay is over. No rule of safety rests on it.
  [[nodiscard]] bool HasCaughtUp() const;
  /// It has yet to apply committed entries that its log had at its start [log.replay]. Never of a
  /// damaged one, which may not be able to.
  [[nodiscard]] bool IsReplaying() const;
  /// How many entries of that log it has yet to apply, committed or not. 0 of a damaged one.
  [[nodiscard]] std::uint64_t entries_to_replay() const {
    return applied_ < last_at_start_ && !damaged_ ? last_at_start_ - applied_ : 0;
  }
  [[nodiscard]] bool WasLoggedBeforeStart(LogIndex index) const { return index <= last_at_start_; }
  /// The term in which this follower follows a primary [liveness.follow]: term synced, and the
  /// primary told.
  [[nodiscard]] std::optional<Term> follows() const {
    return role_ == Role::kPrimary || suspect() ? std::nullopt : following_.follows;
  }
  /// What was committed here is not what its primary has: its data are to be made anew.
  [[nodiscard]] bool diverged() const {
    return term() > Term() && following_.diverged_in == term();
  }
  [[nodiscard]] const Members& members() const { return log_.members(); }
  /// How often an operator has begun the shard anew (raft/recovery.h). Does not change.
  [[nodiscard]] std::uint64_t epoch() const { return members().epoch; }
  [[nodiscard]] const Log& log() const { return log_; }
  /// Whether the replica votes.
  [[nodiscard]] bool MayVote() const;
  /// The log after this is needed by a follower that is getting a snapshot, or got one and catches
  /// up; none: by nobody.
  [[nodiscard]] std::optional<LogIndex> kept_for_snapshots(MonotonicTime now) const;
  [[nodiscard]] const std::map<ReplicaId, Progress>& progress() const { return leading_.progress; }
  [[nodiscard]] ReplicaId self() const { return self_; }
  [[nodiscard]] MonotonicTime vote_lockout() const { return lockout_.until(); }
  /// To whom the role is being handed over; that may be this replica itself [lease.regained].
  [[nodiscard]] std::optional<ReplicaId> transferring_to() const {
    return leading_.transfer ? std::optional(leading_.transfer->target) : std::nullopt;
  }
  /// It has led until a moment ago, and stands only to have a lease again [lease.regained].
  [[nodiscard]] bool succeeds_itself() const {
    return role_ == Role::kCandidate && campaign_.transfer_from == self_;
  }
  /// The voter to hand the role over to: connected and whole; if possible with little to receive
  /// and no backlog to apply; then with the longest log. None when nobody keeps up.
  [[nodiscard]] ReplicaId BestSuccessor(
      const std::function<bool(const Member&)>& may_lead = nullptr) const;
  /// Nothing is under way and everybody who can be reached knows so: until something happens, no
  /// message of this shard and no tick is needed [liveness.quiesce]. Who gives
  /// `is_unreachable` ticks again once such a follower can be reached [liveness.unreachable].
  [[nodiscard]] bool IsQuiesced(
      const std::function<bool(ReplicaId)>& is_unreachable = nullptr) const;
  /// Every member has the log up to here, synced and committed, so that it may be cut there. Never
  /// decreases.
  [[nodiscard]] LogIndex replicated_to_all() const { return replicated_to_all_; }
  /// Whether a heartbeat or message of the primary was heard within the election timeout.
  [[nodiscard]] bool HasLivePrimary(MonotonicTime now) const;
  [[nodiscard]] bool HasLease(MonotonicTime now) const;

 private:
  /// So many small entries are applied in about 5 ms, and a node takes over many shards at once.
  static constexpr std::uint64_t kBacklogEntriesMax = 1024;

  // deadlines.cc
  /// It serves, and no transfer, read or change of members is under way.
  [[nodiscard]] bool IsSteadyPrimary() const;
  [[nodiscard]] MonotonicTime RetryDeadline(MonotonicTime now, const Progress& progress) const;

  // election.cc
  void BecomeFollower(MonotonicTime now, Term term, ReplicaId primary);
  void StartPreVote(MonotonicTime now);
  void StartElection(MonotonicTime now, ReplicaId transfer_from);
  void BecomePrimary(MonotonicTime now);
  void AskForVotes(MonotonicTime now, bool pre_vote);
  void OnVoteRequest(MonotonicTime now, const Message& message, const VoteRequest& request);
  void OnVoteReply(MonotonicTime now, const Message& message, const VoteReply& reply);
  [[nodiscard]] bool ElectionWon() const;
  [[nodiscard]] Duration ElectionPause();
  [[nodiscard]] Duration RankPause(Duration step);
  [[nodiscard]] Duration RoundPause(Duration first);
  void HeardOfPrimary(MonotonicTime now, ReplicaId primary);
  [[nodiscard]] MonotonicTime QuorumHeardAt(MonotonicTime now) const;
  void CheckQuorum(MonotonicTime now);
  [[nodiscard]] Progress FirstProgress(MonotonicTime now, NodeId node) const;

  // membership.cc
  void AppendMembersEntry(MonotonicTime now, Members next);
  void UpdateProgress(MonotonicTime now);
  void MaintainMembers(MonotonicTime now);
  void StartChange(MonotonicTime now, const MembersChange& change);
  [[nodiscard]] std::optional<MembersChange> NextRepair() const;
  [[nodiscard]] Incarnation IncarnationOf(ReplicaId id) const;
  [[nodiscard]] bool HoldsWithout(const Members& next, ReplicaId lost) const;
  /// Whether one of them keeps up and has whole data.
  [[nodiscard]] bool HasWhole(const std::vector<Member>& voters) const;
  void CountRounds(MonotonicTime now);

  // transfer.cc
  void ContinueTransfer(MonotonicTime now);
  /// Only a new term gives this primary a lease again.
  [[nodiscard]] bool LacksLease() const { return options_.lease_reads && leading_.lease_given_up; }
  void RegainLease(MonotonicTime now);
  [[nodiscard]] bool MayRegainLease(MonotonicTime now) const;
  void StepAside(MonotonicTime now);
  void OnTimeoutNow(MonotonicTime now, const Message& message);

  // replication.cc and snapshots.cc
  void OnAppendReply(MonotonicTime now, const Message& message, const AppendReply& reply);
  void AppendOwn(std::vector<Entry> entries);
  void Replicate(MonotonicTime now);
  void ReplicateTo(MonotonicTime now, ReplicaId follower, Progress& progress);
  [[nodiscard]] std::size_t AppendBytesFor(const Progress& progress) const;
  /// As far as the follower takes them.
  void SendEntries(MonotonicTime now, ReplicaId follower, Progress& progress,
                   std::vector<Entry> entries);
  [[nodiscard]] LogIndex CommitToSend() const;
  void SendAppend(MonotonicTime now, ReplicaId follower, Progress& progress,
                  std::vector<Entry> entries);
  void AppendAnew(MonotonicTime now, ReplicaId follower, Progress& progress);
  void AdvanceCommit(MonotonicTime now);
  void CommitTo(LogIndex index);
  void RetryReplication(MonotonicTime now);
  void OrderSnapshot(MonotonicTime now, ReplicaId follower, Progress& progress);
  /// From a snapshot on, which ends at `has`; and with each acknowledgement.
  void BeginCatchUp(MonotonicTime now, Progress& progress, LogIndex has) const;
  void WatchCatchUp(MonotonicTime now, Progress& progress) const;
  void TellAgain();
  [[nodiscard]] bool HasApplyBacklog() const;
  [[nodiscard]] LogIndex HeldByAll() const;
  void EvictCache();
  void BoundCache();

  // following.cc
  void OnAppendRequest(MonotonicTime now, const Message& message, const AppendRequest& request);
  [[nodiscard]] bool Contradicts(const AppendRequest& request) const;
  void Refuse(const AppendRequest& request, bool diverged);
  void ForgetUnstored(LogIndex from);
  void AcceptUpTo(LogIndex match);
  void BecomeSureIfCaughtUp(MonotonicTime now);

  // reads.cc
  void OnReadProbe(MonotonicTime now, const Message& message, const ReadProbe& probe);
  void OnReadProbeReply(MonotonicTime now, const Message& message, const ReadProbeReply& reply);
  void StartRound(MonotonicTime now);
  [[nodiscard]] bool RoundConfirmed(std::uint64_t round) const;
  void ConfirmToSuspect(MonotonicTime now);
  void StartReadRound(MonotonicTime now);
  void FinishReads(MonotonicTime now);
  [[nodiscard]] MonotonicTime LeaseUntil(MonotonicTime now) const;

  // raft.cc
  void SetHardState(Term term, ReplicaId vote);
  void Send(ReplicaId to, Body body) { SendIn(hard_state_.term, to, std::move(body)); }
  void SendIn(Term term, ReplicaId to, Body body);
  void SendAfterSync(ReplicaId to, Body body);
  [[nodiscard]] bool IsMember(ReplicaId id) const;
  [[nodiscard]] bool MayCampaign() const;
  Progress* FindProgress(ReplicaId id);

  Options options_;
  ReplicaId self_;
  MembersFormat members_format_ = MembersFormat::kPlain;
  Random random_;

  /// Synced before any message that depends on it: those are among next_.messages_after_sync.
  HardState hard_state_;
  bool hard_state_changed_ = false;
  Log log_;
  BudgetShare cache_loan_{options_.cache_loans.get()};

  Role role_ = Role::kFollower;
  ReplicaId primary_;
  /// Never decreases.
  LogIndex commit_;
  /// Decreases only when a snapshot takes the place of damaged data. <= commit_ and <= durable_.
  LogIndex applied_;
  /// The log is synced here up to this index. Decreases only when a suffix is replaced.
  LogIndex durable_;
  LogIndex last_at_start_;
  LogIndex replicated_to_all_;
  /// The state machine's data are damaged; and a snapshot would be taken in place of them.
  bool damaged_ = false;
  bool wants_snapshot_ = false;
  bool applies_slowly_ = false;
  VoteLockout lockout_;

  Following following_;
  Campaign campaign_;
  Leading leading_;
  ReadRounds reads_;

  /// What is gathered for the next TakeReady, but for the hard state.
  Ready next_;
  std::uint64_t next_persist_id_ = 1;
  /// Entries handed out to be stored, until they are synced; clamped when a suffix is replaced.
  struct Storing {
    std::uint64_t persist_id;
    LogIndex last;
  };
  Fifo<Storing> storing_;
};

}  // namespace ringfort::raft
