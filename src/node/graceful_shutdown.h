// A node that is about to stop: its primaries go to others first, and it waits until no shard needs
// it for its majority [shutdown.hand-over].
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "env/loop.h"
#include "env/transport.h"
#include "node/liveness.h"
#include "node/shard_loop.h"
#include "ringfort/peer.pb.h"

namespace ringfort::node {

/// Lives on the control loop.
class GracefulShutdown {
 public:
  struct Services {
    env::Loop* control;
    env::Transport* transport;
    Liveness* liveness;
    std::vector<ShardLoop*> loops;
    /// Now and then, what it waits for.
    std::function<void(const std::string& line)> say;
  };
  explicit GracefulShutdown(Services services) : services_(std::move(services)) {}

  /// Calls `done` once: when others lead all that this node has a vote in, and no peer that is
  /// heard of and stays needs it; or after `timeout`.
  void Start(Duration timeout, std::function<void()> done);
  void OnAnswer(NodeId peer, const proto::LeaveAnswer& answer) { answers_[peer] = answer; }

 private:
  void Step();
  void End();
  void SayWhatIsMissing(std::size_t unsettled, const std::vector<NodeId>& asked);
  void HandOverAll(std::function<void(std::size_t unsettled)> then);
  /// Peers that are heard of and do not leave, too.
  [[nodiscard]] std::vector<NodeId> Stayers() const;
  /// Notes who of them was lost since the last call. False: so lately that the others may not know,
  /// and what they say of whom they need may be wrong [shutdown.dead-primary].
  bool AllKnowWhoIsLeft();

  const Services services_;
  /// Empty once called.
  std::function<void()> done_;
  /// The newest question; and the newest that was asked while a shard of this node had no primary
  /// but this node, or one that is only about to be: who leads it then has not counted it.
  std::uint64_t round_ = 0;
  std::uint64_t unsettled_round_ = 0;
  std::map<NodeId, proto::LeaveAnswer> answers_;
  /// Until then it serves on while a successor applies its backlog [log.successor-applied].
  MonotonicTime hurry_from_ = kNever;
  MonotonicTime said_at_ = kNever;
  std::vector<NodeId> stayers_;
  MonotonicTime lost_at_ = kNever;
  MonotonicTime stepped_at_ = kNever;
  /// Since when peers could be heard.
  MonotonicTime listens_since_ = kNever;
};

/// The other side: tells peers whether they are needed, and lets no two count on each other
/// [shutdown.needed]. Of the control loop.
class LeaveAnswers {
 public:
  LeaveAnswers(env::Loop* control, env::Transport* transport, const Liveness* liveness)
      : control_(control), transport_(transport), liveness_(liveness) {}

  /// Answers a LeaveQuestion, once all loops have counted.
  void Answer(const std::vector<ShardLoop*>& loops, NodeId leaver, std::uint64_t round);

 private:
  struct Asker {
    MonotonicTime asked_at = kNever;
    /// When it was last told that no shard needs it.
    MonotonicTime freed_at = kNever;
  };

  [[nodiscard]] bool GoesBefore(NodeId node, NodeId leaver) const;

  env::Loop* const control_;
  env::Transport* const transport_;
  const Liveness* const liveness_;
  std::map<NodeId, Asker> askers_;
};

}  // namespace ringfort::node
