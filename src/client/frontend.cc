#include "client/frontend.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "client/messages.h"
#include "ring/hash_ring.h"

namespace ringfort::client {
namespace {

constexpr Timeout kTimeoutMax = std::chrono::hours(24);
/// Keys in one request. A shard's keys beyond that go in further requests, in parallel.
constexpr std::size_t kKeysPerRequest = 256;

std::size_t SizeOf(const Key& key) {
  return key.shard_key.size() + key.sort_key.size();
}

/// Of GetOptions or ScanOptions.
template <typename Options>
Call::Target ReadTarget(const Options& options) {
  const bool any = options.consistency == Consistency::kAnyReplica || options.max_age.has_value();
  return any ? Call::Target::kAnyReplica : Call::Target::kPrimary;
}

}  // namespace

Frontend::Frontend(env::Loop& loop, Engine& engine, const Options& options)
    : loop_(loop),
      engine_(engine),
      options_(options),
      pool_(engine.pool()),
      intake_(loop, [&engine](std::unique_ptr<Call> call) { engine.Start(std::move(call)); }) {}

std::uint32_t Frontend::ShardOf(std::string_view shard_key) const {
  return ring::ShardOf(shard_key, options_.shards).value();
}

// ---- Handing over.

Status Frontend::SetDeadline(Timeout timeout, Call* call) const {
  if (timeout.count() < 0 || timeout > kTimeoutMax) {
    return {Code::kInvalidArgument, "the timeout is " + std::to_string(timeout.count()) +
                                        " ms (give 1 ms to one day, or 0 for the client's own)"};
  }
  call->timeout = timeout.count() == 0 ? options_.timeout : Duration(timeout);
  call->deadline = loop_.Now() + call->timeout;
  return {};
}

Status Frontend::SetTrace(const TraceParent& trace, Call* call) {
  if (trace.text().empty()) return {};
  Result<CallTrace> parsed = ParseTrace(trace.text());
  if (!parsed.ok()) return parsed.status();
  call->trace = std::make_unique<CallTrace>(*std::move(parsed));
  return {};
}

Status Frontend::Reserve(std::size_t bytes) {
  // Else calls that are only refused would look like calls under way, to Drain.
  if (Status refusal = intake_.refusal(); !refusal.ok()) return refusal;
  const std::size_t before = pending_bytes_.fetch_add(bytes, std::memory_order_relaxed);
  if (before + bytes <= options_.pending_bytes_max) return {};
  Release(bytes);
  if (bytes > options_.pending_bytes_max) {  // To wait would not help.
    return {Code::kTooLarge, "the call would hold " + std::to_string(bytes) +
                                 " bytes, and all together may hold " +
                                 std::to_string(options_.pending_bytes_max) +
                                 " (give fewer entries at once, or raise pending_bytes_max)"};
  }
  return {Code::kOverloaded, "calls without an answer hold " + std::to_string(before) + " of " +
                                 std::to_string(options_.pending_bytes_max) +
                                 " bytes (wait for some, or raise pending_bytes_max)"};
}

void Frontend::StartAll(Calls* calls) {
  for (std::unique_ptr<Call>& call : *calls) engine_.Start(std::move(call));
  calls->clear();
}

void Frontend::TakeNoMore() {
  intake_.RefuseFromNowOn(
      {Code::kCancelled, "the client was drained and takes no more calls (make another client)"});
}

void Frontend::Close() {
  intake_.RefuseFromNowOn({Code::kCancelled, "the client is shutting down"});
  engine_.Shutdown();
  intake_.Flush();
}

// ---- The data API.

void Frontend::Get(const Key& key, const GetOptions& options, Callback<Result<Found>> callback) {
  auto call = pool_->Make();
  Status status = CheckKey(key);
  if (status.ok()) status = CheckAge(options.max_age, options.consistency);
  if (status.ok()) status = SetTiming(options, call.get());
  if (!status.ok()) return callback(std::move(status));
  call->target = ReadTarget(options);
  call->request.set_shard(ShardOf(key.shard_key));
  if (call->trace == nullptr) {
    call->point.emplace(PointGetOf(key, options));
  } else {
    proto::Get* get = call->request.mutable_get();
    FillKey(key, get->add_keys());
    FillConsistency(options, get);
  }
  Start(std::move(call), SizeOf(key), [callback = std::move(callback)](wire::Answer&& answer) {
    if (answer.point) return callback(ToFound(&*answer.point));
    if (!answer.ok()) return callback(answer.status());
    proto::Response& response = *answer;
    if (response.got().entries_size() != 1) return callback(WrongAnswer("a get"));
    callback(ToFound(response.mutable_got()->mutable_entries(0)));
  });
}

void Frontend::Put(const Key& key, std::string_view value, const PutOptions& options,
                   Callback<Result<Version>> callback) {
  auto call = pool_->Make();
  Status status = CheckPut(key, value, options);
  if (status.ok()) status = SetTiming(options, call.get());
  if (!status.ok()) return callback(std::move(status));
  MakeWrite(options.at_least_once, call.get());
  call->request.set_shard(ShardOf(key.shard_key));
  if (const auto point = PointPutOf(key, value, options); point && call->trace == nullptr) {
    call->point.emplace(*point);
  } else {
    FillPut(key, value, options, &call->request);
  }
  Start(std::move(call), SizeOf(key) + value.size(),
        [callback = std::move(callback)](const wire::Answer& answer) {
          if (answer.point) return callback(answer.point->version.value());
          callback(answer.ok() ? ToVersion(answer.value()) : answer.status());
        });
}

void Frontend::Delete(const Key& key, const DeleteOptions& options,
                      Callback<Result<Version>> callback) {
  auto call = pool_->Make();
  Status status = CheckKey(key);
  if (status.ok()) status = SetTiming(options, call.get());
  if (!status.ok()) return callback(std::move(status));
  MakeWrite(options.at_least_once, call.get());
  call->request.set_shard(ShardOf(key.shard_key));
  FillDelete(key, options, &call->request);
  Start(std::move(call), SizeOf(key),
        [callback = std::move(callback)](const Result<proto::Response>& answer) {
          callback(answer.ok() ? ToVersion(answer.value()) : answer.status());
        });
}

void Frontend::Increment(const Key& key, std::int64_t by, const IncrementOptions& options,
                         Callback<Result<std::int64_t>> callback) {
  Batch batch(key.shard_key);
  batch.Increment(key.sort_key, by, options.counter, options.ttl, options.renew_ttl);
  Write(batch,
        {.timeout = options.timeout,
         .stop = options.stop,
         .at_least_once = options.at_least_once,
         .trace = options.trace},
        [callback = std::move(callback)](const Result<BatchResult>& written) {
          if (!written.ok()) return callback(written.status());
          if (written.value().counters.size() != 1) {
            return callback(WrongAnswer("an increment").set_effect(Effect::kUnknown));
          }
          callback(written.value().counters[0]);
        });
}

void Frontend::Touch(const Key& key, TimeToLive ttl, const CallOptions& options,
                     Callback<Result<Version>> callback) {
  Batch batch(key.shard_key);
  batch.Touch(key.sort_key, ttl);
  Write(batch, options, [callback = std::move(callback)](const Result<BatchResult>& written) {
    callback(written.ok() ? Result<Version>(written->version) : written.status());
  });
}

void Frontend::DeleteRange(std::string_view shard_key, const ScanRange& range,
                           const CallOptions& options, Callback<Result<Version>> callback) {
  Batch batch{std::string(shard_key)};
  batch.DeleteRange(range);
  Write(batch, options, [callback = std::move(callback)](const Result<BatchResult>& written) {
    callback(written.ok() ? Result<Version>(written->version) : written.status());
  });
}

void Frontend::Write(const Batch& batch, const CallOptions& options,
                     Callback<Result<BatchResult>> callback) {
  auto call = pool_->Make();
  const Result<std::size_t> bytes = CheckBatch(batch);
  Status status = bytes.status();
  if (status.ok()) status = SetTiming(options, call.get());
  if (!status.ok()) return callback(std::move(status));
  MakeWrite(options.at_least_once, call.get());
  call->request.set_shard(ShardOf(batch.shard_key()));
  FillBatch(batch, &call->request);
  Start(std::move(call), *bytes,
        [callback = std::move(callback)](const Result<proto::Response>& answer) {
          callback(answer.ok() ? ToBatchResult(answer.value()) : answer.status());
        });
}

void Frontend::Scan(std::string_view shard_key, const ScanRange& range, const ScanOptions& options,
                    Callback<Result<ScanPage>> callback) {
  auto call = pool_->Make();
  Status status = CheckShardKey(shard_key);
  if (status.ok()) status = CheckScan(range, options);
  if (status.ok()) status = SetTiming(options, call.get());
  if (!status.ok()) return callback(std::move(status));
  const std::optional<ScanBounds> bounds = BoundsOf(range);
  if (!bounds) return callback(ScanPage{});
  call->target = ReadTarget(options);
  call->request.set_shard(ShardOf(shard_key));
  FillScan(shard_key, *bounds, range.reverse, options, &call->request);
  Start(std::move(call), shard_key.size(),
        [shard_key = std::string(shard_key), range,
         callback = std::move(callback)](Result<proto::Response>&& answer) {
          if (!answer.ok()) return callback(answer.status());
          callback(ToScanPage(shard_key, range, &*answer));
        });
}

void Frontend::ScanAll(std::string_view resume, const ScanOptions& options,
                       Callback<Result<ScanAllPage>> callback) {
  auto call = pool_->Make();
  Result<StorePosition> position = DecodePosition(resume, options_.shards);
  Status status = position.status();
  if (status.ok()) status = CheckScan({}, options);
  if (status.ok()) status = SetTiming(options, call.get());
  if (!status.ok()) return callback(std::move(status));
  call->target = ReadTarget(options);
  if (options.node != 0 && options.consistency == Consistency::kAnyReplica) {
    call->target = Call::Target::kNode;
    call->node = NodeId(options.node);
  }
  FillScanAll(*position, options, &call->request);
  Start(std::move(call), resume.size(),
        [from = *std::move(position), shards = options_.shards,
         callback = std::move(callback)](Result<proto::Response>&& answer) {
          if (!answer.ok()) return callback(answer.status());
          callback(ToScanAllPage(from, shards, &*answer));
        });
}

// ---- MultiGet: one request for each shard.

/// Changed by the calling thread until the requests are handed over, then on the loop.
struct Frontend::MultiGetState {
  std::vector<Key> keys;
  GetOptions options;
  /// Its deadline, and what may stop it.
  Call timing;
  std::size_t bytes = 0;
  std::vector<Result<Found>> results;
  std::size_t calls_left = 0;
  Callback<std::vector<Result<Found>>> callback;
};

void Frontend::MultiGet(const std::vector<Key>& keys, const GetOptions& options,
                        Callback<std::vector<Result<Found>>> callback) {
  auto state = std::make_shared<MultiGetState>();
  Status status = SetTiming(options, &state->timing);
  if (status.ok()) status = CheckAge(options.max_age, options.consistency);
  state->bytes = keys.size() * sizeof(Key) + kCallBytes;
  for (const Key& key : keys) state->bytes += 2 * SizeOf(key);
  if (status.ok()) status = Reserve(state->bytes);
  if (!status.ok()) return callback(std::vector<Result<Found>>(keys.size(), status));
  state->keys = keys;
  state->options = options;
  state->callback = std::move(callback);
  state->results.assign(keys.size(), Status(Code::kInternal, "the key was not asked for"));

  std::map<std::uint32_t, std::vector<std::uint32_t>> open;  // By shard: places in `keys`.
  Calls calls;
  for (std::uint32_t i = 0; i < keys.size(); ++i) {
    if (Status wrong = CheckKey(keys[i]); !wrong.ok()) {
      state->results[i] = std::move(wrong);
      continue;
    }
    std::vector<std::uint32_t>& places = open[ShardOf(keys[i].shard_key)];
    places.push_back(i);
    if (places.size() < kKeysPerRequest) continue;
    calls.push_back(MakeMultiGetCall(state, std::exchange(places, {})));
  }
  for (auto& [shard, places] : open) {
    if (!places.empty()) calls.push_back(MakeMultiGetCall(state, std::move(places)));
  }
  HandOverParts(state, calls);
}

std::unique_ptr<Call> Frontend::MakeMultiGetCall(const std::shared_ptr<MultiGetState>& state,
                                                 std::vector<std::uint32_t> places) {
  auto call = pool_->Make();
  call->target = ReadTarget(state->options);
  call->TakeTiming(state->timing);
  call->is_divisible = places.size() > 1;
  call->request.set_shard(ShardOf(state->keys[places.front()].shard_key));
  proto::Get* get = call->request.mutable_get();
  for (std::uint32_t place : places) {
    FillKey(state->keys[place], get->add_keys());
    call->bytes += SizeOf(state->keys[place]);
  }
  call->refuse_when_busy = options_.when_busy == WhenBusy::kRefuse;
  FillConsistency(state->options, get);
  call->done = [this, state, places = std::move(places)](Result<proto::Response>&& answer) {
    OnMultiGetAnswer(state, places, std::move(answer));
  };
  return call;
}

void Frontend::OnMultiGetAnswer(const std::shared_ptr<MultiGetState>& state,
                                std::vector<std::uint32_t> places,
                                Result<proto::Response>&& answer) {
  if (places.size() > 1 && state->timing.Divides(answer.status(), loop_.Now())) {
    // The values together are more than one message holds, or a key is forbidden: ask for each
    // half.
    const auto middle = places.begin() + static_cast<std::ptrdiff_t>(places.size() / 2);
    ++state->calls_left;
    Calls halves;
    halves.push_back(MakeMultiGetCall(state, {places.begin(), middle}));
    halves.push_back(MakeMultiGetCall(state, {middle, places.end()}));
    return StartAll(&halves);
  }
  if (answer.ok() && answer.value().got().entries_size() != static_cast<int>(places.size())) {
    answer = WrongAnswer("a get of many keys");
  }
  for (std::size_t i = 0; i < places.size(); ++i) {
    Result<Found>& result = state->results[places[i]];
    if (!answer.ok()) {
      result = answer.status();
    } else {
      result = ToFound(answer->mutable_got()->mutable_entries(static_cast<int>(i)));
    }
  }
  if (--state->calls_left > 0) return;
  Release(state->bytes);
  state->callback(std::move(state->results));
}

}  // namespace ringfort::client
