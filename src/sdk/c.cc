// The C interface. Each call is an Async call of ringfort::Client whose answer many may wait for.
#include "ringfort/c.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/fork_mark.h"
#include "net/notification.h"
#include "ringfort/client.h"
#include "ringfort/version.h"
#include "sdk/c_answer.h"
#include "sdk/c_arguments.h"

using ringfort::Code;
using ringfort::Effect;
using ringfort::Result;
using ringfort::Status;
using namespace ringfort::sdk;  // The C functions must stand outside of every namespace.

static_assert(RINGFORT_OK == static_cast<int>(Code::kOk) &&
              RINGFORT_UNAVAILABLE == static_cast<int>(Code::kUnavailable) &&
              RINGFORT_INTERNAL == static_cast<int>(Code::kInternal) &&
              RINGFORT_EFFECT_UNKNOWN == static_cast<int>(Effect::kUnknown));

struct ringfort_client {
  struct Token {
    std::mutex mutex;
    std::string text;
  };

  std::shared_ptr<Token> token;
  /// Shared by its calls: a mark takes a page of memory.
  std::shared_ptr<const ringfort::ForkMark> fork_mark = std::make_shared<ringfort::ForkMark>();
  /// Last: its end runs callbacks, which may use the others.
  ringfort::Client client;
};

struct ringfort_batch {
  ringfort::Batch batch;
  /// Of the first change that makes no sense.
  Status status = {};
};

namespace {

/// How many callbacks this thread is in.
thread_local int callbacks_here = 0;

/// Shared by the handle and the call under way.
class Future {
 public:
  using Callback = void (*)(const ringfort_answer*, void*);

  /// `fork_mark`: of the client whose thread brings the answer; null where it comes at once.
  explicit Future(std::shared_ptr<const ringfort::ForkMark> fork_mark)
      : fork_mark_(std::move(fork_mark)) {}

  void Set(ringfort_answer answer) {
    Callback callback = nullptr;
    {
      const std::lock_guard lock(mutex_);
      answer_ = std::move(answer);
      callback = callback_;
      ended_.Notify();
    }
    if (callback != nullptr) Call(callback, answer_, context_);
  }

  const ringfort_answer* Wait() {
    if (in_child()) return &InChild();
    if (!ended_.is_notified() && callbacks_here > 0) return &InsideCallback();
    ended_.Wait();
    return &answer_;
  }

  /// Whether Wait returns at once now.
  bool WaitFor(std::chrono::milliseconds most) {
    return in_child() || callbacks_here > 0 || ended_.WaitFor(most);
  }

  void Then(Callback callback, void* context) {
    if (in_child()) return Call(callback, InChild(), context);
    {
      const std::lock_guard lock(mutex_);
      if (!ended_.is_notified()) {
        callback_ = callback;
        context_ = context;
        return;
      }
    }
    Call(callback, answer_, context);
  }

 private:
  [[nodiscard]] bool in_child() const { return fork_mark_ != nullptr && fork_mark_->in_child(); }
  static const ringfort_answer& InChild() {
    static const ringfort_answer answer{
        Status(Code::kInvalidArgument,
               "this process was forked from the one that began the call, whose answer comes there "
               "(connect a client of its own after fork)",
               Effect::kUnknown)};
    return answer;
  }
  static const ringfort_answer& InsideCallback() {
    static const ringfort_answer answer{
        Status(Code::kInvalidArgument,
               "a callback waits for a call that has not ended, perhaps for ever (give that call a "
               "callback of its own)",
               Effect::kUnknown)};
    return answer;
  }

  static void Call(Callback callback, const ringfort_answer& answer, void* context) {
    ringfort::net::WakeBatch::Flush();  // It may need a lock that a waiting thread holds.
    ++callbacks_here;
    callback(&answer, context);
    --callbacks_here;
  }

  const std::shared_ptr<const ringfort::ForkMark> fork_mark_;
  std::mutex mutex_;
  ringfort::net::Notification ended_;
  /// Constant once `ended_`.
  ringfort_answer answer_;
  Callback callback_ = nullptr;
  void* context_ = nullptr;
};

}  // namespace

struct ringfort_call {
  std::shared_ptr<Future> future;
};

namespace {

/// Begins a call of `client`, or of none: `start` gets the options and the callback to give to the
/// Async call.
template <typename Start>
ringfort_call* Begin(const ringfort_client* client, const ringfort_options* given,
                     std::uint32_t known_flags, Start start) {
  const bool is_forked = client != nullptr && client->fork_mark->in_child();
  auto* call = new ringfort_call{
      std::make_shared<Future>(client == nullptr || is_forked ? nullptr : client->fork_mark)};
  const Result<ringfort_options> options =
      is_forked ? Status(Code::kInvalidArgument,
                         "this process was forked from the one that connected the client (connect "
                         "a client of its own after fork)")
                : Read(given, known_flags);
  if (!options.ok()) {
    call->future->Set(AnswerOf(options.status()));
    return call;
  }
  start(*options,
        [future = call->future](auto result) { future->Set(AnswerOf(std::move(result))); });
  return call;
}

/// A change of a batch whose options make no sense is kept as an error of the whole.
template <typename Add>
void AddTo(ringfort_batch* batch, const ringfort_options* given, std::uint32_t known_flags,
           Add add) {
  const Result<ringfort_options> options = Read(given, known_flags);
  if (options.ok()) {
    add(*options);
  } else if (batch->status.ok()) {
    batch->status = options.status();
  }
}

constexpr std::uint32_t kConditions =
    RINGFORT_IF_ABSENT | RINGFORT_IF_PRESENT | RINGFORT_IF_VERSION;
constexpr std::uint32_t kWrites = RINGFORT_AT_LEAST_ONCE;
constexpr std::uint32_t kCounters = RINGFORT_FLOOR | RINGFORT_CEILING | RINGFORT_RENEW_TTL;
constexpr std::uint32_t kScans = RINGFORT_ANY_REPLICA | RINGFORT_KEYS_ONLY;

}  // namespace

// Calls.

ringfort_call* ringfort_connect(const char* seeds, const ringfort_options* options,
                                ringfort_client** client) {
  *client = nullptr;
  return Begin(nullptr, options, RINGFORT_NO_BATCHING,
               [&](const ringfort_options& read, auto done) {
                 ringfort::ClientOptions wanted;
                 std::string_view rest = seeds == nullptr ? "" : seeds;
                 while (!rest.empty()) {
                   const std::size_t comma = std::min(rest.find(','), rest.size());
                   if (comma > 0) wanted.seeds.emplace_back(rest.substr(0, comma));
                   rest.remove_prefix(std::min(comma + 1, rest.size()));
                 }
                 if (read.timeout_ms != 0) wanted.timeout = TimeoutOf(read);
                 wanted.batch_writes = (read.flags & RINGFORT_NO_BATCHING) == 0;
                 if (read.tls != nullptr) wanted.tls = read.tls;
                 const auto token = std::make_shared<ringfort_client::Token>();
                 if (read.token != nullptr) {
                   token->text = read.token;
                   wanted.token = [token] {
                     const std::lock_guard lock(token->mutex);
                     return token->text;
                   };
                 }
                 Result<ringfort::Client> connected = ringfort::Client::Connect(std::move(wanted));
                 const Status status = connected.status();
                 if (status.ok())
                   *client = new ringfort_client{.token = token, .client = *std::move(connected)};
                 done(status);
               });
}

void ringfort_set_token(ringfort_client* client, const char* token) {
  if (client == nullptr || token == nullptr || client->fork_mark->in_child()) return;
  const std::lock_guard lock(client->token->mutex);
  client->token->text = token;
}

void ringfort_close(ringfort_client* client) {
  delete client;
}

ringfort_call* ringfort_get(ringfort_client* client, ringfort_key key,
                            const ringfort_options* options) {
  return Begin(client, options, RINGFORT_ANY_REPLICA, [&](const ringfort_options& read, auto done) {
    client->client.AsyncGet(KeyOf(key), GetOf(read), done);
  });
}

ringfort_call* ringfort_put(ringfort_client* client, ringfort_key key, ringfort_bytes value,
                            const ringfort_options* options) {
  return Begin(client, options,
               RINGFORT_IF_ABSENT | RINGFORT_IF_VERSION | RINGFORT_KEEP_TTL | kWrites,
               [&](const ringfort_options& read, auto done) {
                 client->client.AsyncPut(KeyOf(key), ViewOf(value),
                                         {.timeout = TimeoutOf(read),
                                          .if_absent = ConditionOf(read).if_absent,
                                          .if_version = VersionOf(read),
                                          .ttl = TtlOf(read),
                                          .keep_ttl = (read.flags & RINGFORT_KEEP_TTL) != 0,
                                          .at_least_once = IsLoose(read)},
                                         done);
               });
}

ringfort_call* ringfort_delete(ringfort_client* client, ringfort_key key,
                               const ringfort_options* options) {
  return Begin(client, options, RINGFORT_IF_VERSION | kWrites,
               [&](const ringfort_options& read, auto done) {
                 client->client.AsyncDelete(KeyOf(key),
                                            {.timeout = TimeoutOf(read),
                                             .if_version = VersionOf(read),
                                             .at_least_once = IsLoose(read)},
                                            done);
               });
}

ringfort_call* ringfort_delete_range(ringfort_client* client, ringfort_bytes shard_key,
                                     const ringfort_range* range, const ringfort_options* options) {
  return Begin(client, options, kWrites, [&](const ringfort_options& read, auto done) {
    client->client.AsyncDeleteRange(ViewOf(shard_key), RangeOf(range), CallOf(read), done);
  });
}

ringfort_call* ringfort_increment(ringfort_client* client, ringfort_key key, std::int64_t by,
                                  const ringfort_options* options) {
  return Begin(client, options, kCounters | kWrites, [&](const ringfort_options& read, auto done) {
    client->client.AsyncIncrement(KeyOf(key), by,
                                  {.timeout = TimeoutOf(read),
                                   .counter = CounterOf(read),
                                   .ttl = TtlOf(read),
                                   .renew_ttl = (read.flags & RINGFORT_RENEW_TTL) != 0,
                                   .at_least_once = IsLoose(read)},
                                  done);
  });
}

ringfort_call* ringfort_touch(ringfort_client* client, ringfort_key key,
                              const ringfort_options* options) {
  return Begin(client, options, kWrites, [&](const ringfort_options& read, auto done) {
    client->client.AsyncTouch(KeyOf(key), TtlOf(read), CallOf(read), done);
  });
}

ringfort_call* ringfort_write(ringfort_client* client, const ringfort_batch* batch,
                              const ringfort_options* options) {
  return Begin(client, options, RINGFORT_RETURN_PREVIOUS | kWrites,
               [&](const ringfort_options& read, auto done) {
                 if (!batch->status.ok()) return done(batch->status);
                 ringfort::Batch wanted = batch->batch;
                 if ((read.flags & RINGFORT_RETURN_PREVIOUS) != 0) wanted.ReturnPrevious();
                 client->client.AsyncWrite(wanted, CallOf(read), done);
               });
}

ringfort_call* ringfort_get_many(ringfort_client* client, const ringfort_key* keys,
                                 std::size_t count, const ringfort_options* options) {
  return Begin(client, options, RINGFORT_ANY_REPLICA, [&](const ringfort_options& read, auto done) {
    client->client.AsyncMultiGet(KeysOf(keys, count), GetOf(read), done);
  });
}

ringfort_call* ringfort_put_many(ringfort_client* client, const ringfort_entry* entries,
                                 std::size_t count, const ringfort_options* options) {
  return Begin(client, options, kWrites, [&](const ringfort_options& read, auto done) {
    std::vector<ringfort::Entry> copied;
    copied.reserve(count);
    for (std::size_t i = 0; i < count; ++i) {
      copied.push_back({KeyOf(entries[i].key), TextOf(entries[i].value), TtlOf(read)});
    }
    client->client.AsyncPutMany(copied, CallOf(read), done);
  });
}

ringfort_call* ringfort_delete_many(ringfort_client* client, const ringfort_key* keys,
                                    std::size_t count, const ringfort_options* options) {
  return Begin(client, options, kWrites, [&](const ringfort_options& read, auto done) {
    client->client.AsyncDeleteMany(KeysOf(keys, count), CallOf(read), done);
  });
}

ringfort_call* ringfort_scan(ringfort_client* client, ringfort_bytes shard_key,
                             const ringfort_range* range, const ringfort_options* options) {
  return Begin(client, options, kScans, [&](const ringfort_options& read, auto done) {
    client->client.AsyncScan(ViewOf(shard_key), RangeOf(range), ScanOf(read), done);
  });
}

ringfort_call* ringfort_scan_all(ringfort_client* client, ringfort_bytes resume,
                                 const ringfort_options* options) {
  return Begin(client, options, kScans, [&](const ringfort_options& read, auto done) {
    client->client.AsyncScanAll(ViewOf(resume), ScanOf(read), done);
  });
}

// Batches.

ringfort_batch* ringfort_batch_new(ringfort_bytes shard_key) {
  return new ringfort_batch{ringfort::Batch(TextOf(shard_key))};
}

void ringfort_batch_free(ringfort_batch* batch) {
  delete batch;
}

void ringfort_batch_put(ringfort_batch* batch, ringfort_bytes sort_key, ringfort_bytes value,
                        const ringfort_options* options) {
  AddTo(batch, options, kConditions | RINGFORT_KEEP_TTL, [&](const ringfort_options& read) {
    batch->batch.Put(TextOf(sort_key), TextOf(value), ConditionOf(read), TtlOf(read),
                     (read.flags & RINGFORT_KEEP_TTL) != 0);
  });
}

void ringfort_batch_delete(ringfort_batch* batch, ringfort_bytes sort_key,
                           const ringfort_options* options) {
  AddTo(batch, options, kConditions, [&](const ringfort_options& read) {
    batch->batch.Delete(TextOf(sort_key), ConditionOf(read));
  });
}

void ringfort_batch_increment(ringfort_batch* batch, ringfort_bytes sort_key, std::int64_t by,
                              const ringfort_options* options) {
  AddTo(batch, options, kCounters, [&](const ringfort_options& read) {
    batch->batch.Increment(TextOf(sort_key), by, CounterOf(read), TtlOf(read),
                           (read.flags & RINGFORT_RENEW_TTL) != 0);
  });
}

void ringfort_batch_touch(ringfort_batch* batch, ringfort_bytes sort_key,
                          const ringfort_options* options) {
  AddTo(batch, options, 0,
        [&](const ringfort_options& read) { batch->batch.Touch(TextOf(sort_key), TtlOf(read)); });
}

void ringfort_batch_delete_range(ringfort_batch* batch, const ringfort_range* range) {
  batch->batch.DeleteRange(RangeOf(range));
}

void ringfort_batch_check(ringfort_batch* batch, ringfort_bytes sort_key,
                          const ringfort_options* options) {
  AddTo(batch, options, kConditions, [&](const ringfort_options& read) {
    batch->batch.Check(TextOf(sort_key), ConditionOf(read));
  });
}

// Waiting.

const ringfort_answer* ringfort_call_wait(ringfort_call* call) {
  return call->future->Wait();
}

int ringfort_call_wait_for(ringfort_call* call, uint32_t ms) {
  return call->future->WaitFor(std::chrono::milliseconds(ms)) ? 1 : 0;
}

void ringfort_call_then(ringfort_call* call,
                        void (*callback)(const ringfort_answer* answer, void* context),
                        void* context) {
  // The callback may free the call.
  const std::shared_ptr<Future> future = call->future;
  future->Then(callback, context);
}

void ringfort_call_free(ringfort_call* call) {
  delete call;
}

// Names.

const char* ringfort_code_name(int code) {
  if (!std::in_range<std::underlying_type_t<Code>>(code)) return "Unknown";
  return ringfort::CodeName(static_cast<Code>(code)).data();  // A literal: it ends with a zero.
}

const char* ringfort_library_version() {
  return ringfort::kVersion;
}
