#include "replica/write_queue.h"

#include <algorithm>
#include <chrono>
#include <span>

namespace ringfort::replica {

std::optional<std::size_t> WriteQueue::TakeRoom(std::size_t size_bytes) {
  // Beside its bytes each has an object for itself, its reply and its entry: a flood of tiny ones
  // must not pass for nothing.
  constexpr std::size_t kOverheadBytes = 512;
  const std::size_t bytes = kOverheadBytes + size_bytes;
  if (bytes_ + bytes > bytes_max_) return std::nullopt;
  bytes_ += bytes;
  return bytes;
}

bool WriteQueue::Add(Request write) {
  const std::optional<std::size_t> bytes = TakeRoom(write.body.ByteSizeLong());
  if (!bytes) {
    write.reply(OverloadedResponse("too many bytes of writes wait for this shard (slow down)"));
    return false;
  }
  write.bytes = *bytes;
  // Changes of the cluster map are small, and keep their order.
  write.reads = write.makes_room ? 0 : ApplyWindow::ReadsOf(write.body.write());
  if (write.reads == 0) {
    unproposed_.push_back(std::move(write));
  } else {
    held_.push_back(std::move(write));
    Release();
  }
  return true;
}

void WriteQueue::Release() {
  while (!held_.empty() && window_.is_open()) {
    window_.Enter(held_.front().reads);
    unproposed_.push_back(held_.pop_front());
  }
}

std::vector<Request> WriteQueue::TakeUnproposed() {
  return TakeRequests(&unproposed_);
}

void WriteQueue::Refuse(const Request& write, proto::Response why) {
  bytes_ -= write.bytes;
  window_.Leave(write.reads);
  Release();
  write.reply(std::move(why));
}

void WriteQueue::RefuseHeld(
    const std::function<std::optional<proto::Response>(const Request&)>& why) {
  if (std::ranges::none_of(held_, [&](const Request& write) { return why(write).has_value(); }))
    return;
  std::vector<std::pair<Reply, proto::Response>> refused;
  for (Request& write : std::exchange(held_, {})) {
    if (std::optional<proto::Response> refusal = why(write)) {
      bytes_ -= write.bytes;
      refused.emplace_back(std::move(write.reply), *std::move(refusal));
    } else {
      held_.push_back(std::move(write));
    }
  }
  for (auto& [reply, refusal] : refused) reply(std::move(refusal));
}

void WriteQueue::OnProposed(PendingWrite write) {
  if (write.trace != nullptr) ++traced_;
  write.backlog_bytes = backlog_->Enter(write.bytes, write.times.proposed, &in_backlog_);
  proposed_.push_back(std::move(write));
}

void WriteQueue::OnLogged(LogIndex index, MonotonicTime now) {
  NoteStep(&WriteTimes::logged, &logged_, index, now);
}

void WriteQueue::OnCommitted(LogIndex index, MonotonicTime now) {
  NoteStep(&WriteTimes::committed, &committed_, index, now);
}

void WriteQueue::NoteStep(MonotonicTime WriteTimes::* step, std::size_t* noted, LogIndex index,
                          MonotonicTime now) {
  for (PendingWrite& write : std::span(proposed_).subspan(*noted)) {
    if (write.index > index) return;
    write.times.*step = now;
    ++*noted;
  }
}

void WriteQueue::OnReplicated(NodeId follower, LogIndex match, MonotonicTime now) {
  for (const PendingWrite& write : proposed_) {
    if (match < write.index) return;
    if (write.trace == nullptr) continue;
    auto& followers = write.trace->followers;
    const auto is_it = [follower](const auto& noted) { return noted.first == follower; };
    if (std::ranges::none_of(followers, is_it)) followers.emplace_back(follower, now);
  }
}

std::optional<PendingWrite> WriteQueue::TakeApplied(LogIndex index, std::size_t work_bytes,
                                                    MonotonicTime now) {
  if (proposed_.empty() || proposed_.front().index != index) return std::nullopt;
  std::optional<PendingWrite> write(proposed_.pop_front());
  if (logged_ > 0) --logged_;
  if (committed_ > 0) --committed_;
  bytes_ -= write->bytes;
  backlog_->Leave(write->bytes, &in_backlog_);
  backlog_->OnApplied({.bytes = write->bytes,
                       .backlog_bytes = write->backlog_bytes,
                       .took = now - write->times.proposed,
                       .was_late = now >= write->deadline},
                      now, &in_backlog_);
  if (write->reads > 0) {
    window_.Leave(write->reads);
    window_.Resize(write->reads, work_bytes, /*is_wanted=*/has_held());
    Release();
  }
  if (write->trace != nullptr) --traced_;
  if (!write->reply) return std::nullopt;
  write->times.is_applied = true;
  NoteEnd(&*write, now);
  return write;
}

void WriteQueue::GiveUp(PendingWrite* write, proto::Response why, MonotonicTime now) {
  NoteEnd(write, now);
  std::exchange(write->reply, nullptr)(std::move(why));
}

void WriteQueue::GiveUpMakingRoom(const proto::Response& why, MonotonicTime now) {
  for (PendingWrite& write : proposed_) {
    if (write.reply && write.makes_room) GiveUp(&write, why, now);
  }
}

proto::Response WriteQueue::Refusal(MonotonicTime deadline, MonotonicTime now) const {
  if (backlog_->Sheds(in_backlog_, deadline, now)) {
    // Each try brings its bytes again, to a node that is short of time.
    const Duration wait =
        std::clamp<Duration>((deadline - now) / 2, kRetryAfter, std::chrono::seconds(1));
    return OverloadedResponse(
        "the node has more writes than it can commit in time (slow down, or give writes more time)",
        wait);
  }
  return OverloadedResponse(
      "the writes of this shard take longer than this one may (slow down, or give it more time)");
}

bool WriteQueue::IsTooLongFor(MonotonicTime deadline, MonotonicTime now) const {
  if (proposed_.empty()) return false;
  const Duration waited = now - proposed_.front().times.proposed;
  return waited > WriteBacklog::kWaitMin && now + waited > deadline;
}

void WriteQueue::Expire(MonotonicTime now) {
  for (PendingWrite& write : proposed_) {
    if (!write.reply || now < write.deadline) continue;
    GiveUp(&write, TooLateResponse(Effect::kUnknown), now);
  }
  // They wait for a transfer, or for a replay.
  const auto is_late = [now](const Request& write) { return now >= write.deadline; };
  if (std::ranges::none_of(unproposed_, is_late)) return;
  std::vector<Request> late;
  for (Request& write : TakeUnproposed())
    (is_late(write) ? late : unproposed_).push_back(std::move(write));
  for (const Request& write : late) Refuse(write, TooLateResponse(Effect::kNotApplied));
}

MonotonicTime WriteQueue::NextDeadline(MonotonicTime now) const {
  if (has_held() || has_unproposed()) return now;
  MonotonicTime next = kForever;
  for (const PendingWrite& write : proposed_) {
    if (write.reply) next = std::min(next, write.deadline);
  }
  return next;
}

void WriteQueue::FailProposed(const proto::Response& why) {
  traced_ = logged_ = committed_ = 0;
  for (const PendingWrite& write : proposed_) {
    bytes_ -= write.bytes;
    backlog_->Leave(write.bytes, &in_backlog_);
    window_.Leave(write.reads);
    if (write.reply) write.reply(why);
  }
  proposed_.clear();
  Release();
}

void WriteQueue::NoteEnd(PendingWrite* write, MonotonicTime now) {
  write->times.ended = now;
  if (write->trace != nullptr) write->trace->write = write->times;
  RequestTimesListener* const listener = keeper_->times_listener();
  if (listener != nullptr && write->kind == proto::Request::kWrite) {
    listener->OnWrite(shard_, write->times);
  }
}

}  // namespace ringfort::replica
