// Lets the owner of a thread know when it waits for the disk (decision 0059).
#pragma once

#include <cstdint>

namespace ringfort {

/// Lives around a system call that may wait for the disk. One at a time on a thread. It may change
/// errno.
class DiskWait {
 public:
  /// Scans come to a pool also with blocks that the kernel has: their waits say little of others'.
  enum class Access : std::uint8_t { kLookup, kScan };

  /// Hears of the waits of the thread that has made it. That thread may hold any lock then, so
  /// no call may wait for other work.
  class Listener {
   public:
    Listener() { OfThread().listener = this; }
    virtual ~Listener() { OfThread().listener = nullptr; }
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;

    virtual void OnWaitBegins(Access access) = 0;
    virtual void OnWaitEnds() = 0;
    /// Since the first such call within the task that runs.
    [[nodiscard]] virtual bool HasComputedLong() = 0;
    /// More tasks run than may compute for long.
    [[nodiscard]] virtual bool IsCrowded() = 0;
  };

  /// Only waits within its life are told. It stands around work that needs little processor time,
  /// or that heeds MayGoOn: much of that may be begun at once. One at a time on a thread.
  class ShortWork {
   public:
    explicit ShortWork(Access access = Access::kLookup) {
      OfThread().is_short = true;
      OfThread().access = access;
    }
    ~ShortWork() { End(); }
    ShortWork(const ShortWork&) = delete;
    ShortWork& operator=(const ShortWork&) = delete;

    /// Work of unknown length asks at its start, and then every few milliseconds. False: it has
    /// turned out long, and must be posted again, without a ShortWork.
    [[nodiscard]] static bool MayGoOn() {
      Listener* const listener = ListenerOfShortWork();
      if (listener == nullptr || !listener->HasComputedLong()) return true;
      if (listener->IsCrowded()) return false;
      End();
      return true;
    }
    /// For work that learns before its first wait that it will be long.
    static void End() { OfThread().is_short = false; }
  };

  DiskWait() {
    if (listener_ != nullptr) listener_->OnWaitBegins(OfThread().access);
  }
  ~DiskWait() {
    if (listener_ != nullptr) listener_->OnWaitEnds();
  }
  DiskWait(const DiskWait&) = delete;
  DiskWait& operator=(const DiskWait&) = delete;

 private:
  struct State {
    Listener* listener = nullptr;
    bool is_short = false;
    Access access = Access::kLookup;
  };
  static State& OfThread() {
    thread_local State state;
    return state;
  }
  static Listener* ListenerOfShortWork() {
    return OfThread().is_short ? OfThread().listener : nullptr;
  }

  Listener* const listener_ = ListenerOfShortWork();
};

}  // namespace ringfort
