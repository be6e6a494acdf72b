#include "tools/ctl/program.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "tools/cli/cluster_flags.h"
#include "tools/cli/errors.h"
#include "tools/ctl/cluster/ring.h"
#include "tools/ctl/cluster/status.h"
#include "tools/ctl/concepts.h"
#include "tools/ctl/data/batch.h"
#include "tools/ctl/data/data_commands.h"
#include "tools/ctl/data/export.h"
#include "tools/ctl/data/import.h"
#include "tools/ctl/diagnosis/debug_log.h"
#include "tools/ctl/diagnosis/trace.h"
#include "tools/ctl/operator_commands.h"
#include "tools/ctl/shards/shards.h"
#include "tools/ctl/shards/verify.h"
#include "tools/ctl/trust/access.h"
#include "tools/ctl/trust/certs.h"

namespace ringfort::ctl {
namespace {

using cli::Flag;
using cli::FlagKind;

const Flag kSortKey = {
    .name = "sort-key", .help = "the entry's sort key; none: empty", .placeholder = "S"};
const Flag kHex = {.name = "hex",
                   .kind = FlagKind::kSwitch,
                   .help = "keys and values are written in hexadecimal, given and printed"};
const Flag kIfVersion = {.name = "if-version",
                         .kind = FlagKind::kNumber,
                         .help = "only if the entry's version is N",
                         .min = 1};
const Flag kConsistency = {.name = "consistency",
                           .kind = FlagKind::kChoice,
                           .default_value = "linearizable",
                           .help = "any-replica may be old, and answers while there is no primary",
                           .choices = {"linearizable", "any-replica"}};
const Flag kMaxAge = {.name = "max-age",
                      .kind = FlagKind::kDuration,
                      .help = "any replica may answer that is at most so far behind"};
const Flag kBegin = {.name = "begin", .help = "the first sort key", .placeholder = "S"};
const Flag kEnd = {.name = "end", .help = "the sort key before which to stop", .placeholder = "S"};
const Flag kPrefix = {.name = "prefix", .help = "only sort keys that begin so", .placeholder = "S"};
const Flag kTtl = {
    .name = "ttl", .kind = FlagKind::kLifetime, .help = "how long the entry lives; none: for ever"};
const Flag kPrevious = {.name = "previous",
                        .kind = FlagKind::kSwitch,
                        .help = "prints the value that was there, nothing where there was none"};
const Flag kAtLeastOnce = {.name = "at-least-once",
                           .kind = FlagKind::kSwitch,
                           .help = "cheaper; may happen twice where it has to be sent again"};
const Flag kEntryFormat = {.name = "format",
                           .kind = FlagKind::kChoice,
                           .default_value = "tsv",
                           .help = "of the entries",
                           .choices = {"tsv", "jsonl"}};
const Flag kColumns = {.name = "columns",
                       .kind = FlagKind::kChoice,
                       .default_value = "auto",
                       .help =
                           "of tsv; auto: key and value, with the sort key between where "
                           "there is one, and the time to live behind them",
                       .choices = {"auto", "key,value", "key,sort_key,value"}};

constexpr const char* kFormats =
    "tsv: one entry a line, its columns apart by tabs. Inside a column a tab is written \\t, a "
    "line feed"
    " \\n, a carriage return \\r and a backslash \\\\; every other byte stands for itself. An "
    "entry "
    "that ends has four columns, the last is what is left of its time to live in milliseconds.\n"
    "jsonl: one object a line, {\"key\": ..., \"sort_key\": ..., \"value\": ..., \"ttl_ms\": ...}; "
    "what is not UTF-8 text"
    " stands as base64 under key_base64, sort_key_base64, value_base64.";

std::vector<CtlCommand> DataCommands() {
  return {
      {{.name = "put",
        .words = "KEY [VALUE]",
        .words_min = 1,
        .words_max = 2,
        .summary = "Writes an entry and prints its version.",
        .details =
            "A value that a command line cannot carry comes from a file or from standard input.",
        .flags = {kSortKey,
                  {.name = "if-absent",
                   .kind = FlagKind::kSwitch,
                   .help = "only if there is no such entry"},
                  kIfVersion,
                  kTtl,
                  {.name = "keep-ttl",
                   .kind = FlagKind::kSwitch,
                   .help = "an entry that is there keeps its own time to live"},
                  {.name = "file",
                   .help = "its bytes are the value; - is standard input",
                   .placeholder = "FILE|-"},
                  kPrevious,
                  kAtLeastOnce,
                  kHex}},
       RunPut},
      {{.name = "increment",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Adds to an entry that holds a decimal number, and prints what it is then.",
        .details = "An increment that would lead beyond a limit changes nothing.",
        .flags = {kSortKey,
                  {.name = "by",
                   .default_value = "1",
                   .help = "what is added; may be negative",
                   .placeholder = "N"},
                  {.name = "initial",
                   .default_value = "0",
                   .help = "what an entry that is absent counts as",
                   .placeholder = "N"},
                  {.name = "floor", .help = "it does not go below", .placeholder = "N"},
                  {.name = "ceiling", .help = "it does not go above", .placeholder = "N"},
                  kTtl,
                  {.name = "renew-ttl",
                   .kind = FlagKind::kSwitch,
                   .help = "--ttl is also for an entry that is there"},
                  kAtLeastOnce,
                  kHex}},
       RunIncrement},
      {{.name = "touch",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Gives an entry another time to live, and prints its new version.",
        .details = "Without --ttl it lives for ever.",
        .flags = {kSortKey, kTtl, kAtLeastOnce, kHex}},
       RunTouch},
      {{.name = "get",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Prints an entry's value, its bytes unchanged.",
        .flags = {kSortKey, kHex, kConsistency, kMaxAge}},
       RunGet},
      {{.name = "delete",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Deletes an entry; one that is not there is deleted already.",
        .flags = {kSortKey, kIfVersion, kPrevious, kAtLeastOnce, kHex}},
       RunDelete},
      {{.name = "write",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Changes several entries of a shard key, all of them or none.",
        .details =
            "Each line of the input is one change: {\"put\": SORT_KEY, \"value\": ...}, and in the"
            " same way delete, increment (by, initial, floor, ceiling), touch (ttl_ms), check, or"
            " delete_range (end). With if_absent, if_present or if_version (not for ranges) it"
            " happens only if that holds."
            " What is not UTF-8 text stands as base64 under put_base64, value_base64. Prints"
            " the version, and what the counters are then.",
        .flags = {{.name = "file",
                   .default_value = "-",
                   .help = "the changes; - is standard input",
                   .placeholder = "FILE|-"},
                  kAtLeastOnce,
                  kHex}},
       RunWrite},
      {{.name = "delete-range",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Deletes the entries of a shard key whose sort keys lie in a range.",
        .details = "At least one bound is given, or --all.",
        .flags = {kBegin,
                  kEnd,
                  kPrefix,
                  {.name = "all", .kind = FlagKind::kSwitch, .help = "every sort key"},
                  kHex}},
       RunDeleteRange},
      {{.name = "scan",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Prints the entries of a shard key in the order of their sort keys.",
        .details =
            "One a line, sort key and value apart by a tab, with tab, line feed and backslash"
            " written \\t, \\n and \\\\.",
        .flags =
            {kBegin,
             kEnd,
             kPrefix,
             {.name = "reverse", .kind = FlagKind::kSwitch, .help = "from the end"},
             {.name = "limit", .kind = FlagKind::kNumber, .help = "at most N entries", .min = 1},
             {.name = "keys-only", .kind = FlagKind::kSwitch, .help = "without the values"},
             {.name = "count", .kind = FlagKind::kSwitch, .help = "only how many there are"},
             kHex,
             kConsistency,
             kMaxAge}},
       RunScan},
      {{.name = "import",
        .words = "FILE|-",
        .words_min = 1,
        .words_max = 1,
        .summary = "Writes the entries of a file, or of standard input.",
        .details =
            std::string(kFormats) +
            "\nEmpty lines are passed over. A line that is no entry is reported with its"
            " number, and the import goes on. Where a key stands twice, its later line stays.\n"
            "Lines that are bad or were not stored are left in FILE.rejected, to be mended and"
            " imported again.",
        .flags = {kEntryFormat,
                  kColumns,
                  {.name = "in_flight",
                   .kind = FlagKind::kNumber,
                   .default_value = "16384",
                   .help = "entries on their way at the same time",
                   .min = 1,
                   .max = 65536},
                  {.name = "patience",
                   .kind = FlagKind::kDuration,
                   .default_value = "60s",
                   .help = "how long one line is tried before it counts as not stored"},
                  {.name = "rejected",
                   .help = "where the lines go that are not stored; none: FILE.rejected",
                   .placeholder = "FILE"}}},
       RunImport},
      {{.name = "export",
        .words = "[FILE]",
        .words_min = 0,
        .words_max = 1,
        .summary = "Writes every entry to a file, or to standard output.",
        .details =
            std::string(kFormats) +
            "\nThe file is FILE.partial until it is whole. Entries come shard by shard; what is"
            " written meanwhile may or may not be among them.\n"
            "With --consistency=any-replica each shard is read from the one copy, of those that"
            " answer, which has applied the most: also where no majority is left. What that copy"
            " lacks is not in the file; which node each shard was read from is said. Where a shard "
            "is missing, or has no primary and entries that are only in its log, a FILE that was "
            "there stays, and this one is FILE.incomplete.",
        .flags = {kEntryFormat, kColumns, kConsistency}},
       RunExport},
  };
}

std::vector<CtlCommand> ClusterCommands() {
  const Flag wait = {.name = "wait",
                     .kind = FlagKind::kDuration,
                     .help = "until every node serves and every replica has caught up"};
  const Flag wait_primaries = {.name = "wait-primaries",
                               .kind = FlagKind::kDuration,
                               .help = "until every shard has a serving primary"};
  return {
      {{.name = "status",
        .summary = "Shows nodes, shards, primaries, terms and lag; can wait until all is well.",
        .flags = {wait,
                  wait_primaries,
                  {.name = "shards", .kind = FlagKind::kSwitch, .help = "a line for each shard"},
                  {.name = "latency",
                   .kind = FlagKind::kSwitch,
                   .help = "instead: how long requests took in the last 10 s, and where that time "
                           "went"}}},
       RunStatus},
      {{.name = "shards",
        .summary = "Lists what each shard holds, is asked for and costs.",
        .details =
            "Rates are means of the last 10 s or so, of all the shard's replicas together; the"
            " time is that of event loops and blocking pools, in percent of one core.",
        .flags =
            {{.name = "hot",
              .kind = FlagKind::kSwitch,
              .help = "the busiest first, 10 unless --limit says more, with their hottest"
                      " shard keys by sampling"},
             {.name = "limit", .kind = FlagKind::kNumber, .help = "at most N shards", .min = 1}}},
       RunShards},
      {{.name = "verify",
        .summary = "Checks that all replicas of each shard hold the same data.",
        .details =
            "Each replica sums up its data as of one entry of the log, while reads and writes go"
            " on. Exits 1 and names the nodes when some differ, are damaged or were not checked.",
        .flags = {{.name = "shard",
                   .kind = FlagKind::kNumber,
                   .help = "only this shard",
                   .max = UINT32_MAX},
                  {.name = "wait",
                   .kind = FlagKind::kDuration,
                   .default_value = "5m",
                   .help = "how long the replicas of one shard may take"}}},
       RunVerify},
      {{.name = "ring", .summary = "Draws which node owns how much of the ring."}, RunRing},
      {{.name = "locate",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Shows where a shard key lives.",
        .flags = {kHex}},
       RunLocate},
      {{.name = "trace get",
        .words = "KEY",
        .words_min = 1,
        .words_max = 1,
        .summary = "Reads an entry, and shows where the time goes.",
        .flags = {kSortKey, kHex}},
       nullptr,
       RunTraceGet},
      {{.name = "trace put",
        .words = "KEY VALUE",
        .words_min = 2,
        .words_max = 2,
        .summary = "Writes an entry, and shows where the time goes.",
        .flags = {kSortKey, kHex}},
       nullptr,
       RunTracePut},
      {{.name = "debug log",
        .words = "DIR",
        .words_min = 1,
        .words_max = 1,
        .summary = "Prints the log files of a node that does not run, and how the log ends.",
        .details =
            "DIR is the node's data directory or the folder of its log. Nothing is changed. Values"
            " are not printed.",
        .flags = {{.name = "shard",
                   .kind = FlagKind::kNumber,
                   .help = "only records of this shard",
                   .max = UINT32_MAX},
                  {.name = "limit", .kind = FlagKind::kNumber, .help = "print at most N records"},
                  {.name = "summary",
                   .kind = FlagKind::kSwitch,
                   .help = "no records, only counts and the verdict"}}},
       nullptr,
       RunDebugLog},
  };
}

/// As patient as the command: who waits for a cluster may be there before it.
Result<Client> Connect(const cli::CommandLine& line) {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::milliseconds kPause{50};
  Clock::time_point deadline = Clock::now();
  if (line.command() == "status") {
    for (const char* flag : {"wait", "wait-primaries"}) {
      if (line.Has(flag)) deadline = std::max(deadline, Clock::now() + line.Duration(flag));
    }
  }
  while (true) {
    Result<Client> client = Client::Connect(cli::OptionsOf(line));
    const bool may_come = !client.ok() && client.status().code() == Code::kUnavailable;
    if (!may_come || Clock::now() + kPause >= deadline) return client;
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace

std::vector<CtlCommand> Commands() {
  std::vector<CtlCommand> commands = DataCommands();
  for (CtlCommand& command : ClusterCommands()) commands.push_back(std::move(command));
  for (CtlCommand& command : OperatorCommands()) commands.push_back(std::move(command));
  for (CtlCommand& command : AccessCommands()) commands.push_back(std::move(command));
  for (CtlCommand& command : TrustCommands()) commands.push_back(std::move(command));
  return commands;
}

cli::Program ProgramOf(const std::vector<CtlCommand>& commands) {
  cli::Program program{.name = "ringfortctl",
                       .summary = "Reads, writes and looks after a Ringfort cluster.",
                       .flags = cli::ClusterFlags(),
                       .commands = {},
                       .concepts = Concepts()};
  for (const CtlCommand& command : commands) {
    program.commands.push_back(command.words);
    program.commands.back().example = ExampleOf(command.words.name);
  }
  return program;
}

int Main(const std::vector<std::string>& args, Terminal& terminal) {
  const std::vector<CtlCommand> commands = Commands();
  // Also of a command line that cannot be read to its end.
  if (std::ranges::count(args, "--format=json") > 0) terminal.err << cli::ErrorsAsJson;
  Result<cli::Parsed> parsed = cli::Parse(ProgramOf(commands), RINGFORT_VERSION, args);
  if (!parsed.ok()) return cli::FailUsage(terminal.err, parsed.status());
  if (!parsed->print.empty()) {
    terminal.out << parsed->print;
    return cli::kDone;
  }
  const cli::CommandLine& line = parsed->line;
  if (line.Text("format") == "json") terminal.err << cli::ErrorsAsJson;
  const auto command = std::find_if(commands.begin(), commands.end(), [&line](const CtlCommand& c) {
    return c.words.name == line.command();
  });
  if (command->run_alone != nullptr) return command->run_alone(line, terminal);
  Result<Client> client = Connect(line);
  if (client.ok()) return command->run(line, *client, terminal);
  if (command->run_unconnected != nullptr) {
    return command->run_unconnected(line, client.status(), terminal);
  }
  return cli::Fail(terminal.err, line.command(), client.status());
}

}  // namespace ringfort::ctl
