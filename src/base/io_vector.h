// Bytes in many places that one system call takes together (writev(2)).
#pragma once

#include <sys/uio.h>

#include <algorithm>
#include <climits>
#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "base/check.h"

namespace ringfort {

inline std::string_view ViewOf(const iovec& part) {
  return {static_cast<const char*>(part.iov_base), part.iov_len};
}

inline std::size_t TotalBytes(std::span<const iovec> parts) {
  std::size_t bytes = 0;
  for (const iovec& part : parts) bytes += part.iov_len;
  return bytes;
}

/// What is left to be written. It owns none of the bytes. Not thread-safe.
class IoVector {
 public:
  void Add(std::string_view bytes) {
    if (bytes.empty()) return;
    parts_.push_back({const_cast<char*>(bytes.data()), bytes.size()});  // Nobody writes there.
    bytes_ += bytes.size();
  }

  [[nodiscard]] bool empty() const { return bytes_ == 0; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Its own memory.
  [[nodiscard]] std::size_t capacity_bytes() const { return parts_.capacity() * sizeof(iovec); }

  /// Calls `write(std::span<const iovec>)` once, with the first `bytes_max` bytes, or as many as
  /// IOV_MAX parts have. That returns how many it has taken, or -1; so does this. Those are left no
  /// more. There is at least one byte, and `bytes_max` is above 0.
  template <typename Write>
  ssize_t WriteFront(std::size_t bytes_max, const Write& write) {
    RF_CHECK(!empty() && bytes_max > 0);
    const std::span<iovec> left = std::span(parts_).subspan(first_);
    const std::size_t count_max = std::min<std::size_t>(left.size(), IOV_MAX);
    std::size_t count = 0;
    std::size_t bytes = 0;
    while (count < count_max && bytes < bytes_max) bytes += left[count++].iov_len;
    const std::size_t beyond = bytes - std::min(bytes, bytes_max);
    left[count - 1].iov_len -= beyond;
    const ssize_t written = write(std::span<const iovec>(left.first(count)));
    left[count - 1].iov_len += beyond;
    if (written > 0) RemovePrefix(static_cast<std::size_t>(written));
    return written;
  }

 private:
  void RemovePrefix(std::size_t bytes) {
    bytes_ -= bytes;
    if (bytes_ == 0) {
      parts_.clear();
      first_ = 0;
      return;
    }
    while (bytes >= parts_[first_].iov_len) bytes -= parts_[first_++].iov_len;
    parts_[first_].iov_base = static_cast<char*>(parts_[first_].iov_base) + bytes;
    parts_[first_].iov_len -= bytes;
  }

  /// None is empty. Those before first_ are written.
  std::vector<iovec> parts_;
  std::size_t first_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace ringfort
