// The memory of calls, used again (decision 0077).
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

#include "client/call.h"

namespace ringfort::client {

/// A call is made on a thread of the service and ends on the client's loop. In glibc's malloc the
/// two would meet at one lock for each call. Here the loop gives memory back in batches (Bonwick
/// and Adams, Magazines and Vmem, 2001, section 3).
class CallPool {
 public:
  static constexpr std::size_t kBatch = 16;
  /// Beside one batch. A call has about 1 KiB.
  static constexpr std::size_t kKeptMax = 4096;

  /// As std::make_unique: it need not come back. Thread-safe.
  [[nodiscard]] std::unique_ptr<Call> Make();
  /// Destroys any call, and keeps its memory. On the loop.
  void Recycle(std::unique_ptr<Call> call);

 private:
  struct Free {
    void operator()(void* block) const { ::operator delete(block); }
  };
  using Block = std::unique_ptr<void, Free>;

  std::mutex mutex_;
  std::vector<Block> kept_;   ///< Under mutex_.
  std::vector<Block> batch_;  ///< Of the loop.
};

}  // namespace ringfort::client
