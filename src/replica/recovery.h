// The data of a shard that is begun anew from one copy (raft/recovery.h), and of the other copies.
#pragma once

#include "base/ids.h"
#include "raft/types.h"
#include "ringfort/status.h"
#include "storage/log_store.h"
#include "storage/shard_store.h"

namespace ringfort::replica {

/// The copy that a shard is begun anew from: its data, and where its log ends.
struct RecoverySource {
  storage::ShardStore::Name name;
  LogIndex last;
};

/// Makes, durably, the data `to` that the log base of the new beginning stands for: all of the
/// source's, with every entry of its log applied, committed or not, and without sessions, so that
/// nobody takes an old outcome for that of a write of now. The source is left as it is; a replica
/// may go on using it. On an error there is no `to`, but after a crash perhaps one that no log
/// names. kDiskFull; kCorruption: the source cannot be read; kCancelled: the node is stopping. Not
/// on a loop.
Status MakeRecoveredData(const RecoverySource& source, storage::ShardStore::Name to,
                         const raft::LogBase& base, storage::LogStore* log,
                         storage::ShardStore* store);

/// Applies a copy's log up to `end` to its own data, committed or not, durably, and then cuts the
/// log there. MakeRecoveredData makes the same of the copy afterwards. Only for one that never runs
/// again, and that nobody else uses meanwhile. After an error the log is as it was; kCorruption:
/// the data are damaged; kCancelled: the node is stopping. Not on a loop.
Status ApplyAndCutLog(storage::ShardStore::Name name, const raft::LogBase& end,
                      storage::LogStore* log, storage::ShardStore* store);

}  // namespace ringfort::replica
