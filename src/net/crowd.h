// A few connections keep their buffers for the next requests, and are read at once; many do not
// (decisions 0087 and 0089).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/io_vector.h"

namespace ringfort::net {

/// With more clients' connections than these, each one frees what it has used. So no more than
/// these are idle with the memory of a burst, which no budget counts [node.bounded].
inline constexpr std::uint64_t kFewClients = 64;

inline bool IsCrowd(const std::atomic<std::uint64_t>& clients) {
  return clients.load(std::memory_order_relaxed) > kFewClients;
}

/// What each buffer of a connection keeps also in a crowd: enough for some small requests.
inline constexpr std::size_t kSmallBufferBytes = 2048;

/// Frees a vector or a string that is larger than that. Nobody needs what it holds.
template <typename Buffer>
void FreeIfLarge(Buffer* buffer) {
  if (buffer->capacity() * sizeof(typename Buffer::value_type) <= kSmallBufferBytes) return;
  Buffer().swap(*buffer);
}
inline void FreeIfLarge(IoVector* parts) {
  if (parts->capacity_bytes() > kSmallBufferBytes) *parts = {};
}

}  // namespace ringfort::net
