// For tests of memory that must be given back.
#pragma once

#include <malloc.h>

#include <cstddef>

namespace ringfort {

/// What the process has allocated. Always 0 under sanitizers, which have a heap of their own.
inline std::size_t HeapBytes() {
  const struct mallinfo2 heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

}  // namespace ringfort
