#include "replica/state_machine.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "features/features.h"
#include "replica/reader.h"
#include "replica/write_hash.h"
#include "ringfort/limits.h"
#include "storage/encoding.h"

namespace ringfort::replica {
namespace {

/// What conditions and increments may read before the rest is left to the pool.
constexpr std::size_t kReadOnLoopMax = std::size_t{1} << 20;
/// What the increments of a session's unfinished writes may have led to, as numbers: replicas keep
/// them all.
constexpr std::size_t kSessionNumbersMax = 2048;

/// Ranges that are deleted in one piece: each read of the piece looks at all of them.
constexpr std::size_t kRangesMax = 64;

std::size_t IncrementsOf(const wire::Write& write) {
  return static_cast<std::size_t>(
      std::ranges::count(write.operations, proto::Operation::INCREMENT, &wire::Operation::kind));
}

std::size_t NumbersOf(const Session& session) {
  std::size_t numbers = 0;
  for (const auto& [sequence, outcome] : session.outcomes) numbers += outcome.numbers.size();
  return numbers;
}

const std::string& SessionTimeKey() {
  static const std::string key = storage::MarkKey("session-time");
  return key;
}

std::string EntryName(LogIndex index) {
  return "log entry " + std::to_string(index.value());
}

// Its checksums are right, so it is no damage.
Status Unknown(LogIndex index) {
  return features::UnknownFormat(EntryName(index));
}

// What a primary of a newer level wrote. Nothing of it is guessed: an operation that is not known
// would be applied in another way than elsewhere.
Status CheckKnown(LogIndex index, const wire::Command& command) {
  if (command.level > features::kNewest) {
    return features::TooNew(EntryName(index), command.level);
  }
  for (const wire::Operation& operation : command.write.operations) {
    if (!proto::Operation::Kind_IsValid(operation.kind) ||
        !proto::Condition::Kind_IsValid(operation.condition.kind)) {
      return Unknown(index);
    }
  }
  return Status::Ok();
}

/// The rules of sessions that came with that level hold for the command. By the command alone: all
/// replicas, and all who apply it again later, must do the same.
bool IsDrawn(const wire::Command& command) {
  return command.level >= features::kDrawnSessions;
}

}  // namespace

bool IsReplicated(std::string_view raw_key) {
  static const storage::KeyRange marks = storage::SpaceRange(storage::KeySpace::kMarks);
  return raw_key < marks.begin || raw_key >= marks.end || raw_key == SessionTimeKey() ||
         raw_key == storage::ShardTimeKey();
}

Result<std::unique_ptr<StateMachine>> StateMachine::Load(std::shared_ptr<storage::ShardData> data) {
  std::unique_ptr<StateMachine> machine(new StateMachine(std::move(data)));
  storage::ShardData& stored = *machine->data_;
  stored.Attach(nullptr);  // What another machine still has in memory is written.
  auto time = stored.Get(SessionTimeKey(), storage::ReadDepth::kDisk);
  if (!time.ok()) return time.status();
  if (time->has_value()) {
    if ((*time)->size() != sizeof(std::uint64_t)) {
      return Status(
          Code::kCorruption,
          "the stored session time cannot be read (the replica must be rebuilt from its peers)");
    }
    machine->times_.session = SessionTime(LoadLittle<std::uint64_t>((*time)->data()));
  }
  auto shard_time = stored.Get(storage::ShardTimeKey(), storage::ReadDepth::kDisk);
  if (!shard_time.ok()) return shard_time.status();
  if (shard_time->has_value()) {
    const auto decoded = storage::DecodeShardTime(**shard_time);
    if (!decoded.ok()) return decoded.status();
    machine->times_.shard = *decoded;
  }
  machine->written_times_ = machine->times_;
  const storage::KeyRange range = storage::SpaceRange(storage::KeySpace::kSessions);
  storage::RangeQuery query;
  query.begin = range.begin;
  query.end = range.end;
  for (bool more = true; more;) {
    auto page = stored.Range(query, storage::ReadDepth::kDisk);
    if (!page.ok()) return page.status();
    for (const storage::RangeEntry& entry : page->entries) {
      auto id = storage::DecodeSessionKey(entry.key);
      if (!id.ok()) return id.status();
      auto session = DecodeSession(entry.value);
      if (!session.ok()) return session.status();
      machine->sessions_.Load(*id, *std::move(session));
    }
    more = page->more;
    if (more) query.begin = storage::KeyAfter(page->entries.back().key);
  }
  stored.Attach(machine.get());
  return machine;
}

StateMachine::~StateMachine() {
  data_->Detach(this);
}

Result<std::vector<AppliedEntry>> StateMachine::Apply(std::span<const raft::Entry> entries,
                                                      bool may_wait) {
  RF_CHECK(!entries.empty() && entries.front().index == applied().index + 1);
  Batch batch;
  if (may_wait) batch.depth = storage::ReadDepth::kDisk;
  staged_times_ = times_;
  std::vector<AppliedEntry> outcomes;
  outcomes.reserve(entries.size());
  batch.mutations.reserve(entries.size());
  for (const raft::Entry& entry : entries) {
    auto outcome = ApplyEntry(entry, &batch);
    if (!outcome.ok()) {
      sessions_.Discard();
      if (!may_wait && outcome.status().code() == Code::kUnavailable) {
        return Status(Code::kOverloaded, "a condition or a Verify needs the disk");
      }
      return outcome.status();
    }
    outcomes.push_back({entry.index, *outcome, std::exchange(batch.previous, {})});
    if (batch.verifies || batch.touched_bytes >= limits::kBatchMax) break;
    if (batch.deleted_ranges >= kRangesMax) break;
  }
  const raft::Entry& last = entries[outcomes.size() - 1];
  if (Status status = data_->Apply(batch.mutations, {last.index, last.term}, may_wait);
      !status.ok()) {
    sessions_.Discard();
    return status;
  }
  if (batch.verifies) cursor_ = data_->OpenCursor();
  return outcomes;
}

void StateMachine::Commit() {
  sessions_.Commit();
  times_.Raise(staged_times_);
}

std::vector<storage::Mutation> StateMachine::Unwritten() const {
  std::vector<storage::Mutation> mutations = sessions_.Unwritten();
  if (times_.session != written_times_.session) {
    std::string bytes;
    AppendLittle(&bytes, times_.session.value());
    mutations.push_back({storage::Mutation::Kind::kPut, SessionTimeKey(), std::move(bytes)});
  }
  if (times_.shard != written_times_.shard) {
    mutations.push_back({storage::Mutation::Kind::kPut, storage::ShardTimeKey(),
                         storage::EncodeShardTime(times_.shard)});
  }
  return mutations;
}

void StateMachine::MarkWritten() {
  sessions_.MarkWritten();
  written_times_ = times_;
}

Result<Outcome> StateMachine::ApplyEntry(const raft::Entry& entry, Batch* batch) {
  Outcome done;
  done.version = entry.index;
  if (entry.kind != raft::EntryKind::kCommand) return done;
  const std::optional<wire::Command> decoded = wire::DecodeCommand(entry.data.view());
  if (!decoded) return Unknown(entry.index);
  const wire::Command& command = *decoded;
  if (Status known = CheckKnown(entry.index, command); !known.ok()) return known;
  // First the time, then what is judged by it [expiry.apply].
  staged_times_.Raise({SessionTime(command.session_time_us), command.shard_time});
  switch (command.body) {
    case proto::Command::kOpenSession: return OpenSession(entry.index, command);
    case proto::Command::kKeepSession: return KeepSession(entry.index, command);
    case proto::Command::kWrite: return ApplyWrite(entry.index, command, batch);
    case proto::Command::kVerify:
      if (batch->depth == storage::ReadDepth::kMemory) {
        return Status(Code::kUnavailable, "to open a cursor may take the disk");
      }
      batch->verifies = true;
      return done;
    case proto::Command::kMoveTime: return done;
    case proto::Command::BODY_NOT_SET: break;
  }
  return Unknown(entry.index);
}

// [session.drawn-ids]
Outcome StateMachine::OpenSession(LogIndex index, const wire::Command& command) {
  if (!IsDrawn(command)) {
    sessions_.Open(SessionId(index.value()), staged_times_.session, Leaves::kLongestUnused);
    return {Code::kOk, index};
  }
  const SessionId id = command.drawn_session;
  // Once in many lifetimes of the universe; another is drawn then.
  if (id == SessionId() || sessions_.Find(id) != nullptr) return {Code::kUnavailable, index};
  const bool is_owned = command.level >= features::kOwnedSessions;
  sessions_.Open(id, staged_times_.session,
                 is_owned ? Leaves::kOfLargestOwner : Leaves::kNeverWrote, command.session_owner);
  return {Code::kOk, index};
}

Outcome StateMachine::KeepSession(LogIndex index, const wire::Command& command) {
  const SessionId id = command.write.session;
  const Sequence first_unanswered = command.write.first_unanswered;
  const Session* known = sessions_.Find(id);
  if (known == nullptr || (IsDrawn(command) && !known->CanHaveReached(first_unanswered))) {
    return {Code::kSessionExpired, index};  // The session is as it was.
  }
  sessions_.Use(id, first_unanswered, staged_times_.session);
  return {Code::kOk, index};
}

Result<Outcome> StateMachine::ApplyWrite(LogIndex index, const wire::Command& command,
                                         Batch* batch) {
  const wire::Write& write = command.write;
  const SessionId id = write.session;
  const Sequence sequence = write.sequence;
  const Sequence first_unanswered = write.first_unanswered;
  if (id == SessionId() && command.level >= features::kLooseWrites) {
    auto outcome = Decide(index, write, batch);
    if (outcome.ok()) outcome->write = HashOf(write);
    return outcome;
  }
  const Outcome expired{Code::kSessionExpired, index};  // The session is as it was.
  const Session* known = sessions_.Find(id);
  if (known == nullptr || sequence < std::max(first_unanswered, known->first_unanswered)) {
    return expired;
  }
  const std::uint64_t hash = IsDrawn(command) ? HashOf(write) : 0;
  if (hash != 0 && !known->CanHaveReached(first_unanswered)) return expired;
  if (const auto before = known->outcomes.find(sequence); before != known->outcomes.end()) {
    const Outcome outcome = before->second;
    if (hash != 0 && outcome.write != 0 && outcome.write != hash) return expired;
    sessions_.Use(id, first_unanswered, staged_times_.session);
    return outcome;
  }
  Session* session = sessions_.Use(id, first_unanswered, staged_times_.session);
  const std::size_t increments = IncrementsOf(write);
  if (session->outcomes.size() >= limits::kUnfinishedWritesMax ||
      (increments > 1 && NumbersOf(*session) + increments > kSessionNumbersMax)) {
    return Outcome{Code::kOverloaded, index};  // Not kept: the same write may be tried again later.
  }
  auto outcome = Decide(index, write, batch);
  if (!outcome.ok()) return outcome.status();
  outcome->write = hash;
  if (hash == 0) outcome->version = index;  // As release 0.1.0 has it.
  session->outcomes.emplace(sequence, *outcome);
  return outcome;
}

Result<Outcome> StateMachine::Decide(LogIndex index, const wire::Write& write, Batch* batch) {
  Result<Outcome> outcome = CheckConditions(index, write, batch);
  if (!outcome.ok() || outcome->code != Code::kOk) return outcome;
  const std::size_t before = batch->mutations.size();
  batch->touched_before = batch->touched_bytes;
  for (std::size_t i = 0; i < write.operations.size(); ++i) {
    Status read;
    if (write.return_previous) read = NotePrevious(write.operations[i], batch, &*outcome);
    if (read.ok() && outcome->code == Code::kOk) {
      read = Change(index, write.operations[i], batch, &*outcome);
    }
    if (!read.ok()) return read;
    if (outcome->code == Code::kOk) continue;
    batch->Undo(before);
    batch->previous.clear();
    Refusal refusal = outcome->refusal();
    refusal.operation = static_cast<std::uint32_t>(i);
    outcome->SetRefusal(refusal);
    return outcome;
  }
  return outcome;
}

Status StateMachine::NotePrevious(const wire::Operation& operation, Batch* batch,
                                  Outcome* outcome) const {
  proto::Entry& previous = batch->previous.emplace_back();
  if (operation.kind == proto::Operation::DELETE_RANGE) return {};
  const std::string key = storage::EncodeDataKey(operation.shard_key, operation.sort_key);
  const auto raw = RawValueOf(key, batch);
  if (!raw.ok()) return raw.status();
  if (!raw->has_value()) return {};
  const auto value = DecodeValueOf(key, **raw);
  if (!value.ok()) return value.status();
  if (HasExpired(value->expires_at)) return {};
  batch->touched_bytes += value->user.size();
  if (batch->touched_bytes - batch->touched_before > limits::kBatchMax) {
    outcome->code = Code::kTooLarge;
    outcome->numbers.clear();
    return {};
  }
  previous.set_found(true);
  previous.set_version(value->version.value());
  previous.set_value(value->user.data(), value->user.size());
  if (value->expires_at != ShardTime()) {
    previous.set_ttl_ms((value->expires_at - staged_times_.shard) / 1000 + 1);
  }
  return {};
}

// Together with what it was judged by: an increment sees those before it in its write.
Status StateMachine::Change(LogIndex index, const wire::Operation& operation, Batch* batch,
                            Outcome* outcome) const {
  using Kind = storage::Mutation::Kind;
  if (operation.kind == proto::Operation::CHECK) return {};
  if (operation.kind == proto::Operation::DELETE_RANGE) {
    storage::KeyRange range =
        storage::SortKeyRange(operation.shard_key, operation.sort_key, operation.end);
    batch->mutations.push_back({Kind::kDeleteRange, std::move(range.begin), std::move(range.end)});
    ++batch->deleted_ranges;
    return {};
  }
  std::string key = storage::EncodeDataKey(operation.shard_key, operation.sort_key);
  if (operation.kind == proto::Operation::DELETE) {
    batch->mutations.push_back({Kind::kDelete, std::move(key), {}});
    return {};
  }
  const bool puts = operation.kind == proto::Operation::PUT;
  std::optional<std::string> raw;
  std::optional<storage::Value> old;
  if (!puts || (operation.expiry && operation.expiry->keep)) {
    auto read = RawValueOf(key, batch);
    if (!read.ok()) return read.status();
    raw = *std::move(read);
  }
  if (raw) {
    const auto value = DecodeValueOf(key, *raw);
    if (!value.ok()) return value.status();
    if (!HasExpired(value->expires_at)) old = *value;
  }
  std::string number;
  std::string_view value = operation.value;
  if (operation.kind == proto::Operation::TOUCH) {
    if (!old) {
      outcome->code = Code::kNotFound;
      outcome->numbers.clear();
      return {};
    }
    value = old->user;
    // A small command must not stand for any number of large values in memory.
    batch->touched_bytes += value.size();
    if (batch->touched_bytes - batch->touched_before > limits::kBatchMax) {
      outcome->code = Code::kTooLarge;
      outcome->numbers.clear();
      return {};
    }
  } else if (!puts) {
    const std::optional<std::int64_t> next =
        Increment(operation.increment.value_or(wire::Increment()), old ? &*old : nullptr, outcome);
    if (!next) return {};
    outcome->numbers.push_back(*next);
    number = std::to_string(*next);
    value = number;
  }
  const ShardTime expires_at = ExpiryOf(operation, old ? &*old : nullptr);
  // A put's value stays where it is, in its entry, until the data take it.
  const std::string_view own = puts ? std::string_view() : value;
  batch->mutations.push_back({Kind::kPut, std::move(key),
                              storage::EncodeValue(index, own, expires_at),
                              value.substr(own.size())});
  return {};
}

std::optional<std::int64_t> StateMachine::Increment(const wire::Increment& counter,
                                                    const storage::Value* old, Outcome* outcome) {
  std::int64_t now = counter.initial;
  const auto refuse = [outcome](Refusal::Why why, std::int64_t is) {
    outcome->code = Code::kConditionFailed;
    outcome->SetRefusal({.why = why, .counter = is});
    return std::nullopt;
  };
  if (old != nullptr) {
    const std::string_view text = old->user;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), now);
    if (error != std::errc() || end != text.data() + text.size()) {
      return refuse(Refusal::Why::kNoCounter, 0);
    }
  }
  std::int64_t next = 0;
  const bool passes = __builtin_add_overflow(now, counter.by, &next) ||
                      (counter.by < 0 && counter.floor && next < *counter.floor) ||
                      (counter.by > 0 && counter.ceiling && next > *counter.ceiling);
  if (passes) return refuse(Refusal::Why::kLimit, now);
  return next;
}

ShardTime StateMachine::ExpiryOf(const wire::Operation& operation,
                                 const storage::Value* old) const {
  const bool counts = operation.kind == proto::Operation::INCREMENT;
  const bool keeps = operation.expiry ? operation.expiry->keep : counts;
  if (old != nullptr && keeps) return old->expires_at;
  const std::uint64_t ttl_ms = operation.expiry ? operation.expiry->ttl_ms : 0;
  return ttl_ms == 0 ? ShardTime() : staged_times_.shard + ttl_ms * 1000;
}

Result<Outcome> StateMachine::CheckConditions(LogIndex index, const wire::Write& write,
                                              Batch* batch) const {
  Outcome outcome{Code::kOk, index};
  for (std::size_t i = 0; i < write.operations.size(); ++i) {
    const wire::Operation& operation = write.operations[i];
    const wire::Condition& condition = operation.condition;
    if (condition.kind == proto::Condition::NONE) continue;
    const auto version =
        VersionOf(storage::EncodeDataKey(operation.shard_key, operation.sort_key), batch);
    if (!version.ok()) return version.status();
    const bool is_absent = *version == LogIndex();
    const bool holds = condition.kind == proto::Condition::IF_ABSENT ? is_absent
                       : condition.kind == proto::Condition::IF_PRESENT
                           ? !is_absent
                           : *version == LogIndex(condition.version);
    if (holds) continue;
    outcome = {Code::kConditionFailed, *version};
    outcome.SetRefusal({.operation = static_cast<std::uint32_t>(i)});
    break;
  }
  return outcome;
}

void StateMachine::Batch::Index() {
  for (; indexed < mutations.size(); ++indexed) {
    if (mutations[indexed].kind == storage::Mutation::Kind::kDeleteRange) {
      ranges.push_back(indexed);
      before.emplace_back();
      continue;
    }
    const auto [place, is_first] = last_of.try_emplace(mutations[indexed].key, indexed);
    before.push_back(is_first ? std::nullopt : std::optional(place->second));
    place->second = indexed;
  }
}

void StateMachine::Batch::Undo(std::size_t count) {
  for (; indexed > count; --indexed) {
    const std::string& key = mutations[indexed - 1].key;
    if (!ranges.empty() && ranges.back() == indexed - 1) {
      ranges.pop_back();
    } else if (before.back()) {
      last_of[key] = *before.back();
    } else {
      last_of.erase(key);
    }
    before.pop_back();
  }
  mutations.resize(count);
}

bool StateMachine::Batch::IsInDeletedRange(const std::string& key) const {
  if (ranges.empty()) return false;
  const auto own = last_of.find(key);
  return std::ranges::any_of(ranges, [&](std::size_t at) {
    const storage::Mutation& range = mutations[at];
    return (own == last_of.end() || own->second < at) && range.key <= key && key < range.value;
  });
}

Result<std::optional<std::string>> StateMachine::RawValueOf(const std::string& raw_key,
                                                            Batch* batch) const {
  batch->Index();
  if (batch->IsInDeletedRange(raw_key)) return std::optional<std::string>();
  if (const auto own = batch->last_of.find(raw_key); own != batch->last_of.end()) {
    const storage::Mutation& mutation = batch->mutations[own->second];
    if (mutation.kind == storage::Mutation::Kind::kDelete) return std::optional<std::string>();
    return std::optional(mutation.WholeValue());
  }
  if (batch->depth == storage::ReadDepth::kMemory && batch->read_bytes > kReadOnLoopMax) {
    return Status(Code::kUnavailable, "the values are too large to be read on a loop");
  }
  auto stored = data_->Get(raw_key, batch->depth);
  if (stored.ok() && stored->has_value()) batch->read_bytes += (*stored)->size();
  return stored;
}

Result<LogIndex> StateMachine::VersionOf(const std::string& raw_key, Batch* batch) const {
  batch->Index();
  if (batch->IsInDeletedRange(raw_key)) return LogIndex();
  const bool is_stored = !batch->last_of.contains(raw_key);
  const auto version_now = [this](const Batch::Known& known) {
    return HasExpired(known.expires_at) ? LogIndex() : known.version;
  };
  if (const auto known = batch->known.find(raw_key); is_stored && known != batch->known.end()) {
    return version_now(known->second);
  }
  const auto raw = RawValueOf(raw_key, batch);
  if (!raw.ok()) return raw.status();
  Batch::Known known;
  if (raw->has_value()) {
    const auto value = DecodeValueOf(raw_key, **raw);
    if (!value.ok()) return value.status();
    known = {value->version, value->expires_at};
  }
  if (is_stored) batch->known.emplace(raw_key, known);
  return version_now(known);
}

}  // namespace ringfort::replica
