// What exports and imports have in common: how the files of a snapshot are measured and checked.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <rocksdb/rate_limiter.h>

#include "ringfort/status.h"
#include "storage/shard_store.h"

namespace ringfort::rocks {

/// The one format of manifest (proto::SnapshotManifest) that this program makes and takes.
inline constexpr std::uint32_t kManifestFormat = 1;

/// The node's budget for background I/O, for work that may take minutes. Thread-safe.
struct IoBudget {
  /// Waits until `bytes` fit. kCancelled once the store is closing: a stop waits for who asks.
  [[nodiscard]] Status Await(std::size_t bytes) const;
  /// That error, at once.
  [[nodiscard]] Status CheckNotClosing() const;

  /// None: no limit.
  rocksdb::RateLimiter* limiter;
  const std::atomic<bool>* closing;
};

/// Reads a file within the budget: its size, and as its checksum the XXH3 of its last MiB (what
/// there is of it), seeded by that of the MiB before, and so on from a first seed of 0.
Result<storage::SnapshotFile> Measure(const std::string& path, IoBudget budget);

/// Checks every block of the tables against RocksDB's checksums, which were written when the table
/// was: what a disk did to it since shows here and in no checksum made later. Answers the applied
/// mark in them: the newest, since it never goes back; none in no table.
Result<storage::Applied> CheckTables(const std::vector<std::string>& paths, IoBudget budget);

/// Whether one of the tables deletes a range of keys. Where such a table is imported, RocksDB 7
/// forgets what the range has beyond the table's own keys (its issue 11245): what was deleted would
/// be there again.
Result<bool> DeleteRanges(const std::vector<std::string>& paths);

}  // namespace ringfort::rocks
