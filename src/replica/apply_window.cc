#include "replica/apply_window.h"

#include <algorithm>

#include "ringfort/limits.h"

namespace ringfort::replica {

// A touch reads its value, and writes it.
static_assert(ApplyWindow::kFirstSize * 2 * limits::kValueMax <= ApplyWindow::kBytes);

std::uint32_t ApplyWindow::ReadsOf(const proto::Write& write) {
  using Operation = proto::Operation;
  const auto reads = [&write](const Operation& operation) {
    return write.return_previous() || operation.kind() == Operation::TOUCH ||
           operation.kind() == Operation::INCREMENT || operation.expiry().keep() ||
           operation.condition().kind() != proto::Condition::NONE;
  };
  return static_cast<std::uint32_t>(std::ranges::count_if(write.operations(), reads));
}

void ApplyWindow::Resize(std::uint32_t reads, std::size_t work_bytes, bool is_wanted) {
  const std::size_t fit = kBytes / std::max<std::size_t>(1, work_bytes / reads);
  // One large batch says little about the writes behind it.
  const std::size_t growth = is_wanted ? std::min<std::size_t>(reads, size_) : 0;
  size_ = std::clamp<std::size_t>(std::min(size_ + growth, fit), 1, kSizeMax);
}

}  // namespace ringfort::replica
