#include "client/call_pool.h"

#include <algorithm>
#include <iterator>
#include <new>
#include <utility>

namespace ringfort::client {
namespace {

/// That sanitizer is to see the use of a call that has ended.
#ifdef __SANITIZE_ADDRESS__
constexpr bool kRecycles = false;
#else
constexpr bool kRecycles = true;
#endif

}  // namespace

std::unique_ptr<Call> CallPool::Make() {
  Block block;
  if (const std::lock_guard lock(mutex_); !kept_.empty()) {
    block = std::move(kept_.back());
    kept_.pop_back();
  }
  if (block == nullptr) block.reset(::operator new(sizeof(Call)));
  return std::unique_ptr<Call>(new (block.release()) Call);
}

void CallPool::Recycle(std::unique_ptr<Call> call) {
  if (!kRecycles) return;
  Call* const ended = call.release();
  std::destroy_at(ended);  // With what its callback holds, which may make another call.
  batch_.emplace_back(ended);
  if (batch_.size() < kBatch) return;
  if (const std::lock_guard lock(mutex_); kept_.size() < kKeptMax) {
    std::ranges::move(batch_, std::back_inserter(kept_));
  }
  batch_.clear();
}

}  // namespace ringfort::client
