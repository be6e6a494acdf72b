// A follower acknowledges only what it has compared with the primary's log (Raft paper, section
// 5.3): what that primary has sent to it, or what is committed. The rest of its log may be stale.
#pragma once

#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "ringfort/peer.pb.h"
#include "tests/sim/checkers/complain.h"

namespace ringfort::sim {

class Acknowledgements {
 public:
  /// In complaints. They mean nothing where appends are forged: it does not see those.
  static constexpr std::string_view kName = "acknowledgements";

  explicit Acknowledgements(Complain complain) : complain_(std::move(complain)) {}

  /// The node sends the message.
  void OnMessage(NodeId from, const proto::RaftMessage& message);

 private:
  const Complain complain_;
  /// The highest index that an append has reached, by its receiver.
  std::map<std::tuple<ShardId, Term, ReplicaId>, LogIndex> sent_;
};

}  // namespace ringfort::sim
