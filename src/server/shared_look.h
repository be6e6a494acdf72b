// One look at a node for all who ask at about the same time.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "base/time.h"

namespace ringfort::server {

/// One look is under way at a time. It serves those who asked before it began, so nobody is told
/// what was so before he asked. Thread-safe. It outlives its looks.
template <typename Found>
class SharedLook {
 public:
  /// A look that takes longer is held up by a loop that hangs.
  static constexpr Duration kLookMax = std::chrono::seconds(10);

  /// Null: a look is overdue. Called on any thread.
  using Then = std::function<void(std::shared_ptr<const Found>)>;
  /// Calls back once, on any thread, or drops the callback: those who wait are dropped with it.
  using Look = std::function<void(std::function<void(Found)>)>;

  SharedLook(Look look, std::function<MonotonicTime()> now)
      : look_(std::move(look)), now_(std::move(now)) {}

  void Ask(Then then) {
    std::unique_lock lock(mutex_);
    const std::shared_ptr<Round> round = under_way_.lock();
    if (round == nullptr) {
      const std::shared_ptr<Round> first = MakeRound({std::move(then)});
      lock.unlock();
      return Begin(first);
    }
    round->next.push_back(std::move(then));
  }

  /// Ends the wait of all if the look is overdue: they hold connections that others need.
  void EndIfOverdue() {
    std::unique_lock lock(mutex_);
    const std::shared_ptr<Round> round = under_way_.lock();
    if (round == nullptr || now_() - round->began <= kLookMax) return;
    const std::vector<Then> served = std::exchange(round->served, {});
    const std::vector<Then> next = std::exchange(round->next, {});
    lock.unlock();
    Tell(served, nullptr);
    Tell(next, nullptr);
  }

 private:
  struct Round {
    MonotonicTime began;
    std::vector<Then> served;
    /// They came after it began.
    std::vector<Then> next = {};
  };

  static void Tell(const std::vector<Then>& all, const std::shared_ptr<const Found>& found) {
    for (const Then& then : all) then(found);
  }

  /// With the mutex. Null where nobody is to be served.
  std::shared_ptr<Round> MakeRound(std::vector<Then> served) {
    auto round =
        served.empty() ? nullptr : std::make_shared<Round>(Round{now_(), std::move(served)});
    under_way_ = round;
    return round;
  }

  void Begin(const std::shared_ptr<Round>& round) {
    look_([this, round](Found found) {
      std::unique_lock lock(mutex_);
      const std::vector<Then> served = std::exchange(round->served, {});
      const std::shared_ptr<Round> next = MakeRound(std::exchange(round->next, {}));
      lock.unlock();
      Tell(served, std::make_shared<const Found>(std::move(found)));
      if (next != nullptr) Begin(next);
    });
  }

  const Look look_;
  const std::function<MonotonicTime()> now_;
  std::mutex mutex_;
  /// Held by the callback of its look.
  std::weak_ptr<Round> under_way_;
};

}  // namespace ringfort::server
