#include "tools/bench/pattern.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <iostream>
#include <mutex>
#include <nlohmann/json.hpp>
#include <numeric>
#include <optional>
#include <string_view>
#include <utility>

#include "ringfort/client.h"
#include "ringfort/limits.h"
#include "tools/bench/error_counts.h"
#include "tools/bench/histogram.h"
#include "tools/cli/cluster_flags.h"
#include "tools/cli/errors.h"
#include "tools/cli/interrupt.h"
#include "tools/cli/numbers.h"
#include "tools/ctl/output/progress.h"

namespace ringfort::bench {
namespace {

using PatternClock = std::chrono::steady_clock;

/// The requests that one caller makes one after the other, before it begins again.
struct Round {
  Client* client;
  /// From 0.
  std::uint64_t caller;
  /// Of all callers, and of this one.
  std::string shared_key;
  std::string own_key;
  /// Above all that this caller had before, also in earlier runs.
  std::uint64_t number;
  std::function<void(const Status&)> done;

  /// A callback that ends the round.
  [[nodiscard]] auto End() const {
    return [done = done](const auto& result) { done(result.status()); };
  }
  /// One that goes on with `next(value)`, unless the request has failed.
  [[nodiscard]] auto Then(auto next) const {
    return [done = done, next](const auto& result) {
      result.ok() ? next(*result) : done(result.status());
    };
  }
};

const std::string& Payload() {
  static const std::string payload(100, 'v');
  return payload;
}

void HotKey(const Round& round) {
  round.client->AsyncIncrement(round.shared_key, 1, {}, round.End());
}

void HotShard(const Round& round) {
  round.client->AsyncPut({round.shared_key, round.own_key}, Payload(), {}, round.End());
}

void Counters(const Round& round) {
  Batch batch(round.shared_key);
  for (char name = 'a'; name < 'a' + 16; ++name) batch.Increment(std::string(1, name), 1);
  round.client->AsyncWrite(batch, {}, round.End());
}

void Queue(const Round& round) {
  const auto take = [round](const ScanPage& page) {
    if (page.entries.empty()) return round.done({Code::kCorruption, "the queue lacks an entry"});
    round.client->AsyncDelete(page.entries.front().key, {}, round.End());
  };
  const auto look = [round, take](Version /*put*/) {
    round.client->AsyncScan(round.own_key, {}, {.limit = 1}, round.Then(take));
  };
  round.client->AsyncPut({round.own_key, std::to_string(round.number)}, Payload(), {},
                         round.Then(look));
}

void Carts(const Round& round) {
  const std::string cart = round.own_key + "/" + std::to_string(round.number % 1000);
  const auto clear = [round, cart](const BatchResult& /*filled*/) {
    round.client->AsyncDeleteRange(cart, {}, {}, round.End());
  };
  round.client->AsyncWrite(Batch(cart).Put("a", Payload()).Put("b", Payload()).Put("c", Payload()),
                           {}, round.Then(clear));
}

void GetAbsent(const Round& round) {
  round.client->AsyncGet({round.shared_key, "absent"}, {}, [done = round.done](const auto& got) {
    done(got.status().code() == Code::kNotFound ? Status::Ok() : got.status());
  });
}

void BesideLarge(const Round& round) {
  static const std::string large(limits::kValueMax, 'v');
  if (round.caller == 0) return round.client->AsyncPut(round.shared_key, large, {}, round.End());
  GetAbsent(round);
}

constexpr std::uint32_t kScannedEntries = 1000;

Status FillForScans(Client* client, const std::string& shared_key) {
  Batch batch(shared_key);
  for (std::uint32_t i = 0; i < kScannedEntries; ++i) {
    batch.Put(std::to_string(i), std::string(1000, 'v'));
  }
  return client->Write(batch).status();
}

void BesideScans(const Round& round) {
  if (round.caller == 0) return GetAbsent(round);
  round.client->AsyncScan(round.shared_key, {}, {.limit = kScannedEntries}, round.End());
}

Status PutForTouches(Client* client, const std::string& shared_key) {
  return client->Put(shared_key, std::string(std::size_t{1} << 20, 'v')).status();
}

void Touches(const Round& round) {
  round.client->AsyncTouch(round.shared_key, std::chrono::hours(1), {}, round.End());
}

struct Pattern {
  std::string_view name;
  void (*begin)(const Round&);
  /// Of the callers after these, only the errors count.
  std::uint64_t callers_measured = UINT64_MAX;
  /// Writes what the rounds need, before the time begins. May be null.
  Status (*prepare)(Client*, const std::string& shared_key) = nullptr;

  [[nodiscard]] std::string SharedKey() const { return "pattern/" + std::string(name); }
};
constexpr std::array<Pattern, 8> kPatterns{{{"queue", Queue},
                                            {"carts", Carts},
                                            {"hot-key", HotKey},
                                            {"hot-shard", HotShard},
                                            {"counters", Counters},
                                            {"beside-large", BesideLarge},
                                            {"beside-scans", BesideScans, 1, FillForScans},
                                            {"touches", Touches, UINT64_MAX, PutForTouches}}};

struct PatternFigures {
  /// Also of the rounds that were under way when the time was over.
  Histogram latencies;
  ErrorCounts errors;
  /// Rounds that ended well in each third of the time.
  std::array<std::uint64_t, 3> thirds{};
};

/// Outlives the calls of its client. Thread-safe.
class Callers {
 public:
  /// Begin is called once for each of the `count`.
  Callers(const Pattern& pattern, std::uint64_t count, PatternClock::duration time)
      : pattern_(pattern), time_(time), at_work_(count) {}

  void Begin(Client* client, std::uint64_t caller, std::uint64_t number) {
    const std::string shared = pattern_.SharedKey();
    pattern_.begin({client, caller, shared, shared + "/" + std::to_string(caller), number,
                    [=, this, began = PatternClock::now()](const Status& status) {
                      if (Note(caller, status, began)) Begin(client, caller, number + 1);
                    }});
  }
  [[nodiscard]] PatternClock::duration passed() const { return PatternClock::now() - start_; }
  [[nodiscard]] std::uint64_t rounds() const {
    const std::lock_guard lock(mutex_);
    return figures_.latencies.count();
  }
  /// The time is over, and the last round has ended.
  [[nodiscard]] bool have_ended() const {
    const std::lock_guard lock(mutex_);
    return at_work_ == 0;
  }
  /// No round begins or counts from now on.
  PatternFigures Stop() {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
    return figures_;
  }

 private:
  /// False: it is over.
  bool Note(std::uint64_t caller, const Status& status, PatternClock::time_point began) {
    const PatternClock::time_point now = PatternClock::now();
    const std::lock_guard lock(mutex_);
    if (is_stopped_) return false;
    const bool is_in_time = now - start_ < time_;
    if (!status.ok()) {
      Count(&figures_.errors, status);
    } else if (caller < pattern_.callers_measured) {
      figures_.latencies.Record(now - began);
      if (is_in_time) ++figures_.thirds.at(static_cast<std::size_t>(3 * (now - start_) / time_));
    }
    if (!is_in_time) --at_work_;
    return is_in_time;
  }

  const Pattern& pattern_;
  const PatternClock::duration time_;
  const PatternClock::time_point start_ = PatternClock::now();
  mutable std::mutex mutex_;
  PatternFigures figures_;
  std::uint64_t at_work_;
  bool is_stopped_ = false;
};

/// False: interrupted.
bool AwaitEnd(const Callers& callers, std::chrono::duration<double> time) {
  ctl::Terminal terminal{
      .out = std::cout, .err = std::cerr, .err_is_terminal = ::isatty(STDERR_FILENO) != 0};
  ctl::Progress progress(terminal);
  const cli::Interrupt interrupt;
  while (!callers.have_ended() && interrupt.Wait(std::chrono::milliseconds(100))) {
    const std::chrono::duration<double> passed = callers.passed();
    progress.Show(ctl::TimedLine(std::min(passed, time).count(), time.count(),
                                 static_cast<double>(callers.rounds()) / passed.count()));
  }
  progress.Clear();
  return callers.have_ended();
}

void PrintFigures(const cli::CommandLine& line, const PatternFigures& figures, double seconds) {
  const auto rate = [seconds](std::uint64_t rounds) {
    return static_cast<std::uint64_t>(static_cast<double>(rounds) / seconds);
  };
  const std::uint64_t all = rate(std::reduce(figures.thirds.begin(), figures.thirds.end()));
  const std::uint64_t first = rate(3 * figures.thirds.front());
  const std::uint64_t last = rate(3 * figures.thirds.back());
  const std::chrono::duration<double, std::micro> p99 = figures.latencies.Percentile(0.99);
  if (line.Text("format") == "json") {
    const nlohmann::ordered_json json = {
        {"pattern", line.Text("name")}, {"outstanding", line.Number("outstanding")},
        {"seconds", seconds},           {"rounds_per_second", all},
        {"first_third", first},         {"last_third", last},
        {"p99_us", p99.count()},        {"errors", figures.errors}};
    std::cout << json.dump(2) << "\n";
    return;
  }
  std::cout << line.Text("name") << ": " << cli::CountText(all) << " rounds/s (first third "
            << cli::CountText(first) << ", last " << cli::CountText(last) << "), p99 "
            << cli::FixedText(p99.count() / 1000, 3) << " ms; errors: " << ErrorText(figures.errors)
            << "\n";
}

Status MeasurePattern(const cli::CommandLine& line) {
  const Pattern& pattern = *std::ranges::find(kPatterns, line.Text("name"), &Pattern::name);
  const PatternClock::duration time = line.Duration("seconds");
  std::optional<Callers> callers;  // Before the client, whose end calls back.
  Result<Client> client = Client::Connect(cli::OptionsOf(line));
  if (!client.ok()) return client.status();
  if (pattern.prepare != nullptr) {
    if (Status status = pattern.prepare(&*client, pattern.SharedKey()); !status.ok()) return status;
  }
  callers.emplace(pattern, line.Number("outstanding"), time);
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  for (std::uint64_t caller = 0; caller < line.Number("outstanding"); ++caller) {
    callers->Begin(&*client, caller,
                   static_cast<std::uint64_t>(now / std::chrono::microseconds(1)));
  }
  const bool is_whole = AwaitEnd(*callers, time);
  const PatternFigures figures = callers->Stop();
  if (!is_whole) return {Code::kCancelled, "interrupted (give fewer --seconds)"};
  PrintFigures(line, figures, std::chrono::duration<double>(time).count());
  if (figures.latencies.count() > 0 && figures.errors.empty()) return Status::Ok();
  return {Code::kUnavailable,
          std::string(figures.errors.empty() ? "no round ended" : "rounds failed") +
              " (look at ringfortctl status)"};
}

}  // namespace

std::vector<std::string> PatternNames() {
  std::vector<std::string> names;
  for (const Pattern& pattern : kPatterns) names.emplace_back(pattern.name);
  return names;
}

int RunPattern(const cli::CommandLine& line) {
  const Status status = MeasurePattern(line);
  return status.ok() ? cli::kDone : cli::Fail(std::cerr, "pattern", status);
}

}  // namespace ringfort::bench
