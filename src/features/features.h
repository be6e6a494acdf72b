// Feature levels: which formats and commands a release knows [release.level]. What is stored and
// sent outlives the program that wrote it, so each set of formats has a number, and the cluster map
// says which one all nodes have agreed on. formats.md beside this file lists the formats.
//
// A node writes and sends only what the cluster's level allows, whatever it knows itself. It raises
// nothing by itself: an operator does (ringfortctl upgrade finalize), once every node knows the
// next level. Until then every node may go back to the release before.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "ringfort/status.h"

namespace ringfort::features {

/// The newest level that this program knows; it knows all below.
inline constexpr FeatureLevel kNewest{9};

/// What came with a level. Each names the first level that allows it.
/// The log: segments of format 3, in which member lists may be of format 1.
inline constexpr FeatureLevel kLogSegments3{1};
/// Member lists of format 1: with a number of their own, and the shard's epoch.
inline constexpr FeatureLevel kMembers1{1};
/// Sessions with ids that are drawn, whose outcomes answer one write each and no other; and who
/// never wrote leaves first.
inline constexpr FeatureLevel kDrawnSessions{1};
/// Writes of several operations, increments, and conditions without a change.
inline constexpr FeatureLevel kBatches{1};
/// The meta group keeps what operators did and what the cluster did in two lists (meta/events.h).
inline constexpr FeatureLevel kTwoEventLists{1};
/// Shards that are begun anew from one copy (raft/recovery.h): every node knows that the others are
/// void.
inline constexpr FeatureLevel kRecovery{1};
/// Members that do not lead say, too, that a replica was removed (proto::StaleReplicaAnswer).
inline constexpr FeatureLevel kWitnesses{1};
/// Entries that end, and the shard's time in every command.
inline constexpr FeatureLevel kExpiry{2};
/// Writes that delete a range of sort keys.
inline constexpr FeatureLevel kRangeDeletes{3};
/// Writes without a session, which may happen twice; and writes that tell what they replaced.
inline constexpr FeatureLevel kLooseWrites{3};
/// Followers ask their primary up to where everything is committed, and answer reads by it
/// (proto::CommitQuestion).
inline constexpr FeatureLevel kBoundedReads{3};
/// Sessions have owners, and one who opens many pushes out his own.
inline constexpr FeatureLevel kOwnedSessions{4};
/// The cluster map says who may do what (auth/access.h).
inline constexpr FeatureLevel kAccess{4};
/// The cluster map says how nodes prove who they are (auth/protection.h).
inline constexpr FeatureLevel kProtection{5};
/// The outcomes that a shard's sessions keep have a bound together (replica::kOutcomeBytesMax).
inline constexpr FeatureLevel kBoundedOutcomes{6};
/// The log: segments of format 4, whose checksums no client can compute.
inline constexpr FeatureLevel kLogSegments4{7};
/// Commands of a fixed layout (wire/envelope.h).
inline constexpr FeatureLevel kEnvelopes{8};
/// New sessions have time for their first write (replica::kSessionGraceUs).
inline constexpr FeatureLevel kSessionGrace{9};

/// The first release that knows the level, "0.2.0"; for one above kNewest, a description of it.
std::string ReleaseOf(FeatureLevel level);

/// kUnsupported: `what` is of a level that this program does not know [release.unknown-stops]. Says
/// which release it takes and that nothing was changed. `release` is the name of that release where
/// somebody told it.
Status TooNew(std::string_view what, FeatureLevel level, std::string_view release = {});
/// kUnsupported: `what` has a format that this program does not know, and that names no level.
Status UnknownFormat(std::string_view what);

}  // namespace ringfort::features
