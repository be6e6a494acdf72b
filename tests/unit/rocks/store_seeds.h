// The seeds of the random tests of the real store.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>

namespace ringfort::rocks {

/// Eight, or as many as RINGFORT_STORE_SEEDS says.
inline auto StoreSeeds() {
  const char* const text = std::getenv("RINGFORT_STORE_SEEDS");  // NOLINT: nobody sets any
  return testing::Range<std::uint64_t>(0, text == nullptr ? 8 : std::strtoull(text, nullptr, 10));
}

}  // namespace ringfort::rocks
