// Whom a call asks, and what happens when nobody answers.
#include <algorithm>
#include <chrono>
#include <iterator>
#include <limits>
#include <utility>

#include "client/engine.h"

namespace ringfort::client {
namespace {

/// Marks in Call::asked_mask a node that is none of the shard's replicas.
constexpr std::uint32_t kOutsideBit = std::uint32_t{1} << 31;
/// What a request takes besides its keys and values, roughly.
constexpr std::size_t kRequestBytes = 64;

std::uint32_t MaskBit(const std::vector<Node*>& replicas, const Node* node) {
  const auto found = std::find(replicas.begin(), replicas.end(), node);
  if (found == replicas.end()) return kOutsideBit;
  return std::uint32_t{1} << std::min<std::ptrdiff_t>(found - replicas.begin(), 30);
}

/// What the call takes of the node's window.
std::size_t Charge(const Call& call, const Node& node) {
  return std::max(call.bytes, node.answer_bytes[call.flow()]) + kRequestBytes;
}

/// Before the waiting calls of other flows. Not before those of its own.
bool MayPass(const Call& call, const Node& node) {
  return node.window.FitsReserve(Charge(call, node), call.flow());
}

/// The flow has all that its throttle allows. Then it waits for no room that others could leave.
bool IsThrottled(const Node& node, Flow flow) {
  return node.throttles[flow].IsFull(node.window.requests(flow));
}

bool IsThrottled(const Node& node, const Call& call) {
  return IsThrottled(node, call.flow()) &&
         !node.throttles[call.flow()].Spares(ShardId(call.request.shard()));
}

std::uint32_t MillisecondsLeft(Duration left) {
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(left).count();
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(ms, 1, std::numeric_limits<std::uint32_t>::max()));
}

/// Completes the request for the attempt that begins.
wire::RequestView Stamp(Call* call, MapVersion map) {
  const std::uint32_t timeout_ms = MillisecondsLeft(call->deadline - call->asked_at);
  const Session* const session = call->session.get();
  if (call->point) {
    wire::PointRequest& point = *call->point;
    point.map_version = map.value();
    point.shard = ShardId(call->request.shard());
    point.timeout_ms = timeout_ms;
    if (session != nullptr) {
      point.put->session = session->id;
      point.put->sequence = call->sequence;
      point.put->first_unanswered = session->window.first_unanswered();
    }
    return point;
  }
  call->request.set_map_version(map.value());
  call->request.set_timeout_ms(timeout_ms);
  if (call->trace != nullptr) *call->request.mutable_trace() = call->trace->context;
  if (session != nullptr) {
    proto::Write* write = call->request.mutable_write();
    write->set_session(session->id.value());
    write->set_sequence(call->sequence.value());
    write->set_first_unanswered(session->window.first_unanswered().value());
  }
  return call->request;
}

/// A read may take long at a node that works: a scan over many dead entries, keys on a slow disk.
/// After so many tries, a probe in each time limit shows whether the node does.
constexpr std::uint32_t kTriesOfASlowRead = 2;

bool IsSlowRead(const Call& call) {
  return call.reads_data() && call.unanswered_attempts >= kTriesOfASlowRead;
}

/// So may a write, where syncs are slow (decision 0073).
bool IsSlowWrite(const Call& call, MonotonicTime now) {
  return call.asked->window.IsWorthWaiting(call.charged, call.asked_at, now, call.way());
}

/// So that a node which works answers something in the time limit that begins.
void ProbeIfSlow(const Call& call, MonotonicTime now, Nodes* nodes) {
  if (IsSlowRead(call)) return nodes->Doubt(call.asked);
  if (IsSlowWrite(call, now)) nodes->DoubtSoon(call.asked);
}

/// How many time limits a try has at a node that answers others meanwhile. Those of a slow read
/// double with each try, so that it ends whatever it takes, and is not begun too often.
std::uint32_t TimeoutsOfABusyNode(const Call& call, const Tuning& tuning) {
  const std::uint32_t of_a_primary = tuning.attempt_timeouts_of_a_busy_primary;
  if (!IsSlowRead(call)) return call.target == Call::Target::kPrimary ? of_a_primary : 1;
  return of_a_primary << std::min(call.unanswered_attempts - kTriesOfASlowRead, 16U);
}

}  // namespace

void Engine::Ask(Call* call) {
  if (EndIfUnwanted(call)) return;
  Node* node = Choose(call);
  if (node != nullptr) return SendInTurn(call, node);
  PauseAfterRound(call);
}

void Engine::AskAll(CallQueue* calls) {
  while (!calls->empty()) {
    Call* call = calls->front();
    call->LeaveQueue();
    Ask(call);
  }
}

Node* Engine::Choose(Call* call) {
  switch (call->target) {
    case Call::Target::kPrimary:
    case Call::Target::kAnyReplica: return ChooseReplica(call);
    case Call::Target::kAnyNode:
    case Call::Target::kMetaPrimary: return ChooseCandidate(call);
    case Call::Target::kNode: return routing_.Find(call->node);
  }
  return nullptr;
}

Node* Engine::ChooseReplica(Call* call) {
  const ShardId shard(call->request.shard());
  const std::vector<Node*>& replicas = routing_.Replicas(shard);
  const auto may_ask = [&](const Node* node) {
    return (call->asked_mask & MaskBit(replicas, node)) == 0;
  };
  const auto take = [&](Node* node) {
    call->asked_mask |= MaskBit(replicas, node);
    return node;
  };

  // A node that is said to lead is worth a try even when it was unreachable; a silent one is not.
  const auto promising = [&](const Node* node) {
    return node != nullptr && node->trust != Trust::kUnresponsive && may_ask(node);
  };
  if (Node* hint = std::exchange(call->hint, nullptr); promising(hint)) return take(hint);
  const bool primary_only = call->target == Call::Target::kPrimary;
  if (Node* primary = routing_.Primary(shard); primary_only && promising(primary)) {
    return take(primary);
  }

  if (!primary_only) {
    std::vector<Node*> good;
    std::copy_if(replicas.begin(), replicas.end(), std::back_inserter(good),
                 [&](const Node* node) { return node->trust == Trust::kGood && may_ask(node); });
    const auto avoid = [&good](const auto& is_bad) {
      if (!std::ranges::all_of(good, is_bad)) std::erase_if(good, is_bad);
    };
    avoid([call](const Node* node) { return IsThrottled(*node, *call); });
    // Its turn has come. It may still go to a quicker replica, but not to the end of another queue.
    if (call->stage == Call::Stage::kWaitsForRoom) {
      avoid([&](const Node* node) { return !MayLeaveNow(*call, *node); });
    }
    if (!good.empty()) return take(ChooseNearest(good));
  }
  Trust best = Trust::kUnresponsive;
  for (const Node* node : replicas) best = std::min(best, node->trust);
  for (Trust trust : {Trust::kGood, Trust::kUnreachable, Trust::kUnresponsive}) {
    // To wait for a silent node makes sense only when there are no others.
    if (trust == Trust::kUnresponsive && best != Trust::kUnresponsive) break;
    for (Node* node : replicas) {
      if (node->trust == trust && may_ask(node)) return take(node);
    }
  }
  return nullptr;
}

Node* Engine::ChooseCandidate(Call* call) {
  if (call->candidates.empty()) FillCandidates(call);
  const auto next = call->candidates.begin() + static_cast<std::ptrdiff_t>(call->next_candidate);
  const auto hinted = std::find(next, call->candidates.end(), std::exchange(call->hint, nullptr));
  if (hinted != call->candidates.end() && (*hinted)->trust != Trust::kUnresponsive) {
    std::rotate(next, hinted, hinted + 1);
  }
  if (call->next_candidate == call->candidates.size()) return nullptr;
  return call->candidates[call->next_candidate++];
}

void Engine::FillCandidates(Call* call) {
  call->candidates = routing_.has_map() ? routing_.nodes() : seeds_;
  call->next_candidate = 0;
  const auto start = static_cast<std::ptrdiff_t>(random_.Below(call->candidates.size()));
  std::rotate(call->candidates.begin(), call->candidates.begin() + start, call->candidates.end());
  // All nodes may have moved while this client slept: then the seeds know where to. Not always the
  // same one is asked first: it may be cut off, with an old map.
  if (call->target == Call::Target::kAnyNode && routing_.has_map()) {
    const std::size_t first = random_.Below(seeds_.size());
    for (std::size_t i = 0; i < seeds_.size(); ++i) {
      call->candidates.push_back(seeds_[(first + i) % seeds_.size()]);
    }
  }
  std::stable_sort(call->candidates.begin(), call->candidates.end(),
                   [](const Node* a, const Node* b) { return a->trust < b->trust; });
  // A node that is gone from the cluster, and does not know, gives its old map for ever.
  if (call->target == Call::Target::kAnyNode && maps_in_vain_ >= kMapsInVainMax) {
    maps_in_vain_ = 0;
    call->hint = seeds_[random_.Below(seeds_.size())];
  }
  if (call->target == Call::Target::kMetaPrimary) call->hint = meta_primary_;
}

Engine::Waiting& Engine::WaitingAt(const Node* node) {
  while (waiting_.size() <= node->number) waiting_.push_back(std::make_unique<Waiting>());
  return *waiting_[node->number];
}

bool Engine::MayLeaveNow(const Call& call, const Node& node) {
  const Waiting& waiting = WaitingAt(&node);
  const auto is_not_before = [&](Flow flow) {
    const bool wants_room = !waiting.for_window[flow].empty() ||
                            (!waiting.for_throttle[flow].empty() && !IsThrottled(node, flow));
    return !wants_room || (flow != call.flow() && MayPass(call, node));
  };
  const bool in_turn =
      serving_ == &node || std::ranges::all_of(kFlows, is_not_before) || call.is_for_session();
  return in_turn && !IsThrottled(node, call) &&
         node.window.HasRoom(Charge(call, node), call.flow());
}

void Engine::SendInTurn(Call* call, Node* node) {
  // The rest is few and small, and operators need it most when there is no room.
  if (!call->is_for_shard()) return Send(call, node);
  const std::size_t charge = Charge(*call, *node);
  if (call->unanswered_by == node && node->trust == Trust::kGood) {
    node->window.Returned(charge, call->unanswered_since, loop_.Now(), call->way());
  }
  if (!MayLeaveNow(*call, *node)) {
    // Nobody stands in line at a node that does not answer.
    return node->trust == Trust::kGood ? WaitForRoom(call, node) : PauseAfterRound(call);
  }
  call->charged = charge;
  Send(call, node);
}

void Engine::WaitForRoom(Call* call, Node* node) {
  node->window.UsedUp(call->flow());
  if (call->RefusesToWait()) {
    return Fail(
        call, {Code::kOverloaded, node->Name() + " has " + std::to_string(node->window.requests()) +
                                      " requests with " + std::to_string(node->window.bytes()) +
                                      " bytes to answer (send less at once, or let calls wait)"});
  }
  call->stage = Call::Stage::kWaitsForRoom;
  call->asked = node;
  call->asked_mask &= ~MaskBit(routing_.Replicas(ShardId(call->request.shard())), node);
  wheel_.Set(&call->alarm, call->deadline);
  ++node->waiting;
  Waiting& waiting = WaitingAt(node);
  PerFlow<CallQueue>& queues =
      IsThrottled(*node, *call) ? waiting.for_throttle : waiting.for_window;
  if (call->is_for_session()) return queues[call->flow()].PushFront(call);
  call->turn = ++turns_;
  queues[call->flow()].PushBack(call);
}

Duration Engine::WriteLatencyOf(ShardId shard) const {
  const Node* const primary = routing_.Primary(shard);
  return primary == nullptr ? Duration(0) : primary->window.latency(Flow::kWrites);
}

Call* Engine::NextWithRoom(Node* node) {
  const Waiting& waiting = WaitingAt(node);
  const auto has_room = [node](const Call* call) {
    return node->window.HasRoom(Charge(*call, *node), call->flow());
  };
  const auto older = [](Call* one, Call* other) {
    return one != nullptr && one->turn < other->turn ? one : other;
  };
  Call* oldest = nullptr;
  Call* passing = nullptr;
  const auto look_at = [&](const CallQueue& queue, Flow flow) {
    if (queue.empty()) return;
    Call* const call = NextOf(queue, node->window.latency(flow), loop_.Now());
    oldest = older(oldest, call);
    if (MayPass(*call, *node) && has_room(call)) passing = older(passing, call);
  };
  for (const Flow flow : kFlows) {
    look_at(waiting.for_window[flow], flow);
    if (!IsThrottled(*node, flow)) look_at(waiting.for_throttle[flow], flow);
  }
  return oldest != nullptr && has_room(oldest) ? oldest : passing;
}

void Engine::ServeWaiting(Node* node) {
  if (shut_down_) return;
  const Node* before = std::exchange(serving_, node);
  while (Call* call = NextWithRoom(node)) {
    call->LeaveQueue();
    if (loop_.Now() >= call->deadline) {
      OnDeadline(call);
    } else {
      Ask(call);
    }
  }
  serving_ = before;
}

void Engine::ScatterWaiting(Node* node) {
  CallQueue scattered;
  for (const Flow flow : kFlows) {
    scattered.Splice(&WaitingAt(node).for_throttle[flow]);
    scattered.Splice(&WaitingAt(node).for_window[flow]);
  }
  AskAll(&scattered);
}

void Engine::NoteMiss(const Call& call) {
  Node* const node = call.asked;
  const Flow flow = call.flow();
  const MonotonicTime now = loop_.Now();
  node->window.GivenUp(flow, call.asked_at, now, call.way());
  if (now - call.asked_at <= call.timeout / 2) return;
  const std::optional<MonotonicTime> ends_at = node->throttles[flow].OnMissed(
      ShardId(call.request.shard()), node->window.requests(flow), call.asked_at, now);
  if (!ends_at) return;
  loop_.RunAt(*ends_at, [weak = std::weak_ptr(self_), node, flow] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    node->throttles[flow].End();
    (*self)->ServeWaiting(node);
  });
}

void Engine::LeaveWindow(Call* call) {
  if (call->charged == 0) return;
  call->asked->window.Ended(std::exchange(call->charged, 0), call->flow());
  if (call->was_spared) call->asked->throttles[call->flow()].OnSparedEnded();
}

void Engine::Send(Call* call, Node* node) {
  call->was_alone = node->window.IsNearlyEmpty();
  if (call->charged > 0) {
    node->window.Sent(call->charged, call->flow());
    call->was_spared = node->throttles[call->flow()].OnSent(ShardId(call->request.shard()));
  }
  const MonotonicTime now = loop_.Now();
  call->stage = Call::Stage::kTrying;
  ++call->attempts;
  call->asked = node;
  call->asked_at = now;
  call->answers_before = node->answers;
  call->received_before = Nodes::ReceivedFrom(*node);
  call->timeouts = 0;
  call->hedge_at = HedgeAt(*call);
  MonotonicTime alarm = std::min(call->deadline, call->hedge_at);
  if (call->target != Call::Target::kNode) alarm = std::min(alarm, now + AttemptTimeout(*call));
  wheel_.Set(&call->alarm, alarm);
  call->attempt_id =
      nodes_.Send(node, Stamp(call, routing_.map().version),
                  [this, call](wire::Answer&& answer) { OnAnswer(call, std::move(answer)); });
  ProbeIfSlow(*call, now, &nodes_);
}

Duration Engine::AttemptTimeout(const Call& call) const {
  const Backoff& patience = call.target == Call::Target::kMetaPrimary ? tuning_.meta_attempt_timeout
                                                                      : tuning_.attempt_timeout;
  return patience.Whole(call.unanswered_attempts) +
         call.asked->window.AllowanceFor(call.charged, call.unanswered_attempts, call.asked_at,
                                         call.way());
}

bool Engine::AwaitsSlowPrimary(const Call& call, MonotonicTime now) const {
  if (!IsSlowWrite(call, now)) return false;
  const Node* const primary = routing_.Primary(ShardId(call.request.shard()));
  return primary == nullptr || primary == call.asked;
}

void Engine::OnAttemptTimeout(Call* call) {
  Node* node = call->asked;
  const MonotonicTime now = loop_.Now();
  // Large answers come one after the other: to ask for one again would only make all of them later.
  const std::uint64_t received = Nodes::ReceivedFrom(*node);
  const bool streams = received > call->received_before &&
                       received - call->received_before >= tuning_.streaming_bytes;
  const bool quiet =
      !streams && (node->answers == call->answers_before || node->trust == Trust::kUnresponsive);
  if (call->charged > 0) {
    node->window.Overdue(call->charged, call->flow(), call->asked_at, now, call->way());
  }
  if (streams || (!quiet && (++call->timeouts < TimeoutsOfABusyNode(*call, tuning_) ||
                             AwaitsSlowPrimary(*call, now)))) {
    call->answers_before = node->answers;
    call->received_before = received;
    ProbeIfSlow(*call, now, &nodes_);
    wheel_.Set(&call->alarm, std::min(call->deadline, now + AttemptTimeout(*call)));
    return;
  }
  const auto waited = std::chrono::ceil<std::chrono::milliseconds>(now - call->asked_at);
  call->last_error = {Code::kUnavailable, node->Name() + " did not answer within " +
                                              std::to_string(waited.count()) + " ms"};
  ++call->unanswered_attempts;
  if (std::exchange(call->unanswered_by, node) != node) call->unanswered_since = call->asked_at;
  GiveTryUp(call);
  if (quiet) {
    nodes_.Unresponsive(node, call->last_error);
    ForgetPrimary(call, node);
  }
  Ask(call);
  if (quiet) return ScatterWaiting(node);
  ServeWaiting(node);
}

void Engine::PauseAfterRound(Call* call) {
  if (call->target == Call::Target::kNode) {
    return Fail(call, {Code::kInvalidArgument, "the cluster's map has no node " +
                                                   std::to_string(call->node.value()) +
                                                   " (ask for the map to see which there are)"});
  }
  // Whoever did not answer in time may do so later; whoever refused will refuse again, unless it
  // was full.
  const bool last_round = call->one_round && call->unanswered_attempts == 0;
  if (last_round && call->refusal.code() != Code::kOverloaded) {
    // A hedge may find that all were asked before it began.
    const Status& why = call->trouble();
    return Fail(call, why.ok() ? Status(Code::kUnavailable, "no node is left to ask") : why);
  }
  if (routing_.has_map()) RefreshMap();
  Pause(call, tuning_.no_primary);
  if (!call->is_for_shard() || call->met_damage) return;
  const bool has_primary =
      call->target == Call::Target::kPrimary && KnowsPrimary(ShardId(call->request.shard()));
  // Who was refused says nothing of the other calls.
  searches_.OnPaused(call, /*in_vain=*/call->refusal.ok() && !has_primary);
}

void Engine::OnPauseOver(Call* call) {
  if (!call->queued.linked()) return Ask(call);  // It is in no search.
  call->queued.Leave();
  if (!searches_.IsCovered(*call)) return Ask(call);
  const Backoff& backoff = tuning_.no_primary;
  if (backoff.Whole(call->pauses) < backoff.most) {  // Polls may be rarer than its own rounds.
    Pause(call, backoff);
    return searches_.OnPaused(call, /*in_vain=*/false);
  }
  wheel_.Set(&call->alarm, call->deadline);
  searches_.Park(call);
}

bool Engine::KnowsPrimary(ShardId shard) const {
  const Node* primary = routing_.Primary(shard);
  return primary != nullptr && primary->trust == Trust::kGood;
}

void Engine::Pause(Call* call, const Backoff& backoff, Duration at_least) {
  call->stage = Call::Stage::kPaused;
  call->asked_mask = 0;
  call->refusals = 0;
  call->candidates.clear();
  Duration wait = backoff.Next(call->pauses++, random_);
  if (at_least > Duration::zero()) {
    // Spread over half as much again, so that those who were refused together do not return
    // together.
    wait = at_least + Duration(static_cast<std::int64_t>(
                          random_.Below(static_cast<std::uint64_t>(at_least.count() / 2) + 1)));
  }
  wheel_.Set(&call->alarm, std::min(call->deadline, loop_.Now() + wait));
}

void Engine::OnServed(const Call& call) {
  const ShardId shard(call.request.shard());
  if (call.target == Call::Target::kPrimary && routing_.Primary(shard) != call.asked) {
    routing_.SetPrimary(shard, call.asked);
  }
  searches_.OnServed(call);
}

void Engine::RefreshMap() {
  const MonotonicTime now = loop_.Now();
  if (refreshing_ || now < refresh_after_ || shut_down_) return;
  refreshing_ = true;
  auto call = std::make_unique<Call>();
  call->target = Call::Target::kAnyNode;
  call->one_round = true;
  proto::GetMap* get = call->request.mutable_get_map();
  // Now and then the same map again: its hints may name a primary that is not where it is placed.
  if (maps_in_vain_ != kMapsInVainMax - 1) get->set_newer_than(routing_.map().version.value());
  call->timeout = tuning_.housekeeping_timeout;
  call->deadline = now + call->timeout;
  call->done = [this](const Result<proto::Response>& /*taken in by OnSuccess*/) {
    refreshing_ = false;
    refresh_after_ = loop_.Now() + tuning_.refresh_pause;
  };
  Start(std::move(call));
}

}  // namespace ringfort::client
