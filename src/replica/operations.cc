// What the operations of one write lead to, judged by the data and by the writes before it that are
// not stored yet.
#include <algorithm>
#include <charconv>
#include <optional>
#include <system_error>
#include <utility>

#include "replica/reader.h"
#include "replica/state_machine.h"
#include "ringfort/limits.h"
#include "storage/encoding.h"

namespace ringfort::replica {
namespace {

/// What conditions and increments may read before the rest is left to the pool.
constexpr std::size_t kReadOnLoopMax = std::size_t{1} << 20;
/// So many reads of a batch on a loop may go as far as the page cache.
constexpr std::size_t kPageCacheReadsMax = 32;

Status TooMuchForALoop() {
  return {Code::kUnavailable, "the values are too large to be read on a loop"};
}

}  // namespace

Result<Outcome> StateMachine::Decide(LogIndex index, const wire::Write& write, Batch* batch) {
  Result<Outcome> outcome = CheckConditions(index, write, batch);
  if (!outcome.ok() || outcome->code != Code::kOk) return outcome;
  const std::size_t before = batch->mutations.size();
  batch->touched_before = batch->touched_bytes;
  for (std::size_t i = 0; i < write.operations.size(); ++i) {
    Status read;
    if (write.return_previous) read = NotePrevious(write.operations[i], batch, &*outcome);
    if (read.ok() && outcome->code == Code::kOk) {
      read = Change(index, write.operations[i], batch, &*outcome);
    }
    if (!read.ok()) return read;
    if (outcome->code == Code::kOk) continue;
    batch->Undo(before);
    batch->previous.clear();
    Refusal refusal = outcome->refusal();
    refusal.operation = static_cast<std::uint32_t>(i);
    outcome->SetRefusal(refusal);
    return outcome;
  }
  return outcome;
}

Status StateMachine::NotePrevious(const wire::Operation& operation, Batch* batch,
                                  Outcome* outcome) const {
  proto::Entry& previous = batch->previous.emplace_back();
  if (operation.kind == proto::Operation::DELETE_RANGE) return {};
  const std::string key = storage::EncodeDataKey(operation.shard_key, operation.sort_key);
  const auto raw = RawValueOf(key, batch);
  if (!raw.ok()) return raw.status();
  if (!raw->has_value()) return {};
  const auto value = DecodeValueOf(key, **raw);
  if (!value.ok()) return value.status();
  if (HasExpired(value->expires_at)) return {};
  batch->touched_bytes += value->user.size();
  if (batch->touched_bytes - batch->touched_before > limits::kBatchMax) {
    outcome->code = Code::kTooLarge;
    outcome->numbers.clear();
    return {};
  }
  previous.set_found(true);
  previous.set_version(value->version.value());
  previous.mutable_value()->assign(value->user);
  if (value->expires_at != ShardTime()) {
    previous.set_ttl_ms((value->expires_at - staged_times_.shard) / 1000 + 1);
  }
  return {};
}

// Together with what it was judged by: an increment sees those before it in its write.
Status StateMachine::Change(LogIndex index, const wire::Operation& operation, Batch* batch,
                            Outcome* outcome) const {
  using Kind = storage::Mutation::Kind;
  if (operation.kind == proto::Operation::CHECK) return {};
  if (operation.kind == proto::Operation::DELETE_RANGE) {
    storage::KeyRange range =
        storage::SortKeyRange(operation.shard_key, operation.sort_key, operation.end);
    // Only a faulty primary proposes such a one. A store would fail on it, at each replay again.
    if (range.end <= range.begin) return {};
    batch->mutations.push_back({Kind::kDeleteRange, std::move(range.begin), std::move(range.end)});
    ++batch->deleted_ranges;
    return {};
  }
  std::string key = storage::EncodeDataKey(operation.shard_key, operation.sort_key);
  if (operation.kind == proto::Operation::DELETE) {
    batch->mutations.push_back({Kind::kDelete, std::move(key), {}});
    return {};
  }
  const bool puts = operation.kind == proto::Operation::PUT;
  std::optional<std::string> raw;
  std::optional<storage::Value> old;
  if (!puts || (operation.expiry && operation.expiry->keep)) {
    auto read = RawValueOf(key, batch);
    if (!read.ok()) return read.status();
    raw = *std::move(read);
  }
  if (raw) {
    const auto value = DecodeValueOf(key, *raw);
    if (!value.ok()) return value.status();
    if (!HasExpired(value->expires_at)) old = *value;
  }
  std::string number;
  std::string_view value = operation.value;
  if (operation.kind == proto::Operation::TOUCH) {
    if (!old) {
      outcome->code = Code::kNotFound;
      outcome->numbers.clear();
      return {};
    }
    value = old->user;
    // A small command must not stand for any number of large values in memory.
    batch->touched_bytes += value.size();
    if (batch->touched_bytes - batch->touched_before > limits::kBatchMax) {
      outcome->code = Code::kTooLarge;
      outcome->numbers.clear();
      return {};
    }
  } else if (!puts) {
    const std::optional<std::int64_t> next =
        Increment(operation.increment.value_or(wire::Increment()), old ? &*old : nullptr, outcome);
    if (!next) return {};
    outcome->numbers.push_back(*next);
    number = std::to_string(*next);
    value = number;
  }
  const ShardTime expires_at = ExpiryOf(operation, old ? &*old : nullptr);
  // A put's value stays where it is, in its entry, until the data take it.
  const std::string_view own = puts ? std::string_view() : value;
  batch->mutations.push_back({Kind::kPut, std::move(key),
                              storage::EncodeValue(index, own, expires_at),
                              value.substr(own.size()), puts ? batch->entry : nullptr});
  return {};
}

std::optional<std::int64_t> StateMachine::Increment(const wire::Increment& counter,
                                                    const storage::Value* old, Outcome* outcome) {
  std::int64_t now = counter.initial;
  const auto refuse = [outcome](Refusal::Why why, std::int64_t is) {
    outcome->code = Code::kConditionFailed;
    outcome->SetRefusal({.why = why, .counter = is});
    return std::nullopt;
  };
  if (old != nullptr) {
    const std::string_view text = old->user;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), now);
    if (error != std::errc() || end != text.data() + text.size()) {
      return refuse(Refusal::Why::kNoCounter, 0);
    }
  }
  std::int64_t next = 0;
  const bool passes = __builtin_add_overflow(now, counter.by, &next) ||
                      (counter.by < 0 && counter.floor && next < *counter.floor) ||
                      (counter.by > 0 && counter.ceiling && next > *counter.ceiling);
  if (passes) return refuse(Refusal::Why::kLimit, now);
  return next;
}

ShardTime StateMachine::ExpiryOf(const wire::Operation& operation,
                                 const storage::Value* old) const {
  const bool counts = operation.kind == proto::Operation::INCREMENT;
  const bool keeps = operation.expiry ? operation.expiry->keep : counts;
  if (old != nullptr && keeps) return old->expires_at;
  const std::uint64_t ttl_ms = operation.expiry ? operation.expiry->ttl_ms : 0;
  return ttl_ms == 0 ? ShardTime() : staged_times_.shard + ttl_ms * 1000;
}

Result<Outcome> StateMachine::CheckConditions(LogIndex index, const wire::Write& write,
                                              Batch* batch) const {
  Outcome outcome{Code::kOk, index};
  for (std::size_t i = 0; i < write.operations.size(); ++i) {
    const wire::Operation& operation = write.operations[i];
    const wire::Condition& condition = operation.condition;
    if (condition.kind == proto::Condition::NONE) continue;
    const auto version =
        VersionOf(storage::EncodeDataKey(operation.shard_key, operation.sort_key), batch);
    if (!version.ok()) return version.status();
    const bool is_absent = *version == LogIndex();
    const bool holds = condition.kind == proto::Condition::IF_ABSENT ? is_absent
                       : condition.kind == proto::Condition::IF_PRESENT
                           ? !is_absent
                           : *version == LogIndex(condition.version);
    if (holds) continue;
    outcome = {Code::kConditionFailed, *version};
    outcome.SetRefusal({.operation = static_cast<std::uint32_t>(i)});
    break;
  }
  return outcome;
}

void StateMachine::Batch::Index() {
  for (; indexed < mutations.size(); ++indexed) {
    if (mutations[indexed].kind == storage::Mutation::Kind::kDeleteRange) {
      ranges.push_back(indexed);
      before.emplace_back();
      continue;
    }
    const auto [place, is_first] = last_of.try_emplace(mutations[indexed].key, indexed);
    before.push_back(is_first ? std::nullopt : std::optional(place->second));
    place->second = indexed;
  }
}

void StateMachine::Batch::Undo(std::size_t count) {
  for (; indexed > count; --indexed) {
    const std::string& key = mutations[indexed - 1].key;
    if (!ranges.empty() && ranges.back() == indexed - 1) {
      ranges.pop_back();
    } else if (before.back()) {
      last_of[key] = *before.back();
    } else {
      last_of.erase(key);
    }
    before.pop_back();
  }
  mutations.resize(count);
}

bool StateMachine::Batch::IsInDeletedRange(const std::string& key) const {
  if (ranges.empty()) return false;
  const auto own = last_of.find(key);
  return std::ranges::any_of(ranges, [&](std::size_t at) {
    const storage::Mutation& range = mutations[at];
    return (own == last_of.end() || own->second < at) && range.key <= key && key < range.value;
  });
}

Result<std::optional<std::string>> StateMachine::RawValueOf(const std::string& raw_key,
                                                            Batch* batch) const {
  batch->Index();
  if (batch->IsInDeletedRange(raw_key)) return std::optional<std::string>();
  const auto is_too_much = [batch] {
    return batch->depth == storage::ReadDepth::kMemory && batch->read_bytes > kReadOnLoopMax;
  };
  if (is_too_much()) return TooMuchForALoop();
  if (const auto own = batch->last_of.find(raw_key); own != batch->last_of.end()) {
    const storage::Mutation& mutation = batch->mutations[own->second];
    if (mutation.kind == storage::Mutation::Kind::kDelete) return std::optional<std::string>();
    if (HasExpired(storage::DecodeValue(mutation.value)->expires_at)) {
      return std::optional<std::string>();
    }
    batch->read_bytes += mutation.value_bytes();
    return std::optional(mutation.WholeValue());
  }
  // What has ended counts against no bound of a write, so it is not read again and again.
  if (const auto known = batch->known.find(raw_key);
      known != batch->known.end() && HasExpired(known->second.expires_at)) {
    return std::optional<std::string>();
  }
  std::optional<std::string> stored;
  storage::ReadDepth depth = batch->depth;
  if (++batch->reads <= kPageCacheReadsMax) depth = std::max(depth, storage::ReadDepth::kPageCache);
  const Result<bool> found =
      data_->Read(raw_key, depth, [&](std::string_view value, std::string_view rest) {
        batch->read_bytes += value.size() + rest.size();
        if (!is_too_much()) stored = Concatenate(value, rest);
      });
  if (!found.ok()) return found.status();
  if (!*found) return stored;
  if (!stored) return TooMuchForALoop();
  if (const auto value = storage::DecodeValue(*stored);
      value.ok() && HasExpired(value->expires_at)) {
    batch->known.emplace(raw_key, Batch::Known{value->version, value->expires_at});
  }
  return stored;
}

Result<LogIndex> StateMachine::VersionOf(const std::string& raw_key, Batch* batch) const {
  batch->Index();
  if (batch->IsInDeletedRange(raw_key)) return LogIndex();
  const auto version_now = [this](const Batch::Known& known) {
    return HasExpired(known.expires_at) ? LogIndex() : known.version;
  };
  if (const auto own = batch->last_of.find(raw_key); own != batch->last_of.end()) {
    const storage::Mutation& mutation = batch->mutations[own->second];
    if (mutation.kind == storage::Mutation::Kind::kDelete) return LogIndex();
    // Its first part says both: the rest is not copied.
    const storage::Value staged = storage::DecodeValue(mutation.value).value();
    return version_now({staged.version, staged.expires_at});
  }
  if (const auto known = batch->known.find(raw_key); known != batch->known.end()) {
    return version_now(known->second);
  }
  const auto raw = RawValueOf(raw_key, batch);
  if (!raw.ok()) return raw.status();
  Batch::Known known;
  if (raw->has_value()) {
    const auto value = DecodeValueOf(raw_key, **raw);
    if (!value.ok()) return value.status();
    known = {value->version, value->expires_at};
  }
  batch->known.emplace(raw_key, known);
  return version_now(known);
}

}  // namespace ringfort::replica
