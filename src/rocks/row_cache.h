// Entries that were read of late, each by its whole key.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

#include <rocksdb/cache.h>

#include "storage/shard_store.h"

namespace ringfort::rocks {

/// A get that finds its entry here saves the search through memtables and tables, which is most of
/// what a get costs (decision 0027). Of one replica; the memory is that of the node's block cache,
/// where what was not read for the longest time leaves first.
///
/// It is never behind the data: whoever writes says so before and after, and in between nothing is
/// taken in. Thread-safe; one writer at a time.
class RowCache {
 public:
  explicit RowCache(std::shared_ptr<rocksdb::Cache> cache);

  /// False, and no call: ask the data.
  [[nodiscard]] bool Find(std::string_view key, const storage::ShardData::TakeValue& take) const;
  /// Of the data at a moment: to be taken before they are read.
  using Moment = std::uint64_t;
  [[nodiscard]] Moment now() const { return writes_.load(std::memory_order_acquire); }
  /// The data had `value` under the key at that moment. Where room is short it keeps only some of
  /// what it is given: what is read often is given often.
  void Offer(std::string_view key, std::string_view value, Moment moment);

  /// Tells of a write, from before it begins until it is seen by all who read.
  class Writing {
   public:
    Writing(RowCache* cache, const std::vector<storage::Mutation>& mutations);
    Writing(const Writing&) = delete;
    Writing& operator=(const Writing&) = delete;
    ~Writing();
    /// The mutations are in the data: what was here before is here again, as it is now.
    void SetDone() { done_ = true; }

   private:
    RowCache* const cache_;
    const std::vector<storage::Mutation>& mutations_;
    /// Forgets all rows where a range is deleted: nobody knows which of its keys are here.
    void NoteKnown();

    /// Of each key that was here, the last mutation.
    std::vector<std::size_t> known_;
    bool done_ = false;
  };

 private:
  /// Counts an offer, and says whether to take it.
  bool Admits();
  void Insert(std::string_view key, std::string value);

  const std::shared_ptr<rocksdb::Cache> cache_;
  const std::uint32_t offers_per_look_;
  /// Begins all keys of this replica. Another one, and all its rows are forgotten.
  std::atomic<std::uint64_t> id_;
  /// Odd while something is written. Changes with mutex_.
  std::atomic<Moment> writes_{0};
  /// Keeps a write from beginning while something is taken in.
  std::mutex mutex_;
  /// Something was taken in, ever.
  std::atomic<bool> used_{false};
  std::atomic<std::uint32_t> offers_{0};
  /// At the last look, the cache was less than half full.
  std::atomic<bool> has_room_{false};
};

}  // namespace ringfort::rocks
