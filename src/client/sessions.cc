#include "client/sessions.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ringfort::client {
namespace {

/// As replica/outcome.h has it.
Counters CountersOf(const Call& write) {
  constexpr std::size_t kOfARefusal = 3;
  if (write.point) return {};
  const auto& operations = write.request.write().operations();
  const auto increments = static_cast<std::size_t>(
      std::ranges::count(operations, proto::Operation::INCREMENT, &proto::Operation::kind));
  if (increments == 0 && operations.size() <= 1) return {};
  // One with more is refused as it is: it must not wait for ever.
  return {std::clamp(increments, kOfARefusal, limits::kBatchIncrementsMax), increments > 1};
}

}  // namespace

Sessions::Sessions(env::Loop& loop, const Tuning& tuning, Host& host)
    : loop_(loop), tuning_(tuning), host_(host) {}

Sessions::~Sessions() {
  if (keep_timer_ != 0) loop_.Cancel(keep_timer_);
}

void Sessions::Admit(Call* write) {
  const ShardId shard_id(write->request.shard());
  Shard& shard = Of(shard_id);
  // It may have expired. To find out by a write is too late if that is also sent twice.
  if (shard.session != nullptr && IsInDoubt(*shard.session)) {
    shard.in_doubt = std::exchange(shard.session, nullptr);
  }
  if (shard.waiting.empty() && HasRoomFor(shard, *write)) {
    Give(shard, write);
    return;
  }
  if (shard.session != nullptr && write->RefusesToWait()) {
    return host_.OnSessionRefused(
        write, {Code::kOverloaded, "shard " + std::to_string(shard_id.value()) +
                                       " has as many writes of this client to answer as it takes "
                                       "(send less at once, or let calls wait)"});
  }
  write->stage = Call::Stage::kNeedsSession;
  shard.waiting.PushBack(write);
  if (shard.session == nullptr && shard.opening == nullptr) Open(shard_id);
}

bool Sessions::IsInDoubt(const Session& session) const {
  return loop_.Now() - session.used > tuning_.doubt_session_after;
}

bool Sessions::HasRoomFor(const Shard& shard, const Call& write) {
  return shard.session != nullptr && shard.session->window.HasRoomFor(CountersOf(write));
}

void Sessions::Give(Shard& shard, Call* write) {
  write->session = shard.session;
  write->sequence = shard.session->window.Take(CountersOf(*write));
  host_.OnSessionReady(write);
}

void Sessions::AdmitWaiting(Shard& shard) {
  // A write may end while it is admitted, and come here: the outer loop goes on.
  if (std::exchange(shard.admitting, true)) return;
  while (!shard.waiting.empty() && shard.session != nullptr) {
    Call* write = NextOf(shard.waiting, host_.WriteLatencyOf(shard.session->shard), loop_.Now());
    if (!HasRoomFor(shard, *write)) break;
    write->queued.Leave();
    Give(shard, write);
  }
  shard.admitting = false;
}

void Sessions::Finish(Call* write) {
  const std::shared_ptr<Session> session = std::exchange(write->session, nullptr);
  session->window.Finish(write->sequence);
  Shard& shard = Of(session->shard);
  if (shard.session == session) AdmitWaiting(shard);
}

void Sessions::Expired(Call* write) {
  Forget(std::exchange(write->session, nullptr));
}

void Sessions::Forget(const std::shared_ptr<Session>& session) {
  Shard& shard = Of(session->shard);
  if (shard.session != session) return;
  shard.session = nullptr;
  if (!shard.waiting.empty() && shard.opening == nullptr) Open(session->shard);
}

std::unique_ptr<Call> Sessions::MakeCall(ShardId shard, const Session* kept) const {
  auto call = std::make_unique<Call>();
  call->request.set_shard(shard.value());
  if (kept == nullptr) {
    call->request.mutable_open_session();
  } else {
    proto::KeepSession* keep = call->request.mutable_keep_session();
    keep->set_session(kept->id.value());
    keep->set_first_unanswered(kept->window.first_unanswered().value());
  }
  call->timeout = tuning_.housekeeping_timeout;
  call->deadline = loop_.Now() + call->timeout;
  return call;
}

void Sessions::Open(ShardId shard_id) {
  auto call = MakeCall(shard_id, Of(shard_id).in_doubt.get());
  call->done = [this, shard_id](const Result<proto::Response>& answer) {
    OnOpened(shard_id, answer);
  };
  Of(shard_id).opening = call.get();
  host_.StartOwn(std::move(call));
}

void Sessions::OnOpened(ShardId shard_id, const Result<proto::Response>& answer) {
  Shard& shard = Of(shard_id);
  const bool timed_out = loop_.Now() >= std::exchange(shard.opening, nullptr)->deadline;
  if (shard.in_doubt != nullptr && answer.status().code() == Code::kSessionExpired) {
    shard.in_doubt = nullptr;
    if (!shard.waiting.empty()) Open(shard_id);
    return;
  }
  shard.trouble = answer.status();
  if (answer.ok()) {
    shard.session = std::exchange(shard.in_doubt, nullptr);
    if (shard.session == nullptr) {
      shard.session = std::make_shared<Session>();
      shard.session->shard = shard_id;
      shard.session->id = SessionId(answer.value().session_opened().session());
    }
    shard.session->used = loop_.Now();
    if (keep_timer_ == 0) KeepIdleSessions();
    AdmitWaiting(shard);
    return;
  }
  const Status why = answer.status();
  const bool may_pass =
      why.code() == Code::kUnavailable || why.code() == Code::kOverloaded || timed_out;
  if (may_pass) {
    // Those that wait have deadlines of their own.
    if (!shard.waiting.empty()) Open(shard_id);
    return;
  }
  CallQueue refused;
  refused.Splice(&shard.waiting);
  while (!refused.empty()) {
    Call* write = refused.front();
    write->queued.Leave();
    host_.OnSessionRefused(write, why);
  }
}

Status Sessions::OpeningTrouble(ShardId shard) const {
  const auto found = shards_.find(shard);
  if (found == shards_.end()) return {};
  const Shard& opened = found->second;
  const bool asked = opened.opening != nullptr && !opened.opening->last_error.ok();
  return asked ? opened.opening->trouble() : opened.trouble;
}

void Sessions::KeepIdleSessions() {
  const MonotonicTime now = loop_.Now();
  keep_timer_ = loop_.RunAt(now + tuning_.keep_session_after / 10, [this] { KeepIdleSessions(); });
  for (auto& [id, shard] : shards_) {
    const Session* session = shard.session.get();
    if (session == nullptr || session->kept_below == session->window.first_unanswered()) continue;
    if (now - session->used >= tuning_.keep_session_after) Keep(shard.session);
  }
}

void Sessions::Keep(const std::shared_ptr<Session>& session) {
  auto call = MakeCall(session->shard, session.get());
  call->done = [this, session, sent = loop_.Now(),
                below = session->window.first_unanswered()](const Result<proto::Response>& answer) {
    if (answer.ok()) {
      session->used = std::max(session->used, sent);
      session->kept_below = below;
      return;
    }
    if (answer.status().code() == Code::kSessionExpired) Forget(session);
  };
  host_.StartOwn(std::move(call));
}

}  // namespace ringfort::client
