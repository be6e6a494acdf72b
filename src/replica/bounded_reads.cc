// Reads that a follower answers by itself: they may be old, and say how old at most.
#include <chrono>
#include <utility>

#include "features/features.h"
#include "replica/replica.h"

namespace ringfort::replica {
namespace {

/// So long a read waits for the proof: another replica may have it, and the primary has.
constexpr Duration kProofMax = std::chrono::milliseconds(50);

Duration MaxAgeOf(const proto::Request& read) {
  return MaxAge(read.has_get() ? read.get().max_age_ms() : read.scan().max_age_ms());
}

}  // namespace

bool Replica::IsBounded(const proto::Request& request) {
  return (request.has_get() && request.get().consistency() == proto::Get::BOUNDED) ||
         (request.has_scan() && request.scan().consistency() == proto::Get::BOUNDED);
}

void Replica::SubmitBounded(Request read) {
  const MonotonicTime now = host_->Now();
  if (age_.IsWithin(MaxAgeOf(read.body), now)) return AnswerNow(std::move(read), now);
  // An age is measured by this node's clock, as a lease is.
  const bool may_ask = options_.raft.lease_reads && raft_.follows().has_value() &&
                       raft_.HasLivePrimary(now) &&
                       host_->feature_level() >= features::kBoundedReads;
  if (!may_ask) return read.reply(NotPrimary(Effect::kNotApplied));
  reads_.Add(ReadQueue::Wait::kAgeProof, std::move(read));
  if (!age_.is_under_way()) {
    proto::PeerMessage message;
    proto::ReadIndexRequest* question = message.mutable_read_index_request();
    question->set_shard(shard_.value());
    question->set_term(raft_.term().value());
    question->set_epoch(raft_.epoch());
    question->set_number(age_.Ask(now));
    host_->Send(NodeOf(raft_.primary()), message);
  }
  host_->Wake(this);
}

// [age.under-lease]: the clock is read after the question has arrived.
void Replica::OnReadIndexRequest(NodeId from, const proto::ReadIndexRequest& question) {
  const std::optional<LogIndex> index = raft_.ReadByLease(host_->Now());
  const bool is_ours = Term(question.term()) == raft_.term() && question.epoch() == raft_.epoch();
  proto::PeerMessage message;
  proto::ReadIndexReply* reply = message.mutable_read_index_reply();
  reply->set_shard(shard_.value());
  reply->set_term(raft_.term().value());
  reply->set_number(question.number());
  if (index && is_ours) {
    reply->set_index(index->value());
  } else {
    reply->set_refused(true);
  }
  host_->Send(from, message);
  raft_.SendCommit(host_->Now(), ReplicaOn(from));
  if (NeedsTurn()) host_->Wake(this);
}

void Replica::OnReadIndexReply(NodeId from, const proto::ReadIndexReply& reply) {
  if (Term(reply.term()) != raft_.term() || from != NodeOf(raft_.primary()) || reply.refused()) {
    age_.OnRefused(reply.number());
  } else {
    age_.OnAnswer(reply.number(), LogIndex(reply.index()));
  }
  host_->Wake(this);
}

void Replica::FinishBoundedReads(MonotonicTime now) {
  age_.OnApplied(raft_.applied());
  if (age_.is_under_way() && now - age_.asked_at() > kProofMax) {
    age_.GiveUp(options_.raft.election_timeout);
  }
  if (!reads_.Has(ReadQueue::Wait::kAgeProof)) return;
  if (age_.is_under_way() && !age_.is_behind()) return;
  for (Request& read : reads_.Take(ReadQueue::Wait::kAgeProof)) {
    if (age_.IsWithin(MaxAgeOf(read.body), now)) {
      AnswerNow(std::move(read), now);
    } else {
      read.reply(NotPrimary(Effect::kNotApplied));
    }
  }
}

}  // namespace ringfort::replica
