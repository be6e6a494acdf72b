#include "net/fair_queue.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace ringfort::net {

FairQueue::FairQueue(env::Loop* loop, std::size_t share) : loop_(loop), share_(share) {}

bool FairQueue::Take(std::uint64_t client, std::size_t cost, MonotonicTime now) {
  const std::uint64_t before = std::exchange(last_client_, client);
  if (before != 0 && before != client) shared_until_ = now + std::chrono::seconds(1);
  if (now >= shared_until_) return true;
  Account& account = accounts_[client];
  if (account.taken >= share_) return false;
  account.taken += cost;
  PostRound();
  return true;
}

void FairQueue::Wait(std::uint64_t client, env::Task go_on) {
  accounts_[client].waiting.push_back(std::move(go_on));
  PostRound();
}

void FairQueue::PostRound() {
  if (std::exchange(round_posted_, true)) return;
  loop_->Post([self = shared_from_this()] {
    self->RunRound(self->accounts_.begin(), /*is_credited=*/false);
  });
}

void FairQueue::RunRound(Accounts::iterator next, bool is_credited) {
  const MonotonicTime end = loop_->Now() + kSlice;
  while (next != accounts_.end()) {
    Account& account = next->second;
    if (!std::exchange(is_credited, false)) account.taken -= std::min(account.taken, share_);
    // A client that is alone by now takes nothing: all its connections go on.
    while (account.taken < share_ && !account.waiting.empty()) {
      env::Task go_on = std::move(account.waiting.front());
      account.waiting.pop_front();
      go_on();
      if (loop_->Now() < end) continue;
      return loop_->PostFor(
          this, [self = shared_from_this(), next] { self->RunRound(next, /*is_credited=*/true); });
    }
    next = account.taken == 0 ? accounts_.erase(next) : std::next(next);
  }
  round_posted_ = false;
  if (!accounts_.empty()) PostRound();
}

}  // namespace ringfort::net
