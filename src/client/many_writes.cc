// Puts and deletes of many keys: those of one shard go into writes of many operations, which cost
// little more than one. No two of them have to do with each other.
#include <chrono>
#include <map>
#include <utility>

#include "client/frontend.h"
#include "client/messages.h"

namespace ringfort::client {
namespace {

/// Of one write: more saves little, and a write is answered as a whole.
constexpr std::size_t kOperationsPerWrite = 256;
constexpr std::size_t kBytesPerWrite = std::size_t{64} << 10;
/// What an entry takes besides its key and value, roughly.
constexpr std::size_t kEntryBytes = 64;

std::size_t BytesOf(const Entry& entry) {
  return entry.key.shard_key.size() + entry.key.sort_key.size() + entry.value.size();
}

}  // namespace

/// Changed by the calling thread until the writes are handed over, then on the loop.
struct Frontend::ManyWrites {
  std::vector<Entry> entries;
  bool deletes = false;
  bool at_least_once = false;
  /// Its deadline, and what may stop it.
  Call timing;
  std::size_t bytes = 0;
  std::vector<Result<Version>> results;
  std::size_t calls_left = 0;
  Callback<std::vector<Result<Version>>> callback;
};

void Frontend::PutMany(const std::vector<Entry>& entries, const CallOptions& options,
                       Callback<std::vector<Result<Version>>> callback) {
  WriteMany(entries, /*deletes=*/false, options, std::move(callback));
}

void Frontend::DeleteMany(const std::vector<Key>& keys, const CallOptions& options,
                          Callback<std::vector<Result<Version>>> callback) {
  std::vector<Entry> entries;
  entries.reserve(keys.size());
  for (const Key& key : keys) entries.push_back({key, {}});
  WriteMany(std::move(entries), /*deletes=*/true, options, std::move(callback));
}

void Frontend::WriteMany(std::vector<Entry> entries, bool deletes, const CallOptions& options,
                         Callback<std::vector<Result<Version>>> callback) {
  auto state = std::make_shared<ManyWrites>();
  Status status = SetTiming(options, &state->timing);
  // Held here and in the requests.
  for (const Entry& entry : entries) state->bytes += kEntryBytes + 2 * BytesOf(entry);
  if (status.ok()) status = Reserve(state->bytes);
  if (!status.ok()) return callback(std::vector<Result<Version>>(entries.size(), status));
  state->deletes = deletes;
  state->at_least_once = options.at_least_once;
  state->callback = std::move(callback);
  state->results.assign(entries.size(), Status(Code::kInternal, "the entry was not written"));
  state->entries = std::move(entries);

  struct Open {
    std::vector<std::uint32_t> places;
    std::size_t bytes = 0;
  };
  std::map<std::uint32_t, Open> by_shard;
  Calls calls;
  for (std::uint32_t i = 0; i < state->entries.size(); ++i) {
    const Entry& entry = state->entries[i];
    if (Status wrong = CheckPut(entry.key, entry.value, {.ttl = entry.ttl}); !wrong.ok()) {
      state->results[i] = std::move(wrong);
      continue;
    }
    Open& open = by_shard[ShardOf(entry.key.shard_key)];
    const std::size_t bytes = BytesOf(entry);
    const bool full =
        open.places.size() == kOperationsPerWrite || open.bytes + bytes > kBytesPerWrite;
    if (full && !open.places.empty()) {
      calls.push_back(MakeManyWritesCall(state, std::exchange(open.places, {})));
      open.bytes = 0;
    }
    open.places.push_back(i);
    open.bytes += bytes;
  }
  for (auto& [shard, open] : by_shard) {
    if (!open.places.empty()) calls.push_back(MakeManyWritesCall(state, std::move(open.places)));
  }
  HandOverParts(state, calls);
}

std::unique_ptr<Call> Frontend::MakeManyWritesCall(const std::shared_ptr<ManyWrites>& state,
                                                   std::vector<std::uint32_t> places) {
  auto call = pool_->Make();
  MakeWrite(state->at_least_once, call.get());
  call->TakeTiming(state->timing);
  call->is_divisible = places.size() > 1;
  call->refuse_when_busy = options_.when_busy == WhenBusy::kRefuse;
  call->request.set_shard(ShardOf(state->entries[places.front()].key.shard_key));
  for (const std::uint32_t place : places) {
    const Entry& entry = state->entries[place];
    if (state->deletes) {
      FillDelete(entry.key, {}, &call->request);
    } else {
      FillPut(entry.key, entry.value, {.ttl = entry.ttl}, &call->request);
    }
    call->bytes += BytesOf(entry);
  }
  call->done = [this, state, places = std::move(places)](const Result<proto::Response>& answer) {
    OnManyWritesAnswer(state, places, answer.ok() ? ToVersion(answer.value()) : answer.status());
  };
  return call;
}

void Frontend::OnManyWritesAnswer(const std::shared_ptr<ManyWrites>& state,
                                  const std::vector<std::uint32_t>& places,
                                  const Result<Version>& answer) {
  if (places.size() > 1 && state->timing.Divides(answer.status(), loop_.Now())) {
    // The cluster is at a feature level without such writes, or a key is forbidden: one by one.
    Calls calls;
    for (const std::uint32_t place : places) calls.push_back(MakeManyWritesCall(state, {place}));
    state->calls_left += calls.size() - 1;
    return StartAll(&calls);
  }
  for (const std::uint32_t place : places) state->results[place] = answer;
  if (--state->calls_left > 0) return;
  Release(state->bytes);
  state->callback(std::move(state->results));
}

}  // namespace ringfort::client
