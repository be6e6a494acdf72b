#include "rocks/drainer.h"

#include <algorithm>
#include <chrono>

#include "base/pieces.h"
#include "base/thread_start.h"

namespace ringfort::rocks {
namespace {

constexpr std::chrono::milliseconds kRetryPause{50};

}  // namespace

Drainer::Drainer() : thread_([this](const std::stop_token& stop) { Run(stop); }) {}

void Drainer::Wake(Member* member) {
  {
    const std::lock_guard lock(mutex_);
    if (std::ranges::contains(queue_, member)) return;
    queue_.push_back(member);
  }
  changed_.notify_all();
}

void Drainer::Remove(Member* member) {
  std::unique_lock lock(mutex_);
  std::erase(queue_, member);
  due_.erase(member);
  changed_.wait(lock, [&] { return served_ != member; });
  std::erase(queue_, member);  // Its last piece may have asked for more.
  later_.erase(member);
  due_.erase(member);
}

void Drainer::Run(const std::stop_token& stop) {
  StartThread("drain", TimeSlice::kBackground);
  std::unique_lock lock(mutex_);
  std::chrono::steady_clock::time_point retry_at;
  const auto has_work = [this] { return !queue_.empty(); };
  while (!stop.stop_requested()) {
    if (queue_.empty() && !due_.empty()) {
      queue_.push_back(due_.extract(due_.begin()).value());
    } else if (later_.empty()) {
      changed_.wait(lock, stop, has_work);
    } else if (!changed_.wait_until(lock, stop, retry_at, has_work)) {
      due_.swap(later_);
    }
    if (queue_.empty()) continue;
    Member* const member = served_ = queue_.front();
    queue_.pop_front();
    lock.unlock();
    Next next = Next::kAtOnce;
    while (next == Next::kAtOnce) {
      YieldProcessor();  // At first for the loop that has woken this thread.
      next = member->DrainPiece();
    }
    lock.lock();
    if (next == Next::kLater) {
      if (later_.empty()) retry_at = std::chrono::steady_clock::now() + kRetryPause;
      later_.insert(member);
    }
    served_ = nullptr;
    changed_.notify_all();
  }
}

}  // namespace ringfort::rocks
