// A queue for what is short most of the time.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

namespace ringfort {

/// First in, first out, in one piece of memory. A std::deque takes 512 bytes when it is made and
/// then wanders through new memory; a short Fifo stays in the same few cache lines (decision 0041).
/// Every change may move all items. Not thread-safe.
template <typename T>
class Fifo {
 public:
  void push_back(T item) { items_.push_back(std::move(item)); }
  /// It is not empty. Constant time on average.
  T pop_front() {
    T item = std::move(items_[first_++]);
    Compact();
    return item;
  }
  /// It is not empty.
  void pop_back() {
    items_.pop_back();
    Compact();
  }
  void clear() { *this = {}; }

  [[nodiscard]] bool empty() const { return items_.empty(); }
  [[nodiscard]] std::size_t size() const { return items_.size() - first_; }
  [[nodiscard]] const T& front() const { return items_[first_]; }
  [[nodiscard]] const T& back() const { return items_.back(); }

  [[nodiscard]] T* begin() { return items_.data() + first_; }
  [[nodiscard]] T* end() { return items_.data() + items_.size(); }
  [[nodiscard]] const T* begin() const { return items_.data() + first_; }
  [[nodiscard]] const T* end() const { return items_.data() + items_.size(); }

  /// What it holds of memory, without what the items own. Empty: at most kKeptBytes.
  [[nodiscard]] std::size_t capacity_bytes() const { return items_.capacity() * sizeof(T); }
  static constexpr std::size_t kKeptBytes = 2048;

 private:
  void Compact() {
    if (first_ < size()) return;  // So no more items are moved than were taken.
    items_.erase(items_.begin(), items_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
    const bool is_sparse = items_.size() <= items_.capacity() / 8;
    if (is_sparse && capacity_bytes() > kKeptBytes) items_.shrink_to_fit();
  }

  /// Those before first_ were taken. Empty when all were.
  std::vector<T> items_;
  std::size_t first_ = 0;
};

}  // namespace ringfort
