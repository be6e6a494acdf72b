// The sessions of one shard: what makes a retried write happen once [session.outcome]. Part of the
// replicated state: every replica holds the same table at the same applied index.
#pragma once

#include <boost/container/devector.hpp>
#include <boost/container/flat_map.hpp>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "replica/outcome.h"
#include "ringfort/status.h"
#include "storage/shard_store.h"

namespace ringfort::replica {

/// The sum of the monotonic time that a shard's primaries have counted, in microseconds
/// [session.time]. Never goes back, and stands still while the shard has no primary.
using SessionTime = StrongNumber<struct SessionTimeTag, std::uint64_t>;

/// A shard keeps at most so many sessions [session.bounds].
inline constexpr std::size_t kSessionsMax = 8192;
/// A session that is not used for so much session time is forgotten when the next is opened: 24
/// hours.
inline constexpr std::uint64_t kSessionLifetimeUs = std::uint64_t{24} * 3600 * 1'000'000;
/// What the outcomes of a shard's sessions may weigh together [session.outcomes-bounded]: about
/// their memory. 64 sessions with all the unfinished writes that one may have.
inline constexpr std::size_t kOutcomeBytesMax = std::size_t{4} << 20;
/// A client that lives has its outcomes forgotten before so much session time is over: 15 minutes.
inline constexpr std::uint64_t kAbandonedAfterUs = std::uint64_t{15} * 60 * 1'000'000;
/// So much session time a new session has for its first write [session.grace]: 10 seconds.
inline constexpr std::uint64_t kSessionGraceUs = 10'000'000;

/// A client ends at most so many writes that its shard never hears of, before one that it does: a
/// higher leap is no client's.
inline constexpr std::uint64_t kSequenceLeapMax = std::uint64_t{1} << 32;

struct Session {
  /// Each write of a busy session takes one from the front: that moves none of the others.
  using Outcomes =
      boost::container::flat_map<Sequence, Outcome, std::less<>,
                                 boost::container::devector<std::pair<Sequence, Outcome>>>;

  SessionTime last_used;
  /// Below this the client has every answer. Never decreases.
  Sequence first_unanswered{1};
  /// By sequence, all >= first_unanswered; at most limits::kUnfinishedWritesMax.
  Outcomes outcomes = {};
  /// Who opened it, as a number (replica::Request::owner); 0: below features::kOwnedSessions.
  std::uint64_t owner = 0;

  /// As far as its client shows. Once true it stays so.
  [[nodiscard]] bool HasWritten() const {
    return first_unanswered > Sequence(1) || !outcomes.empty();
  }
  /// Whether its client can have every answer below that.
  [[nodiscard]] bool CanHaveReached(Sequence first_unanswered) const;

  bool operator==(const Session&) const = default;
};

/// Who leaves first when there are more than kSessionsMax [session.bounds].
enum class Leaves : std::uint8_t {
  kLongestUnused,
  /// Of those that never wrote the longest unused, so that who only opens sessions harms nobody.
  /// That may be the new one itself.
  kNeverWrote,
  /// The same among the sessions of the owner that has the most, and never the new one.
  kOfLargestOwner,
  /// The same, but one within its kSessionGraceUs stays if an older one can go [session.grace].
  kAfterGrace,
};

std::string EncodeSession(const Session& session);
/// kCorruption for what EncodeSession does not make.
Result<Session> DecodeSession(std::string_view bytes);

/// The table, and changes to it that are staged until the state machine has stored what comes with
/// them. One thread; but Unwritten and MarkWritten may be called on another, beside everything that
/// only stages.
class Sessions {
 public:
  /// Puts a session that was stored, when the replica is loaded.
  void Load(SessionId id, Session session);
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }

  // Staged: visible to the calls below at once, part of the table after Commit.

  /// Null when there is no such session.
  [[nodiscard]] const Session* Find(SessionId id) const;
  /// There is none of that id. Forgets what has expired at `now`, and whoever leaves beyond
  /// kSessionsMax.
  void Open(SessionId id, SessionTime now, Leaves leaves, std::uint64_t owner = 0);
  /// Null when there is no such session. Marks it as used, and as below `first_unanswered`
  /// answered.
  const Session* Use(SessionId id, Sequence first_unanswered, SessionTime now);
  /// Of a session that was used since the last Commit.
  void AddOutcome(SessionId id, Sequence sequence, Outcome outcome);
  /// Beyond kOutcomeBytesMax, forgets sessions until an eighth of that is free; never `spared`.
  void BoundOutcomes(SessionId spared, SessionTime now) {
    if (staged_outcome_bytes_ > kOutcomeBytesMax) Evict(spared, now);
  }

  void Commit();
  void Discard();

  /// As mutations of the data: the sessions that have changed since MarkWritten().
  [[nodiscard]] std::vector<storage::Mutation> Unwritten() const;
  void MarkWritten() { unwritten_.clear(); }

 private:
  using LastUse = std::pair<SessionTime, SessionId>;
  /// What decides in which order an owner's sessions leave. Only grows while a session lives.
  struct Standing {
    std::uint64_t owner = 0;
    bool has_written = false;
    SessionTime last_used = {};

    auto operator<=>(const Standing&) const = default;
  };

  /// The session as it is or, if there is none, a new one; staged as used at `now`.
  Session& Stage(SessionId id, SessionTime now);
  void Forget(SessionId id);
  void Expire(SessionTime now, Leaves leaves, SessionId newest);
  void Evict(SessionId spared, SessionTime now);

  // Order. Writes do not touch it: a session keeps the standing it had when it was last looked at,
  // and that is put right once the session comes first.
  [[nodiscard]] Standing StandingOf(SessionId id) const;
  /// False: it was put right, and another may come first now.
  bool IsUpToDate(SessionId id);
  LastUse LongestUnused();
  /// That one, if it was not used for longer than that.
  std::optional<SessionId> UnusedFor(std::uint64_t span_us, SessionTime now);
  /// None when the owner has no such session but `passed_over`.
  std::optional<SessionId> FirstOfLargestOwner(SessionId passed_over,
                                               bool must_have_written = false);
  /// By Leaves::kAfterGrace. None: the longest unused of all leaves.
  std::optional<SessionId> FirstAfterGrace(SessionId newest, SessionTime now);
  /// Staged, like everything else.
  void SetStanding(SessionId id, const std::optional<Standing>& standing);
  std::optional<Standing> Place(SessionId id, const std::optional<Standing>& standing);
  void Count(std::uint64_t owner, bool is_more);

  std::map<SessionId, Session> sessions_;
  std::map<SessionId, std::optional<Session>> staged_;
  /// What has changed since it was written; whether the session is new since then.
  std::map<SessionId, bool> unwritten_;
  /// What all outcomes weigh, without and with what is staged.
  std::size_t outcome_bytes_ = 0;
  std::size_t staged_outcome_bytes_ = 0;

  // Staged changes are in it, and `before_` takes them back.
  std::map<SessionId, Standing> standings_;
  std::set<LastUse> by_use_;
  std::set<std::pair<Standing, SessionId>> by_owner_;
  std::map<std::uint64_t, std::size_t> count_of_;
  /// The owner with the most sessions last.
  std::set<std::pair<std::size_t, std::uint64_t>> owners_;
  std::vector<std::pair<SessionId, std::optional<Standing>>> before_;
};

}  // namespace ringfort::replica
