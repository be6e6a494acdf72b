#include "tools/ctl/data/batch.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "ringfort/limits.h"
#include "tools/cli/errors.h"
#include "tools/ctl/data/key_words.h"
#include "tools/ctl/data/line_reader.h"
#include "tools/ctl/output/json_bytes.h"

namespace ringfort::ctl {
namespace {

/// A change, and the fields that it may have beside its condition.
struct ChangeKind {
  const char* name;
  std::array<std::string_view, 5> fields;
};
constexpr std::array kKinds{
    ChangeKind{"put", {"value", "ttl_ms"}},
    ChangeKind{"delete", {}},
    ChangeKind{"increment", {"by", "initial", "floor", "ceiling", "ttl_ms"}},
    ChangeKind{"touch", {"ttl_ms"}},
    ChangeKind{"check", {}},
    ChangeKind{"delete_range", {"end"}}};
constexpr std::array kConditions{"if_absent", "if_present", "if_version"};

Status BadChange(const std::string& what) {
  return {Code::kInvalidArgument, what};
}

/// Of a field that holds a whole number, or is not there.
template <typename T>
Status Read(const Json& object, const char* name, std::optional<T>* number) {
  const auto found = object.find(name);
  if (found == object.end()) return Status::Ok();
  if (!found->is_number_integer()) return BadChange(std::string(name) + " is no whole number");
  const bool fits = found->is_number_unsigned()
                        ? std::in_range<T>(found->template get<std::uint64_t>())
                        : std::in_range<T>(found->template get<std::int64_t>());
  if (!fits) return BadChange(std::string(name) + " is out of range");
  *number = found->template get<T>();
  return Status::Ok();
}

Status Read(const Json& object, const char* name, bool* is_true) {
  const auto found = object.find(name);
  if (found == object.end()) return Status::Ok();
  if (!found->is_boolean()) return BadChange(std::string(name) + " is neither true nor false");
  *is_true = found->get<bool>();
  return Status::Ok();
}

/// What a change may say beside its sort key.
struct Details {
  Condition condition;
  TimeToLive ttl;
  std::optional<std::int64_t> by;
  std::optional<std::int64_t> initial;
  CounterOptions counter;
};

Result<Details> DetailsOf(const Json& object) {
  Details details;
  std::optional<std::int64_t> ttl_ms;
  for (const Status& status :
       {Read(object, "if_absent", &details.condition.if_absent),
        Read(object, "if_present", &details.condition.if_present),
        Read(object, "if_version", &details.condition.if_version), Read(object, "ttl_ms", &ttl_ms),
        Read(object, "by", &details.by), Read(object, "initial", &details.initial),
        Read(object, "floor", &details.counter.floor),
        Read(object, "ceiling", &details.counter.ceiling)}) {
    if (!status.ok()) return status;
  }
  if (ttl_ms) details.ttl = std::chrono::milliseconds(*ttl_ms);
  details.counter.initial = details.initial.value_or(0);
  return details;
}

/// A field that is passed over could be a condition that its writer relies on.
Status CheckNames(const Json& object, const ChangeKind& kind) {
  const auto is_among = [](const auto& names, std::string_view name) {
    return !name.empty() && std::ranges::contains(names, name);
  };
  for (const auto& [name, value] : object.items()) {
    const std::string plain = name.ends_with("_base64") ? name.substr(0, name.size() - 7) : name;
    const bool is_bytes = plain == kind.name || plain == "value" || plain == "end";
    const bool is_condition =
        is_among(kConditions, name) && std::string_view(kind.name) != "delete_range";
    if (plain != kind.name && !is_condition && !is_among(kind.fields, is_bytes ? plain : name)) {
      return BadChange("has a field " + cli::Printable(name) + " that is not known for " +
                       kind.name);
    }
  }
  return Status::Ok();
}

}  // namespace

Status AddChange(std::string_view line, Batch* batch) {
  const Result<Json> parsed = ParseJson(line);
  if (!parsed.ok() && line.starts_with('{')) return parsed.status();
  if (!parsed.ok() || !parsed->is_object())
    return BadChange("is no JSON object, such as {\"put\": \"a\", \"value\": \"1\"}");
  const Json& object = *parsed;
  const ChangeKind* found = nullptr;
  std::string sort_key;
  for (const ChangeKind& each : kKinds) {
    Result<std::string> named = GetBytes(object, each.name);
    if (named.status().code() == Code::kNotFound) continue;
    if (!named.ok()) return named.status();
    if (found != nullptr) return BadChange("is more than one change (write a line for each)");
    found = &each;
    sort_key = *std::move(named);
  }
  if (found == nullptr)
    return BadChange("names no change: put, delete, increment, touch, check or delete_range");
  if (Status status = CheckNames(object, *found); !status.ok()) return status;
  const Result<Details> details = DetailsOf(object);
  if (!details.ok()) return details.status();
  const std::string_view kind = found->name;
  const Condition& condition = details->condition;
  const bool has_condition = condition.if_absent || condition.if_present || condition.if_version;
  // These two have no place for one.
  if (has_condition && (kind == "increment" || kind == "touch")) batch->Check(sort_key, condition);
  if (kind == "put") {
    Result<std::string> value = GetBytes(object, "value");
    if (!value.ok()) return BadChange(value.status().message());
    batch->Put(std::move(sort_key), *std::move(value), condition, details->ttl);
  } else if (kind == "delete") {
    batch->Delete(std::move(sort_key), condition);
  } else if (kind == "increment") {
    batch->Increment(std::move(sort_key), details->by.value_or(1), details->counter, details->ttl);
  } else if (kind == "touch") {
    batch->Touch(std::move(sort_key), details->ttl);
  } else if (kind == "check") {
    batch->Check(std::move(sort_key), condition);
  } else {
    const Result<std::string> end = GetBytes(object, "end");
    // Taken for no end, it would delete all the rest.
    if (!end.ok() && end.status().code() != Code::kNotFound) return end.status();
    ScanRange range{.begin = std::move(sort_key)};
    if (end.ok()) range.end = *end;
    batch->DeleteRange(std::move(range));
  }
  return Status::Ok();
}

int RunWrite(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  const auto fail = [&](const Status& status) {
    const int code = cli::Fail(terminal.err, "write " + cli::Printable(line.words()[0]), status);
    return status.code() == Code::kConditionFailed ? cli::kConditionFailed : code;
  };
  Result<std::string> key = BytesOf(line, "the key", line.words()[0]);
  if (!key.ok()) return fail(key.status());
  Batch batch(*std::move(key));
  // Base64 and escapes make a value longer.
  auto reader = LineReader::Open(line.Text("file"), 8 * limits::kValueMax);
  if (!reader.ok()) return fail(reader.status());
  while (true) {
    const auto next = reader->Next();
    if (!next.ok()) return fail(next.status());
    if (!*next) break;
    if ((*next)->text.empty() && !(*next)->too_long) continue;
    const Status added =
        (*next)->too_long ? BadChange("is too long") : AddChange((*next)->text, &batch);
    if (!added.ok()) {
      return fail(BadChange("line " + std::to_string((*next)->number) + " " + added.message() +
                            " (nothing was written)"));
    }
  }
  const auto written = client.Write(batch, {.at_least_once = line.Switch("at-least-once")});
  if (!written.ok()) return fail(written.status());
  if (line.Text("format") == "json") {
    terminal.out << Json{{"version", written->version}, {"counters", written->counters}} << "\n";
    return cli::kDone;
  }
  terminal.out << "version " << written->version << "\n";
  for (const std::int64_t counter : written->counters) terminal.out << counter << "\n";
  return cli::kDone;
}

}  // namespace ringfort::ctl
