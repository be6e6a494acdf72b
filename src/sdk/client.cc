// ringfort::Client: one loop thread, the smart client on it, and blocking calls that wait for it.
#include "ringfort/client.h"

#include <atomic>
#include <optional>
#include <type_traits>
#include <utility>

#include "base/check.h"
#include "base/fork_mark.h"
#include "client/frontend.h"
#include "client/messages.h"
#include "net/address.h"
#include "net/notification.h"
#include "ringfort/admin.h"
#include "sdk/host.h"

namespace ringfort {
namespace {

/// How often to look whether the last call has ended.
constexpr std::chrono::milliseconds kDrainPause{2};

/// A place for one answer, on the waiting thread's stack.
template <typename T>
class Answer {
 public:
  void Set(T value) {
    value_.emplace(std::move(value));
    ready_.Notify();
  }
  T Wait() {
    ready_.Wait();
    return *std::move(value_);
  }

 private:
  net::Notification ready_;
  std::optional<T> value_;
};

Status InsideCallback() {
  return {Code::kInvalidArgument,
          "a blocking call inside a callback of the same client would wait for ever (use the Async "
          "call there)"};
}

Status InChild() {
  return {Code::kInvalidArgument,
          "this process was forked from the one that made the client, whose thread is not here "
          "(connect a client of its own after fork)"};
}

/// The answer of a call that cannot be made.
template <typename T>
T Refused(Status why, std::size_t results) {
  if constexpr (std::is_same_v<T, std::vector<Result<Found>>> ||
                std::is_same_v<T, std::vector<Result<Version>>>) {
    return T(results, std::move(why));
  } else {
    return why;
  }
}

}  // namespace

class Client::Impl {
 public:
  Impl(std::unique_ptr<sdk::Host> host, const ClientOptions& options)
      : options_(options),
        host_(std::move(host)),
        loop_(host_->loop()),
        engine_(host_->MakeEngine()) {}

  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  ~Impl() {
    RF_CHECK(!host_->on_thread()) << "a callback of the client destroys the client";
    // Everything but the loop lives on the loop's thread, and ends there.
    Answer<bool> ended;
    loop_.Post([this, &ended] {
      if (frontend_ != nullptr) frontend_->Close();
      engine_->Shutdown();
      engine_.reset();
      ended.Set(true);
    });
    ended.Wait();
    host_->Shutdown();
  }

  Status FindCluster() {
    const Duration timeout = options_.timeout;
    return Wait<Status>([this, timeout](auto done) {
      loop_.Post([this, timeout, done = std::move(done)] {
        engine_->FindCluster(options_.seeds, loop_.Now() + timeout, timeout,
                             [this, done](Status status) {
                               if (status.ok()) MakeFrontend();
                               done(std::move(status));
                             });
      });
    });
  }

  [[nodiscard]] const ClientOptions& options() const { return options_; }
  client::Frontend& frontend() { return *frontend_; }
  /// The same, for a call that ends in the service's code.
  client::Frontend& ForCallback() {
    if (!has_callbacks_) has_callbacks_ = true;
    return *frontend_;
  }
  [[nodiscard]] const client::CallMeter& meter() const { return engine_->meter(); }

  /// Starts the call and waits for its answer, which has so many results.
  template <typename T, typename Start>
  T Wait(Start start, std::size_t results = 1) {
    if (in_child()) return Refused<T>(InChild(), results);
    // The answer would have to come from the thread that waits for it.
    if (host_->on_thread()) return Refused<T>(InsideCallback(), results);
    Answer<T> answer;
    host_->BeginWait();
    start([this, &answer](T value) {
      host_->EndWait();
      answer.Set(std::move(value));
      // A callback may run next, and take long, or need a lock that the waiting thread holds.
      if (has_callbacks_) net::WakeBatch::Flush();
    });
    return answer.Wait();
  }

  Status Drain(Duration timeout) {
    return Wait<Status>([&](auto done) {
      frontend_->TakeNoMore();
      const MonotonicTime end = loop_.Now() + timeout;
      loop_.Post([this, end, done = std::move(done)] { AwaitCalls(end, done); });
    });
  }

  /// Whether fork() has left the client's thread in the parent.
  [[nodiscard]] bool in_child() const { return fork_mark_.in_child(); }

 private:
  /// Looks again and again, since a service stops only once.
  void AwaitCalls(MonotonicTime end, const std::function<void(Status)>& done) {
    if (!frontend_->has_calls()) return done(Status());
    if (loop_.Now() >= end) {
      return done(
          {Code::kDeadlineExceeded,
           "calls are still under way (drain for longer, or destroy the client to end them)"});
    }
    loop_.RunAt(loop_.Now() + kDrainPause, [this, end, done] { AwaitCalls(end, done); });
  }

  void MakeFrontend() {
    host_->SetCluster(engine_->routing().map().cluster_id);
    client::Frontend::Options options;
    options.timeout = options_.timeout;
    options.pending_bytes_max = options_.pending_bytes_max;
    options.when_busy = options_.when_busy;
    options.at_least_once = options_.at_least_once;
    options.shards = engine_->routing().map().shards();
    options.who = options_.who;
    engine_->SetReads({options_.zone, options_.hedge_reads});
    engine_->SetBatchWrites(options_.batch_writes);
    engine_->SetOnCall(options_.on_call);
    frontend_ = std::make_unique<client::Frontend>(loop_, *engine_, options);
  }

  const ClientOptions options_;
  const ForkMark fork_mark_;
  std::atomic<bool> has_callbacks_{options_.on_call != nullptr};
  const std::unique_ptr<sdk::Host> host_;
  env::Loop& loop_;
  std::unique_ptr<client::Engine> engine_;
  std::unique_ptr<client::Frontend> frontend_;
};

Client::Client(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&& other) noexcept {
  Client taken(std::move(other));
  std::swap(impl_, taken.impl_);
  return *this;
}
Client::~Client() {
  // In a child there is no thread to end, and what it held may be locked for ever.
  if (impl_ != nullptr && impl_->in_child()) static_cast<void>(impl_.release());
}

Status Client::Check(const ClientOptions& options) {
  using std::chrono::milliseconds;
  if (options.timeout < milliseconds(1) || options.timeout > std::chrono::hours(24)) {
    return {Code::kInvalidArgument, "the client's timeout is " +
                                        std::to_string(options.timeout.count()) +
                                        " ms (give 1 ms to one day)"};
  }
  if (options.who.size() > limits::kWhoMax) {
    return {Code::kInvalidArgument,
            "the caller's name (who) has " + std::to_string(options.who.size()) +
                " bytes; the limit is " + std::to_string(limits::kWhoMax) + " (make it shorter)"};
  }
  if (options.seeds.empty()) {
    return {Code::kInvalidArgument, "there are no seeds (give HOST:PORT of at least one node)"};
  }
  for (const std::string& seed : options.seeds) {
    const Result<net::Address> address = net::ParseAddress(seed);
    if (!address.ok()) return {address.status().code(), "seed " + address.status().message()};
    if (address.value().port == 0) {
      return {Code::kInvalidArgument,
              "seed '" + seed + "' has port 0; write HOST:PORT with the node's port"};
    }
  }
  return {};
}

Result<Client> Client::Connect(ClientOptions options) {
  if (Status status = Check(options); !status.ok()) return status;
  Result<std::unique_ptr<sdk::Host>> host = sdk::MakeNetHost(options);
  if (!host.ok()) return host.status();
  return ConnectOn(*std::move(host), options);
}

Result<Client> Client::ConnectOn(std::unique_ptr<sdk::Host> host, const ClientOptions& options) {
  auto impl = std::make_unique<Impl>(std::move(host), options);
  if (Status status = impl->FindCluster(); !status.ok()) return status;
  return Client(std::move(impl));
}

std::vector<CallFigures> Client::Figures() const {
  return impl_->meter().Read();
}

Result<Found> Client::Get(const Key& key, const GetOptions& options) {
  return impl_->Wait<Result<Found>>(
      [&](auto done) { impl_->frontend().Get(key, options, std::move(done)); });
}

std::vector<Result<Found>> Client::MultiGet(const std::vector<Key>& keys,
                                            const GetOptions& options) {
  return impl_->Wait<std::vector<Result<Found>>>(
      [&](auto done) { impl_->frontend().MultiGet(keys, options, std::move(done)); }, keys.size());
}

Result<Version> Client::Put(const Key& key, std::string_view value, const PutOptions& options) {
  return impl_->Wait<Result<Version>>(
      [&](auto done) { impl_->frontend().Put(key, value, options, std::move(done)); });
}

Result<Version> Client::Delete(const Key& key, const DeleteOptions& options) {
  return impl_->Wait<Result<Version>>(
      [&](auto done) { impl_->frontend().Delete(key, options, std::move(done)); });
}

Result<Version> Client::DeleteRange(std::string_view shard_key, const ScanRange& range,
                                    const CallOptions& options) {
  return impl_->Wait<Result<Version>>([&](auto done) {
    impl_->frontend().DeleteRange(shard_key, range, options, std::move(done));
  });
}

Result<std::int64_t> Client::Increment(const Key& key, std::int64_t by,
                                       const IncrementOptions& options) {
  return impl_->Wait<Result<std::int64_t>>(
      [&](auto done) { impl_->frontend().Increment(key, by, options, std::move(done)); });
}

Result<Version> Client::Touch(const Key& key, TimeToLive ttl, const CallOptions& options) {
  return impl_->Wait<Result<Version>>(
      [&](auto done) { impl_->frontend().Touch(key, ttl, options, std::move(done)); });
}

Result<BatchResult> Client::Write(const Batch& batch, const CallOptions& options) {
  return impl_->Wait<Result<BatchResult>>(
      [&](auto done) { impl_->frontend().Write(batch, options, std::move(done)); });
}

std::vector<Result<Version>> Client::PutMany(const std::vector<Entry>& entries,
                                             const CallOptions& options) {
  return impl_->Wait<std::vector<Result<Version>>>(
      [&](auto done) { impl_->frontend().PutMany(entries, options, std::move(done)); },
      entries.size());
}

std::vector<Result<Version>> Client::DeleteMany(const std::vector<Key>& keys,
                                                const CallOptions& options) {
  return impl_->Wait<std::vector<Result<Version>>>(
      [&](auto done) { impl_->frontend().DeleteMany(keys, options, std::move(done)); },
      keys.size());
}

Result<ScanPage> Client::Scan(std::string_view shard_key, const ScanRange& range,
                              const ScanOptions& options) {
  return impl_->Wait<Result<ScanPage>>(
      [&](auto done) { impl_->frontend().Scan(shard_key, range, options, std::move(done)); });
}

std::string ScanAllPosition(std::uint32_t shard, std::uint32_t shards) {
  return client::EncodePosition({shard, std::nullopt}, shards);
}

Result<ScanAllPage> Client::ScanAll(std::string_view resume, const ScanOptions& options) {
  return impl_->Wait<Result<ScanAllPage>>(
      [&](auto done) { impl_->frontend().ScanAll(resume, options, std::move(done)); });
}

void Client::AsyncGet(const Key& key, const GetOptions& options, Callback<Result<Found>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().Get(key, options, std::move(callback));
}

void Client::AsyncMultiGet(const std::vector<Key>& keys, const GetOptions& options,
                           Callback<std::vector<Result<Found>>> callback) {
  if (impl_->in_child())
    return callback(Refused<std::vector<Result<Found>>>(InChild(), keys.size()));
  impl_->ForCallback().MultiGet(keys, options, std::move(callback));
}

void Client::AsyncPut(const Key& key, std::string_view value, const PutOptions& options,
                      Callback<Result<Version>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().Put(key, value, options, std::move(callback));
}

void Client::AsyncDelete(const Key& key, const DeleteOptions& options,
                         Callback<Result<Version>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().Delete(key, options, std::move(callback));
}

void Client::AsyncDeleteRange(std::string_view shard_key, const ScanRange& range,
                              const CallOptions& options, Callback<Result<Version>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().DeleteRange(shard_key, range, options, std::move(callback));
}

void Client::AsyncTouch(const Key& key, TimeToLive ttl, const CallOptions& options,
                        Callback<Result<Version>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().Touch(key, ttl, options, std::move(callback));
}

void Client::AsyncIncrement(const Key& key, std::int64_t by, const IncrementOptions& options,
                            Callback<Result<std::int64_t>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().Increment(key, by, options, std::move(callback));
}

void Client::AsyncWrite(const Batch& batch, const CallOptions& options,
                        Callback<Result<BatchResult>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().Write(batch, options, std::move(callback));
}

void Client::AsyncPutMany(const std::vector<Entry>& entries, const CallOptions& options,
                          Callback<std::vector<Result<Version>>> callback) {
  if (impl_->in_child())
    return callback(Refused<std::vector<Result<Version>>>(InChild(), entries.size()));
  impl_->ForCallback().PutMany(entries, options, std::move(callback));
}

void Client::AsyncDeleteMany(const std::vector<Key>& keys, const CallOptions& options,
                             Callback<std::vector<Result<Version>>> callback) {
  if (impl_->in_child())
    return callback(Refused<std::vector<Result<Version>>>(InChild(), keys.size()));
  impl_->ForCallback().DeleteMany(keys, options, std::move(callback));
}

void Client::AsyncScan(std::string_view shard_key, const ScanRange& range,
                       const ScanOptions& options, Callback<Result<ScanPage>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().Scan(shard_key, range, options, std::move(callback));
}

void Client::AsyncScanAll(std::string_view resume, const ScanOptions& options,
                          Callback<Result<ScanAllPage>> callback) {
  if (impl_->in_child()) return callback(InChild());
  impl_->ForCallback().ScanAll(resume, options, std::move(callback));
}

Result<ClusterView> Client::Map(const CallOptions& options) {
  return impl_->Wait<Result<ClusterView>>(
      [&](auto done) { impl_->frontend().Map(options, std::move(done)); });
}

Result<NodeStatusView> Client::NodeStatus(std::uint32_t node, const NodeStatusOptions& options) {
  return impl_->Wait<Result<NodeStatusView>>(
      [&](auto done) { impl_->frontend().NodeStatus(node, options, std::move(done)); });
}

Result<ClusterStateView> Client::ClusterState(const CallOptions& options) {
  return impl_->Wait<Result<ClusterStateView>>(
      [&](auto done) { impl_->frontend().ClusterState(options, std::move(done)); });
}

Result<PlanView> Client::ChangeNode(const NodeChange& change, const CallOptions& options) {
  return impl_->Wait<Result<PlanView>>(
      [&](auto done) { impl_->frontend().ChangeNode(change, options, std::move(done)); });
}

Result<PlanView> Client::Rebalance(RebalanceAction action, const CallOptions& options) {
  return impl_->Wait<Result<PlanView>>(
      [&](auto done) { impl_->frontend().Rebalance(action, options, std::move(done)); });
}

Result<AccessView> Client::Access(const CallOptions& options) {
  return impl_->Wait<Result<AccessView>>(
      [&](auto done) { impl_->frontend().Access(options, std::move(done)); });
}

Result<AccessView> Client::ChangeAccess(const AccessChange& change, const CallOptions& options) {
  return impl_->Wait<Result<AccessView>>(
      [&](auto done) { impl_->frontend().ChangeAccess(change, options, std::move(done)); });
}

Result<FeatureView> Client::FinalizeUpgrade(bool dry_run, const CallOptions& options) {
  return impl_->Wait<Result<FeatureView>>(
      [&](auto done) { impl_->frontend().FinalizeUpgrade(dry_run, options, std::move(done)); });
}

Status Client::TransferPrimary(std::uint32_t shard, std::uint32_t node,
                               const CallOptions& options) {
  return impl_->Wait<Status>(
      [&](auto done) { impl_->frontend().TransferPrimary(shard, node, options, std::move(done)); });
}

Result<std::vector<EventView>> Client::Events(const EventsOptions& options) {
  return impl_->Wait<Result<std::vector<EventView>>>(
      [&](auto done) { impl_->frontend().Events(options, std::move(done)); });
}

Result<std::uint64_t> Client::StartVerify(std::uint32_t shard, const CallOptions& options) {
  return impl_->Wait<Result<std::uint64_t>>(
      [&](auto done) { impl_->frontend().StartVerify(shard, options, std::move(done)); });
}

Result<ShardRecoveryView> Client::RecoverShard(std::uint32_t shard, std::uint32_t node,
                                               const RecoverShardOptions& options) {
  return impl_->Wait<Result<ShardRecoveryView>>(
      [&](auto done) { impl_->frontend().RecoverShard(shard, node, options, std::move(done)); });
}

Result<std::uint32_t> Client::DiscardVoid(std::uint32_t shard, std::uint32_t node,
                                          const CallOptions& options) {
  return impl_->Wait<Result<std::uint32_t>>(
      [&](auto done) { impl_->frontend().DiscardVoid(shard, node, options, std::move(done)); });
}

Status Client::Drain(Timeout timeout) {
  constexpr Timeout kAsGoodAsForEver = std::chrono::years(1);  // Timeout::max() would overflow.
  return impl_->Drain(timeout.count() == 0 ? impl_->options().timeout
                                           : std::min(timeout, kAsGoodAsForEver));
}

std::uint32_t Client::ShardOf(std::string_view shard_key) const {
  return impl_->frontend().ShardOf(shard_key);
}

}  // namespace ringfort
