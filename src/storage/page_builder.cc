#include "storage/page_builder.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/encoding.h"

namespace ringfort::storage {
namespace {

/// After so many entries that have ended, a loop gives up and the pool asks whether anybody waits.
constexpr std::uint64_t kEndedAtOnce = 256;

}  // namespace

PageBuilder::PageBuilder(const RangeQuery& query, ReadDepth depth, ShardTime time)
    : query_(query), depth_(depth) {
  page_.time = std::max(time, query.living_at.value_or(ShardTime()));
}

bool PageBuilder::Offer(std::string_view key, std::string_view value) {
  const std::size_t bytes = key.size() + value.size();
  if (page_.entries.empty()) {
    if (query_.living_at && HasEnded(value)) return PassOver();
  } else if (page_.entries.size() >= query_.entries_max || bytes_ + bytes > query_.bytes_max) {
    page_.more = true;
    return false;
  }
  bytes_ += bytes;
  page_.entries.push_back({std::string(key), std::string(value)});
  return true;
}

// What cannot be decoded is left to the reader, who names its key.
bool PageBuilder::HasEnded(std::string_view value) const {
  const Result<Value> decoded = DecodeValue(value);
  return decoded.ok() && HasExpired(decoded->expires_at, page_.time);
}

bool PageBuilder::PassOver() {
  if (++page_.passed_over % kEndedAtOnce != 0) return true;
  if (depth_ != ReadDepth::kDisk) {
    given_up_ = {Code::kUnavailable, "many entries have expired (read on in the pool)"};
  } else if (query_.is_over && query_.is_over()) {
    given_up_ = {Code::kDeadlineExceeded, "nobody waits for the scan any more"};
  }
  return given_up_.ok();
}

Result<RangePage> PageBuilder::Finish() && {
  if (!given_up_.ok()) return given_up_;
  return std::move(page_);
}

}  // namespace ringfort::storage
