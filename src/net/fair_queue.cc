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
  loop_->Post([self = shared_from_this()] { self->RunRound(); });
}

void FairQueue::RunRound() {
  for (auto one = accounts_.begin(); one != accounts_.end();) {
    Account& account = one->second;
    account.taken -= std::min(account.taken, share_);
    while (account.taken < share_ && !account.waiting.empty()) {
      const env::Task go_on = std::move(account.waiting.front());
      account.waiting.pop_front();
      go_on();
    }
    one = account.taken == 0 ? accounts_.erase(one) : std::next(one);
  }
  round_posted_ = false;
  if (!accounts_.empty()) PostRound();
}

}  // namespace ringfort::net
