// Sizes that a fuzzer chooses, and bytes of such sizes.
#pragma once

#include <fuzzer/FuzzedDataProvider.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace ringfort::fuzz {

/// Beyond a connection's buffer, and the first block that it takes of a budget.
inline constexpr int kSizeBitsMax = 18;

/// Of each order of magnitude.
inline std::size_t AnySize(FuzzedDataProvider& input) {
  const int bits = input.ConsumeIntegralInRange(0, kSizeBitsMax);
  return input.ConsumeIntegralInRange<std::size_t>(0, 1U << bits);
}

/// `size` is one of AnySize. Neighbouring ids have other bytes.
inline std::string_view Payload(std::size_t id, std::size_t size) {
  constexpr std::size_t kPeriod = 251;
  static const std::string pattern = [] {
    std::string bytes((1U << kSizeBitsMax) + kPeriod, '\0');
    for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(i % kPeriod);
    return bytes;
  }();
  return std::string_view(pattern).substr(id % kPeriod, size);
}

}  // namespace ringfort::fuzz
