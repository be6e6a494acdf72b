// Bytes in pieces, so that what is large is shared where it would be copied.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace ringfort {

/// Its own bytes, and between them bytes that others have, too. Most ropes are one string, and cost
/// no more than that.
class ByteRope {
 public:
  /// Whatever is bytes can become one.
  ByteRope(std::string bytes = {}) : own_(std::move(bytes)) {}  // NOLINT(*-explicit-*)

  /// Bytes that are added belong behind all that is there.
  void Append(SharedBytes shared) { shared_.push_back({own_.size(), std::move(shared)}); }
  /// Copies only the other's own bytes.
  void Append(ByteRope other) {
    for (Shared& part : other.shared_) {
      shared_.push_back({own_.size() + part.at, std::move(part.bytes)});
    }
    own_.append(other.own_);
  }
  /// All its own bytes. What is appended to them belongs behind all that is there.
  [[nodiscard]] std::string& own() { return own_; }

  [[nodiscard]] bool shares() const { return !shared_.empty(); }
  [[nodiscard]] std::size_t size() const {
    std::size_t bytes = own_.size();
    for (const Shared& part : shared_) bytes += part.bytes.size();
    return bytes;
  }

  /// Calls `visit(std::string_view)` with the pieces, in order; some may be empty.
  template <typename Visit>
  void ForEachView(const Visit& visit) const {
    const std::string_view own = own_;
    std::size_t begin = 0;
    for (const Shared& part : shared_) {
      visit(own.substr(begin, part.at - begin));
      visit(part.bytes.view());
      begin = part.at;
    }
    visit(own.substr(begin));
  }
  [[nodiscard]] std::vector<std::string_view> views() const {
    std::vector<std::string_view> views;
    views.reserve(2 * shared_.size() + 1);
    ForEachView([&views](std::string_view view) { views.push_back(view); });
    return views;
  }
  /// All of it as one string: copies, unless it is one.
  [[nodiscard]] std::string Join() && {
    if (!shares()) return std::move(own_);
    std::string joined;
    joined.reserve(size());
    ForEachView([&joined](std::string_view view) { joined.append(view); });
    return joined;
  }

 private:
  struct Shared {
    /// So many of own_ stand before it.
    std::size_t at;
    SharedBytes bytes;
  };
  std::string own_;
  std::vector<Shared> shared_;
};

}  // namespace ringfort
