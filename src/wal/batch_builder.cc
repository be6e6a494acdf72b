#include "wal/batch_builder.h"

namespace ringfort::wal {
namespace {

/// Below this, a copy costs less than the further system calls (decision 0061).
constexpr std::size_t kInPlaceBytesMin = std::size_t{256} << 10;

bool StaysInPlace(const Record& record) {
  return record.type == RecordType::kEntry && record.payload.size() >= kInPlaceBytesMin;
}

}  // namespace

void BatchBuilder::Start(std::uint64_t seed) {
  bytes_.assign(kBatchHeaderBytes, '\0');
  size_bytes_ = kBatchHeaderBytes;
  seed_ = seed;
  records_.clear();
  parts_.clear();
}

void BatchBuilder::Add(const Record& record) {
  if (StaysInPlace(record)) {
    AppendRecordWithoutPayload(record, seed_, &bytes_);
  } else {
    AppendRecord(record, seed_, &bytes_);
  }
  records_.push_back(record);
  size_bytes_ += record.stored_bytes();
}

std::span<const std::string_view> BatchBuilder::Seal(BatchHeader header, std::size_t zeros) {
  bytes_.append(zeros, '\0');
  const char* part = bytes_.data() + kBatchHeaderBytes;
  const char* next = part;
  for (Record& record : records_) {
    const char* const payload = next + kRecordHeaderBytes;
    if (StaysInPlace(record)) {
      parts_.emplace_back(part, payload);
      parts_.push_back(record.payload);
      part = payload;
      next += record.stored_bytes() - record.payload.size();
    } else {
      record.payload = {payload, record.payload.size()};
      next += record.stored_bytes();
    }
  }
  parts_.emplace_back(part, next);
  header.records = static_cast<std::uint32_t>(records_.size());
  SealBatch(header, seed_, parts_, bytes_.data());
  // So far they were the body alone.
  parts_.back() = {part, next + zeros};
  parts_.front() = {bytes_.data(), kBatchHeaderBytes + parts_.front().size()};
  return parts_;
}

}  // namespace ringfort::wal
