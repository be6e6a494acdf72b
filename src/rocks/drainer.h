// The thread that takes full lists of recent writes to RocksDB, while their replicas go on
// (decision 0044).
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <set>
#include <thread>

namespace ringfort::rocks {

/// Serves one member after the other, and lets other threads run between two pieces. Nobody depends
/// on its pace: a member that cannot wait writes the rest itself. Thread-safe.
class Drainer {
 public:
  /// When a member has work again.
  enum class Next : std::uint8_t { kNothing, kAtOnce, kLater };

  class Member {
   public:
    /// Does a tenth of a millisecond of work, and never waits for the disk.
    virtual Next DrainPiece() = 0;

   protected:
    ~Member() = default;
  };

  Drainer();
  /// The member has work. It stands in the queue at most once.
  void Wake(Member* member);
  /// The member is not called any more when this returns. Nobody wakes it meanwhile.
  void Remove(Member* member);

 private:
  void Run(const std::stop_token& stop);

  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Member*> queue_;  // Guarded by mutex_.
  /// They are served after a pause, while the queue is empty.
  std::set<Member*> later_;  // Guarded by mutex_.
  /// Their pause is over.
  std::set<Member*> due_;     // Guarded by mutex_.
  Member* served_ = nullptr;  // Guarded by mutex_.
  std::jthread thread_;
};

}  // namespace ringfort::rocks
