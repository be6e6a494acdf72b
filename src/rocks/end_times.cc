#include "rocks/end_times.h"

#include <memory>

#include "base/bytes.h"
#include "storage/encoding.h"

namespace ringfort::rocks {
namespace {

constexpr std::size_t kStepsMax = 64;
constexpr std::size_t kStepBytes = 16;
/// No entry ends later than in 2^56 us.
constexpr std::uint8_t kWidthMax = 56;
/// RocksDB counts them with each key: its sequence number and kind.
constexpr std::uint64_t kInternalKeyBytes = 8;
constexpr const char* kProperty = "ringfort.end-times";

class Collector final : public rocksdb::TablePropertiesCollector {
 public:
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_size*/) override {
    if (type == rocksdb::kEntryPut) {
      ends_.Add(storage::EndOf({key.data(), key.size()}, {value.data(), value.size()}));
    }
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (!ends_.empty()) properties->emplace(kProperty, ends_.Encode());
    return rocksdb::Status::OK();
  }
  [[nodiscard]] rocksdb::UserCollectedProperties GetReadableProperties() const override {
    return {};
  }
  [[nodiscard]] const char* Name() const override { return "ringfort.EndTimesCollector"; }

 private:
  EndTimes ends_;
};

}  // namespace

void EndTimes::Add(ShardTime end) {
  if (end == ShardTime()) return;
  ++steps_[end.value() >> width_];
  while (steps_.size() > kStepsMax) {
    ++width_;
    std::map<std::uint64_t, std::uint64_t> wider;
    for (const auto& [step, count] : steps_) wider[step / 2] += count;
    steps_ = std::move(wider);
  }
}

std::uint64_t EndTimes::EndedBy(ShardTime now) const {
  std::uint64_t ended = 0;
  for (const auto& [step, count] : steps_) {
    if (step + 1 <= now.value() >> width_) ended += count;
  }
  return ended;
}

ShardTime EndTimes::NextEnd(ShardTime now) const {
  const auto next = steps_.lower_bound(now.value() >> width_);
  return next == steps_.end() ? ShardTime() : ShardTime((next->first + 1) << width_);
}

std::string EndTimes::Encode() const {
  std::string raw(1, static_cast<char>(width_));
  for (const auto& [step, count] : steps_) {
    AppendLittle(&raw, step);
    AppendLittle(&raw, count);
  }
  return raw;
}

Result<EndTimes> EndTimes::Decode(std::string_view raw) {
  if (raw.empty() || (raw.size() - 1) % kStepBytes != 0 ||
      static_cast<std::uint8_t>(raw[0]) > kWidthMax) {
    return Status(Code::kCorruption, "the end times of a data file have a wrong length");
  }
  EndTimes ends;
  ends.width_ = static_cast<std::uint8_t>(raw[0]);
  for (std::size_t at = 1; at < raw.size(); at += kStepBytes) {
    ends.steps_[LoadLittle<std::uint64_t>(raw.data() + at)] =
        LoadLittle<std::uint64_t>(raw.data() + at + sizeof(std::uint64_t));
  }
  return ends;
}

rocksdb::TablePropertiesCollector* EndTimesCollectors::CreateTablePropertiesCollector(
    Context /*context*/) {
  return new Collector;  // NOLINT: RocksDB takes it
}

TableSums SumTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, ShardTime now) {
  TableSums sums;
  rocksdb::TablePropertiesCollection tables;
  if (!db->GetPropertiesOfAllTables(family, &tables).ok()) return sums;
  for (const auto& [file, properties] : tables) {
    sums.entries += properties->num_entries;
    sums.bytes += properties->raw_key_size + properties->raw_value_size -
                  kInternalKeyBytes * properties->num_entries;
    sums.deletes += properties->num_deletions;
    sums.range_deletes += properties->num_range_deletions;
    const auto found = properties->user_collected_properties.find(kProperty);
    if (found == properties->user_collected_properties.end()) continue;
    const Result<EndTimes> ends = EndTimes::Decode(found->second);
    if (!ends.ok()) continue;
    sums.expired += ends->EndedBy(now);
    const ShardTime next = ends->NextEnd(now);
    if (next != ShardTime() && (sums.next_end == ShardTime() || next < sums.next_end)) {
      sums.next_end = next;
    }
  }
  return sums;
}

}  // namespace ringfort::rocks
