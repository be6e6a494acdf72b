// The dumb twin of the state machine.
#include "tests/unit/replica/shard_model.h"

#include <algorithm>

#include "base/check.h"
#include "replica/write_hash.h"
#include "ringfort/limits.h"
#include "storage/encoding.h"

namespace ringfort::replica {
namespace {

/// No client of these tests comes near it.
constexpr std::uint64_t kLeap = std::uint64_t{1} << 31;

}  // namespace

Outcome ShardModel::Apply(LogIndex index, const proto::Command& command) {
  time_ = std::max(time_, SessionTime(command.session_time_us()));
  shard_time_us_ = std::max(shard_time_us_, command.shard_time_us());
  EndEntries();
  if (command.has_move_time()) return {Code::kOk, index};
  const bool newer = command.level() > 0;
  if (command.has_open_session()) {
    const SessionId id(newer ? command.drawn_session() : index.value());
    if (state_.sessions.contains(id)) return {Code::kUnavailable, index};
    state_.sessions[id] = Session{time_, Sequence(1), {}};
    std::erase_if(state_.sessions, [&](const auto& session) {
      return session.second.last_used.value() + kSessionLifetimeUs < time_.value();
    });
    return {Code::kOk, index};
  }
  if (command.has_keep_session()) {
    const auto session = state_.sessions.find(SessionId(command.keep_session().session()));
    if (session == state_.sessions.end()) return {Code::kSessionExpired, index};
    const Sequence first(command.keep_session().first_unanswered());
    if (newer && first.value() > kLeap) return {Code::kSessionExpired, index};
    session->second.last_used = time_;
    session->second.first_unanswered = std::max(session->second.first_unanswered, first);
    auto& outcomes = session->second.outcomes;
    outcomes.erase(outcomes.begin(), outcomes.lower_bound(first));
    return {Code::kOk, index};
  }
  return ApplyWrite(index, command.write(), newer);
}

Outcome ShardModel::ApplyWrite(LogIndex index, const proto::Write& write, bool newer) {
  const auto found = state_.sessions.find(SessionId(write.session()));
  if (found == state_.sessions.end()) return {Code::kSessionExpired, index};
  Session& session = found->second;
  const Sequence sequence(write.sequence());
  const Sequence first(write.first_unanswered());
  if (sequence < first || sequence < session.first_unanswered)
    return {Code::kSessionExpired, index};
  const std::uint64_t which = newer ? HashOf(wire::ViewOf(write)) : 0;
  if (newer && first.value() > kLeap) return {Code::kSessionExpired, index};
  if (newer && session.outcomes.contains(sequence)) {
    const std::uint64_t answered = session.outcomes[sequence].write;
    if (answered != 0 && answered != which) return {Code::kSessionExpired, index};
  }
  session.last_used = time_;
  session.first_unanswered = std::max(session.first_unanswered, first);
  session.outcomes.erase(session.outcomes.begin(), session.outcomes.lower_bound(first));
  if (session.outcomes.contains(sequence)) return session.outcomes[sequence];
  if (session.outcomes.size() >= limits::kUnfinishedWritesMax) return {Code::kOverloaded, index};
  bool holds = true;
  LogIndex met;
  std::uint32_t refused = 0;
  for (int i = 0; i < write.operations_size(); ++i) {
    const proto::Operation& operation = write.operations(i);
    const proto::Condition& condition = operation.condition();
    const std::uint64_t version = VersionOf(operation.key()).value();
    const bool refuses =
        (condition.kind() == proto::Condition::IF_ABSENT && version != 0) ||
        (condition.kind() == proto::Condition::IF_VERSION && version != condition.version());
    if (refuses && holds) {
      met = LogIndex(version);
      refused = static_cast<std::uint32_t>(i);
    }
    holds = holds && !refuses;
  }
  Outcome outcome{holds ? Code::kOk : Code::kConditionFailed, index, which};
  if (newer && !holds) outcome.version = met;
  if (!holds) outcome.SetRefusal({.operation = refused});
  auto entries = state_.entries;
  for (int i = 0; holds && i < write.operations_size(); ++i) {
    const proto::Operation& operation = write.operations(i);
    const Key key(operation.key().shard_key(), operation.key().sort_key());
    const bool counts = operation.kind() == proto::Operation::INCREMENT;
    const bool keeps = operation.has_expiry() ? operation.expiry().keep() : counts;
    const std::uint64_t ttl_ms = operation.expiry().ttl_ms();
    std::uint64_t ends_us = ttl_ms == 0 ? 0 : shard_time_us_ + 1000 * ttl_ms;
    if (keeps && entries.contains(key)) ends_us = entries[key].ends_us;
    if (operation.kind() == proto::Operation::DELETE) {
      entries.erase(key);
    } else if (operation.kind() == proto::Operation::DELETE_RANGE) {
      std::erase_if(entries, [&](const auto& entry) {
        const auto& [shard_key, sort_key] = entry.first;
        return shard_key == key.first && sort_key >= key.second &&
               (!operation.has_end() || sort_key < operation.end());
      });
    } else if (operation.kind() == proto::Operation::PUT) {
      entries[key] = Entry{operation.value(), index, ends_us};
    } else if (operation.kind() == proto::Operation::TOUCH) {
      if (!entries.contains(key)) {
        outcome.code = Code::kNotFound;
        outcome.numbers.clear();
        outcome.SetRefusal({.operation = static_cast<std::uint32_t>(i)});
        holds = false;
        break;
      }
      entries[key] = Entry{entries[key].value, index, ends_us};
    } else {
      const std::string& before = entries[key].value;
      const bool is_counter =
          before.empty() || before.find_first_not_of("0123456789") == std::string::npos;
      if (!is_counter) {
        outcome.code = Code::kConditionFailed;
        outcome.SetRefusal(
            {static_cast<std::uint32_t>(i), Refusal::Why::kNoCounter, /*counter=*/0});
        holds = false;
        break;
      }
      const std::int64_t now =
          (before.empty() ? 0 : std::stoll(before)) + operation.increment().by();
      outcome.numbers.push_back(now);
      entries[key] = Entry{std::to_string(now), index, ends_us};
    }
  }
  session.outcomes[sequence] = outcome;
  if (holds) state_.entries = std::move(entries);
  return outcome;
}

void ShardModel::EndEntries() {
  std::erase_if(state_.entries, [this](const auto& entry) {
    return entry.second.ends_us != 0 && entry.second.ends_us <= shard_time_us_;
  });
}

LogIndex ShardModel::VersionOf(const proto::Key& key) const {
  const auto found = state_.entries.find({key.shard_key(), key.sort_key()});
  return found == state_.entries.end() ? LogIndex() : found->second.version;
}

ShardModel::State ShardModel::Read(const storage::ShardData& data) {
  State state;
  storage::RangeQuery query;
  query.entries_max = 1'000'000;
  query.bytes_max = 1U << 30;
  const storage::RangePage page = data.Range(query, storage::ReadDepth::kDisk).value();
  RF_CHECK(!page.more);
  for (const storage::RangeEntry& raw : page.entries) {
    const auto space = static_cast<storage::KeySpace>(raw.key[0]);
    if (space == storage::KeySpace::kData) {
      storage::DataKey key = storage::DecodeDataKey(raw.key).value();
      const storage::Value value = storage::DecodeValue(raw.value).value();
      state.entries[{key.shard_key, key.sort_key}] =
          Entry{std::string(value.user), value.version, value.expires_at.value()};
    } else if (space == storage::KeySpace::kSessions) {
      state.sessions[storage::DecodeSessionKey(raw.key).value()] = DecodeSession(raw.value).value();
    }
  }
  return state;
}

bool ShardModel::Equals(storage::ShardData& data) const {
  ShardModel stored = *this;
  stored.state_ = Read(data);
  stored.EndEntries();  // A store may have dropped them, or not yet.
  return state_ == stored.state_;
}

}  // namespace ringfort::replica
