// What a scan passes over for one page, and when that is too much.
#pragma once

#include <cstdint>

#include <rocksdb/perf_context.h>

#include "ringfort/status.h"
#include "storage/shard_store.h"

namespace ringfort::rocks {

/// Counts what RocksDB does on this thread from now on. `query` outlives it.
class PageEffort {
 public:
  static constexpr std::uint64_t kSkippedOnLoopMax = 2'000;
  /// In the pool it looks after so many entries whether to go on: a few milliseconds.
  static constexpr std::uint64_t kPassedAtOnce = 10'000;

  PageEffort(const storage::RangeQuery& query, storage::ReadDepth depth)
      : query_(query), is_on_loop_(depth != storage::ReadDepth::kDisk) {}

  /// Deleted entries.
  [[nodiscard]] std::uint64_t skipped() const {
    return counted_.internal_delete_skipped_count - skipped_before_;
  }
  /// Through memtables: old versions of entries count, too.
  [[nodiscard]] std::uint64_t steps() const { return AllSteps() - steps_before_; }
  /// The iterator is to pause in a run of kPassedAtOnce.
  [[nodiscard]] bool pauses() const { return !is_on_loop_ && query_.is_over != nullptr; }

  /// Asked at each entry and each pause: many short runs take as long as a long one.
  [[nodiscard]] bool GivesUp(bool is_paused) {
    if (is_on_loop_) {
      return skipped() > kSkippedOnLoopMax ||
             steps() > (query_.reverse ? kStepsBackOnLoopMax : kStepsOnLoopMax);
    }
    const std::uint64_t passed = skipped() + steps();
    if (!pauses() || (!is_paused && passed < asked_at_ + kPassedAtOnce)) return false;
    asked_at_ = passed;
    return query_.is_over();
  }
  [[nodiscard]] Status WhyGivenUp() const {
    if (!is_on_loop_) return {Code::kDeadlineExceeded, "nobody waits for the scan any more"};
    return {Code::kUnavailable, "many entries are deleted or overwritten (read in the pool)"};
  }

 private:
  static constexpr std::uint64_t kStepsOnLoopMax = 20'000;
  /// Each step back is a search from the top.
  static constexpr std::uint64_t kStepsBackOnLoopMax = 4'000;

  [[nodiscard]] std::uint64_t AllSteps() const {
    return counted_.next_on_memtable_count + counted_.prev_on_memtable_count;
  }

  const storage::RangeQuery& query_;
  const bool is_on_loop_;
  const rocksdb::PerfContext& counted_ = *rocksdb::get_perf_context();
  const std::uint64_t skipped_before_ = counted_.internal_delete_skipped_count;
  const std::uint64_t steps_before_ = AllSteps();
  std::uint64_t asked_at_ = 0;
};

}  // namespace ringfort::rocks
