// Ends a scan inside one step of its iterator, which may pass gigabytes of dead values.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>

namespace ringfort::rocks {

/// As long as it lives, this thread asks `is_over` after each MiB that it has read of tables, but
/// not in the first reads of one that it opens. From a true on, all its reads fail. Needs
/// PageCacheOnly's file system. One at a time on a thread.
class ReadBreaker {
 public:
  /// `is_over` may be null, and outlives this. It is called under RocksDB's locks.
  explicit ReadBreaker(const std::function<bool()>& is_over) : is_over_(is_over) {
    if (is_over_) OfThread() = this;
  }
  ~ReadBreaker() { OfThread() = nullptr; }
  ReadBreaker(const ReadBreaker&) = delete;
  ReadBreaker& operator=(const ReadBreaker&) = delete;

  /// What RocksDB has answered is void.
  [[nodiscard]] bool has_broken() const { return has_broken_; }

  // For the file system.

  /// Null: it has none.
  static ReadBreaker* Current() { return OfThread(); }
  [[nodiscard]] bool MayOpen() {
    if (!MayGoOn()) return false;
    reads_unasked_ = kReadsOfAnOpenMax;
    return true;
  }
  [[nodiscard]] bool MayRead() { return !has_broken_ && (reads_unasked_ > 0 || MayGoOn()); }
  void OnRead(std::size_t unpacked_bytes) {
    if (reads_unasked_ > 0) --reads_unasked_;
    bytes_ += std::min(unpacked_bytes, kBytesAtOnce);
  }

 private:
  static constexpr std::size_t kBytesAtOnce = std::size_t{1} << 20;
  /// Twice what RocksDB needs. None of them may fail: a table whose filter could not be read stays
  /// open without one.
  static constexpr int kReadsOfAnOpenMax = 12;

  static ReadBreaker*& OfThread() {
    thread_local ReadBreaker* breaker = nullptr;
    return breaker;
  }
  bool MayGoOn() {
    if (!has_broken_ && bytes_ >= kBytesAtOnce) {
      bytes_ = 0;
      has_broken_ = is_over_();
    }
    return !has_broken_;
  }

  const std::function<bool()>& is_over_;
  std::size_t bytes_ = 0;
  int reads_unasked_ = 0;
  bool has_broken_ = false;
};

}  // namespace ringfort::rocks
