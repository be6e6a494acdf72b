// What an operator may change, and what is refused because it would take a shard's copies away.
// Pure: the state before and the request give the state after.
#pragma once

#include <set>
#include <string>

#include "base/time.h"
#include "meta/move_stage.h"
#include "meta/state.h"
#include "ringfort/meta.pb.h"
#include "ringfort/peer.pb.h"
#include "ringfort/status.h"

namespace ringfort::meta {

/// A change that may be made, and what it is called in the list of events; empty: nothing changes.
struct Change {
  State next;
  std::string event;
};

/// An error for a node that would ask for longer promises than the cluster was created with: others
/// that were just made or started wait no longer than those [lease.longest-promise].
Status CheckLease(const proto::BootstrapRecord& record, Duration lease);

/// Takes a node in, as joining. Again, by the same directory: only the address changes, or nothing;
/// kUnavailable where it is up at another address and, being of the first release, was not dialed
/// at this one. By another directory than the member's: only if that is `dead`; the primaries fill
/// it again. The id of a node that is gone is free, its directory is none's any more.
/// kInvalidArgument for that, for an address, zone or weight that is none, and for an id or address
/// in use.
Result<Change> Join(const State& state, const proto::JoinCluster& request, bool dead);

/// kInvalidArgument for a weight or zone that is none; kConditionFailed for what the cluster is not
/// in a state for: a node that is not there or is gone, a replacement that takes no replicas, the
/// last node, and fewer copies than the cluster wants where that was not accepted. Asked again,
/// also of a node that is gone since, or that was never drained: nothing changes. Only to replace a
/// node that is gone is refused. Who is `unresponsive` takes nothing now: copies that would go
/// there do not count.
Result<Change> ChangeNode(const State& state, const proto::ChangeNode& request,
                          const MoveStages& stages, const std::set<NodeId>& unresponsive = {});

Result<Change> Rebalance(const State& state, proto::Rebalance::Kind kind, const MoveStages& stages);

}  // namespace ringfort::meta
