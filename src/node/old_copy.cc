// A node whose directory may be an old copy: it speaks in no shard before its peers could say so,
// and in none once one has [identity.old-copy].
#include <utility>

#include "node/node.h"

namespace ringfort::node {

// A peer that hears of this start takes it, or says at once that it is an old copy; who cannot be
// reached now is not waited for longer than a promise lasts.
// But for the one that has refused this directory before: it has to take it.
void Node::RunOnceIntroduced() {
  if (running_ || stopped_ || old_copy_) return;
  const MapHolder::Map known = map();
  const bool over = introduced_by_ <= Now();
  const NodeId refused_by(identity_.get().lineage().refused_by());
  for (const ring::NodeInfo& node : known->nodes) {
    if (node.id == self_.node || node.state == ring::NodeState::kRemoved) continue;
    if (peers_.HasConnected(node.id) || (over && node.id != refused_by)) continue;
    if (over) {
      waiting_for_.Set(
          "node " + std::to_string(refused_by.value()) +
          " has refused this directory as an old copy at an earlier start, and has "
          "not taken it since (start that node; if it is lost for good and the others serve, start "
          "this one once with --start_empty; if the directories of all nodes were put back from "
          "copies, run `ringfortd --data_dir=DIR --accept_old_copies` on each of them, stopped)");
    }
    return;
  }
  if (refused_by != NodeId()) {
    identity_.edit()->mutable_lineage()->clear_refused_by();
    identity_.Save();
  }
  Run();
}

void Node::AwaitIntroductions() {
  introduced_by_ = Now() + options_.replica.raft.longest_promise;
  services_.loops.front()->RunAt(introduced_by_, [this] { RunOnceIntroduced(); });
  RunOnceIntroduced();
}

void Node::OnOldCopy(NodeId by, const std::string& why) {
  if (stopped_ || old_copy_) return;
  old_copy_ = true;
  serving_ = false;
  waiting_for_.SetForGood(
      "this node was started from an old copy of its data directory: node " +
      std::to_string(by.value()) + " says: " + why.substr(0, why.rfind(" (")) +
      "; what it acknowledged after the copy was made is missing here, so it takes no part in any "
      "shard, and its data stay as they are (put the newest directory back and start again; if "
      "there is none, and the other nodes serve, start this one once with --start_empty: the copy "
      "is kept beside, and they fill the node again; if the directories of all nodes were put back "
      "from copies, run `ringfortd --data_dir=DIR --accept_old_copies` on each of them, stopped)");
  identity_.edit()->mutable_lineage()->set_refused_by(by.value());
  // While the first replicas are made the loader writes the identity: Begin saves it after that.
  if (!identity_.get().has_record() || identity_.get().replicas_made()) identity_.Save();
  EndReplicas([](const std::vector<LogCut>&) {});
}

}  // namespace ringfort::node
