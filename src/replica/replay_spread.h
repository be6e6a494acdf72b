// After a crash of several nodes, each replays its own shards before it is elected for others
// [log.replay-spread].
#pragma once

#include <memory>
#include <optional>

#include "base/random.h"
#include "raft/raft.h"
#include "replica/awaited_replays.h"

namespace ringfort::replica {

/// One replica's part in that. Of its loop. No rule of safety rests on it.
class ReplaySpread {
 public:
  /// Both outlive it.
  ReplaySpread(const raft::Raft* raft, const AwaitedReplays* replays)
      : raft_(raft), replays_(replays) {
    replays_->Expect(raft_->entries_to_replay());
  }

  /// Whether it has a long replay to do: by its own entries, or by those of its node.
  [[nodiscard]] bool IsLong() const;
  /// Takes or gives up its place among the node's replays, as the replica stands now.
  void Publish(bool is_stopped);
  [[nodiscard]] bool is_awaited() const { return awaited_ != nullptr; }
  /// For each message. Where it is a pre-vote that the replica should leave unused: when to ask for
  /// the next.
  std::optional<MonotonicTime> Yield(const raft::Message& message, MonotonicTime now,
                                     Random* random);

 private:
  [[nodiscard]] bool IsPreferred(ReplicaId id) const;
  [[nodiscard]] bool ExpectsToLead() const;
  void OnVoteRequest(ReplicaId from, const raft::VoteRequest& request);

  const raft::Raft* const raft_;
  const AwaitedReplays* const replays_;
  std::shared_ptr<const void> awaited_;
  MonotonicTime yields_until_ = kNever;
  /// A pre-vote: perhaps its log is too short to lead.
  bool was_refused_ = false;
  /// The first voter has asked with a shorter log. It has won at once, or it will not.
  bool preferred_is_behind_ = false;
  /// Since its start. Any later election is a failover, which waits for nobody.
  bool knew_primary_ = false;
};

}  // namespace ringfort::replica
