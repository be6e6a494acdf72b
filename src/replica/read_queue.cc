#include "replica/read_queue.h"

#include <algorithm>
#include <iterator>

namespace ringfort::replica {

void ReadQueue::AwaitRound(std::uint64_t id, std::vector<Request> reads) {
  unconfirmed_count_ += reads.size();
  std::ranges::move(reads, std::back_inserter(unconfirmed_[id]));
}

void ReadQueue::OnConfirmed(std::uint64_t id, LogIndex index) {
  auto round = unconfirmed_.extract(id);
  if (round.empty()) return;
  unconfirmed_count_ -= round.mapped().size();
  for (Request& read : round.mapped()) AwaitApplied(index, std::move(read));
}

std::vector<Request> ReadQueue::TakeUnconfirmed() {
  std::vector<Request> taken;
  for (auto& [id, reads] : unconfirmed_) std::ranges::move(reads, std::back_inserter(taken));
  unconfirmed_.clear();
  unconfirmed_count_ = 0;
  return taken;
}

std::optional<Request> ReadQueue::TakeApplied(LogIndex applied) {
  if (unapplied_.empty() || unapplied_.begin()->first > applied) return std::nullopt;
  return std::move(unapplied_.extract(unapplied_.begin()).mapped());
}

std::vector<Request> ReadQueue::TakeBeyond(LogIndex index) {
  std::vector<Request> taken;
  for (auto next = unapplied_.upper_bound(index); next != unapplied_.end();) {
    taken.push_back(std::move(unapplied_.extract(next++).mapped()));
  }
  return taken;
}

std::vector<Request> ReadQueue::TakeExpired(MonotonicTime now) {
  std::vector<Request> taken;
  const auto take = [&](Request& read) {
    if (!read.IsOver(now)) return false;
    taken.push_back(std::move(read));
    return true;
  };
  for (auto& [id, reads] : unconfirmed_) unconfirmed_count_ -= std::erase_if(reads, take);
  std::erase_if(unconfirmed_, [](const auto& round) { return round.second.empty(); });
  std::erase_if(At(Wait::kTime), take);
  for (auto next = unapplied_.begin(); next != unapplied_.end();) {
    next = take(next->second) ? unapplied_.erase(next) : std::next(next);
  }
  return taken;
}

std::vector<Request> ReadQueue::TakeAll() {
  std::vector<Request> taken = TakeUnconfirmed();
  for (auto& list : lists_) std::ranges::move(list, std::back_inserter(taken));
  for (auto& [index, read] : unapplied_) taken.push_back(std::move(read));
  *this = {};
  return taken;
}

std::size_t ReadQueue::size() const {
  std::size_t size = unconfirmed_count_ + unapplied_.size();
  for (const auto& list : lists_) size += list.size();
  return size;
}

}  // namespace ringfort::replica
