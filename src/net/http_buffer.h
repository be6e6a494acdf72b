// A bound for all that Beast's parser takes in.
#pragma once

#include <boost/beast/core/flat_buffer.hpp>
#include <cstddef>

namespace ringfort::net {

/// What the parser has consumed is not given back, so a read ends with buffer_overflow once
/// max_size() bytes have come. Beast's own header_limit does not count the fields that it has
/// taken already, nor a trailer; and it throws at a field of 64 KiB. Not thread-safe.
class ShrinkingBuffer : public boost::beast::flat_buffer {
 public:
  explicit ShrinkingBuffer(std::size_t bytes_max) : boost::beast::flat_buffer(bytes_max) {}

  /// `bytes` are at most size().
  void consume(std::size_t bytes) {  // NOLINT(bugprone-derived-method-shadowing-base-method)
    reusable().consume(bytes);
    max_size(max_size() - bytes);
  }
  /// The same bytes, for a read that may pass through any number of them.
  boost::beast::flat_buffer& reusable() { return *this; }
};

}  // namespace ringfort::net
