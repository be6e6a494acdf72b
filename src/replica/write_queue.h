// The writes of one replica that wait for their answers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/fifo.h"
#include "base/ids.h"
#include "replica/apply_window.h"
#include "replica/host.h"
#include "replica/request.h"

namespace ringfort::replica {

/// A write that is in the log.
struct PendingWrite {
  LogIndex index = {};
  std::size_t bytes = 0;
  /// Of the WriteBacklog when it entered that. Set by the queue.
  std::size_t backlog_bytes = 0;
  MonotonicTime deadline = kForever;
  /// What was asked: the answer has another form for each.
  proto::Request::BodyCase kind = proto::Request::BODY_NOT_SET;
  /// Request::makes_room.
  bool makes_room = false;
  /// The id that was drawn for the session that it opens; 0: the entry's index.
  SessionId session = {};
  /// Request::reads.
  std::uint32_t reads = 0;
  /// How many operations it has; and the condition of each, where one has any.
  int operations = 0;
  std::vector<proto::Condition> conditions = {};
  /// Empty once answered.
  Reply reply;
  WriteTimes times = {};
  std::shared_ptr<RequestTrace> trace = nullptr;
};

/// A write waits for a turn, is proposed, and leaves when its entry is applied. All the while it
/// counts against one bound of bytes. One that reads values is held before that until the
/// ApplyWindow has room; the others pass it. Lives on the replica's loop. A reply may add the next
/// write.
class WriteQueue {
 public:
  /// `keeper` hears how long writes took. It and `backlog` outlive this.
  WriteQueue(ShardId shard, std::size_t bytes_max, WriteBacklog* backlog, Keeper* keeper)
      : shard_(shard), bytes_max_(bytes_max), backlog_(backlog), keeper_(keeper) {}

  /// Refuses it with kOverloaded where too many bytes wait, and returns false.
  bool Add(Request write);
  /// For a write of that size that waits for no turn, and comes by OnProposed: its
  /// PendingWrite::bytes. None: too many bytes wait.
  [[nodiscard]] std::optional<std::size_t> TakeRoom(std::size_t size_bytes);
  /// Those that wait for a turn. Each is to come back by PutBack, Refuse or OnProposed. Where
  /// one is refused, applied or failed, held ones may wait for a turn next.
  [[nodiscard]] std::vector<Request> TakeUnproposed();
  void PutBack(Request write) { unproposed_.push_back(std::move(write)); }
  void Refuse(const Request& write, proto::Response why);
  /// Those of the held writes for which there is a reason.
  void RefuseHeld(const std::function<std::optional<proto::Response>(const Request&)>& why);
  /// In the order of the log.
  void OnProposed(PendingWrite write);

  /// The own log is synced up to `index`.
  void OnLogged(LogIndex index, MonotonicTime now);
  /// That follower has the log up to `match`. Only traces need it.
  void OnReplicated(NodeId follower, LogIndex match, MonotonicTime now);
  /// A majority has the log up to `index`.
  void OnCommitted(LogIndex index, MonotonicTime now);
  /// The write of that entry, to be answered. None: nobody waits for it here.
  /// `work_bytes`: see AppliedEntry.
  [[nodiscard]] std::optional<PendingWrite> TakeApplied(LogIndex index, std::size_t work_bytes,
                                                        MonotonicTime now);

  /// A write that is proposed now is likely to be answered by `deadline` [node.admission]
  /// [node.shedding].
  [[nodiscard]] bool Admits(MonotonicTime deadline, MonotonicTime now) const {
    return !IsTooLongFor(deadline, now) && !backlog_->Sheds(in_backlog_, deadline, now);
  }
  /// The answer to one that is not admitted.
  [[nodiscard]] proto::Response Refusal(MonotonicTime deadline, MonotonicTime now) const;
  /// Answers writes whose deadline has passed [node.deadline], but for held ones.
  void Expire(MonotonicTime now);
  /// The first at which Expire answers one; `now` while some are not proposed.
  [[nodiscard]] MonotonicTime NextDeadline(MonotonicTime now) const;
  void FailProposed(const proto::Response& why);
  /// Answers the proposed writes that make room. Their entries stay, and may still be committed.
  void GiveUpMakingRoom(const proto::Response& why, MonotonicTime now);

  [[nodiscard]] bool has_held() const { return !held_.empty(); }
  [[nodiscard]] bool has_unproposed() const { return !unproposed_.empty(); }
  [[nodiscard]] bool has_proposed() const { return !proposed_.empty(); }
  [[nodiscard]] bool has_traced() const { return traced_ > 0; }
  [[nodiscard]] bool empty() const { return unproposed_.empty() && proposed_.empty(); }

 private:
  [[nodiscard]] bool IsTooLongFor(MonotonicTime deadline, MonotonicTime now) const;
  /// Lets held writes wait for a turn, as far as the window has room.
  void Release();
  /// The proposed writes up to `index` have made that step; the first `*noted` had before.
  void NoteStep(MonotonicTime WriteTimes::* step, std::size_t* noted, LogIndex index,
                MonotonicTime now);
  void GiveUp(PendingWrite* write, proto::Response why, MonotonicTime now);
  /// It is about to be answered, or will not be in time.
  void NoteEnd(PendingWrite* write, MonotonicTime now);

  const ShardId shard_;
  const std::size_t bytes_max_;
  /// Counts those of proposed_.
  WriteBacklog* const backlog_;
  Keeper* const keeper_;
  WriteBacklog::Shard in_backlog_;
  ApplyWindow window_;
  /// Only while the window is full, which it is of writes in the two below.
  Fifo<Request> held_;
  std::vector<Request> unproposed_;
  /// By index. One that was given up stays until its entry is applied.
  Fifo<PendingWrite> proposed_;
  /// Of all three.
  std::size_t bytes_ = 0;
  /// How many of proposed_ have a trace.
  std::size_t traced_ = 0;
  /// So many of proposed_, from the first on, have the time of that step.
  std::size_t logged_ = 0;
  std::size_t committed_ = 0;
};

}  // namespace ringfort::replica
