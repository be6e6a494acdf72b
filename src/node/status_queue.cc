#include "node/status_queue.h"

#include <algorithm>
#include <utility>

#include "node/incoming.h"
#include "wire/status_codec.h"

namespace ringfort::node {

void StatusQueue::Add(StatusQuestion question, MonotonicTime now) {
  DropUnwanted(now);  // Where a loop hangs, nobody's turn comes.
  const void* const asker = AskerOf(question.requester);
  const auto his = std::ranges::count_if(
      waiting_, [asker](const StatusQuestion& one) { return AskerOf(one.requester) == asker; });
  if (his >= (waiting_.size() < kWaitingMax ? kOfOneClientMax : 1)) {
    return question.reply(
        replica::OverloadedResponse("too many wait for this node's status (ask less often)"));
  }
  waiting_.push_back(std::move(question));
}

std::optional<StatusQuestion> StatusQueue::Take(MonotonicTime now) {
  DropUnwanted(now);
  if (waiting_.empty()) return std::nullopt;
  std::ranges::stable_partition(
      waiting_, [this](const StatusQuestion& one) { return AskerOf(one.requester) != served_; });
  auto first = std::ranges::find(waiting_, nullptr, &StatusQuestion::requester);
  if (first == waiting_.end() || served_ == nullptr) first = waiting_.begin();
  StatusQuestion next = std::move(*first);
  waiting_.erase(first);
  served_ = AskerOf(next.requester);
  return next;
}

void StatusQueue::DropUnwanted(MonotonicTime now) {
  std::erase_if(waiting_, [now](const StatusQuestion& one) {
    if (one.requester != nullptr && one.requester->has_left()) return true;
    if (now <= one.deadline) return false;
    one.reply(wire::ErrorResponse(
        Status(Code::kDeadlineExceeded, "the node's loops have not told their status in time")));
    return true;
  });
}

}  // namespace ringfort::node
