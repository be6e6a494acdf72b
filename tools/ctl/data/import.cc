#include "tools/ctl/data/import.h"

#include <memory>
#include <utility>

#include "tools/cli/errors.h"
#include "tools/cli/numbers.h"

namespace ringfort::ctl {
namespace {

constexpr std::uint64_t kTroublesShown = 20;
/// Values on their way; keeps memory small where they are large.
constexpr std::size_t kInFlightBytesMax = std::size_t{64} << 20;
/// After so many in a row the cluster is gone, not troubled.
constexpr std::uint64_t kFailuresInARowMax = 256;

/// Of what is sent at once.
constexpr std::size_t kGroupBytesMax = std::size_t{1} << 20;

std::size_t BytesOf(const Entry& entry) {
  return entry.key.shard_key.size() + entry.key.sort_key.size() + entry.value.size();
}

bool IsAboutTheLine(Code code) {
  return code == Code::kTooLarge || code == Code::kInvalidArgument;
}

}  // namespace

Importer::Importer(Client& client, const ImportOptions& options, RejectedLines& rejected,
                   Terminal& terminal)
    : client_(client),
      options_(options),
      terminal_(terminal),
      progress_(terminal),
      rejected_(rejected) {}

Status Importer::Run(LineReader& lines) {
  if (lines.is_typed()) progress_.Hide();
  Status result;
  {
    const cli::Interrupt interrupt;
    lines.set_interrupted([this, &interrupt] {
      SendGroup();  // The input has paused.
      return !interrupt.Wait(std::chrono::nanoseconds(0));
    });
    result = TakeLines(lines, interrupt);
    SendGroup();
    WaitForAll();
    if (result.code() == Code::kUnavailable) {
      if (const Status rest = RejectRest(lines); !rest.ok()) {
        result = {Code::kUnavailable, result.message() +
                                          "; the file of rejected lines lacks the "
                                          "end of the input: " +
                                          rest.message()};
      }
    }
    lines.set_interrupted(nullptr);
  }
  Report(lines);
  progress_.Clear();
  return result;
}

Status Importer::TakeLines(LineReader& lines, const cli::Interrupt& interrupt) {
  std::uint64_t last = 0;
  const auto interrupted = [&last] {
    const std::string next = std::to_string(last + 1);
    return Status(
        Code::kCancelled,
        "interrupted after line " + std::to_string(last) +
            " (what stands above it is stored, or in the file of "
            "rejected lines; go on with the lines" +
            " from " + next + ": tail -n +" + next +
            " FILE | ringfortctl import -, with the same flags; import rejected lines first)");
  };
  while (true) {
    Result<std::optional<LineReader::Line>> next = lines.Next();
    if (!next.ok()) {
      return next.status().code() == Code::kCancelled ? interrupted() : next.status();
    }
    if (!next->has_value()) return Status::Ok();
    TakeLine(**next);
    last = (*next)->number;
    Report(lines);
    if (!interrupt.Wait(std::chrono::nanoseconds(0))) return interrupted();
    const std::lock_guard lock(mutex_);
    if (failures_in_a_row_ < kFailuresInARowMax) continue;
    return {Code::kUnavailable, "the last " + std::to_string(failures_in_a_row_) +
                                    " writes failed; gave up at line " + std::to_string(last) +
                                    " (look at ringfortctl status, then import the rest)"};
  }
}

void Importer::TakeLine(const LineReader::Line& line) {
  if (line.too_long) {
    const std::lock_guard lock(mutex_);
    // It was never held whole.
    return Note(line.number, {}, true,
                "is longer than any entry can be (is this the right --format?)");
  }
  if (line.text.empty()) return;
  Result<Entry> entry = ParseLine(options_.format, line.text);
  if (entry.ok()) return Send(line, *std::move(entry));
  const std::lock_guard lock(mutex_);
  Note(line.number, line.text, true, entry.status().message());
}

Status Importer::RejectRest(LineReader& lines) {
  while (true) {
    Result<std::optional<LineReader::Line>> next = lines.Next();
    if (!next.ok()) return next.status();
    if (!next->has_value()) return Status::Ok();
    const LineReader::Line& line = **next;
    if (line.text.empty() && !line.too_long) continue;
    const std::lock_guard lock(mutex_);
    ++counts_.failed;
    if (!line.too_long) rejected_.Add(line.text);
  }
}

void Importer::Send(const LineReader::Line& line, Entry entry) {
  const std::size_t bytes = BytesOf(entry);
  const auto has_room = [&] {
    if (in_flight_.empty()) return true;
    return in_flight_.size() < options_.in_flight_max &&
           in_flight_bytes_ + bytes <= kInFlightBytesMax && !in_flight_.contains(entry.key);
  };
  {
    std::unique_lock lock(mutex_);
    if (!has_room()) {
      lock.unlock();
      SendGroup();  // What is waited for may be in it.
      lock.lock();
      answered_.wait(lock, has_room);
    }
    if (failed_keys_.contains(entry.key)) {
      return Note(line.number, line.text, false, "an earlier line of its key was not stored");
    }
    in_flight_.emplace(entry.key, line.text);
    in_flight_bytes_ += bytes;
  }
  group_lines_.push_back(line.number);
  group_.push_back(std::move(entry));
  group_bytes_ += bytes;
  // Several groups are on their way while the next one is read.
  if (group_.size() >= options_.in_flight_max / 4 || group_bytes_ >= kGroupBytesMax) SendGroup();
}

void Importer::SendGroup() {
  if (group_.empty()) return;
  const auto entries = std::make_shared<std::vector<Entry>>(std::exchange(group_, {}));
  group_bytes_ = 0;
  client_.AsyncPutMany(
      *entries, {.timeout = options_.patience},
      [this, entries, lines = std::exchange(group_lines_, {})](
          const std::vector<Result<Version>>& answers) { OnAnswers(lines, *entries, answers); });
}

void Importer::OnAnswers(const std::vector<std::uint64_t>& lines, const std::vector<Entry>& entries,
                         const std::vector<Result<Version>>& answers) {
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < lines.size(); ++i) {
    OnAnswer(lines[i], entries[i], answers[i].status());
  }
  // Under the lock: once Run has seen the last answer, `this` may go.
  answered_.notify_all();
}

void Importer::OnAnswer(std::uint64_t line, const Entry& entry, const Status& status) {
  const auto sent = in_flight_.extract(entry.key);
  in_flight_bytes_ -= BytesOf(entry);
  if (!status.ok()) failed_keys_.insert(entry.key);
  if (status.ok()) {
    ++counts_.stored;
    failures_in_a_row_ = 0;
  } else if (IsAboutTheLine(status.code())) {
    Note(line, sent.mapped(), true, status.message());
  } else {
    Note(line, sent.mapped(), false, status.message());
    ++failures_in_a_row_;
  }
}

void Importer::Note(std::uint64_t line, std::string_view text, bool bad, std::string message) {
  ++(bad ? counts_.bad : counts_.failed);
  if (!text.empty()) rejected_.Add(text);
  if (++troubles_seen_ <= kTroublesShown) troubles_.push_back({line, bad, std::move(message)});
}

void Importer::Report(const LineReader& lines) {
  std::vector<Trouble> troubles;
  ProgressState state{.bytes = lines.consumed_bytes(), .total_bytes = lines.total_bytes()};
  bool last_shown = false;
  {
    const std::lock_guard lock(mutex_);
    troubles.swap(troubles_);
    state.entries = counts_.stored;
    last_shown = !troubles.empty() && troubles_seen_ >= kTroublesShown;
  }
  if (!troubles.empty()) progress_.Clear();
  for (const Trouble& trouble : troubles) {
    terminal_.err << "line " << trouble.line << ": " << (trouble.bad ? "" : "not stored: ")
                  << trouble.message << "\n";
  }
  if (last_shown) terminal_.err << "further lines with errors are not shown\n";
  progress_.Show(state);
}

void Importer::WaitForAll() {
  std::unique_lock lock(mutex_);
  answered_.wait(lock, [this] { return in_flight_.empty(); });
}

EntryFormat FormatOf(const cli::CommandLine& line) {
  if (line.Text("format") == "jsonl") return EntryFormat::kJsonLines;
  const std::string& columns = line.Text("columns");
  if (columns == "key,value") return EntryFormat::kTsvKeyValue;
  return columns == "auto" ? EntryFormat::kTsv : EntryFormat::kTsvKeySortKeyValue;
}

int RunImport(const cli::CommandLine& line, Client& client, Terminal& terminal) {
  const std::string& path = line.words()[0];
  const std::string what = "import " + cli::Printable(path);
  Result<LineReader> lines = LineReader::Open(path, kLineBytesMax);
  if (!lines.ok()) return cli::Fail(terminal.err, "import", lines.status());
  std::string rejected_path = line.Has("rejected") ? line.Text("rejected") : "";
  if (rejected_path.empty()) rejected_path = (path == "-" ? "import" : path) + ".rejected";
  RejectedLines rejected(rejected_path);
  Importer importer(client,
                    {.format = FormatOf(line),
                     .in_flight_max = line.Number("in_flight"),
                     .patience = line.Duration("patience")},
                    rejected, terminal);
  const Status status = importer.Run(*lines);
  const Status kept = rejected.Finish();
  const ImportCounts& counts = importer.counts();
  terminal.err << "imported "
               << SummaryLine({.entries = counts.stored,
                               .bytes = lines->consumed_bytes(),
                               .total_bytes = {},
                               .elapsed = importer.elapsed()})
               << "; " << cli::CountText(counts.bad) << " lines were bad, "
               << cli::CountText(counts.failed) << " were not stored\n";
  if (!kept.ok()) {
    terminal.err << "warning: the lines that are not in the cluster are not kept: "
                 << kept.message() << "\n";
  } else if (rejected.count() > 0) {
    terminal.err << "the lines that are not in the cluster are in "
                 << cli::Printable(rejected.path()) << "\n";
  }
  if (const std::uint64_t all = counts.bad + counts.failed; kept.ok() && rejected.count() < all) {
    terminal.err << "warning: " << cli::CountText(all - rejected.count())
                 << " of the lines that are not in the cluster are too long to be kept: only the "
                    "input has them\n";
  }
  if (!status.ok()) return cli::Fail(terminal.err, what, status);
  if (counts.bad + counts.failed == 0) return cli::kDone;
  return cli::Fail(
      terminal.err, what,
      {Code::kConditionFailed, cli::CountText(counts.bad + counts.failed) +
                                   " lines are not in the cluster (mend what is named above"
                                   " and import " +
                                   cli::Printable(rejected.path()) + ")"});
}

}  // namespace ringfort::ctl
