// Log replication, the follower's side: which appends it takes, and what it answers.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/raft.h"

namespace ringfort::raft {

void Raft::OnAppendRequest(MonotonicTime now, const Message& message,
                           const AppendRequest& request) {
  if (role_ == Role::kPrimary) return;  // Nobody else leads in this term.
  HeardOfPrimary(now, message.from);
  if (diverged() || Contradicts(request)) {
    following_.diverged_in = term();
    following_.StopFollowing();
    Refuse(request, /*diverged=*/true);
    return;
  }
  if (!following_.commit_to_reach || commit_ < *following_.commit_to_reach) {
    following_.commit_to_reach = request.commit;
  }
  if (suspect() && !following_.sure_at && request.primary_last > LogIndex())
    following_.sure_at = request.primary_last;
  if (!suspect() && following_.follows != std::optional<Term>(term())) following_.wanted = true;
  replicated_to_all_ =
      std::max(replicated_to_all_, std::min(request.replicated_to_all, log_.last_index()));

  const LogIndex sent_last = request.previous_index + request.entries.size();
  if (request.previous_index < log_.base().index) {
    // What lies below the base is committed here: the logs agree at the base, if the request
    // reaches it.
    if (sent_last >= log_.base().index) {
      Message rest = message;
      auto& cut = std::get<AppendRequest>(rest.body);
      const auto skip = static_cast<std::ptrdiff_t>(log_.base().index - request.previous_index);
      cut.entries.erase(cut.entries.begin(), cut.entries.begin() + skip);
      cut.previous_index = log_.base().index;
      cut.previous_term = log_.base().term;
      OnAppendRequest(now, rest, cut);
      return;
    }
    // All of it is long committed; a refusal would look like a log that lost what it had
    // acknowledged. What lies above is not claimed: it was not compared.
    AcceptUpTo(sent_last);
    return;
  }
  if (log_.TermAt(request.previous_index) == std::optional<Term>(request.previous_term)) {
    auto fresh = request.entries.begin();
    while (fresh != request.entries.end() &&
           log_.TermAt(fresh->index) == std::optional<Term>(fresh->term)) {
      ++fresh;
    }
    if (fresh != request.entries.end()) {
      RF_CHECK(fresh->index > commit_) << "a committed entry would be replaced at " << fresh->index;
      ForgetUnstored(fresh->index);
      AppendOwn(std::vector<Entry>(fresh, request.entries.end()));
      leading_.replicate_wanted = false;
    }
    CommitTo(std::max(commit_, std::min(request.commit, sent_last)));
    AcceptUpTo(sent_last);
    return;
  }
  Refuse(request, /*diverged=*/false);
}

/// Whether the primary has other entries than those that were committed here. Below the base, the
/// terms are not known any more, but terms never decrease along a log: and what is newer than the
/// base counts for a commit only by the primary's own term.
bool Raft::Contradicts(const AppendRequest& request) const {
  const auto differs = [this](LogIndex index, Term term) {
    if (index < log_.base().index) return term > log_.base().term;
    return index <= commit_ && log_.TermAt(index) != std::optional<Term>(term);
  };
  return differs(request.previous_index, request.previous_term) ||
         std::any_of(request.entries.begin(), request.entries.end(),
                     [&](const Entry& entry) { return differs(entry.index, entry.term); });
}

void Raft::Refuse(const AppendRequest& request, bool diverged) {
  AppendReply refusal;
  refusal.refused_index = request.previous_index;
  refusal.match = log_.LastAtOrBelow(request.previous_index, request.previous_term);
  refusal.hint_term = log_.TermAt(refusal.match).value_or(Term());
  refusal.last_index = log_.last_index();
  refusal.commit = commit_;
  refusal.suspect = suspect();
  refusal.diverged = diverged;
  refusal.damaged = damaged_;
  refusal.wants_snapshot = wants_snapshot_;
  SendAfterSync(primary_, refusal);
}

void Raft::ForgetUnstored(LogIndex from) {
  last_at_start_ = std::min(last_at_start_, from - 1);
  durable_ = std::min(durable_, from - 1);
  for (Storing& storing : storing_) storing.last = std::min(storing.last, from - 1);
  while (!next_.entries.empty() && next_.entries.back().index >= from) next_.entries.pop_back();
}

void Raft::AcceptUpTo(LogIndex match) {
  following_.matched = std::max(following_.matched, match);
  AppendReply reply;
  reply.accepted = true;
  reply.match = match;
  reply.last_index = log_.last_index();
  reply.commit = commit_;
  reply.apply_backlog = following_.told_of_backlog = HasApplyBacklog();
  reply.suspect = suspect();
  reply.damaged = damaged_;
  reply.wants_snapshot = wants_snapshot_;
  SendAfterSync(primary_, reply);
}

void Raft::BecomeSureIfCaughtUp(MonotonicTime now) {
  if (!suspect() || role_ != Role::kFollower || !following_.sure_at || now < following_.sure_from)
    return;
  if (following_.matched < *following_.sure_at || durable_ < *following_.sure_at) return;
  hard_state_.suspect = false;
  // A vote given in this term and forgotten must not be given again, and nobody but the primary can
  // need it any more.
  SetHardState(term(), primary_);
  following_.sure_at.reset();
  following_.wanted = true;
  AcceptUpTo(following_.matched);
}

}  // namespace ringfort::raft
