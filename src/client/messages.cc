#include "client/messages.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text.h"
#include "ringfort/limits.h"

namespace ringfort::client {
namespace {

constexpr std::size_t kShownBytesMax = 2000;

Status TooLarge(std::string_view what, std::size_t size, std::size_t limit) {
  return {Code::kTooLarge, std::string(what) + " has " + std::to_string(size) +
                               " bytes; the limit is " + std::to_string(limit) +
                               " (make it shorter)"};
}

Status CheckSize(std::string_view what, std::size_t size, std::size_t limit) {
  if (size > limit) return TooLarge(what, size, limit);
  return {};
}

/// The first string, as bytes, behind all that begin with `prefix`; none when there is none.
std::optional<std::string> BehindPrefix(std::string_view prefix) {
  const std::size_t last = prefix.find_last_not_of('\xff');
  if (last == std::string_view::npos) return std::nullopt;
  std::string behind(prefix.substr(0, last + 1));
  behind.back() = static_cast<char>(static_cast<unsigned char>(behind.back()) + 1);
  return behind;
}

/// The first sort key behind `last` that may exist; none when it is the last of all.
std::optional<std::string> NextSortKey(std::string last) {
  // Behind one of full length follows nothing that is longer, and one byte more would be refused.
  if (last.size() >= limits::kSortKeyMax) return BehindPrefix(last);
  last.push_back('\0');
  return last;
}

TimeToLive TtlOf(std::uint64_t ttl_ms) {
  if (ttl_ms == 0) return std::nullopt;
  return std::chrono::milliseconds(std::min(ttl_ms, limits::kTtlMaxMs));
}

Status NoEntry() {
  return {Code::kNotFound, "there is no entry with this key"};
}

ScanEntry TakeEntry(proto::Entry* entry) {
  ScanEntry taken;
  taken.key.shard_key = std::move(*entry->mutable_key()->mutable_shard_key());
  taken.key.sort_key = std::move(*entry->mutable_key()->mutable_sort_key());
  taken.value = std::move(*entry->mutable_value());
  taken.version = entry->version();
  taken.ttl = TtlOf(entry->ttl_ms());
  return taken;
}

/// Whether the entries lie in the range, each behind the one before: else a scan of page after page
/// might never end.
bool GoesOn(const ScanRange& range, const std::vector<ScanEntry>& entries) {
  const std::string* before = nullptr;
  for (const ScanEntry& entry : entries) {
    const std::string& key = entry.key.sort_key;
    if (key < range.begin || (range.end && key >= *range.end)) return false;
    if (before != nullptr && (range.reverse ? key >= *before : key <= *before)) return false;
    before = &key;
  }
  return true;
}

/// The same of a scan of the whole shard: by shard key, then by sort key.
bool GoesOn(const StorePosition& from, const std::vector<ScanEntry>& entries) {
  const Key* before = from.after ? &*from.after : nullptr;
  for (const ScanEntry& entry : entries) {
    const Key& key = entry.key;
    if (before != nullptr &&
        std::tie(key.shard_key, key.sort_key) <= std::tie(before->shard_key, before->sort_key)) {
      return false;
    }
    before = &key;
  }
  return true;
}

void FillCondition(const Condition& condition, proto::Operation* operation) {
  if (condition.if_absent) operation->mutable_condition()->set_kind(proto::Condition::IF_ABSENT);
  if (condition.if_present) operation->mutable_condition()->set_kind(proto::Condition::IF_PRESENT);
  if (!condition.if_version) return;
  operation->mutable_condition()->set_kind(proto::Condition::IF_VERSION);
  operation->mutable_condition()->set_version(*condition.if_version);
}

Status CheckTtl(const TimeToLive& ttl) {
  if (!ttl || (ttl->count() > 0 && static_cast<std::uint64_t>(ttl->count()) <= limits::kTtlMaxMs)) {
    return {};
  }
  return {Code::kInvalidArgument, "the time to live is " + std::to_string(ttl->count()) +
                                      " ms (give 1 ms to 100 years, or none for an entry that "
                                      "never ends)"};
}

void FillExpiry(const TimeToLive& ttl, bool keep, proto::Operation* operation) {
  // Said only where it differs from what the operation does anyway.
  const bool keeps_anyway = operation->kind() == proto::Operation::INCREMENT;
  if (!ttl && keep == keeps_anyway) return;
  if (ttl) operation->mutable_expiry()->set_ttl_ms(static_cast<std::uint64_t>(ttl->count()));
  operation->mutable_expiry()->set_keep(keep);
}

proto::Operation::Kind ToProto(Batch::Change::Kind kind) {
  switch (kind) {
    case Batch::Change::Kind::kPut: return proto::Operation::PUT;
    case Batch::Change::Kind::kDelete: return proto::Operation::DELETE;
    case Batch::Change::Kind::kIncrement: return proto::Operation::INCREMENT;
    case Batch::Change::Kind::kTouch: return proto::Operation::TOUCH;
    case Batch::Change::Kind::kDeleteRange: return proto::Operation::DELETE_RANGE;
    case Batch::Change::Kind::kCheck: break;
  }
  return proto::Operation::CHECK;
}

Status CheckBounds(const ScanRange& range) {
  for (const auto& [what, bound] :
       {std::pair<std::string_view, std::string_view>{"the range's begin", range.begin},
        {"the range's end", range.end ? std::string_view(*range.end) : std::string_view()},
        {"the range's prefix", range.prefix}}) {
    if (Status status = CheckSize(what, bound.size(), limits::kSortKeyMax); !status.ok()) {
      return status;
    }
  }
  return {};
}

/// Of one change: what it would take to mend it is said of that one.
Status CheckChange(const Batch::Change& change) {
  using Kind = Batch::Change::Kind;
  const Condition& condition = change.condition;
  const int conditions =
      int{condition.if_absent} + int{condition.if_present} + int{condition.if_version.has_value()};
  if (conditions > 1) {
    return {Code::kInvalidArgument, "has conditions that exclude each other (give one)"};
  }
  if (change.kind == Kind::kDeleteRange) {
    if (Status status = CheckBounds(change.range); !status.ok()) return status;
    if (BoundsOf(change.range)) return {};
    return {Code::kInvalidArgument,
            "deletes a range that can hold no key (give an end above its begin, or leave it out)"};
  }
  if (change.kind == Kind::kCheck && conditions == 0) {
    return {Code::kInvalidArgument, "checks nothing (give it a condition)"};
  }
  if (Status ttl = CheckTtl(change.ttl); !ttl.ok()) return ttl;
  if (change.counter.floor && change.counter.ceiling &&
      *change.counter.floor > *change.counter.ceiling) {
    return {Code::kInvalidArgument, "has a floor above its ceiling (exchange them)"};
  }
  if (Status status = CheckSize("the sort key", change.sort_key.size(), limits::kSortKeyMax);
      !status.ok()) {
    return status;
  }
  return CheckSize("the value", change.value.size(), limits::kValueMax);
}

std::optional<std::uint32_t> ToNumber(std::string_view text) {
  std::uint32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::vector<std::string_view> SplitAtDots(std::string_view text) {
  std::vector<std::string_view> parts;
  while (true) {
    const std::size_t dot = text.find('.');
    parts.push_back(text.substr(0, dot));
    if (dot == std::string_view::npos) return parts;
    text.remove_prefix(dot + 1);
  }
}

Status NoPosition(std::string_view why) {
  return {Code::kInvalidArgument, "the text to resume from " + std::string(why) +
                                      " (give what the last page said, or nothing to begin)"};
}

}  // namespace

std::string Shown(std::string_view text) {
  return OneLine(text, kShownBytesMax);
}

Status CheckShardKey(std::string_view shard_key) {
  if (shard_key.size() < limits::kShardKeyMin) {
    return {Code::kInvalidArgument, "the shard key is empty (give it at least one byte)"};
  }
  return CheckSize("the shard key", shard_key.size(), limits::kShardKeyMax);
}

Status CheckKey(const Key& key) {
  if (Status status = CheckShardKey(key.shard_key); !status.ok()) return status;
  return CheckSize("the sort key", key.sort_key.size(), limits::kSortKeyMax);
}

Status CheckPut(const Key& key, std::string_view value, const PutOptions& options) {
  if (Status status = CheckKey(key); !status.ok()) return status;
  if (options.if_absent && options.if_version.has_value()) {
    return {Code::kInvalidArgument, "if_absent and if_version exclude each other (give one)"};
  }
  if (Status ttl = CheckTtl(options.ttl); !ttl.ok()) return ttl;
  return CheckSize("the value", value.size(), limits::kValueMax);
}

Result<std::size_t> CheckBatch(const Batch& batch) {
  if (Status status = CheckShardKey(batch.shard_key()); !status.ok()) return status;
  const std::vector<Batch::Change>& changes = batch.changes();
  if (changes.empty()) {
    return Status(Code::kInvalidArgument, "the batch is empty (give it a change)");
  }
  const auto increments = static_cast<std::size_t>(
      std::ranges::count(changes, Batch::Change::Kind::kIncrement, &Batch::Change::kind));
  const auto ranges = static_cast<std::size_t>(
      std::ranges::count(changes, Batch::Change::Kind::kDeleteRange, &Batch::Change::kind));
  for (const auto& [what, count, limit] :
       {std::tuple("changes", changes.size(), limits::kBatchOperationsMax),
        std::tuple("increments", increments, limits::kBatchIncrementsMax),
        std::tuple("deletions of ranges", ranges, limits::kBatchRangesMax)}) {
    if (count <= limit) continue;
    return Status(Code::kTooLarge, "the batch has " + std::to_string(count) + " " + what +
                                       "; the limit is " + std::to_string(limit) +
                                       " (write less at once)");
  }
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (const Status wrong = CheckChange(changes[i]); !wrong.ok()) {
      return Status(wrong.code(),
                    "change " + std::to_string(i + 1) + " of the batch: " + wrong.message());
    }
    bytes += batch.shard_key().size() + changes[i].sort_key.size() + changes[i].value.size();
    if (changes[i].kind != Batch::Change::Kind::kDeleteRange) continue;
    const ScanBounds bounds = BoundsOf(changes[i].range).value_or(ScanBounds());
    bytes += bounds.begin.size() + (bounds.end ? bounds.end->size() : 0);
  }
  if (Status status = CheckSize("the batch", bytes, limits::kBatchMax); !status.ok()) return status;
  return bytes;
}

Status CheckScan(const ScanRange& range, const ScanOptions& options) {
  if (options.limit == 0) {
    return {Code::kInvalidArgument, "the page's limit is 0 entries (give at least 1)"};
  }
  if (Status status = CheckAge(options.max_age, options.consistency); !status.ok()) return status;
  return CheckBounds(range);
}

Status CheckAge(const MaxAge& max_age, Consistency consistency) {
  if (!max_age) return {};
  if (*max_age < std::chrono::milliseconds(1) || *max_age > std::chrono::hours(24)) {
    return {Code::kInvalidArgument, "the age of a read is " + std::to_string(max_age->count()) +
                                        " ms at most (give 1 ms to one day)"};
  }
  if (consistency == Consistency::kLinearizable) return {};
  return {Code::kInvalidArgument, "max_age and kAnyReplica exclude each other (give one)"};
}

void FillKey(const Key& key, proto::Key* out) {
  out->set_shard_key(key.shard_key);
  if (!key.sort_key.empty()) out->set_sort_key(key.sort_key);
}

wire::PointRequest PointGetOf(const Key& key, const GetOptions& options) {
  return {.shard = {},
          .shard_key = key.shard_key,
          .sort_key = key.sort_key,
          .consistency = ToProto(options.consistency, options.max_age),
          .max_age_ms = options.max_age ? static_cast<std::uint32_t>(options.max_age->count()) : 0};
}

std::optional<wire::PointRequest> PointPutOf(const Key& key, std::string_view value,
                                             const PutOptions& options) {
  const bool says_more = options.if_absent || options.if_version || options.ttl || options.keep_ttl;
  if (says_more) return std::nullopt;
  wire::PointRequest point{.shard = {}, .shard_key = key.shard_key, .sort_key = key.sort_key};
  point.put.emplace().value = value;
  return point;
}

void FillPut(const Key& key, std::string_view value, const PutOptions& options,
             proto::Request* request) {
  proto::Operation* put = request->mutable_write()->add_operations();
  put->set_kind(proto::Operation::PUT);
  FillKey(key, put->mutable_key());
  put->mutable_value()->assign(value);
  FillCondition({.if_absent = options.if_absent, .if_version = options.if_version}, put);
  FillExpiry(options.ttl, options.keep_ttl, put);
}

void FillDelete(const Key& key, const DeleteOptions& options, proto::Request* request) {
  proto::Operation* erase = request->mutable_write()->add_operations();
  erase->set_kind(proto::Operation::DELETE);
  FillKey(key, erase->mutable_key());
  FillCondition({.if_version = options.if_version}, erase);
}

void FillBatch(const Batch& batch, proto::Request* request) {
  request->mutable_write()->set_return_previous(batch.returns_previous());
  for (const Batch::Change& change : batch.changes()) {
    proto::Operation* operation = request->mutable_write()->add_operations();
    operation->set_kind(ToProto(change.kind));
    operation->mutable_key()->set_shard_key(batch.shard_key());
    if (!change.sort_key.empty()) operation->mutable_key()->set_sort_key(change.sort_key);
    if (!change.value.empty()) operation->set_value(change.value);
    FillCondition(change.condition, operation);
    FillExpiry(change.ttl, change.keep_ttl, operation);
    if (change.kind == Batch::Change::Kind::kDeleteRange) {
      const std::optional<ScanBounds> bounds = BoundsOf(change.range);  // CheckBatch has seen them.
      operation->mutable_key()->set_sort_key(bounds->begin);
      if (bounds->end) operation->set_end(*bounds->end);
    }
    if (change.kind != Batch::Change::Kind::kIncrement) continue;
    proto::Increment* counter = operation->mutable_increment();
    counter->set_by(change.by);
    counter->set_initial(change.counter.initial);
    if (change.counter.floor) counter->set_floor(*change.counter.floor);
    if (change.counter.ceiling) counter->set_ceiling(*change.counter.ceiling);
  }
}

proto::Get::Consistency ToProto(Consistency consistency, const MaxAge& max_age) {
  if (max_age) return proto::Get::BOUNDED;
  return consistency == Consistency::kAnyReplica ? proto::Get::ANY_REPLICA
                                                 : proto::Get::LINEARIZABLE;
}

std::optional<ScanBounds> BoundsOf(const ScanRange& range) {
  ScanBounds bounds{std::max(range.begin, range.prefix), range.end};
  if (!range.prefix.empty()) {
    const std::optional<std::string> behind = BehindPrefix(range.prefix);
    if (behind && (!bounds.end || *behind < *bounds.end)) bounds.end = behind;
  }
  if (bounds.end && *bounds.end <= bounds.begin) return std::nullopt;
  return bounds;
}

void FillScan(std::string_view shard_key, const ScanBounds& bounds, bool reverse,
              const ScanOptions& options, proto::Request* request) {
  proto::Scan* scan = request->mutable_scan();
  scan->mutable_shard_key()->assign(shard_key);
  scan->set_begin(bounds.begin);
  if (bounds.end) scan->set_end(*bounds.end);
  scan->set_reverse(reverse);
  scan->set_entries_max(options.limit);
  scan->set_keys_only(options.keys_only);
  FillConsistency(options, scan);
}

std::string EncodePosition(const StorePosition& position, std::uint32_t shards) {
  std::string text = "1." + std::to_string(shards) + "." + std::to_string(position.shard);
  if (position.after) {
    text += "." + ToHex(position.after->shard_key) + "." + ToHex(position.after->sort_key);
  }
  return text;
}

Result<StorePosition> DecodePosition(std::string_view text, std::uint32_t shards) {
  if (text.empty()) return StorePosition{};
  const std::vector<std::string_view> parts = SplitAtDots(text);
  if ((parts.size() != 3 && parts.size() != 5) || parts[0] != "1") {
    return NoPosition("is none that a scan gave");
  }
  const std::optional<std::uint32_t> its_shards = ToNumber(parts[1]);
  const std::optional<std::uint32_t> shard = ToNumber(parts[2]);
  if (!its_shards || !shard) return NoPosition("is none that a scan gave");
  if (*its_shards != shards || *shard >= shards) {
    return NoPosition("is from a cluster of " + std::string(parts[1]) + " shards, this one has " +
                      std::to_string(shards));
  }
  StorePosition position{*shard, std::nullopt};
  if (parts.size() == 3) return position;
  std::optional<std::string> shard_key = FromHex(parts[3]);
  std::optional<std::string> sort_key = FromHex(parts[4]);
  if (!shard_key || !sort_key) return NoPosition("is none that a scan gave");
  position.after = Key(*std::move(shard_key), *std::move(sort_key));
  if (Status status = CheckKey(*position.after); !status.ok()) {
    return NoPosition("is none that a scan gave");
  }
  return position;
}

void FillScanAll(const StorePosition& position, const ScanOptions& options,
                 proto::Request* request) {
  request->set_shard(position.shard);
  proto::Scan* scan = request->mutable_scan();
  scan->set_whole_shard(true);
  if (position.after) FillKey(*position.after, scan->mutable_resume_after());
  scan->set_entries_max(options.limit);
  scan->set_keys_only(options.keys_only);
  FillConsistency(options, scan);
}

Result<Found> ToFound(proto::Entry* entry) {
  if (!entry->found()) return NoEntry();
  return Found{std::move(*entry->mutable_value()), entry->version(), TtlOf(entry->ttl_ms())};
}

Result<Found> ToFound(wire::PointResult* got) {
  if (got->version == LogIndex()) return NoEntry();
  return Found{std::move(got->value), got->version.value(), TtlOf(got->ttl_ms)};
}

Result<Version> ToVersion(const proto::Response& response) {
  if (!response.has_written()) {
    Status wrong = WrongAnswer("a write");
    return wrong.set_effect(Effect::kUnknown);
  }
  return response.written().version();
}

Result<BatchResult> ToBatchResult(const proto::Response& response) {
  const Result<Version> version = ToVersion(response);
  if (!version.ok()) return version.status();
  const auto& counters = response.written().counters();
  BatchResult result{.version = *version, .counters = {counters.begin(), counters.end()}};
  for (const proto::Entry& entry : response.written().previous()) {
    std::optional<Found>& found = result.previous.emplace_back();
    if (entry.found()) found = Found{entry.value(), entry.version(), TtlOf(entry.ttl_ms())};
  }
  return result;
}

Result<ScanPage> ToScanPage(std::string_view shard_key, const ScanRange& range,
                            proto::Response* response) {
  if (!response->has_scan_page()) return WrongAnswer("a scan");
  ScanPage page;
  page.entries.reserve(static_cast<std::size_t>(response->scan_page().entries_size()));
  for (proto::Entry& entry : *response->mutable_scan_page()->mutable_entries()) {
    page.entries.push_back(TakeEntry(&entry));
    page.entries.back().key.shard_key = shard_key;
  }
  if (!GoesOn(range, page.entries)) return WrongAnswer("a scan");
  if (!response->scan_page().more()) return page;
  if (page.entries.empty()) return WrongAnswer("a scan");
  const std::string& last = page.entries.back().key.sort_key;
  ScanRange rest = range;
  if (range.reverse) {
    rest.end = last;
    page.rest = std::move(rest);
  } else if (std::optional<std::string> next = NextSortKey(last)) {
    rest.begin = *std::move(next);
    page.rest = std::move(rest);
  }
  return page;
}

Result<ScanAllPage> ToScanAllPage(const StorePosition& from, std::uint32_t shards,
                                  proto::Response* response) {
  if (!response->has_scan_page()) return WrongAnswer("a scan");
  ScanAllPage page;
  page.entries.reserve(static_cast<std::size_t>(response->scan_page().entries_size()));
  for (proto::Entry& entry : *response->mutable_scan_page()->mutable_entries()) {
    page.entries.push_back(TakeEntry(&entry));
  }
  if (!GoesOn(from, page.entries)) return WrongAnswer("a scan");
  StorePosition next{from.shard + 1, std::nullopt};
  if (response->scan_page().more()) {
    if (page.entries.empty()) return WrongAnswer("a scan");
    next = {from.shard, page.entries.back().key};
  }
  page.more = next.shard < shards;
  if (page.more) page.resume = EncodePosition(next, shards);
  return page;
}

Status WrongAnswer(std::string_view what) {
  return {Code::kInternal, "a node answered " + std::string(what) +
                               " with something else (use programs of one release, or report it)"};
}

}  // namespace ringfort::client
