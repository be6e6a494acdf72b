// A cursor over data that cannot be read.
#pragma once

#include <cstddef>
#include <utility>

#include "storage/shard_store.h"

namespace ringfort::storage {

/// Visits nothing, and says why.
class FailedCursor final : public Cursor {
 public:
  explicit FailedCursor(Status why) : why_(std::move(why)) {}
  Result<bool> Next(std::size_t /*bytes_max*/, const Visit& /*visit*/) override { return why_; }

 private:
  const Status why_;
};

}  // namespace ringfort::storage
