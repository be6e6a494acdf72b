// What an answer means for a call: its end, another node, a pause, or another session.
#include <chrono>
#include <set>
#include <utility>

#include "client/engine.h"
#include "wire/status_codec.h"

namespace ringfort::client {
namespace {

/// Of a write that was applied, and has changed nothing.
bool IsOutcome(Code code) {
  return code == Code::kConditionFailed || code == Code::kNotFound;
}

}  // namespace

void Engine::OnAnswer(Call* call, wire::Answer&& answer) {
  call->attempt_id = 0;
  Node* node = call->asked;
  if (call->trace != nullptr) NoteAttempt(call, answer.ok() ? &answer.value() : nullptr);
  if (!answer.ok()) {
    LeaveWindow(call);
    OnNoAnswer(call, answer.status());
    if (node->trust != Trust::kGood) return ScatterWaiting(node);
  } else {
    nodes_.Answered(node);
    NoteSpeed(*call, answer);
    LeaveWindow(call);
    if (answer.value().has_error()) {
      OnError(call, answer.value().error());
    } else {
      OnSuccess(call, std::move(answer));
    }
  }
  ServeWaiting(node);
}

void Engine::NoteSpeed(const Call& call, const wire::Answer& answer) {
  if (call.charged == 0) return;
  Node* node = call.asked;
  const MonotonicTime now = loop_.Now();
  if (answer->has_error() &&
      answer->error().code() == static_cast<std::uint32_t>(Code::kOverloaded)) {
    // A refusal comes at once. What a narrower window does shows only with the next real answers.
    return node->window.Congested(call.asked_at - node->window.latency(call.flow()), now);
  }
  if (call.flow() != Flow::kWrites) {
    constexpr std::size_t kShare = 8;
    const std::size_t bytes = answer.point ? answer.point->payload_bytes : answer->ByteSizeLong();
    std::size_t& mean = node->answer_bytes[call.flow()];
    mean = (mean * (kShare - 1) + bytes) / kShare;
    node->latency.Add(now - call.asked_at);
  }
  // Other errors, and the answer to a copy of a write, have not waited for the log as long.
  const bool is_logged =
      call.way() == Window::Way::kLog &&
      (!answer->has_error() || IsOutcome(static_cast<Code>(answer->error().code())));
  const bool is_first = call.unanswered_attempts == 0;
  // The answers of one sync come together, with no new call between them.
  if (WaitingAt(node).Has(call.flow())) node->window.UsedUp(call.flow());
  node->throttles[call.flow()].OnAnswered(ShardId(call.request.shard()));
  node->window.Quick(call.charged, call.flow(), call.asked_at, now,
                     is_logged && is_first ? Window::Way::kLog : Window::Way::kNode);
  if (is_logged && is_first && call.was_alone) node->window.Alone(now - call.asked_at, now);
  // Where every write takes longer than a try, no first try is ever answered.
  if (is_logged && call.unanswered_by == node) {
    node->window.Repeated(std::min(now - call.unanswered_since, tuning_.attempt_timeout.most / 2),
                          now);
  }
}

void Engine::OnNoAnswer(Call* call, const Status& why) {
  Node* node = call->asked;
  if (why.effect() != Effect::kNotApplied) call->may_have_happened = true;
  call->last_error = why;
  switch (why.code()) {
    case Code::kUnsupported:
    case Code::kUnauthenticated:
    case Code::kOverloaded:  // The node has no place, or the way to it is full.
      nodes_.NotSent(node);
      return OnRefused(call, why);
    case Code::kTooLarge:
    case Code::kInvalidArgument:
    case Code::kInternal: nodes_.NotSent(node); return Fail(call, call->last_error);
    default: break;
  }
  nodes_.Failed(node, why);
  if (call->target == Call::Target::kNode) return Fail(call, call->last_error);
  ForgetPrimary(call, node);
  Ask(call);
}

// The fault may be this one node's: a wrong certificate, a wrong clock, old grants. Another may
// lead by now. What a majority says is about the caller.
void Engine::OnRefused(Call* call, const Status& why) {
  if (call->target == Call::Target::kNode) return Fail(call, why);
  nodes_.Misled(call->asked, call->last_error);
  const std::size_t nodes = call->is_for_shard()
                                ? routing_.Replicas(ShardId(call->request.shard())).size()
                                : call->candidates.size();
  if (why.code() != Code::kOverloaded && ++call->refusals > nodes / 2) return Fail(call, why);
  call->refusal = call->last_error;
  call->refused_by = call->asked;
  Ask(call);
}

void Engine::OnSuccess(Call* call, wire::Answer&& answer) {
  Node* node = call->asked;
  if (call->request.has_get_map()) {
    const MapVersion before = routing_.map().version;
    const bool is_left_out =
        call->request.get_map().newer_than() != 0 && answer->map().version() == 0;
    if (Status taken = is_left_out ? Status() : routing_.Adopt(answer->map()); !taken.ok()) {
      call->last_error = {taken.code(), node->Name() + ": " + taken.message()};
      nodes_.Misled(node, call->last_error);
      return Ask(call);
    }
    maps_in_vain_ = routing_.map().version == before ? maps_in_vain_ + 1 : 0;
    if (routing_.map().version != before) OnNewMap();
  }
  if (call->is_for_shard()) OnServed(*call);
  if (call->target == Call::Target::kMetaPrimary) meta_primary_ = node;
  if (call->session != nullptr) {
    call->session->used = std::max(call->session->used, call->asked_at);
  }
  Finish(call, std::move(answer));
}

void Engine::OnNewMap() {
  nodes_.Retain({routing_.nodes().begin(), routing_.nodes().end()});
  searches_.OnNewMap(routing_.map().shards());
}

void Engine::OnError(Call* call, const proto::Error& error) {
  Node* node = call->asked;
  Status why = wire::DecodeStatus(error);
  if (why.code() != Code::kNotPrimary || node == call->refused_by) call->refusal = {};
  if (why.code() == Code::kSessionExpired && call->session != nullptr) {
    return OnSessionExpired(call, std::move(why));
  }
  const bool refused = IsOutcome(why.code());
  if (refused && call->is_write) {
    // The recorded outcome of this sequence number: it stands for every try.
    OnServed(*call);
    return Finish(call, std::move(why));
  }
  if (why.effect() == Effect::kUnknown) call->may_have_happened = true;
  call->last_error = {why.code(), node->Name() + ": " + why.message(), why.effect()};
  call->last_error.set_retry_after(why.retry_after());
  // A node that is too busy for its status must not pass for one that is down.
  const bool asks_again = why.code() == Code::kOverloaded && call->request.has_get_node_status();
  if (call->target == Call::Target::kNode && !asks_again) return Fail(call, call->last_error);
  if (call->target == Call::Target::kAnyNode) nodes_.Misled(node, call->last_error);
  switch (why.code()) {
    case Code::kNotPrimary: return OnNotPrimary(call, NodeId(error.primary_hint()));
    case Code::kCancelled:  // The node is stopping.
      ForgetPrimary(call, node);
      return Ask(call);
    case Code::kUnavailable:
      // The one that leads the meta group, and needs time; the others name it only.
      if (call->target == Call::Target::kMetaPrimary) return Pause(call, tuning_.no_primary);
      call->one_round = false;  // It lives, and will answer later.
      return Ask(call);
    case Code::kDeadlineExceeded: return Pause(call, tuning_.no_primary);
    case Code::kOverloaded: return Pause(call, tuning_.overloaded, why.retry_after());
    case Code::kUnauthenticated:
    case Code::kPermissionDenied:
      return call->is_for_shard() ? OnRefused(call, why) : Fail(call, why);
    case Code::kCorruption:
    case Code::kIoError:
    case Code::kWrongCluster:
      // Another copy may be whole; a primary has no second.
      if (call->target == Call::Target::kPrimary || call->target == Call::Target::kMetaPrimary) {
        return Fail(call, call->last_error);
      }
      call->met_damage = true;
      return Ask(call);
    default: return Fail(call, std::move(why));
  }
}

void Engine::OnNotPrimary(Call* call, NodeId hint) {
  ForgetPrimary(call, call->asked);
  if (hint == NodeId() || call->target == Call::Target::kAnyNode) return Ask(call);
  const ShardId shard(call->request.shard());
  Node* named = routing_.Find(hint);
  if (named == nullptr) {
    RefreshMap();
  } else if (named != call->asked) {
    call->hint = named;
    if (call->target == Call::Target::kMetaPrimary) {
      meta_primary_ = named;
    } else if (routing_.Primary(shard) == nullptr) {
      routing_.SetPrimary(shard, named);
    }
  }
  Ask(call);
}

void Engine::ForgetPrimary(const Call* call, const Node* node) {
  if (call->target == Call::Target::kMetaPrimary && meta_primary_ == node) meta_primary_ = nullptr;
  if (call->target != Call::Target::kPrimary) return;
  routing_.ForgetPrimary(ShardId(call->request.shard()), node);
}

void Engine::OnSessionExpired(Call* call, Status why) {
  // This try changed nothing [session.client-reopens], so without an earlier one that may have
  // reached a server the write cannot have happened, and may start again. Otherwise nobody can
  // tell.
  sessions_.Expired(call);
  const bool again =
      !call->may_have_happened && ++call->lost_sessions < tuning_.sessions_per_call_max;
  if (!again) {
    why.set_effect(call->may_have_happened ? Effect::kUnknown : Effect::kNotApplied);
    return Finish(call, std::move(why));
  }
  call->asked_mask = 0;
  call->last_error = std::move(why);
  wheel_.Set(&call->alarm, call->deadline);
  sessions_.Admit(call);
}

}  // namespace ringfort::client
