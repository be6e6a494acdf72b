// Small writes that are applied, and not yet in RocksDB (decision 0032).
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <memory_resource>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/hash.h"
#include "storage/shard_store.h"

namespace ringfort::rocks {

/// Puts and deletes of one replica, in the order in which they came. To add one is to copy it; but
/// from kSharedBytesMin on, what it has borrowed stays with its lender, which is kept. They are
/// sorted only when they leave, and indexed only when somebody reads. An empty one has no memory.
/// Not thread-safe; but Find may be called beside the const functions, NextPiece and MarkWritten.
class RecentWrites {
 public:
  /// Its bytes are good as long as the list is.
  struct Row {
    std::string_view key;
    const char* lent = nullptr;
    std::uint32_t lent_bytes = 0;
    /// They lie behind the key.
    std::uint32_t copied_bytes = 0;
    /// Else the key is deleted.
    bool is_put = false;

    /// As ShardData::TakeValue has them.
    [[nodiscard]] std::string_view value() const { return {key.data() + key.size(), copied_bytes}; }
    [[nodiscard]] std::string_view rest() const { return {lent, lent_bytes}; }
  };

  struct Amount {
    std::size_t rows;
    /// As BytesOf counts them.
    std::size_t bytes;
  };

  /// What these add to bytes(), which is what they take with their index and their lenders.
  static std::size_t BytesOf(const std::vector<storage::Mutation>& mutations);

  /// None of them deletes a range. Not after NextPiece.
  void Add(const std::vector<storage::Mutation>& mutations);

  /// The list may grow far beyond the usual size, by about so many rows. From now on Add indexes
  /// them: no Find has time for all.
  void MarkReplayed(std::size_t more_rows);
  [[nodiscard]] bool is_replayed() const { return held_ != nullptr && held_->is_replayed; }

  /// The newest of that key; null: there is none. Good until the next change.
  [[nodiscard]] const Row* Find(std::string_view key);

  /// Of the newest row of each key, in the order of the keys: the first that are not marked as
  /// written, until they reach the rows or the bytes of `enough`. None: all are. They borrow their
  /// values.
  [[nodiscard]] std::vector<storage::Mutation> NextPiece(Amount enough);
  /// So many of NextPiece are in RocksDB. Find still has them.
  void MarkWritten(std::size_t rows) { held_->written += rows; }

  [[nodiscard]] std::size_t size() const { return held_ == nullptr ? 0 : held_->rows.size(); }
  [[nodiscard]] std::size_t bytes() const { return held_ == nullptr ? 0 : held_->bytes; }
  [[nodiscard]] std::int64_t replayed_bytes() const {
    return is_replayed() ? static_cast<std::int64_t>(held_->bytes) : 0;
  }

 private:
  struct Held {
    std::pmr::monotonic_buffer_resource memory;
    std::vector<Row> rows;
    std::vector<SharedBytes> lenders;
    std::size_t bytes = 0;
    /// Of the first `indexed` rows: where each key stands last.
    boost::unordered_flat_map<std::string_view, std::size_t, SecretHash> newest;
    std::size_t indexed = 0;
    /// Empty before the first NextPiece.
    std::vector<const Row*> sorted;
    std::size_t written = 0;
    bool is_replayed = false;
  };

  void Index();
  void Sort();

  std::unique_ptr<Held> held_;
};

}  // namespace ringfort::rocks
