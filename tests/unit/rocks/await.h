// To wait for what RocksDB does on its own threads.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace ringfort::rocks {

/// Whether it holds within that time.
inline bool Await(const std::function<bool()>& holds, std::chrono::milliseconds patience) {
  const auto end = std::chrono::steady_clock::now() + patience;
  while (!holds() && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return holds();
}

}  // namespace ringfort::rocks
