#include "rocks/drainer.h"

#include <algorithm>

#include "base/pieces.h"
#include "base/thread_start.h"

namespace ringfort::rocks {

Drainer::Drainer() : thread_([this](const std::stop_token& stop) { Run(stop); }) {}

void Drainer::Wake(Member* member) {
  {
    const std::lock_guard lock(mutex_);
    if (std::ranges::find(queue_, member) != queue_.end()) return;
    queue_.push_back(member);
  }
  changed_.notify_all();
}

void Drainer::Remove(Member* member) {
  std::unique_lock lock(mutex_);
  std::erase(queue_, member);
  changed_.wait(lock, [&] { return served_ != member; });
}

void Drainer::Run(const std::stop_token& stop) {
  StartThread("drain");
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return !queue_.empty(); })) {
    Member* const member = served_ = queue_.front();
    queue_.pop_front();
    lock.unlock();
    do {
      YieldProcessor();  // At first for the loop that has woken this thread.
    } while (member->DrainPiece());
    lock.lock();
    served_ = nullptr;
    changed_.notify_all();
  }
}

}  // namespace ringfort::rocks
