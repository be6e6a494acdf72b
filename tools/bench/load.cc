#include "tools/bench/load.h"

#include <sys/prctl.h>

#include <algorithm>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "base/thread_start.h"
#include "tools/bench/records.h"
#include "tools/cli/interrupt.h"

namespace ringfort::bench {
namespace {

/// A request of the warm-up that ends later than this after it is counted: else a stall that began
/// there would show in no latency and no error.
constexpr std::chrono::milliseconds kWarmupOverrunMax{100};

using Clock = std::chrono::steady_clock;

/// Whether what was read is the value of that key; none: the answer has no value.
std::optional<bool> IsRight(const Found& found, std::uint64_t key, const LoadOptions& options) {
  return IsValueOf(key, found.value, options);
}
std::optional<bool> IsRight(const ScanPage& page, std::uint64_t key, const LoadOptions& options) {
  return IsPageFrom(key, page, options);
}
std::optional<bool> IsRight(Version /*written*/, std::uint64_t /*key*/,
                            const LoadOptions& /*options*/) {
  return std::nullopt;
}

/// One connection with its share of the requests. In a closed loop each answer sends the next
/// request, from the client's thread; in an open one a thread of its own sends them. Blocking calls
/// have a thread each.
class Lane {
 public:
  /// `index`: which of options.clients it is.
  Lane(Client client, const LoadOptions& options, std::size_t index, KeySpace* keys)
      : options_(options),
        index_(index),
        outstanding_((options.outstanding + options.clients - 1 - index) / options.clients),
        picker_(options.workload.distribution, options.keys),
        keys_(keys),
        random_(options.seed + index),
        client_(std::move(client)) {}

  ~Lane() { senders_.clear(); }

  void Start(Clock::time_point counted_from) {
    counted_from_ = counted_from;
    if (options_.rate > 0) return StartSenders(1, &Lane::Pace);
    if (options_.blocking) return StartSenders(outstanding_, &Lane::CallUntilEnd);
    in_flight_ = outstanding_;
    for (std::size_t i = 0; i < outstanding_; ++i) SendNow();
  }

  /// Adds what was answered since the last call.
  void TakeInto(LoadResult* result) {
    const std::lock_guard lock(mutex_);
    result->Add(std::exchange(answered_, {}));
  }

  void Stop() {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    wakes_pacer_.notify_all();
  }

  /// Returns when the last one came.
  Clock::time_point AwaitAnswers() {
    senders_.clear();
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return in_flight_ == 0; });
    return answered_at_;
  }

 private:
  struct Choice {
    RequestKind kind = RequestKind::kRead;
    std::uint64_t key = 0;
    std::uint32_t scan_entries = 0;
    /// It is sent after the warm-up, whenever it was due.
    bool is_after_warmup = false;
  };

  void StartSenders(std::size_t count, void (Lane::*send)()) {
    try {
      while (senders_.size() < count) senders_.emplace_back([this, send] { (this->*send)(); });
    } catch (const std::system_error&) {
      const std::lock_guard lock(mutex_);
      answered_.errors["threads that could not start (raise ulimit -u)"] += count - senders_.size();
    }
  }

  void Pace() {
    // Its wait for a processor counts as the store's latency. So would the 50 us by which the
    // kernel may wake it late.
    StartThread("pacer", TimeSlice::kClient);
    ::prctl(PR_SET_TIMERSLACK, 1UL);
    const Clock::time_point start = Clock::now();
    for (std::uint64_t i = 0;; ++i) {
      // The lanes take turns, each with one burst.
      const std::uint64_t turn = i / options_.burst * options_.clients + index_;
      const std::chrono::duration<double> offset(static_cast<double>(turn * options_.burst) /
                                                 options_.rate);
      const auto begin = start + std::chrono::duration_cast<Clock::duration>(offset);
      Clock::time_point now = Clock::now();
      {
        std::unique_lock lock(mutex_);
        // A wait that is over would still cost a system call.
        if (now < begin) {
          wakes_pacer_.wait_until(lock, begin, [this] { return stopped_; });
          now = Clock::now();
        }
        if (in_flight_ == outstanding_) {
          wakes_pacer_.wait_until(lock, counted_from_ + options_.duration,
                                  [this] { return stopped_ || in_flight_ < outstanding_; });
          now = Clock::now();
        }
        if (IsOver(now)) {
          const std::chrono::duration<double> behind = std::max(now, begin) - begin;
          answered_.not_begun =
              static_cast<std::uint64_t>(behind.count() * options_.rate) / options_.clients;
          return;
        }
        ++in_flight_;
      }
      Send(Choose(now), begin);
    }
  }

  void SendNow() {
    const Clock::time_point now = Clock::now();
    Send(Choose(now), now);
  }

  Choice Choose(Clock::time_point now) {
    const std::lock_guard lock(mutex_);
    std::uint64_t dice = random_() % 100;
    std::size_t kind = 0;
    while (dice >= options_.workload.mix[kind]) dice -= options_.workload.mix[kind++];
    Choice choice{.kind = static_cast<RequestKind>(kind), .is_after_warmup = now >= counted_from_};
    choice.key = choice.kind == RequestKind::kInsert ? keys_->BeginInsert()
                                                     : picker_.Pick(random_, keys_->there());
    choice.scan_entries = 1 + static_cast<std::uint32_t>(random_() % options_.scan_entries_max);
    return choice;
  }

  /// Good until this thread asks again.
  std::string_view ValueOf(std::uint64_t key) const {
    thread_local std::string value;
    value.resize(ValueBytesOf(key, options_));
    FillValue(key, &value);
    return value;
  }

  void Send(const Choice& choice, Clock::time_point begin) {
    const Key key = KeyOf(choice.key, options_);
    const auto done = [this, choice, begin](const auto& answer) {
      if (Record(choice, begin, answer)) return SendNow();
      const std::lock_guard lock(mutex_);
      if (in_flight_-- == outstanding_) wakes_pacer_.notify_one();
      if (in_flight_ == 0) ended_.notify_all();
    };
    switch (choice.kind) {
      case RequestKind::kRead: return client_.AsyncGet(key, options_.get, done);
      case RequestKind::kUpdate:
      case RequestKind::kInsert:
        return client_.AsyncPut(key, ValueOf(choice.key), options_.put, done);
      case RequestKind::kScan:
        return client_.AsyncScan(key.shard_key, {.begin = key.sort_key},
                                 {.limit = choice.scan_entries}, done);
      case RequestKind::kReadModifyWrite: break;
    }
    client_.AsyncGet(key, options_.get, [this, key, choice, done](const Result<Found>& found) {
      if (!MayModify(found, choice)) return done(found);
      client_.AsyncPut(key, ValueOf(choice.key), options_.put, done);
    });
  }

  void CallUntilEnd() {
    while (Call(Clock::now())) {
    }
  }

  /// As Send, by blocking calls. Returns what Record does.
  bool Call(Clock::time_point begin) {
    const Choice choice = Choose(begin);
    const Key key = KeyOf(choice.key, options_);
    if (choice.kind == RequestKind::kScan) {
      return Record(
          choice, begin,
          client_.Scan(key.shard_key, {.begin = key.sort_key}, {.limit = choice.scan_entries}));
    }
    if (choice.kind == RequestKind::kRead || choice.kind == RequestKind::kReadModifyWrite) {
      const Result<Found> found = client_.Get(key, options_.get);
      if (choice.kind == RequestKind::kRead || !MayModify(found, choice))
        return Record(choice, begin, found);
    }
    return Record(choice, begin, client_.Put(key, ValueOf(choice.key), options_.put));
  }

  [[nodiscard]] bool MayModify(const Result<Found>& found, const Choice& choice) const {
    return found.ok() && IsValueOf(choice.key, found->value, options_);
  }

  /// Whether another request takes its place.
  template <typename T>
  bool Record(const Choice& choice, Clock::time_point begin, const Result<T>& answer) {
    if (answer.ok())
      return Record(choice, begin, answer.status(), IsRight(*answer, choice.key, options_));
    const bool is_lost = answer.status().code() == Code::kNotFound && options_.keys_are_there &&
                         choice.key < options_.keys;
    return Record(choice, begin, answer.status(), is_lost ? std::optional(false) : std::nullopt);
  }

  bool Record(const Choice& choice, Clock::time_point begin, const Status& status,
              std::optional<bool> is_right) {
    const Clock::time_point now = Clock::now();
    if (choice.kind == RequestKind::kInsert) keys_->EndInsert(choice.key);
    const std::lock_guard lock(mutex_);
    answered_at_ = std::max(answered_at_, now);
    if (status.ok() || status.code() == Code::kNotFound) ++answered_.answered;
    if (status.ok() && now >= counted_from_ && !IsOver(now)) ++answered_.ok_in_window;
    if (is_right.has_value()) ++answered_.checked;
    if (is_right == false) ++answered_.wrong;
    // The library refuses those inside the call, and the next one, too: the stack would overflow.
    const bool is_hopeless =
        status.code() == Code::kTooLarge || status.code() == Code::kInvalidArgument;
    if (choice.is_after_warmup || is_hopeless || now >= counted_from_ + kWarmupOverrunMax) {
      if (status.ok()) {
        answered_.latencies.Record(now - begin);
        answered_.by_kind[static_cast<std::size_t>(choice.kind)].Record(now - begin);
      } else {
        Count(&answered_.errors, status);
      }
    }
    return !IsOver(now) && !is_hopeless && options_.rate == 0;
  }

  /// Under mutex_. Among hundreds of busy threads, the one that stops them may be late.
  [[nodiscard]] bool IsOver(Clock::time_point now) const {
    return stopped_ || now >= counted_from_ + options_.duration;
  }

  const LoadOptions options_;
  const std::size_t index_;
  const std::size_t outstanding_;
  const KeyPicker picker_;
  KeySpace* const keys_;
  Clock::time_point counted_from_;
  std::vector<std::jthread> senders_;

  std::mutex mutex_;
  std::condition_variable wakes_pacer_;
  std::condition_variable ended_;
  // Guarded by mutex_.
  std::mt19937_64 random_;
  LoadResult answered_;
  Clock::time_point answered_at_;
  std::size_t in_flight_ = 0;
  bool stopped_ = false;

  /// Last: its end waits for callbacks, which use what is above.
  Client client_;
};

}  // namespace

void LoadResult::Add(const LoadResult& other) {
  latencies.Add(other.latencies);
  for (std::size_t i = 0; i < by_kind.size(); ++i) by_kind[i].Add(other.by_kind[i]);
  for (const auto& [kind, count] : other.errors) errors[kind] += count;
  seconds += other.seconds;
  ok_in_window += other.ok_in_window;
  window_seconds += other.window_seconds;
  checked += other.checked;
  wrong += other.wrong;
  answered += other.answered;
  not_begun += other.not_begun;
}

Status LoadKeys(Client& client, const LoadOptions& options,
                const std::function<void(std::uint64_t)>& on_progress) {
  const std::uint64_t at_once = LoadAtOnce(MeanValueBytes(options));
  for (std::uint64_t key = 0; key < options.keys;) {
    std::vector<Entry> entries;
    for (; entries.size() < at_once && key < options.keys; ++key) {
      entries.push_back(
          {KeyOf(key, options), std::string(ValueBytesOf(key, options), '\0'), options.put.ttl});
      FillValue(key, &entries.back().value);
    }
    for (const Result<Version>& written :
         client.PutMany(entries, {.at_least_once = options.put.at_least_once})) {
      if (!written.ok()) return written.status();
    }
    on_progress(key);
  }
  return Status::Ok();
}

Result<std::vector<Client>> ConnectClients(const ClientOptions& client_options,
                                           const LoadOptions& options) {
  std::vector<Client> clients;
  while (clients.size() < options.clients) {
    Result<Client> client = Client::Connect(client_options);
    if (!client.ok()) return client.status();
    clients.push_back(*std::move(client));
  }
  return clients;
}

LoadResult RunLoad(std::vector<Client> clients, const LoadOptions& options,
                   const std::function<void(const LoadResult&)>& on_interval) {
  KeySpace keys(options.keys);
  std::vector<std::unique_ptr<Lane>> lanes;
  lanes.reserve(clients.size());
  for (Client& client : clients) {
    lanes.push_back(std::make_unique<Lane>(std::move(client), options, lanes.size(), &keys));
  }
  const cli::Interrupt interrupt;
  PreferSlice(TimeSlice::kClient);  // Else the lanes' threads always come first.
  const Clock::time_point counted_from = Clock::now() + options.warmup;
  const Clock::time_point end = counted_from + options.duration;
  const Clock::duration interval =
      options.interval > options.interval.zero() ? options.interval : options.duration;
  for (const std::unique_ptr<Lane>& lane : lanes) lane->Start(counted_from);

  LoadResult total;
  Clock::time_point from = counted_from;
  Clock::time_point until = counted_from;
  Clock::time_point window_end = end;
  for (bool last = false; !last;) {
    until = std::min(until + interval, end);  // A late wake-up does not shift those after it.
    last = !interrupt.Wait(until - Clock::now()) || until == end;
    // Among hundreds of busy threads this one may come long after the last answer.
    Clock::time_point over_at = last ? end : Clock::time_point::max();
    if (last) {
      for (const std::unique_ptr<Lane>& lane : lanes) lane->Stop();
      window_end = std::min(end, Clock::now());
      for (const std::unique_ptr<Lane>& lane : lanes) {
        over_at = std::max(over_at, lane->AwaitAnswers());
      }
    }
    LoadResult part;
    for (const std::unique_ptr<Lane>& lane : lanes) lane->TakeInto(&part);
    const Clock::time_point now = std::max(from, std::min(over_at, Clock::now()));
    const auto seconds_until = [from](Clock::time_point time) {
      return std::chrono::duration<double>(std::max(from, time) - from).count();
    };
    part.seconds = seconds_until(now);
    part.window_seconds = seconds_until(std::min(now, window_end));
    from = now;
    total.Add(part);
    on_interval(part);
  }
  return total;
}

}  // namespace ringfort::bench
