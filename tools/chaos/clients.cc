#include "tools/chaos/clients.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <sstream>
#include <thread>
#include <utility>

#include "tools/bench/ledger_audit.h"
#include "tools/bench/ledger_writer.h"
#include "tools/chaos/clock.h"
#include "tools/cli/command_line.h"

namespace ringfort::chaos {
namespace {

using verify::ListCall;
using verify::Outcome;
using verify::RegisterCall;
using verify::RegisterOp;

Outcome OutcomeOf(const Status& status) {
  if (status.ok() || status.effect() == Effect::kApplied) return Outcome::kDone;
  return status.effect() == Effect::kNotApplied ? Outcome::kNotDone : Outcome::kUnknown;
}

/// Of all clients: those that work on the same keys at the same time.
std::string Epoch() {
  static const std::int64_t start = NowNs();
  constexpr std::int64_t kEpochNs = 30'000'000'000;
  return std::to_string((NowNs() - start) / kEpochNs);
}

class Registers final : public Workload {
 public:
  Registers(Client client, ClientPlace place)
      : place_(std::move(place)), random_(place_.seed), client_(std::move(client)) {}

  void Step() override {
    constexpr std::uint64_t kKeys = 5;
    const std::string key =
        place_.prefix + "register/" + Epoch() + "/" + std::to_string(random_.Below(kKeys));
    const std::uint64_t dice = random_.Below(100);
    if (dice < 40) {
      Get(key);
    } else if (dice < 65) {
      Write(key, RegisterOp::kPut);
    } else if (dice < 72) {
      Write(key, RegisterOp::kDelete);
    } else {
      CompareAndSet(key);
    }
  }

  // What is there now was written by somebody: each key is read once more.
  Status ReadAtTheEnd() override {
    std::vector<std::string> keys;
    for (const RegisterCall& call : calls_) keys.push_back(call.key);
    std::sort(keys.begin(), keys.end());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    for (const std::string& key : keys) {
      if (!Get(key) && !Get(key)) return {Code::kUnavailable, key + " cannot be read"};
    }
    return Status::Ok();
  }

  Histories Take() override {
    Histories histories;
    histories.registers = std::move(calls_);
    return histories;
  }

 private:
  RegisterCall Begin(const std::string& key, RegisterOp op) const {
    return {.client = place_.number, .op = op, .key = key, .start_ns = NowNs()};
  }
  std::string NextValue() {
    return std::to_string(place_.number) + "-" + std::to_string(++values_);
  }

  /// The version that was found, 0 for none; nothing: it is not known.
  std::optional<Version> Get(const std::string& key) {
    RegisterCall call = Begin(key, RegisterOp::kGet);
    const Result<Found> found = client_.Get(key);
    call.end_ns = NowNs();
    const bool known = found.ok() || found.status().code() == Code::kNotFound;
    call.outcome = known ? Outcome::kDone : Outcome::kUnknown;
    if (known) call.found = found.ok();
    if (found.ok()) call.value = found->value;
    calls_.push_back(call);
    if (!known) return std::nullopt;
    return found.ok() ? found->version : 0;
  }

  void Write(const std::string& key, RegisterOp op) {
    RegisterCall call = Begin(key, op);
    if (op == RegisterOp::kPut) call.value = NextValue();
    const Result<Version> done =
        op == RegisterOp::kPut ? client_.Put(key, call.value) : client_.Delete(key);
    call.end_ns = NowNs();
    call.outcome = OutcomeOf(Count(op == RegisterOp::kPut ? "put" : "delete", done.status()));
    calls_.push_back(std::move(call));
  }

  // By version. No value is written twice, so an entry of another version has another value.
  void CompareAndSet(const std::string& key) {
    const std::optional<Version> version = Get(key);
    if (!version) return;
    const RegisterCall& read = calls_.back();
    RegisterCall call = Begin(key, RegisterOp::kCompareAndSet);
    if (*read.found) call.expected = read.value;
    call.value = NextValue();
    PutOptions options;
    if (*version == 0) {
      options.if_absent = true;
    } else {
      options.if_version = version;
    }
    const Status done = Count("conditional put", client_.Put(key, call.value, options).status());
    call.end_ns = NowNs();
    call.outcome = done.code() == Code::kConditionFailed ? Outcome::kDone : OutcomeOf(done);
    if (call.outcome == Outcome::kDone) call.found = done.code() != Code::kConditionFailed;
    calls_.push_back(std::move(call));
  }

  const ClientPlace place_;
  Random random_;
  std::uint64_t values_ = 0;
  std::vector<RegisterCall> calls_;
  Client client_;
};

/// What is no element becomes 0, which nobody appends.
std::vector<std::uint64_t> ElementsOf(const std::string& text) {
  std::vector<std::uint64_t> elements;
  std::istringstream words(text);
  for (std::string word; words >> word;) elements.push_back(cli::ParseNumber(word).value_or(0));
  return elements;
}

class Lists final : public Workload {
 public:
  Lists(Client client, ClientPlace place)
      : place_(std::move(place)), random_(place_.seed), client_(std::move(client)) {}

  void Step() override {
    const std::string key = place_.prefix + "list/" + std::to_string(list_);
    const std::optional<Found> before = Read(key);
    if (!before || random_.OneIn(3)) return;
    // Each read holds the whole list.
    constexpr std::size_t kElementsMax = 100;
    if (calls_.back().read->size() >= kElementsMax) {
      ++list_;
      return;
    }
    // One transaction: the append happens only to the list that was read.
    ListCall call = calls_.back();
    call.appended = (std::uint64_t{place_.number} << 32) | ++appends_;
    PutOptions options;
    if (before->version == 0) {
      options.if_absent = true;
    } else {
      options.if_version = before->version;
    }
    const std::string element = std::to_string(*call.appended);
    const std::string text = before->value.empty() ? element : before->value + " " + element;
    call.outcome = OutcomeOf(Count("conditional put", client_.Put(key, text, options).status()));
    call.end_ns = NowNs();
    // The read counts in any case: it stands for itself.
    if (call.outcome != Outcome::kDone) call.read.reset();
    calls_.push_back(std::move(call));
  }

  Status ReadAtTheEnd() override {
    std::vector<std::string> keys;
    for (const ListCall& call : calls_) keys.push_back(call.key);
    std::sort(keys.begin(), keys.end());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    for (const std::string& key : keys) {
      if (!Read(key) && !Read(key)) return {Code::kUnavailable, key + " cannot be read"};
    }
    return Status::Ok();
  }

  Histories Take() override {
    Histories histories;
    histories.lists = std::move(calls_);
    return histories;
  }

 private:
  std::optional<Found> Read(const std::string& key) {
    ListCall call{.client = place_.number, .key = key, .start_ns = NowNs()};
    const Result<Found> found = client_.Get(key);
    call.end_ns = NowNs();
    const bool known = found.ok() || found.status().code() == Code::kNotFound;
    if (!known) return std::nullopt;
    call.outcome = Outcome::kDone;
    call.read = found.ok() ? ElementsOf(found->value) : std::vector<std::uint64_t>();
    calls_.push_back(std::move(call));
    return found.ok() ? *found : Found();
  }

  const ClientPlace place_;
  Random random_;
  std::uint64_t appends_ = 0;
  /// All such clients fill one list after the other.
  std::uint64_t list_ = 0;
  std::vector<ListCall> calls_;
  Client client_;
};

/// The reader is a thread of its own: a scan has to meet writes under way.
class Scans final : public Workload {
 public:
  Scans(Client writer, Client reader, const ClientPlace& place)
      : name_(place.prefix + "scans/" + std::to_string(place.number) + "/"),
        random_(place.seed),
        writer_(std::move(writer)),
        reader_(std::move(reader)) {
    BeginAnother();
    scanner_ = std::thread([this] {
      while (!stop_) {
        ScanOnce(Newest());
        std::this_thread::sleep_for(std::chrono::milliseconds(10));  // The reader's pace.
      }
    });
  }
  ~Scans() override { StopScanner(); }

  void Step() override {
    verify::ScanStep step;
    step.sort_key = "e" + std::to_string(random_.Below(12));
    if (!random_.OneIn(4)) step.value = std::to_string(++values_);
    const Key key(shard_key_, step.sort_key);
    step.start_ns = NowNs();
    {
      // Scans have to know of a step that is under way.
      const std::lock_guard lock(mutex_);
      histories_.back().steps.push_back(step);
    }
    const Status done =
        step.value ? writer_.Put(key, *step.value).status() : writer_.Delete(key).status();
    const std::lock_guard lock(mutex_);
    verify::ScanStep& last = histories_.back().steps.back();
    last.end_ns = NowNs();
    last.outcome = OutcomeOf(done);
    constexpr std::size_t kStepsMax = 2000;
    // An unknown write may come at any later time: nothing more is written there.
    if (last.outcome == Outcome::kUnknown || histories_.back().steps.size() >= kStepsMax) {
      BeginAnother();
    }
  }

  Status ReadAtTheEnd() override {
    StopScanner();
    for (std::size_t which = 0; which < histories_.size(); ++which) {
      if (!ScanOnce(which) && !ScanOnce(which)) {
        return {Code::kUnavailable, histories_[which].shard_key + " cannot be scanned"};
      }
    }
    return Status::Ok();
  }

  Histories Take() override {
    StopScanner();
    Histories histories;
    histories.scans = std::move(histories_);
    return histories;
  }

 private:
  void StopScanner() {
    stop_ = true;
    if (scanner_.joinable()) scanner_.join();
  }

  /// With mutex_, or alone.
  void BeginAnother() {
    shard_key_ = name_ + std::to_string(histories_.size());
    histories_.push_back({.shard_key = shard_key_, .steps = {}, .scans = {}});
  }

  std::size_t Newest() {
    const std::lock_guard lock(mutex_);
    return histories_.size() - 1;
  }

  /// Of the shard keys so far.
  bool ScanOnce(std::size_t which) {
    std::string shard_key;
    {
      const std::lock_guard lock(mutex_);
      shard_key = histories_[which].shard_key;
    }
    verify::ScanCall scan{.found = {}, .start_ns = NowNs()};
    const Result<ScanPage> page = reader_.Scan(shard_key);
    scan.end_ns = NowNs();
    if (!page.ok()) return false;
    for (const ScanEntry& entry : page->entries) scan.found[entry.key.sort_key] = entry.value;
    const std::lock_guard lock(mutex_);
    histories_[which].scans.push_back(std::move(scan));
    return true;
  }

  const std::string name_;
  Random random_;
  std::uint64_t values_ = 0;
  std::mutex mutex_;
  // With mutex_.
  std::vector<ScanHistory> histories_;
  std::string shard_key_;
  std::atomic<bool> stop_{false};
  Client writer_;
  Client reader_;
  std::thread scanner_;
};

class Ledger final : public Workload {
 public:
  Ledger(Client writer, Client reader, const ClientPlace& place)
      : writer_(std::move(writer), place.prefix + "ledger/" + std::to_string(place.number) + "/",
                place.seed),
        reader_(std::move(reader)) {}

  void Step() override { writer_.Run(Clock::now() + std::chrono::milliseconds(1)); }

  Status ReadAtTheEnd() override {
    audit_ = bench::Audit(reader_, writer_.accounts());
    if (audit_.unread == 0) return Status::Ok();
    return {Code::kUnavailable, std::to_string(audit_.unread) + " keys cannot be read (" +
                                    bench::ErrorText(audit_.errors) + ")"};
  }

  Histories Take() override { return {}; }
  std::vector<std::string> violations() const override {
    std::vector<std::string> all = writer_.violations();
    all.append_range(audit_.violations);
    return all;
  }
  std::uint64_t other_operations() const override {
    return writer_.acked() + writer_.unknown() + writer_.refused() + audit_.checked;
  }
  std::uint64_t other_unknown() const override { return writer_.unknown(); }

 private:
  bench::LedgerWriter writer_;
  Client reader_;
  bench::LedgerAudit audit_;
};

}  // namespace

std::unique_ptr<Workload> RegisterClient(Client client, ClientPlace place) {
  return std::make_unique<Registers>(std::move(client), std::move(place));
}
std::unique_ptr<Workload> ListClient(Client client, ClientPlace place) {
  return std::make_unique<Lists>(std::move(client), std::move(place));
}
std::unique_ptr<Workload> ScanClient(Client writer, Client reader, ClientPlace place) {
  return std::make_unique<Scans>(std::move(writer), std::move(reader), place);
}
std::unique_ptr<Workload> LedgerClient(Client writer, Client reader, ClientPlace place) {
  return std::make_unique<Ledger>(std::move(writer), std::move(reader), place);
}

}  // namespace ringfort::chaos
