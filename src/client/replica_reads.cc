// Reads that any replica may answer: which of them is asked, and when a second one is asked, too.
#include <algorithm>
#include <chrono>
#include <utility>

#include "client/engine.h"

namespace ringfort::client {
namespace {

/// Once in so many reads the choice is left to chance: what was slow may have become quick.
constexpr std::uint64_t kAnyOneIn = 16;
/// What a request costs a node that answers at once.
constexpr Duration kLeastCost = std::chrono::microseconds(50);

/// How long a read may take there, more or less.
Duration Cost(const Node& node) {
  return (node.latency.mean() + kLeastCost) * (node.in_flight + node.waiting + 1);
}

}  // namespace

// Of two at random the better one: so the reads spread, and nobody is asked by all clients at once
// because it was quick a moment ago (Mitzenmacher, The Power of Two Choices in Randomized Load
// Balancing, 2001, section 1).
Node* Engine::ChooseNearest(std::span<Node* const> candidates) {
  Node* const one = candidates[random_.Below(candidates.size())];
  if (candidates.size() == 1 || random_.OneIn(kAnyOneIn)) return one;
  Node* const other = candidates[random_.Below(candidates.size())];
  if (!reads_.zone.empty()) {
    const auto near = [this](const Node* node) { return node->zone == reads_.zone; };
    const auto first = std::find_if(candidates.begin(), candidates.end(), near);
    if (!near(one) && !near(other) && first != candidates.end()) return *first;
    if (near(one) != near(other)) return near(one) ? one : other;
  }
  return Cost(*one) <= Cost(*other) ? one : other;
}

MonotonicTime Engine::HedgeAt(const Call& call) {
  if (!reads_.hedge || call.target != Call::Target::kAnyReplica || call.hedge != nullptr ||
      call.is_hedge) {
    return kForever;
  }
  hedges_left_ = std::min(hedges_left_ + tuning_.hedges_a_read, tuning_.hedges_at_once);
  return call.asked->latency.mean() == Duration(0)
             ? kForever
             : call.asked_at + std::max(tuning_.hedge_after, call.asked->latency.usual_most());
}

void Engine::Hedge(Call* call) {
  call->hedge_at = kForever;
  wheel_.Set(&call->alarm, std::min(call->deadline, call->asked_at + AttemptTimeout(*call)));
  if (hedges_left_ < 1) return;
  const std::vector<Node*>& replicas = routing_.Replicas(ShardId(call->request.shard()));
  const bool another = std::any_of(replicas.begin(), replicas.end(), [&](const Node* node) {
    return node != call->asked && node->trust == Trust::kGood;
  });
  if (!another) return;
  hedges_left_ -= 1;
  auto hedge = std::make_unique<Call>();
  hedge->target = call->target;
  hedge->request = call->request;
  if (call->point) hedge->point.emplace(static_cast<const wire::PointRequest&>(*call->point));
  hedge->bytes = call->bytes;
  hedge->TakeTiming(*call);
  hedge->is_hedge = true;
  hedge->one_round = true;
  hedge->asked_mask = call->asked_mask;
  call->hedge = hedge.get();
  hedge->done = [this, call](wire::Answer&& answer) {
    call->hedge = nullptr;
    if (!answer.ok()) return;  // The first one goes on.
    Node* const asked = call->holds_up();
    GiveTryUp(call);
    Finish(call, std::move(answer));
    if (asked != nullptr) ServeWaiting(asked);
  };
  Start(std::move(hedge));
}

void Engine::DropHedge(Call* call) {
  Call* const hedge = std::exchange(call->hedge, nullptr);
  if (hedge == nullptr) return;
  hedge->done = [](const Result<proto::Response>& /*nobody's*/) {};
  Cancel(hedge, "another replica answered first");
}

}  // namespace ringfort::client
