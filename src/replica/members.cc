// A replica's members as its node and operators see them: handing the role over, changes, and
// replicas that are members no more [member.removal], [shutdown.hand-over].
#include <algorithm>
#include <bit>

#include "features/features.h"
#include "raft/quorum.h"
#include "replica/replica.h"
#include "wire/copy_codec.h"
#include "wire/id_codec.h"
#include "wire/raft_codec.h"

namespace ringfort::replica {
namespace {

// How long no primary is heard of before a replica doubts that it is still a member; and how long
// it waits before it asks again.
constexpr Duration kAloneMax = std::chrono::seconds(3);
// Nanoseconds a second: 0.05 % of a core. Less is no load, or a shard would be news for a minute
// after its last request.
constexpr std::uint64_t kLoadShownMin = 500'000;
// Who lacks more entries than this has not caught up, though it is being sent them.
constexpr std::uint64_t kLagMax = 10'000;
constexpr Duration kDataBytesAgeMax = std::chrono::minutes(1);
// Stale replicas that wait for an answer at the same time; the others ask again.
constexpr std::size_t kStaleReplicasMax = 64;

// To 6 %: figures of a report are coarse, so that it is not new with every request.
std::uint64_t Rounded(std::uint64_t figure) {
  const int dropped = std::bit_width(figure) - 4;
  if (dropped <= 0) return figure;
  const std::uint64_t half = std::uint64_t{1} << (dropped - 1);
  return (figure + half) >> dropped << dropped;
}

// Of a voter or learner, null: there is none.
const raft::Member* MemberOn(const raft::Members& members, NodeId node) {
  for (const auto* list : {&members.voters, &members.learners}) {
    const auto found = std::ranges::find(*list, node, &raft::Member::node);
    if (found != list->end()) return &*found;
  }
  return nullptr;
}

bool IsClose(const raft::Progress& progress, const raft::Log& log) {
  return log.last_index() - progress.match <= kLagMax;
}

bool HasBacklog(const raft::Progress* progress) {
  return progress != nullptr && progress->apply_backlog;
}

ReplicaId SuccessorAmong(const raft::Raft& raft, const std::function<bool(NodeId)>& may_lead) {
  return raft.BestSuccessor(
      [&](const raft::Member& voter) { return may_lead == nullptr || may_lead(voter.node); });
}

}  // namespace

Status Replica::TransferTo(NodeId node, MonotonicTime now) {
  const ReplicaId target = ReplicaOn(node);
  const Status status = raft_.TransferTo(now, target);
  if (status.ok()) handed_to_ = target;
  host_->Wake(this);
  return status;
}

bool Replica::HandOver(const std::function<bool(NodeId)>& may_lead, MonotonicTime now) {
  if (raft_.role() != raft::Role::kPrimary || raft_.transferring_to()) return true;
  const ReplicaId successor = SuccessorAmong(raft_, may_lead);
  return successor != ReplicaId() && TransferTo(NodeOf(successor), now).ok();
}

bool Replica::SuccessorHasBacklog(const std::function<bool(NodeId)>& may_lead) const {
  return HasBacklog(ProgressOf(SuccessorAmong(raft_, may_lead)));
}

Result<LogIndex> Replica::ChangeMembers(const raft::MembersChange& change, MonotonicTime now) {
  Result<LogIndex> index = raft_.ChangeMembers(now, change);
  host_->Wake(this);
  return index;
}

bool Replica::AwaitsElection(const std::vector<NodeId>& nodes, MonotonicTime now) const {
  if (!raft_.MayVote() || raft_.HasLivePrimary(now)) return false;
  return raft::QuorumHolds(raft_.members(), [&](ReplicaId id) {
    return id == raft_.self() || std::ranges::contains(nodes, NodeOf(id));
  });
}

bool Replica::Needs(NodeId node, const std::function<bool(NodeId)>& is_heard) const {
  const ReplicaId leaver = ReplicaOn(node);
  if (!raft::IsVoter(raft_.members(), leaver)) return false;
  // Who succeeds itself knows for a moment of nobody that keeps up.
  if (raft_.role() != raft::Role::kPrimary) return raft_.succeeds_itself();
  // With a far follower, one of many shards always waits for an answer that is a little overdue.
  const MonotonicTime lately = host_->Now() - options_.raft.election_timeout / 2;
  return !raft::QuorumHolds(raft_.members(), [&](ReplicaId id) {
    if (id == raft_.self()) return true;
    const raft::Progress* progress = ProgressOf(id);
    if (id == leaver || progress == nullptr || !is_heard(NodeOf(id))) return false;
    if (!IsClose(*progress, raft_.log())) return false;
    return progress->KeepsUp() ||
           (progress->IsProbedBehindInflights() && progress->overdue_at > lately);
  });
}

bool Replica::IsWhole(ReplicaId id) const {
  if (id == raft_.self()) return damage_.empty();
  const raft::Progress* progress = ProgressOf(id);
  return progress != nullptr && progress->KeepsUp() && !progress->damaged;
}

// What the meta group's primary wants, and says [member.fenced].

Result<raft::MembersChange> Replica::ChangeOf(const proto::ShardOrder& order) const {
  raft::MembersChange change;
  change.expected = LogIndex(order.members_index());
  const raft::Members& members = raft_.members();
  for (const std::uint32_t node : order.change().voters()) {
    const raft::Member* member = MemberOn(members, NodeId(node));
    if (member == nullptr) {
      return Status(Code::kConditionFailed,
                    "node " + std::to_string(node) + " is no member (it is made a learner first)");
    }
    change.voters.push_back(*member);
  }
  for (const proto::NewLearner& learner : order.change().learners()) {
    const Result<Incarnation> incarnation =
        wire::DecodeId<Incarnation>(learner.incarnation(), "a learner's incarnation");
    if (!incarnation.ok()) return incarnation.status();
    raft::Member wanted{ReplicaId(), NodeId(learner.node()), *incarnation};
    const raft::Member* member = MemberOn(members, wanted.node);
    if (member != nullptr && member->incarnation == *incarnation) wanted = *member;
    change.learners.push_back(wanted);
  }
  return change;
}

// What the order follows from may be old: that it takes no healthy voter away is judged here, too.
Status Replica::CheckHealth(const raft::MembersChange& change) const {
  const auto healthy = [this](const std::vector<raft::Member>& voters) {
    return std::ranges::count_if(voters,
                                 [this](const raft::Member& voter) { return IsWhole(voter.id); });
  };
  const auto wanted =
      std::min(healthy(raft_.members().voters), static_cast<std::ptrdiff_t>(change.voters.size()));
  if (healthy(change.voters) >= wanted) return Status::Ok();
  return Status(Code::kUnavailable,
                "fewer of the voters would keep up than do now (it is tried again)");
}

void Replica::ApplyOrder(const proto::ShardOrder& order, MonotonicTime now) {
  if (stopped_ || LogIndex(order.members_index()) != raft_.members().index) return;
  Status status;
  if (order.has_change()) {
    const Result<raft::MembersChange> change = ChangeOf(order);
    status = change.ok() ? CheckHealth(*change) : change.status();
    if (status.ok()) status = ChangeMembers(*change, now).status();
  } else if (HasBacklog(ProgressOf(ReplicaOn(NodeId(order.transfer_to()))))) {
    status = Status(Code::kUnavailable, "the successor has much left to apply (it is tried again)");
  } else if (!raft_.transferring_to()) {
    status = TransferTo(NodeId(order.transfer_to()), now);
  }
  refused_order_ = status.ok() ? "" : status.message();
}

void Replica::FillReport(proto::LedReport* report, MonotonicTime now) {
  report->set_shard(shard_.value());
  report->set_term(raft_.term().value());
  report->set_changing(raft_.commit() < raft_.members().index || !raft_.serving());
  wire::EncodeMembers(raft_.members(), report->mutable_members());
  report->set_data_bytes(Rounded(DataBytes(now)));
  const std::uint64_t load = load_.NanosecondsPerSecond(now);
  report->set_load_ns(load < kLoadShownMin ? 0 : Rounded(load));
  report->set_refused(refused_order_);
  for (const auto& [id, progress] : raft_.progress()) {
    proto::FollowerReport* follower = report->add_followers();
    follower->set_node(NodeOf(id).value());
    const bool votes = raft::IsVoter(raft_.members(), id);
    const bool close = IsClose(progress, raft_.log());
    follower->set_caught_up(IsWhole(id) && (votes ? close : progress.rounds.caught_up()));
    const auto sender = senders_.find(id);
    if (sender != senders_.end()) {
      follower->set_sent_bytes(sender->second->sent_bytes());
      follower->set_total_bytes(sender->second->total_bytes());
    }
    if (follower->total_bytes() == 0 && progress.state == raft::Progress::State::kSnapshot) {
      follower->set_total_bytes(report->data_bytes());
    }
  }
}

// To ask the store takes a lock: seldom for thousands of shards at which nothing happens. But the
// store may have given space back meanwhile [node.reclaim].
std::uint64_t Replica::DataBytes(MonotonicTime now) {
  if (data_bytes_at_ != raft_.applied() || now >= data_bytes_until_) {
    data_bytes_ = data_->size_bytes();
    data_bytes_at_ = raft_.applied();
    data_bytes_until_ = now + kDataBytesAgeMax;
  }
  return data_bytes_;
}

bool Replica::IsSettled() const {
  if (!raft_.MayVote()) return true;
  // Nothing waits for who is no member, even where it stays for want of a second witness: the move
  // that replaces it may itself wait for this node. Who hears a primary again does not ask any
  // more, and an answer of before, true or not, stands for nothing.
  const bool asks =
      asked_membership_at_ != kNever && host_->Now() - asked_membership_at_ <= 2 * kAloneMax;
  if (asks && removed_by_primary_ && IsRemovedBy(1)) return true;
  return raft_.serving() || (raft_.follows().has_value() && !raft_.suspect());
}

void Replica::AskWhetherMember(MonotonicTime now) {
  if (raft_.HasLivePrimary(now)) {
    alone_since_ = kNever;
    return;
  }
  if (alone_since_ == kNever) alone_since_ = now;
  if (now - alone_since_ < kAloneMax) return;
  if (asked_membership_at_ != kNever && now - asked_membership_at_ < kAloneMax) return;
  AskMembers(now);
}

void Replica::AskMembers(MonotonicTime now) {
  asked_membership_at_ = now;
  removed_by_.clear();
  removed_by_primary_ = false;
  proto::PeerMessage message;
  proto::StaleReplicaQuestion* question = message.mutable_stale_replica_question();
  question->set_shard(shard_.value());
  question->set_replica(raft_.self().value());
  question->set_epoch(raft_.epoch());
  host_->SendToAll(message);
}

// Only a primary confirmed by ReadIndex, and by the members that are committed, may say so. While a
// change of them is under way nothing is said: it is asked again. Nor while a member is not whole:
// what was removed may be the last good copy of something.
//
// Others bear witness. An id is never given again, so what committed members lack, they lack for
// ever, however far this log is behind.
void Replica::OnStaleReplicaQuestion(NodeId from, ReplicaId stale, MonotonicTime now) {
  const raft::Members& members = raft_.members();
  if (members.joint() || raft_.commit() < members.index) return;
  bool member = false;
  bool all_whole = true;
  ReplicaId newest = members.newest_id;
  raft::ForEachMember(members, [&](const raft::Member& one) {
    member = member || one.id == stale;
    all_whole = all_whole && IsWhole(one.id);
    newest = std::max(newest, one.id);
  });
  if (member) return;
  if (!raft_.serving()) {
    // Learners too: a shard may have one voter, and learners that are about to be more.
    const bool knows = stale <= newest && !raft_.suspect();
    if (knows && host_->feature_level() >= features::kWitnesses) {
      AnswerStaleReplica(from, stale, /*witness=*/true);
    }
    return;
  }
  if (!all_whole || stale_replicas_.size() >= kStaleReplicasMax) return;
  stale_replicas_.emplace(raft_.QueueRead(now), std::pair(from, stale));
  host_->Wake(this);
}

void Replica::AnswerStaleReplica(NodeId node, ReplicaId stale, bool witness) {
  proto::PeerMessage message;
  proto::StaleReplicaAnswer* answer = message.mutable_stale_replica_answer();
  answer->set_shard(shard_.value());
  answer->set_replica(stale.value());
  answer->set_witness(witness);
  host_->Send(node, message);
}

bool Replica::IsRemovedBy(std::size_t witnesses) const {
  const auto is_known = [this](NodeId node) {
    return ReplicaOn(node) != ReplicaId() || host_->IsPlacedOn(shard_, node);
  };
  return removed_by_.size() >= witnesses && std::ranges::any_of(removed_by_, is_known);
}

// One faulty node must not be able to destroy a voter: the map confirms it, or a second member. The
// map never orders it.
bool Replica::OnStaleReplicaAnswer(NodeId from, const proto::StaleReplicaAnswer& answer,
                                   MonotonicTime now) {
  if (ReplicaId(answer.replica()) != raft_.self()) return true;  // Of one that was here before.
  if (asked_membership_at_ == kNever) return false;
  if (now - asked_membership_at_ > kAloneMax) return true;  // Late: it is asked again.
  removed_by_.insert(from);
  removed_by_primary_ = removed_by_primary_ || !answer.witness();
  if (removed_by_primary_ && IsRemovedBy(host_->IsPlacedHere(shard_) ? 2 : 1)) {
    host_->OnRemoved(this, "it is no member any more");
  }
  return true;
}

// The map has the shard here either way, so it is no witness.
bool Replica::GivesWay(NodeId by, MonotonicTime now) {
  if (asked_membership_at_ == kNever || now - asked_membership_at_ > kAloneMax) AskMembers(now);
  removed_by_.insert(by);
  // Where there is one other voter, or the others are of a release that bears no witness, one must
  // do. The voters may have become fewer since this replica heard of them: the map tells.
  const auto others =
      std::ranges::count_if(raft_.members().voters,
                            [this](const raft::Member& voter) { return voter.id != raft_.self(); });
  const bool is_alone = host_->IsPlacedHere(shard_) && host_->IsPlacedOn(shard_, by) &&
                        host_->CountPlaces(shard_) <= 2;
  const bool two = others > 1 && !is_alone && host_->feature_level() >= features::kWitnesses;
  return IsRemovedBy(two ? 2 : 1);
}

void Replica::FillCopy(proto::ShardCopy* copy, MonotonicTime now) const {
  raft::Copy self;
  self.member.id = raft_.self();
  self.term = raft_.term();
  self.last = raft_.log().last_index();
  self.last_term = raft_.log().last_term();
  self.members = raft_.members();
  self.suspect = raft_.suspect();
  self.has_primary = raft_.HasLivePrimary(now);
  wire::EncodeCopy(self, copy);
  copy->set_applied(raft_.applied().value());
  copy->set_damage(damage_);
  copy->set_data_bytes(data_->size_bytes());
}

bool Replica::WaitsOnlyForRaft() const {
  const bool sends = std::ranges::any_of(senders_, [this](const auto& sender) {
    return sender.second->has_begun() || !host_->IsUnreachable(NodeOf(sender.first));
  });
  return damage_.empty() && reads_.size() == 0 && stale_replicas_.empty() && !applying_in_pool_ &&
         !sends && !IsReceiving();
}

bool Replica::IsQuiesced() const {
  const auto is_unreachable = [this](ReplicaId id) { return host_->IsUnreachable(NodeOf(id)); };
  return raft_.IsQuiesced(is_unreachable) && WaitsOnlyForRaft() && writes_.empty() &&
         after_sync_.empty();
}

MonotonicTime Replica::NextDeadline(MonotonicTime now) const {
  if (!WaitsOnlyForRaft() || CanApply() || import_ != nullptr) return now;
  const MonotonicTime asks_at =
      alone_since_ == kNever ? kForever : std::max(alone_since_, asked_membership_at_) + kAloneMax;
  return std::min({raft_.NextDeadline(now), writes_.NextDeadline(now), asks_at});
}

}  // namespace ringfort::replica
