// A call's life, from Start to its end.
#include "client/engine.h"

#include <chrono>
#include <utility>

#include "base/check.h"

namespace ringfort::client {
namespace {

constexpr char kShutsDown[] = "the client is shutting down";
constexpr char kStopped[] = "its caller stopped the call";

Call* CallOf(TimerWheel::Alarm* alarm) {
  return static_cast<Call*>(alarm->owner);
}

/// "4.2 s".
std::string Seconds(Duration duration) {
  const auto tenths = duration / std::chrono::milliseconds(100);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

std::string Milliseconds(Duration duration) {
  return std::to_string(std::chrono::ceil<std::chrono::milliseconds>(duration).count()) + " ms";
}

}  // namespace

Engine::Engine(env::Loop& loop, Dialer& dialer, const Tuning& tuning, std::uint64_t seed)
    : loop_(loop),
      tuning_(tuning),
      random_(seed),
      nodes_(loop, dialer, tuning_, random_.Fork()),
      routing_(nodes_),
      wheel_(loop, [this](TimerWheel::Alarm* alarm) { OnAlarm(CallOf(alarm)); }),
      searches_(loop, tuning_.no_primary, [this](CallQueue* calls) { AskAll(calls); }),
      sessions_(loop, tuning_, *this),
      batcher_(loop, tuning_.batching, [this](Call* write) {
        loop_.Now() >= write->deadline ? OnDeadline(write) : Admit(write);
      }) {}

Engine::~Engine() {
  RF_CHECK(calls_.empty()) << "the engine is destroyed with calls in flight";
}

void Engine::FindCluster(const std::vector<std::string>& seeds, MonotonicTime deadline,
                         Duration timeout, std::function<void(Status)> done) {
  RF_CHECK(!seeds.empty());
  for (const std::string& seed : seeds) seeds_.push_back(nodes_.Seed(seed));
  auto call = std::make_unique<Call>();
  call->target = Call::Target::kAnyNode;
  call->one_round = true;
  call->request.mutable_get_map();
  call->deadline = deadline;
  call->timeout = timeout;
  call->done = [this, done = std::move(done)](const Result<proto::Response>& answer) {
    if (answer.ok()) return done({});
    const Code code = answer.status().code();
    // The addresses are not the cause.
    if (code == Code::kCancelled || code == Code::kUnauthenticated || code == Code::kOverloaded) {
      return done(answer.status());
    }
    std::string each;
    bool is_advised = false;  // Errors of the network say what to do, after a semicolon.
    for (const Node* seed : seeds_) {
      is_advised = is_advised || seed->last_error.message().contains("; ");
      each += (each.empty() ? "" : "; ") + (seed->last_error.ok()
                                                ? seed->address + ": no answer in time"
                                                : seed->last_error.message());
    }
    if (!is_advised) each += " (check the addresses, and that one of these nodes runs)";
    done({Code::kUnavailable, "no seed answered: " + each});
  };
  Start(std::move(call));
}

void Engine::Start(std::unique_ptr<Call> started) {
  Call* call = started.release();
  calls_.PushBack(call);
  call->alarm.owner = call;
  if (EndIfUnwanted(call)) return;
  if (call->stop.stop_possible()) WatchStop(call);
  const MonotonicTime now = loop_.Now();
  if (now >= call->deadline) return OnDeadline(call);
  call->is_counted = batches_writes_ && !call->is_hedge &&
                     (call->reads_data() || call->body_case() == proto::Request::kWrite);
  if (call->is_counted && batcher_.Hold(call, now)) {
    return wheel_.Set(&call->alarm, now + tuning_.batching.hold_max);
  }
  Admit(call);
}

void Engine::Admit(Call* call) {
  if (!call->is_write) return Ask(call);
  wheel_.Set(&call->alarm, call->deadline);
  sessions_.Admit(call);
}

bool Engine::EndIfUnwanted(Call* call) {
  if (!shut_down_ && !call->stop.stop_requested()) return false;
  Fail(call, {Code::kCancelled, shut_down_ ? kShutsDown : kStopped});
  return true;
}

void Engine::OnSessionReady(Call* write) {
  // Its number may come from a write that has ended at the same deadline.
  const bool has_waited = write->stage == Call::Stage::kNeedsSession;
  if (has_waited && loop_.Now() >= write->deadline) return OnDeadline(write);
  Ask(write);
}

void Engine::WatchStop(Call* call) {
  call->number = ++last_number_;
  stoppable_.emplace(call->number, call);
  // On any thread; here and now where the stop was requested just before.
  call->on_stop.emplace(call->stop,
                        [&loop = loop_, weak = std::weak_ptr(self_), number = call->number] {
                          loop.Post([weak, number] {
                            if (const auto self = weak.lock()) (*self)->OnStop(number);
                          });
                        });
}

void Engine::OnStop(std::uint64_t number) {
  const auto found = stoppable_.find(number);
  if (found == stoppable_.end()) return;
  Call* const call = found->second;
  // Where all calls are stopped before their tries time out, nothing else finds a frozen node.
  if (call->attempt_id != 0 && call->asked->answers == call->answers_before) {
    nodes_.DoubtSoon(call->asked);
  }
  Cancel(call, kStopped);
}

void Engine::Cancel(Call* call, std::string why) {
  Node* const asked = call->holds_up();
  Fail(call, {Code::kCancelled, std::move(why)});
  if (asked != nullptr) ServeWaiting(asked);
}

void Engine::OnAlarm(Call* call) {
  if (call->stage == Call::Stage::kWaitsForRoom) {  // Its only alarm is its deadline.
    Node* const node = call->asked;
    OnDeadline(call);
    return ServeWaiting(node);  // The next one may be smaller.
  }
  if (loop_.Now() >= call->deadline) return OnDeadline(call);
  if (call->stage == Call::Stage::kHeld) return batcher_.OnOverdue();
  if (call->stage == Call::Stage::kTrying) {
    return loop_.Now() >= call->hedge_at ? Hedge(call) : OnAttemptTimeout(call);
  }
  RF_CHECK(call->stage == Call::Stage::kPaused);
  OnPauseOver(call);
}

std::string Engine::WhyNoPrimary(ShardId shard) const {
  if (KnowsPrimary(shard)) return {};
  const std::vector<Node*>& replicas = routing_.Replicas(shard);
  std::size_t unresponsive = 0;
  MonotonicTime since = kNever;
  for (const Node* node : replicas) {
    if (node->trust == Trust::kGood) continue;
    ++unresponsive;
    since = std::max(since, node->distrusted_since);
  }
  std::string why = "shard " + std::to_string(shard.value()) + " has no primary: ";
  if (unresponsive == 0) return why + "its " + std::to_string(replicas.size()) + " nodes name none";
  why += std::to_string(unresponsive) + " of its " + std::to_string(replicas.size()) + " nodes " +
         (unresponsive == 1 ? "does" : "do") + " not answer (for ";
  return why + Seconds(loop_.Now() - since) + ")";
}

void Engine::OnDeadline(Call* call) {
  std::string within = "within " + Milliseconds(call->timeout);
  if (call->attempts > 1) within += ", in " + std::to_string(call->attempts) + " attempts";
  const bool unanswered = call->attempt_id != 0;
  std::string no_primary;
  if (call->target == Call::Target::kPrimary) {
    no_primary = WhyNoPrimary(ShardId(call->request.shard()));
    if (!no_primary.empty()) no_primary += "; ";
  }
  if (unanswered) {
    Node* asked = call->asked;
    const bool quiet = asked->answers == call->answers_before;
    if (call->charged > 0) NoteMiss(*call);
    GiveTryUp(call);
    if (quiet) nodes_.Doubt(asked);
    Fail(call, {Code::kDeadlineExceeded, no_primary + asked->Name() +
                                             " was asked last and did not answer " + within +
                                             " (look at it, or give the call more time)"});
    return ServeWaiting(asked);
  }
  Status trouble = call->trouble();
  if (call->stage == Call::Stage::kNeedsSession && trouble.ok()) {
    trouble = sessions_.OpeningTrouble(ShardId(call->request.shard()));
  }
  if (call->stage == Call::Stage::kWaitsForRoom) {
    return Fail(call, {Code::kDeadlineExceeded,
                       "the call's turn to be sent to " + call->asked->Name() + " did not come " +
                           within + " (send less at once, or give calls more time)"});
  }
  if (trouble.ok()) {
    return Fail(call,
                {Code::kDeadlineExceeded, no_primary + "the call could not be sent " + within +
                                              " (give it more time, or send less at once)"});
  }
  const bool refused =
      trouble.code() == Code::kOverloaded || trouble.code() == Code::kUnauthenticated ||
      trouble.code() == Code::kPermissionDenied || trouble.code() == Code::kUnsupported;
  Status failed(refused ? trouble.code() : Code::kUnavailable,
                no_primary + "no node could answer " + within + "; last: " + trouble.message());
  failed.set_retry_after(trouble.retry_after());
  Fail(call, std::move(failed));
}

void Engine::GiveTryUp(Call* call) {
  if (call->attempt_id == 0) return;
  if (call->trace != nullptr) NoteAttempt(call, nullptr);
  LeaveWindow(call);
  const bool sent = nodes_.Cancel(call->asked, std::exchange(call->attempt_id, 0));
  if (sent) call->may_have_happened = true;
}

void Engine::Fail(Call* call, Status why) {
  GiveTryUp(call);
  if (call->flow() != Flow::kWrites) {
    why.set_effect(Effect::kNotApplied);
  } else if (call->may_have_happened && why.effect() == Effect::kNotApplied) {
    why.set_effect(Effect::kUnknown);
  }
  Finish(call, std::move(why));
}

void Engine::Finish(Call* call, wire::Answer&& result) {
  std::unique_ptr<Call> finished(call);
  wheel_.Clear(&call->alarm);
  call->active.Leave();
  call->LeaveQueue();
  if (call->session != nullptr) sessions_.Finish(call);
  if (call->number != 0) stoppable_.erase(call->number);
  call->on_stop.reset();
  DropHedge(call);
  const MonotonicTime now = loop_.Now();
  const bool goes_on = call->is_divisible && !result.ok() && call->Divides(result.status(), now);
  if (!call->is_hedge && !goes_on) Report(*call, result.status().code(), now - call->began());
  call->done(std::move(result));
  if (call->is_counted) batcher_.OnEnded(*call, now);
  pool_->Recycle(std::move(finished));
}

void Engine::Report(const Call& call, Code code, Duration took) {
  const CallMeter::Kind kind = CallMeter::KindOf(call.body_case());
  meter_.Count(kind, took, call.attempts, code != Code::kOk);
  if (on_call_ == nullptr || kind == CallMeter::Kind::kOther) return;
  CallReport report{CallMeter::NameOf(kind), code, took, call.attempts};
  if (call.trace != nullptr) {
    report.trace = call.trace->header;
    if (call.trace->context.sampled()) report.steps = call.trace->steps;
  }
  on_call_(report);
}

void Engine::NoteAttempt(Call* call, const proto::Response* answer) {
  call->trace->AddAttempt(call->asked->id.value(), call->asked_at - call->began(),
                          loop_.Now() - call->asked_at, answer);
}

void Engine::Shutdown() {
  shut_down_ = true;
  while (!calls_.empty()) Fail(calls_.front(), {Code::kCancelled, kShutsDown});
}

}  // namespace ringfort::client
