// ringfort-bench: the table of its commands.
#include <algorithm>
#include <iostream>
#include <string>
#include <vector>

#include "base/descriptors.h"
#include "ringfort/limits.h"
#include "tools/bench/ledger_command.h"
#include "tools/bench/load.h"
#include "tools/bench/pattern.h"
#include "tools/bench/probe.h"
#include "tools/cli/cluster_flags.h"
#include "tools/cli/command_line.h"
#include "tools/cli/errors.h"

namespace ringfort::bench {
namespace {

using cli::Flag;
using cli::FlagKind;

struct BenchCommand {
  cli::Command words;
  int (*run)(const cli::CommandLine&);
};

Flag Number(const char* name, const char* initial, const char* help, std::uint64_t min,
            std::uint64_t max) {
  return {.name = name,
          .kind = FlagKind::kNumber,
          .default_value = initial,
          .help = help,
          .min = min,
          .max = max};
}

Flag Seconds(const char* initial) {
  return {.name = "seconds",
          .kind = FlagKind::kDuration,
          .default_value = initial,
          .help = "for how long"};
}

std::vector<Flag> LoadFlags() {
  return {
      Number("outstanding", "",
             "requests without an answer yet, over all clients (default: 64); with --rate, the "
             "most that there may be (default: 1,000,000)",
             1, 1'000'000),
      Number("clients", "1", "connections to the cluster, each with a thread of its own", 1, 4096),
      {.name = "blocking",
       .kind = FlagKind::kSwitch,
       .help = "each outstanding request is a thread that waits in Get, Put or Scan"},
      Number("keys", "100000", "different keys", 1, 1'000'000'000),
      {.name = "prefix",
       .kind = FlagKind::kText,
       .help = "before each key: another load, with another one, does not meet this one's values",
       .placeholder = "TEXT"},
      {.name = "distribution",
       .kind = FlagKind::kChoice,
       .help = "of the keys that are asked for; else uniform, or as the workload has it",
       .choices = {kDistributionNames.begin(), kDistributionNames.end()}},
      {.name = "phase",
       .kind = FlagKind::kChoice,
       .default_value = "both",
       .help = "only write all keys, or only measure with those that were written",
       .choices = {"load", "run", "both"}},
      {.name = "plot",
       .kind = FlagKind::kText,
       .help = "draw rate and latency over time",
       .placeholder = "FILE.svg"},
      Number("key_bytes", "0", "shorter shard keys are filled up to this", 0, limits::kShardKeyMax),
      Number("value_bytes", "100", "of each value", 0, 8 << 20),
      {.name = "value_bytes_max",
       .kind = FlagKind::kNumber,
       .help = "sizes vary up to this: one value in n has n times --value_bytes or more",
       .min = 0,
       .max = 8 << 20},
      Seconds("10s"),
      {.name = "warmup",
       .kind = FlagKind::kDuration,
       .default_value = "1s",
       .help = "before it counts"},
      {.name = "interval",
       .kind = FlagKind::kDuration,
       .help = "figures for each interval too; else at the end, which Ctrl-C brings about early"},
      Number("burst", "1", "with --rate: so many requests begin together", 1, 100'000),
      {.name = "rate",
       .kind = FlagKind::kNumber,
       .help =
           "begin so many requests a second, and not the next when one is answered; latency counts"
           " from when a request was to begin",
       .min = 1,
       .max = 10'000'000},
      {.name = "max_age",
       .kind = FlagKind::kDuration,
       .help = "gets come from any replica that is at most so far behind"},
      {.name = "ttl", .kind = FlagKind::kLifetime, .help = "what is put lives for so long"},
      {.name = "keep_ttl",
       .kind = FlagKind::kSwitch,
       .help =
           "a put keeps the entry's time to live: each replica reads first, as for a condition"},
      {.name = "at_least_once",
       .kind = FlagKind::kSwitch,
       .help = "puts that have to be sent again may happen twice"},
      {.name = "no_batching",
       .kind = FlagKind::kSwitch,
       .help = "no write of a closed loop waits in the client for the next ones"},
      Number("seed", "1", "of the choice of keys and requests", 0, UINT64_MAX)};
}

std::vector<BenchCommand> LoadCommands() {
  std::vector<Flag> ycsb = LoadFlags();
  ycsb.push_back({.name = "workload",
                  .kind = FlagKind::kChoice,
                  .default_value = "a",
                  .help = "its mix of requests",
                  .choices = {"a", "b", "c", "d", "e", "f"}});
  std::vector<Flag> mixed = LoadFlags();
  mixed.push_back(Number("get-percent", "80", "of 100 requests, so many are gets", 1, 99));
  return {
      {{.name = "put",
        .summary = "Writes random keys and tells rate and latency.",
        .flags = LoadFlags()},
       RunLoadCommand},
      {{.name = "get", .summary = "Writes all keys, then reads random ones.", .flags = LoadFlags()},
       RunLoadCommand},
      {{.name = "scan",
        .summary = "Writes all keys, then reads ranges of up to 100.",
        .flags = LoadFlags()},
       RunLoadCommand},
      {{.name = "mixed",
        .summary = "Writes all keys, then reads and writes random ones.",
        .flags = mixed},
       RunLoadCommand},
      {{.name = "ycsb",
        .summary = "Writes all keys, then runs a workload of the Yahoo! Cloud Serving Benchmark.",
        .details =
            "a: half reads, half updates; b: 95 % reads; c: reads; d: reads of what was inserted"
            " last; e: short scans; f: reads, and read-modify-writes. Most requests are for a few"
            " keys. e has keys of its own to load, 100 for each shard key, and inserts between"
            " them. A scan ends with its shard key, and so has 34 entries in the mean at first,"
            " where YCSB has 50. What is read is checked for being its key's value, not for being"
            " the newest: ringfort-chaos does that.",
        .flags = ycsb},
       RunLoadCommand},
  };
}

std::vector<BenchCommand> Commands() {
  const Flag patient = {.name = "timeout",
                        .kind = FlagKind::kDuration,
                        .default_value = "10s",
                        .help = "for each request"};
  const Flag interval = Number("interval_ms", "5", "between two writes to a shard", 1, 60'000);
  const Flag file = {.name = "file", .help = "where the account is kept", .placeholder = "FILE"};
  Flag file_to_read = file;
  file_to_read.default_value = "ledger.txt";
  std::vector<BenchCommand> commands = LoadCommands();
  const std::vector<BenchCommand> more = {
      {{.name = "pattern",
        .summary = "Uses the cluster as services do: queues, carts, hot keys.",
        .details =
            "One round of queue: put at the tail, scan for the head, delete that. carts: "
            "put three entries, delete their range. hot-key: increment the one counter of "
            "all. hot-shard: put under the one shard key of all. counters: increment 16 "
            "under it, in a batch. beside-large: one caller puts 8 MiB there, the others "
            "get a key that is absent. beside-scans: one caller gets such a key and is measured, "
            "the others scan 1 MB. touches: give the one value of all, of 1 MiB, a new "
            "time to live. The keys begin with pattern/.",
        .flags = {{.name = "name",
                   .kind = FlagKind::kChoice,
                   .default_value = "queue",
                   .help = "of the pattern",
                   .choices = PatternNames()},
                  Number("outstanding", "64", "callers, each with one round under way", 1, 16'384),
                  Seconds("10s")}},
       RunPattern},
      {{.name = "probe",
        .summary = "Writes to every shard and tells for how long writes failed or hung.",
        .details =
            "For each shard: the longest time from the end of one successful write to the end of"
            " the next, with one write outstanding. Nothing is taken off: on a healthy cluster it"
            " is the interval, or a write if that takes longer.",
        .flags = {Seconds("10s"), interval, patient}},
       RunProbe},
      {{.name = "failover",
        .summary = "Kills primaries of a local cluster, and tells how long writes failed.",
        .details =
            "Each time: wait until all is well, kill -9 the node that is primary for most shards,"
            " wait until every shard takes writes, start the node again.",
        .flags = {Number("kills", "20", "how often", 1, 10'000),
                  interval,
                  patient,
                  {.name = "cluster-script",
                   .default_value = "scripts/cluster",
                   .help = "what kills and restarts nodes",
                   .placeholder = "FILE"}}},
       RunFailover},
      {{.name = "ledger",
        .summary = "Writes, and keeps the account of every write.",
        .flags = {Seconds("10s"),
                  Number("clients", "8", "that write at the same time", 1, 256),
                  file,
                  {.name = "final-check",
                   .kind = FlagKind::kSwitch,
                   .help = "at the end, read every key and account for every acknowledged write"},
                  Number("seed", "1", "of what each client does", 0, UINT64_MAX)}},
       RunLedger},
      {{.name = "ledger-check",
        .summary = "Reads every key of an account, and judges what is there.",
        .flags = {file_to_read}},
       RunLedgerCheck},
  };
  commands.append_range(more);
  return commands;
}

int Main(const std::vector<std::string>& args) {
  const std::vector<BenchCommand> commands = Commands();
  cli::Program program{
      .name = "ringfort-bench",
      .summary = "Measures a Ringfort cluster, and checks its promises under load.",
      .flags = cli::ClusterFlags(),
      .commands = {}};
  for (const BenchCommand& command : commands) program.commands.push_back(command.words);
  const Result<cli::Parsed> parsed = cli::Parse(program, RINGFORT_VERSION, args);
  if (!parsed.ok()) return cli::FailUsage(std::cerr, parsed.status());
  if (!parsed->print.empty()) {
    std::cout << parsed->print;
    return cli::kDone;
  }
  const auto command = std::find_if(
      commands.begin(), commands.end(),
      [&parsed](const BenchCommand& c) { return c.words.name == parsed->line.command(); });
  return command->run(parsed->line);
}

}  // namespace
}  // namespace ringfort::bench

int main(int argc, char** argv) {
  ringfort::OpenStandardDescriptors();
  return ringfort::bench::Main(std::vector<std::string>(argv + 1, argv + argc));
}
