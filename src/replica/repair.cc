// A snapshot in place of damaged data, under a log that stays [member.repair-in-place]. Before it
// counts, what the log has above it is applied to it, as far as it is committed: then one batch of
// the log names the new data, begins at what they hold, and repeats the few entries above.
#include <algorithm>
#include <iterator>
#include <utility>

#include "replica/replica.h"

namespace ringfort::replica {
namespace {

constexpr std::size_t kPieceBytes = std::size_t{1} << 20;
// More is not repeated in one batch of the log: it is applied first, once it is committed.
constexpr std::size_t kRepeatedBytesMax = std::size_t{16} << 20;

}  // namespace

bool Replica::KeepsLog(const Import& import) const {
  return !damage_.empty() &&
         raft_.log().TermAt(import.base.index) == std::optional<Term>(import.base.term);
}

/// What is done in the pool between a snapshot that is open and data that count.
struct Replica::Repair {
  std::shared_ptr<Import> import;
  LogIndex committed;
  LogIndex end;

  std::vector<raft::Entry> above;
  std::size_t above_bytes = 0;
  Status log_status;
  Status status;

  void Run(storage::LogStore* log, const storage::ShardStore& store, ShardId shard) {
    status = Apply(log, store, shard);
    if (status.ok()) status = import->data->Flush();
    if (status.ok()) status = ReadAbove(log, shard);
  }
  Status Apply(storage::LogStore* log, const storage::ShardStore& store, ShardId shard) {
    StateMachine& machine = *import->machine;
    while (machine.applied().index < committed) {
      if (Status open = store.CheckNotClosing(); !open.ok()) return open;
      const auto entries = log->Read(shard, machine.applied().index + 1, committed, kPieceBytes);
      if (!entries.ok()) return log_status = entries.status();
      const auto applied = machine.Apply(*entries, /*may_wait=*/true);
      if (!applied.ok()) return applied.status();
      machine.TakeCursor().reset();  // A sum is made of what counts, not of what will.
    }
    return {};
  }
  /// What the log has up to `end` behind what was read before.
  Status ReadAbove(storage::LogStore* log, ShardId shard) {
    for (LogIndex next = import->machine->applied().index + 1 + above.size(); next <= end;) {
      auto entries = log->Read(shard, next, end, kPieceBytes);
      if (!entries.ok()) return log_status = entries.status();
      for (raft::Entry& entry : *entries) {
        above_bytes += entry.size_bytes();
        next = entry.index + 1;
        above.push_back(std::move(entry));
      }
      if (above_bytes > kRepeatedBytesMax) {
        return {Code::kUnavailable,
                "too much of the log is not committed to be repeated (it is tried again)"};
      }
    }
    return {};
  }
};

void Replica::StartRepair() {
  if (repairs_in_pool_) return;
  repairs_in_pool_ = true;
  auto repair = std::make_shared<Repair>();
  repair->import = import_;
  repair->committed = raft_.applicable();
  repair->end = raft_.durable();
  InPool([repair, log = log_, store = store_, shard = shard_] { repair->Run(log, *store, shard); },
         [this, self = shared_from_this(), repair] {
           repairs_in_pool_ = false;
           if (!stopped_) FinishRepair(repair);
         },
         Pool::kWholeShards);
}

// What was written during the last flush has left the memory: it is read, and what comes during
// that is less.
void Replica::ReadRestOfLog(const std::shared_ptr<Repair>& repair) {
  repairs_in_pool_ = true;
  repair->end = raft_.durable();
  InPool([repair, log = log_, shard = shard_] { repair->status = repair->ReadAbove(log, shard); },
         [this, self = shared_from_this(), repair] {
           repairs_in_pool_ = false;
           if (stopped_) return;
           // Too much by now: it is applied first, in another round.
           if (repair->status.code() == Code::kUnavailable) return host_->Wake(this);
           FinishRepair(repair);
         },
         Pool::kLog);
}

void Replica::FinishRepair(const std::shared_ptr<Repair>& finished) {
  Repair& repair = *finished;
  // A log that cannot be read must stop, and is found out at its next start [log.damage]. A suffix
  // that was replaced meanwhile is not there any more.
  const Code log_code = repair.log_status.code();
  if (log_code != Code::kOk && log_code != Code::kNotFound) {
    return host_->OnFatal(Status(Code::kIoError, repair.log_status.message()));
  }
  if (log_code == Code::kNotFound) return host_->Wake(this);  // Again, by a tick.
  // A newer release wrote it: nothing is applied before it is understood.
  if (repair.status.code() == Code::kUnsupported) return host_->OnFatal(repair.status);
  if (!repair.status.ok()) return DropImport(repair.status);
  if (applying_in_pool_) return;  // It has led meanwhile. Again, when that has ended.
  std::shared_ptr<Import> import = import_;
  import->base = {import->machine->applied().index, import->machine->applied().term, {}};
  if (!CanInstall(*import)) return DropImport(Status::Ok());
  const raft::Log& log = raft_.log();
  import->base.members = log.MembersAt(import->base.index);
  std::vector<raft::Entry>& above = repair.above;
  const LogIndex read_to = import->base.index + above.size();
  if (read_to < log.last_index()) {
    if (!log.IsCached(read_to + 1)) return ReadRestOfLog(finished);
    const auto newer =
        log.Cached(read_to + 1, log.last_index(), kRepeatedBytesMax - repair.above_bytes);
    above.append_range(newer);
  }
  const bool agree = std::ranges::all_of(above, [&](const raft::Entry& entry) {
    return log.TermAt(entry.index) == std::optional<Term>(entry.term);
  });
  if (!agree || import->base.index + above.size() != log.last_index()) {
    return host_->Wake(this);  // The log went far, or another way: again, by a tick.
  }
  import_.reset();
  Install(*import, std::move(above));
}

}  // namespace ringfort::replica
