// What a replica knows in each of its roles, and forgets with them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/fifo.h"
#include "base/ids.h"
#include "base/time.h"
#include "raft/progress.h"

namespace ringfort::raft {

enum class Role { kFollower, kPreCandidate, kCandidate, kPrimary };

/// Of who follows, or would.
struct Following {
  /// The replica said so to the primary of this term, in a message that was handed out to be sent.
  std::optional<Term> follows = std::nullopt;
  /// The same, but the message still waits for the sync with this id.
  std::uint64_t persist_id = 0;
  bool wanted = false;
  /// Its primary in this term has other entries than those committed here.
  Term diverged_in = {};
  /// The log equals the current primary's up to here. Reset when the term changes.
  LogIndex matched = {};
  /// What its primary said last to be committed. Once it is reached here, it stays for the term.
  std::optional<LogIndex> commit_to_reach = std::nullopt;
  MonotonicTime primary_heard_at = kNever;
  bool primary_down = false;
  /// What it said last: AppendReply::apply_backlog.
  bool told_of_backlog = false;
  /// Suspect: the end of the primary's log when it first said so in this term, which it does only
  /// once it is confirmed (AppendRequest::primary_last). Reached: sure again.
  std::optional<LogIndex> sure_at = std::nullopt;
  /// Suspect: nor before this, by which every vote that was given before the restart, and may be
  /// forgotten, is out of use.
  MonotonicTime sure_from = kNever;

  void StopFollowing() {
    follows.reset();
    wanted = false;
    persist_id = 0;
  }
  /// What was known of the primary of the term before is of no use in the next.
  void OnNewTerm() {
    StopFollowing();
    matched = LogIndex();
    commit_to_reach.reset();
    sure_at.reset();
    primary_heard_at = kNever;
    primary_down = false;
  }
};

/// Of who would lead. Some of it lasts over rounds and terms.
struct Campaign {
  struct Grant {
    bool granted = false;
    bool suspect = false;
  };

  MonotonicTime next_at = {};
  /// Rounds of (pre-)votes since a primary was last heard of; each waits longer than the one
  /// before.
  std::uint32_t attempts = 0;
  std::map<ReplicaId, Grant> votes = {};
  /// The latest time at which a voter that granted is still bound.
  MonotonicTime voters_lockout = kNever;
  /// The own vote counts once this is synced; 0: not handed out yet.
  std::uint64_t own_vote_persist_id = 0;
  /// Of the vote given in this term, and of the own candidacy: the primary of the term before that
  /// handed over.
  ReplicaId transfer_from = {};

  [[nodiscard]] Grant GrantOf(ReplicaId id) const {
    const auto vote = votes.find(id);
    return vote == votes.end() ? Grant() : vote->second;
  }
};

/// Of who leads; all of it ends with the role.
struct Leading {
  struct Transfer {
    ReplicaId target;
    MonotonicTime until;
    MonotonicTime sent_at = kNever;
  };

  std::map<ReplicaId, Progress> progress = {};
  /// The first index of the own term. Before it is committed nothing is served.
  LogIndex term_start = {};
  /// The highest commit index that any follower was sent in this term.
  LogIndex commit_sent = {};
  /// Nothing is committed before this [lease.inherited-wait]: promises to the primary before are
  /// still in force until then. What this node promises later is to other primaries, or names this
  /// shard: it does not count.
  MonotonicTime commit_from = kNever;
  /// A Tick has seen commit_from pass: no wakeup is needed for it.
  bool waited = false;
  std::optional<Transfer> transfer = std::nullopt;
  /// For the rest of the term: a TimeoutNow may still be on its way.
  bool lease_given_up = false;
  /// After a transfer that failed: no election for the lease before this [lease.regained].
  MonotonicTime new_term_from = kNever;
  /// Followers are to be looked at in the next Ready.
  bool replicate_wanted = false;
};

/// Reads that wait: for the own term's first commit, or for a round of probes. Rounds also confirm
/// a primary to suspect followers.
struct ReadRounds {
  struct Read {
    std::uint64_t id;
    LogIndex index;
    /// The round that confirms it; 0: none started yet.
    std::uint64_t round;
  };

  Fifo<Read> waiting = {};
  std::uint64_t next_id = 1;
  /// Each round has a new id. 0: none yet.
  std::uint64_t newest = 0;
  MonotonicTime newest_at = kNever;
};

}  // namespace ringfort::raft
