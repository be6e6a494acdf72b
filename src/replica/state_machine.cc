#include "replica/state_machine.h"

#include <algorithm>
#include <optional>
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

/// From features::kDrawnSessions on.
Leaves WhoLeavesAt(FeatureLevel level) {
  if (level >= features::kSessionGrace) return Leaves::kAfterGrace;
  return level >= features::kOwnedSessions ? Leaves::kOfLargestOwner : Leaves::kNeverWrote;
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
    const std::size_t work_before = batch.read_bytes + batch.touched_bytes;
    batch.entry = &entry.data;
    auto outcome = ApplyEntry(entry, &batch);
    if (!outcome.ok()) {
      sessions_.Discard();
      if (!may_wait && outcome.status().code() == Code::kUnavailable) {
        return Status(Code::kOverloaded, "a condition or a Verify needs the disk");
      }
      return outcome.status();
    }
    outcomes.push_back({entry.index, *outcome, std::exchange(batch.previous, {}),
                        batch.read_bytes + batch.touched_bytes - work_before});
    if (batch.verifies || batch.touched_bytes >= limits::kBatchMax) break;
    if (batch.deleted_ranges >= kRangesMax || batch.read_bytes >= limits::kBatchMax) break;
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

ShardTime StateMachine::Commit() {
  sessions_.Commit();
  times_.Raise(staged_times_);
  return times_.shard;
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
  const SessionId id = IsDrawn(command) ? command.drawn_session : SessionId(index.value());
  // Once in many lifetimes of the universe; another is drawn then.
  if (id == SessionId() || sessions_.Find(id) != nullptr) return {Code::kUnavailable, index};
  if (IsDrawn(command)) {
    sessions_.Open(id, staged_times_.session, WhoLeavesAt(command.level), command.session_owner);
  } else {
    sessions_.Open(id, staged_times_.session, Leaves::kLongestUnused);
  }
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
  const Session* session = sessions_.Use(id, first_unanswered, staged_times_.session);
  const std::size_t increments = IncrementsOf(write);
  if (session->outcomes.size() >= limits::kUnfinishedWritesMax ||
      (increments > 1 && NumbersOf(*session) + increments > limits::kUnfinishedIncrementsMax)) {
    return Outcome{Code::kOverloaded, index};  // Not kept: the same write may be tried again later.
  }
  auto outcome = Decide(index, write, batch);
  if (!outcome.ok()) return outcome.status();
  outcome->write = hash;
  if (hash == 0) outcome->version = index;  // As release 0.1.0 has it.
  sessions_.AddOutcome(id, sequence, *outcome);
  if (command.level >= features::kBoundedOutcomes) {
    sessions_.BoundOutcomes(id, staged_times_.session);
  }
  return outcome;
}

}  // namespace ringfort::replica
