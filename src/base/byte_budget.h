// Memory that many share [node.bounded]: who takes of it gives it back.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace ringfort {

/// So many bytes for all users together. Thread-safe; outlives its shares, or their Leave().
class ByteBudget {
 public:
  explicit ByteBudget(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}
  ByteBudget(const ByteBudget&) = delete;
  ByteBudget& operator=(const ByteBudget&) = delete;

  [[nodiscard]] std::uint64_t used() const { return used_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::uint64_t bytes_max() const { return bytes_max_; }

 private:
  friend class BudgetShare;

  bool Take(std::uint64_t bytes, bool may_overdraw) {
    const std::uint64_t before = used_.fetch_add(bytes, std::memory_order_relaxed);
    if (may_overdraw || before + bytes <= bytes_max_) return true;
    Give(bytes);
    return false;
  }
  void Give(std::uint64_t bytes) { used_.fetch_sub(bytes, std::memory_order_relaxed); }

  const std::uint64_t bytes_max_;
  std::atomic<std::uint64_t> used_{0};
};

/// What one user has of a budget. It moves in blocks, and the first bytes are free, so that small
/// users cost nothing. Not thread-safe.
class BudgetShare {
 public:
  static constexpr std::size_t kFreeBytes = std::size_t{16} << 10;
  static constexpr std::size_t kBlockBytes = std::size_t{64} << 10;

  /// Without a budget everything is covered.
  explicit BudgetShare(ByteBudget* budget) : budget_(budget) {}
  ~BudgetShare() { Leave(); }
  BudgetShare(const BudgetShare&) = delete;
  BudgetShare& operator=(const BudgetShare&) = delete;

  /// Has it cover `bytes` from now on. False: there is no room, and it covers what it covered; only
  /// when `bytes` grows, and not `may_overdraw`.
  bool Cover(std::size_t bytes, bool may_overdraw = false) {
    if (budget_ == nullptr) return true;
    const std::size_t blocks =
        bytes <= kFreeBytes ? 0 : (bytes - kFreeBytes + kBlockBytes - 1) / kBlockBytes;
    const std::size_t wanted = blocks * kBlockBytes;
    if (wanted > held_) {
      if (!budget_->Take(wanted - held_, may_overdraw)) return false;
      held_ = wanted;
    } else if (held_ > wanted + kBlockBytes || (wanted == 0 && held_ > 0)) {
      budget_->Give(held_ - wanted);
      held_ = wanted;
    }
    return true;
  }
  /// How much it covers now.
  [[nodiscard]] std::size_t covered() const {
    return budget_ == nullptr ? SIZE_MAX : held_ + kFreeBytes;
  }
  /// Whether the budget has more than `bytes` that nobody holds.
  [[nodiscard]] bool IsMoreFreeThan(std::size_t bytes) const {
    return budget_ == nullptr || budget_->used() + bytes < budget_->bytes_max();
  }
  /// Gives everything back; from now on everything is covered.
  void Leave() {
    Cover(0);
    budget_ = nullptr;
  }

 private:
  ByteBudget* budget_;
  std::size_t held_ = 0;
};

}  // namespace ringfort
