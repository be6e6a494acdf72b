// One replica of one shard: drives its Raft core, stores, sends, applies and answers.
//
// It lives on one event loop. Events (messages, requests, finished syncs, ticks) change the core or
// wait in the mailbox, and ask the host for a turn where there is work for one; a turn does for all
// of them what raft/raft.h says, and leaves its effects for the host to carry out together with
// other replicas' effects: one log write and one message per peer for all shards of a loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "base/fifo.h"
#include "base/ids.h"
#include "base/stall_watch.h"
#include "base/time.h"
#include "env/loop.h"
#include "env/transport.h"
#include "raft/raft.h"
#include "replica/age_proof.h"
#include "replica/apply_lag.h"
#include "replica/effects.h"
#include "replica/host.h"
#include "replica/liveness_cell.h"
#include "replica/load_meter.h"
#include "replica/opening_rate.h"
#include "replica/read_queue.h"
#include "replica/reader.h"
#include "replica/repair_slot.h"
#include "replica/replay_spread.h"
#include "replica/replica_options.h"
#include "replica/request.h"
#include "replica/shard_checksummer.h"
#include "replica/shard_clock.h"
#include "replica/snapshot_receiver.h"
#include "replica/snapshot_sender.h"
#include "replica/state_machine.h"
#include "replica/write_queue.h"
#include "ringfort/client.pb.h"
#include "ringfort/peer.pb.h"
#include "storage/disk_room.h"
#include "storage/log_store.h"
#include "storage/shard_store.h"

namespace ringfort::replica {

/// Held by its host, and by whatever is under way for it in the pool or on the disk.
class Replica : public std::enable_shared_from_this<Replica> {
 public:
  /// `restored.applied` must be `data`'s applied mark. Without a machine the data are lost, which
  /// data->damage() says (LostData): the replica has its log, and is repaired.
  Replica(ReplicaOptions options, ShardId shard, ReplicaId self, storage::Generation generation,
          raft::Restored restored, std::shared_ptr<storage::ShardData> data,
          std::unique_ptr<StateMachine> machine, storage::LogStore* log, storage::ShardStore* store,
          LivenessCell* cell, Host* host, Random random);
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // Events. Each may ask the host for a turn.

  void Submit(Request request);
  /// Takes a get that has nothing to wait for, and needs no turn; false: it is for Submit. `now`
  /// was read after it had arrived: the lease is judged by it.
  bool TryGet(Request* get, MonotonicTime now);
  /// Answers a get that is within the limits and need not wait; else takes it as a
  /// request. `times.began` is as `now` above, `times.ended` is now. Who has the loop accounts for
  /// it by NoteBusy.
  void Get(const wire::PointRequest& get, const ReadTimes& times, PointCaller* caller);
  /// Proposes a put that is within the limits, unless it has to wait or is to be refused: then it
  /// is taken as a request. `times.proposed` is now. It is accounted for as a get is. Not from
  /// inside a reply: a turn may be about to propose at the same index.
  void Put(const wire::PointRequest& point, const WriteTimes& times, MonotonicTime deadline,
           PointCaller* caller);
  void NoteBusy(MonotonicTime begin, MonotonicTime end) { load_.SpentOnLoop(end - begin, end); }
  void Receive(const env::PeerIdentity& from, const raft::Message& message, MonotonicTime now);
  /// The messages that have waited for it go to `effects`; mostly no turn is needed then.
  void OnStored(std::uint64_t persist_id, MonotonicTime now, Effects* effects);
  void Tick(MonotonicTime now);
  void OnHeartbeat(NodeId primary, Term term, MonotonicTime now);
  void OnPromise(const env::PeerIdentity& from, Term term, MonotonicTime sent_at,
                 MonotonicTime now);
  /// That node does not follow: its replica `hosted`, 0 for none, is in `term`, it said to the
  /// heartbeat of `sent_at`.
  void OnReportedNotFollowing(const env::PeerIdentity& from, Term term, ReplicaId hosted,
                              MonotonicTime sent_at, MonotonicTime now);
  /// A replica that hears no primary asks whether it is still a member; a primary says that it is
  /// not, and others bear witness [member.removal].
  void OnStaleReplicaQuestion(NodeId from, ReplicaId stale, MonotonicTime now);
  /// A follower asks up to where a read must see the log applied; and what it is told.
  void OnReadIndexRequest(NodeId from, const proto::ReadIndexRequest& question);
  void OnReadIndexReply(NodeId from, const proto::ReadIndexReply& reply);
  /// False: nobody has asked.
  bool OnStaleReplicaAnswer(NodeId from, const proto::StaleReplicaAnswer& answer,
                            MonotonicTime now);
  /// Node `by` has data for a replica with a higher id, which is to take this one's place. False:
  /// not before others confirm that this one was replaced; they are asked.
  bool GivesWay(NodeId by, MonotonicTime now);
  /// A part of a snapshot for this replica, or the answer to one that it sends.
  void OnSnapshot(const env::PeerIdentity& from, proto::SnapshotMessage message);
  /// The node's process is gone.
  void OnNodeDown(NodeId node, MonotonicTime now);
  /// The node led this shard in `term` and no longer lists it.
  void OnUnlisted(NodeId node, Term term, MonotonicTime now);
  void OnNodeConnected(NodeId node, MonotonicTime now);
  void StepDown(MonotonicTime now);
  /// The data up to `flushed` is in files: forgets the log up to there, as far as no member needs
  /// it. `pressed`: there is no room for those who lag, they will get a snapshot. Of damaged
  /// data see decision 0012.
  void CompactLog(LogIndex flushed, bool pressed);
  /// The base that CompactLog would give the log; none where it would stay.
  [[nodiscard]] std::optional<raft::LogBase> LogCutAt(LogIndex flushed, bool pressed) const;

  /// A part of its data cannot be read, `status` (a kCorruption) says why: it is repaired.
  void OnDamaged(const Status& status);
  /// The same, if the store has found it out by itself. Also of a silent replica, now and then.
  void NoticeDamage();
  /// Now and then. A primary that nobody writes to moves the shard's time where entries in files
  /// have ended, so that their space comes back [node.reclaim].
  void NoticeEnds(MonotonicTime now);

  // What operators, and a node that stops, ask for.

  /// Hands the role over to the replica on that node; see raft::Raft::TransferTo.
  Status TransferTo(NodeId node, MonotonicTime now);
  /// Hands the role over to whoever keeps up best, of the nodes that may lead. True: it is under
  /// way, or there is no role to hand over.
  bool HandOver(const std::function<bool(NodeId)>& may_lead, MonotonicTime now);
  /// Of a primary: the best room that a majority of voters has [node.disk-reserve].
  [[nodiscard]] storage::DiskRoom MajorityRoom() const;
  /// Whether HandOver would choose one that has much left to apply [log.successor-applied].
  [[nodiscard]] bool SuccessorHasBacklog(const std::function<bool(NodeId)>& may_lead) const;
  /// The role was handed over, and nobody who leads is followed yet.
  [[nodiscard]] bool AwaitsSuccessor() const {
    return handed_to_ != ReplicaId() && !raft_.follows() && raft_.role() != raft::Role::kPrimary;
  }
  /// See raft::Raft::ChangeMembers.
  Result<LogIndex> ChangeMembers(const raft::MembersChange& change, MonotonicTime now);
  /// A step of a move, from the meta group's primary. Why it was refused, if it was, stands in the
  /// next report.
  void ApplyOrder(const proto::ShardOrder& order, MonotonicTime now);
  /// Of a primary, for the meta group's.
  void FillReport(proto::LedReport* report, MonotonicTime now);
  /// About so many bytes its data take: as of their last change, or of a minute ago.
  std::uint64_t DataBytes(MonotonicTime now);
  /// Nobody leads the shard, and this voter with those on `nodes` could elect somebody, who may
  /// need it then.
  [[nodiscard]] bool AwaitsElection(const std::vector<NodeId>& nodes, MonotonicTime now) const;
  /// How long it has event loops and threads of the pool: nanoseconds a second.
  std::uint64_t Load(MonotonicTime now) { return load_.NanosecondsPerSecond(now); }
  /// Of a voter: it leads, or follows and has what it acknowledged.
  [[nodiscard]] bool IsSettled() const;
  /// Whether this voter has not yet applied what it could have applied at the call before. As a
  /// primary it would serve nobody until it has. Not of a damaged one, which never leads.
  bool AppliesLate();
  /// Whether this replica leads, and without that node's replica no majority of voters is heard of
  /// and caught up [shutdown.needed]. (Of who vanishes without a word, a shard without writes hears
  /// nothing.)
  [[nodiscard]] bool Needs(NodeId node, const std::function<bool(NodeId)>& is_heard) const;

  /// Does what is to be done. The host calls it after Wake, and carries out the effects. `now` was
  /// read after the last request had arrived: leases are judged by it. Returns when it ended, so
  /// that one reading of the clock serves two turns.
  MonotonicTime ReadyPass(MonotonicTime now, Effects* effects);
  /// Applies what no request waits for (Effects::applies). Returns when it ended.
  MonotonicTime ApplyBatch(MonotonicTime now);

  /// Answers everything that waits, and all that comes later, with kNotPrimary: the node stops,
  /// another takes over.
  void Stop();

  /// Describes it to who would begin the shard anew from one copy. Its node fills in the rest.
  void FillCopy(proto::ShardCopy* copy, MonotonicTime now) const;

  [[nodiscard]] ShardId shard() const { return shard_; }
  [[nodiscard]] const raft::Raft& raft() const { return raft_; }
  /// As ReplaySpread::IsLong.
  [[nodiscard]] bool HasLongReplay() const { return replay_spread_.IsLong(); }
  [[nodiscard]] const std::shared_ptr<storage::ShardData>& data() const { return data_; }
  [[nodiscard]] ReplicaId self() const { return raft_.self(); }
  [[nodiscard]] storage::Generation generation() const { return generation_; }
  [[nodiscard]] Duration apply_lag() const { return apply_lag_.lately(); }
  /// Of its data a part cannot be read.
  [[nodiscard]] bool is_damaged() const { return !damage_.empty(); }
  /// Nothing is under way: until an event comes it needs no turn and no tick.
  [[nodiscard]] bool IsQuiesced() const;
  /// Right after a tick: as raft::Raft::NextDeadline, for all that waits here.
  [[nodiscard]] MonotonicTime NextDeadline(MonotonicTime now) const;
  /// Where the member is, or a stranger that was heard of; 0: nobody knows.
  [[nodiscard]] NodeId NodeOf(ReplicaId id) const;
  /// The nodes of the other members.
  [[nodiscard]] std::vector<NodeId> PeerNodes() const;
  /// The primary that its status names; 0: none. A voter that misses it shows as a candidate. A
  /// learner never campaigns, so it names none then.
  [[nodiscard]] NodeId NamedPrimary(MonotonicTime now) const;
  /// With its hottest keys as far as they fit in `hot_key_bytes`, from which they are subtracted.
  void FillStatus(proto::ReplicaStatus* status, MonotonicTime now, std::size_t* hot_key_bytes);

 private:
  struct AfterSync {
    std::uint64_t persist_id;
    bool stores;
    /// Of the entries that it stores; 0: none.
    LogIndex last;
    std::vector<raft::Message> messages;
  };

  // replica.cc: the turn.
  void PublishFollows();
  void PublishRole(MonotonicTime now);
  void CarryOut(raft::Ready&& ready, MonotonicTime now, Effects* effects);
  void Fetch(const raft::Fetch& fetch);
  void Send(std::vector<raft::Message>&& messages, Effects* effects) const;
  /// The term in which the core leads; leads_ follows with the next turn.
  [[nodiscard]] std::optional<Term> LedTerm() const;
  /// Of an event that has changed nothing but the core: whether a turn would do anything.
  [[nodiscard]] bool NeedsTurn() const;
  /// As Host::RunInPool; the time that `work` takes counts as this shard's.
  void InPool(env::Task work, env::Task then, Pool pool = Pool::kRequests,
              const void* asker = nullptr);

  // members.cc: who takes part, and who no longer does.
  void AskWhetherMember(MonotonicTime now);
  void AskMembers(MonotonicTime now);
  void RepeatPreVoteAt(MonotonicTime when, MonotonicTime now);
  /// No read, apply, snapshot or repair is under way.
  [[nodiscard]] bool WaitsOnlyForRaft() const;
  void AnswerStaleReplica(NodeId node, ReplicaId stale, bool witness);
  /// Whether so many nodes say that this replica was removed, and one of them at least is a member
  /// by the log or by the map.
  [[nodiscard]] bool IsRemovedBy(std::size_t witnesses) const;
  /// A member that keeps up, whose data are whole.
  [[nodiscard]] bool IsWhole(ReplicaId id) const;
  [[nodiscard]] Result<raft::MembersChange> ChangeOf(const proto::ShardOrder& order) const;
  [[nodiscard]] Status CheckHealth(const raft::MembersChange& change) const;

  [[nodiscard]] ReplicaId ReplicaOn(NodeId node) const;
  /// 0 where another directory than that one was the member.
  [[nodiscard]] ReplicaId ReplicaOf(const env::PeerIdentity& peer) const;
  [[nodiscard]] const raft::Progress* ProgressOf(ReplicaId id) const;
  /// Whether that directory may speak for the replica: it is the member's, or the replica is none.
  [[nodiscard]] bool IsGenuine(ReplicaId id, const env::PeerIdentity& from) const;
  /// Of one that IsGenuine.
  void NoteUnknownReplica(ReplicaId id, NodeId node);

  // damage.cc
  void NoteDamage(const Status& status);
  void SayDamage();
  void ContinueRepair(MonotonicTime now);
  [[nodiscard]] bool LacksRoomForRepair() const;
  /// No repair can begin as things are: it leads, or its disk has no room.
  [[nodiscard]] bool IsRepairStuck() const;
  [[nodiscard]] std::string RepairWaitsFor() const;
  /// Of a read that failed: its data are damaged, and who asks another may get an answer.
  bool IsReadElsewhere(const Status& status);

  // snapshots.cc
  RunInPool RunnerIn(Pool pool);
  bool SendSnapshot(NodeId to, proto::SnapshotMessage message);
  void SendSnapshot(const raft::SnapshotOrder& order);
  void OnSnapshotDone(ReplicaId follower, const Status& status, const raft::LogBase& base);
  [[nodiscard]] bool IsExhausted(ReplicaId follower) const;
  [[nodiscard]] bool LacksRoomForSnapshot(ReplicaId follower) const;
  void RunSenders();
  std::unique_ptr<SnapshotReceiver> MakeReceiver();
  void OpenImported(const raft::LogBase& base, storage::Generation generation);
  struct Import;
  void InstallImport();
  /// A snapshot is on its way here. One that has stopped has no receiver, and is still asked.
  [[nodiscard]] bool IsReceiving() const { return receiver_ != nullptr && !receiver_->idle(); }
  [[nodiscard]] bool CanInstall(const Import& import) const;
  void Install(const Import& import, std::vector<raft::Entry> kept);
  void DropImport(const Status& status);
  void FinishInstall(std::uint64_t stored);

  // repair.cc
  struct Repair;
  /// The import takes the place of damaged data, under the log as it is.
  [[nodiscard]] bool KeepsLog(const Import& import) const;
  void StartRepair();
  void ReadRestOfLog(const std::shared_ptr<Repair>& repair);
  void FinishRepair(const std::shared_ptr<Repair>& finished);

  // requests.cc
  void FailPending();
  void ExpireRequests(MonotonicTime now);
  [[nodiscard]] proto::Response NotPrimary(Effect effect) const;

  // reads.cc
  void SubmitRead(Request read);
  [[nodiscard]] bool HasRoomForRead() const {
    return reads_.size() + reads_in_pool_ < options_.waiting_reads_max;
  }
  /// Nothing more is applied, so this replica may never have what they ask for.
  void RefuseForDamage(const std::vector<Request>& reads);
  /// Whether a read that the data can answer has nothing else to wait for.
  [[nodiscard]] bool MayReadAtOnce() const;
  /// Whether the data as they are now answer a linearizable read that arrived before `now`.
  [[nodiscard]] bool MayReadApplied(MonotonicTime now) const;
  /// The same for a get of any consistency, and why they do.
  [[nodiscard]] std::optional<ReadWay> WayOf(const wire::PointRequest& get,
                                             MonotonicTime now) const;
  /// Its data may be wrong, so that it sends even a read of any age elsewhere.
  [[nodiscard]] bool RefusesStaleReads() const;
  void StartReads(MonotonicTime now);
  void FinishReads(MonotonicTime now);
  void AnswerNow(Request request, MonotonicTime now);
  struct PoolRead;
  void AnswerInPool(Request request);
  void AnswerInPool(const std::shared_ptr<PoolRead>& read);
  void OnReadInPool(const std::shared_ptr<PoolRead>& read);
  [[nodiscard]] ReadTime TimeAt(MonotonicTime now);
  [[nodiscard]] ShardTime ReadClock(MonotonicTime now);
  [[nodiscard]] ReadTime TimeOf(const Request& read, MonotonicTime now);
  /// Memory gave no answer to the read: by an error, or, where `status` is ok, by ReadTime.
  void OnUnanswered(Request read, const Status& status);
  /// The read has found what has expired by the clock alone.
  void AwaitTime(Request read);
  /// Moves the shard's time past what such reads have found.
  void MoveTime(MonotonicTime now);
  /// None: it does not lead.
  std::optional<LogIndex> ProposeTime(MonotonicTime now);
  /// To a read that failed.
  proto::Response UnreadResponse(const Status& status);
  void NoteEnd(const Request& read, const ReadTimes& times);

  // bounded_reads.cc
  static bool IsBounded(const proto::Request& request);
  void SubmitBounded(Request read);
  void FinishBoundedReads(MonotonicTime now);

  // writes.cc
  void SubmitWrite(Request write);
  /// Whether a put has nothing to wait for, and nothing speaks against it.
  [[nodiscard]] bool MayPutAtOnce() const;
  void ProposeWrites(MonotonicTime now);
  /// Of traced writes: which followers have them now.
  void NoteFollowers(MonotonicTime now);
  /// What the disks allow that an entry needs: the own, and those of the best majority.
  [[nodiscard]] storage::DiskRoom Room() const;
  void WatchCommit(MonotonicTime now);
  /// Why a write cannot be proposed now; none: it can.
  [[nodiscard]] std::optional<proto::Response> Refusal(const Request& request,
                                                       storage::DiskRoom room,
                                                       MonotonicTime now) const;
  /// Without a body, with the times that all commands of one pass share.
  [[nodiscard]] wire::Command StampedCommand(MonotonicTime now);
  /// Gives such a command its body. Notes in `write` what its answer needs.
  [[nodiscard]] SharedBytes MakeCommand(const Request& asked, wire::Command command,
                                        PendingWrite* write);
  /// The shard's time, and the level that it takes to read a command that has it.
  void StampTime(MonotonicTime now, wire::Command* command);

  // apply.cc: the state machine.
  void TickApply(MonotonicTime now);
  void HandOverWhenStalled(MonotonicTime now);
  void ApplyOrQueue(MonotonicTime now, Effects* effects);
  void ApplyCommitted();
  /// By damage, or for a repair, which ends only between two applies [member.repair-in-place].
  [[nodiscard]] bool IsApplyHeld() const {
    return apply_blocked_ || (repairs_in_pool_ && raft_.role() != raft::Role::kPrimary);
  }
  [[nodiscard]] bool CanApply() const {
    return raft_.applicable() > raft_.applied() && !applying_in_pool_ && !IsApplyHeld();
  }
  [[nodiscard]] bool IsApplyAwaited() const;
  [[nodiscard]] bool MayApplyLater() const;
  /// No entries: they are read from the log.
  void ApplyInPool(std::span<const raft::Entry> entries, LogIndex first, LogIndex last);
  void OnUnapplied(const Status& status);
  void OnAppliedEntries(const std::vector<AppliedEntry>& applied);
  void ContinueSum(storage::Generation summed);

  const ReplicaOptions options_;
  const ShardId shard_;
  storage::Generation generation_;
  raft::Raft raft_;
  std::shared_ptr<storage::ShardData> data_;
  /// On the loop, or on the pool while applying_in_pool_. Null: the data are lost.
  std::shared_ptr<StateMachine> machine_;
  storage::LogStore* log_;
  storage::ShardStore* store_;
  LivenessCell* cell_;
  Host* host_;
  Random random_;

  // What was published last.
  std::optional<Term> published_follow_;
  NodeId followed_node_;
  ReplicaId followed_id_;
  bool said_diverged_ = false;
  std::optional<Term> leads_;
  /// Where it stands for election now.
  std::optional<Term> stands_in_;
  /// Members::index of the members that the host knows, and whether they were joint.
  std::pair<LogIndex, bool> published_members_;

  /// Where those came from who are no members as far as is known here: an answer goes there.
  std::map<ReplicaId, NodeId> strangers_;
  /// Stale replicas that wait for a ReadIndex round, by its id.
  std::map<std::uint64_t, std::pair<NodeId, ReplicaId>> stale_replicas_;
  /// Since when no primary was heard of; and when that was last asked about.
  MonotonicTime alone_since_ = kNever;
  MonotonicTime asked_membership_at_ = kNever;
  /// Who has said since then that this replica is no member; whether a primary is among them.
  std::set<NodeId> removed_by_;
  bool removed_by_primary_ = false;
  /// What DataBytes told last, what was applied then, and until when it holds.
  std::uint64_t data_bytes_ = 0;
  std::optional<LogIndex> data_bytes_at_;
  MonotonicTime data_bytes_until_ = kNever;
  /// Why the last order was refused; empty when it was not.
  std::string refused_order_;  ///< UTF-8, as a report needs: it quotes no peer.
  /// To whom the role was handed over since this replica led last: a hint for clients.
  ReplicaId handed_to_;

  /// Waiting for a sync, in order.
  Fifo<AfterSync> after_sync_;

  // Snapshots on their way to followers.
  std::map<ReplicaId, std::unique_ptr<SnapshotSender>> senders_;
  std::unique_ptr<SnapshotReceiver> receiver_;
  storage::Generation last_generation_;
  /// When a follower was last made by a snapshot.
  MonotonicTime made_follower_at_ = kNever;
  /// Received and open; waits until nothing is applied in the pool.
  struct Import {
    raft::LogBase base;
    storage::Generation generation;
    std::shared_ptr<storage::ShardData> data;
    /// In the pool while repairs_in_pool_.
    std::shared_ptr<StateMachine> machine;
  };
  std::shared_ptr<Import> import_;
  bool repairs_in_pool_ = false;
  /// The data before: dropped once the new base is synced, with this persist id.
  struct Replaced {
    storage::ShardStore::Name name;
    std::weak_ptr<storage::ShardData> data;
    bool damaged = false;
    std::uint64_t persist_id = 0;
  };
  std::optional<Replaced> replaced_;

  // Requests of clients.
  WriteQueue writes_;
  /// Of the puts that were proposed since the last turn: they count for the next.
  std::size_t pass_bytes_ = 0;
  ReadQueue reads_;
  std::size_t reads_in_pool_ = 0;
  /// How many bytes were read on the loop since this turn began; or, by point gets, at that moment.
  std::size_t answered_bytes_ = 0;
  MonotonicTime answered_at_ = kNever;
  AgeProof age_;

  // Stamps for session time, while primary.
  SessionTime session_time_;
  SessionTime last_stamp_;
  MonotonicTime stamped_at_ = kNever;
  /// As the state machine has it.
  ShardTime shard_time_;
  ShardClock clock_;

  LoadMeter load_;
  /// The newest Verify's sum while it is on its way, and the last that is whole.
  std::shared_ptr<ShardChecksummer> checksummer_;
  std::optional<ShardSum> sum_;
  std::size_t session_count_ = 0;
  StallWatch<LogIndex> commit_watch_;
  ApplyLag apply_lag_;
  OpeningRate opening_rate_;
  /// As of the last call of AppliesLate.
  LogIndex was_applicable_;
  bool applying_in_pool_ = false;
  /// Nothing is applied any more: the data are lost, or an apply met their damage.
  bool apply_blocked_ = false;
  /// Why its data cannot be read; empty as long as all that was read was whole.
  std::string damage_;
  bool damage_said_ = false;
  RepairSlot repair_slot_;
  /// What the snapshot that was offered last takes, and whether there was no room for it.
  std::uint64_t repair_bytes_ = 0;
  bool no_room_for_repair_ = false;
  /// From when a follower's turn queues the next batch.
  MonotonicTime next_batch_at_ = kNever;
  MonotonicTime turned_at_ = kNever;
  /// A tick has found entries that no turn is about to apply.
  bool apply_due_ = false;
  /// The host will call ApplyBatch.
  bool apply_queued_ = false;
  /// The pool has applied the last piece, and more was waiting by then.
  bool behind_after_pool_ = false;
  bool stopped_ = false;
  MonotonicTime requests_expired_at_ = kNever;
  ReplaySpread replay_spread_{&raft_, &host_->awaited_replays()};
};

}  // namespace ringfort::replica
