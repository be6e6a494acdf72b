#include "wal/batch_builder.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/check.h"

namespace ringfort::wal {
namespace {

constexpr char kZeros[4096] = {};

bool StaysInPlace(const Record& record) {
  return record.type == RecordType::kEntry && record.payload.size() >= kSharedBytesMin;
}

}  // namespace

void BatchBuilder::Start(std::uint64_t seed) {
  RF_CHECK(unwritten_.empty()) << "a batch after a failed write [log.failed-sync]";
  bytes_.assign(kBatchHeaderBytes, '\0');
  size_bytes_ = kBatchHeaderBytes;
  seed_ = seed;
  records_.clear();
  body_.clear();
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

IoVector* BatchBuilder::Seal(BatchHeader header, std::size_t zeros) {
  const char* part = bytes_.data() + kBatchHeaderBytes;
  const char* next = part;
  for (Record& record : records_) {
    const char* const payload = next + kRecordHeaderBytes;
    if (StaysInPlace(record)) {
      body_.emplace_back(part, payload);
      body_.push_back(record.payload);
      part = payload;
      next += record.stored_bytes() - record.payload.size();
    } else {
      record.payload = {payload, record.payload.size()};
      next += record.stored_bytes();
    }
  }
  body_.emplace_back(part, next);
  header.records = static_cast<std::uint32_t>(records_.size());
  SealBatch(header, seed_, body_, bytes_.data());
  body_.front() = {bytes_.data(), kBatchHeaderBytes + body_.front().size()};
  for (const std::string_view bytes : body_) unwritten_.Add(bytes);
  for (std::size_t some = 0; zeros > 0; zeros -= some) {
    some = std::min(zeros, sizeof(kZeros));
    unwritten_.Add({kZeros, some});
  }
  return &unwritten_;
}

}  // namespace ringfort::wal
