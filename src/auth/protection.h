// What nodes ask of each other as proof of who they are.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace ringfort::auth {

/// The weakest first. The numbers are stored and sent.
enum class Protection : std::uint8_t {
  kNone = 0,
  kSecret = 1,  ///< The cluster's secret.
  kTls = 2,     ///< A node's certificate.
};

/// A number that this release does not know is a stronger one: it counts as the strongest here.
constexpr Protection ProtectionOf(std::uint32_t number) {
  return static_cast<Protection>(std::min(number, static_cast<std::uint32_t>(Protection::kTls)));
}

/// To follow "nodes prove who they are by".
constexpr std::string_view ProtectionName(Protection protection) {
  switch (protection) {
    case Protection::kTls: return "TLS";
    case Protection::kSecret: return "the cluster's secret";
    case Protection::kNone: break;
  }
  return "nothing";
}

}  // namespace ringfort::auth
