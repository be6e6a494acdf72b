#include "client/searches.h"

#include <algorithm>
#include <bit>

namespace ringfort::client {
namespace {

constexpr std::uint8_t kNeedsPrimary = 0;
/// A round in vain stands for another call's for so small a part of what that has waited already.
constexpr int kWaitParts = 32;

}  // namespace

Searches::~Searches() {
  CallQueue left;
  for (auto& of_shard : by_shard_) {
    for (auto& [need, search] : of_shard) Dissolve(&search, &left);
  }
}

// Ages within a factor of two are alike. An age is at most a day, and 0 where any will do.
Searches::Need Searches::NeedOf(const Call& call) {
  if (call.target == Call::Target::kPrimary) return kNeedsPrimary;
  const std::uint64_t max_age_ms = call.point                ? call.point->max_age_ms
                                   : call.request.has_scan() ? call.request.scan().max_age_ms()
                                                             : call.request.get().max_age_ms();
  return static_cast<Need>(1 + std::bit_width(max_age_ms));
}

void Searches::OnNewMap(std::size_t shards) {
  CallQueue calls;
  for (auto& of_shard : by_shard_) {
    for (auto& [need, search] : of_shard) Dissolve(&search, &calls);
    of_shard.clear();
  }
  by_shard_.resize(shards);
  ask_all_(&calls);
}

void Searches::OnPaused(Call* call, bool in_vain) {
  Search& search = SearchOf(*call);
  const MonotonicTime now = loop_.Now();
  call->paused_at = now;
  search.paused.PushBack(call);
  // Where others are served, the cause is this call's own: a scan that takes too long, for one.
  if (!in_vain || search.served_at > now - pauses_.most) return;
  search.in_vain_at = now;
  search.poll_calls = 1;
}

bool Searches::IsCovered(const Call& call) {
  const Search& search = SearchOf(call);
  return search.in_vain_at > call.paused_at && CoveredUntil(search, call) > loop_.Now();
}

void Searches::Park(Call* call) {
  Search& search = SearchOf(*call);
  search.parked.PushBack(call);
  if (search.poll != 0) return;
  search.polled_at = loop_.Now();
  PlanPoll(&search, CoveredUntil(search, *call));
}

void Searches::NoteServed(const Call& call) {
  auto& of_shard = by_shard_[call.request.shard()];
  const auto found = of_shard.find(NeedOf(call));
  if (found == of_shard.end()) return;
  if (found->first != kNeedsPrimary) {
    // If each read woke all, those that cannot be served would ask without a pause.
    found->second.served_at = loop_.Now();
    return;
  }
  CallQueue calls;
  Dissolve(&found->second, &calls);
  of_shard.erase(found);
  ask_all_(&calls);
}

MonotonicTime Searches::CoveredUntil(const Search& search, const Call& call) const {
  const Duration waited = loop_.Now() - (call.deadline - call.timeout);
  return search.in_vain_at + std::clamp(waited / kWaitParts, pauses_.first, pauses_.most);
}

void Searches::PlanPoll(Search* search, MonotonicTime when) {
  search->poll = loop_.RunAt(
      when, [this, search, in_vain_at = search->in_vain_at] { Poll(search, in_vain_at); });
}

void Searches::Poll(Search* search, MonotonicTime in_vain_at) {
  search->poll = 0;
  CallQueue& parked = search->parked;
  if (parked.empty()) return;
  const MonotonicTime now = loop_.Now();
  if (search->in_vain_at != in_vain_at && now < search->polled_at + pauses_.most) {
    return PlanPoll(search, CoveredUntil(*search, *parked.front()));
  }
  search->polled_at = now;
  CallQueue calls;
  std::size_t taken = 0;
  for (; taken < search->poll_calls && !parked.empty(); ++taken) {
    Call* const call = parked.front();
    call->queued.Leave();
    calls.PushBack(call);
  }
  search->poll_calls = 2 * taken;
  if (!parked.empty()) PlanPoll(search, now + pauses_.first);
  ask_all_(&calls);
}

void Searches::Dissolve(Search* search, CallQueue* calls) {
  if (search->poll != 0) loop_.Cancel(search->poll);
  calls->Splice(&search->parked);
  calls->Splice(&search->paused);
}

}  // namespace ringfort::client
