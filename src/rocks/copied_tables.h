// A snapshot's tables, written anew: where those of the column family cannot travel as they are.
#pragma once

#include <memory>
#include <string>

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include "ringfort/status.h"
#include "rocks/rocks_shard.h"
#include "rocks/snapshot_files.h"

namespace ringfort::rocks {

using TableMetadata = std::unique_ptr<rocksdb::ExportImportFilesMetaData>;

/// Writes all that the shard has now, its marks included, into tables in `dir`, which is emptied
/// first. kDiskFull: the disk ran out of room.
Result<TableMetadata> CopyTables(rocksdb::DB* db, RocksShard* shard, const std::string& dir,
                                 IoBudget budget);

}  // namespace ringfort::rocks
