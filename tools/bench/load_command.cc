// ringfort-bench put, get, scan, mixed, ycsb: flags in, figures out.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <nlohmann/json.hpp>

#include "tools/bench/load.h"
#include "tools/bench/plot.h"
#include "tools/bench/processor_time.h"
#include "tools/bench/records.h"
#include "tools/cli/cluster_flags.h"
#include "tools/cli/errors.h"
#include "tools/cli/numbers.h"
#include "tools/ctl/output/progress.h"

namespace ringfort::bench {
namespace {

constexpr std::size_t kOutstandingBytesMax = std::size_t{128} << 20;
/// Without --outstanding. A request that waits takes about 1 KiB beside its key and value.
constexpr std::size_t kOutstandingOfAClosedLoop = 64;
constexpr std::size_t kOutstandingWithARate = 1'000'000;
/// With kOutstandingBytesMax, the client never refuses a request of a closed loop (see RunLoad).
constexpr std::uint64_t kClosedLoopMax = 65'536;
constexpr std::uint64_t kThreadsMax = 4096;
constexpr std::chrono::milliseconds kProgressInterval{500};

double Microseconds(std::chrono::nanoseconds latency) {
  return static_cast<double>(latency.count()) / 1000;
}

Workload WorkloadOf(const cli::CommandLine& line) {
  Workload workload;
  if (line.command() == "ycsb") workload = YcsbWorkload(line.Text("workload"));
  if (line.command() == "get") workload.mix = {100, 0, 0, 0, 0};
  if (line.command() == "scan") workload.mix = {0, 0, 0, 100, 0};
  if (line.command() == "mixed") {
    const auto gets = static_cast<std::uint32_t>(line.Number("get-percent"));
    workload.mix = {gets, 100 - gets, 0, 0, 0};
  }
  if (line.Has("distribution")) {
    const auto* const name = std::ranges::find(kDistributionNames, line.Text("distribution"));
    workload.distribution = static_cast<Distribution>(name - kDistributionNames.begin());
  }
  return workload;
}

LoadOptions LoadOptionsOf(const cli::CommandLine& line) {
  LoadOptions options;
  options.workload = WorkloadOf(line);
  // Only there: inserts then go to one shard after the other, where YCSB scatters them.
  options.grouped = options.workload.mix[static_cast<std::size_t>(RequestKind::kScan)] > 0;
  options.key_bytes = line.Number("key_bytes");
  if (line.Has("rate")) options.rate = static_cast<double>(line.Number("rate"));
  options.burst = line.Number("burst");
  options.outstanding = options.rate > 0 ? kOutstandingWithARate : kOutstandingOfAClosedLoop;
  if (line.Has("outstanding")) options.outstanding = line.Number("outstanding");
  options.blocking = line.Switch("blocking");
  // The others would have nothing to send.
  options.clients = std::min<std::size_t>(line.Number("clients"), options.outstanding);
  options.keys = line.Number("keys");
  if (line.Has("prefix")) options.prefix = line.Text("prefix");
  options.value_bytes = line.Number("value_bytes");
  options.value_bytes_max =
      line.Has("value_bytes_max") ? line.Number("value_bytes_max") : options.value_bytes;
  options.warmup = line.Duration("warmup");
  options.duration = line.Duration("seconds");
  options.interval = line.Has("interval") ? line.Duration("interval") : kProgressInterval;
  options.seed = line.Number("seed");
  if (line.Has("max_age")) options.get.max_age = line.Duration("max_age");
  if (line.Has("ttl")) options.put.ttl = line.Lifetime("ttl");
  options.put.keep_ttl = line.Switch("keep_ttl");
  options.put.at_least_once = line.Switch("at_least_once");
  return options;
}

double PerSecond(const LoadResult& result) {
  if (result.window_seconds <= 0) return 0;
  return static_cast<double>(result.ok_in_window) / result.window_seconds;
}

nlohmann::ordered_json FiguresJson(const LoadResult& result) {
  const Histogram& latencies = result.latencies;
  nlohmann::ordered_json json = {{"seconds", result.seconds},
                                 {"ok", latencies.count()},
                                 {"ops_per_second", PerSecond(result)},
                                 {"p50_us", Microseconds(latencies.Percentile(0.5))},
                                 {"p99_us", Microseconds(latencies.Percentile(0.99))},
                                 {"p999_us", Microseconds(latencies.Percentile(0.999))},
                                 {"max_us", Microseconds(latencies.max())},
                                 {"errors", nlohmann::ordered_json::object()}};
  for (const auto& [kind, count] : result.errors) json["errors"][kind] = count;
  for (std::size_t i = 0; i < result.by_kind.size(); ++i) {
    const Histogram& own = result.by_kind[i];
    if (own.count() == 0 || own.count() == latencies.count()) continue;
    json["kinds"][std::string(kRequestNames[i])] = {{"ok", own.count()},
                                                    {"p50_us", Microseconds(own.Percentile(0.5))},
                                                    {"p99_us", Microseconds(own.Percentile(0.99))},
                                                    {"max_us", Microseconds(own.max())}};
  }
  return json;
}

void PrintJson(const cli::CommandLine& line, const LoadOptions& options, const LoadResult& result,
               const ProcessorTimes& cost, const nlohmann::ordered_json& intervals) {
  nlohmann::ordered_json json = {
      {"mode", line.command()},       {"outstanding", options.outstanding},
      {"blocking", options.blocking}, {"clients", options.clients},
      {"keys", options.keys},         {"value_bytes", options.value_bytes}};
  if (line.Has("value_bytes_max")) json["value_bytes_max"] = options.value_bytes_max;
  if (line.command() == "ycsb") json["workload"] = line.Text("workload");
  json["distribution"] =
      kDistributionNames[static_cast<std::size_t>(options.workload.distribution)];
  if (options.rate > 0) json["rate"] = line.Number("rate");
  json["seed"] = options.seed;
  json["warmup_seconds"] = std::chrono::duration<double>(options.warmup).count();
  json.update(FiguresJson(result));
  json["answered"] = result.answered;
  if (options.rate > 0) json["not_begun"] = result.not_begun;
  json["values_checked"] = result.checked;
  json["values_wrong"] = result.wrong;
  nlohmann::ordered_json& cpu = json["cpu_seconds_per_million"];
  cpu = {{"client", cost.client}, {"nodes", nlohmann::ordered_json::object()}};
  for (const auto& [node, time] : cost.nodes) cpu["nodes"][std::to_string(node)] = time;
  if (line.Has("interval")) json["intervals"] = intervals;
  std::cout << json.dump(2) << "\n";
}

/// "12,200 requests/s, latency p50 4.9 ms, ..., max 20.1 ms; errors: none".
std::string FiguresText(const LoadResult& result) {
  const auto milliseconds = [](std::chrono::nanoseconds latency) {
    return cli::FixedText(Microseconds(latency) / 1000, 3) + " ms";
  };
  const Histogram& latencies = result.latencies;
  return cli::CountText(static_cast<std::uint64_t>(PerSecond(result))) +
         " requests/s, latency p50 " + milliseconds(latencies.Percentile(0.5)) + ", p99 " +
         milliseconds(latencies.Percentile(0.99)) + ", p99.9 " +
         milliseconds(latencies.Percentile(0.999)) + ", max " + milliseconds(latencies.max()) +
         "; errors: " + ErrorText(result.errors);
}

/// Where there is more than one, a line for each kind of request.
void PrintKinds(const LoadResult& result) {
  for (std::size_t i = 0; i < result.by_kind.size(); ++i) {
    const Histogram& own = result.by_kind[i];
    if (own.count() == 0 || own.count() == result.latencies.count()) continue;
    std::cout << "  " << kRequestNames[i] << ": " << cli::CountText(own.count()) << ", p50 "
              << cli::FixedText(Microseconds(own.Percentile(0.5)) / 1000, 3) << " ms, p99 "
              << cli::FixedText(Microseconds(own.Percentile(0.99)) / 1000, 3) << " ms\n";
  }
}

/// "put, 64 outstanding, 100-byte values"
std::string TitleOf(const cli::CommandLine& line, const LoadOptions& options) {
  const std::string pace =
      options.rate > 0 ? cli::CountText(line.Number("rate")) + " requests/s begun, "
                       : std::to_string(options.outstanding) +
                             (options.blocking ? " outstanding, blocking, " : " outstanding, ");
  const std::string values = options.value_bytes_max > options.value_bytes
                                 ? "values of " + std::to_string(options.value_bytes) + " to " +
                                       std::to_string(options.value_bytes_max) + " bytes"
                                 : std::to_string(options.value_bytes) + "-byte values";
  return line.command() + (line.command() == "ycsb" ? " " + line.Text("workload") : "") + ", " +
         pace + values;
}

void PrintText(const std::string& title, const LoadResult& result, const ProcessorTimes& cost) {
  std::cout << title << ", " << cli::FixedText(result.seconds, 1) << " s: " << FiguresText(result)
            << "\n";
  PrintKinds(result);
  // A few are always due at the moment of the end.
  if (result.not_begun > result.answered / 100) {
    std::cout << "  " << cli::CountText(result.not_begun)
              << " requests were due and not begun: this program could not keep the rate, and its"
                 " delay is in the latencies (lower --rate, or raise --clients or --outstanding)\n";
  }
  std::cout << "  processor seconds for a million: client " << cli::FixedText(cost.client, 1);
  for (const auto& [node, time] : cost.nodes) {
    std::cout << ", node " << node << " " << cli::FixedText(time, 1);
  }
  std::cout << "\n";
  if (result.checked == 0) return;
  std::cout << "  " << cli::CountText(result.checked) << " values checked, "
            << cli::CountText(result.wrong) << " wrong\n";
}

/// `as_json`: its figures are the command's output.
Status LoadPhase(Client& client, const LoadOptions& options, bool as_json,
                 ctl::Terminal& terminal) {
  ctl::Progress progress(terminal);
  ctl::ProgressState state{.total_bytes = options.keys * MeanValueBytes(options)};
  const Status loaded = LoadKeys(client, options, [&](std::uint64_t keys) {
    state.entries = keys;
    state.bytes = keys * MeanValueBytes(options);
    progress.Show(state);
  });
  progress.Clear();
  if (!loaded.ok()) return {loaded.code(), "writing the keys: " + loaded.message()};
  state.elapsed = progress.elapsed();
  terminal.err << "loaded " << ctl::SummaryLine(state) << "\n";
  if (!as_json) return Status::Ok();
  const double seconds = std::max(std::chrono::duration<double>(state.elapsed).count(), 0.001);
  const nlohmann::ordered_json json{
      {"keys", options.keys},
      {"seconds", seconds},
      {"keys_per_second", static_cast<double>(options.keys) / seconds}};
  terminal.out << json.dump(2) << "\n";
  return Status::Ok();
}

/// Prints its figures; adds a point for each interval.
Status RunPhase(const cli::CommandLine& line, Client& client, const LoadOptions& options,
                ctl::Terminal& terminal, std::vector<PlotPoint>* points) {
  const bool as_json = line.Text("format") == "json";
  nlohmann::ordered_json intervals = nlohmann::ordered_json::array();
  ctl::Progress progress(terminal);
  const double whole = std::chrono::duration<double>(options.duration).count();
  double passed = 0;
  const auto on_interval = [&](const LoadResult& part) {
    passed += part.seconds;
    points->push_back({std::min(passed, whole), PerSecond(part),
                       Microseconds(part.latencies.Percentile(0.5)) / 1000,
                       Microseconds(part.latencies.Percentile(0.99)) / 1000});
    if (!line.Has("interval")) {
      progress.Show(ctl::TimedLine(passed, whole, PerSecond(part)));
    } else if (as_json) {
      intervals.push_back(FiguresJson(part));
    } else {
      std::cout << cli::FixedText(passed, 1) << " s: " << FiguresText(part) << std::endl;
    }
  };
  ClientOptions client_options = cli::OptionsOf(line);
  client_options.batch_writes = !line.Switch("no_batching");
  Result<std::vector<Client>> clients = ConnectClients(client_options, options);
  if (!clients.ok()) return clients.status();
  const ProcessorTimes before = ReadProcessorTimes(client);
  const LoadResult result = RunLoad(*std::move(clients), options, on_interval);
  progress.Clear();
  if (result.seconds == 0) {
    return {Code::kCancelled, "interrupted while it warmed up (let it run longer than --warmup)"};
  }
  const ProcessorTimes cost = PerRequest(before, ReadProcessorTimes(client), result.answered);
  if (as_json) {
    PrintJson(line, options, result, cost, intervals);
  } else {
    PrintText(TitleOf(line, options), result, cost);
  }
  if (result.wrong > 0) {
    return {Code::kCorruption, cli::CountText(result.wrong) +
                                   " reads did not find what a load writes under their key (run "
                                   "--phase=load first, with the same sizes of values; "
                                   "if nobody else writes these keys, run ringfortctl verify)"};
  }
  if (result.latencies.count() > 0) return Status::Ok();
  return {Code::kUnavailable,
          "no request succeeded: " + ErrorText(result.errors) + " (look at ringfortctl status)"};
}

Status RunPhases(const cli::CommandLine& line) {
  LoadOptions options = LoadOptionsOf(line);
  if (options.rate == 0 && options.outstanding > kClosedLoopMax) {
    return {Code::kInvalidArgument, "without --rate, at most " + cli::CountText(kClosedLoopMax) +
                                        " requests are outstanding (lower --outstanding)"};
  }
  if (options.value_bytes_max < options.value_bytes) {
    return {Code::kInvalidArgument, "--value_bytes_max is below --value_bytes (raise it)"};
  }
  if (options.value_bytes == 0 && options.value_bytes_max > 0) {
    return {Code::kInvalidArgument,
            "sizes that vary are multiples of --value_bytes, which is 0 (raise it)"};
  }
  if (options.rate == 0 &&
      options.outstanding * (options.key_bytes + MeanValueBytes(options) + 64) >
          kOutstandingBytesMax) {
    return {Code::kInvalidArgument,
            "--outstanding times --value_bytes is over 128 MiB (lower one of them)"};
  }
  if (options.blocking && options.rate > 0) {
    return {Code::kInvalidArgument,
            "threads that wait cannot keep a rate (leave out --blocking or --rate)"};
  }
  if (options.blocking && options.outstanding > kThreadsMax) {
    return {Code::kInvalidArgument, "--blocking starts at most " + cli::CountText(kThreadsMax) +
                                        " threads (lower --outstanding)"};
  }
  const std::string phase = line.Text("phase");
  if (line.Has("plot") && phase == "load") {
    return {Code::kInvalidArgument, "--plot shows a run (leave out --plot or --phase=load)"};
  }
  Result<Client> client = Client::Connect(cli::OptionsOf(line));
  if (!client.ok()) return client.status();
  const auto unwritable = [&line] {
    return Status(Code::kIoError, "cannot write " + line.Text("plot") + ": " +
                                      std::strerror(errno) + " (give another --plot)");
  };
  std::ofstream plot;
  if (line.Has("plot")) plot.open(line.Text("plot"));
  if (plot.fail()) return unwritable();
  ctl::Terminal terminal{
      .out = std::cout, .err = std::cerr, .err_is_terminal = ::isatty(STDERR_FILENO) != 0};
  if (phase == "load" || (phase == "both" && line.command() != "put")) {
    Status loaded =
        LoadPhase(*client, options, phase == "load" && line.Text("format") == "json", terminal);
    if (!loaded.ok() || phase == "load") return loaded;
    options.keys_are_there = !line.Has("ttl") && !line.Has("max_age");
  }
  std::vector<PlotPoint> points;
  Status ran = RunPhase(line, *client, options, terminal, &points);
  if (plot.is_open()) plot << PlotSvg(TitleOf(line, options), points) << std::flush;
  return ran.ok() && plot.fail() ? unwritable() : ran;
}

}  // namespace

int RunLoadCommand(const cli::CommandLine& line) {
  const Status status = RunPhases(line);
  return status.ok() ? cli::kDone : cli::Fail(std::cerr, line.command(), status);
}

}  // namespace ringfort::bench
