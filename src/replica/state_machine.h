// The replicated state machine of a shard: entries of the log become data and outcomes, in the same
// way on every replica [session.same-state].
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "raft/types.h"
#include "replica/sessions.h"
#include "ringfort/disk.pb.h"
#include "ringfort/status.h"
#include "storage/encoding.h"
#include "storage/shard_store.h"
#include "wire/command_codec.h"

namespace ringfort::replica {

/// What one entry led to.
struct AppliedEntry {
  LogIndex index;
  Outcome outcome;
  /// What each operation of a write found, where it asked for that and was applied just now.
  std::vector<proto::Entry> previous = {};
  /// Of values that it read, and wrote again or returned. Differs between replicas.
  std::size_t work_bytes = 0;
};

/// Whether what lies under the raw key is part of the replicated state, and so the same on every
/// replica at the same index.
bool IsReplicated(std::string_view raw_key);

/// One thread at a time. Its sessions and times are in memory, and written with the data when these
/// are flushed.
class StateMachine final : private storage::MemoryState {
 public:
  ~StateMachine() override;
  StateMachine(const StateMachine&) = delete;
  StateMachine& operator=(const StateMachine&) = delete;

  /// Reads the sessions and the times of a stored replica [session.in-snapshots]. Reads the disk.
  static Result<std::unique_ptr<StateMachine>> Load(std::shared_ptr<storage::ShardData> data);

  /// Applies consecutive entries from applied + 1 on, all or nothing. Those behind a Verify are
  /// left for the next call, for at its index the data must be seen; and those behind reads of
  /// much. With `may_wait` false it answers kOverloaded where it would have to wait for the disk:
  /// try again off the loop with true. Any other error is final for the replica.
  Result<std::vector<AppliedEntry>> Apply(std::span<const raft::Entry> entries, bool may_wait);

  /// The data as of applied(), when the last Apply ended with a Verify; once, else null.
  [[nodiscard]] std::unique_ptr<storage::Cursor> TakeCursor() { return std::move(cursor_); }

  [[nodiscard]] storage::Applied applied() const { return data_->applied(); }
  [[nodiscard]] SessionTime session_time() const { return times_.session; }
  /// What has expired by then is absent [expiry.apply].
  [[nodiscard]] ShardTime shard_time() const { return times_.shard; }
  [[nodiscard]] std::size_t session_count() const { return sessions_.size(); }

 private:
  explicit StateMachine(std::shared_ptr<storage::ShardData> data) : data_(std::move(data)) {}

  /// What a batch of entries is about to change.
  struct Batch {
    std::vector<storage::Mutation> mutations;
    /// Of the first `indexed` mutations: where a key stands last, and which of them delete a range.
    /// Made when a condition asks.
    std::unordered_map<std::string, std::size_t, SecretHash> last_of;
    std::vector<std::size_t> ranges;
    std::size_t indexed = 0;
    /// Where the key of each of them stood before, if it did.
    std::vector<std::optional<std::size_t>> before;
    /// Of values that were read from the data: one may be large, and asked for often.
    struct Known {
      LogIndex version;
      ShardTime expires_at;
    };
    std::unordered_map<std::string, Known, SecretHash> known;
    std::size_t reads = 0;
    std::size_t read_bytes = 0;
    /// Of values that are written again though no command carried them: by all entries so far, and
    /// by those before the one that is being applied.
    std::size_t touched_bytes = 0;
    std::size_t touched_before = 0;
    /// By all entries so far, whether they were taken back or not.
    std::size_t deleted_ranges = 0;
    storage::ReadDepth depth = storage::ReadDepth::kMemory;
    /// Of the entry that is being applied: its data, and AppliedEntry::previous.
    const SharedBytes* entry = nullptr;
    std::vector<proto::Entry> previous;
    /// Its last entry so far is a Verify.
    bool verifies = false;

    /// Takes back what was staged behind the first `count` mutations.
    void Undo(std::size_t count);
    void Index();
    /// Whether a range that was deleted last, after all else that was done to the key, holds it.
    [[nodiscard]] bool IsInDeletedRange(const std::string& key) const;
  };
  Result<Outcome> ApplyEntry(const raft::Entry& entry, Batch* batch);
  Outcome OpenSession(LogIndex index, const wire::Command& command);
  Outcome KeepSession(LogIndex index, const wire::Command& command);
  Result<Outcome> ApplyWrite(LogIndex index, const wire::Command& command, Batch* batch);
  /// Whether its conditions hold; then stages what it changes, all or nothing.
  Result<Outcome> Decide(LogIndex index, const wire::Write& write, Batch* batch);
  /// Refused where a condition does not hold.
  Result<Outcome> CheckConditions(LogIndex index, const wire::Write& write, Batch* batch) const;
  /// Stages what the operation does to its entry, or refuses it.
  Status Change(LogIndex index, const wire::Operation& operation, Batch* batch,
                Outcome* outcome) const;
  /// Notes what lies under the key of the operation, for the answer.
  Status NotePrevious(const wire::Operation& operation, Batch* batch, Outcome* outcome) const;
  /// What the number in the entry `old`, or null, becomes; none: refused.
  static std::optional<std::int64_t> Increment(const wire::Increment& counter,
                                               const storage::Value* old, Outcome* outcome);
  /// When what the operation leaves behind ends, where `old` is there now or null.
  [[nodiscard]] ShardTime ExpiryOf(const wire::Operation& operation,
                                   const storage::Value* old) const;
  /// What lies under the key, with the batch's own changes seen; none when nothing does. What has
  /// expired may be returned, or not.
  Result<std::optional<std::string>> RawValueOf(const std::string& raw_key, Batch* batch) const;
  /// The version of the entry, 0 when it is absent, with the batch's own changes seen.
  Result<LogIndex> VersionOf(const std::string& raw_key, Batch* batch) const;
  /// By the time of the entry that is being applied.
  [[nodiscard]] bool HasExpired(ShardTime expires_at) const {
    return storage::HasExpired(expires_at, staged_times_.shard);
  }

  // storage::MemoryState
  ShardTime Commit() override;
  [[nodiscard]] std::vector<storage::Mutation> Unwritten() const override;
  void MarkWritten() override;

  std::shared_ptr<storage::ShardData> data_;
  Sessions sessions_;
  /// Neither goes back.
  struct Times {
    SessionTime session;
    ShardTime shard;

    void Raise(const Times& to) {
      session = std::max(session, to.session);
      shard = std::max(shard, to.shard);
    }
  };
  Times times_;
  /// Of the batch being applied.
  Times staged_times_;
  /// As they are in the data.
  Times written_times_;
  std::unique_ptr<storage::Cursor> cursor_;
};

}  // namespace ringfort::replica
