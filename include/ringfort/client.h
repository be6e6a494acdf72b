// The client of a Ringfort cluster: connect, get, put, delete, count, scan.
//
//   #include <ringfort/client.h>
//
//   ringfort::Result<ringfort::Client> client =
//       ringfort::Client::Connect({.seeds = {"10.0.0.1:7101", "10.0.0.2:7101"}});
//   if (!client.ok()) return Fail(client.status().ToString());
//
//   ringfort::Result<ringfort::Version> put = client->Put({"user:17", "name"}, "Ada");
//   if (!put.ok()) return Fail(put.status().ToString());
//   ringfort::Result<ringfort::Found> found = client->Get({"user:17", "name"});
//   if (found.ok()) Use(found->value, found->version);
//
//   // Only if nobody wrote in between; else kConditionFailed:
//   put = client->Put({"user:17", "name"}, "Ada L.", {.if_version = *put});
//
//   // Several entries of one shard key, all or nothing; counters:
//   ringfort::Batch order("user:17");
//   order.Put("order/4711", "2 x tea").Increment("orders", 1);
//   ringfort::Result<ringfort::BatchResult> written = client->Write(order);
//
//   // An entry that ends by itself, and lives on as long as somebody comes:
//   client->Put("session:4711", "user:17", {.ttl = std::chrono::minutes(30)});
//   client->Touch("session:4711", std::chrono::minutes(30));
//
//   // From any replica that is at most a second behind, so that reads spread over all of them:
//   found = client->Get("session:4711", {.max_age = std::chrono::seconds(1)});
//
//   // All sort keys of a shard key, page by page:
//   std::optional<ringfort::ScanRange> rest = ringfort::ScanRange{.prefix = "order/"};
//   while (rest) {
//     auto page = client->Scan("user:17", *rest);
//     if (!page.ok()) return Fail(page.status().ToString());
//     for (const ringfort::ScanEntry& entry : page->entries) Use(entry.key.sort_key, entry.value);
//     rest = page->rest;
//   }
//
// Limits (ringfort/limits.h): shard key 1 to 1,024 bytes, sort key up to 7,168, value up to 8 MiB.
// Any bytes are allowed. What is over a limit is refused here, before anything is sent.
//
// Errors: every call says by Status what happened; Status::effect() of a failed write says whether
// the write happened. Writes are exactly-once: what the client retries by itself is never applied
// twice. A call returns at its timeout at the latest, whatever the cluster does.
//
// Threads: a Client may be used from any number of threads at once. It owns one thread, which
// sends, receives and runs the callbacks of Async calls, and blocks the signals that are sent to a
// process. The library logs nothing and needs no set-up or flags. After fork(), a call in the child
// fails at once with kInvalidArgument: a child connects a client of its own.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "ringfort/calls.h"
#include "ringfort/export.h"
#include "ringfort/status.h"

namespace ringfort {

// ringfort/admin.h
struct AccessChange;
struct AccessView;
struct ClusterStateView;
struct ClusterView;
struct EventView;
struct NodeChange;
struct NodeStatusView;
struct FeatureView;
struct ShardRecoveryView;
struct PlanView;
enum class RebalanceAction : std::uint8_t;

class TestCluster;  // ringfort/testing.h
namespace sdk {
class Host;
}  // namespace sdk

/// Where ScanAll stands before the first entry of `shard`, in a cluster of `shards` shards: a shard
/// is done when a page's `resume` is that of the next.
RINGFORT_EXPORT std::string ScanAllPosition(std::uint32_t shard, std::uint32_t shards);

/// A connection to a cluster. Thread-safe, but for moving and destroying it.
class RINGFORT_EXPORT Client {
 public:
  /// Finds the cluster through the seeds and starts the client's thread. kInvalidArgument: a seed
  /// is no HOST:PORT. kUnavailable: every seed refused (at once), or none answered in time; the
  /// message names each and why. kOverloaded: the nodes take no more connections. kIoError: the
  /// process has no descriptor or thread left.
  static Result<Client> Connect(ClientOptions options);

  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  /// Ends calls without an answer by kCancelled (callbacks run before this returns).
  ~Client();

  /// For a service that stops: refuses new calls by kCancelled from now on, waits until those under
  /// way have ended and their callbacks have returned, and destroys nothing. kDeadlineExceeded:
  /// some go on after `timeout`; it may be called again.
  Status Drain(Timeout timeout);

  /// How many calls there were, and how long they took, since the client connected; counted as for
  /// ClientOptions::on_call. Cheap.
  [[nodiscard]] std::vector<CallFigures> Figures() const;

  /// kNotFound when there is no such entry.
  Result<Found> Get(const Key& key, const GetOptions& options = {});
  /// Many keys at once, in parallel; one result for each key, in the order of `keys`. They are
  /// not of one moment, and may show half of a batch: a page of Scan does not.
  std::vector<Result<Found>> MultiGet(const std::vector<Key>& keys, const GetOptions& options = {});
  /// Returns the entry's new version.
  Result<Version> Put(const Key& key, std::string_view value, const PutOptions& options = {});
  /// Returns the version that the deletion has. Ok also when there was no such entry.
  Result<Version> Delete(const Key& key, const DeleteOptions& options = {});
  /// Deletes the entries of a shard key whose sort keys lie in the range, however many they are;
  /// `reverse` says nothing here. Returns the version that the deletion has. kInvalidArgument: the
  /// range can hold no key, as where `end` equals `begin`.
  Result<Version> DeleteRange(std::string_view shard_key, const ScanRange& range,
                              const CallOptions& options = {});
  /// Adds `by` to an entry that holds a decimal number, such as "41", and returns what it is then.
  /// Exactly-once like every write: a retry of the client's gets the number of the first try.
  /// kConditionFailed: the entry holds something else, or a limit is in the way.
  Result<std::int64_t> Increment(const Key& key, std::int64_t by = 1,
                                 const IncrementOptions& options = {});
  /// Gives an entry another time to live, without its value having to travel; none: it lives for
  /// ever. Returns its new version. kNotFound when there is no such entry.
  Result<Version> Touch(const Key& key, TimeToLive ttl, const CallOptions& options = {});
  /// All changes of the batch, or none. kConditionFailed names the first change whose condition did
  /// not hold.
  Result<BatchResult> Write(const Batch& batch, const CallOptions& options = {});
  /// Many entries at once, in parallel: each is a put of its own, with a result of its own, in the
  /// order of `entries`. Much cheaper than as many calls of Put. Of a key that stands there twice
  /// either value may remain.
  std::vector<Result<Version>> PutMany(const std::vector<Entry>& entries,
                                       const CallOptions& options = {});
  /// The same for deletions.
  std::vector<Result<Version>> DeleteMany(const std::vector<Key>& keys,
                                          const CallOptions& options = {});
  /// One page of the sort keys of a shard key, in their order as bytes.
  Result<ScanPage> Scan(std::string_view shard_key, const ScanRange& range = {},
                        const ScanOptions& options = {});
  /// One page of the whole store. `resume` is empty for the first, then the last page's `resume`.
  /// With kAnyReplica, a follower may show entries that ended since their shard's last write: they
  /// have 1 ms left.
  Result<ScanAllPage> ScanAll(std::string_view resume = {}, const ScanOptions& options = {});

  void AsyncGet(const Key& key, const GetOptions& options, Callback<Result<Found>> callback);
  void AsyncMultiGet(const std::vector<Key>& keys, const GetOptions& options,
                     Callback<std::vector<Result<Found>>> callback);
  void AsyncPut(const Key& key, std::string_view value, const PutOptions& options,
                Callback<Result<Version>> callback);
  void AsyncDelete(const Key& key, const DeleteOptions& options,
                   Callback<Result<Version>> callback);
  void AsyncDeleteRange(std::string_view shard_key, const ScanRange& range,
                        const CallOptions& options, Callback<Result<Version>> callback);
  void AsyncIncrement(const Key& key, std::int64_t by, const IncrementOptions& options,
                      Callback<Result<std::int64_t>> callback);
  void AsyncTouch(const Key& key, TimeToLive ttl, const CallOptions& options,
                  Callback<Result<Version>> callback);
  void AsyncWrite(const Batch& batch, const CallOptions& options,
                  Callback<Result<BatchResult>> callback);
  void AsyncPutMany(const std::vector<Entry>& entries, const CallOptions& options,
                    Callback<std::vector<Result<Version>>> callback);
  void AsyncDeleteMany(const std::vector<Key>& keys, const CallOptions& options,
                       Callback<std::vector<Result<Version>>> callback);
  void AsyncScan(std::string_view shard_key, const ScanRange& range, const ScanOptions& options,
                 Callback<Result<ScanPage>> callback);
  void AsyncScanAll(std::string_view resume, const ScanOptions& options,
                    Callback<Result<ScanAllPage>> callback);

  // For tools; include ringfort/admin.h.

  /// The cluster map as a node that answers has it now.
  Result<ClusterView> Map(const CallOptions& options = {});
  /// What a node says of itself. Only that node is asked, and again only where it is overloaded.
  /// kInvalidArgument: no such node in the map.
  Result<NodeStatusView> NodeStatus(std::uint32_t node, const NodeStatusOptions& options = {});

  // Asked of the meta group, which any node names; they go on until it answers or the timeout has
  // passed. To ask for what is so already changes nothing, and is ok unless said otherwise. After a
  // failed change, Status::effect() says whether it may have been made. kConditionFailed: refused
  // as the cluster is now, with the reason and what would allow it.

  /// Nodes, moves and shards as the primary of the meta group sees them.
  Result<ClusterStateView> ClusterState(const CallOptions& options = {});
  /// Returns what moves now, or would.
  Result<PlanView> ChangeNode(const NodeChange& change, const CallOptions& options = {});
  /// Returns what moves now, or would.
  Result<PlanView> Rebalance(RebalanceAction action, const CallOptions& options = {});
  /// Raises the cluster's feature level to the next one that the meta group's primary knows, and
  /// returns how things stand then; with `dry_run`, how they would. There is no way back: no node
  /// can run an older release after it. Each call raises one level, also where the library had to
  /// send it twice (to nodes from 0.6.4 on); so look at ClusterState before you repeat one that
  /// failed. kConditionFailed: not every node knows that level yet.
  Result<FeatureView> FinalizeUpgrade(bool dry_run, const CallOptions& options = {});
  /// Who may do what, beside what certificates and tokens say.
  Result<AccessView> Access(const CallOptions& options = {});
  /// Returns how it is then. In force within a second on every node that hears the meta group.
  /// kConditionFailed: nobody could operate the cluster any more. kNotFound: nothing was granted;
  /// with Effect::kUnknown, an earlier try of this call may have revoked it. kUnsupported: the
  /// cluster's upgrade is not finalized.
  Result<AccessView> ChangeAccess(const AccessChange& change, const CallOptions& options = {});
  /// Ok: the transfer was ordered; the map shows when it is done. The number of shards stands for
  /// the meta group.
  Status TransferPrimary(std::uint32_t shard, std::uint32_t node, const CallOptions& options = {});
  /// What was changed and what happened, oldest first. One leaves when there are a thousand newer
  /// in its list.
  Result<std::vector<EventView>> Events(const EventsOptions& options = {});

  /// Has every replica of a shard sum up its data as of one log index, and returns that index once
  /// it is applied by the primary; the sums appear in NodeStatus when they are made. Changes
  /// nothing, and may be done twice.
  Result<std::uint64_t> StartVerify(std::uint32_t shard, const CallOptions& options = {});
  /// Begins a shard anew from the copy on `node`, which is asked once, when a majority of its
  /// voters is gone for good. All other replicas are void from then on, and what only they have is
  /// lost; sessions end, so a write that is open is `unknown`. The number of shards stands for the
  /// meta group, of which only a dry run is made. kConditionFailed, with the reason: a majority can
  /// still form, the copy cannot be read, or it is not the newest and the loss was not accepted.
  /// kUnsupported: the cluster's upgrade is not finalized. After another failure its effect says
  /// whether it may have been done: a dry run shows it.
  Result<ShardRecoveryView> RecoverShard(std::uint32_t shard, std::uint32_t node,
                                         const RecoverShardOptions& options = {});
  /// Deletes what `node` keeps of a shard and no longer counts: NodeStatusView::void_copies.
  /// Returns how many copies that were; kNotFound when there is none.
  Result<std::uint32_t> DiscardVoid(std::uint32_t shard, std::uint32_t node,
                                    const CallOptions& options = {});
  /// The shard in which the entries of a shard key live.
  [[nodiscard]] std::uint32_t ShardOf(std::string_view shard_key) const;

 private:
  friend class TestCluster;
  class Impl;
  static Status Check(const ClientOptions& options);
  static Result<Client> ConnectOn(std::unique_ptr<sdk::Host> host, const ClientOptions& options);
  explicit Client(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace ringfort
