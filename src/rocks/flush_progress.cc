#include "rocks/flush_progress.h"

#include <algorithm>

namespace ringfort::rocks {

void FlushProgress::Expect(std::uint32_t family, std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  std::int64_t& waiting = waiting_bytes_[family];
  waiting = std::max<std::int64_t>(0, waiting + bytes);  // A flush may have begun in between.
}

void FlushProgress::Forget(std::uint32_t family) {
  const std::lock_guard lock(mutex_);
  waiting_bytes_.erase(family);
}

void FlushProgress::OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& info) {
  const std::lock_guard lock(mutex_);
  const auto waiting = waiting_bytes_.extract(info.cf_id);
  written_bytes_ = 0;
  expected_bytes_ = waiting ? static_cast<std::uint64_t>(waiting.mapped()) : 0;
  flusher_ = std::this_thread::get_id();
}

std::uint64_t FlushProgress::EarnedOf(std::uint64_t bytes) const {
  const std::uint64_t expected = expected_bytes_;
  const std::uint64_t written = written_bytes_;
  if (expected <= bytes) return std::min(bytes, written);
  const double done = std::min(1.0, static_cast<double>(written) / static_cast<double>(expected));
  return static_cast<std::uint64_t>(done * static_cast<double>(bytes));
}

}  // namespace ringfort::rocks
