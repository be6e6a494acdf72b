// What a primary knows of one follower.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/fifo.h"
#include "base/ids.h"
#include "base/time.h"
#include "raft/node_windows.h"

namespace ringfort::raft {

/// Appends that are on their way to a follower, oldest first. Takes no memory before the first.
class Inflights {
 public:
  Inflights() = default;
  explicit Inflights(NodeWindows::Share share) : share_(std::move(share)) {}

  /// `last`: of the append's entries; above that of the append before.
  void Add(LogIndex last, std::size_t bytes) {
    appends_.push_back({last, bytes});
    bytes_ += bytes;
    Count();
  }
  /// Forgets the appends that end at `index` or before.
  void Acknowledge(LogIndex index) {
    while (!empty() && appends_.front().last <= index) bytes_ -= appends_.pop_front().bytes;
    Count();
  }
  void Clear() {
    appends_ = {};
    bytes_ = 0;
    Count();
  }
  /// Room in the node's window for entries that are being read. Clear leaves it; 0 gives it back.
  void Reserve(std::size_t bytes) {
    reserved_bytes_ = bytes;
    Count();
  }

  [[nodiscard]] bool empty() const { return appends_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// For one more append: in the shard's window of that size, and in the node's.
  [[nodiscard]] bool HasRoom(std::size_t bytes_max) const {
    return bytes_ < bytes_max && share_.has_room();
  }
  [[nodiscard]] const NodeWindows::Share& share() const { return share_; }

 private:
  struct Append {
    LogIndex last;
    std::size_t bytes;
  };
  void Count() { share_.Set(bytes_ + reserved_bytes_); }

  Fifo<Append> appends_;
  std::size_t bytes_ = 0;
  std::size_t reserved_bytes_ = 0;
  NodeWindows::Share share_;
};

/// The snapshots that a follower is sent.
struct SnapshotProgress {
  /// The driver was asked for one.
  bool ordered = false;
  /// The export for that order has begun.
  bool begun = false;
  /// The follower's node has no replica with this id yet, and is to make it.
  bool creates = false;
  /// The primary's log has the follower's next entry, this one, but cannot read it. Else 0.
  LogIndex unreadable;
  /// Of the one that is being taken: the log after it is kept. (Who wants one in place of its data
  /// has the log itself.)
  std::optional<LogIndex> index;
  /// Once the follower has it: what it lacks is kept too, or it would need another snapshot at
  /// once. That ends when it has all that is committed, and at the latest then [snapshot.catch-up].
  MonotonicTime catch_up_until = kNever;
  /// The entries that it lacked when that time was set.
  std::uint64_t lacked = 0;
  /// When the last one failed, and how long after that the next may be ordered: each order costs an
  /// export. Grows with every failure until the follower replicates again.
  MonotonicTime failed_at = kNever;
  Duration pause{0};

  [[nodiscard]] bool MayOrder(MonotonicTime now) const {
    return !ordered && (failed_at == kNever || now - failed_at >= pause);
  }
};

/// Whether a learner keeps up (Raft thesis, section 4.2.1). A round is the time that it takes to
/// get what was in the log when the round began.
class CatchUpRounds {
 public:
  /// Ends the round if `match` has reached its target, and begins one if none is under way.
  void Count(MonotonicTime now, LogIndex match, LogIndex last, Duration round_max) {
    if (started_at_ != kNever) {
      const bool is_in_time = now - started_at_ < round_max;
      caught_up_ = is_in_time && (caught_up_ || match >= target_);
      if (match < target_) return;
    }
    target_ = last;
    started_at_ = now;
  }
  void Reset() { *this = {}; }

  /// The last round was shorter than `round_max`, and so is this one so far.
  [[nodiscard]] bool caught_up() const { return caught_up_; }

 private:
  LogIndex target_;
  MonotonicTime started_at_ = kNever;
  bool caught_up_ = false;
};

/// Whether this primary is known not to have been replaced before a suspect follower was started:
/// only then may the follower become sure by it [log.trusted-again].
struct Confirmation {
  bool done = false;
  /// The round of probes that will show it; 0: none is wanted.
  std::uint64_t round = 0;
};

struct Progress {
  enum class State : std::uint8_t {
    /// Where the logs agree is not known: one request at a time.
    kProbe,
    /// The logs agree up to `match`: requests are sent ahead, as far as the window allows.
    kReplicate,
    /// What it lacks was cut away, or it has nothing yet: it gets a snapshot first.
    kSnapshot,
    /// The follower lost what it had acknowledged in this term: nothing it says counts
    /// [log.forgot-acknowledged].
    kQuarantined,
  };

  State state = State::kProbe;
  /// Whether match counts for commits: not while the follower is suspect.
  bool counted = false;
  /// False: its process is gone, and nothing is sent until there is a new connection.
  bool connected = true;
  /// kProbe: a request is on its way.
  bool probing = false;
  /// Nothing came in answer to what was sent last: what is sent again carries no entries, lest a
  /// follower that is frozen or cut off gets them over and over.
  bool unanswered = false;
  /// Older entries are being read from disk for it.
  bool fetching = false;
  /// As it said last: its data cannot be read, its log is whole; and it is ready to take a snapshot
  /// in place of them, in any state.
  bool damaged = false;
  bool wants_snapshot = false;
  /// As it said when it last accepted: it has much left to apply.
  bool apply_backlog = false;
  /// Since the last tick, entries have taken a newer commit index along.
  bool commit_carried = false;
  /// False: its disk is exhausted [node.exhausted-follower].
  bool takes_commands = true;

  /// The follower's log is known to equal ours up to here, synced. Never decreases in a term.
  LogIndex match;
  /// The next entry to send. > match.
  LogIndex next;
  /// The command that was last held back from it.
  LogIndex held_back;
  /// The commit index last sent, and the one it last said it has.
  LogIndex commit_sent;
  LogIndex commit_known;
  /// What was sent in kReplicate.
  Inflights inflights;

  /// When something was last sent that wants an answer; to try again when none comes.
  MonotonicTime asked_at = kNever;
  /// When its answer to entries last became overdue.
  MonotonicTime overdue_at = kNever;
  /// When it was last heard of in this term, by message or promise. For CheckQuorum.
  MonotonicTime heard_at = kNever;
  /// The sending time of the newest heartbeat that it acknowledged without naming this shard.
  MonotonicTime promised_from = kNever;
  /// The newest ReadIndex round that it confirmed.
  std::uint64_t read_round = 0;

  Confirmation confirmation;
  SnapshotProgress snapshot;
  CatchUpRounds rounds;
  /// Its node says that it has no such replica, under this incarnation.
  std::optional<Incarnation> absent_as;

  /// What it lacks is on its way, as far as it has room, and what it has counts.
  [[nodiscard]] bool KeepsUp() const { return connected && counted && state == State::kReplicate; }
  /// Its next entry is a command, for which it has no room.
  [[nodiscard]] bool AwaitsRoom() const { return !takes_commands && next == held_back; }
  /// It keeps up, and can get what is appended now.
  [[nodiscard]] bool TakesNewEntries() const { return KeepsUp() && !AwaitsRoom(); }
  /// As much of that commit index as it can take.
  [[nodiscard]] LogIndex Reachable(LogIndex commit) const {
    return AwaitsRoom() && commit >= next ? next - 1 : commit;
  }
  /// Nothing is sent to it until it answers, or the answer is overdue.
  [[nodiscard]] bool AwaitsProbe() const { return state == State::kProbe && probing; }
  /// While it does not answer, ticks would only ask it again. Appends in flight must first become
  /// overdue.
  [[nodiscard]] bool NeedsOnlyRetries() const {
    return state == State::kReplicate ? inflights.empty() : state != State::kQuarantined;
  }
  /// It kept up, and what was sent to it may still arrive.
  [[nodiscard]] bool IsProbedBehindInflights() const {
    return connected && counted && state == State::kProbe && !inflights.empty();
  }
  /// It keeps up, and nothing is left to be sent to it of a log that ends at `last`.
  [[nodiscard]] bool WasSentAll(LogIndex last) const {
    return KeepsUp() && next > last && !wants_snapshot;
  }
  /// It has yet to say that it knows of `commit`, or that its backlog is applied.
  [[nodiscard]] bool OwesNews(LogIndex commit) const {
    return commit_known < commit || apply_backlog;
  }
  /// A snapshot is of use to it.
  [[nodiscard]] bool TakesSnapshot() const {
    return state == State::kSnapshot || (state != State::kQuarantined && wants_snapshot);
  }
  /// Whether the log is kept for it after its snapshot.
  [[nodiscard]] bool CatchesUp(MonotonicTime now) const {
    constexpr Duration kUnheardMax = std::chrono::seconds(10);
    return now < snapshot.catch_up_until && now - heard_at < kUnheardMax && !AwaitsRoom();
  }
  void EndFetch() {
    fetching = false;
    inflights.Reserve(0);
  }
  /// Another process may run there now.
  void ForgetConfirmation() { confirmation = {}; }
  void Quarantined() {
    state = State::kQuarantined;
    counted = false;
    inflights.Clear();
  }
  /// What it says of its data. A snapshot that was begun for a damaged copy is not given up.
  void NoteData(bool is_damaged, bool wants) {
    if (damaged && !is_damaged) snapshot.pause = Duration(0);
    damaged = is_damaged;
    // The export of a large shard takes longer than a follower holds its turn without a transfer.
    if (is_damaged && wants_snapshot && snapshot.ordered && snapshot.begun) return;
    if (wants_snapshot && !wants && state != State::kSnapshot) snapshot.ordered = false;
    wants_snapshot = wants;
  }
  void BecomeSnapshot(bool makes_it, LogIndex unreadable = LogIndex()) {
    state = State::kSnapshot;
    snapshot.creates = makes_it;
    snapshot.unreadable = unreadable;
    snapshot.ordered = false;
    snapshot.index.reset();
    snapshot.catch_up_until = kNever;
    probing = false;
    rounds.Reset();
    inflights.Clear();
  }
  void BecomeProbe() {
    state = State::kProbe;
    next = match + 1;
    probing = false;
    inflights.Clear();
  }
  /// What was sent may only be slow, so the probe asks for its end: only a
  /// refusal has it sent again.
  void ProbeBehindInflights() {
    state = State::kProbe;
    probing = false;
    unanswered = true;
  }
};

}  // namespace ringfort::raft
