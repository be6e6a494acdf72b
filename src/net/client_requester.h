// What requests keep of their client's session: not the connection, nor its memory.
#pragma once

#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/time.h"
#include "env/requester.h"
#include "net/allowance.h"

namespace ringfort::net {

/// Thread-safe.
class ClientRequester final : public env::Requester {
 public:
  /// `allowance` null: there is no limit. Up to `grace` beyond it, reads that were taken go on.
  /// `client`: who he has proved to be, else where he is.
  ClientRequester(std::shared_ptr<Allowance> allowance, Duration grace, std::uint64_t client = 0)
      : allowance_(std::move(allowance)), grace_(grace), client_(client) {}

  [[nodiscard]] std::uint64_t number() const override { return number_; }
  [[nodiscard]] const void* asker() const override {
    return std::bit_cast<const void*>(static_cast<std::uintptr_t>(client_));
  }
  [[nodiscard]] bool has_left() const override { return left_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool has_limits() const override { return has_limits_; }
  [[nodiscard]] Duration WaitToRead(MonotonicTime now) const override {
    const Duration wait = has_limits_ ? allowance_->WaitOfAnswers(now) : Duration(0);
    return wait > grace_ ? wait : Duration(0);
  }
  void Charge(std::size_t bytes, MonotonicTime now) const override {
    if (has_limits_) allowance_->Charge(bytes, now);
  }

  void Leave() { left_.store(true, std::memory_order_relaxed); }
  void set_has_limits(bool has_limits) { has_limits_ = has_limits; }

 private:
  static inline std::atomic<std::uint64_t> made{0};

  const std::uint64_t number_ = ++made;
  const std::shared_ptr<Allowance> allowance_;
  const Duration grace_;
  const std::uint64_t client_;
  std::atomic<bool> left_ = false;
  /// There is an allowance, and he was no operator at the last read.
  std::atomic<bool> has_limits_ = false;
};

}  // namespace ringfort::net
