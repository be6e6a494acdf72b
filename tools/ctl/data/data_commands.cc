#include "tools/ctl/data/data_commands.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "base/text.h"
#include "ringfort/admin.h"
#include "tools/cli/errors.h"
#include "tools/ctl/data/entry_format.h"
#include "tools/ctl/data/key_words.h"
#include "tools/ctl/data/line_reader.h"
#include "tools/ctl/output/bytes_text.h"
#include "tools/ctl/output/json_bytes.h"

namespace ringfort::ctl {
namespace {

bool AsJson(const cli::CommandLine& line) {
  return line.Text("format") == "json";
}

Consistency ConsistencyOf(const cli::CommandLine& line) {
  return line.Text("consistency") == "any-replica" ? Consistency::kAnyReplica
                                                   : Consistency::kLinearizable;
}

TimeToLive TtlOf(const cli::CommandLine& line) {
  if (!line.Has("ttl")) return std::nullopt;
  return line.Lifetime("ttl");
}

MaxAge MaxAgeOf(const cli::CommandLine& line) {
  if (!line.Has("max-age")) return std::nullopt;
  return line.Duration("max-age");
}

Json JsonOf(const Key& key) {
  Json object = Json::object();
  PutBytes(&object, "key", key.shard_key);
  if (!key.sort_key.empty()) PutBytes(&object, "sort_key", key.sort_key);
  return object;
}

int FailAt(const cli::CommandLine& line, Terminal& terminal, const Status& status) {
  if (status.code() == Code::kNotFound) {
    cli::Fail(terminal.err, WhatOf(line),
              {Code::kNotFound,
               "not found (nobody has put it, it was deleted, or its time is over; ringfortctl "
               "scan KEY lists its"
               " sort keys)"});
    return cli::kNotFound;
  }
  const int code = cli::Fail(terminal.err, WhatOf(line), status);
  return status.code() == Code::kConditionFailed ? cli::kConditionFailed : code;
}

/// Of a flag that may be negative; none where it is not given.
Result<std::optional<std::int64_t>> WholeNumber(const cli::CommandLine& line,
                                                const std::string& flag) {
  if (!line.Has(flag)) return std::optional<std::int64_t>();
  const std::string& text = line.Text(flag);
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error == std::errc() && end == text.data() + text.size()) return std::optional(number);
  return Status(Code::kInvalidArgument,
                "--" + flag + " is no whole number of 64 bits (give one, such as -5)");
}

int PrintVersion(const cli::CommandLine& line, Terminal& terminal, Version version) {
  if (AsJson(line)) {
    terminal.out << Json{{"version", version}} << "\n";
  } else {
    terminal.out << "version " << version << "\n";
  }
  return cli::kDone;
}

/// An entry: its value, or all of it.
int PrintFound(const cli::CommandLine& line, Terminal& terminal, const Key& key,
               const Found& found) {
  if (AsJson(line)) {
    Json object = JsonOf(key);
    PutBytes(&object, "value", found.value);
    object["version"] = found.version;
    if (found.ttl) object["ttl_ms"] = found.ttl->count();
    terminal.out << JsonText(object) << "\n";
    return cli::kDone;
  }
  terminal.out << (line.Switch("hex") ? ToHex(found.value) : found.value);
  // The bytes unchanged, but for a person a prompt on a line of its own.
  if (terminal.out_is_terminal) terminal.out << "\n";
  return cli::kDone;
}

/// One change, of which --previous wants to know what it found.
int WriteAndPrintPrevious(const cli::CommandLine& line, Client& client, Terminal& terminal,
                          const Key& key, Batch change) {
  const auto written =
      client.Write(change.ReturnPrevious(), {.at_least_once = line.Switch("at-least-once")});
  if (!written.ok()) return FailAt(line, terminal, written.status());
  if (written->previous.empty()) {
    terminal.err << "done; what was there is not known: the write had to be sent again\n";
    return cli::kDone;
  }
  if (written->previous[0]) return PrintFound(line, terminal, key, *written->previous[0]);
  if (AsJson(line)) terminal.out << "null\n";
  return cli::kDone;
}

/// The value of a put: the second word or --file.
Result<std::string> ValueOf(const cli::CommandLine& line) {
  const bool word = line.words().size() == 2;
  if (word == line.Has("file")) {
    return Status(Code::kInvalidArgument,
                  std::string(word ? "has a value twice" : "has no value") +
                      " (give VALUE, or --file=FILE, or --file=- for standard input)");
  }
  if (word) return BytesOf(line, "the value", line.words()[1]);
  return ReadWhole(line.Text("file"), limits::kValueMax);
}

/// One entry of a scan, as a line: the sort key and the value.
/// On a terminal nothing of it is a command to the terminal.
std::string ScanLine(const cli::CommandLine& line, const ScanEntry& entry, bool on_terminal) {
  if (line.Switch("hex") && !line.Switch("keys-only")) {
    return ToHex(entry.key.sort_key) + "\t" + ToHex(entry.value) + "\n";
  }
  if (line.Switch("hex")) return ToHex(entry.key.sort_key) + "\n";
  std::string sort_key;
  std::string value;
  AppendEscaped(entry.key.sort_key, &sort_key);
  AppendEscaped(entry.value, &value);
  if (on_terminal) {
    sort_key = WithoutControls(sort_key);
    value = WithoutControls(value);
  }
  if (line.Switch("keys-only")) return sort_key + "\n";
  return sort_key + "\t" + value + "\n";
}

/// What get and put refuse is in no shard.
Status CheckKey(const std::string& shard_key) {
  if (!shard_key.empty() && shard_key.size() <= limits::kShardKeyMax) return {};
  return {Code::kInvalidArgument, "the key has " + std::to_string(shard_key.size()) +
                                      " bytes (give 1 to " + std::to_string(limits::kShardKeyMax) +
                                      ")"};
}

Result<ScanRange> RangeOf(const cli::CommandLine& line) {
  ScanRange range;
  for (const auto& [flag, bound] : {std::pair("begin", &range.begin), {"prefix", &range.prefix}}) {
    Result<std::string> bytes = BytesOf(line, std::string("--") + flag, line.Text(flag));
    if (!bytes.ok()) return bytes.status();
    *bound = std::move(bytes).value();
  }
  if (line.Has("end")) {
    Result<std::string> bytes = BytesOf(line, "--end", line.Text("end"));
    if (!bytes.ok()) return bytes.status();
    range.end = std::move(bytes).value();
  }
  return range;
}

void PrintEntry(const cli::CommandLine& line, const ScanEntry& entry, Terminal& terminal) {
  if (!AsJson(line)) {
    terminal.out << ScanLine(line, entry, terminal.out_is_terminal);
    return;
  }
  Json object = JsonOf(entry.key);
  if (!line.Switch("keys-only")) PutBytes(&object, "value", entry.value);
  object["version"] = entry.version;
  if (entry.ttl) object["ttl_ms"] = entry.ttl->count();
  terminal.out << JsonText(object);
}

struct Scanned {
  std::uint64_t entries = 0;
  /// Some are left beyond the limit.
  bool more = false;
};

/// Prints page after page; with --count nothing of them.
Result<Scanned> PrintScan(const cli::CommandLine& line, Client& client, Terminal& terminal,
                          const std::string& shard_key, ScanRange range) {
  const bool counts = line.Switch("count");
  Scanned scanned;
  std::uint64_t left = line.Has("limit") ? line.Number("limit") : UINT64_MAX;
  std::optional<ScanRange> rest = std::move(range);
  const char* separator = "";
  while (rest && left > 0) {
    const auto limit = static_cast<std::uint32_t>(std::min<std::uint64_t>(left, 10'000));
    Result<ScanPage> page = client.Scan(shard_key, *rest,
                                        {.consistency = ConsistencyOf(line),
                                         .limit = limit,
                                         .keys_only = counts || line.Switch("keys-only"),
                                         .max_age = MaxAgeOf(line)});
    if (!page.ok()) return page.status();
    for (const ScanEntry& entry : page->entries) {
      if (counts) break;
      if (AsJson(line)) terminal.out << std::exchange(separator, ",\n");
      PrintEntry(line, entry, terminal);
    }
    scanned.entries += page->entries.size();
    left -= page->entries.size();
    rest = std::move(page->rest);
  }
  scanned.more = rest.has_value();
  return scanned;
}

}  // namespace

int RunPut(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  PutOptions options{.if_absent = line.Switch("if-absent"),
                     .ttl = TtlOf(line),
                     .keep_ttl = line.Switch("keep-ttl"),
                     .at_least_once = line.Switch("at-least-once")};
  if (line.Has("if-version")) options.if_version = line.Number("if-version");
  Result<Key> key = KeyOf(line);
  if (!key.ok()) return FailAt(line, terminal, key.status());
  Result<std::string> value = ValueOf(line);
  if (!value.ok()) return FailAt(line, terminal, value.status());
  if (line.Switch("previous")) {
    return WriteAndPrintPrevious(
        line, client, terminal, *key,
        Batch(key->shard_key)
            .Put(key->sort_key, *std::move(value),
                 {.if_absent = options.if_absent, .if_version = options.if_version}, options.ttl,
                 options.keep_ttl));
  }
  const Result<Version> version = client.Put(*key, *value, options);
  if (!version.ok()) return FailAt(line, terminal, version.status());
  return PrintVersion(line, terminal, *version);
}

int RunIncrement(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  Result<Key> key = KeyOf(line);
  if (!key.ok()) return FailAt(line, terminal, key.status());
  const Result<std::optional<std::int64_t>> by = WholeNumber(line, "by");
  const Result<std::optional<std::int64_t>> initial = WholeNumber(line, "initial");
  const Result<std::optional<std::int64_t>> floor = WholeNumber(line, "floor");
  const Result<std::optional<std::int64_t>> ceiling = WholeNumber(line, "ceiling");
  for (const auto* number : {&by, &initial, &floor, &ceiling}) {
    if (!number->ok()) return FailAt(line, terminal, number->status());
  }
  const CounterOptions counter{
      .initial = initial->value_or(0), .floor = *floor, .ceiling = *ceiling};
  const Result<std::int64_t> now =
      client.Increment(*key, by->value_or(1),
                       {.counter = counter,
                        .ttl = TtlOf(line),
                        .renew_ttl = line.Switch("renew-ttl"),
                        .at_least_once = line.Switch("at-least-once")});
  if (!now.ok()) return FailAt(line, terminal, now.status());
  if (AsJson(line)) {
    terminal.out << Json{{"counter", *now}} << "\n";
  } else {
    terminal.out << *now << "\n";
  }
  return cli::kDone;
}

int RunTouch(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  Result<Key> key = KeyOf(line);
  if (!key.ok()) return FailAt(line, terminal, key.status());
  const Result<Version> version =
      client.Touch(*key, TtlOf(line), {.at_least_once = line.Switch("at-least-once")});
  if (!version.ok()) return FailAt(line, terminal, version.status());
  return PrintVersion(line, terminal, *version);
}

int RunGet(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  Result<Key> key = KeyOf(line);
  if (!key.ok()) return FailAt(line, terminal, key.status());
  Result<Found> found =
      client.Get(*key, {.consistency = ConsistencyOf(line), .max_age = MaxAgeOf(line)});
  if (!found.ok()) return FailAt(line, terminal, found.status());
  return PrintFound(line, terminal, *key, *found);
}

int RunDelete(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  DeleteOptions options{.at_least_once = line.Switch("at-least-once")};
  if (line.Has("if-version")) options.if_version = line.Number("if-version");
  Result<Key> key = KeyOf(line);
  if (!key.ok()) return FailAt(line, terminal, key.status());
  if (line.Switch("previous")) {
    return WriteAndPrintPrevious(
        line, client, terminal, *key,
        Batch(key->shard_key).Delete(key->sort_key, {.if_version = options.if_version}));
  }
  const Result<Version> version = client.Delete(*key, options);
  if (!version.ok()) return FailAt(line, terminal, version.status());
  return PrintVersion(line, terminal, *version);
}

int RunDeleteRange(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  Result<std::string> key = BytesOf(line, "the key", line.words()[0]);
  if (!key.ok()) return FailAt(line, terminal, key.status());
  Result<ScanRange> range = RangeOf(line);
  if (!range.ok()) return FailAt(line, terminal, range.status());
  // An empty one, as of a variable that is not set, is none.
  const bool has_bound = !range->begin.empty() || range->end || !range->prefix.empty();
  if (has_bound == line.Switch("all")) {
    return FailAt(line, terminal,
                  {Code::kInvalidArgument,
                   "which entries to delete? (give --begin, --end or --prefix, or else --all)"});
  }
  const Result<Version> version = client.DeleteRange(*key, *range);
  if (!version.ok()) return FailAt(line, terminal, version.status());
  return PrintVersion(line, terminal, *version);
}

int RunScan(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  Result<std::string> key = BytesOf(line, "the key", line.words()[0]);
  if (!key.ok()) return FailAt(line, terminal, key.status());
  Result<ScanRange> range = RangeOf(line);
  if (!range.ok()) return FailAt(line, terminal, range.status());
  range->reverse = line.Switch("reverse");
  const bool counts = line.Switch("count");
  if (AsJson(line) && !counts) terminal.out << "{\"entries\": [";
  const Result<Scanned> scanned = PrintScan(line, client, terminal, *key, std::move(range).value());
  // What was cut off by a failure is still JSON.
  const bool all = scanned.ok() && !scanned->more;
  if (AsJson(line) && !counts) {
    terminal.out << "], \"more\": " << (all ? "false" : "true") << "}\n";
  }
  if (!scanned.ok()) return FailAt(line, terminal, scanned.status());
  if (counts && AsJson(line)) {
    terminal.out << Json{{"count", scanned->entries}, {"more", !all}} << "\n";
  } else if (counts) {
    terminal.out << scanned->entries << "\n";
  }
  if (!all && !AsJson(line)) {
    terminal.out << std::flush;
    terminal.err << "there may be more entries: --limit was reached\n";
  }
  return cli::kDone;
}

int RunLocate(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  Result<std::string> key = BytesOf(line, "the key", line.words()[0]);
  if (!key.ok()) return FailAt(line, terminal, key.status());
  if (Status wrong = CheckKey(*key); !wrong.ok()) return FailAt(line, terminal, wrong);
  Result<ClusterView> map = client.Map();
  if (!map.ok()) return FailAt(line, terminal, map.status());
  const std::uint32_t shard = client.ShardOf(*key);
  if (shard >= map->shards.size()) {
    return FailAt(line, terminal,
                  {Code::kUnavailable,
                   "the cluster has no shards yet (try again when"
                   " ringfortctl status shows it is up)"});
  }
  std::string hash;
  AppendBig(&hash, Hash64(*key));
  const ShardView& view = map->shards[shard];
  if (AsJson(line)) {
    Json object = JsonOf(Key(*key));
    object["hash"] = ToHex(hash);
    object["shard"] = shard;
    object["replicas"] = view.replicas;
    object["primary"] = view.primary_hint;
    terminal.out << JsonText(object) << "\n";
    return cli::kDone;
  }
  terminal.out << "hash      " << ToHex(hash) << "\nshard     " << shard << "\nreplicas ";
  for (const std::uint32_t node : view.replicas) terminal.out << " " << node;
  terminal.out << "\nprimary   ";
  if (view.primary_hint == 0) {
    terminal.out << "not known\n";
  } else {
    terminal.out << view.primary_hint << "\n";
  }
  return cli::kDone;
}

}  // namespace ringfort::ctl
