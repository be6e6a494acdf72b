// The data API as calls of the engine: checks arguments, builds the requests on the caller's thread
// and hands them to the client's loop in batches.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/call.h"
#include "client/engine.h"
#include "client/intake.h"
#include "env/loop.h"
#include "ringfort/admin.h"
#include "ringfort/calls.h"

namespace ringfort::client {

/// Thread-safe but for construction, destruction and Close. Each function's callback is called
/// once, on the loop; what needs no sending is answered at once by the calling thread.
class Frontend {
 public:
  struct Options {
    Duration timeout;
    std::size_t pending_bytes_max = 0;
    /// As ClientOptions::when_busy.
    WhenBusy when_busy = WhenBusy::kWait;
    /// As ClientOptions::at_least_once.
    bool at_least_once = false;
    /// Of the cluster: the engine has found it.
    std::uint32_t shards = 0;
    /// As ClientOptions::who.
    std::string who = {};
  };

  /// The loop and the engine, which lives there, outlive it.
  Frontend(env::Loop& loop, Engine& engine, const Options& options);
  Frontend(const Frontend&) = delete;
  Frontend& operator=(const Frontend&) = delete;

  void Get(const Key& key, const GetOptions& options, Callback<Result<Found>> callback);
  void MultiGet(const std::vector<Key>& keys, const GetOptions& options,
                Callback<std::vector<Result<Found>>> callback);
  void Put(const Key& key, std::string_view value, const PutOptions& options,
           Callback<Result<Version>> callback);
  void Delete(const Key& key, const DeleteOptions& options, Callback<Result<Version>> callback);
  void DeleteRange(std::string_view shard_key, const ScanRange& range, const CallOptions& options,
                   Callback<Result<Version>> callback);
  void Increment(const Key& key, std::int64_t by, const IncrementOptions& options,
                 Callback<Result<std::int64_t>> callback);
  void Touch(const Key& key, TimeToLive ttl, const CallOptions& options,
             Callback<Result<Version>> callback);
  void Write(const Batch& batch, const CallOptions& options,
             Callback<Result<BatchResult>> callback);
  void PutMany(const std::vector<Entry>& entries, const CallOptions& options,
               Callback<std::vector<Result<Version>>> callback);
  void DeleteMany(const std::vector<Key>& keys, const CallOptions& options,
                  Callback<std::vector<Result<Version>>> callback);
  void Scan(std::string_view shard_key, const ScanRange& range, const ScanOptions& options,
            Callback<Result<ScanPage>> callback);
  void ScanAll(std::string_view resume, const ScanOptions& options,
               Callback<Result<ScanAllPage>> callback);
  void Map(const CallOptions& options, Callback<Result<ClusterView>> callback);
  void NodeStatus(std::uint32_t node, const NodeStatusOptions& options,
                  Callback<Result<NodeStatusView>> callback);
  void ClusterState(const CallOptions& options, Callback<Result<ClusterStateView>> callback);
  void ChangeNode(const NodeChange& change, const CallOptions& options,
                  Callback<Result<PlanView>> callback);
  void Rebalance(RebalanceAction action, const CallOptions& options,
                 Callback<Result<PlanView>> callback);
  void Access(const CallOptions& options, Callback<Result<AccessView>> callback);
  void ChangeAccess(const AccessChange& change, const CallOptions& options,
                    Callback<Result<AccessView>> callback);
  void FinalizeUpgrade(bool dry_run, const CallOptions& options,
                       Callback<Result<FeatureView>> callback);
  void TransferPrimary(std::uint32_t shard, std::uint32_t node, const CallOptions& options,
                       Callback<Status> callback);
  void Events(const EventsOptions& options, Callback<Result<std::vector<EventView>>> callback);
  void StartVerify(std::uint32_t shard, const CallOptions& options,
                   Callback<Result<std::uint64_t>> callback);

  void RecoverShard(std::uint32_t shard, std::uint32_t node, const RecoverShardOptions& options,
                    Callback<Result<ShardRecoveryView>> callback);
  void DiscardVoid(std::uint32_t shard, std::uint32_t node, const CallOptions& options,
                   Callback<Result<std::uint32_t>> callback);

  [[nodiscard]] std::uint32_t ShardOf(std::string_view shard_key) const;

  /// Later calls are refused; those under way go on.
  void TakeNoMore();
  /// Whether a call is under way. Once no more are taken, the last callback has begun when there is
  /// none; on the loop, it has also returned.
  [[nodiscard]] bool has_calls() const { return pending_bytes_ != 0; }

  /// Shuts the engine down: ends all calls by kCancelled, and later ones at once. On the loop.
  void Close();

 private:
  struct MultiGetState;
  struct ManyWrites;
  using Calls = std::vector<std::unique_ptr<Call>>;

  /// What a call takes besides its keys and values, roughly.
  static constexpr std::size_t kCallBytes = 1024;

  /// Sets the call's deadline from the options, and what may stop it; kInvalidArgument when the
  /// timeout is out of bounds.
  template <typename Options>
  Status SetTiming(const Options& options, Call* call) const {
    if constexpr (requires { options.stop; }) call->stop = options.stop;
    if constexpr (requires { options.trace; }) {
      if (Status wrong = SetTrace(options.trace, call); !wrong.ok()) return wrong;
    }
    return SetDeadline(options.timeout, call);
  }
  Status SetDeadline(Timeout timeout, Call* call) const;
  static Status SetTrace(const TraceParent& trace, Call* call);
  /// A write happens once by its session, or goes without one.
  void MakeWrite(bool at_least_once, Call* call) const {
    call->is_write = !at_least_once && !options_.at_least_once;
    call->is_change = !call->is_write;
  }
  /// Takes so many bytes of what may be pending; kOverloaded when that would be too much,
  /// kCancelled once no more calls are taken.
  Status Reserve(std::size_t bytes);
  void Release(std::size_t bytes) { pending_bytes_.fetch_sub(bytes, std::memory_order_relaxed); }
  /// Reserves `bytes`, released before `done`, and hands the call over. An error is given to
  /// `done`.
  template <typename Done>
  void Start(std::unique_ptr<Call> call, std::size_t bytes, Done done) {
    call->bytes = bytes;
    call->refuse_when_busy = options_.when_busy == WhenBusy::kRefuse;
    bytes += kCallBytes;
    if (Status status = Reserve(bytes); !status.ok()) return done(std::move(status));
    call->done = [this, bytes, done = std::move(done)](wire::Answer&& answer) {
      Release(bytes);
      done(std::move(answer));
    };
    intake_.Add({&call, 1});
  }
  /// Asks the meta group's primary what `call` holds; `done` gets what `read` makes of the answer.
  template <typename T>
  void AskMeta(std::unique_ptr<Call> call, const CallOptions& options,
               T (*read)(const proto::Response&), Callback<T> done);
  /// Hands over the calls of which `state` gathers the answers; without any it is done.
  template <typename State>
  void HandOverParts(const std::shared_ptr<State>& state, Calls& calls) {
    if (calls.empty()) {
      Release(state->bytes);
      return state->callback(std::move(state->results));
    }
    state->calls_left = calls.size();
    intake_.Add(calls);
  }
  /// On the loop. Also after TakeNoMore: they are parts of calls that were taken before.
  void StartAll(Calls* calls);

  std::unique_ptr<Call> MakeMultiGetCall(const std::shared_ptr<MultiGetState>& state,
                                         std::vector<std::uint32_t> places);
  void OnMultiGetAnswer(const std::shared_ptr<MultiGetState>& state,
                        std::vector<std::uint32_t> places, Result<proto::Response>&& answer);

  // many_writes.cc
  void WriteMany(std::vector<Entry> entries, bool deletes, const CallOptions& options,
                 Callback<std::vector<Result<Version>>> callback);
  std::unique_ptr<Call> MakeManyWritesCall(const std::shared_ptr<ManyWrites>& state,
                                           std::vector<std::uint32_t> places);
  void OnManyWritesAnswer(const std::shared_ptr<ManyWrites>& state,
                          const std::vector<std::uint32_t>& places, const Result<Version>& answer);

  env::Loop& loop_;
  Engine& engine_;
  const Options options_;
  std::atomic<std::size_t> pending_bytes_{0};
  const std::shared_ptr<CallPool> pool_;
  Intake intake_;
};

}  // namespace ringfort::client
