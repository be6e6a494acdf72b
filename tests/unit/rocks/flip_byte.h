// What a bad disk does to a file.
#pragma once

#include <cstdint>
#include <filesystem>
#include <fstream>

#include "base/check.h"

namespace ringfort {

/// Changes one bit of the byte at that offset.
inline void FlipByte(const std::filesystem::path& path, std::uint64_t at) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekg(static_cast<std::streamoff>(at));
  const char byte = static_cast<char>(file.get() ^ 0x40);
  file.seekp(static_cast<std::streamoff>(at));
  file.put(byte);
  RF_CHECK(file.good()) << path;
}

}  // namespace ringfort
