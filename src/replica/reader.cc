#include "replica/reader.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "ringfort/limits.h"
#include "storage/encoding.h"

namespace ringfort::replica {
namespace {

constexpr std::uint32_t kPageEntriesMax = 10'000;
/// A get that has read more, and has more keys, is too much for a loop.
constexpr std::size_t kGetInMemoryBytesMax = std::size_t{1} << 20;
/// What can be copied in the time of one step of a scan.
constexpr std::size_t kStepBytes = 256;
constexpr int kKeysBetweenLooks = 16;
// Of a key, in a message about it.
constexpr std::size_t kKeyBytesShown = 64;

/// Whether the entry is there; notes in `time` where the clock alone says that it is not.
bool IsThere(const storage::Value& value, ReadTime* time) {
  if (storage::HasExpired(value.expires_at, time->applied)) return false;
  if (!time->by_log && storage::HasExpired(value.expires_at, time->now)) time->is_behind = true;
  return true;
}

wire::GotEntry GotOf(const storage::Value& value, const ReadTime& time) {
  wire::GotEntry got{value.version, value.user};
  if (value.expires_at == ShardTime()) return got;
  // At least 1: it is there.
  const ShardTime now = std::max(time.applied, time.now);
  const std::uint64_t left_us = value.expires_at > now ? value.expires_at - now : 0;
  got.ttl_ms = left_us / 1000 + 1;
  return got;
}

Status AnswerGet(const storage::ShardData& data, const proto::Get& get, storage::ReadDepth depth,
                 const std::function<bool()>& is_over, ReadTime* time, proto::Got* got,
                 std::size_t* work_bytes) {
  got->mutable_entries()->Reserve(get.keys_size());
  std::size_t bytes = 0;
  const wire::TakeEntry add = [&bytes, got, work_bytes](const wire::GotEntry& entry) {
    *work_bytes += entry.value.size();
    bytes += wire::PayloadBytes(entry);
    if (bytes <= limits::kFrameMax) wire::FillEntry(entry, got->add_entries());
  };
  for (const proto::Key& key : get.keys()) {
    const int done = got->entries_size();
    if (is_over && done > 0 && done % kKeysBetweenLooks == 0 && is_over()) return TooLate();
    if (depth != storage::ReadDepth::kDisk && bytes > kGetInMemoryBytesMax) {
      return Status(Code::kUnavailable, "the values are too large to be read on a loop");
    }
    const std::string raw_key = storage::EncodeDataKey(key.shard_key(), key.sort_key());
    if (Status read = ReadEntry(data, raw_key, depth, time, add); !read.ok()) return read;
    if (bytes > limits::kFrameMax) {
      return Status(Code::kTooLarge,
                    "the values of the get are more than an answer holds (ask for fewer at once)");
    }
  }
  return Status::Ok();
}

storage::RangeQuery QueryOf(const proto::Scan& scan) {
  storage::RangeQuery query;
  query.reverse = scan.reverse();
  query.bytes_max = limits::kScanPageMax;
  query.entries_max =
      scan.entries_max() == 0 ? kPageEntriesMax : std::min(scan.entries_max(), kPageEntriesMax);
  storage::KeyRange range;
  if (scan.whole_shard()) {
    range = storage::SpaceRange(storage::KeySpace::kData);
  } else {
    std::optional<std::string_view> end;
    if (scan.has_end()) end = scan.end();
    range = storage::SortKeyRange(scan.shard_key(), scan.begin(), end);
  }
  if (scan.has_resume_after()) {
    const std::string last =
        storage::EncodeDataKey(scan.resume_after().shard_key(), scan.resume_after().sort_key());
    if (scan.reverse()) {
      range.end = std::min(range.end, last);
    } else {
      range.begin = std::max(range.begin, storage::KeyAfter(last));
    }
  }
  query.begin = std::move(range.begin);
  query.end = std::move(range.end);
  return query;
}

/// Adds those entries that are there.
Status FillPage(const storage::RangePage& found, bool keys_only, ReadTime* time,
                proto::ScanPage* page) {
  for (const storage::RangeEntry& raw : found.entries) {
    auto value = DecodeValueOf(raw.key, raw.value);
    if (!value.ok()) return value.status();
    if (!IsThere(*value, time)) continue;
    auto key = storage::DecodeDataKey(raw.key);
    if (!key.ok()) return key.status();
    if (keys_only) value->user = {};
    proto::Entry* entry = page->add_entries();
    wire::FillEntry(GotOf(*value, *time), entry);
    entry->mutable_key()->set_shard_key(std::move(key->shard_key));
    entry->mutable_key()->set_sort_key(std::move(key->sort_key));
  }
  return Status::Ok();
}

Status AnswerScan(const storage::ShardData& data, const proto::Scan& scan, storage::ReadDepth depth,
                  const std::function<bool()>& is_over, ReadTime* time, proto::ScanPage* page,
                  std::size_t* work_bytes) {
  storage::RangeQuery query = QueryOf(scan);
  query.is_over = is_over;
  // A page without entries would say nowhere to go on from.
  query.living_at = time->applied;
  const Result<storage::RangePage> found = data.Range(query, depth);
  if (!found.ok()) return found.status();
  *work_bytes += kStepBytes * found->passed_over;
  for (const storage::RangeEntry& raw : found->entries)
    *work_bytes += raw.key.size() + raw.value.size();
  // The pool may have read what was applied later [expiry.scan-time].
  time->applied = std::max(time->applied, found->time);
  page->set_more(found->more);
  return FillPage(*found, scan.keys_only(), time, page);
}

}  // namespace

Status TooLate() {
  return {Code::kDeadlineExceeded, "nobody waits for the answer any more"};
}

Result<storage::Value> DecodeValueOf(std::string_view raw_key, std::string_view raw_value) {
  Result<storage::Value> value = storage::DecodeValue(raw_value);
  if (value.ok()) return value;
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string key;
  for (const char byte : raw_key.substr(0, kKeyBytesShown)) {
    key.push_back(kDigits[static_cast<unsigned char>(byte) >> 4]);
    key.push_back(kDigits[static_cast<unsigned char>(byte) & 15]);
  }
  return Status(value.status().code(),
                value.status().message() + ", under the stored key 0x" + key);
}

Status ReadEntry(const storage::ShardData& data, std::string_view raw_key, storage::ReadDepth depth,
                 ReadTime* time, const wire::TakeEntry& take) {
  Status decoded;
  const auto decode = [&](std::string_view raw_value, std::string_view rest) {
    Result<storage::Value> value = DecodeValueOf(raw_key, raw_value);
    if (value.ok() && !rest.empty()) value->user = rest;  // A put borrows all the user's bytes.
    if (value.ok()) return take(IsThere(*value, time) ? GotOf(*value, *time) : wire::GotEntry());
    decoded = value.status();
  };
  const Result<bool> found = data.Read(raw_key, depth, std::cref(decode));
  if (!found.ok()) return found.status();
  if (!*found) take({});
  return decoded;
}

Status AnswerRead(const storage::ShardData& data, const proto::Request& request,
                  storage::ReadDepth depth, ReadTime* time, proto::Response* response,
                  const std::function<bool()>& is_over, std::size_t* work_bytes) {
  std::size_t uncounted = 0;
  if (work_bytes == nullptr) work_bytes = &uncounted;
  response->Clear();
  time->is_behind = false;
  if (is_over && is_over()) return TooLate();
  if (request.has_get()) {
    return AnswerGet(data, request.get(), depth, is_over, time, response->mutable_got(),
                     work_bytes);
  }
  if (request.has_scan()) {
    return AnswerScan(data, request.scan(), depth, is_over, time, response->mutable_scan_page(),
                      work_bytes);
  }
  return Status(Code::kInternal, "a request that is no read was handed to the reader");
}

}  // namespace ringfort::replica
