// Linearizable reads: by lease where a majority's promises prove that nobody else leads, else by a
// round of probes (Raft thesis, section 6.4) [lease.read-round]. Such a round also confirms a
// primary to followers that are suspect [log.trusted-again].
#include <algorithm>

#include "raft/quorum.h"
#include "raft/raft.h"

namespace ringfort::raft {

void Raft::OnPromise(MonotonicTime now, ReplicaId from, Term term, MonotonicTime sent_at) {
  Progress* progress = FindProgress(from);
  if (role_ != Role::kPrimary || term != this->term() || progress == nullptr ||
      progress->state == Progress::State::kQuarantined) {
    return;
  }
  progress->heard_at = std::max(progress->heard_at, now);
  progress->promised_from = std::max(progress->promised_from, sent_at);
}

MonotonicTime Raft::LeaseUntil(MonotonicTime now) const {
  const MonotonicTime from = QuorumValue(members(), [&](ReplicaId id) {
    const auto progress = leading_.progress.find(id);
    return id == self_                           ? now
           : progress == leading_.progress.end() ? kNever
                                                 : progress->second.promised_from;
  });
  if (from == kNever) return kNever;
  const double drift = options_.clock_drift;
  return from + std::chrono::duration_cast<Duration>(options_.lease * ((1 - drift) / (1 + drift)));
}

bool Raft::HasLease(MonotonicTime now) const {
  return options_.lease_reads && role_ == Role::kPrimary && !leading_.lease_given_up &&
         now < LeaseUntil(now);
}

std::optional<LogIndex> Raft::ReadByLease(MonotonicTime now) const {
  if (!serving() || !HasLease(now)) return std::nullopt;
  return commit_;
}

bool Raft::MayReadApplied(MonotonicTime now) const {
  return ReadByLease(now).has_value() &&
         applied_ >= std::max(leading_.term_start, leading_.commit_sent);
}

std::uint64_t Raft::QueueRead(MonotonicTime now) {
  // It has no round and no index yet, so it gets both after this read has come.
  if (!serving() && !reads_.waiting.empty()) return reads_.waiting.back().id;
  const std::uint64_t id = reads_.next_id++;
  reads_.waiting.push_back({id, LogIndex(), 0});
  FinishReads(now);
  return id;
}

void Raft::StartRound(MonotonicTime now) {
  ++reads_.newest;
  reads_.newest_at = now;
  for (const auto& [follower, progress] : leading_.progress) {
    if (progress.connected) Send(follower, ReadProbe{reads_.newest});
  }
}

bool Raft::RoundConfirmed(std::uint64_t round) const {
  return QuorumHolds(members(), [&](ReplicaId id) {
    const auto progress = leading_.progress.find(id);
    return id == self_ ||
           (progress != leading_.progress.end() && progress->second.read_round >= round);
  });
}

void Raft::ConfirmToSuspect(MonotonicTime now) {
  bool waiting = false;
  for (auto& [follower, progress] : leading_.progress) {
    if (progress.confirmation.round == 0) continue;
    if (!RoundConfirmed(progress.confirmation.round)) {
      waiting = true;
      continue;
    }
    progress.confirmation.done = true;
    progress.confirmation.round = 0;
    AppendAnew(now, follower, progress);
  }
  // A lost probe: a later round confirms whatever an earlier one would have.
  if (waiting && now - reads_.newest_at >= options_.retry_after) StartRound(now);
}

void Raft::StartReadRound(MonotonicTime now) {
  StartRound(now);
  for (ReadRounds::Read& read : reads_.waiting) {
    if (read.round != 0) continue;
    read.round = reads_.newest;
    read.index = commit_;
  }
}

void Raft::FinishReads(MonotonicTime now) {
  if (!serving() || reads_.waiting.empty()) return;
  const bool lease = HasLease(now);
  // One round at a time: reads that come meanwhile share the next one.
  const bool under_way =
      reads_.waiting.front().round != 0 && !RoundConfirmed(reads_.waiting.front().round);
  if (!lease && (!under_way || now - reads_.newest_at >= options_.retry_after)) {
    const bool waiting = std::any_of(reads_.waiting.begin(), reads_.waiting.end(),
                                     [](const ReadRounds::Read& read) { return read.round == 0; });
    // The probe may be lost, or only slow: a read keeps its round, and a later one confirms it,
    // too.
    if (waiting || under_way) StartReadRound(now);
  }
  while (!reads_.waiting.empty() && (lease || (reads_.waiting.front().round != 0 &&
                                               RoundConfirmed(reads_.waiting.front().round)))) {
    const ReadRounds::Read read = reads_.waiting.pop_front();
    next_.reads.push_back({read.id, lease ? commit_ : read.index});
  }
}

void Raft::OnReadProbe(MonotonicTime now, const Message& message, const ReadProbe& probe) {
  if (role_ == Role::kPrimary || suspect()) return;
  HeardOfPrimary(now, message.from);
  SendAfterSync(message.from, ReadProbeReply{probe.round});
}

void Raft::OnReadProbeReply(MonotonicTime now, const Message& message,
                            const ReadProbeReply& reply) {
  Progress* progress = FindProgress(message.from);
  if (role_ != Role::kPrimary || progress == nullptr ||
      progress->state == Progress::State::kQuarantined) {
    return;
  }
  progress->heard_at = now;
  progress->read_round = std::max(progress->read_round, reply.round);
  ConfirmToSuspect(now);
  FinishReads(now);
}

}  // namespace ringfort::raft
