// How many operations that read a value may be on their way to a shard's state machine.
#pragma once

#include <cstddef>
#include <cstdint>

#include "ringfort/client.pb.h"

namespace ringfort::replica {

/// A touch, an increment or a condition is a few bytes in the log, and may read 8 MiB when it is
/// applied. What is committed must be applied, by every replica and before any later read. So the
/// primary proposes only as many as stand for kBytes of work (decision 0050).
///
/// Their cost is known only afterwards. As in TCP's slow start (RFC 5681, section 3.1) the window
/// begins small and grows by one with each operation that is done; a costly one shrinks it at once.
/// Not thread-safe.
class ApplyWindow {
 public:
  /// Of values that are read, and written or returned.
  static constexpr std::size_t kBytes = std::size_t{64} << 20;
  /// In operations. The first size is what the largest values need.
  static constexpr std::size_t kFirstSize = 4;
  static constexpr std::size_t kSizeMax = 1024;

  /// How many of its operations read a value. Those with none need no place here.
  [[nodiscard]] static std::uint32_t ReadsOf(const proto::Write& write);

  /// One more write may enter, however many reads it has.
  [[nodiscard]] bool is_open() const { return used_ < size_; }
  void Enter(std::uint32_t reads) { used_ += reads; }
  void Leave(std::uint32_t reads) { used_ -= reads; }
  /// A write with so many reads, at least one, was applied, and took so many bytes of work.
  /// `is_wanted`: others wait. A window that nobody fills does not grow (RFC 7661, section 4.4).
  void Resize(std::uint32_t reads, std::size_t work_bytes, bool is_wanted);

 private:
  std::size_t size_ = kFirstSize;
  std::size_t used_ = 0;
};

}  // namespace ringfort::replica
