#include "tools/chaos/histories.h"

#include <algorithm>
#include <array>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <utility>

namespace ringfort::chaos {
namespace {

using nlohmann::ordered_json;
using verify::ListCall;
using verify::Outcome;
using verify::RegisterCall;
using verify::RegisterOp;

constexpr std::array<const char*, 4> kOps = {"get", "put", "del", "cas"};

ordered_json JsonOf(Outcome outcome) {
  return outcome == Outcome::kUnknown ? ordered_json() : ordered_json(outcome == Outcome::kDone);
}

Outcome OutcomeOf(const ordered_json& ok) {
  if (ok.is_null()) return Outcome::kUnknown;
  return ok.get<bool>() ? Outcome::kDone : Outcome::kNotDone;
}

ordered_json JsonOf(const RegisterCall& call) {
  ordered_json line = {
      {"client", call.client}, {"op", kOps[static_cast<std::size_t>(call.op)]}, {"key", call.key}};
  if (call.op != RegisterOp::kDelete && (call.op != RegisterOp::kGet || call.found == true)) {
    line["value"] = call.value;
  }
  if (call.op == RegisterOp::kCompareAndSet) {
    line["expected"] = call.expected ? ordered_json(*call.expected) : ordered_json();
  }
  if (call.found) line["found"] = *call.found;
  line["ok"] = JsonOf(call.outcome);
  line["start_ns"] = call.start_ns;
  line["end_ns"] = call.end_ns;
  return line;
}

/// Throws a std::exception that says what is wrong with the line.
RegisterCall RegisterCallOf(const ordered_json& line) {
  RegisterCall call;
  call.client = line.at("client").get<std::uint32_t>();
  const auto op = line.at("op").get<std::string>();
  const auto known = std::find(kOps.begin(), kOps.end(), op);
  if (known == kOps.end()) throw std::runtime_error("op is " + op + ", not get, put, del or cas");
  call.op = static_cast<RegisterOp>(known - kOps.begin());
  call.key = line.at("key").get<std::string>();
  call.outcome = OutcomeOf(line.at("ok"));
  if (line.contains("found") && !line["found"].is_null()) call.found = line["found"].get<bool>();
  if (line.contains("value") && !line["value"].is_null()) {
    call.value = line["value"].get<std::string>();
  } else if (call.op == RegisterOp::kPut || call.op == RegisterOp::kCompareAndSet ||
             (call.op == RegisterOp::kGet && call.found == true)) {
    throw std::runtime_error("it has no value");
  }
  if (call.op == RegisterOp::kGet && call.outcome == Outcome::kDone && !call.found) {
    throw std::runtime_error("a get that is ok says found: true or false");
  }
  if (line.contains("expected") && !line["expected"].is_null()) {
    call.expected = line["expected"].get<std::string>();
  }
  call.start_ns = line.at("start_ns").get<std::int64_t>();
  // Of a call that never ended there is nothing to say.
  const bool ended = line.contains("end_ns") && !line["end_ns"].is_null();
  if (!ended && call.outcome == Outcome::kDone)
    throw std::runtime_error("it is ok and has no end_ns");
  call.end_ns = ended ? line["end_ns"].get<std::int64_t>() : call.start_ns;
  if (call.end_ns < call.start_ns) throw std::runtime_error("it ends before it starts");
  return call;
}

ordered_json JsonOf(const ListCall& call) {
  ordered_json line = {{"client", call.client}, {"key", call.key}};
  line["read"] = call.read ? ordered_json(*call.read) : ordered_json();
  line["append"] = call.appended ? ordered_json(*call.appended) : ordered_json();
  line["ok"] = JsonOf(call.outcome);
  line["start_ns"] = call.start_ns;
  line["end_ns"] = call.end_ns;
  return line;
}

ListCall ListCallOf(const ordered_json& line) {
  ListCall call;
  call.client = line.at("client").get<std::uint32_t>();
  call.key = line.at("key").get<std::string>();
  if (!line.at("read").is_null()) call.read = line["read"].get<std::vector<std::uint64_t>>();
  if (!line.at("append").is_null()) call.appended = line["append"].get<std::uint64_t>();
  call.outcome = OutcomeOf(line.at("ok"));
  call.start_ns = line.at("start_ns").get<std::int64_t>();
  call.end_ns = line.at("end_ns").get<std::int64_t>();
  return call;
}

/// A transaction of Elle's list-append test reads, and then appends. What was read is not known
/// when it begins.
std::string ElleTransaction(const ListCall& call, bool begins) {
  std::string text;
  if (call.read || !call.appended) {
    std::string read = "nil";
    if (call.read && !begins) {
      read.clear();
      for (const std::uint64_t element : *call.read) {
        read += (read.empty() ? "" : " ") + std::to_string(element);
      }
      read = "[" + read + "]";
    }
    text = "[:r \"" + call.key + "\" " + read + "]";
  }
  if (call.appended) {
    text += (text.empty() ? "" : " ");
    text += "[:append \"" + call.key + "\" " + std::to_string(*call.appended) + "]";
  }
  return "[" + text + "]";
}

/// In the order of time, each with its beginning and its end.
Status SaveForElle(const std::vector<ListCall>& lists, const std::filesystem::path& path) {
  std::multimap<std::int64_t, std::string> events;
  for (const ListCall& call : lists) {
    const char* const end = call.outcome == Outcome::kDone      ? ":ok"
                            : call.outcome == Outcome::kNotDone ? ":fail"
                                                                : ":info";
    for (const bool begins : {true, false}) {
      const std::int64_t time = begins ? call.start_ns : call.end_ns;
      events.emplace(time, std::string("{:type ") + (begins ? ":invoke" : end) +
                               ", :f :txn, :value " + ElleTransaction(call, begins) +
                               ", :process " + std::to_string(call.client) + ", :time " +
                               std::to_string(time));
    }
  }
  std::ofstream file(path);
  std::size_t index = 0;
  for (const auto& [time, text] : events) file << text << ", :index " << index++ << "}\n";
  file.close();
  return file ? Status::Ok() : Status(Code::kIoError, "cannot write " + path.string());
}

ordered_json JsonOf(const ScanHistory& history) {
  ordered_json line = {{"shard_key", history.shard_key},
                       {"steps", ordered_json::array()},
                       {"scans", ordered_json::array()}};
  for (const verify::ScanStep& step : history.steps) {
    line["steps"].push_back({{"sort_key", step.sort_key},
                             {"value", step.value ? ordered_json(*step.value) : ordered_json()},
                             {"ok", JsonOf(step.outcome)},
                             {"start_ns", step.start_ns},
                             {"end_ns", step.end_ns}});
  }
  for (const verify::ScanCall& scan : history.scans) {
    line["scans"].push_back(
        {{"found", scan.found}, {"start_ns", scan.start_ns}, {"end_ns", scan.end_ns}});
  }
  return line;
}

ScanHistory ScanHistoryOf(const ordered_json& line) {
  ScanHistory history;
  history.shard_key = line.at("shard_key").get<std::string>();
  for (const ordered_json& step : line.at("steps")) {
    history.steps.push_back({.sort_key = step.at("sort_key").get<std::string>(),
                             .value = step.at("value").is_null()
                                          ? std::nullopt
                                          : std::optional(step["value"].get<std::string>()),
                             .outcome = OutcomeOf(step.at("ok")),
                             .start_ns = step.at("start_ns").get<std::int64_t>(),
                             .end_ns = step.at("end_ns").get<std::int64_t>()});
  }
  for (const ordered_json& scan : line.at("scans")) {
    history.scans.push_back({.found = scan.at("found").get<std::map<std::string, std::string>>(),
                             .start_ns = scan.at("start_ns").get<std::int64_t>(),
                             .end_ns = scan.at("end_ns").get<std::int64_t>()});
  }
  return history;
}

template <typename Items>
Status SaveLines(const Items& items, const std::filesystem::path& path) {
  std::ofstream file(path);
  for (const auto& item : items) {
    // Clients write text. What comes back damaged is still none of their values then.
    file << JsonOf(item).dump(-1, ' ', false, ordered_json::error_handler_t::replace) << "\n";
  }
  file.close();
  return file ? Status::Ok() : Status(Code::kIoError, "cannot write " + path.string());
}

Status LoadLines(const std::filesystem::path& path,
                 const std::function<void(const ordered_json&)>& take) {
  std::ifstream file(path);
  if (!file) return {Code::kNotFound, path.string() + " cannot be read"};
  std::size_t number = 0;
  for (std::string line; std::getline(file, line);) {
    ++number;
    if (line.empty()) continue;
    std::string wrong;
    try {
      take(ordered_json::parse(line));
    } catch (const std::exception& error) {
      wrong = error.what();
    }
    if (!wrong.empty()) {
      return {Code::kCorruption, path.string() + ", line " + std::to_string(number) + ": " + wrong};
    }
  }
  return Status::Ok();
}

}  // namespace

void Histories::Add(Histories more) {
  const auto append = [](auto* to, auto& from) {
    to->insert(to->end(), std::make_move_iterator(from.begin()),
               std::make_move_iterator(from.end()));
  };
  append(&registers, more.registers);
  append(&lists, more.lists);
  append(&scans, more.scans);
}

std::uint64_t Histories::operations() const {
  std::uint64_t sum = registers.size() + lists.size();
  for (const ScanHistory& history : scans) sum += history.steps.size() + history.scans.size();
  return sum;
}

std::uint64_t Histories::answered() const {
  const auto is_done = [](const auto& call) { return call.outcome == Outcome::kDone; };
  auto sum = std::count_if(registers.begin(), registers.end(), is_done) +
             std::count_if(lists.begin(), lists.end(), is_done);
  for (const ScanHistory& history : scans) {
    sum += std::count_if(history.steps.begin(), history.steps.end(), is_done);
    sum += static_cast<std::ptrdiff_t>(history.scans.size());
  }
  return static_cast<std::uint64_t>(sum);
}

std::uint64_t Histories::unknown() const {
  const auto is_unknown = [](const auto& call) { return call.outcome == Outcome::kUnknown; };
  auto sum =
      std::count_if(registers.begin(), registers.end(),
                    [](const RegisterCall& call) {
                      return call.outcome == Outcome::kUnknown && call.op != RegisterOp::kGet;
                    }) +
      std::count_if(lists.begin(), lists.end(), is_unknown);
  for (const ScanHistory& history : scans) {
    sum += std::count_if(history.steps.begin(), history.steps.end(), is_unknown);
  }
  return static_cast<std::uint64_t>(sum);
}

Status SaveHistories(const Histories& histories, const std::filesystem::path& dir) {
  if (Status saved = SaveLines(histories.registers, dir / "history.jsonl"); !saved.ok())
    return saved;
  if (Status saved = SaveLines(histories.lists, dir / "lists.jsonl"); !saved.ok()) return saved;
  if (Status saved = SaveForElle(histories.lists, dir / "lists.edn"); !saved.ok()) return saved;
  return SaveLines(histories.scans, dir / "scans.jsonl");
}

Result<Histories> LoadHistories(const std::filesystem::path& dir) {
  Histories histories;
  const Status registers = LoadLines(dir / "history.jsonl", [&](const ordered_json& line) {
    histories.registers.push_back(RegisterCallOf(line));
  });
  if (!registers.ok()) return registers;
  if (std::filesystem::exists(dir / "lists.jsonl")) {
    const Status lists = LoadLines(dir / "lists.jsonl", [&](const ordered_json& line) {
      histories.lists.push_back(ListCallOf(line));
    });
    if (!lists.ok()) return lists;
  }
  if (std::filesystem::exists(dir / "scans.jsonl")) {
    const Status scans = LoadLines(dir / "scans.jsonl", [&](const ordered_json& line) {
      histories.scans.push_back(ScanHistoryOf(line));
    });
    if (!scans.ok()) return scans;
  }
  return histories;
}

}  // namespace ringfort::chaos
