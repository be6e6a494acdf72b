// Who waits for a node's status. Each answer costs a walk over all replicas, so there is one at a
// time, and only a few wait [node.bounded].
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>

#include "base/time.h"
#include "env/requester.h"
#include "replica/request.h"
#include "ringfort/client.pb.h"

namespace ringfort::node {

struct StatusQuestion {
  proto::GetNodeStatus what;
  replica::Reply reply;
  /// Null: the node itself, for its pages.
  std::shared_ptr<const env::Requester> requester;
  MonotonicTime deadline = kForever;
};

/// Of one thread. Questions that nobody waits for any more are dropped.
class StatusQueue {
 public:
  /// Beyond it each client has one place only.
  static constexpr std::size_t kWaitingMax = 256;
  static constexpr std::ptrdiff_t kOfOneClientMax = 16;

  /// Answers kOverloaded where there is no room.
  void Add(StatusQuestion question, MonotonicTime now);
  /// Clients take turns, and the node itself may have every second one. None: nobody waits.
  std::optional<StatusQuestion> Take(MonotonicTime now);

 private:
  void DropUnwanted(MonotonicTime now);

  std::deque<StatusQuestion> waiting_;
  /// Whose question was taken last.
  const void* served_ = nullptr;
};

}  // namespace ringfort::node
