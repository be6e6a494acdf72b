// Inputs that are several messages.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ringfort::fuzz {

/// Stands between them. No length has to fit, and one message is an input as it is.
inline constexpr std::string_view kSeparator = "\xfe\xfeNEXT";

/// At least one, and at most 16.
inline std::vector<std::string> Split(std::string_view input) {
  constexpr std::size_t kMessagesMax = 16;
  std::vector<std::string> messages;
  while (messages.size() < kMessagesMax) {
    const std::size_t end = input.find(kSeparator);
    messages.emplace_back(input.substr(0, end));
    if (end == std::string_view::npos) break;
    input.remove_prefix(end + kSeparator.size());
  }
  return messages;
}

}  // namespace ringfort::fuzz
