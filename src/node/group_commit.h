// When a loop writes its entries to the log: at once, or together with more (decision 0033).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

namespace ringfort::node {

/// A sync costs the same for one entry as for fifty. This guesses by the last log writes whether
/// more entries are on their way. Of one loop. No rule of safety rests on it.
class GroupCommit {
 public:
  void OnWrite(std::size_t entries) {
    recent_entries_ = recent_entries_ / 2 + entries;
    std::shift_right(last_entries_.begin(), last_entries_.end(), 1);
    last_entries_.front() = entries;
  }

  /// False: a write waits for nothing.
  [[nodiscard]] bool has_many_writers() const { return recent_entries_ >= kEntriesOfManyWriters; }
  /// None of the last writes had more. (Their mean would not do: groups would shrink ever after.)
  [[nodiscard]] bool IsComplete(std::size_t entries) const {
    return entries >= std::ranges::max(last_entries_);
  }

 private:
  static constexpr std::size_t kEntriesOfManyWriters = 3;

  /// How many entries the last two writes had together, about.
  std::size_t recent_entries_ = 0;
  /// Of each of the last writes, the newest first.
  std::array<std::size_t, 4> last_entries_ = {};
};

}  // namespace ringfort::node
