#include "tools/cli/numbers.h"

#include <array>
#include <format>

namespace ringfort::cli {

std::string CountText(std::uint64_t count) {
  std::string text = std::to_string(count);
  for (std::size_t i = text.size(); i > 3; i -= 3) text.insert(i - 3, ",");
  return text;
}

std::string FixedText(double number, int digits) {
  return std::format("{:.{}f}", number, digits);
}

std::string BytesText(std::uint64_t bytes) {
  if (bytes < 1000) return std::to_string(bytes) + " B";
  constexpr std::array<const char*, 5> kUnits = {"KB", "MB", "GB", "TB", "PB"};
  double scaled = static_cast<double>(bytes) / 1000;
  std::size_t unit = 0;
  // What would be rounded up to 1000.0 belongs to the next unit.
  while (scaled >= 999.95 && unit + 1 < kUnits.size()) {
    scaled /= 1000;
    ++unit;
  }
  return FixedText(scaled, 1) + " " + kUnits.at(unit);
}

std::string DurationText(std::chrono::milliseconds duration) {
  const auto ms = duration.count();
  if (ms < 1000) return FixedText(static_cast<double>(ms) / 1000, 2) + " s";
  if (ms < 60'000) return FixedText(static_cast<double>(ms) / 1000, 1) + " s";
  const auto seconds = ms / 1000;
  if (seconds < 3600) return std::format("{}m{:02}s", seconds / 60, seconds % 60);
  if (seconds < 86'400) return std::format("{}h{:02}m", seconds / 3600, seconds / 60 % 60);
  return std::format("{}d{:02}h", seconds / 86'400, seconds / 3600 % 24);
}

}  // namespace ringfort::cli
