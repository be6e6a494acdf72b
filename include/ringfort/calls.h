// What goes into the calls of a client, and what comes out: keys, options, pages.
#pragma once

#include <chrono>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ringfort/limits.h"
#include "ringfort/status.h"

namespace ringfort {

/// The shard key alone decides which nodes hold the entry; the sort key orders the entries of one
/// shard key. A plain string is a shard key with an empty sort key.
struct Key {
  Key() = default;
  Key(std::string shard) : shard_key(std::move(shard)) {}  // NOLINT: implicit on purpose
  Key(std::string_view shard) : shard_key(shard) {}        // NOLINT: implicit on purpose
  Key(const char* shard) : shard_key(shard) {}             // NOLINT: implicit on purpose
  Key(std::string shard, std::string sort)
      : shard_key(std::move(shard)), sort_key(std::move(sort)) {}

  std::string shard_key;
  std::string sort_key;

  auto operator<=>(const Key&) const = default;
};

/// Of an entry: the log index of its last write in its shard. Only grows; 0 is never one,
/// and in a condition it stands for "there is no entry".
using Version = std::uint64_t;

/// How long an entry lives, from the write that says so: 1 ms to 100 years; none: for ever. Then it
/// is as if it had been deleted, for every reader at once. That is as exact as most of the nodes'
/// clocks are; around a failover it may be off by up to a second.
using TimeToLive = std::optional<std::chrono::milliseconds>;

struct Found {
  std::string value;
  Version version = 0;
  /// What is left of it.
  TimeToLive ttl = std::nullopt;
};

enum class Consistency : std::uint8_t {
  kLinearizable,  ///< Sees every write that was acknowledged before the read began.
  kAnyReplica,    ///< From any replica: may be old, works while the shard has no primary.
};

/// In every call's options: 0 stands for ClientOptions::timeout. At most one day.
using Timeout = std::chrono::milliseconds;

/// In the options of the data's calls: once a stop is requested, by any thread, the call ends by
/// kCancelled. Status::effect() says whether a write has happened, as far as that is known.
using StopToken = std::stop_token;

/// In the options of writes: the write goes without what makes it happen once. One that had to be
/// sent again may then happen twice, even after the call has returned and over a later write; and a
/// condition may fail by its own first try. In return the first write of a client to a shard needs
/// no round through the shard's log beforehand, and nodes remember nothing of it: for writes that
/// may be repeated, such as a put of the same value.
using AtLeastOnce = bool;

/// Of reads: any replica may answer whose data hold everything that was acknowledged until so long
/// before, 1 ms to one day. This spreads reads over the replicas; one that cannot prove it sends
/// the client on, to the primary at last. None: as `consistency` says.
using MaxAge = std::optional<std::chrono::milliseconds>;

/// In the options of the data's calls: the trace that the call belongs to, as the header
/// `traceparent` of the W3C's Trace Context has it: "00-TRACE-SPAN-01", in hexadecimal. Nodes tell
/// where the time of a call went whose trace is sampled, to ClientOptions::on_call and to their own
/// collector. Empty: none.
///
/// It holds a copy of the text, and allocates nothing.
class TraceParent {
 public:
  TraceParent() = default;
  template <std::convertible_to<std::string_view> Text>
  TraceParent(const Text& text) {  // NOLINT(google-explicit-constructor)
    const std::string_view given(text);
    // What a later version adds at the end is of no use here.
    size_ = static_cast<unsigned char>(given.copy(bytes_, sizeof(bytes_)));
  }
  [[nodiscard]] std::string_view text() const { return {bytes_, size_}; }

 private:
  char bytes_[63] = {};
  unsigned char size_ = 0;
};

struct GetOptions {
  Timeout timeout{0};
  Consistency consistency = Consistency::kLinearizable;
  MaxAge max_age = std::nullopt;
  StopToken stop = {};
  TraceParent trace = {};
};

struct PutOptions {
  Timeout timeout{0};
  /// Only if there is no entry; else kConditionFailed. Not together with `if_version`.
  bool if_absent = false;
  /// Only if the entry's version is this one; else kConditionFailed.
  std::optional<Version> if_version = std::nullopt;
  TimeToLive ttl = std::nullopt;
  /// An entry that is there keeps its own time to live; `ttl` is for a new one.
  bool keep_ttl = false;
  StopToken stop = {};
  AtLeastOnce at_least_once = false;
  TraceParent trace = {};
};

struct DeleteOptions {
  Timeout timeout{0};
  /// Only if the entry's version is this one; else kConditionFailed.
  std::optional<Version> if_version = std::nullopt;
  StopToken stop = {};
  AtLeastOnce at_least_once = false;
  TraceParent trace = {};
};

/// Which sort keys of a shard key. All given bounds hold together; the default is all of them.
struct ScanRange {
  std::string begin = {};                         ///< Inclusive.
  std::optional<std::string> end = std::nullopt;  ///< Exclusive; none: to the last.
  std::string prefix = {};                        ///< Only sort keys that begin so.
  bool reverse = false;                           ///< From the end to the beginning.
};

/// What must hold of an entry for a change to happen. At most one of them.
struct Condition {
  bool if_absent = false;
  bool if_present = false;
  std::optional<Version> if_version = std::nullopt;
};

/// How an entry that holds a decimal number is changed. An increment that would lead beyond a
/// limit, or beyond 64 bits with a sign, is kConditionFailed and changes nothing.
struct CounterOptions {
  /// What an entry that is absent counts as.
  std::int64_t initial = 0;
  /// An increment by a negative number does not lead below,
  std::optional<std::int64_t> floor = std::nullopt;
  /// and one by a positive number not above.
  std::optional<std::int64_t> ceiling = std::nullopt;
};

struct IncrementOptions {
  Timeout timeout{0};
  CounterOptions counter = {};
  /// For an entry that the increment creates; one that is there keeps its own,
  TimeToLive ttl = std::nullopt;
  /// but for this: each increment sets it anew.
  bool renew_ttl = false;
  StopToken stop = {};
  AtLeastOnce at_least_once = false;
  TraceParent trace = {};
};

/// Changes of one shard key's entries that happen together or not at all:
///
///   ringfort::Batch order("user:17");
///   order.Put("order/4711", "2 x tea").Increment("orders", 1).Delete("cart");
///   ringfort::Result<ringfort::BatchResult> written = client->Write(order);
///
/// All conditions are judged by how things were before the batch; then the changes happen in their
/// order. At most 4,096 changes, among them 64 increments and 64 ranges, and 8 MiB.
class Batch {
 public:
  explicit Batch(std::string shard_key) : shard_key_(std::move(shard_key)) {}

  Batch& Put(std::string sort_key, std::string value, Condition condition = {},
             TimeToLive ttl = std::nullopt, bool keep_ttl = false) {
    Change change{Change::Kind::kPut, std::move(sort_key), std::move(value), condition};
    change.ttl = ttl;
    change.keep_ttl = keep_ttl;
    return Add(std::move(change));
  }
  Batch& Delete(std::string sort_key, Condition condition = {}) {
    return Add({Change::Kind::kDelete, std::move(sort_key), {}, condition});
  }
  /// What it led to is in BatchResult::counters.
  Batch& Increment(std::string sort_key, std::int64_t by, CounterOptions counter = {},
                   TimeToLive ttl = std::nullopt, bool renew_ttl = false) {
    Change change{Change::Kind::kIncrement, std::move(sort_key), {}, {}, by, counter};
    change.ttl = ttl;
    change.keep_ttl = !renew_ttl;
    return Add(std::move(change));
  }
  /// As Client::Touch. Without the entry the batch does not happen: kNotFound; nor where the values
  /// that it touches have more than 8 MiB together: kTooLarge.
  Batch& Touch(std::string sort_key, TimeToLive ttl) {
    Change change{Change::Kind::kTouch, std::move(sort_key)};
    change.ttl = ttl;
    return Add(std::move(change));
  }
  /// As Client::DeleteRange.
  Batch& DeleteRange(ScanRange range) {
    Change change{Change::Kind::kDeleteRange, {}};
    change.range = std::move(range);
    return Add(std::move(change));
  }
  /// The result says what each change found. The values have at most 8 MiB together, those that
  /// are touched counted twice, or nothing happens: kTooLarge.
  Batch& ReturnPrevious() {
    returns_previous_ = true;
    return *this;
  }
  /// Changes nothing there, but the batch happens only if the condition holds.
  Batch& Check(std::string sort_key, Condition condition) {
    return Add({Change::Kind::kCheck, std::move(sort_key), {}, condition});
  }

  struct Change {
    enum class Kind : std::uint8_t { kPut, kDelete, kIncrement, kCheck, kTouch, kDeleteRange };
    Kind kind = Kind::kPut;
    std::string sort_key;
    std::string value = {};
    Condition condition = {};
    std::int64_t by = 0;
    CounterOptions counter = {};
    TimeToLive ttl = std::nullopt;
    /// An entry that is there keeps its own.
    bool keep_ttl = false;
    /// kDeleteRange; it has no sort key.
    ScanRange range = {};
  };
  [[nodiscard]] const std::string& shard_key() const { return shard_key_; }
  [[nodiscard]] const std::vector<Change>& changes() const { return changes_; }
  [[nodiscard]] bool returns_previous() const { return returns_previous_; }

 private:
  Batch& Add(Change change) {
    changes_.push_back(std::move(change));
    return *this;
  }

  std::string shard_key_;
  std::vector<Change> changes_;
  bool returns_previous_ = false;
};

struct BatchResult {
  /// Of every entry that the batch put or incremented.
  Version version = 0;
  /// What its increments led to, in their order.
  std::vector<std::int64_t> counters = {};
  /// With Batch::ReturnPrevious: what each change found, in their order; none where there was no
  /// entry, and for ranges. Empty: the batch had to be sent again, or the node had no room for the
  /// answer, and nobody knows it any more.
  std::vector<std::optional<Found>> previous = {};
};

/// One entry of PutMany.
struct Entry {
  Key key;
  std::string value;
  TimeToLive ttl = std::nullopt;
};

struct ScanOptions {
  Timeout timeout{0};
  Consistency consistency = Consistency::kLinearizable;
  /// At most so many entries in the page (at least 1). A page also ends near 1 MiB.
  std::uint32_t limit = 1000;
  /// The entries come without their values, which spares their way.
  bool keys_only = false;
  /// With kAnyReplica in ScanAll: only the replica on that node is asked, once; 0: any. kNotPrimary
  /// where it has none that may answer.
  std::uint32_t node = 0;
  MaxAge max_age = std::nullopt;
  StopToken stop = {};
  TraceParent trace = {};
};

struct ScanEntry {
  Key key;
  std::string value;
  Version version = 0;
  TimeToLive ttl = std::nullopt;
};

struct ScanPage {
  std::vector<ScanEntry> entries;
  /// What is left of the range: scan it for the next page. None: that was all. Each page is a
  /// consistent view of one moment; the pages together are not.
  std::optional<ScanRange> rest;
};

struct ScanAllPage {
  /// In the order of shards, and inside a shard in the order of its store. May be empty while
  /// `more`.
  std::vector<ScanEntry> entries;
  /// Give it to the next ScanAll. Printable text without spaces, good for this cluster for ever.
  std::string resume;
  bool more = false;
};

struct CallOptions {
  Timeout timeout{0};
  StopToken stop = {};
  AtLeastOnce at_least_once = false;
  TraceParent trace = {};
};

struct NodeStatusOptions {
  Timeout timeout{0};
  /// With the hottest shard keys of each replica.
  bool hot_keys = false;
  /// With so many of the newest points of its load, each of 10 s: at most 360, an hour.
  std::uint32_t load_points = 0;
  /// Of the replicas only so many, at most: those that lead and cost most. 0: all replicas.
  std::uint32_t busiest = 0;
};

enum class EventList : std::uint8_t {
  kAll,
  kOperators,  ///< What operators changed.
  kCluster,    ///< What the cluster did by itself, and what happened to it.
};

struct EventsOptions {
  Timeout timeout{0};
  /// 0: the newest `limit` events, to page on from the last of them; else the first `limit` with a
  /// higher number.
  std::uint64_t after = 0;
  /// 0: all that are kept.
  std::uint32_t limit = 0;
  EventList list = EventList::kAll;
};

struct RecoverShardOptions {
  /// For a large shard minutes: all its data are copied on the node.
  Timeout timeout{0};
  /// Say which copies there are and what would happen, and change nothing.
  bool dry_run = false;
  /// Although another copy is newer: what only that one has is lost.
  bool accept_loss = false;
};

/// What becomes of a call whose node has enough on its way already. How much that is follows, for
/// each node, from how quickly it answers: 64 to 8,192 requests, 256 KiB to 32 MiB. Once nearly
/// all of its answers miss their deadlines it gets fewer for up to 10 s, down to one. One shard
/// takes at most 1,024 writes from the oldest that has no answer yet; fewer while a batch has
/// several increments, down to 32 batches of 64.
enum class WhenBusy : std::uint8_t {
  kWait,    ///< It is sent in its turn, or fails at its timeout.
  kRefuse,  ///< It fails at once with kOverloaded, and has changed nothing.
};

/// A part of the time of a call that is traced.
struct TraceStep {
  /// "attempt": the client waited for a node. Of the node's time: "queue", "log", "replicate",
  /// "apply" and "answer" of writes; "queue", "readindex", "read from memory" and "read from disk".
  std::string what;
  std::uint32_t node = 0;
  /// From the begin of the call. The node's clock is not the client's: its steps stand in the
  /// middle of the attempt.
  std::chrono::nanoseconds begin{0};
  std::chrono::nanoseconds took{0};
};

/// A get, scan or write that has ended, for the metrics and traces of the program that made it.
struct CallReport {
  /// "get", "scan", "write"
  std::string_view kind;
  /// kOk also for a get that found nothing.
  Code code{};
  std::chrono::nanoseconds took{0};
  /// How many requests were sent for it.
  std::uint32_t attempts = 0;
  /// As its options had it.
  std::string_view trace = {};
  /// Of a trace that is sampled.
  std::vector<TraceStep> steps = {};
};

/// What became of a client's calls so far, by kind: Client::Figures.
struct CallFigures {
  /// "get", "scan", "write", and "other": looks at the cluster, sessions.
  std::string kind;
  std::uint64_t calls = 0;
  /// Of them, those that ended by an error.
  std::uint64_t failed = 0;
  /// Requests that were sent for them.
  std::uint64_t attempts = 0;
  /// Of all calls together. Begins again at 0 where it would overflow.
  std::chrono::nanoseconds time{0};
  /// How many calls took no longer than that, as histograms of Prometheus have it; `calls` is the
  /// last, without a bound.
  std::vector<std::pair<std::chrono::microseconds, std::uint64_t>> buckets;
};

struct ClientOptions {
  /// Some of the cluster's nodes, each HOST:PORT; one that answers is enough to find the others.
  std::vector<std::string> seeds = {};
  /// For Connect and for every call that does not bring its own. 1 ms to one day.
  std::chrono::milliseconds timeout{5000};
  /// Keys and values of calls without an answer yet; more is refused at once with kOverloaded,
  /// a call that alone is more with kTooLarge. Those of PutMany and DeleteMany count twice.
  std::size_t pending_bytes_max = std::size_t{256} << 20;
  WhenBusy when_busy = WhenBusy::kWait;
  /// For every write, whatever its own options say.
  AtLeastOnce at_least_once = false;
  /// For reads with `max_age`, and of any replica: those in this zone of the cluster are asked
  /// first, and among equals those that answer soonest. Empty: the soonest. One read in 16 goes to
  /// any replica, so that all stay measured.
  std::string zone = {};
  /// The same reads: when an answer takes longer than is usual there, another replica is asked,
  /// too, and the first answer counts. At most 5 % more requests; the slowest reads get quicker.
  bool hedge_reads = false;
  /// Who asks, for the cluster's list of events, such as USER@HOST: at most 128 bytes. Only tools
  /// that change the cluster need it.
  std::string who = {};
  /// Of a cluster with TLS: the directory with the client's credentials, as `ringfortctl certs
  /// client` makes it: ca.crt, and tls.crt and tls.key unless a token says who asks. New files
  /// there count for new connections. Empty: without TLS.
  std::string tls = {};
  /// With `tls`: gives a token that is good for half a minute at least. Asked for now and then, on
  /// the client's own thread, which it must not block. A JSON Web Token signed by an issuer whom
  /// the nodes know.
  std::function<std::string()> token = nullptr;
  /// Called for each get, scan and write when it has ended, before its answer is given. On the
  /// client's own thread, which it must not block. MultiGet, PutMany and DeleteMany count once for
  /// each request that they take. A call that the calling thread refuses (see Callback) is not
  /// reported.
  std::function<void(const CallReport&)> on_call = nullptr;
  /// While all calls are made by callbacks of other calls, a small write may wait up to 6 ms for
  /// the next ones, and share its syncs with them. Where calls take longer by that on average, the
  /// client stops it, but for a short trial every few seconds. False: every write leaves at once;
  /// better where chains of calls wait for each other's writes, as for a lock.
  bool batch_writes = true;
};

/// Called once. Runs on the client's own thread and must not block it: no blocking call of this
/// client, and not its destruction. Only what needs no sending (an argument over its limit,
/// kOverloaded by `pending_bytes_max`, kCancelled after Client::Drain or while the client is
/// destroyed) is answered by the calling thread, before the Async call returns. So a callback that
/// makes the next call must stop at those: else it calls itself until the stack overflows.
template <typename T>
using Callback = std::function<void(T)>;

}  // namespace ringfort
