// Small writes that are applied, and not yet in RocksDB (decision 0032).
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <memory>
#include <memory_resource>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/shard_store.h"

namespace ringfort::rocks {

/// Puts and deletes of one replica, in the order in which they came. To add one is to copy it: they
/// are sorted only when they leave, and indexed only when somebody reads. An empty one has no
/// memory. Not thread-safe; but Find may be called beside the const functions.
class RecentWrites {
 public:
  /// Its bytes are good until Clear.
  struct Row {
    std::string_view key;
    /// None: deleted.
    std::optional<std::string_view> value;
  };

  /// What these add to bytes(), which is what they take with their index.
  static std::size_t BytesOf(const std::vector<storage::Mutation>& mutations);

  /// None of them deletes a range.
  void Add(const std::vector<storage::Mutation>& mutations);
  void Clear() { held_.reset(); }

  /// The newest of that key; null: there is none. Good until the next change.
  [[nodiscard]] const Row* Find(std::string_view key);
  /// The newest of each key, in the order of the keys. They borrow their values until Clear.
  [[nodiscard]] std::vector<storage::Mutation> Sorted() const;

  [[nodiscard]] std::size_t size() const { return held_ == nullptr ? 0 : held_->rows.size(); }
  [[nodiscard]] std::size_t bytes() const { return held_ == nullptr ? 0 : held_->bytes; }

 private:
  struct Held {
    std::pmr::monotonic_buffer_resource memory;
    std::vector<Row> rows;
    std::size_t bytes = 0;
    /// Of the first `indexed` rows: where each key stands last.
    boost::unordered_flat_map<std::string_view, std::size_t, std::hash<std::string_view>> newest;
    std::size_t indexed = 0;
  };

  std::unique_ptr<Held> held_;
};

}  // namespace ringfort::rocks
