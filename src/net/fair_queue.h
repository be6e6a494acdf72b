// Shares one loop between the clients that have requests for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include "base/time.h"
#include "env/loop.h"

namespace ringfort::net {

/// In each turn of the loop each client gets the same share, however many connections it has; what
/// it takes beyond that it owes (Shreedhar and Varghese, Efficient Fair Queuing Using Deficit Round
/// Robin, 1995, section 3; decision 0037). A client that has been alone for a second is not held
/// back. On the loop's thread; owned by a shared_ptr.
class FairQueue : public std::enable_shared_from_this<FairQueue> {
 public:
  /// `share`: of each client in a turn, in the unit of Take's `cost`.
  FairQueue(env::Loop* loop, std::size_t share);

  /// Whether a request may pass now. False: the client has had its share; call Wait.
  bool Take(std::uint64_t client, std::size_t cost, MonotonicTime now);
  /// Runs `go_on` in a later turn in which the client has a share, after its earlier ones.
  void Wait(std::uint64_t client, env::Task go_on);

 private:
  struct Account {
    std::size_t taken = 0;
    std::deque<env::Task> waiting;
  };

  void PostRound();
  void RunRound();

  env::Loop* const loop_;
  const std::size_t share_;
  /// Of those who have taken something, or wait.
  std::map<std::uint64_t, Account> accounts_;
  bool round_posted_ = false;
  /// 0: there was none.
  std::uint64_t last_client_ = 0;
  MonotonicTime shared_until_ = kNever;
};

}  // namespace ringfort::net
