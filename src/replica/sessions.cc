#include "replica/sessions.h"

#include <algorithm>
#include <limits>
#include <numeric>
#include <queue>

#include "base/check.h"
#include "features/features.h"
#include "ringfort/disk.pb.h"
#include "ringfort/limits.h"
#include "storage/encoding.h"

namespace ringfort::replica {
namespace {

/// The format that says which write each outcome answers.
constexpr std::uint32_t kWithWrites = 1;
/// The one that has their numbers, too.
constexpr std::uint32_t kWithNumbers = 2;
/// And the one that says who opened the session.
constexpr std::uint32_t kWithOwner = 3;
/// The most that an apply lets an outcome have. Only the primary checks the limit of one batch.
constexpr std::uint32_t kNumbersMax = limits::kUnfinishedIncrementsMax;

/// Not by sizeof: every replica must get the same, whatever has compiled it.
std::size_t WeightOf(const Outcome& outcome) {
  return 64 + 8 * outcome.numbers.size();
}

template <typename Iterator>
std::size_t WeightOf(Iterator first, Iterator last) {
  return std::accumulate(first, last, std::size_t{0}, [](std::size_t sum, const auto& kept) {
    return sum + WeightOf(kept.second);
  });
}

std::size_t WeightOf(const Session& session) {
  return WeightOf(session.outcomes.begin(), session.outcomes.end());
}

/// More than `span_us`. The times come from entries, so a sum could overflow.
bool HasPassed(std::uint64_t span_us, SessionTime since, SessionTime now) {
  return now > since && now - since > span_us;
}

}  // namespace

std::string EncodeSession(const Session& session) {
  proto::SessionRecord record;
  record.set_last_used_us(session.last_used.value());
  record.set_first_unanswered(session.first_unanswered.value());
  for (const auto& [sequence, outcome] : session.outcomes) {
    record.add_sequences(sequence.value());
    record.add_codes(static_cast<std::uint32_t>(outcome.code));
    record.add_versions(outcome.version.value());
    if (outcome.write != 0) record.set_format(std::max(record.format(), kWithWrites));
    if (!outcome.numbers.empty()) record.set_format(kWithNumbers);
  }
  if (session.owner != 0) {
    record.set_format(kWithOwner);
    record.set_owner(session.owner);
  }
  for (const auto& [sequence, outcome] : session.outcomes) {
    if (record.format() >= kWithWrites) record.add_writes(outcome.write);
    if (record.format() < kWithNumbers) continue;
    record.add_number_counts(static_cast<std::uint32_t>(outcome.numbers.size()));
    for (const std::int64_t number : outcome.numbers) record.add_numbers(number);
  }
  return record.SerializeAsString();
}

Result<Session> DecodeSession(std::string_view bytes) {
  const Status damaged(
      Code::kCorruption,
      "a stored session cannot be read (the replica must be rebuilt from its peers)");
  proto::SessionRecord record;
  if (!record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      record.codes_size() != record.sequences_size() ||
      record.versions_size() != record.sequences_size()) {
    return damaged;
  }
  if (record.format() > kWithOwner) return features::UnknownFormat("a stored session");
  const auto has_all = [&record](int size, std::uint32_t since) {
    return size == (record.format() >= since ? record.sequences_size() : 0);
  };
  if (!has_all(record.writes_size(), kWithWrites) ||
      !has_all(record.number_counts_size(), kWithNumbers)) {
    return damaged;
  }
  auto next_number = record.numbers().begin();
  Session session;
  session.last_used = SessionTime(record.last_used_us());
  session.first_unanswered = Sequence(record.first_unanswered());
  session.owner = record.owner();
  std::uint64_t least = record.first_unanswered();
  for (int i = 0; i < record.sequences_size(); ++i) {
    if (record.sequences(i) < least || record.codes(i) > std::numeric_limits<std::uint8_t>::max()) {
      return damaged;
    }
    least = record.sequences(i) + 1;
    Outcome outcome{static_cast<Code>(record.codes(i)), LogIndex(record.versions(i))};
    if (record.format() >= kWithWrites) outcome.write = record.writes(i);
    if (record.format() >= kWithNumbers) {
      const std::uint32_t count = record.number_counts(i);
      if (count > kNumbersMax || record.numbers().end() - next_number < count) return damaged;
      outcome.numbers.assign(next_number, next_number + count);
      next_number += count;
    }
    session.outcomes.emplace(Sequence(record.sequences(i)), std::move(outcome));
  }
  if (next_number != record.numbers().end()) return damaged;
  return session;
}

bool Session::CanHaveReached(Sequence first_unanswered) const {
  std::uint64_t newest = this->first_unanswered.value();
  if (!outcomes.empty()) newest = std::max(newest, outcomes.rbegin()->first.value());
  return first_unanswered.value() <= newest ||
         first_unanswered.value() - newest <= kSequenceLeapMax;
}

void Sessions::Load(SessionId id, Session session) {
  outcome_bytes_ += WeightOf(session);
  staged_outcome_bytes_ = outcome_bytes_;
  sessions_[id] = std::move(session);
  Place(id, StandingOf(id));
}

const Session* Sessions::Find(SessionId id) const {
  if (const auto staged = staged_.find(id); staged != staged_.end()) {
    return staged->second.has_value() ? &*staged->second : nullptr;
  }
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : &found->second;
}

Session& Sessions::Stage(SessionId id, SessionTime now) {
  const auto [place, is_first] = staged_.try_emplace(id);
  std::optional<Session>& staged = place->second;
  if (!staged) {
    const auto before = is_first ? sessions_.find(id) : sessions_.end();
    staged = before == sessions_.end() ? Session() : before->second;
  }
  staged->last_used = now;
  return *staged;
}

void Sessions::Open(SessionId id, SessionTime now, Leaves leaves, std::uint64_t owner) {
  RF_CHECK(Find(id) == nullptr);
  Stage(id, now).owner = owner;
  SetStanding(id, StandingOf(id));
  Expire(now, leaves, id);
}

const Session* Sessions::Use(SessionId id, Sequence first_unanswered, SessionTime now) {
  if (Find(id) == nullptr) return nullptr;
  Session& session = Stage(id, now);
  if (first_unanswered > session.first_unanswered) {
    session.first_unanswered = first_unanswered;
    const auto answered_end = session.outcomes.lower_bound(first_unanswered);
    staged_outcome_bytes_ -= WeightOf(session.outcomes.begin(), answered_end);
    session.outcomes.erase(session.outcomes.begin(), answered_end);
    // Boost 1.81 has a wrong assertion for an insertion before the only item of a devector whose
    // room is all at its back. That cannot be where it begins without room.
    if (session.outcomes.empty()) session.outcomes = Session::Outcomes();
  }
  return &session;
}

void Sessions::AddOutcome(SessionId id, Sequence sequence, Outcome outcome) {
  const auto [kept, is_new] = staged_.at(id)->outcomes.emplace(sequence, std::move(outcome));
  if (is_new) staged_outcome_bytes_ += WeightOf(kept->second);
}

// It looks at every session; the eighth that it frees makes that rare.
void Sessions::Evict(SessionId spared, SessionTime now) {
  struct Owner {
    std::size_t bytes = 0;
    std::set<LastUse> sessions;
  };
  std::map<std::uint64_t, Owner> owners;
  std::vector<SessionId> abandoned;
  for (const auto& [id, standing] : standings_) {
    const Session& session = *Find(id);
    if (session.outcomes.empty()) continue;
    if (HasPassed(kAbandonedAfterUs, session.last_used, now)) {
      abandoned.push_back(id);
      continue;
    }
    Owner& owner = owners[session.owner];
    owner.bytes += WeightOf(session);
    if (id != spared) owner.sessions.emplace(session.last_used, id);
  }
  for (const SessionId id : abandoned) Forget(id);

  std::priority_queue<std::pair<std::size_t, std::uint64_t>> heaviest;
  for (const auto& [name, owner] : owners) heaviest.emplace(owner.bytes, name);
  while (staged_outcome_bytes_ > kOutcomeBytesMax / 8 * 7 && !heaviest.empty()) {
    const auto [bytes, name] = heaviest.top();
    heaviest.pop();
    std::set<LastUse>& sessions = owners.at(name).sessions;
    if (sessions.empty()) continue;
    const SessionId id = sessions.extract(sessions.begin()).value().second;
    heaviest.emplace(bytes - WeightOf(*Find(id)), name);
    Forget(id);
  }
}

void Sessions::Forget(SessionId id) {
  staged_outcome_bytes_ -= WeightOf(*Find(id));
  staged_[id] = std::nullopt;
  SetStanding(id, std::nullopt);
}

void Sessions::Expire(SessionTime now, Leaves leaves, SessionId newest) {
  while (true) {
    if (const std::optional<SessionId> expired = UnusedFor(kSessionLifetimeUs, now)) {
      Forget(*expired);
      continue;
    }
    if (standings_.size() <= kSessionsMax) return;
    std::optional<SessionId> leaving;
    if (leaves == Leaves::kNeverWrote) leaving = FirstOfLargestOwner(SessionId());
    if (leaves == Leaves::kOfLargestOwner) leaving = FirstOfLargestOwner(newest);
    if (leaves == Leaves::kAfterGrace) leaving = FirstAfterGrace(newest, now);
    Forget(leaving ? *leaving : LongestUnused().second);
  }
}

Sessions::Standing Sessions::StandingOf(SessionId id) const {
  const Session* session = Find(id);
  return {session->owner, session->HasWritten(), session->last_used};
}

bool Sessions::IsUpToDate(SessionId id) {
  const Standing now = StandingOf(id);
  if (standings_.at(id) == now) return true;
  SetStanding(id, now);
  return false;
}

Sessions::LastUse Sessions::LongestUnused() {
  while (!IsUpToDate(by_use_.begin()->second)) continue;
  return *by_use_.begin();
}

// A standing is never later than its session. Those that are late enough need no look: to put all
// of a full table right takes milliseconds.
std::optional<SessionId> Sessions::UnusedFor(std::uint64_t span_us, SessionTime now) {
  while (HasPassed(span_us, by_use_.begin()->first, now)) {
    if (const SessionId id = by_use_.begin()->second; IsUpToDate(id)) return id;
  }
  return std::nullopt;
}

std::optional<SessionId> Sessions::FirstOfLargestOwner(SessionId passed_over,
                                                       bool must_have_written) {
  const std::uint64_t owner = owners_.rbegin()->second;
  while (true) {
    auto first = by_owner_.lower_bound({Standing{owner, must_have_written}, SessionId()});
    if (first != by_owner_.end() && first->second == passed_over) ++first;
    if (first == by_owner_.end() || first->first.owner != owner) return std::nullopt;
    const SessionId id = first->second;
    if (IsUpToDate(id)) return id;
  }
}

std::optional<SessionId> Sessions::FirstAfterGrace(SessionId newest, SessionTime now) {
  const auto is_past_grace = [&](SessionId id) {
    return HasPassed(kSessionGraceUs, Find(id)->last_used, now);
  };
  const std::optional<SessionId> first = FirstOfLargestOwner(newest);
  if (!first || is_past_grace(*first)) return first;
  // This misses those whose first write is not in their standing yet, and they differ from replica
  // to replica. But they come after `first`, so none is past its grace.
  const std::optional<SessionId> written = FirstOfLargestOwner(newest, /*must_have_written=*/true);
  if (written && is_past_grace(*written)) return written;
  return UnusedFor(kAbandonedAfterUs, now) ? std::nullopt : first;
}

void Sessions::SetStanding(SessionId id, const std::optional<Standing>& standing) {
  before_.emplace_back(id, Place(id, standing));
}

std::optional<Sessions::Standing> Sessions::Place(SessionId id,
                                                  const std::optional<Standing>& standing) {
  std::optional<Standing> before;
  if (const auto found = standings_.find(id); found != standings_.end()) {
    before = found->second;
    standings_.erase(found);
    by_use_.erase({before->last_used, id});
    by_owner_.erase({*before, id});
    Count(before->owner, /*is_more=*/false);
  }
  if (standing) {
    standings_.emplace(id, *standing);
    by_use_.emplace(standing->last_used, id);
    by_owner_.emplace(*standing, id);
    Count(standing->owner, /*is_more=*/true);
  }
  return before;
}

void Sessions::Count(std::uint64_t owner, bool is_more) {
  std::size_t& count = count_of_[owner];
  owners_.erase({count, owner});
  count = is_more ? count + 1 : count - 1;
  if (count > 0) {
    owners_.emplace(count, owner);
  } else {
    count_of_.erase(owner);
  }
}

void Sessions::Discard() {
  staged_.clear();
  staged_outcome_bytes_ = outcome_bytes_;
  for (; !before_.empty(); before_.pop_back()) Place(before_.back().first, before_.back().second);
}

void Sessions::Commit() {
  for (auto& [id, session] : staged_) {
    const auto old = sessions_.find(id);
    const auto [changed, first_change] = unwritten_.try_emplace(id, old == sessions_.end());
    if (session.has_value()) {
      // Room for outcomes that are answered is in no bound.
      auto& outcomes = session->outcomes;
      if (outcomes.capacity() > 2 * outcomes.size() + 2) outcomes.shrink_to_fit();
      sessions_[id] = std::move(*session);
      continue;
    }
    if (old != sessions_.end()) sessions_.erase(old);
    if (changed->second) unwritten_.erase(changed);  // Nobody ever stored it.
  }
  staged_.clear();
  outcome_bytes_ = staged_outcome_bytes_;
  before_.clear();
  before_.shrink_to_fit();  // Most commits need none, and one may need thousands.
}

std::vector<storage::Mutation> Sessions::Unwritten() const {
  using Kind = storage::Mutation::Kind;
  std::vector<storage::Mutation> mutations;
  mutations.reserve(unwritten_.size());
  for (const auto& [id, is_new] : unwritten_) {
    std::string key = storage::EncodeSessionKey(id);
    if (const auto session = sessions_.find(id); session != sessions_.end()) {
      mutations.push_back({Kind::kPut, std::move(key), EncodeSession(session->second)});
    } else {
      mutations.push_back({Kind::kDelete, std::move(key), {}});
    }
  }
  return mutations;
}

}  // namespace ringfort::replica
