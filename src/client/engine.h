// The smart client's thinking: brings each call to a node that can answer it, before its deadline.
//
// A call goes through rounds. In a round each replica of its shard is asked at most once, one after
// the other, at once: first whom the last NotPrimary named, then who is thought to lead, then the
// others, distrusted nodes last. A round in vain is followed by a pause with jitter, which ends
// early when another call finds the shard's primary. If another call has just found none, a further
// pause takes the place of the next round. What the meta group is asked goes the same way through
// all nodes of the map. So hints that point at each other in a circle cost a bounded number of
// requests, and so do many calls that wait for one shard.
//
// A try without an answer is given up after a while, and its late answer is dropped: a write is
// repeated by the same session and sequence, so the second copy gets the first one's outcome
// [session.outcome].
//
// What is on its way to one node is bounded (Window); what goes beyond waits here, or is
// refused where its caller wants that. So a try's time does not run while it stands in line, and
// what is given up is not still on its way in many copies.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/random.h"
#include "client/call.h"
#include "client/call_meter.h"
#include "client/call_pool.h"
#include "client/call_queue.h"
#include "client/channel.h"
#include "client/nodes.h"
#include "client/routing.h"
#include "client/searches.h"
#include "client/sessions.h"
#include "client/timer_wheel.h"
#include "client/tuning.h"
#include "client/write_batcher.h"
#include "env/loop.h"

namespace ringfort::client {

/// Lives on one loop: all calls, and the destruction, are made there. The code is in four files:
/// engine.cc (a call's life), attempts.cc (whom to ask), replica_reads.cc (which replica, and a
/// second one) and answers.cc (what an answer means).
class Engine : private Sessions::Host {
 public:
  /// `loop` and `dialer` outlive it. Equal seeds and events give equal runs.
  Engine(env::Loop& loop, Dialer& dialer, const Tuning& tuning, std::uint64_t seed);
  /// After Shutdown().
  ~Engine() override;
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  /// Asks the seeds (at least one) one after the other for the map. `done` gets ok, or kUnavailable
  /// with each seed and why it did not answer. Other calls are started after an ok only.
  void FindCluster(const std::vector<std::string>& seeds, MonotonicTime deadline, Duration timeout,
                   std::function<void(Status)> done);

  /// For reads that any replica may answer.
  struct Reads {
    /// As ClientOptions::zone and ClientOptions::hedge_reads.
    std::string zone = {};
    bool hedge = false;
  };
  void SetReads(Reads reads) { reads_ = std::move(reads); }
  /// As ClientOptions::batch_writes.
  void SetBatchWrites(bool batches) { batches_writes_ = batches; }
  /// As ClientOptions::on_call; may be null.
  void SetOnCall(std::function<void(const CallReport&)> on_call) { on_call_ = std::move(on_call); }
  /// Thread-safe.
  [[nodiscard]] const CallMeter& meter() const { return meter_; }

  /// Has the memory of the calls that have ended.
  [[nodiscard]] std::shared_ptr<CallPool> pool() const { return pool_; }

  /// Brings the call to its end, and calls its `done` once: at its deadline at the latest. `done`
  /// may be called inside Start, and may start other calls.
  virtual void Start(std::unique_ptr<Call> call);

  /// Whether a call is under way, its own ones included.
  [[nodiscard]] bool has_calls() const { return !calls_.empty(); }

  [[nodiscard]] const Routing& routing() const { return routing_; }

  /// Ends every call by kCancelled, and so whatever is started later.
  virtual void Shutdown();

 private:
  /// The calls that wait for their turn at one node. One whose turn at the window finds the
  /// throttle full changes its queue: so it holds no call back that the throttle spares.
  struct Waiting {
    PerFlow<CallQueue> for_window;
    PerFlow<CallQueue> for_throttle;

    [[nodiscard]] bool Has(Flow flow) const {
      return !for_window[flow].empty() || !for_throttle[flow].empty();
    }
  };

  using ActiveCalls = IntrusiveList<Call, &Call::active>;

  // engine.cc: a call's life.
  /// True: the client shuts down, or its caller has stopped it. Such a call is not sent, though it
  /// may get the room of another before its own end is due.
  bool EndIfUnwanted(Call* call);
  /// Sends a call for the first time; a write once it has its session.
  void Admit(Call* call);
  /// Has the call ended once its caller asks for that.
  void WatchStop(Call* call);
  void OnStop(std::uint64_t number);
  void OnAlarm(Call* call);
  void OnDeadline(Call* call);
  /// "shard 7 has no primary: 2 of its 3 nodes do not answer (for 4.2 s)"; empty when it may have
  /// one.
  [[nodiscard]] std::string WhyNoPrimary(ShardId shard) const;
  void Finish(Call* call, wire::Answer&& result);
  void Report(const Call& call, Code code, Duration took);
  /// Of a call that is traced: what became of its attempt; no answer: null.
  void NoteAttempt(Call* call, const proto::Response* answer);
  /// Ends a call that has failed; adds to the status what is known of a write's effect.
  void Fail(Call* call, Status why);
  /// Takes back the try that is under way, if there is one.
  void GiveTryUp(Call* call);
  /// Fails it, and gives its room or its turn at the node to those who wait there.
  void Cancel(Call* call, std::string why);
  void OnSessionReady(Call* write) override;
  void OnSessionRefused(Call* write, const Status& why) override { Fail(write, why); }
  [[nodiscard]] Duration WriteLatencyOf(ShardId shard) const override;
  void StartOwn(std::unique_ptr<Call> call) override { Start(std::move(call)); }

  // attempts.cc: whom to ask.
  /// Asks the next node of the round, or pauses when there is none.
  void Ask(Call* call);
  /// Empties the queue.
  void AskAll(CallQueue* calls);
  Node* Choose(Call* call);
  Node* ChooseReplica(Call* call);
  Node* ChooseCandidate(Call* call);
  void FillCandidates(Call* call);
  /// It has room on the way to the node, and no call there goes before it.
  [[nodiscard]] bool MayLeaveNow(const Call& call, const Node& node);
  /// Sends the call, or lets it wait until there is room on the way to the node.
  void SendInTurn(Call* call, Node* node);
  void WaitForRoom(Call* call, Node* node);
  void Send(Call* call, Node* node);
  /// Its try was on its way at its deadline: tells the node's window and throttle.
  void NoteMiss(const Call& call);
  /// Takes the call's try out of its node's window.
  void LeaveWindow(Call* call);
  [[nodiscard]] Waiting& WaitingAt(const Node* node);
  /// Who goes next, of all flows; null: it has no room.
  [[nodiscard]] Call* NextWithRoom(Node* node);
  /// Sends what waits for the node, as far as there is room.
  void ServeWaiting(Node* node);
  /// Nothing more is sent to the node for now: what waits for it asks anew.
  void ScatterWaiting(Node* node);
  /// How long this try may stay without an answer.
  [[nodiscard]] Duration AttemptTimeout(const Call& call) const;
  /// A write whose node is known to be slow, and no other is known to lead.
  [[nodiscard]] bool AwaitsSlowPrimary(const Call& call, MonotonicTime now) const;
  void OnAttemptTimeout(Call* call);
  void Pause(Call* call, const Backoff& backoff, Duration at_least = Duration::zero());
  void PauseAfterRound(Call* call);
  void OnPauseOver(Call* call);
  [[nodiscard]] bool KnowsPrimary(ShardId shard) const;
  /// The node that was asked has served the call: others that wait for it go on.
  void OnServed(const Call& call);
  void RefreshMap();

  // replica_reads.cc
  /// Which of these replicas, all of them trusted, to ask.
  Node* ChooseNearest(std::span<Node* const> candidates);
  /// When the answer to what was sent just now is late; never where that is nobody's business.
  MonotonicTime HedgeAt(const Call& call);
  /// Asks another replica, too, if so many are allowed. The first answer counts.
  void Hedge(Call* call);
  void DropHedge(Call* call);

  // answers.cc: what an answer means.
  void OnAnswer(Call* call, wire::Answer&& answer);
  /// Tells the node's window how long the answer took.
  void NoteSpeed(const Call& call, const wire::Answer& answer);
  void OnNoAnswer(Call* call, const Status& why);
  /// The node that was asked runs, and does not serve this client.
  void OnRefused(Call* call, const Status& why);
  void OnSuccess(Call* call, wire::Answer&& answer);
  void OnNewMap();
  void OnError(Call* call, const proto::Error& error);
  void OnNotPrimary(Call* call, NodeId hint);
  /// The node does not lead the call's shard, as it seems.
  void ForgetPrimary(const Call* call, const Node* node);
  void OnSessionExpired(Call* call, Status why);

  env::Loop& loop_;
  const Tuning tuning_;
  Reads reads_;
  std::function<void(const CallReport&)> on_call_;
  CallMeter meter_;
  const std::shared_ptr<CallPool> pool_ = std::make_shared<CallPool>();
  /// How many reads may be hedged now.
  double hedges_left_ = 0;
  Random random_;
  Nodes nodes_;
  Routing routing_;
  std::vector<Node*> seeds_;
  TimerWheel wheel_;
  ActiveCalls calls_;
  /// Those that may be stopped, by Call::number.
  std::unordered_map<std::uint64_t, Call*> stoppable_;
  std::uint64_t last_number_ = 0;
  /// Who wants a call stopped, or a throttle ended, may be heard when the engine is gone.
  const std::shared_ptr<Engine* const> self_ = std::make_shared<Engine* const>(this);
  /// Who is thought to lead the meta group; null unknown.
  Node* meta_primary_ = nullptr;
  Searches searches_;
  /// By Node::number.
  std::vector<std::unique_ptr<Waiting>> waiting_;
  /// How many calls have begun to wait there.
  std::uint64_t turns_ = 0;
  /// Whose waiting calls are being sent: they pass those behind them.
  const Node* serving_ = nullptr;
  bool refreshing_ = false;
  /// How many maps in a row were no newer than the one here. After so many a seed is asked first.
  int maps_in_vain_ = 0;
  static constexpr int kMapsInVainMax = 8;
  MonotonicTime refresh_after_ = kNever;
  bool shut_down_ = false;
  Sessions sessions_;
  bool batches_writes_ = true;
  WriteBatcher batcher_;
};

}  // namespace ringfort::client
