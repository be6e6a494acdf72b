#include "test_cluster/client_host.h"

#include <algorithm>
#include <utility>

namespace ringfort::test_cluster {

namespace {

/// Not what a client asks for itself: the map, and sessions.
bool IsOnData(const client::Call& call) {
  return call.reads_data() || call.body_case() == proto::Request::kWrite;
}

}  // namespace

void ClientLoop::Post(env::Task task) {
  if (world_->on_thread()) {
    return world_->events().At(world_->Now(), &process_, "post", std::move(task));
  }
  world_->Post([this, task = std::move(task)] mutable {
    world_->events().At(world_->Now(), &process_, "post", std::move(task));
  });
}

env::TimerId ClientLoop::RunAt(MonotonicTime when, env::Task task) {
  const env::TimerId timer = ++last_timer_;
  timers_.insert(timer);
  world_->events().At(when, &process_, "timer", [this, timer, task = std::move(task)] mutable {
    if (timers_.erase(timer) != 0) task();
  });
  return timer;
}

DisturbedEngine::DisturbedEngine(World* world, ClientLoop* loop, client::Dialer* dialer,
                                 std::uint64_t seed)
    : Engine(*loop, *dialer, client::Tuning(), seed), world_(world), loop_(loop) {
  world_->Do([this] { world_->Enter(&busy_); });
}

DisturbedEngine::~DisturbedEngine() {
  world_->Leave(&busy_);
}

void DisturbedEngine::Shutdown() {
  Engine::Shutdown();
  for (Answer& one : std::exchange(delayed_, {})) {
    loop_->Cancel(one.timer);
    one.done(std::move(one.answer));
  }
}

void DisturbedEngine::Start(std::unique_ptr<client::Call> call) {
  // For other callers, seconds may have passed while this one's thread waited for a processor.
  call->deadline = std::max(call->deadline, loop_->Now() + call->timeout);
  World::Faults& faults = world_->faults();
  if (IsOnData(*call)) {
    if (faults.delay > Duration(0)) Delay(call.get(), std::exchange(faults.delay, Duration(0)));
    if (!faults.errors.empty()) {
      Status error = std::move(faults.errors.front());
      faults.errors.pop_front();
      if (error.effect() == Effect::kNotApplied) return call->done(error);
      if (!call->is_write && !call->is_change) error.set_effect(Effect::kNotApplied);
      call->done = [done = std::move(call->done), error](const Result<proto::Response>& answer) {
        const Code code = answer.status().code();
        const bool was_judged =
            answer.ok() || code == Code::kConditionFailed || code == Code::kNotFound;
        done(was_judged ? error : answer.status());
      };
    }
  }
  Engine::Start(std::move(call));
}

void DisturbedEngine::Delay(client::Call* call, Duration by) {
  const bool changes = call->is_write || call->is_change;
  call->done = [this, by, changes, deadline = call->deadline,
                done = std::move(call->done)](wire::Answer answer) {
    const MonotonicTime at = loop_->Now() + by;
    if (at >= deadline) {
      answer = Status(Code::kDeadlineExceeded, "the test delayed the answer beyond its deadline",
                      changes ? Effect::kUnknown : Effect::kNotApplied);
    }
    const auto place = delayed_.insert(delayed_.end(), {done, std::move(answer)});
    place->timer = loop_->RunAt(std::min(at, deadline), [this, place] {
      Answer one = std::move(*place);
      delayed_.erase(place);
      one.done(std::move(one.answer));
    });
  };
}

ClientHost::ClientHost(std::shared_ptr<World> world) : world_(std::move(world)) {
  world_->Do([this] {
    loop_ = std::make_unique<ClientLoop>(world_.get());
    dialer_ = std::make_unique<sim::ClientDialer>(world_->client_world(), loop_->process(),
                                                  world_->DrawRandom());
  });
}

std::unique_ptr<client::Engine> ClientHost::MakeEngine() {
  std::uint64_t seed = 0;
  world_->Do([this, &seed] { seed = world_->DrawRandom().Next(); });
  return std::make_unique<DisturbedEngine>(world_.get(), loop_.get(), dialer_.get(), seed);
}

void ClientHost::Shutdown() {
  world_->Do([this] {
    dialer_.reset();
    loop_->End();
  });
}

}  // namespace ringfort::test_cluster
