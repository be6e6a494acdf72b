// Lets the owner of a thread know when it waits for the disk (decision 0059).
#pragma once

namespace ringfort {

/// Lives around a system call that may wait for the disk. One at a time on a thread. It may change
/// errno.
class DiskWait {
 public:
  /// Hears of the waits of the thread that has made it. That thread may hold any lock then, so
  /// neither call may wait for other work.
  class Listener {
   public:
    Listener() { OfThread().listener = this; }
    virtual ~Listener() { OfThread().listener = nullptr; }
    Listener(const Listener&) = delete;
    Listener& operator=(const Listener&) = delete;

    virtual void OnWaitBegins() = 0;
    virtual void OnWaitEnds() = 0;
  };

  /// Only waits within its life are told. It stands around work that needs little processor time
  /// whatever it finds: much of that may be begun at once. One at a time on a thread.
  class ShortWork {
   public:
    ShortWork() { OfThread().is_short = true; }
    ~ShortWork() { OfThread().is_short = false; }
    ShortWork(const ShortWork&) = delete;
    ShortWork& operator=(const ShortWork&) = delete;
  };

  DiskWait() {
    if (listener_ != nullptr) listener_->OnWaitBegins();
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
  };
  static State& OfThread() {
    thread_local State state;
    return state;
  }

  Listener* const listener_ = OfThread().is_short ? OfThread().listener : nullptr;
};

}  // namespace ringfort
