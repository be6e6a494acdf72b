// Where a replica's keys are all deleted or have ended, so that a scan need not walk there again.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/shard_store.h"

namespace ringfort::rocks {

/// The consumer of a queue scans from its start, past all that it has taken before. RocksDB walks
/// these tombstones one by one until a compaction drops them (decision 0049).
///
/// Invariant: no key of a run that is kept has a living entry. Scans find runs, puts shorten them.
/// Thread-safe.
class DeadRuns {
 public:
  /// A scan's look for the first living entry. It is made before the scan takes its view: a put
  /// that the view may lack shortens what it finds.
  class Search {
   public:
    /// In [begin, end); none: to the last key.
    Search(DeadRuns* runs, std::string begin, std::optional<std::string> end);
    ~Search();
    Search(const Search&) = delete;
    Search& operator=(const Search&) = delete;

    /// The view has a living entry there.
    void OnLiving(std::string_view key);
    /// The scan has come to a living entry, or to its end. Other runs are forgotten until all
    /// take at most `bytes_max` of memory.
    void Keep(std::size_t bytes_max);
    /// The scan has shown, or found dead, all entries before that key.
    void OnPassed(std::string_view key) { passed_ = key; }
    /// Instead of Keep: the scan gives up. The next one goes on from where it has come.
    void KeepPassed(std::size_t bytes_max);

   private:
    friend class DeadRuns;
    void EndAt(std::string_view key);

    DeadRuns* const runs_;
    const std::string begin_;
    std::string passed_ = begin_;
    std::optional<std::string> end_;  // Guarded by runs_->mutex_.
  };

  /// The end of the run in which `key` lies; none: in none that is known.
  [[nodiscard]] std::optional<std::string> EndOfRunAt(std::string_view key) const;
  /// Once RocksDB has them, and before a scan may count on them.
  void OnWritten(const std::vector<storage::Mutation>& mutations);

 private:
  /// From its first key to the one behind its last. They do not overlap.
  using Runs = std::map<std::string, std::string, std::less<>>;

  // With mutex_.

  [[nodiscard]] Runs::const_iterator RunAt(std::string_view key) const;
  Runs::const_iterator Insert(std::string begin, std::string end);
  Runs::node_type Take(Runs::const_iterator run);

  mutable std::mutex mutex_;
  Runs runs_;
  std::size_t bytes_ = 0;
  std::vector<Search*> searches_;
};

}  // namespace ringfort::rocks
