// What goes into a page of a range: the same for every store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "ringfort/status.h"
#include "storage/shard_store.h"

namespace ringfort::storage {

/// Is offered the entries of one view of the data, in the order of the query. One thread.
class PageBuilder {
 public:
  /// `time` is the shard's in that view. `query` outlives this.
  PageBuilder(const RangeQuery& query, ReadDepth depth, ShardTime time);

  /// False: it takes no more.
  [[nodiscard]] bool Offer(std::string_view key, std::string_view value);
  /// Whether this entry is the last that it took.
  [[nodiscard]] bool EndsWith(std::string_view key) const {
    return !page_.entries.empty() && page_.entries.back().key == key;
  }
  /// Errors as of ShardData::Range, where it gave up among entries that have ended.
  [[nodiscard]] Result<RangePage> Finish() &&;

 private:
  [[nodiscard]] bool HasEnded(std::string_view value) const;
  /// Counts an entry that has ended. False: it gives up.
  bool PassOver();

  const RangeQuery& query_;
  const ReadDepth depth_;
  RangePage page_;
  std::size_t bytes_ = 0;
  Status given_up_;
};

}  // namespace ringfort::storage
