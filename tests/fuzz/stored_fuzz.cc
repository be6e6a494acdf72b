// Any bytes as what a shard stores, which a peer's snapshot may bring: keys, values, sessions, and
// the end times of a file. No crash, and what is read is written the same again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "replica/sessions.h"
#include "rocks/end_times.h"
#include "storage/encoding.h"
#include "tests/fuzz/goal.h"

namespace ringfort::fuzz {
namespace {

Goal reads_key("a data key is read");
Goal reads_end("a value that ends is read");
Goal reads_session("a session with outcomes is read");

void TakeAsKey(std::string_view raw) {
  if (const auto key = storage::DecodeDataKey(raw); key.ok()) {
    RF_CHECK(storage::EncodeDataKey(key->shard_key, key->sort_key) == raw);
    const storage::KeyRange range = storage::SortKeyRange(key->shard_key, {}, std::nullopt);
    RF_CHECK(range.begin <= raw && raw < range.end);
    reads_key.Reach();
  }
  if (const auto id = storage::DecodeSessionKey(raw); id.ok()) {
    RF_CHECK(storage::EncodeSessionKey(*id) == raw);
  }
}

void TakeAsValue(std::string_view raw) {
  const auto value = storage::DecodeValue(raw);
  // A compaction must not drop what a read would find.
  RF_CHECK(storage::EndOf(storage::EncodeDataKey("a", "b"), raw) ==
           (value.ok() ? value->expires_at : ShardTime()));
  if (!value.ok()) return;
  RF_CHECK(storage::EncodeValue(value->version, value->user, value->expires_at) == raw);
  reads_end.Reach(value->expires_at != ShardTime());
}

void TakeAsSession(std::string_view raw) {
  const auto session = replica::DecodeSession(raw);
  if (!session.ok()) return;
  const std::string again = replica::EncodeSession(*session);
  const replica::Session twin = replica::DecodeSession(again).value();
  RF_CHECK(replica::EncodeSession(twin) == again);
  RF_CHECK(twin.outcomes.size() == session->outcomes.size());
  reads_session.Reach(!twin.outcomes.empty());
}

void TakeAsEndTimes(std::string_view raw) {
  const auto ends = rocks::EndTimes::Decode(raw);
  if (!ends.ok()) return;
  const ShardTime now(std::uint64_t{1} << 40);
  const rocks::EndTimes twin = rocks::EndTimes::Decode(ends->Encode()).value();
  RF_CHECK(twin.EndedBy(now) == ends->EndedBy(now) && twin.NextEnd(now) == ends->NextEnd(now));
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view raw(reinterpret_cast<const char*>(data), size);
  ringfort::fuzz::TakeAsKey(raw);
  ringfort::fuzz::TakeAsValue(raw);
  ringfort::fuzz::TakeAsSession(raw);
  ringfort::fuzz::TakeAsEndTimes(raw);
  return 0;
}
