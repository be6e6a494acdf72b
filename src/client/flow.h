// The kinds of calls that do not wait for each other on the way to a node (decision 0017).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace ringfort::client {

/// kGets also has the few calls that are none of these.
enum class Flow : std::uint8_t { kGets, kScans, kWrites };
inline constexpr std::array kFlows{Flow::kGets, Flow::kScans, Flow::kWrites};

template <typename T>
class PerFlow {
 public:
  T& operator[](Flow flow) { return values_[static_cast<std::size_t>(flow)]; }
  const T& operator[](Flow flow) const { return values_[static_cast<std::size_t>(flow)]; }

 private:
  std::array<T, kFlows.size()> values_{};
};

}  // namespace ringfort::client
