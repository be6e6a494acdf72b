#include "ring/node_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <charconv>
#include <cstdint>

namespace ringfort::ring {
namespace {

constexpr std::size_t kHostBytesMax = 253;  // RFC 1035, section 2.3.4, as text.
/// With zeros before it. An address is stored as it was written.
constexpr std::size_t kPortDigitsMax = 5;

bool IsLetterOrDigit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool Holds(std::string_view host, std::string_view others) {
  return std::ranges::all_of(host,
                             [others](char c) { return IsLetterOrDigit(c) || others.contains(c); });
}

}  // namespace

std::optional<std::string> WhyNoAddress(std::string_view address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return "has no port";
  std::string_view host = address.substr(0, colon);
  const std::string_view port = address.substr(colon + 1);

  std::uint32_t number = 0;
  const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), number);
  if (error != std::errc() || end != port.data() + port.size() || number < 1 || number > 65535 ||
      port.size() > kPortDigitsMax) {
    return "has a port that is not 1 to 65535";
  }
  if (host.empty()) return "has no host";
  if (host.size() > kHostBytesMax) return "has a host of more than 253 bytes";
  if (host.front() == '[') {
    if (host.size() < 4 || host.back() != ']') {
      return "has an IPv6 host without its closing bracket";
    }
    host = host.substr(1, host.size() - 2);
    if (!Holds(host, ":.%") || !host.contains(':')) {
      return "has no IPv6 address in brackets";
    }
    return std::nullopt;
  }
  if (host.contains(':')) return "has an IPv6 host without brackets";
  if (!Holds(host, ".-_")) {
    return "has a host with other bytes than letters, digits, '.', '-' and '_'";
  }
  return std::nullopt;
}

bool IsForAll(std::string_view address) {
  std::string host(address.substr(0, address.rfind(':')));
  if (host.starts_with('[')) {
    host = host.substr(1, host.find_first_of("%]") - 1);
    in6_addr ip6{};
    if (::inet_pton(AF_INET6, host.c_str(), &ip6) != 1) return false;
    if (!IN6_IS_ADDR_V4MAPPED(&ip6)) return IN6_IS_ADDR_UNSPECIFIED(&ip6);
    return std::all_of(ip6.s6_addr + 12, ip6.s6_addr + 16, [](auto byte) { return byte == 0; });
  }
  // Takes what a dialer takes for a number, too: "0", "0.0", "0x0".
  in_addr ip4{};
  return ::inet_aton(host.c_str(), &ip4) != 0 && ip4.s_addr == INADDR_ANY;
}

std::optional<std::string> WhyNotDialed(std::string_view address) {
  if (auto wrong = WhyNoAddress(address)) return wrong;
  if (IsForAll(address)) return "stands for all addresses of a machine, and nobody can dial it";
  return std::nullopt;
}

}  // namespace ringfort::ring
