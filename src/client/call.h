// One request of the client on its way to an answer, through as many tries as it takes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/call_trace.h"
#include "client/channel.h"
#include "client/intrusive_list.h"
#include "client/nodes.h"
#include "client/timer_wheel.h"
#include "ringfort/client.pb.h"
#include "ringfort/status.h"
#include "wire/exchange.h"

namespace ringfort::client {

struct Session;

/// The first part is filled in by whoever makes the call, on any thread; then it belongs to the
/// Engine.
struct Call {
  /// A response without an error, or why there is none, with its effect (always kNotApplied for
  /// what is no write).
  using Done = std::function<void(wire::Answer&&)>;
  enum class Target : std::uint8_t {
    kPrimary,      ///< Of the request's shard.
    kAnyReplica,   ///< Of the request's shard.
    kAnyNode,      ///< Of the map, or of the seeds while there is no map.
    kNode,         ///< That `node`, asked once; for its status again if it is overloaded.
    kMetaPrimary,  ///< Of the meta group; every node is asked who that is.
  };

  Target target = Target::kPrimary;
  /// It goes with a session and a sequence number. Target kPrimary.
  bool is_write = false;
  /// It changes something and goes without a session: to repeat it is safe, and its failure says
  /// whether it may have happened. Not of target kAnyReplica.
  bool is_change = false;
  NodeId node;
  /// kAnyNode: fail as soon as every node failed once, instead of asking until the deadline; unless
  /// one says that it is there and cannot answer yet.
  bool one_round = false;
  /// With body and shard; the rest is the engine's.
  proto::Request request;
  /// If there is one, it is sent in place of `request`, which has only the shard. No trace.
  std::optional<wire::OwnedPointRequest> point;
  /// Of its keys and values.
  std::size_t bytes = 0;
  /// kPrimary, kAnyReplica: when the node has enough on its way, fail by kOverloaded instead of
  /// waiting for a turn.
  bool refuse_when_busy = false;
  MonotonicTime deadline;
  /// What the deadline was made of, for messages.
  Duration timeout{};
  /// The call ends by kCancelled once a stop is requested.
  std::stop_token stop;
  /// Null: it is not traced.
  std::unique_ptr<CallTrace> trace;
  Done done;
  /// It is for several keys that have nothing to do with each other.
  bool is_divisible = false;
  /// The service has made it on the client's loop: so in the callback of another call.
  bool is_chained = false;

  [[nodiscard]] proto::Request::BodyCase body_case() const {
    if (!point) return request.body_case();
    return point->put ? proto::Request::kWrite : proto::Request::kGet;
  }
  [[nodiscard]] MonotonicTime began() const { return deadline - timeout; }
  /// Only before its first try.
  [[nodiscard]] bool RefusesToWait() const { return refuse_when_busy && asked == nullptr; }
  [[nodiscard]] bool reads_data() const {
    return body_case() == proto::Request::kGet || body_case() == proto::Request::kScan;
  }

  /// Whether a divisible call is made again in smaller parts: one key, or their number, may be the
  /// cause.
  [[nodiscard]] bool Divides(const Status& failure, MonotonicTime now) const {
    const Code code = failure.code();
    return now < deadline && failure.effect() == Effect::kNotApplied &&
           (code == Code::kTooLarge || code == Code::kUnsupported ||
            code == Code::kPermissionDenied);
  }

  /// Of another call: its deadline, what may stop it, and its trace.
  void TakeTiming(const Call& from) {
    deadline = from.deadline;
    timeout = from.timeout;
    stop = from.stop;
    if (from.trace != nullptr) trace = std::make_unique<CallTrace>(*from.trace);
  }

  // ---- The engine's.

  /// The same read, asked of another replica beside this one; and whether this is such a one.
  Call* hedge = nullptr;
  bool is_hedge = false;
  /// kTrying: when it is.
  MonotonicTime hedge_at = kForever;

  enum class Stage : std::uint8_t { kNew, kHeld, kNeedsSession, kWaitsForRoom, kTrying, kPaused };
  Stage stage = Stage::kNew;
  /// The WriteBatcher counts it.
  bool is_counted = false;

  /// Where it may be stopped: the number by which that is told, above 0.
  std::uint64_t number = 0;
  std::optional<std::stop_callback<std::function<void()>>> on_stop;

  /// Among all calls of the engine.
  Hook active;
  /// kHeld: in the next batch of writes.
  /// kPaused, after a round: in a queue of its search.
  /// kNeedsSession: in its shard's queue for a session.
  /// kWaitsForRoom: in the queue of the node that it would ask.
  Hook queued;
  /// kWaitsForRoom: who has begun to wait later has a higher one; 0 goes before all.
  std::uint64_t turn = 0;
  /// The next of deadline, try's timeout, and end of the pause.
  TimerWheel::Alarm alarm;

  /// kTrying: who was asked, by which request, when it was sent and how much the node had answered
  /// then. kWaitsForRoom: only who will be asked.
  Node* asked = nullptr;
  Channel::RequestId attempt_id = 0;
  MonotonicTime asked_at;
  std::uint64_t answers_before = 0;
  std::uint64_t received_before = 0;
  /// What it takes of that node's window; 0 while nothing.
  std::size_t charged = 0;
  /// That window was nearly empty.
  bool was_alone = false;
  /// It does not count for the limit of the node's Throttle.
  bool was_spared = false;
  /// How many of this try's timeouts have passed.
  std::uint32_t timeouts = 0;

  /// Who was asked since the last pause: bits of the shard's replicas in their order, the last bit
  /// for a node that is none of them.
  std::uint32_t asked_mask = 0;
  /// The node that the last NotPrimary named; null none.
  Node* hint = nullptr;
  /// kAnyNode, kMetaPrimary: whom to ask in this round, and who is next.
  std::vector<Node*> candidates;
  std::size_t next_candidate = 0;

  std::uint32_t attempts = 0;
  std::uint32_t unanswered_attempts = 0;
  /// Who left the last of those unanswered, and when it was asked first.
  const Node* unanswered_by = nullptr;
  MonotonicTime unanswered_since;
  std::uint32_t pauses = 0;
  /// kPaused, in a search: since when.
  MonotonicTime paused_at;
  /// A replica could not read what it asks for. Its rounds say nothing of other calls then.
  bool met_damage = false;
  /// Why the last try failed; ok while none has.
  Status last_error;
  /// Why a node that runs does not serve this client, and which; ok when the call has met none, or
  /// has got past it.
  Status refusal;
  const Node* refused_by = nullptr;
  /// How many nodes have refused in this round, not counting those that are full.
  std::uint32_t refusals = 0;
  [[nodiscard]] bool is_for_shard() const {
    return target == Target::kPrimary || target == Target::kAnyReplica;
  }
  /// It opens or keeps a session. Writes may wait for it, so it stands behind no other call.
  [[nodiscard]] bool is_for_session() const {
    return request.has_open_session() || request.has_keep_session();
  }
  /// Where other calls may wait for its room, or behind it; null nowhere.
  [[nodiscard]] Node* holds_up() const {
    return charged > 0 || stage == Stage::kWaitsForRoom ? asked : nullptr;
  }
  /// Whichever it is in, if any.
  void LeaveQueue() {
    if (stage == Stage::kWaitsForRoom && queued.linked()) --asked->waiting;
    queued.Leave();
  }
  [[nodiscard]] Flow flow() const {
    if (is_write || is_change) return Flow::kWrites;
    return request.has_scan() ? Flow::kScans : Flow::kGets;
  }
  [[nodiscard]] Window::Way way() const {
    return body_case() == proto::Request::kWrite || request.has_open_session() ? Window::Way::kLog
                                                                               : Window::Way::kNode;
  }
  /// What tells the caller most: that the other nodes do not lead is no cause.
  [[nodiscard]] const Status& trouble() const { return refusal.ok() ? last_error : refusal; }

  /// Writes: the session and number it goes by; null and 0 while it has none.
  std::shared_ptr<Session> session;
  Sequence sequence;
  std::uint32_t lost_sessions = 0;
  /// Writes and changes: some try may have reached a server, and nothing that came back says what
  /// became of it.
  bool may_have_happened = false;
};

}  // namespace ringfort::client
