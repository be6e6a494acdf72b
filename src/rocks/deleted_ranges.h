// The ranges that one memtable has as deleted.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ringfort::rocks {

/// RocksDB cuts them into pieces that do not overlap, for the first read after each new one. That
/// takes a step for each pair that overlaps, as when a queue is trimmed from its start again and
/// again. Not thread-safe.
class DeletedRanges {
 public:
  /// Without `end` itself.
  void Add(std::string_view begin, std::string_view end) {
    ++size_;
    if (kept_.size() == kKeptMax) return;
    for (const auto& [other_begin, other_end] : kept_) {
      if (begin < other_end && other_begin < end) ++overlaps_;
    }
    kept_.emplace_back(begin, end);
  }

  [[nodiscard]] std::uint64_t size() const { return size_; }
  /// Pairs, among the first 512.
  [[nodiscard]] std::uint64_t overlaps() const { return overlaps_; }

 private:
  /// With more the memtable is flushed in any case, by what each range counts for.
  static constexpr std::size_t kKeptMax = 512;

  std::vector<std::pair<std::string, std::string>> kept_;
  std::uint64_t size_ = 0;
  std::uint64_t overlaps_ = 0;
};

}  // namespace ringfort::rocks
