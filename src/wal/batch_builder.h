// One batch of the log while it is made.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/io_vector.h"
#include "wal/format.h"

namespace ringfort::wal {

/// Collects the records of one batch in a buffer that is used again for the next one. Entries of
/// kSharedBytesMin or more stay where they are. One thread.
class BatchBuilder {
 public:
  /// Forgets what was collected. `seed` is that of the segment that the batch will be in.
  void Start(std::uint64_t seed);
  /// The payload of an entry has to last until the batch is written and visited.
  void Add(const Record& record);
  /// Ends it, with so many zeros behind it. Fills in what `header` says of the records. Returns
  /// what is to be written, all of it before the next Start.
  IoVector* Seal(BatchHeader header, std::size_t zeros);

  /// With its header, without the zeros.
  [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }

  /// After Seal: calls `visit(record, offset)` for each that was added, with its offset in the
  /// batch.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    std::size_t offset = kBatchHeaderBytes;
    for (const Record& record : records_) {
      visit(record, offset);
      offset += record.stored_bytes();
    }
  }

 private:
  std::string bytes_;
  std::size_t size_bytes_ = 0;
  std::uint64_t seed_ = 0;
  /// Until Seal, only the size counts of a payload that was copied: bytes_ may move while it grows.
  std::vector<Record> records_;
  std::vector<std::string_view> body_;
  IoVector unwritten_;
};

}  // namespace ringfort::wal
