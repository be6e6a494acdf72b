// Shares one loop between the clients that have requests for it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>

#include "base/time.h"
#include "env/loop.h"

namespace ringfort::net {

/// In each round each client gets the same share, however many connections it has; what
/// it takes beyond that it owes (Shreedhar and Varghese, Efficient Fair Queuing Using Deficit Round
/// Robin, 1995, section 3; decision 0037). With few clients a round is one turn of the loop. A
/// client that has been alone for a second is not held back. On the loop's thread; owned by a
/// shared_ptr.
class FairQueue : public std::enable_shared_from_this<FairQueue> {
 public:
  /// After so long a round lets the loop do its other work [node.peers-first].
  static constexpr Duration kSlice = std::chrono::milliseconds(1);

  /// `share`: of each client in a round, in the unit of Take's `cost`.
  FairQueue(env::Loop* loop, std::size_t share);

  /// Whether a request may pass now. False: the client has had its share; call Wait.
  bool Take(std::uint64_t client, std::size_t cost, MonotonicTime now);
  /// Runs `go_on` in a later round in which the client has a share, after its earlier ones.
  void Wait(std::uint64_t client, env::Task go_on);

 private:
  struct Account {
    std::size_t taken = 0;
    std::deque<env::Task> waiting;
  };

  using Accounts = std::map<std::uint64_t, Account>;

  void PostRound();
  /// Goes on with the round at `next`, who has had its share already if `is_credited`.
  void RunRound(Accounts::iterator next, bool is_credited);

  env::Loop* const loop_;
  const std::size_t share_;
  /// Of those who have taken something, or wait. Only a round erases one.
  Accounts accounts_;
  bool round_posted_ = false;
  /// 0: there was none.
  std::uint64_t last_client_ = 0;
  MonotonicTime shared_until_ = kNever;
};

}  // namespace ringfort::net
