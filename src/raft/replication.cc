// Log replication, the primary's side: what each follower is sent, and what is committed.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/quorum.h"
#include "raft/raft.h"

namespace ringfort::raft {

std::optional<LogIndex> Raft::Propose(MonotonicTime now, std::vector<SharedBytes> commands) {
  (void)now;
  if (role_ != Role::kPrimary || leading_.transfer) return std::nullopt;
  const LogIndex first = log_.last_index() + 1;
  std::vector<Entry> entries;
  entries.reserve(commands.size());
  for (SharedBytes& command : commands) {
    entries.push_back(
        Entry{term(), first + entries.size(), EntryKind::kCommand, std::move(command)});
  }
  AppendOwn(std::move(entries));
  return first;
}

void Raft::AppendOwn(std::vector<Entry> entries) {
  log_.Append(entries);
  if (next_.entries.empty()) {
    next_.entries = std::move(entries);
  } else {
    std::ranges::move(entries, std::back_inserter(next_.entries));
  }
  leading_.replicate_wanted = true;
}

void Raft::Replicate(MonotonicTime now) {
  leading_.replicate_wanted = false;
  next_.messages.reserve(leading_.progress.size());
  for (auto& [follower, progress] : leading_.progress) ReplicateTo(now, follower, progress);
}

void Raft::ReplicateTo(MonotonicTime now, ReplicaId follower, Progress& progress) {
  if (!progress.connected || progress.state == Progress::State::kQuarantined) return;
  if (progress.fetching) return;
  if (progress.state != Progress::State::kSnapshot && progress.next <= log_.base().index) {
    progress.BecomeSnapshot(/*makes_it=*/false);
  }
  if (progress.state == Progress::State::kSnapshot) {
    OrderSnapshot(now, follower, progress);
    return;
  }
  if (progress.wants_snapshot) OrderSnapshot(now, follower, progress);
  const bool probe = progress.state == Progress::State::kProbe;
  if (probe && progress.probing) return;
  if (probe && progress.unanswered) {
    SendAppend(now, follower, progress, {});
    return;
  }
  while (progress.next <= log_.last_index() && !progress.AwaitsRoom() &&
         progress.inflights.HasRoom(options_.window_bytes_max)) {
    const std::size_t bytes_max = AppendBytesFor(progress);
    const std::span<const Entry> entries = log_.Cached(progress.next, log_.last_index(), bytes_max);
    if (entries.empty()) {
      progress.fetching = true;
      progress.inflights.Reserve(bytes_max);
      next_.fetches.push_back(
          Fetch{follower, progress.next, std::min(log_.last_index(), durable_), bytes_max});
      return;
    }
    SendEntries(now, follower, progress, {entries.begin(), entries.end()});
    if (probe) return;
  }
  if (probe) SendAppend(now, follower, progress, {});
}

// When a node comes back, all shards have much for it at once [log.node-window].
std::size_t Raft::AppendBytesFor(const Progress& progress) const {
  const NodeWindows::Share& share = progress.inflights.share();
  const bool is_small = progress.state == Progress::State::kProbe || share.is_full();
  return std::min(options_.append_bytes_max, is_small ? share.own_bytes() : SIZE_MAX);
}

// [node.exhausted-follower]
void Raft::SendEntries(MonotonicTime now, ReplicaId follower, Progress& progress,
                       std::vector<Entry> entries) {
  if (!progress.takes_commands) {
    const auto command = std::ranges::find(entries, EntryKind::kCommand, &Entry::kind);
    if (command != entries.end()) progress.held_back = command->index;
    entries.erase(command, entries.end());
    if (entries.empty() && progress.state != Progress::State::kProbe) return;
  }
  SendAppend(now, follower, progress, std::move(entries));
}

void Raft::SetTakesCommands(ReplicaId follower, bool takes) {
  if (Progress* progress = FindProgress(follower)) progress->takes_commands = takes;
}

// Whatever a follower is told of, reads must find here [lease.read-applied]. So it is not told of
// what waits for the own sync, until one has asked for it (SendCommit).
LogIndex Raft::CommitToSend() const {
  return std::max(leading_.commit_sent, applicable());
}

void Raft::SendAppend(MonotonicTime now, ReplicaId follower, Progress& progress,
                      std::vector<Entry> entries) {
  const LogIndex previous = progress.next - 1;
  const std::optional<Term> previous_term = log_.TermAt(previous);
  RF_CHECK(previous_term.has_value());
  const LogIndex commit = CommitToSend();
  if (progress.state == Progress::State::kProbe) {
    progress.probing = true;
  } else if (!entries.empty()) {
    std::size_t bytes = 0;
    for (const Entry& entry : entries) bytes += entry.size_bytes();
    progress.next = entries.back().index + 1;
    progress.inflights.Add(entries.back().index, bytes);
    const bool is_write = entries.back().kind == EntryKind::kCommand;
    if (is_write && progress.commit_sent < commit) progress.commit_carried = true;
  }
  progress.asked_at = now;
  progress.commit_sent = leading_.commit_sent = commit;
  Send(follower, AppendRequest{previous, *previous_term, commit, std::move(entries),
                               progress.confirmation.done ? log_.last_index() : LogIndex(),
                               replicated_to_all_});
}

void Raft::OnFetched(MonotonicTime now, ReplicaId follower, std::vector<Entry> entries) {
  Progress* progress = FindProgress(follower);
  if (progress == nullptr || !progress->fetching) return;
  progress->EndFetch();
  progress->asked_at = now;
  const bool wanted =
      !entries.empty() && progress->connected && progress->state != Progress::State::kQuarantined &&
      progress->state != Progress::State::kSnapshot && entries.front().index == progress->next &&
      progress->next > log_.base().index &&
      log_.TermAt(entries.back().index) == std::optional<Term>(entries.back().term);
  if (!wanted) return;  // The log or the follower went another way meanwhile; a tick tries again.
  SendEntries(now, follower, *progress, std::move(entries));
  leading_.replicate_wanted = true;
}

void Raft::OnUnreadable(ReplicaId follower) {
  Progress* progress = FindProgress(follower);
  if (progress == nullptr || !progress->fetching) return;
  progress->EndFetch();
  progress->BecomeSnapshot(/*makes_it=*/false, /*unreadable=*/progress->next);
  leading_.replicate_wanted = true;
}

void Raft::OnConnected(MonotonicTime now, ReplicaId member) {
  (void)now;
  campaign_.votes.erase(member);
  Progress* progress = FindProgress(member);
  if (progress == nullptr) return;
  progress->connected = true;
  progress->overdue_at = kNever;
  progress->ForgetConfirmation();
  if (progress->state == Progress::State::kQuarantined) return;
  leading_.replicate_wanted = true;
  // Little is sent again at once. Of much, the follower is asked first: perhaps only the link of
  // heartbeats is new, which is dialed anew to whoever is slow.
  constexpr std::size_t kSentAgainBytesMax = std::size_t{64} << 10;
  if (progress->inflights.bytes() > kSentAgainBytesMax) return progress->ProbeBehindInflights();
  if (progress->state == Progress::State::kReplicate || !progress->inflights.empty()) {
    progress->BecomeProbe();
  }
  progress->probing = false;
  progress->unanswered = false;
}

void Raft::OnProcessDown(ReplicaId member) {
  campaign_.votes.erase(member);
  Progress* progress = FindProgress(member);
  if (progress == nullptr) return;
  progress->connected = false;
  progress->ForgetConfirmation();
  if (progress->state == Progress::State::kReplicate) progress->BecomeProbe();
}

void Raft::OnReportedNotFollowing(MonotonicTime now, ReplicaId from, Term term) {
  if (term > this->term()) {
    BecomeFollower(now, term, ReplicaId());
    return;
  }
  Progress* progress = FindProgress(from);
  if (progress == nullptr || progress->state == Progress::State::kQuarantined) return;
  progress->promised_from = kNever;
  // An append, be it empty, makes it follow this primary.
  if (progress->asked_at != kNever && now - progress->asked_at < options_.retry_after / 3) return;
  AppendAnew(now, from, *progress);
}

void Raft::AppendAnew(MonotonicTime now, ReplicaId follower, Progress& progress) {
  if (!progress.connected || progress.state == Progress::State::kSnapshot) return;
  if (progress.state == Progress::State::kReplicate && progress.next > log_.base().index) {
    SendAppend(now, follower, progress, {});
    return;
  }
  progress.unanswered = progress.unanswered || progress.probing;
  progress.probing = false;
  leading_.replicate_wanted = true;
}

void Raft::SendCommit(MonotonicTime now, ReplicaId follower) {
  Progress* progress = FindProgress(follower);
  if (progress != nullptr && progress->KeepsUp() && progress->commit_sent < commit_) {
    leading_.commit_sent = commit_;
    AppendAnew(now, follower, *progress);
  }
}

void Raft::OnAppendReply(MonotonicTime now, const Message& message, const AppendReply& reply) {
  Progress* progress = FindProgress(message.from);
  if (progress == nullptr || progress->state == Progress::State::kQuarantined) return;
  progress->unanswered = false;
  progress->absent_as.reset();
  progress->NoteData(reply.damaged, reply.wants_snapshot);
  // Most answers are of this kind, and leave nothing to be sent. (A new member's snapshot waits for
  // the answer that commits its entry.)
  const LogIndex last = log_.last_index();
  const bool is_plain = reply.accepted && reply.match <= last && !reply.suspect &&
                        !reply.diverged && progress->WasSentAll(last) && members().index <= commit_;
  if (!is_plain) leading_.replicate_wanted = true;
  if (!reply.suspect) {
    progress->ForgetConfirmation();
  } else if (!progress->confirmation.done && progress->confirmation.round == 0) {
    StartRound(now);
    progress->confirmation.round = reads_.newest;
    ConfirmToSuspect(now);
  }
  // Who is suspect and cannot become sure by this primary is no support: without a sure majority it
  // has to step down, so that all voters together elect anew [log.amnesiac-majority].
  if (!reply.suspect || progress->confirmation.done) progress->heard_at = now;
  const bool has_gap = progress->state == Progress::State::kSnapshot &&
                       !(reply.accepted && reply.match >= log_.base().index &&
                         reply.match >= progress->snapshot.unreadable);
  if (has_gap) return;  // Only the snapshot helps.
  if (reply.diverged) {
    progress->Quarantined();
    return;
  }
  if (reply.accepted && reply.match > last) {
    // It holds what this log does not: one of the two disks forgot.
    progress->Quarantined();
    return;
  }
  if (reply.accepted) {
    if (progress->state == Progress::State::kSnapshot) {
      // It has one, or does without: the sender ends unheard, unless the data are to be replaced.
      progress->snapshot.ordered = progress->snapshot.ordered && progress->wants_snapshot;
      progress->snapshot.creates = false;
      // This answer may come before the one to the snapshot's sender.
      if (progress->snapshot.index) BeginCatchUp(now, *progress, reply.match);
    }
    if (progress->state != Progress::State::kReplicate) {
      progress->state = Progress::State::kReplicate;
      progress->probing = false;
      // A damaged one replicates also while its snapshots fail.
      if (!progress->damaged) progress->snapshot.pause = Duration(0);
    }
    progress->match = std::max(progress->match, reply.match);
    progress->next = std::max(progress->next, progress->match + 1);
    progress->inflights.Acknowledge(progress->match);
    WatchCatchUp(now, *progress);
    progress->asked_at = now;
    progress->counted = !reply.suspect;
    progress->commit_known = std::max(progress->commit_known, reply.commit);
    progress->apply_backlog = reply.apply_backlog;
    AdvanceCommit(now);
    ContinueTransfer(now);
    return;
  }
  if (progress->state == Progress::State::kReplicate) {
    if (reply.refused_index > progress->match) progress->BecomeProbe();
    return;
  }
  if (reply.refused_index + 1 != progress->next) return;  // An answer to an earlier probe.
  progress->probing = false;
  if (progress->match > LogIndex() && reply.refused_index <= progress->match) {
    // It refuses what it had acknowledged to this very primary: its disk forgot
    // [log.forgot-acknowledged].
    progress->Quarantined();
    return;
  }
  progress->inflights.Clear();
  const LogIndex agreed =
      log_.LastAtOrBelow(std::min(reply.match, reply.refused_index), reply.hint_term);
  progress->next =
      std::max({std::min(agreed + 1, reply.refused_index), progress->match + 1, LogIndex(1)});
}

void Raft::AdvanceCommit(MonotonicTime now) {
  if (role_ != Role::kPrimary || now < leading_.commit_from) return;
  const LogIndex reached = QuorumValue(members(), [&](ReplicaId id) {
    if (id == self_) return durable_;
    const Progress* progress = FindProgress(id);
    return progress != nullptr && progress->counted ? progress->match : LogIndex();
  });
  // Only entries of the own term are committed by counting (Raft paper, section 5.4.2).
  if (reached > commit_ && log_.TermAt(reached) == std::optional<Term>(term())) {
    const bool first = !serving();
    CommitTo(reached);
    if (first) FinishReads(now);
    MaintainMembers(now);
    if (role_ != Role::kPrimary) return;
  }
  if (replicated_to_all_ >= commit_) return;
  const LogIndex held = HeldByAll();
  replicated_to_all_ = std::max(replicated_to_all_, held);
  log_.EvictThrough(std::min(applied_, held));  // No further apply may come to do it.
}

LogIndex Raft::HeldByAll() const {
  LogIndex held = std::min(commit_, durable_);
  // A damaged copy may come to lead, and has only its log for one whose snapshot is not done.
  const bool are_whole = !damaged_ && std::ranges::none_of(leading_.progress, [](const auto& one) {
    return one.second.damaged;
  });
  for (const auto& [id, progress] : leading_.progress) {
    if (progress.state == Progress::State::kSnapshot && are_whole) continue;
    held = std::min(held, progress.counted ? progress.match : LogIndex());
  }
  // Who catches up after one is among them, by its match.
  return std::min(held, kept_for_snapshots(kForever).value_or(held));
}

void Raft::CommitTo(LogIndex index) {
  RF_CHECK(index <= log_.last_index());
  commit_ = std::max(commit_, index);
}

void Raft::RetryReplication(MonotonicTime now) {
  for (auto& [follower, progress] : leading_.progress) {
    if (!progress.connected || progress.state == Progress::State::kQuarantined) continue;
    if (progress.fetching) continue;
    // Where writes keep coming, the next one takes the commit index along.
    const bool is_busy = std::exchange(progress.commit_carried, false);
    const bool overdue =
        progress.asked_at == kNever || now - progress.asked_at >= options_.retry_after;
    // That it is sure again [log.trusted-again], or whole and fit to lead [member.damaged-primary],
    // a follower says only once; and no write may come to ask it.
    const bool may_have_news =
        progress.OwesNews(progress.Reachable(commit_)) || !progress.counted || damaged_;
    const bool lacks_commit = progress.commit_sent < progress.Reachable(CommitToSend());
    if (progress.wants_snapshot && progress.snapshot.MayOrder(now))
      leading_.replicate_wanted = true;
    // What can no longer be sent again is not waited for.
    const bool is_cut = !progress.inflights.empty() && progress.match < log_.base().index;
    if (overdue && is_cut) progress.BecomeProbe();
    // Its entries are cut, and it is not told yet: what it was asked for before was another
    // snapshot.
    const bool lacks_entries =
        progress.state != Progress::State::kSnapshot && progress.next <= log_.base().index;
    if (progress.state == Progress::State::kSnapshot || lacks_entries) {
      const bool may_order = lacks_entries || progress.snapshot.MayOrder(now);
      leading_.replicate_wanted = leading_.replicate_wanted || (overdue && may_order);
      continue;
    }
    if (progress.state == Progress::State::kProbe) {
      if (overdue && progress.probing) {
        progress.probing = false;
        progress.unanswered = true;
      }
    } else if (!progress.inflights.empty()) {
      if (overdue) {
        progress.ProbeBehindInflights();
        progress.overdue_at = now;
      }
    } else if ((lacks_commit && !is_busy) || (overdue && may_have_news)) {
      SendAppend(now, follower, progress, {});
    }
    if (progress.AwaitsProbe()) continue;
    const bool takes_more = progress.next <= log_.last_index() && !progress.AwaitsRoom();
    if (takes_more || progress.state == Progress::State::kProbe) leading_.replicate_wanted = true;
  }
}

void Raft::EvictCache() {
  const LogIndex stored = std::min(applied_, durable_);
  log_.EvictThrough(role_ == Role::kPrimary ? std::min(stored, HeldByAll()) : stored);
  BoundCache();
}

// What is applied late is read from the log then, as is what a repair keeps [log.cache].
void Raft::BoundCache() {
  const std::size_t own = options_.cache_bytes_max;
  const auto beyond_own = [&] { return log_.cached_bytes() - std::min(log_.cached_bytes(), own); };
  log_.EvictTo(own, std::min(applied_, durable_));
  const bool may_borrow = options_.cache_loans != nullptr && log_.IsCached(applied_ + 1) &&
                          beyond_own() <= options_.cache_loan_bytes_max;
  if (may_borrow && cache_loan_.Cover(beyond_own())) return;
  log_.EvictTo(own, durable_);
  cache_loan_.Cover(0);
}

}  // namespace ringfort::raft
