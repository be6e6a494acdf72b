#include "tests/sim/checkers/acknowledgements.h"

#include <algorithm>
#include <cstdint>

namespace ringfort::sim {

void Acknowledgements::OnMessage(NodeId from, const proto::RaftMessage& message) {
  const ShardId shard(message.shard());
  const Term term(message.term());
  if (message.has_append_request()) {
    const proto::AppendRequest& request = message.append_request();
    const auto count = static_cast<std::uint64_t>(request.entries_size());
    LogIndex& sent = sent_[{shard, term, ReplicaId(message.to())}];
    sent = std::max(sent, LogIndex(request.previous_index() + count));
  }
  const proto::AppendReply& reply = message.append_reply();
  if (!reply.accepted() || reply.match() <= reply.commit()) return;
  const LogIndex match(reply.match());
  if (match > sent_[{shard, term, ReplicaId(message.from())}]) {
    complain_(kName, Text(from) + " of " + Text(shard) + " in " + Text(term) + " acknowledges " +
                         Text(match) + ", which was not sent to it");
  }
}

}  // namespace ringfort::sim
