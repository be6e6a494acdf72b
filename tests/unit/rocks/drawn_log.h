// A log of writes that a seed draws, and what a replica's data must hold at each of its indexes.
#pragma once

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "storage/shard_store.h"

namespace ringfort::rocks {

/// Each log has a mix of its own, which may lack whole kinds of writes (Groce and others: "Swarm
/// testing", ISSTA 2012). The shard's time at an index is that index. An entry that has expired
/// counts as absent, whether the store shows it or not. Never changes, so it is thread-safe.
class DrawnLog {
 public:
  static constexpr std::uint64_t kLastIndex = 3000;

  explicit DrawnLog(Random random);

  /// `index` is from 1 to kLastIndex.
  [[nodiscard]] const std::vector<storage::Mutation>& at(std::uint64_t index) const {
    return batches_.at(index - 1);
  }
  /// Half of them are written to shortly before or after `index`.
  [[nodiscard]] std::string DrawKey(Random& random, std::uint64_t index) const;
  [[nodiscard]] storage::RangeQuery DrawQuery(Random& random, std::uint64_t index) const;

  /// Whether a get may find that at `index`. `key` is one of DrawKey.
  [[nodiscard]] bool Holds(std::string_view key, const std::optional<std::string>& value,
                           std::uint64_t index) const;
  /// Whether the page shows the range as it is at `index`, up to its last entry if it has more.
  [[nodiscard]] testing::AssertionResult Shows(const storage::RangeQuery& query,
                                               const storage::RangePage& page,
                                               std::uint64_t index) const;

 private:
  struct Mix;
  struct Change {
    std::uint64_t index;
    /// Null: it is deleted.
    const storage::Mutation* put;
  };

  [[nodiscard]] std::vector<storage::Mutation> DrawBatch(Random& random, const Mix& mix,
                                                         std::uint64_t index) const;
  void Note(const storage::Mutation& mutation, std::uint64_t index);
  /// Of the first key that is not before `key`.
  [[nodiscard]] std::size_t PlaceOf(std::string_view key) const;
  [[nodiscard]] std::optional<std::string> LivingAt(std::size_t place, std::uint64_t index) const;

  /// Sorted.
  std::vector<std::string> keys_;
  std::vector<std::vector<storage::Mutation>> batches_;
  /// By the place of their key, the oldest first.
  std::vector<std::vector<Change>> changes_;
};

}  // namespace ringfort::rocks
